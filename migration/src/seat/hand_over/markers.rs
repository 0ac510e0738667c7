//! Sends the markers of a hand-over, and decides what each one that comes in means.

use super::{Action, HandOvers};
use crate::NodeId;
use crate::engine::{Event, Side, SwitchEvent};
use crate::gate::Order;
use crate::ownership::{AbortReason, Op};
use crate::seat::cx::Cx;
use crate::seat::requests::Request;
use crate::seat::{Body, Forger, Io, Marker, Refused, Right, SeatEvent, Timer, refused};
use openflow::{ControllerStatus, ErrorCode, FlowRemoved, Message};
use std::time::Duration;

/// How long a marker may come before its migration is in this node's log.
const EARLY: Duration = Duration::from_secs(1);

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

    /// Takes in a marker, wherever it came from.
    pub(crate) fn handle_marker(&self, cx: &mut Cx<'_, impl Io>, marker: Marker) -> Vec<Action> {
        let is_ours = self.expects(&marker);
        if is_ours && cx.gate.is_suspended() {
            // Without a lease this node has not answered all that came before: that is no cut yet.
            vec![Action::Hold(marker)]
        } else if is_ours {
            vec![Action::Drive(Event::Switch(SwitchEvent::Marker { of: marker.target }))]
        } else if self.id() == Some(marker.migration) {
            cx.out.report(SeatEvent::ForgedMarker(Forger::Controller));
            vec![]
        } else if !cx.view.log.may_yet_join(marker.migration) {
            vec![]
        } else if cx.gate.is_open() {
            // This node is no party of its migration yet, and what follows may be another's.
            cx.out.set_timer(Timer::Early, EARLY);
            vec![Action::Gate(Order::Shadow), Action::Hold(marker)]
        } else {
            vec![Action::Hold(marker)]
        }
    }

    /// Takes in that the log should have told of an early marker's migration by now; returns whether one waits in vain.
    pub(crate) fn has_stray_marker(&self, cx: &mut Cx<'_, impl Io>) -> bool {
        if self.party.is_some() {
            cx.out.set_timer(Timer::Early, EARLY);
        }
        self.party.is_none() && cx.gate.marker_waits()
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
