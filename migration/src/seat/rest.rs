//! When a seat looks after its switch: often while something is going on, and rarely while nothing is.
//!
//! Most switches are idle most of the time, and a node may have thousands.

use super::{Io, Seat, TICK_EVERY, Timer};
use crate::gate::Mode;
use crate::reconcile;
use network::App;
use std::time::Duration;

/// Time between ticks while nothing is going on.
const REST: Duration = Duration::from_secs(1);
/// The same while another node answers for the switch.
const STANDBY: Duration = Duration::from_secs(4);
/// Packet-ins between two ticks that do not end a rest by their number alone.
const FEW_PACKET_INS: u64 = 8;
/// Switches of the cluster for each of which routine questions are asked once less often, and the most that they are slowed.
const SLOWER_EVERY: usize = 500;
const MAX_SLOWNESS: usize = 10;

impl<A: App> Seat<A> {
    /// Returns the factor of the time between routine questions to the switch. In a large cluster they would outnumber the packet-ins.
    pub(super) fn slowness(&self) -> u32 {
        self.log.switches.div_ceil(SLOWER_EVERY).clamp(1, MAX_SLOWNESS) as u32
    }

    /// Asks the switch for this node's role, unless that is routine and its turn has not come.
    pub(super) fn check_role(&mut self, out: &mut impl Io) {
        self.looks = self.looks.wrapping_add(1);
        if !self.reconciler.is_settled() || self.looks.is_multiple_of(self.slowness()) {
            self.reconcile(out, reconcile::Event::Tick);
        }
    }

    /// Ends a rest if the last packet-ins have left something to do, or were many.
    #[inline]
    pub(super) fn wake_if_busy(&mut self, out: &mut impl Io) {
        let is_resting = self.rests && self.gate.mode() != Mode::Discard;
        if is_resting
            && (self.packet_ins > self.ticked_after + FEW_PACKET_INS || !self.is_calm(out))
        {
            self.wake(out);
        }
    }

    /// Sets the time of the next tick.
    pub(super) fn plan_tick(&mut self, out: &mut impl Io) {
        let pause = match self.gate.mode() {
            Mode::Discard => STANDBY,
            _ if self.is_calm(out) => REST,
            _ => TICK_EVERY,
        };
        (self.rests, self.ticked_after) = (pause > TICK_EVERY, self.packet_ins);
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
