//! The hand-overs of a cell in virtual time.
//!
//! Each message arrives after its receiver's delay. A commit takes four Raft delays: to the leader, to a follower and back, and
//! to all nodes. Nothing else takes time, so a seed always gives the same cost.

use super::cell::{Cell, Conditions};
use super::draw::Draw;
use super::sample::Sample;
use baton_lab::virtual_time::{self, Medium, Place};
use migration::NodeId;
use migration::report::{Message, Report, What};
use std::collections::BTreeMap;
use worlds::seeded::Seeded;

/// Returns hand-over `number` of a cell; `None` if it does not come to an end.
pub(super) fn measure(cell: &Cell, seed: u64, number: u64) -> Option<Sample> {
    let conditions = &cell.conditions;
    let targets: Vec<u64> = (SOURCE.0 + 1..=conditions.nodes).collect();
    let draw = Draw::of(seed, number, conditions, &targets);
    let rng = Seeded::of(seed, &[PURPOSE, number]);
    let mut medium = Receivers { conditions, latencies: latencies(conditions, &draw), rng };
    let candidates: Vec<NodeId> = draw.candidates.iter().copied().map(NodeId).collect();
    let (report, winner) = virtual_time::run(cell.protocol, SOURCE, &candidates, &mut medium)?;
    let phases = report.phases(SOURCE, winner);
    let probe = |&node: &u64| Some((report.probe_us(SOURCE, NodeId(node))?, draw.is_slow(node)));
    // Opening and finishing take a commit each.
    let waited = phases.total_us + 2 * commit_us(conditions);
    Some(Sample {
        waited,
        shell: waited,
        total: phases.total_us,
        window: phases.window_us,
        invite: phases.invite_us,
        drain: phases.drain_us,
        take_over: phases.take_over_us,
        commit_wait: commit_wait(&report),
        messages: report.messages().iter().map(|(_, count)| count).sum(),
        probes: draw.candidates.iter().filter_map(probe).collect(),
        ..Sample::default()
    })
}

fn commit_us(conditions: &Conditions) -> u64 {
    4 * conditions.raft_delay_us
}

/// Returns how long the source waited for the commit alone.
fn commit_wait(report: &Report) -> u64 {
    let Some(ended) = report.at(SOURCE, What::Sent(Message::EndMigration)) else { return 0 };
    let reply = What::Got(Message::BarrierReply);
    let replies = report.marks.iter().filter(|mark| (mark.node, mark.what) == (SOURCE, reply));
    let answered = replies.map(|mark| mark.at_us).filter(|&at_us| at_us <= ended).max();
    answered.map_or(0, |answered| ended - answered)
}

/// The delay of a receiver.
struct Latency {
    mean_us: f64,
    /// It receives nothing before this time.
    stalled_until: u64,
}

struct Receivers<'a> {
    conditions: &'a Conditions,
    latencies: BTreeMap<Place, Latency>,
    rng: Seeded,
}

const SOURCE: NodeId = NodeId(1);
/// Separates this random stream from the others of the same seed.
const PURPOSE: u64 = 0x7669_7274;

impl Medium for Receivers<'_> {
    fn arrival_us(&mut self, _: Place, to: Place, now_us: u64) -> u64 {
        let latency = &self.latencies[&to];
        let delay = latency.mean_us * self.conditions.distribution.factor(&mut self.rng);
        (now_us + delay as u64).max(latency.stalled_until)
    }

    fn commit_us(&self, _: NodeId) -> u64 {
        commit_us(self.conditions)
    }
}

fn latencies(conditions: &Conditions, draw: &Draw) -> BTreeMap<Place, Latency> {
    let delays = conditions.delays;
    let latency = |mean_us: f64| Latency { mean_us, stalled_until: 0 };
    let target = |drawn: &super::draw::Drawn| {
        let factor = if drawn.is_slow { conditions.glitch.factor } else { 1.0 };
        let stalled_until = if drawn.stalls { conditions.stall.length_us } else { 0 };
        let mean_us = delays.target_us as f64 * factor;
        (Place::Node(NodeId(drawn.node)), Latency { mean_us, stalled_until })
    };
    let fixed = [
        (Place::Node(SOURCE), latency(delays.source_us as f64)),
        (Place::Switch, latency(delays.switch_us as f64)),
    ];
    draw.pool.iter().map(target).chain(fixed).collect()
}

