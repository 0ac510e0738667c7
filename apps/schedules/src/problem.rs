//! Jobs on a fabric in which each leaf has one link to each spine, and all links are equally fast.

use serde::{Deserialize, Serialize};

/// What is to be scheduled.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Problem {
    /// How many leaves there are.
    pub leaves: usize,
    /// How many spines there are.
    pub spines: usize,
    /// What a link carries, without headers.
    pub bytes_per_ms: f64,
    /// The jobs. No host runs two.
    #[serde(skip)]
    pub jobs: Vec<Job>,
}

/// A job.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Job {
    /// Its name.
    pub name: String,
    /// The leaf of each host, in the order of the ring.
    pub leaves: Vec<usize>,
    /// The time between its bursts.
    pub compute_ms: f64,
    /// What each host sends in a burst.
    pub bytes: f64,
}

impl Problem {
    /// Returns jobs on all hosts, with links of 100 Gbit/s. `below` returns a random number under its argument.
    ///
    /// Jobs have up to 32 hosts, in runs of neighbours as a scheduler leaves them, and send for a fifth to half of a round.
    pub fn random(
        hosts: usize,
        rack: usize,
        spines: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Self {
        let leaves = Vec::from_iter((0..hosts).map(|host| host / rack));
        let mut runs = Vec::from_iter(leaves.chunks(rack.div_ceil(8)));
        (1..runs.len()).rev().for_each(|last| runs.swap(last, below(last + 1)));
        let (mut free, mut jobs, bytes_per_ms) = (runs.concat(), Vec::new(), 12.5e6);
        while free.len() > 1 {
            let size = (4 << below(4)).min(hosts / 4).clamp(2, free.len());
            let mut leaves = free.split_off(free.len() - size);
            leaves.sort_unstable();
            let (round_ms, share) = ((200 + below(400)) as f64, (20 + below(31)) as f64 / 100.0);
            jobs.push(Job {
                name: format!("job{}", jobs.len() + 1),
                leaves,
                compute_ms: round_ms * (1.0 - share),
                bytes: round_ms * share * bytes_per_ms,
            });
        }
        Self { leaves: hosts.div_ceil(rack), spines, bytes_per_ms, jobs }
    }

    /// Returns how many links there are, with each direction counted.
    pub(crate) fn links(&self) -> usize {
        2 * self.leaves * self.spines
    }

    /// Returns the link up and the link down that a hop takes through a spine.
    pub(crate) fn links_of(&self, (from, to): (usize, usize), spine: usize) -> [usize; 2] {
        [from * self.spines + spine, (self.leaves + to) * self.spines + spine]
    }

    /// Returns the time of a job's burst on links of its own.
    pub(crate) fn burst_ms(&self, job: &Job) -> f64 {
        job.bytes / self.bytes_per_ms
    }
}

impl Job {
    /// Returns the hops between leaves, each with the place of its sender in the ring.
    pub(crate) fn hops(&self) -> impl Iterator<Item = (usize, (usize, usize))> {
        let next = self.leaves.iter().copied().cycle().skip(1);
        self.leaves.iter().copied().zip(next).enumerate().filter(|(_, (from, to))| from != to)
    }
}
