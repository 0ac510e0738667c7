//! When a seat looks after its switch: often while something is going on, and rarely while nothing is.
//!
//! Most switches are idle most of the time, and a node may have thousands.

use super::{Io, Seat, TICK_EVERY, Timer};
use crate::gate::Mode;
use network::App;
use std::time::Duration;

/// Time between ticks while nothing is going on.
const REST: Duration = Duration::from_secs(1);
/// The same while another node answers for the switch.
const STANDBY: Duration = Duration::from_secs(4);

impl<A: App> Seat<A> {
    /// Sets the time of the next tick.
    pub(super) fn plan_tick(&mut self, out: &mut impl Io) {
        let pause = match self.gate.mode() {
            Mode::Discard => STANDBY,
            _ if self.is_calm(out) => REST,
            _ => TICK_EVERY,
        };
        self.rests = pause > TICK_EVERY;
        out.set_timer(Timer::Tick, pause);
    }

    /// Ends the rest of a node that answers for the switch.
    pub(super) fn wake(&mut self, out: &mut impl Io) {
        if self.rests && self.gate.mode() != Mode::Discard {
            self.rests = false;
            out.set_timer(Timer::Tick, TICK_EVERY);
        }
    }

    /// Returns whether nothing needs a tick before a rest would end.
    pub(super) fn is_calm(&self, out: &impl Io) -> bool {
        self.gate.mode() == Mode::Process
            && self.party.is_none()
            && !self.checkpoints.is_due_at(out.now())
            && self.apps.as_ref().is_none_or(|apps| apps.is_calm())
            && (self.exit.has_guest || self.app.is_calm())
            && self.declared.is_owner()
            && self.declared.is_idle_at(out.now() + REST)
            && !self.exit.miss_flow.is_missing()
            && self.meter.is_calm()
    }
}
