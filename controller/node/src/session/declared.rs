//! Parses a switch's declared objects from their text in the log.

use crate::log_target;
use migration::ownership::{Declarations, Object, ObjectKind};
use network::Vlans;
use network::declared::{Claim, Declared, Spec, Target};
use openflow::Dpid;
use std::sync::Arc;

/// The declarations that a session has read last.
#[derive(Debug, Default)]
pub(super) struct Reader {
    source: Arc<Declarations>,
    target: Arc<Target>,
}

impl Reader {
    /// Returns the declared state, parsing only new texts.
    pub(super) fn read(&mut self, dpid: Dpid, now: Option<Arc<Declarations>>) -> Arc<Target> {
        let now = now.unwrap_or_default();
        if now.revision == self.source.revision {
            return Arc::clone(&self.target);
        }
        let (mut flows, mut groups, mut meters, mut ports) = (vec![], vec![], vec![], vec![]);
        for ((kind, name), object) in &now.objects {
            let is_kept = self.knows(*kind, name, object)
                && match kind {
                    ObjectKind::Flow => keep(&self.target.flows, name, &mut flows),
                    ObjectKind::Group => keep(&self.target.groups, name, &mut groups),
                    ObjectKind::Meter => keep(&self.target.meters, name, &mut meters),
                    // Ports are few, and are combined into one `Vlans`.
                    ObjectKind::Port => false,
                };
            if is_kept {
                continue;
            }
            let claim = |holds| if holds { Claim::Held } else { Claim::Vacant };
            let of_flow = claim(object.adopts);
            // Groups and meters have no cookie: an earlier text was this cluster's too.
            let claim = claim(object.adopts || object.replaces);
            match Spec::read(*kind, &object.spec) {
                Ok(Spec::Flow(flow)) => flows.push(Declared::new(name, flow).with_claim(of_flow)),
                Ok(Spec::Group(it)) => groups.push(Declared::new(name, it).with_claim(claim)),
                Ok(Spec::Meter(it)) => meters.push(Declared::new(name, it).with_claim(claim)),
                Ok(Spec::Port(port)) => ports.push(port),
                Err(error) => {
                    tracing::warn!(target: log_target::DECLARED, %dpid, %kind, name, %error, "this release cannot parse a declared object");
                }
            }
        }
        let target = Target::new(now.revision, flows, groups, meters);
        self.target = Arc::new(target.with_vlans(Vlans::new(ports)));
        self.source = now;
        Arc::clone(&self.target)
    }

    fn knows(&self, kind: ObjectKind, name: &str, object: &Arc<Object>) -> bool {
        let known = self.source.objects.get(&(kind, name.to_owned()));
        known.is_some_and(|known| Arc::ptr_eq(known, object))
    }
}

/// Copies an object to the end of `to`; returns whether it was there.
fn keep<T>(from: &[Declared<T>], name: &str, to: &mut Vec<Declared<T>>) -> bool
where
    Declared<T>: Clone,
{
    let found = from.binary_search_by(|known| (*known.name).cmp(name)).ok();
    to.extend(found.map(|place| from[place].clone()));
    found.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::ownership::{Command, Declaration, Level, Op, Ownership};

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
            reader.read(Dpid(1), state.declared().get(&Dpid(1)).cloned())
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
}
