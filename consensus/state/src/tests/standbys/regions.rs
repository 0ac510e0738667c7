//! One standby is outside the owner's region.

use super::*;
use balance::Constraints;
use proptest::prelude::*;
use proptest::sample::select;

const LIMITS: [StandbyLimit; 2] = [StandbyLimit::One, StandbyLimit::Two];

impl Replica {
    /// Returns a cluster with a node for each letter of `regions`.
    fn in_regions(regions: &str, limit: StandbyLimit, switches: u64, stays_east: bool) -> Self {
        let mut replica = Self::pool(Level::FIFTH, 0, 0);
        replica.limit_standbys(limit).unwrap();
        replica.set_regions(regions, stays_east);
        replica.grow(1..=regions.len() as u64, switches);
        replica.catch_up();
        replica
    }

    /// Gives each node its letter as a region, and none for `-`. With `stays_east`, a rule keeps `W` in the region `e`.
    fn set_regions(&mut self, regions: &str, stays_east: bool) {
        let named = (1..).zip(regions.chars()).filter(|(_, letter)| *letter != '-');
        let regions = named.map(|(node, letter)| (NodeId(node), letter.to_string())).collect();
        let rule = balance::Rule::Region { switches: [W].into(), regions: ["e".to_owned()].into() };
        let constraints =
            Constraints { regions, rules: Vec::from_iter(stays_east.then_some(rule)) };
        self.apply(Op::Constrain { constraints, reason: String::new() }).unwrap();
    }

    fn region(&self, node: NodeId) -> &str {
        self.0.constraints().regions.get(&node).map_or("-", String::as_str)
    }

    /// Returns the region of the owner of `W`, and the sorted ones of its standbys.
    fn holders(&self) -> String {
        let mut standbys =
            Vec::from_iter(self.0.standbys_of(W).iter().map(|node| self.region(*node)));
        standbys.sort_unstable();
        format!("{} {}", self.region(self.0.owner_of(W).unwrap()), standbys.concat())
    }

    /// Returns whether one of `nodes` is connected to a switch, and outside the region of its owner.
    fn any_outside<'a>(&self, dpid: Dpid, nodes: impl IntoIterator<Item = &'a NodeId>) -> bool {
        let home = self.region(self.0.owner_of(dpid).unwrap());
        nodes.into_iter().any(|node| self.0.can_serve(*node, dpid) && self.region(*node) != home)
    }

    /// Has all standbys chosen again; returns whether any has changed.
    fn choose_again(&mut self) -> bool {
        let before = self.0.switches.clone();
        self.limit_standbys(self.0.standby_limit()).unwrap();
        self.catch_up();
        before != self.0.switches
    }
}

#[test]
fn regions_count_from_the_fifth_level_on() {
    let mut replica = Replica::pool(Level::FOURTH, 5, 1);
    replica.set_regions("eeeww", true);
    replica.catch_up();
    assert_eq!(replica.holders(), "e ee");
    replica.apply(Op::Raise(Level::FIFTH)).unwrap();
    assert_eq!((replica.holders().as_str(), replica.0.next_standbys_of(W).len()), ("e ee", 1));
    replica.catch_up();
    assert_eq!(replica.holders(), "e ew");
}

#[test]
fn a_switch_with_a_rule_fails_over_inside_its_region_while_a_node_is_left_there() {
    let mut replica = Replica::in_regions("eeewww", StandbyLimit::Two, 1, true);
    for holders in ["e ew", "e ww", "w ww"] {
        replica.die(&[replica.0.owner_of(W).unwrap()]);
        replica.catch_up();
        assert_eq!(replica.holders(), holders);
    }
}

#[test]
fn a_single_standby_takes_over_outside_the_region_and_the_switch_can_return() {
    let mut replica = Replica::in_regions("eeww", StandbyLimit::One, 1, true);
    replica.die(&[S]);
    replica.catch_up();
    assert_eq!((replica.holders().as_str(), replica.0.broken_rules().len()), ("w e", 1));
    replica.move_by(Protocol::Erc, T);
    assert_eq!(replica.holders(), "e w");
}

#[test]
fn the_switches_of_a_failed_region_go_to_nodes_that_have_their_copies() {
    for (limit, at_once) in LIMITS.into_iter().flat_map(|limit| [(limit, 1), (limit, 3)]) {
        let mut replica = Replica::in_regions("eeewwnn", limit, 30, true);
        let before = replica.0.clone();
        [S, T, U].chunks(at_once).for_each(|nodes| replica.die(nodes));
        for (&dpid, switch) in &replica.0.switches {
            assert!(
                switch.owner > Some(U) && before.follows(switch.owner.unwrap(), dpid),
                "{dpid}"
            );
        }
    }
}

