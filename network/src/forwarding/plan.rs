//! Plans the [pipeline](crate::pipeline) of a switch from its policy, its ports, its hosts and the topology. The reconciler installs it.
//!
//! Each section is compiled again when one of its inputs has changed. A new owner first reads the pipeline that is there. Without a
//! hand-over, it takes the open ports, the hosts and the members of groups from it: the switch may have forwarded for hours without a controller.

use super::Forwarding;
use super::flows::delete_flows;
use super::probes::HOLD_DOWN;
use super::sections::Sections;
use crate::time::Time;
use serde::{Deserialize, Serialize};

use crate::declared::Setup;
use crate::discovery::topology::Losses;
use crate::hosts::table::{Host, RENEW_EVERY_S};
use crate::pipeline::found::Found;
use crate::pipeline::hosts::{Local, Needs};
use crate::pipeline::ports::Role;
use crate::pipeline::registers::is_checked;
use crate::pipeline::services::Switch;
use crate::pipeline::tracking::{self, Around};
use crate::pipeline::{
    Layout, METERS, Stage, Tallies, floods, hosts, ports, probes, routes, rules,
};
use crate::policy::rules::digest;
use crate::{AppEvent, Context, Out, PortEntry, Station};
use openflow::{
    Dpid, ErrorCode, FlowStats, Match, Message, MeterMod, PacketIn, PortNo, SwitchConfig, TableId,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tables::Owner;

/// The pipeline of one switch, during one term of its owner.
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    /// What the switch's flows imply, until all have been read.
    found: Found,
    has_read: bool,
    has_meters: bool,
    /// Whether the switch has confirmed the last plan, as far as it took it.
    is_done: bool,
    /// The revision of the setup that it follows, and of the last one that was planned.
    setup: Option<u64>,
    planned: Option<u64>,
    is_switched: bool,
    has_rules: bool,
    judges_fragments: bool,
    /// The revision of the setup under which the switch was last found with another cluster's rules.
    kept: Option<u64>,
    /// The revision of the setup whose rules the switch has confirmed, and since when it has had rules.
    confirmed: Option<(u64, Duration)>,

    reported: Option<(Stage, ErrorCode)>,
    sections: Sections,
    /// The layout of the last plan, and the tables in which the switch has reported each stage since.
    layout: Option<Layout>,
    tables: BTreeSet<(Stage, TableId)>,
    /// The losses of links that its paths avoid, if it has paths.
    avoided: Option<Losses>,
    /// The switches with backends or routers to which it has no path, and a digest of what they follow from.
    cut_off: (u64, BTreeSet<Dpid>),
    /// A digest of the setup without the entries of services, and what follows from the setup.
    base: u64,
    needs: Needs,
    rates: Vec<MeterMod>,
    /// Whether a change may wait for a plan, and the earliest time of the next one.
    is_due: bool,
    not_before: Duration,
    /// The hosts at other switches that have flows, and until when those stay that the directory does not know.
    remote: BTreeMap<Station, Dpid>,
    keeps_until: Duration,
}

/// Until when each new host is new, each sender counts as moved, and each port waits.
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(super) struct Waits {
    new_hosts: BTreeMap<Station, Time>,
    moved: BTreeMap<Station, Time>,
    unprobed: BTreeMap<PortNo, Time>,
}

/// How long other switches may take to learn a host.
const NEW_FOR: Duration = Duration::from_millis(400);
/// How long the controller floods after a sender has moved.
const GUARD_FOR: Duration = Duration::from_secs(1);
/// How long the owners of other switches may take to report their hosts.
const KEEP_FOR: Duration = Duration::from_secs(10);
/// A packet-in may be this much older than the barrier that it follows.
const IN_FLIGHT: Duration = Duration::from_secs(1);
/// Senders that count as moved at once.
const MAX_MOVED: usize = 10_000;
/// The pause after a plan for each flow that it compiled, beyond a number that costs little.
const PAUSE_PER_FLOW: Duration = Duration::from_micros(50);
const FEW_FLOWS: usize = 500;
/// `OFPC_FRAG_NX_MATCH`: the first fragment of a datagram shows its ports.
const FRAGMENTS_SHOW_PORTS: u16 = 3;

