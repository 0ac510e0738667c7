//! The order of the measurements.

use super::cell::{Cell, Conditions};
use worlds::seeded::Seeded;

/// Hand-overs that one cluster makes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Batch {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Hosts that the application learns.
    pub hosts: u64,
    /// Whether nodes and the switch speak TLS.
    pub tls: bool,
    /// Turns in their order.
    pub turns: Vec<Turn>,
}

/// One hand-over to come.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct Turn {
    /// Index of its cell.
    pub cell: usize,
    /// Its number among those of the cell, from 0.
    pub number: u64,
}

/// Returns the batches that measure each cell `migrations` times.
pub(crate) fn batches(cells: &[Cell], migrations: &[u64], seed: u64) -> Vec<Batch> {
    let mut batches: Vec<Batch> = vec![];
    for (index, (cell, &migrations)) in cells.iter().zip(migrations).enumerate() {
        let Conditions { nodes, hosts, tls, .. } = cell.conditions;
        let turns = (0..migrations).map(|number| Turn { cell: index, number });
        let fits = |it: &&mut Batch| (it.nodes, it.hosts, it.tls) == (nodes, hosts, tls);
        match batches.iter_mut().find(fits) {
            Some(batch) => batch.turns.extend(turns),
            None => batches.push(Batch { nodes, hosts, tls, turns: turns.collect() }),
        }
    }
    for batch in &mut batches {
        Seeded::of(seed, &[PURPOSE, batch.nodes, batch.hosts]).shuffle(&mut batch.turns);
    }
    if batches.iter().any(|batch| batch.tls) { alternating(&batches) } else { batches }
}

/// Splits batches and interleaves the parts, so that compared cells are measured at about the same time.
fn alternating(batches: &[Batch]) -> Vec<Batch> {
    let part = |batch: &Batch, number: usize| {
        let length = batch.turns.len().div_ceil(PARTS);
        let turns = batch.turns.iter().skip(number * length).take(length).copied().collect();
        Batch { turns, ..*batch }
    };
    let parts = (0..PARTS).flat_map(|number| batches.iter().map(move |batch| part(batch, number)));
    parts.filter(|batch| !batch.turns.is_empty()).collect()
}

/// Parts of an interleaved batch. Each starts a cluster.
const PARTS: usize = 4;

/// Separates this random stream from the others of the same seed.
const PURPOSE: u64 = 0x706c_616e;

#[cfg(test)]
mod tests {
    use super::*;
    use migration::Protocol;

    fn cells() -> Vec<Cell> {
        let with = |rate, hosts| {
            let conditions = Conditions { rate, hosts, ..Conditions::default() };
            Cell { study: "own", protocol: Protocol::Erc, conditions }
        };
        vec![with(1, 0), with(2, 0), with(1, 9)]
    }

    #[test]
    fn cells_that_can_share_a_cluster_are_interleaved() {
        let batches = batches(&cells(), &[50; 3], 1);
        assert_eq!(
            batches.iter().map(|s| (s.hosts, s.turns.len())).collect::<Vec<_>>(),
            [(0, 100), (9, 50)]
        );
        let changes =
            batches[0].turns.windows(2).filter(|pair| pair[0].cell != pair[1].cell).count();
        assert!(changes > 30, "{changes}");
        let mut turns = batches[0].turns.clone();
        turns.sort_unstable();
        turns.dedup();
        assert_eq!(turns.len(), 100, "each once");
    }

    #[test]
    fn plain_text_and_tls_take_turns() {
        let with = |tls| {
            let conditions = Conditions { tls, ..Conditions::default() };
            Cell { study: "own", protocol: Protocol::Erc, conditions }
        };
        let batches = batches(&[with(false), with(true)], &[10; 2], 1);
        let shapes: Vec<_> = batches.iter().map(|s| (s.tls, s.turns.len())).collect();
        let pairs = [3, 3, 3, 1].map(|turns| [(false, turns), (true, turns)]);
        assert_eq!(shapes, pairs.concat());
        let mut turns: Vec<_> = batches.into_iter().flat_map(|batch| batch.turns).collect();
        turns.sort_unstable();
        turns.dedup();
        assert_eq!(turns.len(), 20, "each once");
    }

    #[test]
    fn the_seed_decides_the_order() {
        assert_eq!(batches(&cells(), &[9; 3], 1), batches(&cells(), &[9; 3], 1));
        assert_ne!(batches(&cells(), &[9; 3], 1), batches(&cells(), &[9; 3], 2));
    }
}
