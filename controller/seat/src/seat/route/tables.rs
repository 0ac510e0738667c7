//! Routes the plans of the application to the reconciler, and the switch's replies back.

use crate::seat::cx::cx;
use crate::seat::exit::Sending;
use crate::seat::tables::{Tables, Waits};
use crate::seat::{Io, Right, Seat};
use network::App;
use network::declared::{Reconciler, Status};
use openflow::{
    FlowMod, FlowRemovedReason, Message, MultipartReply, MultipartReplyBody, Version, Xid,
};
use std::sync::Arc;
use tables::Owner;

impl<A: App> Seat<A> {
    /// Returns what keeps the switch's tables.
    pub fn declared(&self) -> &Reconciler {
        self.tables.reconciler()
    }

    /// Returns the state of each declared object.
    pub fn declared_states(&self) -> Vec<Status> {
        self.tables.states(&self.view, !self.exit.has_guest && self.exit.version > Version::V1_0)
    }

    /// Deletes flows that nobody declared, as the switch's owner; returns whether all of it was sent.
    pub fn delete_flows(&mut self, out: &mut impl Io, flows: &[FlowMod]) -> bool {
        let Waits { is_moving, awaits_rules } = self.waits();
        self.view.log.owner == Some(out.me())
            && !is_moving
            && !awaits_rules
            && Tables::delete(cx!(self, out), flows)
    }

    /// Gives the switch all that it needs: it may have none of it.
    pub(super) fn refill_tables(&mut self, out: &mut impl Io) {
        out.look_at_clock();
        self.tables.refill(out.now());
        let waits = Waits { awaits_rules: true, ..self.waits() };
        self.tables.advance(cx!(self, out), waits);
        self.with_app(out, |app, cx, commands| app.owned(cx, commands));
    }

    /// Forgets what the switch has.
    pub(super) fn forget_tables(&mut self, out: &mut impl Io) {
        self.tables.forget(out);
        self.app.observe(self.tables.pipeline(), &[]);
    }

    /// Passes a message of the switch to the reconciler; returns whether it concerns it.
    pub(super) fn handle_tables(&mut self, out: &mut impl Io, xid: Xid, message: &Message) -> bool {
        if !self.tables.handle(xid, message, out.now()) {
            return false;
        }
        if let (Message::FlowRemoved(removed), Some(apps)) = (message, &mut self.apps)
            && removed.reason == FlowRemovedReason::DELETE
            && matches!(Owner::of(removed.cookie), Owner::Forwarding | Owner::Pipeline(_))
        {
            apps.lose_flows(cx!(self, out));
        }
        let flows = match message {
            Message::MultipartReply(MultipartReply {
                body: MultipartReplyBody::Flow(all), ..
            }) => &all[..],
            _ => &[],
        };
        self.app.observe(self.tables.pipeline(), flows);
        self.keep_tables(out);
        true
    }

    /// Brings the pipeline up to date at once, if the switch has one. All else can wait for a tick.
    pub(super) fn keep_pipeline(&mut self, out: &mut impl Io) {
        if self.tables.setup().has_pipeline {
            self.keep_tables(out);
        }
    }

    /// Lets the application plan, and sends what is due, if this node answers for the switch.
    pub(super) fn keep_tables(&mut self, out: &mut impl Io) {
        let awaits_apps = self.apps.as_ref().is_some_and(|apps| apps.is_wiped());
        if !self.gate.is_open() || !out.has_lease() || awaits_apps {
            return;
        }
        out.look_at_clock();
        let has_pipeline = self.tables.setup().has_pipeline;
        if has_pipeline {
            self.plan_pipeline(out);
        }
        let waits = self.waits();
        self.tables.advance(cx!(self, out), waits);
        if has_pipeline {
            self.with_app(out, |app, cx, commands| app.advance(cx, commands));
        }
    }

    fn plan_pipeline(&mut self, out: &mut impl Io) {
        for stations in out.unplugged() {
            self.with_app(out, |app, cx, commands| app.unplugged(cx, &stations, commands));
        }
        self.view.follow_directory(out);
        let target = Arc::clone(self.tables.target());
        let cx = self.view.context(out.now(), &target);
        let (exit, right, gate) = (&mut self.exit, Right::Owner, self.gate.mode());
        self.app.plan(&cx, self.tables.pipeline(), &mut Sending { exit, out, right, gate });
    }

    fn waits(&self) -> Waits {
        let awaits_rules = self.app.is_preparing(self.tables.setup(), self.view.dpid);
        Waits { is_moving: self.party().is_some(), awaits_rules }
    }
}
