//! Parses a switch's declared objects from their text in the log, and looks up the ports that they name.

use network::Vlans;
use network::declared::{Claim, Declared, Expiry, PortNames, Spec, State, Status, Target, Written};
use openflow::Dpid;
use openflow::ofctl::Ports;
use session_core::unless_unchanged;
use state::{Declarations, Object, ObjectKind, Withdrawn};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The declarations that a session has read last.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    source: Arc<Declarations>,
    withdrawn: Arc<[Withdrawn]>,
    ports: Arc<PortNames>,
    /// The objects that name ports.
    with_names: BTreeSet<Key>,
    target: Arc<Target>,
    /// When the cluster was restored, or 0.
    restored_at_ms: u64,
}

/// The same moment on the session's clock and on the wall clock.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Now {
    pub(crate) uptime: Duration,
    pub(crate) unix_ms: u64,
}

type Key = (ObjectKind, String);

impl Reader {
    /// Adopts the time of the cluster's restore.
    pub(crate) fn follow_restore(&mut self, at_ms: u64) {
        if std::mem::replace(&mut self.restored_at_ms, at_ms) != at_ms {
            // The claims depend on it, so all is read again.
            self.source = Arc::default();
        }
    }

    /// Returns the declared state, parsing only new texts, and those with names of ports if the ports have changed.
    pub(crate) fn read(
        &mut self,
        dpid: Dpid,
        source: Option<Arc<Declarations>>,
        withdrawn: Arc<[Withdrawn]>,
        ports: Arc<PortNames>,
        now: Now,
    ) -> Arc<Target> {
        let source = source.unwrap_or_default();
        let may_name_ports = !self.with_names.is_empty() || !withdrawn.is_empty();
        let has_new_ports = may_name_ports && !Arc::ptr_eq(&ports, &self.ports);
        let has_changed = has_new_ports || withdrawn.len() != self.withdrawn.len();
        self.ports = ports;
        if source.revision == self.source.revision && !has_changed {
            return Arc::clone(&self.target);
        }
        self.with_names.retain(|key| source.objects.contains_key(key));
        let known = Arc::clone(&self.target);
        let (mut flows, mut groups, mut meters, mut vlans) = (vec![], vec![], vec![], vec![]);
        let mut unresolved = vec![];
        for (key @ (kind, name), object) in &source.objects {
            let is_known = self.source.objects.get(key).is_some_and(|it| Arc::ptr_eq(it, object));
            let is_kept = is_known
                && !(has_new_ports && self.with_names.contains(key))
                && match kind {
                    ObjectKind::Flow => keep(&known.flows, name, &mut flows),
                    ObjectKind::Group => keep(&known.groups, name, &mut groups),
                    ObjectKind::Meter => keep(&known.meters, name, &mut meters),
                    // Ports are few, and are combined into one `Vlans`.
                    ObjectKind::Port => false,
                };
            if is_kept {
                continue;
            }
            let claim = |holds| if holds { Claim::Held } else { Claim::Vacant };
            let of_flow = claim(object.adopts);
            // Groups and meters have no cookie: an earlier text was this cluster's too, and a later one its ancestor's.
            let claim =
                claim(object.adopts || object.replaces || object.at_ms < self.restored_at_ms);
            match self.parse(dpid, key, &object.spec) {
                Ok(Spec::Flow(flow)) => {
                    let expiry = expiry(object, &flow, now);
                    let flow = Declared { expiry, claim: of_flow, ..Declared::new(name, flow) };
                    flows.push(unless_unchanged(flow, &known.flows, is_known));
                }
                Ok(Spec::Group(group)) => {
                    let group = Declared::new(name, group).with_claim(claim);
                    groups.push(unless_unchanged(group, &known.groups, is_known));
                }
                Ok(Spec::Meter(it)) => meters.push(Declared::new(name, it).with_claim(claim)),
                Ok(Spec::Port(port)) => vlans.push(port),
                Err(state) => unresolved.push(Status { kind: *kind, name: (**name).into(), state }),
            }
        }
        for old in withdrawn.iter() {
            match Spec::read_with(old.kind, &old.spec, &*self.ports) {
                Ok(Spec::Group(group)) => groups.push(retired(group)),
                Ok(Spec::Meter(meter)) => meters.push(retired(meter)),
                // It names a port that is gone, so its content is unknown.
                _ => {}
            }
        }
        self.target = Arc::new(Target {
            ports_revision: known.ports_revision + u64::from(has_changed),
            unresolved: unresolved.into(),
            ..Target::new(source.revision, flows, groups, meters).with_vlans(Vlans::new(vlans))
        });
        (self.source, self.withdrawn) = (source, withdrawn);
        Arc::clone(&self.target)
    }

