//! Lasting names of nodes. A number belongs to one disk, and a name to a machine, whichever disk it has.

use super::absent::Absent;
use super::apply::{Entry, Outcome};
use super::{Done, Node, NodeId, Ownership, Refusal};
use balance::Rule;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node's name, and the disk that its number belongs to.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Naming {
    /// The name.
    pub name: String,
    /// A random number that the node has drawn for its data directory.
    pub disk: u64,
}

/// Nodes with a name; one more is refused.
const MAX_NAMES: usize = 1_024;

impl Ownership {
    /// Returns the names of the nodes that have one.
    pub fn names(&self) -> &BTreeMap<NodeId, Naming> {
        &self.later.names
    }

    /// Returns the name of a node.
    pub fn name_of(&self, node: NodeId) -> Option<&str> {
        self.names().get(&node).map(|naming| naming.name.as_str())
    }

    /// Returns the number that a name has now.
    pub fn number_of(&self, name: &str) -> Option<NodeId> {
        self.names().iter().find(|(_, naming)| naming.name == name).map(|(&node, _)| node)
    }

    /// Returns the number that a disk has already, or why it cannot get one now.
    pub fn check_enrol(&self, naming: &Naming) -> Result<Option<NodeId>, Refusal> {
        match self.number_of(&naming.name) {
            Some(node) if self.names()[&node] == *naming => Ok(Some(node)),
            Some(node) if self.nodes.get(&node).is_some_and(Node::is_up) => {
                Err(Refusal::NameTaken { name: naming.name.clone(), node })
            }
            None if self.names().len() >= MAX_NAMES => Err(Refusal::NoNumber),
            Some(_) | None => Ok(None),
        }
    }
}

