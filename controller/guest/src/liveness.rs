//! Whether a guest keeps up, judged by its answers to echo requests.
//!
//! ```text
//!   Starting ──warmed up──> Connected ──an echo is overdue──> Behind ──timely for RECOVERY──> Connected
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

/// A guest's time limits.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Timeouts {
    /// To answer an echo request.
    pub timeout: Duration,
    /// To get to know a switch, before it may take that from another guest.
    pub warm_up: Duration,
}

/// The echoes of one connection.
#[derive(Debug)]
pub(crate) struct Liveness {
    timeout: Duration,
    /// What remains of the warm-up.
    warm_up: Duration,
    state: State,
    /// The age of the echo request that awaits its reply.
    unanswered: Option<Duration>,
    /// The time since an echo was last overdue.
    timely_for: Duration,
}

/// Time between two calls of [`Relay::tick`](crate::Relay::tick).
pub const TICK_EVERY: Duration = Duration::from_millis(200);
/// Time for a guest to work off its backlog before it may be given the switch.
const RECOVERY: Duration = Duration::from_secs(1);

impl Liveness {
    /// Returns the liveness of a guest that has just been sent its first echo request.
    pub(crate) fn new(Timeouts { timeout, warm_up }: Timeouts) -> Self {
        Self {
            timeout,
            warm_up,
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

    /// Ends the warm-up of a guest that has got the switch. Its node would otherwise give that up again.
    pub(crate) fn end_warm_up(&mut self) {
        if self.state == State::Starting {
            mark!(guest_gets_switch_in_warm_up);
            self.state = State::Connected;
        }
    }

    /// Returns whether an echo request is to be sent. A guest that `is_needed` has no time to warm up, or to finish
    /// the configuration that it `is_writing`.
    pub(crate) fn tick(&mut self, is_needed: bool, is_writing: bool) -> bool {
        self.timely_for += TICK_EVERY;
        self.warm_up = self.warm_up.saturating_sub(TICK_EVERY);
        if let Some(age) = &mut self.unanswered {
            *age += TICK_EVERY;
            if *age >= self.timeout {
                (self.state, self.timely_for) = (State::Behind, Duration::ZERO);
            }
            return false;
        }
        if self.state == State::Behind && self.timely_for >= RECOVERY {
            self.state = State::Starting;
        }
        if self.state == State::Starting && (is_needed || (self.warm_up.is_zero() && !is_writing)) {
            self.state = State::Connected;
        }
        self.unanswered = Some(Duration::ZERO);
        true
    }
}
