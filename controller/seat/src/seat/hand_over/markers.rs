//! Sends the markers of a hand-over, and recognises their other forms.

use super::HandOvers;
use crate::seat::cx::Cx;
use crate::seat::requests::Request;
use crate::seat::{Body, Io, Marker, Refused, Right, SeatEvent, refused};
use migration::engine::Side;
use migration::{AbortReason, NodeId};
use openflow::{ControllerStatus, ErrorCode, FlowRemoved, Message};
use state::Op;

impl HandOvers {
    pub(super) fn write_marker(
        &self,
        cx: &mut Cx<'_, impl Io>,
        of: NodeId,
        form: fn(Marker) -> Message,
    ) {
        if let Some(party) = &self.party
            && let Some(xid) = cx.sending(Right::Party).write(&form(party.marker(of)))
        {
            cx.exit.requests.record(xid, Request::Marker);
        }
    }

    /// Records that this node answers past `marker`, which is no cut any more.
    pub(crate) fn pass(&mut self, marker: Marker) {
        self.passed_marker = Some(marker);
    }

    /// Returns the marker that the end of a flow is, if it is one.
    pub(crate) fn read_removal(&self, me: NodeId, removed: &FlowRemoved) -> Option<Marker> {
        let party = self.party().filter(|party| Marker::is_cut(party.nonce, removed))?;
        Some(party.marker(if self.is(Side::Source) { party.engine.target_node() } else { me }))
    }

    /// Takes in what the switch tells of a controller; returns the marker that this is, if it is one.
    pub(crate) fn read_status(&mut self, status: &ControllerStatus) -> Option<Marker> {
        self.tells_controllers = true;
        let party = self.party()?;
        Some(party.marker(party.marked_by(status)?))
    }

    /// Takes in that the switch has refused a marker: the hand-over ends at once, and says why.
    pub(crate) fn handle_marker_refused(&self, cx: &mut Cx<'_, impl Io>, code: ErrorCode) {
        cx.exit.requests.forget(|request| request == Request::Marker);
        let Some(party) = &self.party else { return };
        let (id, dpid, name) = (party.id(), cx.view.dpid, refused::name(code));
        let reason = format!("switch {dpid} refused the marker of the hand-over: {name}");
        cx.out.report(SeatEvent::Refused(Refused::Marker, code));
        match party.engine.side() {
            Side::Source => {
                let reason = AbortReason::Refused(cx.out.me(), reason);
                cx.out.propose(Op::Abort { id, reason });
            }
            // Other candidates may do better.
            Side::Target => cx.tell(party.engine.terms().source, id, Body::Refuse(reason)),
            // It is past its marker.
            Side::Heir | Side::Keeper | Side::Backup => {}
        }
    }
}
