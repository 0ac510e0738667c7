//! The stages of access rules.
//!
//! **A list is replaced at once.** Its flows match a number that stands for the list, and the one flow of `Select` sets that number. The
//! new flows are installed beside the old ones, then `Select` changes, then the old ones go.
//!
//! **Fragments.** The first fragment of a datagram is judged like the whole. Later ones have no ports: they match the allows that may
//! have passed their first, and no deny that needs ports. A receiver can do nothing with them unless the first has passed.
//! Those that may belong to a stateful rule are tracked, because a connection is recorded only from a whole datagram.
//!
//! **Connections.** Every packet in the direction of the first is judged by the rules, and a stateful rule writes its mark into the
//! connection. Replies pass while a rule with that mark is in force, so a new deny ends the connections that it concerns.

use super::registers::{self, ARGUMENT, Flag, LIST, load, set_flag, set_vlan};
use super::{Flows, Layout, Section, Stage, nicira, resubmit};
use crate::declared::{RULES_PRIORITY, Setup};
use crate::packet::ethernet::{EXPERIMENTAL, IPV4, IPV6, LLDP};
use crate::packet::ip::{SCTP, TCP, UDP, ethertype, in_network};
use crate::policy::cube::Cube;
use crate::policy::rules::parse::port_fields;
use crate::policy::rules::selector::{FRAGMENT, LATER, Variant, control_packets};
use crate::policy::rules::{ParsedList, ParsedRule, Verdict, digest};
use crate::{GATEWAY_MAC, Vlans};
use openflow::nicira::{Conntrack, CtFlags, CtZone, Subfield};
use openflow::{Action, Dpid, MacAddr, NiciraAction, PortNo, TableId, key, nxm};
use std::collections::BTreeSet;
use tables::layout::{Span, zones};

/// The priority of the first rule. Each rule has two: packets that are tracked take the higher.
const FIRST: u16 = 60_000;
const REPLIES: u16 = FIRST + 1;
/// A link-local address (IEEE 802.1Q §8.6.3).
const NOBODY: MacAddr = MacAddr([1, 0x80, 0xc2, 0, 0, 0xf]);
/// Bits of `ct_state`.
const RELATED: u32 = 1 << 2;
const REPLY: u32 = 1 << 3;
const INVALID: u32 = 1 << 4;
const TRACKED: u32 = 1 << 5;

/// Returns the index of the rule whose flows have this priority in [`Stage::Rules`].
pub fn rule_at(priority: u16) -> Option<usize> {
    FIRST.checked_sub(priority).filter(|_| priority > 0).map(|below| usize::from(below / 2))
}

/// Writes the flows of one list.
struct Compiler<'a> {
    at: Layout,
    setup: &'a Setup,
    /// The packets for which this list is in force.
    in_force: Cube,
    is_stateful: bool,
    /// The priority, the mark and the packets of each part of a stateful rule.
    tracked: Vec<(u16, u32, Cube)>,
    conjunctions: u32,
    flows: Flows,
}

/// Returns the rules of a switch, and the flows that lead to them.
pub(crate) fn compile(at: Layout, setup: &Setup, dpid: Dpid) -> Section {
    let mut flows = Flows::default();
    // Release 0.2 declared this flow with the rules. It stays when they go, or forwarding would stop.
    let has_list = setup.policy.list_of(dpid).is_some();
    if has_list && at.own != TableId(0) && !setup.flows.misses.contains(&TableId(0)) {
        flows.add(at.flow(Stage::Entry, 0, &Cube::any(), [resubmit(at.own)]));
    }
    let Some(list) = setup.policy.rules_of(dpid) else { return flows.finish() };
    let ports: Vec<_> =
        list.rules.iter().map(|rule| rule.selector.ports_at(&*setup.port_names)).collect();
    let number = digest(&(list.digest, &ports, at.own)) as u32;
    let (in_force, is_stateful) = (Cube::any().with(LIST, number), list.is_stateful());
    let stateful =
        list.rules.iter().zip(0..).filter(|(rule, _)| rule.verdict == Verdict::AllowStateful);
    let tracked = stateful.flat_map(|(rule, index)| {
        let all = rule.selector.variants.iter().flat_map(|it| parts(it, rule.verdict));
        all.map(move |part| (FIRST - 2 * index, rule.mark, by_register(part.base)))
    });
    let mut compiler = Compiler {
        at,
        setup,
        in_force,
        is_stateful,
        tracked: tracked.collect(),
        conjunctions: 0,
        flows,
    };
    compiler.add_replies(list);
    for ((rule, ports), index) in list.rules.iter().zip(ports).zip(0..) {
        compiler.add_rule(rule, ports.as_deref(), FIRST - 2 * index);
    }
    let pass = compiler.pass(TableId(0));
    let Compiler { mut flows, in_force, .. } = compiler;
    flows.add(at.flow(Stage::Rules, 0, &in_force, pass));
    flows.add(at.flow(
        Stage::Select,
        0,
        &Cube::any(),
        [Action::set_field(LIST, number), at.run(Stage::Rules)],
    ));
    let unchecked = Cube::any().with_flag(Flag::Checked, false);
    let stages = [Stage::Vlan, Stage::Mark, Stage::Track].map(|stage| at.run(stage));
    flows.add(at.flow(
        Stage::Entry,
        RULES_PRIORITY,
        &unchecked,
        [set_flag(Flag::Checked, true)].into_iter().chain(stages),
    ));
    flows.finish()
}

