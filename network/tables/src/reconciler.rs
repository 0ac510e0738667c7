//! Reconciles all owners' objects at one switch, in this order:
//!
//! ```text
//!   1  the overload meter, before the flow that uses it; it goes after that flow
//!   2  the table-miss flow, unless a declared flow or the pipeline has its place
//!   3  the pipeline; it goes only once the switch has its rules as plain flows
//!   4  declared objects, once the pipeline's rules are in force
//! ```
//!
//! Each owner has an [`Exchange`] of its own, so 200,000 flows of one do not delay a repair of another.

use crate::declared::{Objects, Status, Target, Tracking};
use crate::exchange::{Exchange, Reply, Sender};
use crate::layout::RULE_FLOWS;
use crate::leftovers::Leftovers;
use crate::meter::{Meter, MeterChange, MeterStatus};
use crate::miss::Miss;
use crate::pipeline::{Pipeline, PipelineUse};
use openflow::{ErrorCode, FlowMod, FlowRemoved, Message, TableId, Version, Xid};
use std::sync::Arc;
use std::time::Duration;

/// Keeps the flows, groups and meters of one switch as they are wanted, while this node owns it.
#[derive(Clone, Debug)]
pub struct Reconciler<T> {
    target: Arc<T>,
    needs: Needs,
    is_owner: bool,
    meter: Exchange<Meter>,
    miss: Exchange<Miss>,
    pipeline: Exchange<Pipeline>,
    declared: Exchange<Tracking>,
}

/// What Baton itself needs at the switch, and what has to wait. The default needs nothing.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Needs {
    /// Whether it needs the table-miss flow.
    pub has_miss: bool,
    /// Whether it may set the overload meter.
    pub may_meter: bool,
    /// What becomes of the pipeline.
    pub pipeline: PipelineUse,
    /// Whether the switch is being handed over. Then only the pipeline and the table-miss flow are written.
    pub is_moving: bool,
    /// Whether the switch may lack its rules. Declared flows wait, because they could forward what the rules deny.
    pub awaits_rules: bool,
    /// The factor by which routine comparisons of the table-miss flow are rarer.
    pub slowness: u32,
}

/// What an operator may need to know of Baton's own objects.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Report {
    /// How often the table-miss flow was installed again.
    pub miss_repairs: u32,
    /// The error with which the switch refuses that flow.
    pub miss_refusal: Option<ErrorCode>,
    /// The overload meter.
    pub meter: MeterStatus,
    /// Whether the pipeline has been deleted from a switch that may not run it.
    pub has_removed_pipeline: bool,
}

impl<T: Target> Reconciler<T> {
    /// Returns the reconciler of a switch that has its table-miss flow in `table`. It does nothing before [`Self::owned`].
    pub fn new(version: Version, table: TableId) -> Self {
        Self {
            target: Arc::default(),
            needs: Needs::default(),
            is_owner: false,
            meter: Exchange::new(Meter::new(table)),
            miss: Exchange::new(Miss::new(version, table)),
            pipeline: Exchange::new(Pipeline::new(version)),
            declared: Exchange::new(Tracking::new(version)),
        }
    }

    /// Adopts `target` if its revision has changed.
    pub fn declare(&mut self, target: &Arc<T>, now: Duration) {
        if !Arc::ptr_eq(&self.target, target)
            && self.declared.tracker.declare(target.declarations(), now)
        {
            self.target = Arc::clone(target);
        }
    }

    /// Adopts what Baton itself needs.
    pub fn need(&mut self, needs: Needs) {
        self.needs = needs;
    }

    /// Adopts what becomes of the declared flows that another cluster has left.
    pub fn treat(&mut self, leftovers: Leftovers) {
        self.declared.tracker.treat(leftovers);
    }

    /// Returns whether the switch has another cluster's rules as plain flows, which stay.
    pub fn has_foreign_rules(&self) -> bool {
        self.declared.tracker.has_foreign_rules()
    }

    /// Has the overload meter set, changed or taken away.
    pub fn change_meter(&mut self, change: MeterChange) {
        self.meter.tracker.change(change);
        self.miss.tracker.use_meter(change != MeterChange::Take);
    }

    /// Returns the last target.
    #[inline]
    pub fn target(&self) -> &Arc<T> {
        &self.target
    }

    /// Returns what the switch has of the pipeline.
    pub fn pipeline(&self) -> &Pipeline {
        &self.pipeline.tracker
    }

    /// Returns the same to its producer.
    pub fn pipeline_mut(&mut self) -> &mut Pipeline {
        &mut self.pipeline.tracker
    }

    /// Returns whether this node owns the switch.
    pub fn is_owner(&self) -> bool {
        self.is_owner
    }

    /// Returns whether a flow is declared for the table, priority and match of `flow`, and has not failed.
    pub fn has_place_of(&self, flow: &FlowMod) -> bool {
        self.objects().has_place_of(flow)
    }

    /// Starts reconciling as the switch's owner, and compares what is declared with what is there.
    pub fn owned(&mut self, now: Duration) {
        self.disowned();
        self.is_owner = true;
        self.declared.tracker.forget(now);
    }

    /// Stops reconciling: this node no longer answers for the switch. It keeps what it knows of the pipeline, in case it resumes.
    pub fn disowned(&mut self) {
        if !std::mem::take(&mut self.is_owner) {
            return;
        }
        self.forget_meter();
        self.miss.cancel();
        self.miss.tracker.forget();
        self.declared.cancel();
        self.declared.tracker.note_change();
    }

