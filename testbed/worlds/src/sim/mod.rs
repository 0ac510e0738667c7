//! A seeded, deterministic simulator of whole clusters in virtual time.
//!
//! It runs the code that a node runs behind its sockets against the testbed's virtual switch: the OpenFlow channel,
//! [`session_core::Dispatcher`], [`seat::Seat`] and [`state`]. `session` gives them simulated connections, timers
//! and applications. All delays, losses and crashes are drawn from a seed. There is no clock, no socket and no
//! thread, so the same seed always gives the same run.
//!
//! ```text
//!   Scenario { seed, faults, … } --> World --> violations, Tally, Trace, Coverage
//! ```
//!
//! Asserted in every run:
//!
//! | | property | with faults |
//! |---|---|---|
//! | P1 | no change of a switch out of token order, none without a lease, no lease of a node found dead | the same |
//! | P2 | each packet-in is answered exactly once | as the [oracle](vswitch::oracle) permits; and at least once, if a node that was not hit took it in |
//! | P3 | in the switch's order | as the oracle permits |
//! | P4 | no packet-in waits longer than the window | and what the faults of its own time add (`world::pauses`) |
//! | P5 | each migration ends, and none is aborted for nothing | by its deadline and a margin |
//! | P6 | the log's owner is in the end the switch's master, or an `EQUAL` where that is wanted, and answers | the same |
//! | P7 | nothing is left: no marker's flow, no unintended `EQUAL`, no party, no place, no gate half open, no missing or surplus standby | the same |
//! | P8 | each switch has in the end what is declared for it | the same |
//!
//! Each [`Workload`] adds its own:
//!
//! | | property | with faults |
//! |---|---|---|
//! | R1 | after each flow-mod, a switch that forwards has a whole list of rules in force | the same |
//! | R2 | in the end a switch has exactly the flows and meters of a new installation | the same |
//! | A1 | each packet-in has changed the applications' state once | with copies, each one since more nodes failed than they cover; without, each one at rest |
//! | A2 | each answer rests on the state that all earlier packet-ins have left | with bundles, while the copies cover the faults |
//! | A3 | an event's changes take effect together, in all applications | the same |
//! | A4 | in the end every standby has the owner's state, and the other nodes have none | the same |
//! | A5 | | a state that lacks the change of an answered packet-in is reported as stale |
//! | G1 | each packet-in is given to one guest, whose answer and flow reach the switch, and no gap is reported | a late answer may be lost with a node on its way, in a reported gap |
//! | G2 | a move changes no flow: no standby's choice, no deletion, no second configuration | not asserted |
//! | G3 | flows in use stay | the same |
//! | G4 | a guest's requests for flows are answered, it gets no error, and it neither sees nor deletes declared flows | the same |
//! | G5 | | a node whose guest has died or hangs may not serve |
//!
//! `world::guest_delivery` has the exceptions to P2 and P3 for late answers. The virtual switch does not run the pipeline, so
//! that workload has no packet-ins. [`Scripted`] runs the same sessions without faults, for tests that look at single steps.

mod apps;
mod check;
mod declared;
mod event_queue;
mod faults;
mod guest;
pub mod histories;
mod link;
mod log;
mod mutant;
mod node;
pub mod pipeline;
mod scripted;
mod session;
mod switch;
mod trace;
mod workload;
mod world;

pub use faults::{Boundary, Coverage, Fault};
pub use mutant::Mutant;
pub use scripted::{Scripted, Write};
pub use trace::Trace;
pub use workload::{Activity, Workload};

use clap::Parser;
use migration::Protocol;
use migration::delivery::Delivery;
use serde::Serialize;
use std::collections::BTreeMap;

/// What is simulated: all else is drawn from the seed.
#[derive(Clone, Debug, Parser)]
pub struct Scenario {
    /// Decides everything.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// What the nodes do at their switches.
    #[arg(long, value_enum, default_value_t)]
    pub workload: Workload,
    /// Nodes besides the three to five that the seed draws.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u64).range(..=27))]
    pub more_nodes: u64,
    /// Migrations of the run.
    #[arg(long, default_value_t = 6)]
    pub migrations: u32,
    /// Most faults for each migration; with none, nothing may go wrong at all.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(0..=4))]
    pub faults: u64,
    /// Whether machines may lose their power, too.
    #[arg(long)]
    pub power_cuts: bool,
    /// Whether there may be other controllers, switches that leave, and barriers that are answered late or with an
    /// error, too.
    #[arg(long)]
    pub everyday: bool,
    /// Whether round trips change during the run, and the timing with them.
    #[arg(long)]
    pub distance: bool,
    /// Whether nodes answer slowly at first, so that backlogs move.
    #[arg(long)]
    pub overload: bool,
    /// Whether packet-ins are so rare that many moves have none.
    #[arg(long)]
    pub sparse: bool,
    /// Packet-ins that a node may keep of a switch, if not the product's default.
    #[arg(long)]
    pub held_packets: Option<usize>,
    /// The only fault that strikes, whatever the rest says; any if not given.
    #[arg(long, value_enum)]
    pub only: Option<Fault>,
    /// The protocol of every migration that is not a preparation; any exact one if not given.
    #[arg(long)]
    pub protocol: Option<Protocol>,
    /// Whether the protocols that cut without copies are equally likely. Otherwise `erc` has a third of the moves, and `erc-checkpoint` a sixth.
    #[arg(long)]
    pub even_protocols: bool,
    /// What becomes of packet-ins in a crash: best-effort, at-least-once or exactly-once.
    #[arg(long, default_value_t)]
    pub delivery: Delivery,
    /// A rule that is broken on purpose.
    #[arg(long, value_enum)]
    pub mutant: Option<Mutant>,
    /// Whether the time line is kept as text.
    #[arg(long)]
    pub trace: bool,
}