impl Compiler<'_> {
    fn pass(&self, to: TableId) -> Vec<Action> {
        let untrack = self.is_stateful.then(|| nicira(NiciraAction::CtClear));
        untrack.into_iter().chain([resubmit(to)]).collect()
    }

    fn add_replies(&mut self, list: &ParsedList) {
        let marks: BTreeSet<u32> =
            list.rules.iter().map(|rule| rule.mark).filter(|it| *it != 0).collect();
        for (mark, kind) in marks.into_iter().flat_map(|mark| [(mark, REPLY), (mark, RELATED)]) {
            let fields = self.in_force.clone().with(nxm::CT_MARK, mark);
            let fields =
                fields.with_masked(nxm::CT_STATE, TRACKED | kind, TRACKED | kind | INVALID);
            self.flows.add(self.at.flow(Stage::Rules, REPLIES, &fields, self.pass(TableId(0))));
        }
    }

    fn add_rule(&mut self, rule: &ParsedRule, ports: Option<&[PortNo]>, priority: u16) {
        let mut common = self.in_force.clone();
        if rule.selector.spares_control {
            common = common.with_flag(Flag::Control, false);
        }
        if !rule.verdict.allows() && ports.is_none() {
            common = common.with_flag(Flag::Trusted, false);
        }
        let ports =
            ports.map(|it| it.iter().map(|port| Cube::any().with(key::IN_PORT, *port)).collect());
        let mut variants = BTreeSet::new();
        for Variant { base, lists } in
            rule.selector.variants.iter().flat_map(|it| parts(it, rule.verdict))
        {
            let lists = lists.iter().map(|list| list.iter().cloned().map(by_register).collect());
            variants
                .extend(Variant::new(by_register(base).and(&common), lists.chain(ports.clone())));
        }
        for variant in variants {
            let mark = Some(rule.mark)
                .filter(|mark| *mark != 0 && is_ip(&variant))
                .or_else(|| self.mark_of_first(rule, &variant, priority));
            // An allow skips users' flows in table 0 if Baton has another table, as it did in release 0.2.
            let pass = if rule.verdict.allows() { self.pass(self.setup.table) } else { Vec::new() };
            self.add_variant(
                &variant,
                priority - u16::from(mark.is_none()),
                mark.map(commit).into_iter().chain(pass).collect(),
            );
        }
    }

    /// Returns the mark of a stateful rule after this one that may have passed the first of these later fragments.
    fn mark_of_first(&self, rule: &ParsedRule, variant: &Variant, priority: u16) -> Option<u32> {
        variant
            .base
            .get(nxm::IP_FRAG.id())
            .filter(|it| rule.verdict.allows() && it.value as u8 & LATER != 0)?;
        let mut after = self.tracked.iter().filter(|(of_rule, ..)| *of_rule < priority);
        after.find(|(.., packets)| packets.overlaps(&variant.base)).map(|(_, mark, _)| *mark)
    }

    /// Adds a flow for each combination of the lists, or a conjunctive match if that takes fewer.
    fn add_variant(&mut self, variant: &Variant, priority: u16, actions: Vec<Action>) {
        let Variant { base, lists } = variant;
        if variant.count() <= lists.iter().map(Vec::len).sum::<usize>() + 1 {
            for cube in variant.cubes() {
                self.flows.add(self.at.flow(Stage::Rules, priority, &cube, actions.clone()));
            }
            return;
        }
        self.conjunctions += 1;
        let (id, n_clauses) = (self.conjunctions, lists.len() as u8);
        for (list, clause) in lists.iter().zip(0..) {
            let action = nicira(NiciraAction::Conjunction { clause, n_clauses, id });
            for cube in list {
                self.flows.add(self.at.flow(
                    Stage::Rules,
                    priority,
                    &base.clone().and(cube),
                    [action.clone()],
                ));
            }
        }
        self.flows.add(self.at.flow(
            Stage::Rules,
            priority,
            &base.clone().with(nxm::CONJ_ID, id),
            actions,
        ));
    }
}