    /// Leaves pending deletions to the owner. If this node takes over, it deletes what is still listed as retired.
    pub fn stand_by(&mut self) {
        self.disowned();
        self.declared.tracker.objects.disclaim_deletions();
    }

    /// Returns whether every retired group and meter is deleted or replaced.
    pub fn has_no_leftovers(&self) -> bool {
        self.objects().has_no_leftovers()
    }

    /// As [`Self::disowned`], and forgets the pipeline too: another node may change it.
    pub fn forget(&mut self) {
        self.disowned();
        self.pipeline.cancel();
        self.pipeline.tracker.forget();
    }

    /// As [`Self::owned`], for a switch that may have lost everything. It gets its table-miss flow without being asked for it.
    pub fn refill(&mut self, now: Duration) {
        self.forget();
        self.owned(now);
        self.miss.tracker.use_meter(false);
    }

    /// Returns whether nothing will be due by then, unless something happens. The pipeline's producer answers for the pipeline.
    #[inline]
    pub fn is_idle_at(&self, then: Duration) -> bool {
        self.declared.tracker.is_idle_at(then) && !self.miss.tracker.is_missing()
    }

    /// Sends what is due.
    pub fn tick(&mut self, now: Duration, sender: &mut dyn Sender) {
        if !self.is_owner {
            return;
        }
        let Needs { has_miss, may_meter, pipeline, is_moving, awaits_rules, slowness } = self.needs;
        // The meter may have gone with the flow.
        if self.miss.tracker.take_loss() {
            self.forget_meter();
        }
        let (meters, meter_goes) = (may_meter && !is_moving, self.meter.tracker.is_going());
        if meters && !meter_goes {
            self.meter.advance(now, sender);
        }
        let has_place = has_miss && !self.has_place_of(self.miss.tracker.flow());
        self.miss.tracker.follow(has_place, (!is_moving).then_some(slowness));
        self.miss.advance(now, sender);
        if meters && meter_goes {
            self.meter.advance(now, sender);
        }
        let is_replaced = pipeline == PipelineUse::Remove
            && !self.pipeline.tracker.is_removed()
            && !is_moving
            && !self.declared.tracker.has_pending(RULE_FLOWS);
        if pipeline == PipelineUse::Keep || is_replaced {
            self.pipeline.tracker.follow(pipeline, self.declared.tracker.keeps_rules());
            self.pipeline.advance(now, sender);
        }
        if !is_moving && !awaits_rules {
            self.declared.advance(now, sender);
        }
    }

    /// Takes in a message of the switch; returns whether it concerns the reconciler. [`Self::tick`] should follow.
    pub fn handle(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        match message {
            Message::BarrierReply => self.handle_reply(xid, Reply::Barrier, now),
            Message::MultipartReply(part) => self.handle_reply(xid, Reply::Part(part), now),
            Message::Error(error) => self.handle_reply(xid, Reply::Error(error), now),
            Message::FlowRemoved(removed) => self.handle_removed(removed, now),
            _ => false,
        }
    }

    /// Returns the names and revisions of idle flows whose declarations are to be withdrawn. One that stays declared comes again.
    pub fn take_expired(&mut self, now: Duration) -> Vec<(String, u64)> {
        self.declared.tracker.take_expired(now)
    }

    /// Returns the state of each declared object: meters, groups and flows, each sorted by name.
    pub fn states(&self) -> Vec<Status> {
        let mut states = self.declared.tracker.states();
        states.extend(self.target.enforced());
        states
    }

    /// Returns a part of [`Self::states`] that includes the flow with this name. Its cost does not depend on the installed objects.
    pub fn flow_states(&self, name: &str) -> Vec<Status> {
        self.declared.tracker.flow_states(name)
    }

    /// Returns the part of [`Self::states`] that is not simply installed. Its cost does not depend on the others.
    pub fn open_states(&self) -> Vec<Status> {
        self.declared.tracker.open_states()
    }

    /// Returns whether the switch has confirmed or refused every change of the last target.
    pub fn is_settled(&self) -> bool {
        self.declared.tracker.is_settled()
    }

    /// Returns a number that changes whenever [`Self::states`] does.
    pub fn changes(&self) -> u64 {
        self.declared.tracker.changes()
    }

    /// Returns the state of Baton's own objects.
    pub fn report(&self) -> Report {
        Report {
            miss_repairs: self.miss.tracker.repairs(),
            miss_refusal: self.miss.tracker.refusal(),
            meter: self.meter.tracker.status(),
            has_removed_pipeline: self.pipeline.tracker.is_removed(),
        }
    }

    fn objects(&self) -> &Objects {
        &self.declared.tracker.objects
    }

    fn handle_reply(&mut self, xid: Xid, reply: Reply<'_>, now: Duration) -> bool {
        self.pipeline.handle(xid, reply, now)
            || self.declared.handle(xid, reply, now)
            || self.miss.handle(xid, reply, now)
            || self.meter.handle(xid, reply, now)
    }

    /// A standby records it too: if it takes over, it must not install an expired flow again.
    fn handle_removed(&mut self, removed: &FlowRemoved, now: Duration) -> bool {
        let is_miss = self.is_owner && self.miss.tracker.flow_removed(removed, now);
        is_miss
            | self.pipeline.tracker.flow_removed(removed)
            | self.declared.tracker.flow_removed(removed, now)
    }

    fn forget_meter(&mut self) {
        self.meter.cancel();
        self.meter.tracker.forget();
    }
}
