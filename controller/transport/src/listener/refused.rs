//! Reasons for refusing a connection, and their rate-limited logging.

use baton_config::Port;
use baton_pki::tls;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Why a connection is refused.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Refused {
    /// It was evicted at the limit of pending connections.
    #[error("a newcomer has its place: too many have not shown who they are")]
    Crowded,
    /// The client did not identify itself in time.
    #[error("the client did not identify itself in time")]
    Late,
    /// The limit of admitted connections is reached.
    #[error("all {0} places are taken")]
    Full(usize),
    /// The client closed the connection without sending anything.
    #[error("the client closed the connection without sending anything")]
    Gone,
    /// The handshake of the port's protocol failed.
    #[error("handshake failed: {0}")]
    Greeting(String),
    /// Another user of this machine has connected to a plain port on loopback.
    #[error("this port admits only root, the node's user and the group {group}, and not {who}")]
    User {
        /// The client's user.
        who: String,
        /// The node's group.
        group: String,
    },
    /// The TLS handshake failed, or the certificate is not for this port.
    #[error(transparent)]
    Tls(#[from] tls::Refused),
}

impl Refused {
    /// Returns its label in metrics.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Crowded => "crowded",
            Self::Late => "late",
            Self::Full(_) => "full",
            Self::Gone => "gone",
            Self::Greeting(_) => "greeting",
            Self::User { .. } => "user",
            Self::Tls(tls::Refused::Silent(_) | tls::Refused::Handshake(_)) => "handshake",
            Self::Tls(tls::Refused::Nobody(_) | tls::Refused::Stranger(_)) => "certificate",
        }
    }

    /// Returns whether it deserves a warning; port scans do not.
    fn is_alarming(&self) -> bool {
        match self {
            Self::Late | Self::Gone | Self::Tls(tls::Refused::Silent(_)) => false,
            Self::Crowded | Self::Full(_) | Self::Greeting(_) | Self::User { .. } => true,
            Self::Tls(
                tls::Refused::Handshake(_) | tls::Refused::Nobody(_) | tls::Refused::Stranger(_),
            ) => true,
        }
    }
}

/// Logs at most one line a second for each reason. Metrics count all refusals.
#[derive(Debug, Default)]
pub(super) struct RefusalLog(Mutex<BTreeMap<&'static str, LastLine>>);

#[derive(Debug)]
struct LastLine {
    at: Instant,
    suppressed: u64,
}

impl RefusalLog {
    pub(super) fn log(&self, port: Port, address: SocketAddr, why: &Refused) {
        let Some(others) = self.due(why.name()) else {
            return tracing::trace!(%port, %address, %why, "refused a connection");
        };
        if why.is_alarming() {
            tracing::warn!(%port, %address, %why, others, "refused a connection");
        } else {
            tracing::debug!(%port, %address, %why, others, "refused a connection");
        }
    }

    pub(super) fn accept_failed(&self, port: Port, error: &io::Error) {
        if let Some(others) = self.due("accept") {
            tracing::warn!(%port, %error, others, "a connection could not be accepted");
        }
    }

    /// Returns the number of lines suppressed since the last one, if a line may be logged now.
    pub(super) fn due(&self, what: &'static str) -> Option<u64> {
        self.due_at(what, Instant::now())
    }

    fn due_at(&self, what: &'static str, now: Instant) -> Option<u64> {
        let mut refusals = self.0.lock();
        match refusals.get_mut(what) {
            Some(last) if now < last.at + LOG_INTERVAL => {
                last.suppressed += 1;
                None
            }
            Some(last) => {
                last.at = now;
                Some(std::mem::take(&mut last.suppressed))
            }
            None => {
                refusals.insert(what, LastLine { at: now, suppressed: 0 });
                Some(0)
            }
        }
    }
}

const LOG_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_is_logged_once_a_second() {
        let (refusals, start) = (RefusalLog::default(), Instant::now());
        let due = |what, ms| refusals.due_at(what, start + Duration::from_millis(ms));
        assert_eq!(due("late", 0), Some(0));
        for ms in 1..1_000 {
            assert_eq!(due("late", ms), None);
        }
        assert_eq!(due("full", 500), Some(0), "each reason has its own limit");
        assert_eq!(due("late", 1_000), Some(999));
        assert_eq!(due("late", 2_000), Some(0));
    }
}
