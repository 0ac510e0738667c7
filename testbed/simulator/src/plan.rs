//! What happens in a run, drawn from its seed.

use crate::programs::Tickets;
use clap::ValueEnum;
use std::time::Duration;
use vswitch::seeded::Seeded;

/// A run has episodes, between which the cluster must become healthy. The steps of an episode overlap.
pub(crate) struct Plan {
    pub(crate) nodes: u8,
    pub(crate) seeds: u8,
    pub(crate) is_exactly_once: bool,
    pub(crate) episodes: Vec<Vec<Step>>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    /// Its place in the run, from 1.
    pub(crate) number: usize,
    pub(crate) kind: Kind,
    /// From the start of its episode.
    pub(crate) after: Duration,
    pub(crate) lasts: Duration,
    /// Decides its machine and its details, whichever other steps are left out.
    pub(crate) seed: u64,
    /// Whether the node that carries out a request loses its connections with the others meanwhile.
    pub(crate) is_interrupted: bool,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum Kind {
    /// A node's process is killed
    Kill,
    /// A machine loses its power, and the write that it is syncing
    PowerCut,
    /// All machines lose their power
    Blackout,
    /// A node's process does not run
    Freeze,
    /// A node's process stands still for 200 ms, again and again
    Stall,
    /// A node loses its packets to or from all other nodes, or both
    Isolate,
    /// The largest minority of the nodes loses its packets with the majority
    Split,
    /// All nodes lose their packets with each other, three times
    Outages,
    /// A node loses its packets to one other node
    OneWay,
    /// A node loses some of its packets with the other nodes
    Lossy,
    /// A node loses its large packets with the other nodes
    LargePackets,
    /// A node's connections with the other nodes are reset
    Reset,
    /// A firewall resets and refuses a node's connections with the other nodes
    Reject,
    /// A node's connections with the switches are reset
    ResetSwitches,
    /// All connections of the switches are reset, and may be lost for a while
    Reconnect,
    /// A node loses its packets with the switches
    CutSwitches,
    /// The switches are busy, and write to each connection only a few times a second
    SlowSwitches,
    /// A node's syncs take up to 500 ms
    SlowDisk,
    /// A node's syncs do not end
    HangingDisk,
    /// A node's clock is up to 5 % fast or slow
    Drift,
    /// A node gets SIGTERM, and starts again
    Restart,
    /// Each node is restarted in turn
    Rollout,
    /// A switch moves to one node
    Move,
    /// A switch moves again and again, without a pause
    Shuttle,
    /// Several nodes race for a switch
    Race,
    /// A party of a move fails at a step of the protocol
    BrokenMove,
    /// All switches move as a group
    Group,
    /// A node is drained, and uncordoned
    Drain,
    /// A node is made the leader
    Lead,
    /// A file is applied
    Apply,
    /// Flows, groups, labels, placement rules and settings are changed
    Configure,
    /// A node gets more packet-ins than it can answer, while the balancer is on
    Overload,
    /// An application changes the cluster's state from all switches at once
    Tickets,
    /// Two switches with links, hosts, connections and a service come and go
    Site,
    /// A new machine joins
    Join,
    /// A node is removed, and joins again with an empty disk
    Remove,
    /// A node starts again with an empty disk
    LostDisk,
    /// A node starts again with an old copy of its disk
    OldDisk,
    /// Each node gets an empty disk, as soon as the cluster is healthy
    NewDisks,
    /// Each node is removed and joins again, in turn
    NewNodes,
    /// All disks but the leader's are lost, and the cluster is recovered
    Recover,
    /// All disks are lost, and the cluster is recovered from a snapshot
    Restore,
}

impl Kind {
    /// Returns whether it changes the members, which an operator does one at a time.
    fn changes_members(self) -> bool {
        matches!(self, Self::Join | Self::Remove | Self::LostDisk)
    }