    /// Returns an object with the numbers of its ports, or the state that says why it cannot be installed.
    fn parse(&mut self, dpid: Dpid, key: &Key, text: &str) -> Result<Spec, State> {
        let (kind, name) = key;
        if let Ok(spec) = Spec::read(*kind, text) {
            self.with_names.remove(key);
            return Ok(spec);
        }
        self.with_names.insert(key.clone());
        Spec::read_with(*kind, text, &*self.ports).map_err(|error| {
            let written = Written::read(*kind, text).ok();
            let mut named = written.iter().flat_map(Written::ports);
            if let Some(missing) = named.find(|port| self.ports.number(port).is_none()) {
                return State::NoPort(missing.to_owned());
            }
            tracing::warn!(%dpid, %kind, name, %error, "this release cannot parse a declared object");
            State::Unsupported
        })
    }
}

/// Returns a withdrawn object. It has no name, because a declared one may have taken that.
fn retired<T>(spec: T) -> Declared<T> {
    Declared::new("", spec).with_claim(Claim::Retired)
}

fn expiry(object: &Object, flow: &openflow::FlowMod, now: Now) -> Option<Expiry> {
    let age = Duration::from_millis(now.unix_ms.saturating_sub(object.at_ms));
    object.timeouts.map(|_| Expiry::new(flow, object.revision, age, now.uptime))
}

fn find<'a, T>(objects: &'a [Declared<T>], name: &str) -> Option<&'a Declared<T>> {
    objects.binary_search_by(|known| (*known.name).cmp(name)).ok().map(|place| &objects[place])
}

/// Copies an object to the end of `to`; returns whether it was there.
fn keep<T: Clone>(from: &[Declared<T>], name: &str, to: &mut Vec<Declared<T>>) -> bool {
    let found = find(from, name);
    to.extend(found.cloned());
    found.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Command, Declaration, Level, Op, Ownership};

    fn declare(state: &mut Ownership, changes: &[(ObjectKind, &str, Option<&str>)]) {
        let changes = changes.iter().map(|&(kind, name, spec)| Declaration {
            kind,
            name: name.to_owned(),
            spec: spec.map(str::to_owned),
            adopts: false,
        });
        let changes = changes.collect();
        let op = Op::Declare { dpid: Dpid(1), expects: None, changes, reason: String::new() };
        let command = |op| Command { actor: String::new(), at_ms: 0, origin: None, op };
        state.apply(command(Op::Raise(Level::NEWEST)));
        assert!(state.apply(command(op)).result.is_ok());
    }

    #[test]
    fn only_new_texts_are_read() {
        use ObjectKind::{Flow, Group};
        let (mut state, mut reader) = (Ownership::default(), Reader::default());
        let read = |state: &Ownership, reader: &mut Reader| {
            reader.read(
                Dpid(1),
                state.declared().get(&Dpid(1)).cloned(),
                Arc::default(),
                Arc::default(),
                Now::default(),
            )
        };
        assert_eq!(read(&state, &mut reader).revision, 0);
        let group = "group_id=1,type=all,bucket=output:1";
        declare(
            &mut state,
            &[
                (Flow, "b", Some("tcp,actions=drop")),
                (Flow, "a", Some("udp,actions=drop")),
                (Group, "1", Some(group)),
                (Flow, "odd", Some("of a later release")),
            ],
        );
        let first = read(&state, &mut reader);
        let names: Vec<_> = first.flows.iter().map(|flow| &*flow.name).collect();
        assert_eq!((names, first.groups[0].claim), (vec!["a", "b"], Claim::Vacant));

        let group = "group_id=1,type=all,bucket=output:2";
        declare(&mut state, &[(Flow, "a", None), (Group, "1", Some(group))]);
        let second = read(&state, &mut reader);
        assert_eq!((second.flows.len(), second.groups[0].claim), (1, Claim::Held));
        assert!(Arc::ptr_eq(&first.flows[1].spec, &second.flows[0].spec), "it was not read again");
    }

    #[test]
    fn a_flow_follows_the_name_of_its_port() {
        let (mut state, mut reader) = (Ownership::default(), Reader::default());
        declare(&mut state, &[(ObjectKind::Flow, "a", Some("ip,actions=output:eth1"))]);
        let mut read = |ports: &[(&str, u32)]| {
            let ports = ports.iter().map(|&(name, it)| (name.to_owned(), openflow::PortNo(it)));
            let source = state.declared().get(&Dpid(1)).cloned();
            reader.read(Dpid(1), source, Arc::default(), Arc::new(ports.collect()), Now::default())
        };
        let text = |target: &Target| openflow::ofctl::flow(&target.flows[0].spec).to_string();
        assert_eq!(read(&[]).unresolved[0].state, State::NoPort("eth1".to_owned()));
        let first = read(&[("eth1", 1)]);
        assert_eq!((&*text(&first), first.unresolved.len()), ("ip actions=output:1", 0));
        let second = read(&[("eth1", 1), ("eth2", 2)]);
        assert!(Arc::ptr_eq(&first.flows[0].spec, &second.flows[0].spec));
        let third = read(&[("eth1", 7)]);
        assert_eq!(text(&third), "ip actions=output:7");
        assert_ne!(third.ports_revision, second.ports_revision);
    }
}
