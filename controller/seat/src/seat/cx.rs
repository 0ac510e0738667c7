//! What a part may use of the rest of the seat.

use super::exit::{Exit, Sending};
use super::packets::PacketGate;
use super::requests::Request;
use super::view::View;
use super::{Body, HandOver, Io, Right};
use migration::{MigrationId, NodeId};
use openflow::Message;

/// The context of one call to a part: it reads the view and the gate, and sends through the exit.
pub(super) struct Cx<'a, O> {
    pub(super) out: &'a mut O,
    pub(super) view: &'a View,
    pub(super) gate: &'a PacketGate,
    pub(super) exit: &'a mut Exit,
}

/// Returns the [`Cx`] of a seat. Unlike a method, it leaves the parts free to be changed.
macro_rules! cx {
    ($seat:ident, $out:ident) => {
        &mut $crate::seat::cx::Cx {
            out: &mut *$out,
            view: &$seat.view,
            gate: &$seat.gate,
            exit: &mut $seat.exit,
        }
    };
}
pub(super) use cx;

impl<O: Io> Cx<'_, O> {
    /// Returns the way through the fence.
    pub(super) fn sending(&mut self, right: Right) -> Sending<'_, O> {
        Sending { exit: self.exit, out: self.out, right, gate: self.gate.mode() }
    }

    /// Sends a message that needs no fence, and records whom its reply concerns.
    pub(super) fn request(&mut self, request: Request, message: &Message) {
        self.exit.requests.record(self.out.send(message), request);
    }

    /// Sends a message to another node. Outside of migrations, `migration` is the default.
    pub(super) fn tell(&mut self, to: NodeId, migration: MigrationId, body: Body) {
        let (dpid, from) = (self.view.dpid, self.out.me());
        self.out.tell(to, HandOver { dpid, migration, from, body });
    }
}