impl Entry<'_> {
    pub(super) fn name(&mut self, mut nodes: BTreeMap<NodeId, Naming>) -> Outcome {
        // A late founder also names those that were replaced meanwhile.
        nodes.retain(|node, _| !self.state.retired.contains_key(node));
        let mut names = self.state.names().clone();
        for (&node, naming) in &nodes {
            let mut known = names.iter();
            let conflict = known.find(|(id, known)| (**id == node) != (known.name == naming.name));
            if let Some((&node, Naming { name, .. })) = conflict {
                return Err(Refusal::NameTaken { name: name.clone(), node });
            }
            names.entry(node).or_insert_with(|| naming.clone());
        }
        if names.len() > MAX_NAMES {
            return Err(Refusal::NoNumber);
        }
        self.state.later.names = names;
        self.changes.nodes.extend(nodes.keys().filter(|node| self.state.nodes.contains_key(node)));
        Ok(Done::Applied)
    }

    pub(super) fn enrol(&mut self, naming: Naming, above: NodeId) -> Outcome {
        if self.state.check_enrol(&naming)?.is_some() {
            return Ok(Done::Applied);
        }
        let state = &*self.state;
        let used = state.nodes.keys().chain(state.retired.keys()).chain(state.names().keys());
        let highest = used.chain(state.later.absent.keys()).copied().fold(above, NodeId::max);
        let node = NodeId(highest.0.checked_add(1).ok_or(Refusal::NoNumber)?);
        let current = state.number_of(&naming.name);
        let former = current.or_else(|| state.last_number_of(&naming.name));
        if let Some(former) = current {
            self.retire(former, format!("{} has an empty disk, and is node {node}", naming.name))?;
        }
        if let Some(former) = former {
            self.inherit(former, node);
        }
        self.state.later.names.insert(node, naming);
        Ok(Done::Applied)
    }

    /// Gives `heir` the cordon, the region and the rules of `former`.
    fn inherit(&mut self, former: NodeId, heir: NodeId) {
        let absent = &mut self.state.later.absent;
        if let Some(Absent { cordon, .. }) = absent.remove(&former) {
            absent.insert(heir, Absent { cordon, ..Absent::default() });
        }
        let constraints = &mut self.state.later.constraints;
        if let Some(region) = constraints.regions.remove(&former) {
            constraints.regions.insert(heir, region);
        }
        for rule in &mut constraints.rules {
            if let Rule::Pin { node, .. } | Rule::Capacity { node, .. } | Rule::Room { node, .. } =
                rule
                && *node == former
            {
                *node = heir;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Addresses, Command, Level, Op, STOPPED_TOO_LONG};
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn apply(state: &mut Ownership, op: Op) -> Outcome {
        state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op }).result
    }

    fn raised() -> Ownership {
        let mut state = Ownership::default();
        apply(&mut state, Op::Raise(Level::FOURTH)).unwrap();
        state
    }

    fn op() -> impl Strategy<Value = Op> {
        (0..6, 1..8_u64, 0..3_u8, 0..3_u64).prop_map(|(kind, node, name, disk)| {
            let (node, naming) = (NodeId(node), Naming { name: format!("n{name}"), disk });
            match kind {
                0 => Op::Register { node, boot: 1, addresses: Addresses::default() },
                1 => Op::NodesDown { nodes: vec![(node, 1)] },
                2 => Op::Retire { node, reason: String::new() },
                3 => Op::Name([(node, naming)].into()),
                _ => Op::Enrol { naming, above: NodeId(0) },
            }
        })
    }

    proptest! {
        #[test]
        fn a_number_has_one_disk_for_ever_and_a_living_node_is_never_replaced(
            ops in prop::collection::vec(op(), 0..40),
            level in 4..=Level::NEWEST.0,
        ) {
            let (mut state, mut ever) = (raised(), BTreeMap::new());
            apply(&mut state, Op::Raise(Level(level))).unwrap();
            for op in ops {
                let before = state.clone();
                if apply(&mut state, op.clone()).is_err() {
                    prop_assert_eq!(&state, &before);
                } else if let Op::Enrol { naming, .. } = op {
                    prop_assert!(state.names().values().any(|known| *known == naming));
                    let mut living = before.nodes.iter().filter(|(_, node)| node.is_up());
                    prop_assert!(living.all(|(id, _)| state.nodes.contains_key(id)));
                }
                let mut names = BTreeSet::new();
                for (node, naming) in state.names() {
                    prop_assert!(names.insert(&naming.name) && !state.retired.contains_key(node));
                    prop_assert_eq!(&*ever.entry(*node).or_insert(naming.clone()), naming);
                }
            }
            prop_assert_eq!(Ownership::from_bytes(&state.to_bytes().unwrap()), Ok(state));
        }
    }

    #[test]
    fn a_name_keeps_what_an_operator_has_said_while_it_is_no_member() {
        let join = |state: &mut Ownership, name: &str, disk| {
            let naming = Naming { name: name.to_owned(), disk };
            apply(state, Op::Enrol { naming, above: NodeId(0) }).unwrap();
            let node = state.number_of(name).unwrap();
            apply(state, Op::Register { node, boot: 1, addresses: Addresses::default() }).unwrap();
            node
        };
        let placement = |node| balance::Constraints {
            regions: [(node, "north".to_owned())].into(),
            rules: vec![Rule::Pin { dpid: openflow::Dpid(1), node }],
        };
        for (level, removals, is_restored, expected) in [
            (Level::FIFTH, &[][..], false, "placed cordoned"),
            (Level::FIFTH, &[], true, "placed cordoned"),
            (Level::FIFTH, &[STOPPED_TOO_LONG], false, "placed cordoned"),
            (Level::FIFTH, &[STOPPED_TOO_LONG, "sold"], false, "placed final"),
            (Level::FIFTH, &["sold", STOPPED_TOO_LONG], true, "placed final"),
            // Release 0.4 must come to the same state.
            (Level::FOURTH, &[], false, "placed"),
            (Level::FOURTH, &[STOPPED_TOO_LONG, "sold"], false, ""),
        ] {
            let mut state = raised();
            apply(&mut state, Op::Raise(level)).unwrap();
            let node = join(&mut state, "a", 1);
            state.later.constraints = placement(node);
            apply(&mut state, Op::Cordon { node, reason: String::new() }).unwrap();
            apply(&mut state, Op::Leave { node, boot: 1 }).unwrap();
            for &reason in removals {
                apply(&mut state, Op::Retire { node, reason: reason.to_owned() }).unwrap();
            }
            if is_restored {
                state = state.restored(&BTreeSet::new());
            }
            let is_final = state.is_removed_for_good(node);
            assert_ne!(join(&mut state, "b", 2), node);
            let heir = join(&mut state, "a", 3);
            let found = [
                *state.constraints() == placement(heir),
                state.nodes[&heir].cordon.is_some(),
                is_final,
            ];
            let expected = ["placed", "cordoned", "final"].map(|word| expected.contains(word));
            assert_eq!(found, expected, "{level} {removals:?} {is_restored}");
        }
    }

    #[test]
    fn a_new_disk_keeps_the_region_and_the_rules_of_its_name() {
        let placement = |node| balance::Constraints {
            regions: [(node, "north".to_owned())].into(),
            rules: vec![Rule::Room { node, most: 7 }],
        };
        let mut state = raised();
        state.later.constraints = placement(NodeId(4));
        for disk in [1, 2, 2] {
            let naming = Naming { name: "a".to_owned(), disk };
            apply(&mut state, Op::Enrol { naming, above: NodeId(3) }).unwrap();
        }
        assert_eq!(state.constraints(), &placement(NodeId(5)));
    }
}