    /// Returns whether the manual promises its outcome only without other faults.
    fn comes_alone(self) -> bool {
        matches!(
            self,
            Self::OldDisk
                | Self::NewDisks
                | Self::NewNodes
                | Self::Rollout
                | Self::Recover
                | Self::Restore
        )
    }

    fn may_overlap(self, other: Self) -> bool {
        !(self.comes_alone()
            || other.comes_alone()
            || self.changes_members() && other.changes_members()
            || self == other
                && matches!(self, Self::Overload | Self::Tickets | Self::Site | Self::SlowSwitches))
    }
}

impl Plan {
    /// Draws steps of `kinds`. Without any, an even seed has all kinds. An odd one has a few, which then meet far more often.
    pub(crate) fn draw(seed: u64, episodes: u32, kinds: &[Kind]) -> Self {
        let mut some = Kind::value_variants().to_vec();
        if seed % 2 == 1 {
            Seeded::new(!seed).shuffle(&mut some);
            some.truncate(FEW_KINDS);
        }
        let kinds = if kinds.is_empty() { &some } else { kinds };
        let (mut random, mut number) = (Seeded::new(seed), 0);
        let nodes = match random.one_in(4) {
            true if seed.is_multiple_of(3) => 7,
            true => 5,
            false => 3,
        };
        let (seeds, is_exactly_once) = (if random.one_in(2) { 1 } else { 3 }, random.one_in(3));
        let is_interrupted = kinds.contains(&Kind::Reset) && !seed.is_multiple_of(4);
        let draw_episode = |_| {
            let mut steps: Vec<Step> = Vec::new();
            // Steps meet within one round trip as often as within one timeout.
            let spread_us = 1 << random.between(11, 21);
            for _ in 0..random.between(1, MAX_OVERLAPPING) {
                let kind = kinds[random.below(kinds.len())];
                if steps.iter().all(|step| step.kind.may_overlap(kind)) {
                    number += 1;
                    let after = Duration::from_micros(random.number_below(spread_us));
                    let longest_ms = LASTS_MS[random.below(LASTS_MS.len())];
                    let lasts = Duration::from_millis(random.between(longest_ms / 2, longest_ms));
                    steps.push(Step {
                        number,
                        kind,
                        after,
                        lasts,
                        seed: random.bits(),
                        is_interrupted,
                    });
                }
            }
            steps
        };
        Self { nodes, seeds, is_exactly_once, episodes: (0..episodes).map(draw_episode).collect() }
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.episodes.iter().flatten()
    }

    /// Returns how many machines the run may need.
    pub(crate) fn machines(&self) -> u8 {
        self.nodes + u8::from(self.has(Kind::Join))
    }

    /// Returns the keys that its steps need in each configuration file.
    pub(crate) fn settings(&self) -> String {
        let keys = [
            (self.has(Kind::Overload), format!("lab.capacity = {CAPACITY}\n")),
            (self.has_application(), format!("apps.chain = ['{}']\n", Tickets::NAME)),
        ];
        keys.into_iter().filter(|(is_set, _)| *is_set).map(|(_, key)| key).collect()
    }

    /// Only among seven nodes can all holders of a state be a minority, so such a cluster always has one.
    pub(crate) fn starts_with_state(&self) -> bool {
        self.nodes == 7
    }

    pub(crate) fn has_application(&self) -> bool {
        self.starts_with_state() || self.has(Kind::Tickets)
    }

    pub(crate) fn has(&self, kind: Kind) -> bool {
        self.steps().any(|step| step.kind == kind)
    }
}

/// The switches with traffic.
pub(crate) const SWITCHES: u64 = 2;
/// Packet-ins a second that a node answers in a run with an overload.
pub(crate) const CAPACITY: u32 = 400;
const FEW_KINDS: usize = 3;
const MAX_OVERLAPPING: u64 = 4;
/// Below a lease, around the detection and an election, and beyond the time in which a majority must serve.
const LASTS_MS: [u64; 6] = [40, 300, 600, 1_200, 3_000, 9_000];