/// Returns the parts of a variant that need flows of their own: each family of a stateful rule, and later fragments.
fn parts(variant: &Variant, verdict: Verdict) -> Vec<Variant> {
    let mut parts = match variant.split_fragments() {
        Some([first, later]) => {
            [first].into_iter().chain(verdict.allows().then_some(later)).collect()
        }
        None => vec![variant.clone()],
    };
    if verdict == Verdict::AllowStateful && variant.ethertype().is_none() {
        let of = |family| Variant {
            base: variant.base.clone().with(key::ETH_TYPE, family),
            ..variant.clone()
        };
        parts.extend([IPV4, IPV6].map(of));
    }
    parts
}

/// Returns the action that records a packet's connection.
///
/// Open vSwitch in user space keeps each fragment that it tracks until it has the others, and gives out those that stay alone with some
/// other packet. So it gets a copy, with a receiver that no bridge forwards to.
fn commit(mark: u32) -> Action {
    let commit = track(CtFlags::COMMIT, None, vec![Action::set_field(nxm::CT_MARK, mark)]);
    nicira(NiciraAction::Clone(vec![Action::set_field(key::ETH_DST, NOBODY), commit]))
}

fn is_ip(variant: &Variant) -> bool {
    matches!(variant.ethertype(), Some(IPV4 | IPV6))
}

/// Moves a condition on the VLAN from the frame's tag to the register, which has it for access ports too.
fn by_register(cube: Cube) -> Cube {
    let Some(vlan) = cube.get(key::VLAN_VID.id()) else { return cube };
    let cube = cube
        .without(&[key::VLAN_VID.id()])
        .with_state(vlan.value as u16, vlan.mask as u16 & 0x1fff);
    match cube.get(key::VLAN_PCP.id()) {
        Some(_) => cube.with_masked(key::VLAN_VID, key::VLAN_PRESENT, key::VLAN_PRESENT),
        None => cube,
    }
}

fn track(flags: CtFlags, table: Option<TableId>, actions: Vec<Action>) -> Action {
    let zone = CtZone::Field(Subfield::of(ARGUMENT, 0, 16));
    nicira(NiciraAction::Ct(Conntrack { flags, zone, table, alg: 0, actions }))
}

