//! How many packet-ins of a switch the applications get at once.
//!
//! A source must finish those before it hands the rest over, and other switches wait behind them. So they are a short time's work.

use crate::apps::chain::WINDOW;
use crate::seat::rest::TICK_EVERY;
use std::time::Duration;

/// It grows while packet-ins wait, and shrinks when they are not needed: the next burst may be of slow ones.
#[derive(Clone, Debug)]
pub(super) struct Window {
    size: usize,
    /// The longest backlog since the last tick.
    needed: usize,
    /// The time that each application has last spent on an event.
    costs: Vec<Duration>,
    /// The packet-ins that take [`WORK`].
    most: usize,
    /// The answers since the last tick, and those of the tick before.
    answers: (usize, usize),
}

const WORK: Duration = Duration::from_millis(10);
/// A switch that has the applications to itself gets so many times more, because they would idle between two small batches.
const ALONE: usize = 4;
/// One is answered while the reply to the other is on its way.
const LEAST: usize = 2;
/// The size after a calm time.
const FIRST: usize = 8;

impl Window {
    pub(super) fn new(apps: usize) -> Self {
        Self {
            size: FIRST,
            needed: 0,
            costs: vec![Duration::ZERO; apps],
            most: WINDOW,
            answers: (0, 0),
        }
    }

    pub(super) fn size(&self) -> usize {
        self.size
    }

    pub(super) fn note_cost(&mut self, app: usize, each: Duration) {
        self.costs[app] = each;
        let cost_ns = self.costs.iter().sum::<Duration>().as_nanos().max(1);
        self.most = ((WORK.as_nanos() / cost_ns) as usize).clamp(LEAST, WINDOW);
        self.size = self.size.min(self.limit());
    }

    /// Returns what this switch has lately got answered in [`ALONE`] times [`WORK`], within bounds that follow from the costs.
    fn limit(&self) -> usize {
        let paced = self.answers.1 * ALONE / TICK_EVERY.div_duration_f64(WORK) as usize;
        paced.clamp(self.most, WINDOW.min(ALONE * self.most))
    }

    /// Takes in an answer from a backlog of this length.
    pub(super) fn note_answer(&mut self, backlog: usize) {
        self.needed = self.needed.max(backlog);
        self.answers.0 += 1;
        if self.size < self.needed.max(FIRST).min(self.limit()) {
            self.size += 1;
        }
    }

    pub(super) fn shrink(&mut self) {
        self.size = 1;
    }

    pub(super) fn tick(&mut self) {
        self.answers = (0, self.answers.0);
        self.size = self.size.min(std::mem::take(&mut self.needed).max(FIRST));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_holds_a_short_times_work_and_starts_small_after_a_rest() {
        let mut window = Window::new(2);
        let mut after_burst = |costs_us: [u64; 2]| {
            (0..2).for_each(|app| window.note_cost(app, Duration::from_micros(costs_us[app])));
            (1..1_000).rev().for_each(|backlog| window.note_answer(backlog));
            window.size()
        };
        assert_eq!([[100, 400], [0, 50_000], [1, 1]].map(&mut after_burst), [20, LEAST, WINDOW]);
        window.tick();
        window.tick();
        assert_eq!(window.size(), FIRST);
    }

    #[test]
    fn a_switch_that_shares_an_application_gets_less_at_once() {
        let size_at = |answers_a_tick| {
            let mut window = Window::new(1);
            for _ in 0..3 {
                window.note_cost(0, Duration::from_millis(5));
                (0..answers_a_tick).for_each(|_| window.note_answer(1_000));
                window.tick();
            }
            window.size()
        };
        assert_eq!([20, 10, 4].map(size_at), [8, 4, LEAST]);
    }
}
