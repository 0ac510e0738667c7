//! The objects that scripts have declared for a switch, and their names.
//!
//! ```text
//!   ofctl_rest priority=100,in_port=1           a flow; groups and meters have their number there
//!   ofctl_rest cookie=0x11 priority=100,…       a flow with a cookie: at the switch it has one of Baton's
//! ```

use super::select::Selection;
use crate::Node;
use network::declared::{Spec, cookie};
use openflow::{Dpid, FlowMod, FlowStats};
use state::ObjectKind;
use std::collections::BTreeMap;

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
    /// The revision of the switch's declarations.
    pub(super) revision: u64,
    pub(super) objects: Vec<Object>,
    /// Indices of flows by default name: table, priority and match.
    by_default_name: BTreeMap<String, usize>,
    /// Indices of flows by their cookie at the switch.
    by_cookie: BTreeMap<u64, usize>,
}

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
    /// Reads them from the local state.
    pub(super) fn of(node: &Node, dpid: Dpid) -> Self {
        let declared = node.consensus.read(|state| state.declared().get(&dpid).cloned());
        let declared = declared.unwrap_or_default();
        let objects = declared.objects.iter();
        let objects = objects.map(|((kind, name), object)| (*kind, &**name, &*object.spec));
        Self::new(declared.revision, objects)
    }

    /// Picks them from the kinds, names and specs of all objects of a switch.
    pub(super) fn new<'o>(
        revision: u64,
        all: impl Iterator<Item = (ObjectKind, &'o str, &'o str)>,
    ) -> Self {
        let mut scripted = Self { revision, ..Self::default() };
        let all: Vec<_> = all.collect();
        let flows = all.iter().filter(|(kind, ..)| *kind == ObjectKind::Flow);
        let mut cookies = cookie::of_names(flows.map(|(_, name, _)| *name)).into_iter();
        for (kind, name, text) in all {
            let at_switch = if kind == ObjectKind::Flow { cookies.next() } else { None };
            // Specs in the log are valid.
            let Some((cookie, spec)) = cookie_in(name).zip(Spec::read(kind, text).ok()) else {
                continue;
            };
            if let Some(at_switch) = at_switch {
                scripted.by_cookie.insert(at_switch, scripted.objects.len());
                scripted.by_default_name.insert(spec.usual_name(), scripted.objects.len());
            }
            scripted.objects.push(Object { name: name.to_owned(), spec, cookie });
        }
        scripted
    }

    /// Returns a flow of the switch with the cookie and the options that a script gave it.
    pub(super) fn as_requested(&self, flow: FlowStats) -> FlowStats {
        if !cookie::is_declared(flow.cookie) {
            return flow;
        }
        let place = Spec::reported(&flow).usual_name();
        // The switch may describe the flow in another way.
        let index = self.by_default_name.get(&place).or_else(|| self.by_cookie.get(&flow.cookie));
        match index.and_then(|index| self.objects.get(*index)) {
            Some(Object { spec: Spec::Flow(requested), cookie, .. }) => {
                // The switch has only the rest of the hard timeout, if it got the flow late.
                let FlowMod { flags, hard_timeout, .. } = *requested;
                FlowStats { cookie: *cookie, flags, hard_timeout, ..flow }
            }
            _ => flow,
        }
    }

    /// Returns the flows that a modification or deletion selects.
    pub(super) fn selected(&self, wanted: &FlowMod) -> impl Iterator<Item = (&Object, &FlowMod)> {
        self.objects.iter().filter_map(|object| match &object.spec {
            Spec::Flow(flow) if wanted.selects(flow, object.cookie) => Some((object, flow)),
            _ => None,
        })
    }

    /// Returns the object that `spec` would replace, whatever its name.
    pub(super) fn replaced_by(&self, spec: &Spec) -> Option<&Object> {
        let place = spec.usual_name();
        self.objects.iter().find(|object| {
            std::mem::discriminant(&object.spec) == std::mem::discriminant(spec)
                && object.spec.usual_name() == place
        })
    }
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
        let scripted = Scripted::new(1, [(ObjectKind::Flow, name, text)].into_iter());
        let reported = |text: &str, cookie: u64| {
            let flow = parse_flow(text, &()).unwrap();
            FlowStats {
                table_id: flow.table_id,
                priority: flow.priority,
                fields: flow.fields,
                instructions: flow.instructions,
                cookie,
                flags: openflow::FlowModFlags::SEND_FLOW_REM,
                ..empty()
            }
        };
        let flow = scripted.as_requested(reported(text, cookie::FLOW | 1));
        assert_eq!((flow.cookie, flow.flags.bits()), (17, 0));
        let others = reported(text, 5);
        assert_eq!(scripted.as_requested(others.clone()), others);
    }

    fn empty() -> FlowStats {
        FlowStats {
            table_id: openflow::TableId(0),
            duration_sec: 0,
            duration_nsec: 0,
            priority: 0,
            idle_timeout: 0,
            hard_timeout: 0,
            flags: openflow::FlowModFlags::empty(),
            importance: 0,
            cookie: 0,
            packet_count: 0,
            byte_count: 0,
            other_stats: vec![],
            fields: openflow::Match::any(),
            instructions: openflow::Instructions::new(),
        }
    }
}
