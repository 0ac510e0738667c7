//! Start times and paths for ring all-reduce jobs on leaves and spines.
//!
//! ```text
//!   section ──> Problem ──> paths ──> timetable ──> Schedule ──> flows at the leaves, and start times for the hosts' agents
//!                                                      └──> simulator ──> Run ──> drawing
//! ```
//!
//! In each round a job computes, and then each host sends a burst to the next of its ring. After Foresight.

mod drawing;
mod paths;
mod problem;
mod service;
mod simulator;
mod timetable;

pub use drawing::draw;
pub use problem::{Job, Problem};
pub use service::Schedules;
pub use simulator::Run;
pub use timetable::Timetable;

use serde::{Deserialize, Serialize};

/// What a schedule decides.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// Nothing: a hash chooses each path, and jobs send when they are ready.
    Hashed,
    /// Start times, on hashed paths.
    Time,
    /// Paths.
    Paths,
    /// Paths, and start times on them.
    #[default]
    Both,
}

/// Paths and start times for the jobs of a problem.
#[derive(Clone, Debug, PartialEq)]
pub struct Schedule {
    /// For each job, the spine between each host and the next. It means nothing if both are at one leaf.
    pub spines: Vec<Vec<usize>>,
    /// When each job may send; none if jobs do better without waiting.
    pub timetables: Option<Vec<Timetable>>,
    /// Whether no two bursts ever share a link.
    pub is_free_of_contention: bool,
}

impl Mode {
    /// All modes, the one without a plan first.
    pub const ALL: [Self; 4] = [Self::Hashed, Self::Time, Self::Paths, Self::Both];

    /// Returns the name that files use.
    pub fn name(self) -> &'static str {
        match self {
            Self::Hashed => "hashed",
            Self::Time => "time",
            Self::Paths => "paths",
            Self::Both => "both",
        }
    }
}

impl Schedule {
    /// Plans. Start times are kept only if the simulator finds that they help.
    pub fn plan(problem: &Problem, mode: Mode) -> Self {
        let spines = match mode {
            Mode::Hashed | Mode::Time => paths::hashed(problem),
            Mode::Paths | Mode::Both => paths::planned(problem),
        };
        let sharing = paths::Sharing::of(problem, &spines);
        let is_alone = sharing.widths.iter().all(|width| *width == 1);
        let untimed = Self {
            spines,
            timetables: None,
            is_free_of_contention: is_alone && sharing.rivals.iter().all(|it| it.is_empty()),
        };
        if matches!(mode, Mode::Hashed | Mode::Paths) || untimed.is_free_of_contention {
            return untimed;
        }
        let Some(timetables) = timetable::plan(problem, &sharing) else { return untimed };
        let timed = Self {
            timetables: Some(timetables),
            is_free_of_contention: is_alone,
            ..untimed.clone()
        };
        if timed.simulate(problem).gain_over(&untimed.simulate(problem)) > 0.0 {
            timed
        } else {
            untimed
        }
    }

    /// Predicts the jobs' rounds.
    pub fn simulate(&self, problem: &Problem) -> Run {
        simulator::run(problem, self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vswitch::seeded::Seeded;

    fn random(seed: u64, hosts: usize, rack: usize, spines: usize) -> Problem {
        let mut random = Seeded::new(seed);
        Problem::random(hosts, rack, spines, &mut |end| random.below(end))
    }

    #[test]
    fn bytes_are_conserved_and_a_plan_without_contention_shares_no_link() {
        let (mut free, mut timed) = (0, 0);
        for (seed, mode) in (0..40).flat_map(|seed| Mode::ALL.map(|mode| (seed, mode))) {
            let problem = random(seed, 16, 4, 1 + seed as usize % 4);
            let schedule = Schedule::plan(&problem, mode);
            let run = schedule.simulate(&problem);
            assert!((run.carried_bytes / run.sent_bytes - 1.0).abs() < 1e-6, "{seed} {mode:?}");
            assert!(
                run.link_use.iter().flatten().all(|share| *share < 1.0 + 1e-6),
                "{seed} {mode:?}"
            );
            assert!(
                !schedule.is_free_of_contention || run.most_flows_on_a_link <= 1,
                "{seed} {mode:?}"
            );
            free += usize::from(schedule.is_free_of_contention);
            timed += usize::from(schedule.timetables.is_some() && schedule.is_free_of_contention);
        }
        assert!(free > 10 && timed > 0, "{free} {timed}");
    }

    #[test]
    fn enough_spines_give_each_flow_its_own_links() {
        for seed in 0..20 {
            assert!(
                Schedule::plan(&random(seed, 96, 6, 6), Mode::Paths).is_free_of_contention,
                "{seed}"
            );
        }
    }

    #[test]
    fn rounds_of_a_thousand_hosts_are_a_tenth_shorter() {
        let problem = random(1, 1_024, 16, 8);
        let [hashed, both] = [Mode::Hashed, Mode::Both]
            .map(|mode| Schedule::plan(&problem, mode).simulate(&problem));
        assert!(both.gain_over(&hashed) >= 0.1, "{}", both.gain_over(&hashed));
    }
}