impl Pipeline {
    #[inline]
    pub(super) fn is_switched(&self) -> bool {
        self.is_switched
    }

    #[inline]
    pub(super) fn tracks(&self) -> bool {
        self.needs.places
    }

    #[inline]
    pub(super) fn follows(&self, setup: &Setup) -> bool {
        self.setup == Some(setup.revision)
    }

    /// Returns whether the switch has a pipeline, as far as it takes one.
    pub(super) fn is_in_place(&self) -> bool {
        self.confirmed.is_some() || self.kept.is_some() || self.reported.is_some()
    }

    pub(super) fn layout(&self, cx: &Context<'_>) -> Layout {
        Layout::new(cx.setup, self.has_meters)
    }

    /// Forgets what the switch has: it may have restarted.
    pub(super) fn forget_switch(&mut self) {
        (self.is_done, self.kept) = (false, None);
        (self.setup, self.confirmed, self.judges_fragments) = (None, None, false);
    }

    /// Follows what the switch has; `flows` are some that it has just reported.
    pub(super) fn observe(&mut self, installed: &tables::Pipeline, flows: &[FlowStats]) {
        if !self.has_read {
            flows.iter().for_each(|flow| self.found.learn(flow));
        }
        self.tables
            .extend(flows.iter().filter_map(|flow| Some((Stage::of(flow.cookie)?, flow.table_id))));
        (self.is_done, self.has_meters) = (installed.is_done(), installed.has_meters());
        self.confirmed.take_if(|_| installed.is_in_doubt());
    }

    /// Returns whether the switch has confirmed the rules of this setup.
    pub(super) fn has_rules_of(&self, setup: &Setup) -> bool {
        self.confirmed.is_some_and(|(revision, _)| revision == setup.revision)
    }

    /// Returns whether a packet-in has missed the rules, because they were not at the switch yet.
    #[inline(always)]
    pub(super) fn is_unchecked(&self, packet: &PacketIn, now: Duration) -> bool {
        self.has_rules
            && self.confirmed.is_none_or(|(_, since)| now < since + IN_FLIGHT)
            && Owner::of(packet.cookie).is_baton()
            && !is_checked(&packet.fields)
    }

    pub(super) fn is_due(&self) -> bool {
        self.is_due
    }
}

impl Waits {
    pub(super) fn is_empty(&self) -> bool {
        self.new_hosts.is_empty() && self.moved.is_empty() && self.unprobed.is_empty()
    }

    pub(super) fn note_new(&mut self, cx: &Context<'_>, station: Station, now: Time) {
        if cx.topology.has_spares() {
            self.new_hosts.insert(station, now + NEW_FOR);
        }
    }

    pub(super) fn note_move(&mut self, station: Station, now: Time) {
        if self.moved.len() < MAX_MOVED {
            self.moved.insert(station, now + GUARD_FOR);
        }
    }

    pub(super) fn has_moved(&self, station: Station, now: Time) -> bool {
        self.moved.get(&station).is_some_and(|until| now < *until)
    }

    pub(super) fn is_unprobed(&self, port: PortNo) -> bool {
        self.unprobed.contains_key(&port)
    }

    fn expire(&mut self, now: Time) {
        self.new_hosts.retain(|_, until| now < *until);
        self.moved.retain(|_, until| now < *until);
        self.unprobed.retain(|_, until| now < *until);
    }
}