impl Default for Scenario {
    fn default() -> Self {
        Self::parse_from(["sim"])
    }
}

impl Scenario {
    /// Returns the command that does this run again, and prints its time line.
    pub fn command(&self) -> String {
        let Self { seed, migrations, faults, .. } = self;
        let flags = [
            (self.workload != Workload::default()).then(|| flag("workload", &self.workload)),
            (self.delivery != Delivery::default())
                .then(|| format!(" --delivery {}", self.delivery)),
            self.protocol.map(|protocol| format!(" --protocol {protocol}")),
            (self.more_nodes > 0).then(|| format!(" --more-nodes {}", self.more_nodes)),
            self.sparse.then(|| " --sparse".to_owned()),
            self.even_protocols.then(|| " --even-protocols".to_owned()),
            self.power_cuts.then(|| " --power-cuts".to_owned()),
            self.distance.then(|| " --distance".to_owned()),
            self.overload.then(|| " --overload".to_owned()),
            self.held_packets.map(|limit| format!(" --held-packets {limit}")),
            self.everyday.then(|| " --everyday".to_owned()),
            self.only.map(|fault| flag("only", &fault)),
            self.mutant.map(|mutant| flag("mutant", &mutant)),
        ];
        let flags: String = flags.into_iter().flatten().collect();
        format!(
            "testbed sim --seed {seed} --migrations {migrations} --faults {faults} --trace{flags}"
        )
    }
}

fn flag(name: &str, value: &impl clap::ValueEnum) -> String {
    let value = value.to_possible_value();
    value.map_or(String::new(), |value| format!(" --{name} {}", value.get_name()))
}

/// What a run came to.
#[derive(Debug)]
pub struct Outcome {
    /// What is wrong, the first first.
    pub violations: Vec<String>,
    /// What was counted.
    pub tally: Tally,
    /// What happened.
    pub trace: Trace,
    /// Where faults could have struck, and did.
    pub coverage: Coverage,
}

/// What one or more runs have counted.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Tally {
    /// Migrations that are over.
    pub migrations: u64,
    /// Of those, how they ended, by protocol.
    pub protocols: BTreeMap<&'static str, Ends>,
    /// Faults that have struck.
    pub faults: u64,
    /// Changes of the timing.
    pub retimed: u64,
    /// Packet-ins raised.
    pub raised: u64,
    /// Packet-ins never answered.
    pub lost: u64,
    /// Packet-ins answered more than once.
    pub twice: u64,
    /// Packet-ins answered after a later one.
    pub reordered: u64,
    /// Packet-ins that take-overs have replayed.
    pub replayed: u64,
    /// Take-overs that have reported a gap.
    pub gaps: u64,
    /// Packets for which the switch had no controller to ask.
    pub unheard: u64,
    /// Longest time from a packet-in to its answer, in microseconds of virtual time.
    pub longest_gap_us: u64,
    /// Longest migration that was done, in microseconds of virtual time.
    pub longest_us: u64,
    /// How often the workload has exercised each thing.
    pub activities: BTreeMap<Activity, u64>,
    /// Events that have happened.
    pub events: u64,
    /// Stands for all that happened, in order.
    pub hash: u64,
}

/// How migrations by one protocol ended.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Ends {
    /// The switch has moved.
    pub done: u64,
    /// Nothing has moved.
    pub aborted: u64,
}

/// Runs a scenario to its end.
pub fn run(scenario: &Scenario) -> Outcome {
    world::World::new(scenario).run()
}

impl Tally {
    /// Adds what another run has counted.
    pub fn add(&mut self, other: &Self) {
        self.migrations += other.migrations;
        self.faults += other.faults;
        self.retimed += other.retimed;
        self.raised += other.raised;
        self.lost += other.lost;
        self.twice += other.twice;
        self.reordered += other.reordered;
        self.replayed += other.replayed;
        self.gaps += other.gaps;
        self.unheard += other.unheard;
        self.events += other.events;
        self.longest_gap_us = self.longest_gap_us.max(other.longest_gap_us);
        self.longest_us = self.longest_us.max(other.longest_us);
        // So that the order in which runs end does not matter.
        self.hash = self.hash.wrapping_add(other.hash);
        for (&activity, count) in &other.activities {
            *self.activities.entry(activity).or_default() += count;
        }
        for (&protocol, ends) in &other.protocols {
            let sum = self.protocols.entry(protocol).or_default();
            (sum.done, sum.aborted) = (sum.done + ends.done, sum.aborted + ends.aborted);
        }
    }
}
