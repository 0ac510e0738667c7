//! Named timers of one session.

use baton_common::clock::aligned;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::time::Instant;

/// What a session's timer is for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Timer {
    /// Handshake and keep-alive.
    Channel(openflow::channel::Timer),
    Seat(migration::seat::Timer),
    /// Checks the queue of packet-ins.
    Admission,
    /// Checks whether the guest keeps up.
    Guest,
    /// Checks whether a standby's guest may get a copy that waits for another switch.
    GuestTurn,
    /// Checks whether the owner confirms packet-ins.
    Owner,
}

/// The window in which each timer may fire. Setting a timer again moves it.
#[derive(Debug, Default)]
pub(crate) struct Timers(BTreeMap<Timer, RangeInclusive<Instant>>);

/// Timers of this length or more may be late by [`SLACK`], so that a thread wakes once for those of many sessions.
const COARSE: Duration = Duration::from_secs(1);
const SLACK: Duration = Duration::from_millis(100);
/// How long the routine role check waits for another timer, so that an idle session wakes once for both. Two checks must
/// take less than 5 s: a switch that hears nothing for so long sends an echo request.
const LEEWAY: Duration = Duration::from_millis(300);
/// How long the rare tick of a standby waits for a role check.
const STANDBY_LEEWAY: Duration = Duration::from_secs(1);

impl Timers {
    pub(crate) fn set(&mut self, timer: Timer, after: Duration) {
        let due = Instant::now() + after;
        let due = if after < COARSE || timer == Timer::Seat(migration::seat::Timer::Apps) {
            due
        } else {
            aligned(due.into_std(), SLACK).into()
        };
        let leeway = match timer {
            Timer::Seat(migration::seat::Timer::Look) if after >= COARSE => LEEWAY,
            Timer::Seat(migration::seat::Timer::Tick) if after > 2 * COARSE => STANDBY_LEEWAY,
            _ => Duration::ZERO,
        };
        self.0.insert(timer, due..=due + leeway);
    }

    pub(crate) fn clear(&mut self, timer: Timer) {
        self.0.remove(&timer);
    }

    /// Returns the earliest deadline.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.0.values().map(|span| *span.end()).min()
    }

    /// Removes one timer that has expired by `now`.
    pub(crate) fn expired(&mut self, now: Instant) -> Option<Timer> {
        let timer =
            self.0.iter().find(|(_, span)| *span.start() <= now).map(|(timer, _)| *timer)?;
        self.0.remove(&timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_routine_timers_wait_for_another_timer() {
        let look = Timer::Seat(migration::seat::Timer::Look);
        let tick = Timer::Seat(migration::seat::Timer::Tick);
        for (timer, after, together) in
            [(look, COARSE, 2), (look, COARSE / 2, 1), (tick, 4 * COARSE, 2), (tick, COARSE, 1)]
        {
            let mut timers = Timers::default();
            timers.set(timer, after);
            timers.set(Timer::Guest, after + SLACK * 2);
            let woken = timers.next().unwrap();
            assert_eq!(std::iter::from_fn(|| timers.expired(woken)).count(), together);
        }
    }
}
