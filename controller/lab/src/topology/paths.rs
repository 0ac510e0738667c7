//! The delays between all switches of a topology.

use super::{Position, Topology};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

pub(super) struct Paths {
    /// By the indexes of two switches.
    pub(super) delays: Vec<Vec<Duration>>,
    pub(super) guesses: Vec<String>,
}

impl Paths {
    /// Takes a link's delay from the file, else from the positions of its ends, else from `link_delay`.
    pub(super) fn of(topology: &Topology, link_delay: Duration) -> Self {
        let (positions, switches) = (topology.positions(), &topology.switches);
        let between = |[one, other]: [Option<Position>; 2]| Some(one?.delay_to(other?));
        let measured = |ends: [usize; 2]| between(ends.map(|at| switches[at].position));
        // A switch without coordinates may be guessed to lie at its neighbour.
        let estimated = |ends: [usize; 2]| {
            measured(ends).or(between(ends.map(|at| positions[at])).filter(|it| !it.is_zero()))
        };
        let (mut links, mut counts) = (vec![Vec::new(); switches.len()], [0; 5]);
        let mut first_of = BTreeMap::new();
        for (index, &ends) in topology.links.iter().enumerate() {
            let stated = topology.delays.get(&index).copied();
            let known = stated.or(estimated(ends));
            let findings = [
                known.is_none() && !switches[ends[0]].id.is_empty(),
                known.is_some() && stated.or(measured(ends)).is_none(),
                known == Some(Duration::ZERO),
                stated.zip(measured(ends)).is_some_and(|(stated, fibre)| 3 * stated < 2 * fibre),
                *first_of.entry((ends[0].min(ends[1]), ends[0].max(ends[1]))).or_insert(known)
                    != known,
            ];
            counts.iter_mut().zip(findings).for_each(|(count, is_so)| *count += usize::from(is_so));
            links[ends[0]].push((ends[1], known.unwrap_or(link_delay)));
            links[ends[1]].push((ends[0], known.unwrap_or(link_delay)));
        }
        let texts = [
            &format!("have no known length, and get link_delay, {link_delay:?}"),
            "end at a switch without coordinates, which is taken to lie between its neighbours",
            "have a delay of 0",
            "are faster than light between their coordinates; `delay_unit: ignore` takes those instead",
            "differ from a parallel or opposite link, and the shorter counts for both directions",
        ];
        let found = counts.into_iter().zip(texts).filter(|(count, _)| *count > 0);
        let mut guesses = Vec::from_iter(
            found.map(|(count, text)| format!("{count} of {} links {text}", topology.links.len())),
        );
        let reached = Vec::from_iter((0..links.len()).map(|source| shortest_from(source, &links)));
        if reached.iter().flatten().any(Option::is_none) {
            guesses.push("no path joins some switches, and they count as having a link".to_owned());
        }
        let delay = |from: usize, to: usize| {
            reached[from][to].or_else(|| estimated([from, to])).unwrap_or(link_delay)
        };
        let row = |from| (0..links.len()).map(|to| delay(from, to)).collect();
        Self { delays: (0..links.len()).map(row).collect(), guesses }
    }
}

/// Returns the delay to each switch that a path leads to (Dijkstra).
fn shortest_from(source: usize, links: &[Vec<(usize, Duration)>]) -> Vec<Option<Duration>> {
    let mut delays = vec![None; links.len()];
    let mut queue = BinaryHeap::from([Reverse((Duration::ZERO, source))]);
    while let Some(Reverse((delay, at))) = queue.pop() {
        if delays[at].is_none() {
            delays[at] = Some(delay);
            let unreached = links[at].iter().filter(|(to, _)| delays[*to].is_none());
            queue.extend(unreached.map(|&(to, more)| Reverse((delay + more, to))));
        }
    }
    delays
}
