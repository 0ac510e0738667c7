//! Decides whether an empty node founds a cluster, joins one, or waits.
//!
//! The node asks every seed, round after round. If one belongs to a cluster, the node joins that. Otherwise only the first
//! seeds found one, and only all of them together:
//!
//! ```text
//!  round 1   all founders answer that they are empty   the node proposes their disks
//!  round 2   all founders propose the same disks       the node founds the cluster of these disks
//!  or        a founder has founded it with this disk   the node founds the same
//! ```
//!
//! Any majority of the seeds would not do: a node that loses its disk would count in two of them. The second round is for
//! answers that are late. A founder's proposal shows that it has no answer left from an earlier disk of another.

use consensus::Founder;
use migration::NodeId;
use std::collections::BTreeSet;

/// What a seed says about itself.
#[derive(Clone, Debug)]
pub(super) enum Greeting {
    /// It has no cluster. `proposal` is from its last round.
    Empty { own: Founder, proposal: Vec<Founder> },
    /// It has a cluster. Only a founder knows the `founders`.
    Member { founders: Vec<Founder> },
    /// It has not answered, for this reason.
    Silent(String),
}

/// What an empty node does after a round.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Next {
    /// It founds the cluster as this node.
    Found(NodeId, Vec<Founder>),
    /// It asks the seeds at these positions for a number.
    Join(Vec<usize>),
    /// It shows these founders to the others, until its next round ends.
    Propose(Vec<Founder>),
    /// It waits for this.
    Wait(String),
}

/// Decides for the node with `disk`, from the greetings of all seeds in their order.
///
/// `is_called` says that a cluster has called this node's address, as it does with a member that has lost its disk.
pub(super) fn next(disk: u64, founders: usize, greetings: &[Greeting], is_called: bool) -> Next {
    let mut members = Vec::new();
    for (position, greeting) in greetings.iter().enumerate() {
        let Greeting::Member { founders } = greeting else { continue };
        if let Some(node) = number_among(founders, disk) {
            return Next::Found(node, founders.clone());
        }
        members.push(position);
    }
    if !members.is_empty() {
        return Next::Join(members);
    }
    if is_called {
        let what = "a seed in the cluster that calls this address: add a member to cluster.seeds; if that cluster \
                    has lost its majority for good, run baton snapshot recover --config FILE on a machine that has kept its data; \
                    if it is gone, restart this node";
        return Next::Wait(what.to_owned());
    }
    let (mut found, mut proposals, mut silent) = (Vec::new(), Vec::new(), String::new());
    for (position, greeting) in greetings.iter().enumerate() {
        match greeting {
            Greeting::Empty { own, proposal } if position < founders => {
                found.push(own.clone());
                proposals.push(proposal);
            }
            Greeting::Silent(why) => silent += &format!("; no answer from {why}"),
            Greeting::Empty { .. } | Greeting::Member { .. } => {}
        }
    }
    let Some(node) = number_among(&found, disk) else {
        return Next::Wait(format!("a seed that has a cluster: this node is no founder{silent}"));
    };
    if found.len() < founders {
        return Next::Wait(format!("the first {founders} seeds, which found the cluster{silent}"));
    }
    let (mut names, mut addresses) = (BTreeSet::new(), BTreeSet::new());
    if !found.iter().all(|one| names.insert(&one.naming.name) && addresses.insert(&one.address)) {
        return Next::Wait("founders that each have a name and an address of their own".to_owned());
    }
    if proposals.iter().all(|proposal| **proposal == found) {
        Next::Found(node, found)
    } else {
        Next::Propose(found)
    }
}

/// Returns the id of the cluster of these founders. It differs from that of every cluster of numbered founders.
pub(super) fn cluster_id(founders: &[Founder]) -> u64 {
    let random = founders.iter().fold(0, |all, founder| all ^ founder.naming.disk);
    random >> 16 | 1 << 48
}

