//! Who reaches whom under a policy: the check of expectations, the verdict of `baton why`, and what a change does to pairs of hosts.
//!
//! The answer covers every packet, not samples. It follows VLANs, routes, links, services, the rules of each switch on the way, and the declared flows of
//! table 0 that drop. Other declared flows count as passing their packets on.

mod changes;
mod expectations;
mod journeys;
mod mistakes;
#[cfg(test)]
mod tests;

pub use changes::{AccessChange, AccessChanges};
pub use expectations::{Broken, Outcome};

use super::cube::Cube;
use super::entries::Entries;
use super::rules::search::{Search, Stop};
use super::rules::selector::{Selector, Variant};
use super::rules::{ParsedList, ParsedRule, Verdict};
use crate::{Policy, Topology, Vlans};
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
    /// What its services contribute.
    pub entries: &'a Entries,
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
                effects: <_>::default(),
            };
            Some((rule, ofctl::flow(flow).to_string()))
        };
        let (rules, texts) = flows.iter().filter_map(rule).unzip();
        Self { vlans, names, flows: (ParsedList { rules, ..ParsedList::default() }, texts) }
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
            .wired(self.topology, host.place.0)
            .enter(host.place.1, host.tag)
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
            Some(ports) => in_port.is_some_and(|port| {
                self.policy.interfaces.with_members(ports, check.dpid, names).contains(&port)
            }),
            None => rule.verdict.allows() || !check.is_trusted,
        };
        search.divide(
            packets.and(&check.frame),
            &check.list.rules,
            (|_| true, &applies),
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
    Cube::from(source).and(&Cube::to(destination))
}

/// Returns the text of one of these packets, which `baton why` takes.
fn example(packets: &Cube) -> String {
    ofctl::fields(&packets.example().to_match()).to_string()
}
