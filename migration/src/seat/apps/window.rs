//! How many packet-ins of a switch the applications get at once.
//!
//! A source must finish those before it hands the rest over, and other switches wait behind them. So they are a short time's work.

use crate::apps::chain::WINDOW;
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
}

const WORK: Duration = Duration::from_millis(10);
/// One is answered while the reply to the other is on its way.
const LEAST: usize = 2;
/// The size after a calm time.
const FIRST: usize = 8;

impl Window {
    pub(super) fn new(apps: usize) -> Self {
        Self { size: FIRST, needed: 0, costs: vec![Duration::ZERO; apps], most: WINDOW }
    }

    pub(super) fn size(&self) -> usize {
        self.size
    }

    pub(super) fn note_cost(&mut self, app: usize, each: Duration) {
        self.costs[app] = each;
        let cost_ns = self.costs.iter().sum::<Duration>().as_nanos().max(1);
        self.most = ((WORK.as_nanos() / cost_ns) as usize).clamp(LEAST, WINDOW);
        self.size = self.size.min(self.most);
    }

    /// Takes in an answer from a backlog of this length.
    pub(super) fn note_answer(&mut self, backlog: usize) {
        self.needed = self.needed.max(backlog);
        if self.size < self.needed.max(FIRST).min(self.most) {
            self.size += 1;
        }
    }

    pub(super) fn tick(&mut self) {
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
}
