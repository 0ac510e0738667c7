//! Keeps the switch's flows, groups and meters with the [`Reconciler`], while this node answers for the switch.

use super::cx::Cx;
use super::exit::Sending;
use super::overload::Overload;
use super::requests::Request;
use super::rest::REST;
use super::view::View;
use super::{Excess, Io, Right, SeatEvent, Settings};
use network::declared::{Kind, Reconciler, Sender, Setup, State, Status, Target};
use network::{AppEvent, Shedding};
use openflow::{
    FlowMod, Message, MeterStats, MultipartRequest, MultipartRequestBody, TableId, Version, Xid,
};
use state::Op;
use std::sync::Arc;
use std::time::Duration;
use tables::{Claim, Needs, Pipeline, PipelineUse, Report};

/// The reconciler of one switch, and what it is asked for.
#[derive(Clone, Debug)]
pub(super) struct Tables {
    reconciler: Reconciler,
    table: TableId,
    /// Decides about the overload meter, if the switch may have one.
    overload: Option<Overload>,
    reported: Report,
    /// Whether another cluster's rules were reported.
    has_foreign_rules: bool,
    /// Whether the application has answered a packet-in since its last plan.
    has_news: bool,
    /// When the log may next be told of removed groups and meters.
    report_removed_at: Duration,
}

/// Why some objects have to wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    /// This node is a party of a migration.
    pub(super) is_moving: bool,
    /// The switch may lack its rules.
    pub(super) awaits_rules: bool,
}

impl<O: Io> Sender for Sending<'_, O> {
    fn send(&mut self, message: &Message) -> Option<Xid> {
        self.lets(message).then(|| self.out.send(message))
    }
}

impl Tables {
    pub(super) fn new(version: Version, settings: &Settings) -> Self {
        let may_meter = settings.may_meter && !settings.has_guest && version >= Version::V1_3;
        Self {
            reconciler: Reconciler::new(version, settings.table),
            table: settings.table,
            overload: may_meter.then(Overload::default),
            reported: Report::default(),
            has_foreign_rules: false,
            has_news: false,
            report_removed_at: Duration::ZERO,
        }
    }

    pub(super) fn reconciler(&self) -> &Reconciler {
        &self.reconciler
    }

    #[inline]
    pub(super) fn target(&self) -> &Arc<Target> {
        self.reconciler.target()
    }

    #[inline]
    pub(super) fn setup(&self) -> &Setup {
        &self.target().setup
    }

    /// Returns the pipeline to its producer.
    pub(super) fn pipeline(&mut self) -> &mut Pipeline {
        self.reconciler.pipeline_mut()
    }

    /// Returns the state of each declared object. `has_vlans` is whether this node can enforce the VLANs of ports.
    pub(super) fn states(&self, view: &View, has_vlans: bool) -> Vec<Status> {
        let mut states = self.reconciler.states();
        // Withdrawn objects have no names.
        states.retain(|status| !status.name.is_empty());
        let ports = states.iter_mut().filter(|status| status.kind == Kind::Port);
        for status in ports {
            let Some(port) = self.setup().port_names.find(&status.name) else { continue };
            if view.ports.get(port).is_none() {
                status.state = State::NoPort(port.to_string());
            } else if view.topology.is_cable(view.dpid, port) {
                status.state = State::OnLink;
            } else if !has_vlans {
                status.state = State::Unsupported;
            }
        }
        states
    }

    /// Returns whether nothing needs a tick before a rest would end.
    pub(super) fn is_calm(&self, now: Duration) -> bool {
        self.reconciler.is_owner()
            && self.reconciler.is_idle_at(now + REST)
            && self.overload.as_ref().is_none_or(Overload::is_calm)
    }

    /// Takes in what is declared. A standby does so too, so that a hand-over never waits for thousands of flows to be read.
    pub(super) fn follow_log(&mut self, cx: &mut Cx<'_, impl Io>) {
        self.reconciler.declare(&cx.out.declared(), cx.out.now());
        if cx.view.log.owner != Some(cx.out.me()) {
            self.reconciler.stand_by();
        }
    }

    /// Takes in a message of the switch; returns whether it concerns the reconciler.
    pub(super) fn handle(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        self.reconciler.handle(xid, message, now)
    }

    #[inline]
    pub(super) fn note_answer(&mut self) {
        self.has_news = true;
    }

    /// Returns whether packet-ins may have changed the pipeline since the last call.
    #[inline]
    pub(super) fn take_news(&mut self) -> bool {
        std::mem::take(&mut self.has_news) && self.setup().is_switched()
    }

    /// Decides whether the overload meter changes; called with every tick outside of hand-overs.
    pub(super) fn watch_load(&mut self, out: &mut impl Io, times: Option<&mut Shedding>) {
        // The pipeline has a meter of its own.
        let has_miss = !self.setup().is_switched();
        let Some((overload, times)) = self.overload.as_mut().zip(times) else { return };
        let Excess { shed, per_second } = out.excess();
        let (ceiling, meter) = (per_second.filter(|_| has_miss), self.reconciler.report().meter);
        if let Some(change) = overload.look(times, shed, ceiling, meter) {
            out.report(SeatEvent::MeterChanged(change));
            self.reconciler.change_meter(change);
        }
    }

