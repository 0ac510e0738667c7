//! Keeps a guest's answers to its own packet-ins apart from its answers to copies.
//!
//! ```text
//!   Off ──this node decides──> Draining ──an echo without packet-outs──> On ──another decides──> Relieved ──LINGER──> Off
//! ```
//!
//! A packet-out that carries a known packet is judged by that packet, however late it comes. Other answers do not name their
//! packet-in, so a pause separates the two kinds. The pause before copies is long, because a mistake there loses an answer. The
//! pause before the guest's own packet-ins is short: hosts wait, and a mistake only repeats an answer.

use super::{Relay, STALE_AFTER};
use crate::liveness::Liveness;
use crate::{Count, Host};
use bytes::Bytes;
use migration::seat::{Heard, Say};
use openflow::{Message, PacketIn, PacketOut, Xid};
use std::time::Duration;

/// Which packet-ins the guest is answering.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Duty {
    /// Copies.
    Off,
    /// The last copies; all packet-ins wait. It `is_quiet` if no packet-out has come since the last echo reply.
    Draining { since: Duration, is_quiet: bool },
    /// Its own. It decided at this time, and no other guest is known to decide since.
    On(Duration),
    /// The last of its own; copies wait. Another guest decides since this time.
    Relieved(Duration),
}

/// Whether the network needs a packet-out of the guest.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Need {
    /// No other guest sends it.
    Needed,
    /// It answers a copy.
    Needless,
    /// It counts as any other write.
    Unknown,
}

/// The transaction id of the echo requests that end a drain.
pub(super) const DRAIN_XID: Xid = Xid(1);
/// Time after which a drain ends anyway.
const DRAIN_WITHIN: Duration = Duration::from_millis(200);
/// Least time for which a former owner's answers are forwarded.
const LINGER: Duration = Duration::from_millis(300);
/// Packet-ins that may wait for the end of a pause.
const MAX_DELAYED: usize = 16_384;

impl Relay {
    /// Takes in a packet-in that the seat has decided about.
    pub fn handle_heard(&mut self, host: &mut impl Host, heard: Heard) {
        if matches!(heard, Heard::Own(_)) {
            self.go_on_duty(host);
        }
        match (heard, self.duty) {
            (Heard::Own(packet), Duty::On(_)) => self.give_own(host, packet),
            (Heard::Copy(packet), Duty::Off) => self.give_copy(host, packet),
            (heard, _) if self.delayed.len() < MAX_DELAYED => self.delayed.push(heard),
            _ => host.count(Count::Dropped),
        }
    }

    pub(super) fn follow_duty(&mut self, host: &mut impl Host) {
        let now = host.now();
        let has_caught_up =
            self.liveness.as_ref().is_some_and(Liveness::is_answered) && self.waiting.is_empty();
        match (host.say(), self.duty) {
            (_, Duty::Draining { since, .. }) if now >= since + DRAIN_WITHIN => {
                self.end_pause(host, Duty::On(now))
            }
            (Say::Ours, _) => self.go_on_duty(host),
            (_, Duty::On(at) | Duty::Relieved(at)) if now >= at + STALE_AFTER => {
                self.end_pause(host, Duty::Off)
            }
            (_, Duty::Relieved(at)) if now >= at + LINGER && has_caught_up => {
                self.end_pause(host, Duty::Off)
            }
            (Say::Theirs(_), Duty::On(_)) => self.duty = Duty::Relieved(now),
            _ => {}
        }
    }

    /// Takes in the reply to an echo request of a drain. The first proves nothing, because Ryu answers echoes out of turn.
    pub(super) fn handle_drain_echo(&mut self, host: &mut impl Host) {
        let Duty::Draining { is_quiet, .. } = &mut self.duty else { return };
        if std::mem::replace(is_quiet, true) {
            self.end_pause(host, Duty::On(host.now()));
        } else {
            self.tell(host, DRAIN_XID, Message::EchoRequest(Bytes::new()));
        }
    }

    /// Takes note of a packet-out of the guest, and judges it.
    pub(super) fn judge(&mut self, out: &PacketOut) -> Need {
        if let Duty::Draining { is_quiet, .. } = &mut self.duty {
            *is_quiet = false;
        }
        let has_only_copies =
            matches!(self.duty, Duty::Off | Duty::Draining { .. }) && !self.copies.is_empty();
        let is_copy = self.copies.contains(out.buffer_id, &out.data);
        if self.owed.remove(out.buffer_id, &out.data) || (is_probe(out) && !is_copy) {
            Need::Needed
        } else if has_only_copies || is_copy {
            Need::Needless
        } else {
            Need::Unknown
        }
    }

    fn go_on_duty(&mut self, host: &mut impl Host) {
        match self.duty {
            Duty::Off if !self.copies.is_empty() => {
                self.duty = Duty::Draining { since: host.now(), is_quiet: false };
                self.tell(host, DRAIN_XID, Message::EchoRequest(Bytes::new()));
            }
            Duty::Draining { .. } if self.delayed.len() < MAX_DELAYED => {}
            _ => self.end_pause(host, Duty::On(host.now())),
        }
    }

    fn end_pause(&mut self, host: &mut impl Host, duty: Duty) {
        self.duty = duty;
        for heard in std::mem::take(&mut self.delayed) {
            match heard {
                Heard::Own(packet) => self.give_own(host, packet),
                Heard::Copy(packet) => self.give_copy(host, packet),
            }
        }
    }

    fn give_own(&mut self, host: &mut impl Host, packet: PacketIn) {
        // A host may repeat a frame, and a second answer is better than none.
        self.copies.remove(packet.buffer_id, &packet.data);
        self.owed.insert(&packet);
        self.give(host, packet, Count::Given);
    }

    fn give_copy(&mut self, host: &mut impl Host, packet: PacketIn) {
        if self.liveness.is_some() {
            self.copies.insert(&packet);
            self.give(host, packet, Count::Copied);
        }
    }
}

/// Returns whether a packet-out is the guest's own LLDP frame. Floodlight finds links only by the frames of its own process.
fn is_probe(out: &PacketOut) -> bool {
    const LLDP: [u8; 2] = [0x88, 0xcc];
    !out.in_port.is_ordinary() && out.data.get(12..14) == Some(&LLDP)
}