impl Forwarding {
    /// Adopts a new setup.
    pub(super) fn follow_setup(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.follow_logical_ports(cx, out);
        let (setup, pipeline) = (cx.setup, &mut self.pipeline);
        let base = digest(&(
            setup.policy.revision,
            setup.is_switched(),
            &setup.port_names,
            &setup.flows.misses,
        ));
        if std::mem::replace(&mut pipeline.base, base) != base {
            pipeline.rates = rules::rates(setup, cx.dpid).into_values().collect();
            pipeline.rates.extend(Tallies::of(&setup.policy, cx.dpid).and_then(|it| it.meter()));
        }
        pipeline.needs =
            Needs { places: setup.tracks(cx.dpid), senders: setup.entries.hops().next().is_some() };
        pipeline.setup = Some(setup.revision);
        pipeline.is_switched = setup.is_switched();
        self.known.flows.are_gone &= setup.is_switched();
        let has_rules = setup.policy.list_of(cx.dpid).is_some_and(|it| !it.list.is_empty());
        if !std::mem::replace(&mut pipeline.has_rules, has_rules && setup.has_pipeline) {
            pipeline.confirmed = None;
        }
        pipeline.kept.take_if(|_| setup.policy.list_of(cx.dpid).is_some());
        let has_any = has_rules || setup.flows.has_rules || pipeline.kept.is_some();
        pipeline.judge_fragments(setup.is_open_vswitch && has_any, out);
    }

    /// Gives the reconciler a new plan, unless it is busy with an earlier one.
    pub(super) fn plan_pipeline(
        &mut self,
        cx: &Context<'_>,
        installed: &mut tables::Pipeline,
        out: &mut dyn Out,
    ) {
        self.pipeline.is_due = self.repair_paths(cx, installed)
            || !installed.is_idle(self.now)
            || self.now < self.pipeline.not_before;
        if self.pipeline.is_due {
            return;
        }
        self.known.waits.expire(self.time);
        if cx.setup.finds_foreign_rules(cx.dpid, installed) {
            return self.pipeline.keep_foreign(cx, out);
        }
        if !std::mem::replace(&mut self.pipeline.has_read, true) {
            let mut found = std::mem::take(&mut self.pipeline.found);
            let has_flows = self.pipeline.is_switched && !found.open.is_empty();
            if has_flows {
                self.pipeline.remote = std::mem::take(&mut found.remote);
                self.pipeline.keeps_until = self.now + KEEP_FOR;
            }
            if !std::mem::replace(&mut self.known.hold_down.has_adopted, true) && has_flows {
                self.adopt(cx, found, out);
            }
        }
        self.confirm_plan(cx, installed, out);
        let mut all = std::mem::take(&mut self.pipeline.sections);
        self.add_sections(cx, &mut all, installed);
        let ((sections, compiled), pipeline) = (all.finish(), &mut self.pipeline);
        pipeline.sections = all;
        pipeline.not_before = self.now + PAUSE_PER_FLOW * compiled.saturating_sub(FEW_FLOWS) as u32;
        pipeline.planned = Some(cx.setup.revision);
        pipeline.avoided = pipeline.is_switched.then(|| cx.topology.losses());
        if pipeline.takes_other_tables(cx) {
            installed.expect_move();
        }
        installed.install(sections, &METERS);
        self.confirm_plan(cx, installed, out);
    }

    /// Replaces the paths after the loss of a link, without a wait for other flows; returns whether any has changed.
    fn repair_paths(&mut self, cx: &Context<'_>, installed: &mut tables::Pipeline) -> bool {
        let (pipeline, losses) = (&mut self.pipeline, cx.topology.losses());
        let is_due =
            pipeline.avoided.is_some_and(|avoided| avoided != losses) && installed.takes_repairs();
        let Some(at) = pipeline.layout.filter(|_| is_due) else { return false };
        pipeline.avoided = Some(losses);
        pipeline.sections.repair_paths(
            (at, cx.topology.digest()),
            hosts::paths(at, cx.dpid, self.paths.routes()),
            installed,
        )
    }

