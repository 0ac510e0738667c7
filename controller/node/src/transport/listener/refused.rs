//! Why somebody is not let in, and how it is told.

use crate::config::Port;
use crate::log_target;
use baton_pki::tls;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Why a connection is not let in.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Refused {
    /// There was no room for all who had not shown yet who they are.
    #[error("a newcomer has its place: too many have not shown who they are")]
    Crowded,
    /// It has not shown in time who it is.
    #[error("it has not shown in time who it is")]
    Late,
    /// All places are taken.
    #[error("all {0} places are taken")]
    Full(usize),
    /// The other end has hung up before it had said anything.
    #[error("it hung up without a word")]
    Gone,
    /// It does not greet as the port's protocol has it.
    #[error("no greeting: {0}")]
    Greeting(String),
    /// TLS came to nothing, or the certificate is not for this port.
    #[error(transparent)]
    Tls(#[from] tls::Refused),
}

impl Refused {
    /// Returns what it is called in metrics.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Crowded => "crowded",
            Self::Late => "late",
            Self::Full(_) => "full",
            Self::Gone => "gone",
            Self::Greeting(_) => "greeting",
            Self::Tls(tls::Refused::Silent(_) | tls::Refused::Handshake(_)) => "handshake",
            Self::Tls(tls::Refused::Nobody(_) | tls::Refused::Stranger(_)) => "certificate",
        }
    }

    /// Returns whether it may wake somebody: what port scanners do does not.
    fn is_alarming(&self) -> bool {
        match self {
            Self::Late | Self::Gone | Self::Tls(tls::Refused::Silent(_)) => false,
            Self::Crowded | Self::Full(_) | Self::Greeting(_) => true,
            Self::Tls(
                tls::Refused::Handshake(_) | tls::Refused::Nobody(_) | tls::Refused::Stranger(_),
            ) => true,
        }
    }
}

/// What was told when: a storm writes one line a second for each reason, and counters have the rest.
#[derive(Debug, Default)]
pub(super) struct Notices(Mutex<BTreeMap<&'static str, Notice>>);

#[derive(Debug)]
struct Notice {
    at: Instant,
    untold: u64,
}

impl Notices {
    pub(super) fn tell(&self, port: Port, address: SocketAddr, why: &Refused) {
        let Some(others) = self.due(why.name()) else {
            return tracing::trace!(target: log_target::REFUSED, %port, %address, %why, "refused a connection");
        };
        if why.is_alarming() {
            tracing::warn!(target: log_target::REFUSED, %port, %address, %why, others, "refused a connection");
        } else {
            tracing::debug!(target: log_target::REFUSED, %port, %address, %why, others, "refused a connection");
        }
    }

    pub(super) fn accept_failed(&self, port: Port, error: &io::Error) {
        if let Some(others) = self.due("accept") {
            tracing::warn!(target: log_target::REFUSED, %port, %error, others, "a connection could not be accepted");
        }
    }

    /// Returns how many were not told since the last one, if one may be told now.
    pub(super) fn due(&self, what: &'static str) -> Option<u64> {
        self.due_at(what, Instant::now())
    }

    fn due_at(&self, what: &'static str, now: Instant) -> Option<u64> {
        let mut notices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match notices.get_mut(what) {
            Some(notice) if now < notice.at + EVERY => {
                notice.untold += 1;
                None
            }
            Some(notice) => {
                notice.at = now;
                Some(std::mem::take(&mut notice.untold))
            }
            None => {
                notices.insert(what, Notice { at: now, untold: 0 });
                Some(0)
            }
        }
    }
}

const EVERY: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_storm_is_told_once_a_second_and_by_reason() {
        let (notices, start) = (Notices::default(), Instant::now());
        let told = |what, ms| notices.due_at(what, start + Duration::from_millis(ms));
        assert_eq!(told("late", 0), Some(0));
        for ms in 1..1_000 {
            assert_eq!(told("late", ms), None);
        }
        assert_eq!(told("full", 500), Some(0), "another reason is another notice");
        assert_eq!(told("late", 1_000), Some(999));
        assert_eq!(told("late", 2_000), Some(0));
    }
}
