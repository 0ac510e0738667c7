//! What the switch refuses of a hand-over's own messages: the hand-over ends at once, and says why.

use super::{Body, HandOver, Io, Refused, Seat, SeatEvent, refused};
use crate::engine::Side;
use crate::ownership::{AbortReason, Op};
use network::App;
use openflow::{ErrorCode, Message, Xid};

impl<A: App> Seat<A> {
    /// Records of what this node had the switch do as a party of a hand-over, if that was to be a marker.
    pub(super) fn note_marker(&mut self, message: &Message, xid: Xid) {
        if matches!(message, Message::PacketOut(_) | Message::FlowMod(_)) {
            self.markers = [self.markers[1], Some(xid)];
        }
    }

    /// Takes in that the switch refused `xid`, if that was a marker; returns whether it was.
    pub(super) fn handle_marker_refused(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        code: ErrorCode,
    ) -> bool {
        if !self.markers.contains(&Some(xid)) {
            return false;
        }
        self.markers = [None; 2];
        let Some(party) = &self.party else { return true };
        let (id, me, source) = (party.id(), out.me(), party.engine.terms().source);
        let name = refused::name(code);
        let reason = format!("switch {} refused the marker of the hand-over: {name}", self.dpid);
        out.report(SeatEvent::Refused(Refused::Marker, code));
        match party.engine.side() {
            Side::Source => {
                let reason = AbortReason::Refused(me, reason);
                out.propose(Op::Abort { id, reason });
            }
            // Other candidates may do better.
            Side::Target => {
                let body = Body::Refuse(reason);
                let word = HandOver { dpid: self.dpid, migration: id, from: me, body };
                out.tell(source, word);
            }
            // It is past its marker.
            Side::Heir | Side::Keeper | Side::Backup => {}
        }
        true
    }
}