/// Returns the stages that prepare a frame for the rules. `cables` has each port with a cable, and the switch at its other end.
pub(crate) fn prepare(
    at: Layout,
    setup: &Setup,
    dpid: Dpid,
    vlans: &Vlans,
    cables: &[(PortNo, Dpid)],
) -> Section {
    let mut flows = Flows::default();
    let Some(list) = setup.policy.rules_of(dpid) else { return flows.finish() };
    let from = |port| Cube::any().with(key::IN_PORT, port);
    let untagged = |cube: Cube| cube.with_masked(key::VLAN_VID, 0, 0xfff);
    flows.add(at.flow(Stage::Vlan, 0, &Cube::any(), [registers::vlan_from_tag()]));
    flows.add(at.flow(Stage::Vlan, 1, &untagged(Cube::any()), [set_vlan(0)]));
    for port in vlans.ports().filter(|port| cables.iter().all(|(cable, _)| cable != port)) {
        if let Some(vlan) = vlans.enter(port, None) {
            flows.add(at.flow(Stage::Vlan, 2, &untagged(from(port)), [set_vlan(vlan)]));
        }
    }
    // Switches after the gateway judge a routed packet by the VLAN that it came from.
    let routing = &setup.policy.routing;
    let routed = Cube::any().with(key::ETH_SRC, GATEWAY_MAC);
    let behind =
        routing.routes.iter().filter_map(|it| Some((it.to, routing.gateway_of(it.via)?.vlan)));
    for (network, vlan) in routing.gateways.iter().map(|it| (it.address, it.vlan)).chain(behind) {
        let [source, _] = in_network(network);
        let fields =
            routed.clone().with(key::ETH_TYPE, ethertype(network.addr())).with_field(&source);
        flows.add(at.flow(
            Stage::Vlan,
            3 + u16::from(network.prefix_len()),
            &fields,
            [set_vlan(vlan)],
        ));
    }
    for packets in control_packets() {
        flows.add(at.flow(Stage::Mark, 1, &packets, [set_flag(Flag::Control, true)]));
    }
    // A switch in transit may see one direction of a connection only, and a routed packet has lost its sender's Ethernet address.
    let trusted = if list.is_stateful() {
        Some(Cube::any())
    } else {
        routing.gateways.first().map(|_| routed)
    };
    for (port, _) in cables.iter().filter(|(_, peer)| setup.policy.trusts(dpid, *peer)) {
        if let Some(frames) = &trusted {
            flows.add(at.flow(
                Stage::Mark,
                0,
                &from(*port).and(frames),
                [set_flag(Flag::Trusted, true)],
            ));
        }
    }
    add_tracking(at, setup, list.is_stateful().then_some(dpid), &mut flows);
    flows.finish()
}

/// Adds [`Stage::Track`]; connections are tracked if `tracker` names the switch.
fn add_tracking(at: Layout, setup: &Setup, tracker: Option<Dpid>, flows: &mut Flows) {
    let of = |ethertype| Cube::any().with(key::ETH_TYPE, ethertype);
    for discovery in [LLDP, EXPERIMENTAL] {
        flows.add(at.flow(Stage::Track, 9, &of(discovery), [resubmit(TableId(0))]));
    }
    for (family, protocol) in
        [IPV4, IPV6].into_iter().flat_map(|it| [TCP, UDP, SCTP].map(|next| (it, next)))
    {
        // A first fragment that is too short for its ports would pass every deny of a port (RFC 1858).
        let first = of(family).with(key::IP_PROTO, protocol).with_masked(
            nxm::IP_FRAG,
            FRAGMENT,
            FRAGMENT | LATER,
        );
        let no_ports = port_fields(&first)
            .into_iter()
            .flatten()
            .fold(first.clone(), |it, port| it.with(port, 0));
        flows.add(at.flow(Stage::Track, 9, &no_ports, []));
    }
    flows.add(at.flow(Stage::Track, 0, &Cube::any(), [at.run(Stage::Select)]));
    let Some(Dpid(dpid)) = tracker else { return };
    // The bridges of one Open vSwitch share their connections, so a zone stands for a switch and a VLAN. Routed VLANs share one.
    let zone = |span: Span<u16>| vec![Action::set_field(ARGUMENT, span.pick(dpid).into())];
    let high = Span { first: zones::VLANS.first >> 12, last: zones::VLANS.last >> 12 }.pick(dpid);
    let routed: BTreeSet<u16> = setup.policy.routing.gateways.iter().map(|it| it.vlan).collect();
    let by_vlan =
        vec![registers::argument_from_vlan(), load(Subfield::of(ARGUMENT, 12, 4), high.into())];
    let routed = routed.into_iter().map(|vlan| (3, Cube::any().in_vlan(vlan), zone(zones::ROUTED)));
    let others = [(2, Cube::any().in_vlan(0), zone(zones::UNTAGGED)), (1, Cube::any(), by_vlan)];
    for (priority, frames, mut actions) in routed.chain(others) {
        actions.push(track(CtFlags::empty(), Some(at.table(Stage::Select)), Vec::new()));
        for family in [IPV4, IPV6] {
            let fields = of(family).and(&frames).with_flag(Flag::Control, false);
            flows.add(at.flow(Stage::Track, priority, &fields, actions.clone()));
        }
    }
}
