//! Named timers of one session.

use baton_metrics::clock::{Clock, aligned};
use openflow::Dpid;
use std::collections::BTreeMap;

use std::time::Duration;
use tokio::time::Instant;

/// What a session's timer is for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Timer {
    /// Handshake and keep-alive.
    Channel(openflow::channel::Timer),
    Seat(seat::Timer),
    /// Checks the queue of packet-ins.
    Admission,
    Guest(session_core::GuestTimer),
    /// Checks whether the owner confirms packet-ins.
    Owner,
}

/// When each timer fires. Setting a timer again moves it.
#[derive(Debug, Default)]
pub(crate) struct Timers(BTreeMap<Timer, Instant>);

/// Timers of this length or more may be late by [`SLACK`], so that a thread wakes once for those of many sessions.
const COARSE: Duration = Duration::from_secs(1);
const SLACK: Duration = Duration::from_millis(100);
/// What a second is to routine work. Four rounds must take less than 5 s: a switch that hears nothing for so long sends an echo request.
const ROUND: Duration = COARSE.saturating_add(SLACK);
/// So many switches with consecutive datapath ids begin their rounds together. More would delay the packet-ins behind them.
const TOGETHER: u64 = 64;

impl Timers {
    pub(crate) fn set(&mut self, timer: Timer, after: Duration) {
        let due = Instant::now() + after;
        let due = if after < COARSE || timer == Timer::Seat(seat::Timer::Apps) {
            due
        } else {
            aligned(due.into_std(), SLACK).into()
        };
        self.0.insert(timer, due);
    }

    /// Sets a timer of routine work, which fires when a round begins.
    ///
    /// The rounds follow the time of day, so they are the same at all nodes. In user space, Open vSwitch polls every port of every
    /// bridge whenever it wakes, so messages that come together cost it far less.
    pub(crate) fn set_routine(&mut self, timer: Timer, after: Duration, dpid: Dpid, clock: &Clock) {
        if after < COARSE {
            return self.set(timer, after);
        }
        let after = until_round(after, dpid, clock.unix_us());
        self.0.insert(timer, Instant::now() + after);
    }

    pub(crate) fn clear(&mut self, timer: Timer) {
        self.0.remove(&timer);
    }

    /// Returns the earliest deadline.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.0.values().copied().min()
    }

    /// Removes one timer that has expired by `now`.
    pub(crate) fn expired(&mut self, now: Instant) -> Option<Timer> {
        let timer = self.0.iter().find(|(_, due)| **due <= now).map(|(timer, _)| *timer)?;
        self.0.remove(&timer);
        Some(timer)
    }
}

/// Returns the time until as many rounds have begun as `after` has seconds.
fn until_round(after: Duration, dpid: Dpid, unix_us: u64) -> Duration {
    let shift_us = u128::from(dpid.0 / TOGETHER) * SLACK.as_micros();
    let past_us = (u128::from(unix_us) + shift_us) % ROUND.as_micros();
    ROUND * after.as_secs() as u32 - Duration::from_micros(past_us as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn the_routine_of_a_few_switches_is_together_and_that_of_many_is_spread() {
        let phase_us = |number: u64| {
            let (unix_us, after) = (number * 7_654_321, COARSE * (1 << (number % 3)));
            let wait = until_round(after, Dpid(number), unix_us);
            assert!(after - COARSE < wait && wait <= after + after / 10, "{wait:?} for {after:?}");
            (u128::from(unix_us) + wait.as_micros()) % ROUND.as_micros()
        };
        let phases =
            [60, 200, 2_000].map(|count| BTreeSet::from_iter((1..=count).map(phase_us)).len());
        assert_eq!(phases, [1, 4, 11]);
    }
}
