//! When a seat looks after its switch: often while something is going on, and rarely while nothing is.
//!
//! Most switches are idle most of the time, and a node may have thousands.

use super::{Io, Timer};
use migration::gate::Mode;
use std::time::Duration;

/// Counts packet-ins, and sets the time of the next tick.
#[derive(Clone, Debug, Default)]
pub(super) struct Pace {
    /// Packet-ins that came in this session.
    packet_ins: u64,
    /// `packet_ins` at the last tick.
    ticked_after: u64,
    /// Whether the next tick is a late one.
    rests: bool,
}

/// Time between the application's regular rounds.
pub(super) const TICK_EVERY: Duration = Duration::from_millis(100);
/// Time between ticks while nothing is going on.
pub(super) const REST: Duration = Duration::from_secs(1);
/// Packet-ins between two ticks that do not end a rest by their number alone.
const FEW_PACKET_INS: u64 = 8;

impl Pace {
    #[inline]
    pub(super) fn count(&mut self, packet_ins: u64) {
        self.packet_ins += packet_ins;
    }

    pub(super) fn packet_ins(&self) -> u64 {
        self.packet_ins
    }

    /// Returns whether so many packet-ins came since the last tick that a rest must end.
    #[inline]
    pub(super) fn is_busy(&self) -> bool {
        self.packet_ins > self.ticked_after + FEW_PACKET_INS
    }

    /// Returns whether a node that answers for the switch, or may have to, is resting.
    #[inline]
    pub(super) fn rests(&self, gate: Mode) -> bool {
        self.rests && gate != Mode::Discard
    }

    /// Ends such a rest.
    pub(super) fn wake(&mut self, out: &mut impl Io, gate: Mode) {
        if self.rests(gate) {
            self.rests = false;
            out.set_timer(Timer::Tick, TICK_EVERY);
        }
    }

    /// Sets the time of the next tick. A standby needs none besides its looks.
    pub(super) fn plan_tick(&mut self, out: &mut impl Io, gate: Mode, is_calm: bool) {
        (self.rests, self.ticked_after) = (is_calm || gate == Mode::Discard, self.packet_ins);
        if gate != Mode::Discard {
            out.set_timer(Timer::Tick, if is_calm { REST } else { TICK_EVERY });
        }
    }
}
