//! Who reaches whom under a policy: the check of expectations, and what a change does to pairs of hosts.
//!
//! The answer covers every packet, not samples. It follows VLANs, gateways, the rules of each switch on the way, and the declared flows of
//! table 0 that drop. Other declared flows count as passing their packets on.

mod changes;
mod expectations;
#[cfg(test)]
mod tests;

pub use changes::{AccessChange, AccessChanges};
pub use expectations::{Broken, Outcome};

use super::cube::Cube;
use super::rules::parse::in_vlan;
use super::rules::search::{Search, Stop};
use super::rules::selector::{Selector, Variant};
use super::rules::{ParsedList, ParsedRule, Verdict};
use crate::hosts::transit::paths_between_ports;
use crate::packet::ip::{ethertype, in_network};
use crate::{GATEWAY_MAC, Policy, Topology, Transit, Vlans};
use openflow::ofctl::{self, Ports};
use openflow::{Dpid, FieldId, FlowMod, Instruction, MacAddr, PortNo, TableId, key};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::ControlFlow;
use std::rc::Rc;

/// A network, as it is or as it would be after a change.
pub struct Site<'a> {
    /// Its policy, which must be valid.
    pub policy: &'a Policy,
    /// Its links.
    pub topology: &'a Topology,
    /// Its switches.
    pub switches: BTreeMap<Dpid, Switch>,
    /// Its known hosts.
    pub hosts: &'a [Host],
}

/// What is declared for a switch.
pub struct Switch {
    vlans: Vlans,
    names: Rc<dyn Ports>,
    /// The flows of table 0 as rules, with their texts.
    flows: (ParsedList, Vec<String>),
}

/// A known host.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Host {
    /// Its Ethernet address.
    pub mac: MacAddr,
    /// Its IP addresses.
    pub addresses: Vec<IpAddr>,
    /// Its switch and port.
    pub place: (Dpid, PortNo),
    /// The tag that it sends with.
    pub tag: Option<u16>,
}

/// A host, with one of its addresses.
type End<'a> = (&'a Host, IpAddr);

/// A list that a packet meets on its way.
#[derive(Clone)]
struct Check<'a> {
    dpid: Dpid,
    list: &'a ParsedList,
    is_flows: bool,
    /// The frame's port, VLAN and Ethernet addresses there; anything, if the way is unknown.
    frame: Cube,
    is_trusted: bool,
}

/// What becomes of some packets.
#[derive(Clone, Debug)]
enum Fate {
    /// They arrive. These switches let their replies pass.
    Passed(Vec<Dpid>),
    /// They are stopped, for this reason.
    Stopped(String),
}

/// The checks on one way, or why there is no way.
type Way<'a> = Result<Vec<Check<'a>>, String>;
type Visit<'a> = dyn FnMut(Cube, Fate) -> ControlFlow<Stop> + 'a;

/// Fields that change on the way.
const OF_FRAME: [FieldId; 4] =
    [key::IN_PORT.id(), key::VLAN_VID.id(), key::ETH_SRC.id(), key::ETH_DST.id()];

impl Switch {
    /// Returns a switch with these VLANs, names of ports, and declared flows.
    pub fn new(vlans: Vlans, names: Rc<dyn Ports>, mut flows: Vec<FlowMod>) -> Self {
        let drops = |flow: &FlowMod| {
            flow.instructions
                .iter()
                .all(|it| matches!(it, Instruction::ApplyActions(actions) if actions.is_empty()))
        };
        flows.retain(|flow| flow.table_id == TableId(0));
        flows.sort_by_key(|flow| Reverse(flow.priority));
        flows.truncate(flows.iter().rposition(drops).map_or(0, |last| last + 1));
        let rule = |flow: &FlowMod| {
            let variants = vec![Variant { base: Cube::of(&flow.fields)?, lists: Vec::new() }];
            let verdict = if drops(flow) { Verdict::Deny } else { Verdict::Allow };
            let rule = ParsedRule {
                verdict,
                selector: Selector { variants, ..Selector::default() },
                mark: 0,
            };
            Some((rule, ofctl::flow(flow).to_string()))
        };
        let (rules, texts) = flows.iter().filter_map(rule).unzip();
        Self { vlans, names, flows: (ParsedList { rules, digest: 0 }, texts) }
    }
}

