//! The flow that Baton needs at the switch, kept there while this node answers for it; and its table.

use super::miss_flow::{self, Task};
use super::requests::Request;
use super::{Io, Seat, SeatEvent};
use crate::gate::Mode;
use network::App;
use openflow::{ErrorCode, FlowRemoved, Message, MultipartReply, MultipartReplyBody, Xid};

impl<A: App> Seat<A> {
    /// Gives the switch all that the application needs there: it may have none of it.
    pub(super) fn furnish(&mut self, out: &mut impl Io) {
        self.declared.disowned();
        self.with_app(out, |app, cx, commands| app.owned(cx, commands));
    }

    /// Lets the application bring its pipeline up to date at once, if the switch has one and this node answers for it.
    pub(super) fn advance_app(&mut self, out: &mut impl Io) {
        if !self.declared.target().setup.has_pipeline
            || self.gate.mode() != Mode::Process
            || !out.has_lease()
        {
            return;
        }
        for stations in out.unplugged() {
            self.with_app(out, |app, cx, commands| app.unplugged(cx, &stations, commands));
        }
        self.with_app(out, |app, cx, commands| app.advance(cx, commands));
    }

    /// Puts the flow back if it is missing, and asks for it now and then; called with every tick while this node answers,
    /// under its lease.
    pub(super) fn look_after_flows(&mut self, out: &mut impl Io) {
        if self.exit.yields_miss || self.exit.has_guest {
            return;
        }
        let now = out.now();
        if self.exit.miss_flow.takes_it_again(now) {
            out.report(SeatEvent::MissFlow(Ok(())));
        }
        let slowness = self.view.log.slowness();
        match self.exit.miss_flow.due(now, slowness) {
            Some(Task::Put) => {
                out.report(SeatEvent::MissFlowPut);
                let miss = Message::FlowMod(self.exit.miss.clone());
                self.sending(out).command(&miss);
            }
            // During a hand-over nothing is asked that could be in its way.
            Some(Task::Compare) if self.party().is_none() => {
                let question = Message::MultipartRequest(miss_flow::question(
                    &self.exit.miss,
                    self.exit.version,
                ));
                let xid = out.send(&question);
                self.exit.requests.record(xid, Request::Tables);
                self.exit.miss_flow.ask(xid, now);
            }
            Some(Task::Compare) | None => {}
        }
    }

    /// Forgets what is known of the flow: another node answers for the switch, or nobody.
    pub(super) fn forget_flows(&mut self, out: &mut impl Io) {
        self.has_removed_pipeline = false;
        self.declared.disowned();
        if std::mem::take(&mut self.exit.miss_flow).is_refused() {
            out.report(SeatEvent::MissFlow(Ok(())));
        }
    }

    /// Takes in the end of a flow: it may be the one that Baton needs.
    pub(super) fn handle_own_flow_removed(&mut self, out: &mut impl Io, removed: &FlowRemoved) {
        if self.gate.mode() != Mode::Process || !miss_flow::was_miss(&self.exit.miss, removed) {
            return;
        }
        self.exit.miss_flow.lose(out.now());
        // Its flows may be gone too.
        self.forget_meter(out);
        if out.has_lease() {
            self.look_after_flows(out);
        }
    }

    /// Takes in a part of what the switch tells when asked.
    pub(super) fn handle_multipart(&mut self, out: &mut impl Io, xid: Xid, reply: &MultipartReply) {
        if self.handle_declared(out, xid, reply) {
            return;
        }
        match &reply.body {
            MultipartReplyBody::Flow(flows) => {
                let now = out.now();
                self.exit.miss_flow.learn(xid, flows, &self.exit.miss, reply.has_more(), now);
            }
            body => self.learn_of_meters(out, body),
        }
    }

    /// Takes in that the switch refused `command`, if that is the flow that Baton needs; returns whether it is.
    pub(super) fn handle_flow_refused(
        &mut self,
        out: &mut impl Io,
        command: &Message,
        code: ErrorCode,
    ) -> bool {
        let Message::FlowMod(flow) = command else { return false };
        if !miss_flow::puts_miss(&self.exit.miss, flow) {
            return false;
        }
        let is_new = self.exit.miss_flow.refuse(out.now());
        // Whoever has lost the role is refused everything, and the reconciler sees to that.
        if is_new && code != ErrorCode::BAD_REQUEST_IS_SLAVE {
            out.report(SeatEvent::MissFlow(Err((self.exit.miss.table_id, code))));
        }
        true
    }
}
