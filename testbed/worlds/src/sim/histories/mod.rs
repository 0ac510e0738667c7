//! One seeded history of events goes to a single undisturbed node, and to three nodes with moves and crashes under `exactly-once`.
//! The application's state and what it sends must be the same.
//!
//! Packets and ports keep their common order, and removed flows and commands for the other switch their own. Timers, results and
//! the winners of writes depend on delays at one node too, so each must only come once.

mod historian;
mod network;

use self::network::{Incident, Network};
use super::event_queue::Micros;
use crate::seeded::Seeded;
use migration::delivery::Delivery;
use std::collections::BTreeSet;

/// What a comparison came to.
#[derive(Debug)]
pub struct Comparison {
    /// The parts of the state, and the kinds of frame, that differ.
    pub differences: Vec<String>,
    /// The parts that were compared.
    pub parts: BTreeSet<String>,
    /// Moves that are done.
    pub moves: usize,
    /// Crashes of owners and of their applications.
    pub crashes: usize,
}

const ROUNDS: u64 = 4;
/// A crashed node is a standby again within a round.
const ROUND: Micros = 3_000_000;
/// The events and the disturbances of a round lie within this time.
const BUSY: Micros = 80_000;

/// Runs the history of a seed twice.
pub fn compare(seed: u64, delivery: Delivery) -> Comparison {
    let (mut rng, mut history, mut disturbances) = (Seeded::new(seed), Vec::new(), Vec::new());
    for begin in (2..2 + ROUNDS).map(|round| round * ROUND) {
        for _ in 0..40 {
            let (switch, number) = (rng.below(2), history.len() as u8);
            let step = match rng.below(12) {
                0 => Incident::Key(number),
                1 | 2 => Incident::Port(switch),
                _ => Incident::Packet(switch, [rng.below(historian::DEEDS) as u8, number]),
            };
            history.push((begin + rng.number_below(BUSY), step));
        }
        let crash = if rng.one_in(3) { Incident::KillApp } else { Incident::KillNode };
        let steps = [Incident::Move(0), Incident::Move(1), crash(rng.below(2))];
        disturbances.extend(
            steps[..2 + rng.below(2)].iter().map(|step| (begin + rng.number_below(BUSY), *step)),
        );
    }
    let end = (4 + ROUNDS) * ROUND;
    let alone = Network::new(1, delivery, rng.fork(1)).run(&history, end);
    let cluster =
        Network::new(3, delivery, rng.fork(2)).run(&[history, disturbances].concat(), end);
    let parts: BTreeSet<String> = alone.parts.keys().chain(cluster.parts.keys()).cloned().collect();
    let difference = |part: &String| {
        let [one, three] =
            [&alone, &cluster].map(|it| it.parts.get(part).map_or(&[][..], Vec::as_slice));
        let at = (0..one.len().max(three.len())).find(|at| one.get(*at) != three.get(*at))?;
        let [one, three] = [one, three].map(|all| (&all[at..all.len().min(at + 3)], all.len()));
        Some(format!("{part}, from {at}: {one:?} at one node, {three:?} in the cluster"))
    };
    let differences = parts.iter().filter_map(difference).collect();
    Comparison { differences, parts, moves: cluster.moves, crashes: cluster.crashes }
}
