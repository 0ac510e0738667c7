//! The flow that Baton needs at the switch, kept there while this node answers for it; and its table.

use super::upkeep::{self, Task};
use super::{News, Outside, Right, Seat};
use crate::gate::Mode;
use network::App;
use openflow::{Desc, ErrorCode, FlowRemoved, Message, MultipartReply, MultipartReplyBody, Xid};

impl<A: App> Seat<A> {
    /// Gives the switch all that the application needs there: it may have none of it.
    pub(super) fn furnish(&mut self, out: &mut impl Outside) {
        self.keeper.disowned();
        self.with_app(out, |app, cx, commands| app.owned(cx, commands));
    }

    /// Puts the flow back if it is missing, and asks for it now and then; called with every tick while this node answers,
    /// under its lease.
    pub(super) fn look_after_flows(&mut self, out: &mut impl Outside) {
        if self.exit.yields_miss || self.exit.has_guest {
            return;
        }
        let now = out.now();
        if self.exit.upkeep.takes_it_again(now) {
            out.report(News::MissFlow(Ok(())));
        }
        match self.exit.upkeep.due(now) {
            Some(Task::Put) => {
                out.report(News::MissFlowPut);
                let miss = Message::FlowMod(self.exit.miss.clone());
                self.command(out, &miss, Right::Owner);
            }
            // During a hand-over nothing is asked that could be in its way.
            Some(Task::Compare) if self.party.is_none() => {
                let question =
                    Message::MultipartRequest(upkeep::question(&self.exit.miss, self.exit.version));
                self.exit.upkeep.ask(out.send(&question), now);
            }
            Some(Task::Compare) | None => {}
        }
    }

    /// Forgets what is known of the flow: another node answers for the switch, or nobody.
    pub(super) fn forget_flows(&mut self, out: &mut impl Outside) {
        self.keeper.disowned();
        if std::mem::take(&mut self.exit.upkeep).is_refused() {
            out.report(News::MissFlow(Ok(())));
        }
    }

    /// Takes in the end of a flow: it may be the one that Baton needs.
    pub(super) fn handle_own_flow_removed(
        &mut self,
        out: &mut impl Outside,
        removed: &FlowRemoved,
    ) {
        if self.gate.mode() != Mode::Process || !upkeep::was_miss(&self.exit.miss, removed) {
            return;
        }
        self.exit.upkeep.lose(out.now());
        // Its flows may be gone too.
        self.forget_meter(out);
        if out.has_lease() {
            self.look_after_flows(out);
        }
    }

    /// Takes in a part of what the switch tells when asked.
    pub(super) fn handle_multipart(
        &mut self,
        out: &mut impl Outside,
        xid: Xid,
        reply: &MultipartReply,
    ) {
        if self.handle_declared(out, xid, reply) {
            return;
        }
        match &reply.body {
            MultipartReplyBody::Flow(flows) => {
                let now = out.now();
                self.exit.upkeep.learn(xid, flows, &self.exit.miss, reply.has_more(), now);
            }
            // It tells only who loses a role, which may not happen before it matters.
            MultipartReplyBody::Desc(desc) if is_open_vswitch(desc) => self.learn_role_status(out),
            body => self.learn_of_meters(out, body),
        }
    }

    /// Takes in that the switch refused `command`, if that is the flow that Baton needs; returns whether it is.
    pub(super) fn handle_flow_refused(
        &mut self,
        out: &mut impl Outside,
        command: &Message,
        code: ErrorCode,
    ) -> bool {
        let Message::FlowMod(flow) = command else { return false };
        if !upkeep::puts_miss(&self.exit.miss, flow) {
            return false;
        }
        let is_news = self.exit.upkeep.refuse(out.now());
        // Whoever has lost the role is refused everything, and the reconciler sees to that.
        if is_news && code != ErrorCode::BAD_REQUEST_IS_SLAVE {
            out.report(News::MissFlow(Err((self.exit.miss.table_id, code))));
        }
        true
    }
}

/// Returns whether the switch is known to tell a controller when it loses its role.
fn is_open_vswitch(desc: &Desc) -> bool {
    desc.hw_desc.to_string().contains("Open vSwitch")
}