impl Site<'_> {
    /// Returns every host with each of its addresses, except link-local ones.
    fn ends(&self) -> Vec<End<'_>> {
        let is_global = |it: &&IpAddr| !matches!(it, IpAddr::V6(it) if it.is_unicast_link_local());
        let all = self
            .hosts
            .iter()
            .flat_map(|host| host.addresses.iter().filter(is_global).map(move |it| (host, *it)));
        all.collect()
    }

    fn vlan_of(&self, host: &Host) -> Option<u16> {
        self.switches
            .get(&host.place.0)
            .map_or(Vlans::none(), |it| &it.vlans)
            .enter(host.place.1, host.tag)
    }

    /// Returns the different ways from one host to another.
    fn ways(&self, (from, source): End<'_>, (to, destination): End<'_>) -> Vec<Way<'_>> {
        let (Some(first), Some(last)) = (self.vlan_of(from), self.vlan_of(to)) else {
            return vec![Err("a port does not take the frames of its host".to_owned())];
        };
        let routing = &self.policy.routing;
        let has_gateway = routing.in_vlan(first).iter().any(|it| it.address.contains(&source));
        let is_direct = routing
            .next_hop(destination)
            .is_some_and(|(hop, it)| (hop, it.vlan) == (destination, last));
        if first != last && !(has_gateway && is_direct) {
            return vec![Err(format!("no gateway routes from VLAN {first} to VLAN {last}"))];
        }
        // A link may be down for a moment, which is not the policy's fault.
        let end = |(dpid, in_port)| Transit { dpid, in_port, out_port: PortNo::ANY };
        let paths = paths_between_ports(self.topology, from.place, to.place);
        let paths =
            paths.unwrap_or_else(|_| vec![vec![end(from.place), end((to.place.0, PortNo::ANY))]]);
        let way = |path: &Vec<Transit>| self.way(path, [from, to], [first, last]);
        let mut ways: Vec<Vec<Check<'_>>> = paths.iter().map(way).collect();
        let is_same = |a: &Check<'_>, b: &Check<'_>| {
            std::ptr::eq(a.list, b.list) && a.is_trusted == b.is_trusted
        };
        ways.dedup_by(|a, b| a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b)));
        ways.into_iter().map(Ok).collect()
    }

    fn way(
        &self,
        path: &[Transit],
        [from, to]: [&Host; 2],
        [first, last]: [u16; 2],
    ) -> Vec<Check<'_>> {
        let (is_routed, mut checks) = (first != last, Vec::new());
        for (hop, &Transit { dpid, in_port, .. }) in path.iter().enumerate() {
            let (src, dst, tag) = match (hop, is_routed) {
                (0, true) => (from.mac, GATEWAY_MAC, from.tag.unwrap_or(0)),
                (0, false) => (from.mac, to.mac, from.tag.unwrap_or(0)),
                (_, true) => (GATEWAY_MAC, to.mac, last),
                (_, false) => (from.mac, to.mac, first),
            };
            let frame = Cube::any()
                .with(key::IN_PORT, in_port)
                .with(key::ETH_SRC, src)
                .with(key::ETH_DST, dst);
            if let Some(list) = self.policy.rules_of(dpid) {
                let is_trusted = hop > 0
                    && (is_routed || list.is_stateful())
                    && self.policy.trusts(dpid, path[hop - 1].dpid);
                checks.push(Check {
                    dpid,
                    list,
                    is_flows: false,
                    frame: frame.clone().and(&in_vlan(first)),
                    is_trusted,
                });
            }
            checks.extend(self.flows_of(dpid, frame.and(&in_vlan(tag))));
        }
        checks
    }

    fn flows_of(&self, dpid: Dpid, frame: Cube) -> Option<Check<'_>> {
        let list =
            Some(&self.switches.get(&dpid)?.flows.0).filter(|list| !list.rules.is_empty())?;
        Some(Check { dpid, list, is_flows: true, frame, is_trusted: false })
    }

    /// Visits disjoint parts of `packets`, each with what becomes of it on a way.
    fn follow(
        &self,
        search: &Search,
        packets: Cube,
        way: &Way<'_>,
        visit: &mut Visit<'_>,
    ) -> ControlFlow<Stop> {
        match way {
            Ok(checks) => self.pass(search, packets, checks, &[], visit),
            Err(why) => visit(packets, Fate::Stopped(why.clone())),
        }
    }

    fn pass(
        &self,
        search: &Search,
        packets: Cube,
        checks: &[Check<'_>],
        tracking: &[Dpid],
        visit: &mut Visit<'_>,
    ) -> ControlFlow<Stop> {
        let Some((check, rest)) = checks.split_first() else {
            return visit(packets, Fate::Passed(tracking.to_vec()));
        };
        let names = self.switches.get(&check.dpid).map_or(&() as &dyn Ports, |it| &*it.names);
        let in_port = check.frame.value(key::IN_PORT).map(|port| PortNo(port as u32));
        let applies = |rule: &ParsedRule| match rule.selector.ports_at(names) {
            Some(ports) => in_port.is_some_and(|port| ports.contains(&port)),
            None => rule.verdict.allows() || !check.is_trusted,
        };
        search.divide(
            packets.and(&check.frame),
            &check.list.rules,
            &applies,
            &mut |packets, index| {
                let packets = packets.without(&OF_FRAME);
                match index.map(|index| (index, check.list.rules[index].verdict)) {
                    Some((index, Verdict::Deny)) => {
                        visit(packets, Fate::Stopped(self.describe(check, index)))
                    }
                    Some((_, Verdict::AllowStateful)) => {
                        self.pass(search, packets, rest, &[tracking, &[check.dpid]].concat(), visit)
                    }
                    Some((_, Verdict::Allow)) | None => {
                        self.pass(search, packets, rest, tracking, visit)
                    }
                }
            },
        )
    }

    fn describe(&self, check: &Check<'_>, index: usize) -> String {
        let dpid = check.dpid;
        if check.is_flows {
            return format!(
                "the flow {} of switch {dpid} drops it",
                self.switches[&dpid].flows.1[index]
            );
        }
        match self.policy.list_of(dpid).and_then(|it| it.list.rules.get(index)) {
            Some(rule) => format!("rule {} of switch {dpid} ({rule}) denies it", index + 1),
            None => format!("switch {dpid} denies it by default"),
        }
    }
}

/// Returns the packets from one address to another of its family.
fn between(source: IpAddr, destination: IpAddr) -> Cube {
    let ([from, _], [_, to]) = (in_network(source.into()), in_network(destination.into()));
    Cube::any().with(key::ETH_TYPE, ethertype(source)).with_field(&from).with_field(&to)
}

/// Returns the text of one of these packets, which `baton why` takes.
fn example(packets: &Cube) -> String {
    ofctl::fields(&packets.example().to_match()).to_string()
}