    /// Reports whether the switch forwards by itself, once that is certain.
    pub(super) fn report_switching(&self, out: &mut dyn Out) {
        if self.pipeline.is_done && self.pipeline.planned == self.pipeline.setup {
            out.tell(AppEvent::Switching(self.pipeline.is_switched));
        }
    }

    /// Does what follows once the switch has taken the last plan.
    fn confirm_plan(&mut self, cx: &Context<'_>, installed: &tables::Pipeline, out: &mut dyn Out) {
        let pipeline = &mut self.pipeline;
        pipeline.is_done = installed.is_done();
        let Some(revision) =
            pipeline.planned.filter(|it| pipeline.is_done && Some(*it) == pipeline.setup)
        else {
            return;
        };
        if !installed.lacks_rules() {
            pipeline.confirmed =
                Some((revision, pipeline.confirmed.map_or(self.now, |(_, since)| since)));
        }
        self.known.spares.report(cx, self.time, out);
        let refusal = installed.refusal();
        if std::mem::replace(&mut pipeline.reported, refusal) != refusal {
            out.tell(AppEvent::Refused(refusal));
        }
        if pipeline.is_switched && !std::mem::replace(&mut self.known.flows.are_gone, true) {
            delete_flows(Match::any(), PortNo::ANY, out);
            self.known.flows.stale_until = Time::default();
            self.report_switching(out);
        }
    }

    /// Takes over the state that the switch's flows imply.
    fn adopt(&mut self, cx: &Context<'_>, mut found: Found, out: &mut dyn Out) {
        let now = self.time;
        // A link that the cluster does not know may lead to a switch that still floods by it.
        let is_known = |port| {
            found.open.contains(&port) && (self.view.is_link(port) || !found.links.contains(&port))
        };
        let ports = cx
            .ports
            .up()
            .filter(|(it, since)| !self.is_settled(*since) && !is_known(it.port.port_no));
        self.known.waits.unprobed =
            ports.map(|(entry, _)| (entry.port.port_no, now + HOLD_DOWN)).collect();
        self.known.hold_down.probed = Some(now);
        found.blocked.iter().for_each(|port| self.known.guard.block(*port, now));
        for (station, port) in found.local {
            // The directory is right if it knows the host: it may have gone or moved while the switch had no owner.
            let is_unknown = cx.directory.is_none_or(|directory| !directory.has_record(station));
            if is_unknown
                && cx.ports.up_since(port).is_some()
                && cx.wired_vlans().leave(port, station.vlan).is_some()
            {
                self.hosts.inherit(station, Host::new(port, self.now));
            }
        }
        self.adopt_hosts(cx);
        self.share_hosts(cx, out);
        found.listeners.routers.retain(|port| !found.links.contains(port));
        self.known.snooping.adopt(found.listeners, now);
    }