#[test]
fn the_source_of_a_move_to_the_region_of_the_standby_takes_its_place() {
    let mut replica = Replica::in_regions("eeeeww", StandbyLimit::One, 1, false);
    let target = [5, 6].map(NodeId).into_iter().find(|node| !replica.0.follows(*node, W));
    replica.move_by(Protocol::Erc, target.unwrap());
    assert_eq!((replica.standbys(), replica.0.next_standbys_of(W)), (vec![S], &[][..]));
}

#[test]
fn both_regions_keep_a_standby_while_both_standbys_are_replaced() {
    for first in 0..2 {
        let mut replica = Replica::in_regions("eeeww", StandbyLimit::Two, 1, true);
        for node in replica.standbys() {
            replica.apply(Op::Cordon { node, reason: String::new() }).unwrap();
        }
        replica.in_step(replica.0.next_standbys_of(W)[first], W);
        assert_eq!(replica.holders(), "e ew");
    }
}

#[test]
fn a_node_that_joins_a_small_region_takes_half_of_its_copies() {
    let mut replica = Replica::in_regions("eeeeeew", StandbyLimit::Two, 70, false);
    assert!(!replica.choose_again());
    replica.set_regions("eeeeeeww", false);
    replica.grow(8..=8, 70);
    replica.catch_up();
    for node in [7, 8].map(NodeId) {
        let count =
            replica.0.switches.keys().filter(|dpid| replica.0.follows(node, **dpid)).count();
        assert!((32..=38).contains(&count), "node {node} follows {count}");
    }
}

const NODES: u64 = 7;
const SWITCHES: u64 = 4;

#[derive(Clone, Debug)]
enum Step {
    Regions(String, bool),
    Limit(StandbyLimit),
    Join(NodeId),
    Die(NodeId),
    Disconnect(NodeId),
    Cordon(NodeId),
    /// Takes the next step of a move of `W`, or opens one to this node.
    Move(NodeId),
    CatchUp(NodeId),
}

fn step() -> impl Strategy<Value = Step> {
    let node = || (1..=NODES).prop_map(NodeId);
    prop_oneof![
        1 => ("(e|e|w|[n-]){7}", any::<bool>()).prop_map(|(regions, rule)| Step::Regions(regions, rule)),
        1 => select(&StandbyLimit::ALL).prop_map(Step::Limit),
        3 => node().prop_map(Step::Join),
        1 => node().prop_map(Step::Die),
        1 => node().prop_map(Step::Disconnect),
        1 => node().prop_map(Step::Cordon),
        6 => node().prop_map(Step::Move),
        8 => node().prop_map(Step::CatchUp),
    ]
}

/// Takes a step. One that does not fit the state is refused, and changes nothing.
fn take(replica: &mut Replica, step: Step) {
    match step {
        Step::Regions(regions, stays_east) => replica.set_regions(&regions, stays_east),
        Step::Limit(limit) => _ = replica.limit_standbys(limit),
        Step::Join(node) => replica.grow(node.0..=node.0, SWITCHES),
        Step::Die(node) => _ = replica.apply(Op::NodesDown { nodes: vec![(node, BOOT)] }),
        Step::Disconnect(node) => _ = replica.sessions(node, &[], &[W]),
        Step::Cordon(node) => _ = replica.apply(Op::Cordon { node, reason: String::new() }),
        Step::CatchUp(node) => (0..SWITCHES).for_each(|n| replica.in_step(node, Dpid(W.0 + n))),
        Step::Move(node) => {
            let Some(id) = replica.0.switches[&W].migration else {
                return drop(replica.open(&[node]));
            };
            let migration = &replica.0.migrations[&id];
            _ = replica.apply(match migration.winner {
                None => Op::Commit { id, token: migration.token, winner: migration.candidates[0] },
                Some(winner) => Op::Finish { id, winner, report: Report::default() },
            });
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn every_history_keeps_a_standby_outside_and_comes_to_rest(
        regions in "(e|e|w){2,7}",
        limit in select(&LIMITS),
        steps in prop::collection::vec(step(), 0..60),
    ) {
        let mut replica = Replica::in_regions(&regions, limit, SWITCHES, false);
        for step in steps {
            let before = replica.0.switches.clone();
            take(&mut replica, step);
            for (&dpid, was) in &before {
                let is_covered = replica.any_outside(dpid, replica.0.standbys_of(dpid));
                let is_planned = replica.any_outside(dpid, replica.0.next_standbys_of(dpid));
                prop_assert_eq!(is_covered || is_planned, replica.any_outside(dpid, replica.0.nodes.keys()));
                let in_step = was.standbys.iter().chain(&was.owner).filter(|node| was.connected.contains_key(node));
                prop_assert!(is_covered || !replica.any_outside(dpid, in_step), "the last copies outside were dropped");
            }
        }
        prop_assert!((0..4).any(|_| !replica.choose_again()), "the standbys keep changing");
    }
}
