//! The stages of access rules.
//!
//! **A list is replaced at once.** Its flows match a number that stands for the list, and the one flow of `Select` sets that number. The
//! new flows are installed beside the old ones, then `Select` changes, then the old ones go.
//!
//! **Fragments.** The first fragment of a datagram is judged like the whole. Later ones have no ports: they match the allows that may
//! have passed their first, and no deny that needs ports. A receiver can do nothing with them unless the first has passed.
//! Those that may belong to a stateful rule are tracked, because a connection is recorded only from a whole datagram.
//!
//! **Connections.** Every packet in the direction of the first is judged by the rules, and a stateful rule records its
//! connection for the [replies].

use super::registers::{ARGUMENT, Flag, LIST, TREATED_BY, load, set_flag};
use super::tracking::{self, RELATED, REPLY, tracked};
use super::{
    CONTINUED, Flows, Inner, Layout, Section, Stage, Table, icmp, nicira, replies, resubmit,
};
use crate::declared::{RULES_PRIORITY, Setup};
use crate::packet::ethernet::{IPV4, IPV6};
use crate::packet::ip::TCP;
use crate::policy::cube::Cube;
use crate::policy::rules::effects::Rate;
use crate::policy::rules::selector::{LATER, Variant};
use crate::policy::rules::{ParsedList, ParsedRule, Verdict, digest};
use openflow::nicira::Subfield;
use openflow::{
    Action, BandEffect, Dpid, Instruction, MeterBand, MeterFlags, MeterId, MeterMod,
    MeterModCommand, NiciraAction, PortNo, TableId, key, nxm,
};
use std::collections::{BTreeMap, BTreeSet};
use tables::layout::meters::RATES;
use tables::layout::registers::FLAGS;

/// The priority of the first rule. Each rule has two: packets that are tracked take the higher.
const FIRST: u16 = 60_000;
const REPLIES: u16 = FIRST + 1;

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
    dpid: Dpid,
    is_stateful: bool,
    /// Whether routed packets have the Ethernet addresses of their hosts while they are judged.
    is_masked: bool,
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
    if at.continues {
        let forward = if setup.is_switched() {
            at.run(Stage::Port)
        } else {
            Action::output(PortNo::CONTROLLER)
        };
        flows.add(at.flow(
            Stage::Entry,
            CONTINUED[2],
            &Cube::any().with_flag(Flag::Continued, true),
            [forward],
        ));
    }
    let Some(list) = setup.policy.rules_of(dpid) else { return flows.finish() };
    let names = &*setup.port_names;
    let bonded = |ports| setup.policy.interfaces.with_members(ports, dpid, names);
    let ports =
        Vec::from_iter(list.rules.iter().map(|rule| rule.selector.ports_at(names).map(bonded)));
    let is_masked = !setup.policy.routing.gateways.is_empty() && !list.named.is_empty();
    let number = digest(&(list.digest, &ports, at.own, is_masked)) as u32;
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
        dpid,
        is_stateful,
        is_masked,
        tracked: tracked.collect(),
        conjunctions: 0,
        flows,
    };
    let rates = rates(list);
    for (index, (rule, ports)) in list.rules.iter().zip(ports).enumerate() {
        let priority = FIRST - 2 * index as u16;
        let effects = compiler.add_effects(rule, priority, rates.get(&index));
        compiler.add_rule(rule, ports.as_deref(), priority, &effects);
        if compiler.tracked.last().is_some_and(|(last, ..)| *last <= priority) {
            compiler.add_replies_of(rule, ports.as_deref(), priority);
        }
    }
    if is_stateful {
        compiler.add_replies(list);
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
    let mut actions = vec![set_flag(Flag::Checked, true), at.run(Stage::Vlan), at.run(Stage::Mark)];
    actions.push(at.run(Inner::Locate));
    actions.extend(
        [Inner::Sender, Inner::Receiver].into_iter().filter(|_| is_masked).map(|it| at.run(it)),
    );
    actions.push(at.run(Stage::Track));
    flows.add_entry(at, [RULES_PRIORITY, CONTINUED[0]], &unchecked, &actions);
    flows.finish()
}