    /// Adds all sections that the switch should have.
    fn add_sections(
        &mut self,
        cx: &Context<'_>,
        all: &mut Sections,
        installed: &mut tables::Pipeline,
    ) {
        let (now, at, setup, dpid) = (self.now, self.pipeline.layout(cx), cx.setup, cx.dpid);
        self.known.spares.plan(cx, &self.view, self.time);
        let mut roles =
            Vec::from_iter(cx.ports.up().map(|(entry, up_since)| self.role(entry, up_since)));
        let absent =
            self.known.logical.awaiting.iter().filter(|port| cx.ports.up_since(**port).is_none());
        roles.extend(absent.map(|&port| Role {
            port,
            receives: true,
            sends: true,
            learns: true,
            is_edge: true,
            ..Role::default()
        }));
        let (links, vlans, pipeline) =
            (cx.topology.digest(), cx.vlans.digest(), &mut self.pipeline);
        let (snooping, routes, has_paths) =
            (&self.known.snooping, self.paths.routes(), self.view.has_paths);
        let (base, routing, needs) =
            (digest(&(at, pipeline.base)), &setup.policy.routing, pipeline.needs);
        let linked = Vec::from_iter(roles.iter().filter(|role| role.is_link).map(|role| role.port));
        all.add((base, setup.is_upgraded, &linked, &setup.flows.dropped), || {
            probes::compile(at, setup, dpid, &linked)
        });
        let (hosts_revision, waits) =
            (cx.directory.map(crate::Directory::revision), &self.known.waits);
        let of_routes = cx.directory.filter(|_| !routing.gateways.is_empty());
        let of_masks =
            of_routes.zip(setup.policy.rules_of(dpid).filter(|list| !list.named.is_empty()));
        all.add((base, of_masks.and(hosts_revision)), || {
            of_masks
                .map(|(it, list)| tracking::masks(at, routing, &list.named, it))
                .unwrap_or_default()
        });
        let has_middlebox = setup.entries.functions().any(|(_, function)| function.dpid == dpid);
        all.add((base, links, vlans, has_middlebox), || {
            let cables = cx.topology.cables(dpid).map(|(port, (peer, _))| (port, peer)).collect();
            tracking::prepare(
                at,
                setup,
                dpid,
                cx.vlans,
                &Around { cables, reached: routes.reached().collect(), has_paths },
            )
        });
        all.add(base, || rules::compile(at, setup, dpid));
        installed.set_rules(all.rules(base, at, cx));
        installed.set_rates(pipeline.rates.clone());
        if !pipeline.is_switched {
            return;
        }
        let is_guarded = !waits.moved.is_empty() || !self.known.guard.is_calm();
        let unattended: BTreeSet<Dpid> = cx
            .topology
            .unattended()
            .iter()
            .copied()
            .filter(|it| !routes.to(*it).is_empty())
            .collect();
        if !unattended.is_empty() {
            pipeline.keeps_until = now + KEEP_FOR;
        }
        // A switch without a controller learns no host. Those that come meanwhile stay unknown everywhere, so no flood is doubled.
        let (is_frozen, keeps) =
            (!unattended.is_empty() && cx.topology.has_spares(), now < pipeline.keeps_until);
        let age = now.as_secs() / u64::from(RENEW_EVERY_S / 4);
        let known =
            (at, self.hosts.revision(), hosts_revision, &waits.new_hosts, is_frozen, keeps, age);
        all.add((digest(&known), needs), || {
            pipeline.follow_directory(cx, is_frozen, keeps);
            pipeline.remote.retain(|station, _| self.hosts.find(*station).is_none());
            let local = self.hosts.iter().map(|(station, host)| Local {
                station,
                port: host.port,
                is_fresh: host.silence(now).as_secs() < RENEW_EVERY_S.into(),
                is_new: waits.new_hosts.contains_key(&station),
            });
            hosts::compile(at, local, &pipeline.remote, needs)
        });
        all.add_paths((at, links), || hosts::paths(at, dpid, routes));
        let inputs = digest(&(setup.revision, links, of_routes.and(hosts_revision)));
        if pipeline.cut_off.0 != inputs {
            pipeline.cut_off = (inputs, cut_off(cx));
        }
        let cut_off = &pipeline.cut_off.1;
        let mtus = self.known.mtus.proven();
        all.add((base, of_routes.and(hosts_revision), cut_off, &mtus), || {
            of_routes
                .map(|it| routes::compile(at, (dpid, setup), it, cut_off, &mtus))
                .unwrap_or_default()
        });
        let ports = digest(&(&roles, vlans));
        all.add((at, ports, snooping.revision(), is_guarded, needs), || {
            floods::compile(at, &roles, cx.vlans, &snooping.listeners(), is_guarded, needs)
        });
        let switch = Switch {
            at,
            dpid,
            entries: &setup.entries,
            roles: &roles,
            vlans: cx.vlans,
            routes,
            cut_off,
            has_paths,
        };
        all.add_services(switch, routing, cx.directory, [base, digest(&(ports, links))]);
        all.add((base, ports), || ports::compile(at, setup, &roles, cx.vlans));
    }