fn number_among(founders: &[Founder], disk: u64) -> Option<NodeId> {
    (1..).zip(founders).find(|(_, founder)| founder.naming.disk == disk).map(|(id, _)| NodeId(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use state::Naming;
    use std::hash::{DefaultHasher, Hash, Hasher};

    /// Machines of which the first are seeds. Each step is one answer or one decision, so answers are of any age.
    struct World {
        machines: Vec<Machine>,
        seeds: usize,
        founders: usize,
        random: DefaultHasher,
    }

    #[derive(Clone, Default)]
    struct Machine {
        disk: u64,
        cluster: Option<(u64, Vec<Founder>)>,
        runs: bool,
        side: usize,
        proposal: Vec<Founder>,
        /// The answers of this round, each with the cluster of its seed.
        round: Vec<Option<(Greeting, u64)>>,
    }

    impl World {
        fn new(seed: u64) -> Self {
            let mut world =
                Self { machines: vec![], seeds: 0, founders: 0, random: DefaultHasher::new() };
            seed.hash(&mut world.random);
            world.founders = [1, 2, 3, 3, 5][world.below(5)];
            world.seeds = world.founders + world.below(5);
            world.machines = vec![Machine::default(); world.seeds + world.below(3)];
            (0..world.machines.len()).for_each(|at| world.wipe(at));
            world
        }

        fn below(&mut self, limit: usize) -> usize {
            self.random.write_u8(1);
            self.random.finish() as usize % limit
        }

        fn wipe(&mut self, at: usize) {
            let disk = self.below(usize::MAX) as u64;
            self.machines[at] = Machine { disk, ..Machine::default() };
        }

        /// Nothing can protect a cluster that is cut off, and of which no founder has a disk any more.
        fn may_wipe(&self, at: usize) -> bool {
            let holds = |other: usize| other != at && self.machines[other].cluster.is_some();
            let joins = |machine: &Machine| {
                machine.cluster.is_some() || machine.round.iter().flatten().any(|(_, id)| *id != 0)
            };
            (0..self.founders).any(holds) || !self.machines[self.founders..].iter().any(joins)
        }

        fn greet(&self, from: usize, seed: usize) -> (Greeting, u64) {
            let Machine { disk, cluster, runs, side, proposal, .. } = self.machines[seed].clone();
            let naming = Naming { name: format!("n{seed}"), disk };
            let own = Founder { naming, address: seed.to_string() };
            match cluster {
                _ if !runs || side != self.machines[from].side => {
                    (Greeting::Silent(own.address), 0)
                }
                Some((id, founders)) => (Greeting::Member { founders }, id),
                None => (Greeting::Empty { own, proposal }, 0),
            }
        }

        fn step(&mut self, at: usize) {
            self.machines[at].runs = true;
            if self.machines[at].cluster.is_some() {
                return;
            }
            self.machines[at].round.resize(self.seeds, None);
            let first = self.below(self.seeds);
            let mut seeds = (first..self.seeds).chain(0..first);
            if let Some(seed) = seeds.find(|&seed| self.machines[at].round[seed].is_none()) {
                self.machines[at].round[seed] = Some(self.greet(at, seed));
                return;
            }
            let machine = &mut self.machines[at];
            let (greetings, clusters): (Vec<_>, Vec<_>) = machine.round.drain(..).flatten().unzip();
            machine.proposal.clear();
            match next(machine.disk, self.founders, &greetings, false) {
                Next::Found(node, founders) => {
                    assert_eq!(node.0, at as u64 + 1);
                    machine.cluster = Some((cluster_id(&founders), founders));
                }
                Next::Join(seeds) => machine.cluster = Some((clusters[seeds[0]], vec![])),
                Next::Propose(founders) => machine.proposal = founders,
                Next::Wait(_) => {}
            }
        }

        fn clusters(&self) -> BTreeSet<u64> {
            self.machines.iter().filter_map(|machine| Some(machine.cluster.as_ref()?.0)).collect()
        }
    }

    #[test]
    fn a_thousand_starts_with_partitions_and_lost_disks_never_found_two_clusters() {
        let mut members_wiped = 0;
        for seed in 0..1_000 {
            let mut world = World::new(seed);
            let machines = world.machines.len();
            for _ in 0..200 {
                let at = world.below(machines);
                match world.below(30) {
                    0 => (0..machines).for_each(|at| world.machines[at].side = world.below(2)),
                    1 | 2 => world.machines.iter_mut().for_each(|machine| machine.side = 0),
                    3 => {
                        let Machine { disk, cluster, .. } = world.machines[at].clone();
                        world.machines[at] = Machine { disk, cluster, ..Machine::default() };
                    }
                    4..=6 if world.may_wipe(at) => {
                        members_wiped += usize::from(world.machines[at].cluster.is_some());
                        world.wipe(at);
                    }
                    _ => (0..world.below(3 * world.seeds)).for_each(|_| world.step(at)),
                }
                assert!(world.clusters().len() <= 1, "seed {seed}");
            }
            world.machines.iter_mut().for_each(|machine| machine.side = 0);
            (0..60 * machines).for_each(|turn| world.step(turn % machines));
            assert!(world.machines.iter().all(|machine| machine.cluster.is_some()), "seed {seed}");
            assert_eq!(world.clusters().len(), 1, "seed {seed}");
        }
        assert!(members_wiped > 3_000, "{members_wiped}");
    }

    #[test]
    fn founders_wait_if_a_cluster_calls_or_two_have_one_name() {
        let decide = |names: [&str; 2], is_called| {
            let founder = |(disk, name): (u64, &str)| Founder {
                naming: Naming { name: name.to_owned(), disk },
                address: disk.to_string(),
            };
            let all: Vec<_> = (1..).zip(names).map(founder).collect();
            let empty = |own| Greeting::Empty { own, proposal: all.clone() };
            next(2, 2, &Vec::from_iter(all.iter().cloned().map(empty)), is_called)
        };
        assert!(matches!(decide(["a", "b"], false), Next::Found(NodeId(2), _)));
        assert!(matches!(decide(["a", "b"], true), Next::Wait(_)));
        assert!(matches!(decide(["a", "a"], false), Next::Wait(_)));
    }
}