    /// Asks what the overload meter has dropped, if the switch has one.
    pub(super) fn read_meter(&self, cx: &mut Cx<'_, impl Io>) {
        if self.overload.is_some() && self.reconciler.report().meter.rate.is_some() {
            let body = MultipartRequestBody::Meter(tables::layout::meters::OVERLOAD);
            cx.request(Request::Meter, &Message::MultipartRequest(MultipartRequest::new(body)));
        }
    }

    pub(super) fn handle_meter(&mut self, out: &mut impl Io, meters: &[MeterStats]) {
        let band = meters.first().and_then(|meter| meter.band_stats.first());
        if let Some((overload, band)) = self.overload.as_mut().zip(band)
            // All ones mean that the switch does not count (OpenFlow 1.3.5 §5.8).
            && band.packet_count != u64::MAX
            && let dropped @ 1.. = overload.count(band.packet_count)
        {
            out.report(SeatEvent::MeterDropped(dropped));
        }
    }

    /// Sends what is due. This node must answer for the switch.
    pub(super) fn advance(&mut self, cx: &mut Cx<'_, impl Io>, waits: Waits) {
        let (now, setup) = (cx.out.now(), self.setup());
        let needs = Needs {
            has_miss: !cx.exit.has_guest && !setup.is_switched(),
            may_meter: self.overload.is_some(),
            pipeline: match (setup.has_pipeline, setup.is_open_vswitch) {
                (true, _) => PipelineUse::Keep,
                (false, true) => PipelineUse::Remove,
                (false, false) => PipelineUse::Absent,
            },
            is_moving: waits.is_moving,
            awaits_rules: waits.awaits_rules,
            slowness: cx.view.log.slowness(),
        };
        self.reconciler.treat(setup.leftovers);
        self.reconciler.need(needs);
        if !self.reconciler.is_owner() {
            self.reconciler.owned(now);
        }
        self.reconciler.tick(now, &mut cx.sending(Right::Owner));
        for op in Op::expire(cx.view.dpid, self.reconciler.take_expired(now)) {
            cx.out.propose(op);
        }
        self.report_removed(cx);
        let in_pipeline =
            self.setup().finds_foreign_rules(cx.view.dpid, self.reconciler.pipeline());
        self.report_foreign_rules(cx.out, in_pipeline || self.reconciler.has_foreign_rules());
        self.report(cx.out);
    }

    /// Deletes flows that nobody declared; returns whether all of it was sent.
    pub(super) fn delete(cx: &mut Cx<'_, impl Io>, flows: &[FlowMod]) -> bool {
        let mut sender = cx.sending(Right::Owner);
        // Whoever asks after the barrier sees what has become of them.
        let mut all = flows.iter().cloned().map(Message::FlowMod).chain([Message::BarrierRequest]);
        all.all(|message| sender.send(&message).is_some())
    }

    /// Has the log forget the withdrawn groups and meters, once the switch has none of them.
    fn report_removed(&mut self, cx: &mut Cx<'_, impl Io>) {
        let (target, now) = (self.target(), cx.out.now());
        // They have no names, so they come first.
        let first = [
            target.groups.first().map(|group| group.claim),
            target.meters.first().map(|meter| meter.claim),
        ];
        if first.contains(&Some(Claim::Retired))
            && now >= self.report_removed_at
            && self.reconciler.has_no_leftovers()
        {
            cx.out.propose(Op::Removed { dpid: cx.view.dpid, revision: target.revision });
            self.report_removed_at = now + REST;
        }
    }

    /// Begins anew at a switch that may have lost everything.
    pub(super) fn refill(&mut self, now: Duration) {
        self.reconciler.refill(now);
    }

    /// Stops, because this node does not answer for the switch at the moment.
    pub(super) fn pause(&mut self, out: &mut impl Io) {
        self.reconciler.disowned();
        self.report_foreign_rules(out, false);
        self.overload.iter_mut().for_each(Overload::pause);
        self.report(out);
    }

    /// Stops, and forgets all that is known of the switch.
    pub(super) fn forget(&mut self, out: &mut impl Io) {
        self.reconciler.forget();
        self.pause(out);
    }

    fn report_foreign_rules(&mut self, out: &mut impl Io, has_some: bool) {
        if std::mem::replace(&mut self.has_foreign_rules, has_some) != has_some {
            out.report(SeatEvent::ForeignRules(has_some));
        }
    }

    fn report(&mut self, out: &mut impl Io) {
        let now = self.reconciler.report();
        let before = std::mem::replace(&mut self.reported, now);
        if now.miss_repairs != before.miss_repairs {
            out.report(SeatEvent::MissFlowPut);
        }
        if now.miss_refusal != before.miss_refusal {
            let taken = now.miss_refusal.map_or(Ok(()), |code| Err((self.table, code)));
            out.report(SeatEvent::MissFlow(taken));
        }
        if now.meter.rate.is_some() != before.meter.rate.is_some() {
            out.report(SeatEvent::Metered(now.meter.rate.is_some()));
        }
        if now.has_removed_pipeline && !before.has_removed_pipeline {
            out.tell_cluster(AppEvent::Switching(false));
        }
    }
}
