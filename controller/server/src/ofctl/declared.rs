//! The objects that scripts have declared for a switch, and their names.
//!
//! ```text
//!   ofctl_rest priority=100,in_port=1           a flow; groups and meters have their number there
//!   ofctl_rest cookie=0x11 priority=100,…       a flow with a cookie: at the switch it has one of Baton's
//! ```

use super::entries::kind_of;
use network::declared::select::Filter;
use network::declared::{SharedMap, Spec, cookie};
use openflow::{FlowMod, FlowStats};
use state::{Declarations, ObjectKind};
use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The prefix of the names of these objects.
const PREFIX: &str = "ofctl_rest ";

/// An object that a script has declared.
#[derive(Clone, Debug)]
pub(super) struct Object {
    pub(super) name: String,
    pub(super) spec: Spec,
    /// The cookie that the script gave it.
    pub(super) cookie: u64,
}

/// What scripts have declared for a switch.
#[derive(Clone, Debug, Default)]
pub(super) struct Scripted {
    source: Arc<Declarations>,
    /// By their place and their name.
    objects: SharedMap<(Place, String), Object>,
}

/// An object's kind and default name: a number, or table, priority and match.
type Place = (&'static str, String);

/// Returns the name under which a script's object is declared.
pub(super) fn name_of(spec: &Spec, cookie: u64) -> String {
    match cookie {
        0 => format!("{PREFIX}{}", spec.usual_name()),
        cookie => format!("{PREFIX}cookie={cookie:#x} {}", spec.usual_name()),
    }
}

/// Returns the cookie in a name, if a script has declared the object.
fn cookie_in(name: &str) -> Option<u64> {
    let place = name.strip_prefix(PREFIX)?;
    let cookie = place.strip_prefix("cookie=0x").and_then(|rest| rest.split(' ').next());
    Some(cookie.and_then(|digits| u64::from_str_radix(digits, 16).ok()).unwrap_or_default())
}

impl Scripted {
    /// Adopts all declarations of the switch, and reads those of scripts that have changed.
    pub(super) fn follow(&mut self, declared: Arc<Declarations>) {
        for ((kind, name), before, after) in declared.objects.changes_since(&self.source.objects) {
            let Some(cookie) = cookie_in(name) else { continue };
            // Specs in the log are valid.
            let read = |object: &Arc<state::Object>| Spec::read(*kind, &object.spec).ok();
            if let Some(spec) = before.and_then(read) {
                self.objects.remove(&(place_of(&spec), name.clone()));
            }
            if let Some(spec) = after.and_then(read) {
                self.objects.insert(
                    (place_of(&spec), name.clone()),
                    Object { name: name.clone(), spec, cookie },
                );
            }
        }
        self.source = declared;
    }

    /// Returns the revision of the switch's declarations.
    pub(super) fn revision(&self) -> u64 {
        self.source.revision
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = &Object> {
        self.objects.values()
    }

    /// Returns whether an object of any kind has this name.
    pub(super) fn has(&self, name: &str) -> bool {
        ObjectKind::ALL
            .into_iter()
            .any(|kind| self.source.objects.contains_key(&(kind, name.to_owned())))
    }

    /// Returns a function that gives a flow of the switch the cookie and the options that a script gave it.
    pub(super) fn as_requested(&self) -> impl Fn(FlowStats) -> FlowStats {
        let by_cookie = LazyCell::new(|| self.by_cookie());
        move |flow| {
            if !cookie::is_declared(flow.cookie) {
                return flow;
            }
            // The switch may describe the flow in another way.
            let by_place = self.replaced_by(&Spec::reported(&flow));
            match by_place.or_else(|| by_cookie.get(&flow.cookie).copied()) {
                Some(Object { spec: Spec::Flow(requested), cookie, .. }) => {
                    // The switch has only the rest of the hard timeout, if it got the flow late.
                    let FlowMod { flags, hard_timeout, .. } = *requested;
                    FlowStats { cookie: *cookie, flags, hard_timeout, ..flow }
                }
                _ => flow,
            }
        }
    }

    /// Returns the flows by their cookies at the switch.
    fn by_cookie(&self) -> BTreeMap<u64, &Object> {
        let flows = self.source.objects.keys().filter(|(kind, _)| *kind == ObjectKind::Flow);
        let names: Vec<_> = flows.map(|(_, name)| name.as_str()).collect();
        let cookies: BTreeMap<_, _> =
            names.iter().copied().zip(cookie::of_names(names.clone())).collect();
        self.objects().filter_map(|object| Some((*cookies.get(&*object.name)?, object))).collect()
    }

    /// Returns the flows that a modification or deletion selects.
    pub(super) fn selected(&self, wanted: &FlowMod) -> impl Iterator<Item = (&Object, &FlowMod)> {
        let filter = Filter::of(wanted);
        let place = filter.only_place().map(|_| place_of(&Spec::Flow(wanted.clone())));
        self.at(place).filter_map(move |object| {
            let Spec::Flow(flow) = &object.spec else { return None };
            let has_cookie = filter.may_select_cookie(object.cookie, u64::MAX);
            (has_cookie && filter.selects_but_for_cookie(flow)).then_some((object, flow))
        })
    }

    /// Returns the object that `spec` would replace, whatever its name.
    pub(super) fn replaced_by(&self, spec: &Spec) -> Option<&Object> {
        self.at(Some(place_of(spec))).next()
    }

    /// Returns the objects at a place, or without one all.
    fn at(&self, place: Option<Place>) -> impl Iterator<Item = &Object> {
        let from = self.objects.range((place.clone().unwrap_or_default(), String::new())..);
        from.take_while(move |((found, _), _)| place.as_ref().is_none_or(|it| it == found))
            .map(|(_, object)| object)
    }

    /// Returns what a switch has whose declarations have these kinds, names and specs.
    #[cfg(test)]
    pub(super) fn new<'o>(all: impl IntoIterator<Item = (ObjectKind, &'o str, &'o str)>) -> Self {
        let (mut scripted, mut declared) = (Self::default(), Declarations::default());
        for (kind, name, spec) in all {
            let object = state::Object { spec: spec.to_owned(), ..state::Object::default() };
            declared.objects.insert((kind, name.to_owned()), Arc::new(object));
            scripted.follow(Arc::new(declared.clone()));
        }
        scripted
    }
}

fn place_of(spec: &Spec) -> Place {
    (kind_of(spec), spec.usual_name())
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::ofctl::parse_flow;

    #[test]
    fn a_name_has_the_cookie_that_the_script_gave() {
        let flow = Spec::Flow(parse_flow("priority=5,in_port=1,actions=drop", &()).unwrap());
        for (cookie, name) in [
            (0, "ofctl_rest priority=5,in_port=1"),
            (17, "ofctl_rest cookie=0x11 priority=5,in_port=1"),
        ] {
            assert_eq!(name_of(&flow, cookie), name);
            assert_eq!(cookie_in(name), Some(cookie));
        }
        assert_eq!(cookie_in("priority=5,in_port=1"), None);
    }

    #[test]
    fn a_flow_of_the_switch_has_the_cookie_of_its_script_again() {
        let text = "priority=5,in_port=1 actions=drop";
        let name = "ofctl_rest cookie=0x11 priority=5,in_port=1";
        let scripted = Scripted::new([(ObjectKind::Flow, name, text)]);
        let flow = scripted.as_requested()(reported(text, cookie::FLOW | 1));
        assert_eq!((flow.cookie, flow.flags.bits()), (17, 0));
        let others = reported(text, 5);
        assert_eq!(scripted.as_requested()(others.clone()), others);
    }

    #[test]
    fn a_strict_change_finds_its_flow_in_one_table_or_in_all() {
        let flows = ["priority=5,ip", "priority=5,tcp", "priority=6,ip", "table=1, priority=5,ip"]
            .map(|place| (format!("{PREFIX}{place}"), format!("{place} actions=drop")));
        let scripted = Scripted::new(flows.iter().map(|it| (ObjectKind::Flow, &*it.0, &*it.1)));
        for (wanted, expected) in [
            ("delete_strict table=0,dl_type=0x800,priority=5", &[0][..]),
            ("delete_strict priority=5,ip", &[0, 3]),
            ("delete table=0,ip", &[0, 1, 2]),
        ] {
            let wanted = parse_flow(wanted, &()).unwrap();
            let found = scripted.selected(&wanted).map(|(object, _)| &object.name);
            assert!(found.eq(expected.iter().map(|at| &flows[*at].0)), "{wanted:?}");
        }
    }

    fn reported(text: &str, cookie: u64) -> FlowStats {
        let FlowMod { table_id, priority, fields, instructions, .. } =
            parse_flow(text, &()).unwrap();
        FlowStats {
            table_id,
            duration_sec: 0,
            duration_nsec: 0,
            priority,
            idle_timeout: 0,
            hard_timeout: 0,
            flags: openflow::FlowModFlags::SEND_FLOW_REM,
            importance: 0,
            cookie,
            packet_count: 0,
            byte_count: 0,
            other_stats: vec![],
            fields,
            instructions,
        }
    }
}
