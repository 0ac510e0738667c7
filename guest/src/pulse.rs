//! Whether a guest keeps up, judged by its answers to echo requests.
//!
//! ```text
//!   Starting ──timely for WARM_UP──> Connected ──an echo is overdue──> Behind ──timely for WARM_UP──> Connected
//! ```
//!
//! An echo request waits behind the packet-ins before it, so an overwhelmed guest is found like a hung one. Time is counted in
//! ticks, so a node that stood still does not blame its guest.

use std::time::Duration;

/// How a guest serves one switch, from the best to the worst.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub enum State {
    /// It answers in time: its node may own the switch.
    Connected,
    /// It is getting to know the switch.
    #[default]
    Starting,
    /// It hangs or is overwhelmed.
    Behind,
    /// There is no connection, or its handshake is not finished.
    Down,
}

impl State {
    /// Every state.
    pub const ALL: [Self; 4] = [Self::Connected, Self::Starting, Self::Behind, Self::Down];

    /// Returns the name that commands and metrics use.
    pub fn name(self) -> &'static str {
        match self {
            Self::Connected => "connected",
            Self::Starting => "starting",
            Self::Behind => "behind",
            Self::Down => "down",
        }
    }
}

/// The echoes of one connection.
#[derive(Debug)]
pub(crate) struct Pulse {
    timeout: Duration,
    state: State,
    /// The age of the echo request that awaits its reply.
    unanswered: Option<Duration>,
    /// The time since an echo was last overdue.
    timely_for: Duration,
}

/// Time between two calls of [`Relay::tick`](crate::Relay::tick).
pub const TICK_EVERY: Duration = Duration::from_millis(200);
/// Time for a guest to write its first flows, or to work off its backlog, before it may be given the switch.
const WARM_UP: Duration = Duration::from_secs(1);

impl Pulse {
    /// Returns the pulse of a guest that has just been sent its first echo request.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            state: State::Starting,
            unanswered: Some(Duration::ZERO),
            timely_for: Duration::ZERO,
        }
    }

    pub(crate) fn state(&self) -> State {
        self.state
    }

    pub(crate) fn behind(&self) -> Duration {
        self.unanswered.unwrap_or_default()
    }

    pub(crate) fn is_answered(&self) -> bool {
        self.unanswered.is_none()
    }

    pub(crate) fn answered(&mut self) {
        self.unanswered = None;
    }

    /// Returns whether an echo request is to be sent. A guest that `is_needed` has no time to warm up.
    pub(crate) fn tick(&mut self, is_needed: bool) -> bool {
        self.timely_for += TICK_EVERY;
        if let Some(age) = &mut self.unanswered {
            *age += TICK_EVERY;
            if *age >= self.timeout {
                (self.state, self.timely_for) = (State::Behind, Duration::ZERO);
            }
            return false;
        }
        if self.timely_for >= WARM_UP || (is_needed && self.state == State::Starting) {
            self.state = State::Connected;
        }
        self.unanswered = Some(Duration::ZERO);
        true
    }
}