/// Returns the meter of each rule with a rate, by the rule's index. Its number follows its packets, so it outlasts other edits.
pub(crate) fn rates(list: &ParsedList) -> BTreeMap<usize, MeterMod> {
    let (mut taken, count) = (BTreeSet::new(), RATES.last - RATES.first + 1);
    let meter = |(index, rule): (usize, &ParsedRule)| {
        // A burst holds a quarter of a second, and at least the longest packet.
        let (unit, rate, least) = match rule.effects.rate? {
            Rate::Packets(rate) => (MeterFlags::PKTPS, rate, 1),
            Rate::Kilobits(rate) => (MeterFlags::KBPS, rate, 530),
        };
        let first = digest(&rule.selector) as u32 % count;
        let number =
            (0..count).map(|it| RATES.first + (first + it) % count).find(|it| taken.insert(*it))?;
        let bands =
            vec![MeterBand { rate, burst_size: (rate / 4).max(least), effect: BandEffect::Drop }];
        Some((
            index,
            MeterMod {
                command: MeterModCommand::Add,
                flags: unit | MeterFlags::BURST,
                meter_id: MeterId(number),
                bands,
            },
        ))
    };
    list.rules.iter().enumerate().filter_map(meter).collect()
}

impl Compiler<'_> {
    /// Returns the actions that make a packet again what it was before the rules.
    fn restore(&self) -> Vec<Action> {
        let untrack = self.is_stateful.then(|| nicira(NiciraAction::CtClear));
        untrack.into_iter().chain(self.is_masked.then(|| self.at.run(Inner::Unmask))).collect()
    }

    fn pass(&self, to: TableId) -> Vec<Action> {
        [self.restore(), vec![resubmit(to)]].concat()
    }

    fn pass_reply(&self) -> Vec<Action> {
        [vec![set_flag(Flag::Doubtful, false), tracking::mark(false)], self.pass(TableId(0))]
            .concat()
    }

    fn add(&mut self, table: impl Into<Table>, priority: u16, fields: Cube, actions: Vec<Action>) {
        self.flows.add(self.at.flow(table, priority, &fields.and(&self.in_force), actions));
    }

    /// Adds the flows that lead replies to their part of the list.
    fn add_replies(&mut self, list: &ParsedList) {
        let marks =
            BTreeSet::from_iter(list.rules.iter().map(|rule| rule.mark).filter(|it| *it != 0));
        let (at, flagged) = (self.at, |flag| Cube::any().with_flag(flag, true));
        for mark in marks {
            // Release 0.3 wrote no label.
            self.add(
                Inner::Replies,
                REPLIES,
                tracked(0).with(nxm::CT_MARK, mark).with(nxm::CT_LABEL, 0),
                self.pass_reply(),
            );
        }
        self.add(Inner::Replies, 0, Cube::any(), vec![at.run(Stage::Rules)]);
        for doubtful in [flagged(Flag::Doubtful), tracking::marked()] {
            self.add(Stage::Rules, REPLIES, doubtful, Vec::new());
        }
        for kind in [REPLY, RELATED] {
            let actions = vec![set_flag(Flag::Rejudged, true), at.run(Inner::Replies)];
            self.add(
                Stage::Rules,
                REPLIES + 1,
                tracked(kind).with_flag(Flag::Rejudged, false),
                actions,
            );
        }
        let syn = |family| {
            Cube::any().with(key::ETH_TYPE, family).with(key::IP_PROTO, TCP).with_masked(
                nxm::TCP_FLAGS,
                0x02,
                0x12,
            )
        };
        for no_reply in [
            syn(IPV4),
            syn(IPV6),
            icmp(true, 8),
            icmp(false, 128),
            flagged(Flag::Control),
            flagged(Flag::Rejudged),
        ] {
            self.add(Inner::Doubt, REPLIES, no_reply, Vec::new());
        }
    }

    /// Adds what a rule means for the replies to its packets. What a connection does not tell counts in its favour.
    fn add_replies_of(&mut self, rule: &ParsedRule, ports: Option<&[PortNo]>, priority: u16) {
        let (at, dpid) = (self.at, self.dpid);
        let variants = || rule.selector.variants.iter().flat_map(replies::by_family);
        // In user space, a later fragment does not show the ports of its connection.
        let verdict =
            if rule.verdict == Verdict::AllowStateful { Verdict::Allow } else { Verdict::Deny };
        let connections =
            |it: Variant| parts(&it, verdict).into_iter().map(|it| it.map(replies::of_connections));
        if rule.verdict != Verdict::AllowStateful {
            let ports =
                ports.map(|it| it.iter().map(|port| replies::from_port(dpid, *port)).collect());
            let known = variants().filter(replies::is_known).flat_map(connections).map(|mut it| {
                it.lists.extend(ports.clone());
                it
            });
            return self.add_all(Inner::Replies, known, priority, &[at.run(Stage::Rules)]);
        }
        self.add_all(
            Inner::Replies,
            variants().flat_map(connections),
            priority,
            &self.pass_reply(),
        );
        if self.setup.is_switched() {
            let possible =
                variants().flat_map(|it| parts(&it.map(replies::possible), rule.verdict));
            self.add_all(
                Inner::Doubt,
                possible,
                priority,
                &[set_flag(Flag::Doubtful, true), at.run(Stage::Port)],
            );
        }
    }

    fn add_all(
        &mut self,
        step: Inner,
        variants: impl Iterator<Item = Variant>,
        priority: u16,
        actions: &[Action],
    ) {
        for variant in BTreeSet::from_iter(
            variants.filter_map(|it| Variant::new(it.base.and(&self.in_force), it.lists)),
        ) {
            self.add_variant(step.into(), &variant, priority, actions.to_vec());
        }
    }

    /// Adds the flow that mirrors and meters a rule's packets; returns the actions that run it. A packet that meets it twice counts once.
    fn add_effects(
        &mut self,
        rule: &ParsedRule,
        priority: u16,
        meter: Option<&MeterMod>,
    ) -> Vec<Action> {
        if rule.effects.is_empty() {
            return Vec::new();
        }
        let packets = self.in_force.clone().with(ARGUMENT, priority.into());
        let treated = packets.clone().with_masked(
            FLAGS,
            u32::from(priority) << TREATED_BY,
            u32::MAX << TREATED_BY,
        );
        self.flows.add(self.at.flow(Inner::Treat, 2, &treated, []));
        let copies = rule
            .effects
            .mirrors
            .iter()
            .filter_map(|it| it.number(&*self.setup.port_names))
            .map(Action::output);
        let mut flow = self.at.flow(
            Inner::Treat,
            1,
            &packets,
            copies.chain([load(Subfield::of(FLAGS, TREATED_BY, 16), priority.into())]),
        );
        flow.instructions.insert_many(0, meter.map(|it| Instruction::Meter(it.meter_id)));
        self.flows.add(flow);
        vec![Action::set_field(ARGUMENT, priority.into()), self.at.run(Inner::Treat)]
    }

    fn add_rule(
        &mut self,
        rule: &ParsedRule,
        ports: Option<&[PortNo]>,
        priority: u16,
        effects: &[Action],
    ) {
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
            let next = match rule.verdict.allows() {
                // It skips users' flows in table 0 if Baton has another table, as it did in release 0.2.
                true => Some(resubmit(self.setup.table)),
                false => (self.is_stateful && ports.is_none()).then(|| self.at.run(Inner::Doubt)),
            };
            let mut actions = Vec::from_iter(mark.map(|mark| replies::commit(self.dpid, mark)));
            actions.extend(self.restore().into_iter().chain(effects.iter().cloned()).chain(next));
            self.add_variant(
                Stage::Rules.into(),
                &variant,
                priority - u16::from(mark.is_none()),
                actions,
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
    fn add_variant(
        &mut self,
        table: Table,
        variant: &Variant,
        priority: u16,
        actions: Vec<Action>,
    ) {
        let Variant { base, lists } = variant;
        if variant.count() <= lists.iter().map(Vec::len).sum::<usize>() + 1 {
            for cube in variant.cubes() {
                self.flows.add(self.at.flow(table, priority, &cube, actions.clone()));
            }
            return;
        }
        self.conjunctions += 1;
        let (id, n_clauses) = (self.conjunctions, lists.len() as u8);
        for (list, clause) in lists.iter().zip(0..) {
            let action = nicira(NiciraAction::Conjunction { clause, n_clauses, id });
            for cube in list {
                self.flows.add(self.at.flow(
                    table,
                    priority,
                    &base.clone().and(cube),
                    [action.clone()],
                ));
            }
        }
        self.flows.add(self.at.flow(
            table,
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
        parts.extend(replies::by_family(variant));
    }
    parts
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
