//! Named timers of one session.

use crate::clock::aligned;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// What a session's timer is for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Timer {
    /// The channel's own: greeting and keep-alive.
    Channel(openflow::channel::Timer),
    /// The seat's.
    Seat(migration::seat::Timer),
    /// Time to see whether packet-ins that wait may go on.
    Intake,
    /// Time to see whether the guest keeps up.
    Guest,
}

/// Deadlines by timer; setting one anew moves it.
#[derive(Debug, Default)]
pub(crate) struct Timers(BTreeMap<Timer, Instant>);

/// Timers of this length or more may be late by [`SLACK`], so that a thread wakes once for those of many sessions.
const UNHURRIED: Duration = Duration::from_secs(1);
const SLACK: Duration = Duration::from_millis(100);

impl Timers {
    pub(crate) fn set(&mut self, timer: Timer, after: Duration) {
        let due = Instant::now() + after;
        let due = if after < UNHURRIED { due } else { aligned(due.into_std(), SLACK).into() };
        self.0.insert(timer, due);
    }

    pub(crate) fn clear(&mut self, timer: Timer) {
        self.0.remove(&timer);
    }

    /// Returns the earliest deadline.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.0.values().min().copied()
    }

    /// Takes out one timer that has run out by `now`.
    pub(crate) fn expired(&mut self, now: Instant) -> Option<Timer> {
        let timer =
            self.0.iter().find(|(_, deadline)| **deadline <= now).map(|(timer, _)| *timer)?;
        self.0.remove(&timer);
        Some(timer)
    }
}