#[cfg(test)]
mod tests {
    use super::super::cell::{Choice, Delays, Glitch, grid};
    use super::super::outcome::{Measured, compare};
    use super::*;
    use migration::Protocol;

    fn measured(cell: &Cell, migrations: u64) -> Measured {
        let samples: Vec<Sample> =
            (0..migrations).map(|number| measure(cell, SEED, number).expect("it ends")).collect();
        Measured::of(cell, &samples, 0, None)
    }

    fn cell(protocol: Protocol, delays: Delays) -> Cell {
        Cell { study: "own", protocol, conditions: Conditions { delays, ..Conditions::default() } }
    }

    fn meta(protocol: Protocol, candidates: usize, choice: Choice) -> Cell {
        let mut cell = cell(protocol, Delays::symmetric(1_000));
        let glitch = Glitch { probability: 0.1, factor: 4.0 };
        let nodes = candidates as u64 + 1;
        cell.conditions = Conditions { candidates, choice, glitch, nodes, ..cell.conditions };
        cell
    }

    #[test]
    fn a_hand_over_takes_as_long_as_its_hops() {
        for protocol in Protocol::ALL {
            let sample = measure(&cell(protocol, Delays::symmetric(1_000)), SEED, 0);
            let hops = protocol.cost().hops;
            // Where the source stays, its part goes on after the target has finished.
            let stays = protocol.table().exchange.source_stays;
            let total = sample.unwrap_or_else(|| panic!("{protocol} does not end")).total;
            let computed = u64::from(hops.total()) * 1_000;
            assert!(total == computed || (stays && total < computed), "{protocol}: {total}");
        }
    }

    #[test]
    fn the_whole_grid_saves_what_was_published() {
        for delays in grid(false) {
            let of = |protocol| measured(&cell(protocol, delays), 1);
            let mut cells = [of(Protocol::Erc), of(Protocol::Elasticon), of(Protocol::Direct)];
            compare(&mut cells);
            let saving = |cell: &Measured| cell.saving_percent.expect("there is a baseline");
            assert!((23.0..=50.0).contains(&saving(&cells[0])), "{delays}: {}", saving(&cells[0]));
            assert!(saving(&cells[2]) > saving(&cells[0]), "{delays}");
        }
    }

    #[test]
    fn three_candidates_halve_the_tail_of_one() {
        for protocol in [Protocol::Erc, Protocol::Elasticon] {
            let fixed = measured(&meta(protocol, 3, Choice::Fixed), 5_000).total_us;
            let raced = measured(&meta(protocol, 3, Choice::Meta), 5_000).total_us;
            let saved = 1.0 - raced.p99 as f64 / fixed.p99 as f64;
            assert!(saved >= 0.45, "{protocol}: {} instead of {}", raced.p99, fixed.p99);
            assert!(raced.mean < fixed.mean, "{protocol}");
        }
    }

    #[test]
    fn a_seed_gives_the_same_figures_for_ever_and_another_others() {
        let cell = meta(Protocol::Erc, 3, Choice::Meta);
        let of = |seed| (0..100).map(|n| measure(&cell, seed, n)).collect::<Vec<_>>();
        assert_eq!(of(1), of(1));
        assert_ne!(of(1), of(2));
    }

    #[test]
    fn a_stall_and_a_slow_log_take_their_time() {
        let mut cell = cell(Protocol::Erc, Delays::symmetric(1_000));
        cell.conditions.stall = "1,20".parse().expect("a stall");
        assert_eq!(measure(&cell, SEED, 0).expect("it ends").total, 20_000 + 7_000);
        cell.conditions.stall = Default::default();
        cell.conditions.raft_delay_us = 1_000;
        let sample = measure(&cell, SEED, 0).expect("it ends");
        // The barrier's two hops hide half of the commit.
        assert_eq!((sample.total, sample.commit_wait, sample.waited), (10_000, 2_000, 18_000));
    }

    const SEED: u64 = 7;
}