    fn role(&self, entry: &PortEntry, up_since: Duration) -> Role {
        let (port, view) = (entry.port.port_no, &self.view);
        let is_open = self.is_settled(up_since)
            && !self.known.waits.is_unprobed(port)
            && self.accepts_from(entry);
        let is_awaiting = self.known.logical.awaiting.contains(&port) && self.accepts_from(entry);
        let is_pending = !view.is_link(port) && self.known.probes.has_neighbour(port);
        let is_spare =
            is_pending || view.silent.contains(&port) || self.known.spares.is_joining(port);
        let (is_edge, is_blocked) = (self.is_edge(port), self.known.guard.blocks(port));
        Role {
            port,
            receives: is_open || is_awaiting,
            sends: (is_open || is_awaiting) && entry.sends(),
            floods: is_open && entry.floods() && !is_spare && !is_blocked,
            learns: self.has_hosts(port),
            is_edge,
            is_link: view.is_link(port) || is_pending,
            is_cable: view.is_cable(port),
            is_spare,
            is_blocked,
            bond: self.known.logical.bond_of(port),
            senders: self.senders_at(port),
        }
    }
}

impl Pipeline {
    /// Adopts the layout of a new plan; returns whether the switch has some stage in another table.
    fn takes_other_tables(&mut self, cx: &Context<'_>) -> bool {
        let (at, reported) = (self.layout(cx), std::mem::take(&mut self.tables));
        self.layout.replace(at).is_some_and(|last| last.tables != at.tables)
            || reported.into_iter().any(|(stage, table)| !at.tables.has(stage, table))
    }

    fn judge_fragments(&mut self, judges: bool, out: &mut dyn Out) {
        if std::mem::replace(&mut self.judges_fragments, judges) != judges {
            let flags = if judges { FRAGMENTS_SHOW_PORTS } else { 0 };
            out.send(&Message::SetConfig(SwitchConfig { flags, miss_send_len: u16::MAX }));
        }
    }

    /// Leaves another cluster's pipeline as it is. Its rules depend on its VLANs, gateways and services, so no stage may change.
    fn keep_foreign(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        if self.kept.replace(cx.setup.revision) != Some(cx.setup.revision) {
            self.judge_fragments(true, out);
            // A file with services is refused until every switch has reported this.
            out.tell(AppEvent::Switching(self.is_switched));
        }
    }

    /// Updates the hosts at other switches. While `is_frozen` none is added; while it `keeps`, those stay that the directory lacks.
    fn follow_directory(&mut self, cx: &Context<'_>, is_frozen: bool, keeps: bool) {
        let Some(directory) = cx.directory else { return };
        let elsewhere = directory.iter().filter(|host| host.dpid != cx.dpid);
        let known = elsewhere.filter(|host| !is_frozen || self.remote.contains_key(&host.station));
        let kept =
            self.remote.iter().filter(|(station, _)| keeps && !directory.has_record(**station));
        let kept = kept.map(|(station, home)| (*station, *home));
        self.remote = known.map(|host| (host.station, host.dpid)).chain(kept).collect();
    }
}

/// Returns the switches to which no path leads, or only a suspected one, among those with backends or with routers that share a network.
fn cut_off(cx: &Context<'_>) -> BTreeSet<Dpid> {
    let routers = cx.setup.policy.routing.redundant_routers().into_iter();
    let routers = routers.filter_map(|(vlan, ip)| Some(cx.user_of(vlan, ip)?.dpid));
    let backends = cx.setup.entries.addresses().flat_map(|(_, it)| it.backends.values());
    let backends = backends.filter_map(|it| Some(it.host?.1));
    routers.chain(backends).filter(|dpid| !cx.topology.surely_joins(cx.dpid, *dpid)).collect()
}
