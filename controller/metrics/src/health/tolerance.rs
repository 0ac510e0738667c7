//! How many failures the cluster survives, and how many it is meant to.
//!
//! The intended voters follow from the members and the names in the log. One entry passes a name from a lost disk to its
//! replacement, so only a removal lowers their number.

use super::Health;
use baton_proto::admin::Tolerance;
use consensus::MAX_VOTERS;
use migration::NodeId;
use state::Ownership;
use std::collections::BTreeSet;

/// Returns how many voters can fail at once if each of `voter_sets` needs a majority. The `silent` nodes count as failed.
pub fn tolerance(
    health: &Health,
    state: &Ownership,
    voter_sets: &[Vec<NodeId>],
    silent: &[NodeId],
) -> Tolerance {
    let works = |id: &&NodeId| {
        !silent.contains(id)
            && state.nodes().get(id).is_some_and(|node| node.is_up() && !node.is_leaving())
    };
    let spare = |voters: &Vec<NodeId>| {
        voters.iter().filter(works).count().saturating_sub(voters.len() / 2 + 1)
    };
    let failures = voter_sets.iter().map(spare).min().filter(|_| health.lease_valid);
    let members = health.members.iter().chain(state.names().keys());
    let members: BTreeSet<_> = members.filter(|node| !state.retired().contains_key(node)).collect();
    let voters = members.len().min(MAX_VOTERS);
    Tolerance {
        failures: failures.unwrap_or_default() as u32,
        intended: (voters.saturating_sub(1) / 2) as u32,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Addresses, Command, Naming, Op};

    #[test]
    fn a_replacement_is_missing_until_its_vote_is_committed() {
        let mut state = Ownership::default();
        let mut after = |ops: Vec<Op>, members: &[u64], sets: &[&[u64]]| {
            for op in ops {
                state
                    .apply(Command { actor: String::new(), at_ms: 0, origin: None, op })
                    .result
                    .unwrap();
            }
            let ids = |nodes: &[u64]| nodes.iter().copied().map(NodeId).collect();
            let health = Health { lease_valid: true, members: ids(members), ..Health::default() };
            let sets: Vec<_> = sets.iter().copied().map(ids).collect();
            let Tolerance { failures, intended } = tolerance(&health, &state, &sets, &[]);
            (failures, intended)
        };
        let register =
            |node| Op::Register { node: NodeId(node), boot: 1, addresses: Addresses::default() };
        let enrol =
            |disk| Op::Enrol { naming: Naming { name: "a".to_owned(), disk }, above: NodeId(0) };
        let founding =
            vec![Op::Raise(state::Level::NEWEST), enrol(1), register(1), register(2), register(3)];
        let (old, rest, new): (&[u64], &[u64], &[u64]) = (&[1, 2, 3], &[2, 3], &[2, 3, 4]);
        assert_eq!(after(founding, old, &[old]), (1, 1));
        assert_eq!(after(vec![Op::NodesDown { nodes: vec![(NodeId(1), 1)] }], old, &[old]), (0, 1));
        assert_eq!(after(vec![enrol(2)], rest, &[rest]), (0, 1));
        assert_eq!(after(vec![register(4)], new, &[rest]), (0, 1));
        assert_eq!(after(vec![], new, &[rest, new]), (0, 1));
        assert_eq!(after(vec![], new, &[new]), (1, 1));
        assert_eq!(after(vec![], &[2, 3, 4, 5, 6, 7, 8], &[new]), (1, 2));
        let removal = Op::Retire { node: NodeId(4), reason: String::new() };
        assert_eq!(after(vec![removal], rest, &[rest]), (0, 0));
    }
}
