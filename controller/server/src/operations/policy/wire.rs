//! The policy as messages of the API, and back.

use crate::operations::{clip, parse};
use baton_proto::admin as proto;
use network::rules::{Rule, RuleList, Sets, Verdict};
use network::{Gateway, Interface, NoRouting, Policy, PolicyChange, StaticRoute};
use openflow::Dpid;
use state::MAX_SWITCHES;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// Networks in one router advertisement, which must fit the smallest MTU.
const MAX_ADVERTISED: usize = 32;
/// Ports of one bond.
const MAX_MEMBERS: usize = 64;
const PARTS: [&str; 4] = ["sets", "gateways", "routes", "expect"];

pub(super) fn policy_of(policy: &Policy) -> proto::Policy {
    let lists = policy.lists.iter().filter(|assigned| !assigned.list.is_empty()).map(|assigned| {
        proto::RuleList {
            switches: assigned.switches.keys().map(Dpid::to_string).collect(),
            rules: assigned.list.rules.iter().cloned().map(rule_of).collect(),
            default_deny: assigned.list.denies_by_default,
        }
    });
    let gateway = |it: &Gateway| {
        let Interface { mtu, advertised } =
            policy.interfaces.vlans.get(&it.vlan).cloned().unwrap_or_default();
        let advertise = advertised.contains(&it.address).then_some(true);
        proto::Gateway {
            address: it.address.to_string(),
            vlan: it.vlan.into(),
            mtu: mtu.map(u32::from),
            advertise,
        }
    };
    let bonds = policy.interfaces.bonds.iter().flat_map(|(dpid, all)| {
        all.iter().map(|it| proto::Bond { dpid: dpid.to_string(), ports: it.clone() })
    });
    let route = |it: &StaticRoute| proto::StaticRoute { to: it.to.to_string(), via: it.hop_text() };
    proto::Policy {
        forwarding: policy.mode.to_string(),
        sets: policy
            .sets
            .clone()
            .into_iter()
            .map(|(name, members)| proto::HostSet { name, members })
            .collect(),
        lists: lists.collect(),
        bonds: bonds.collect(),
        gateways: policy.routing.gateways.iter().map(gateway).collect(),
        routes: policy.routing.routes.iter().map(route).collect(),
        expect: policy.expectations.iter().cloned().map(rule_of).collect(),
    }
}

pub(super) fn rule_of(rule: Rule) -> proto::Rule {
    let verdict = if rule.verdict.allows() { "allow" } else { "deny" }.to_owned();
    proto::Rule { verdict, packets: rule.text, stateful: rule.verdict == Verdict::AllowStateful }
}

pub(in crate::operations) fn read_change(
    policy: &proto::Policy,
    replaces: &[String],
    before: &Policy,
) -> Result<PolicyChange, Status> {
    if let Some(unknown) = replaces.iter().find(|part| !PARTS.contains(&part.as_str())) {
        return Err(Status::invalid_argument(format!(
            "{:?} is not a part of the policy; expected {}",
            clip(unknown),
            PARTS.join(", ")
        )));
    }
    let proto::Policy { forwarding, sets, lists, gateways, routes, expect, bonds } = policy.clone();
    let is_given = |part: &str, count: usize| count > 0 || replaces.iter().any(|it| it == part);
    let invalid = |why: NoRouting| Status::invalid_argument(why.to_string());
    let gateway = |it: &proto::Gateway| Gateway::read(clip(&it.address), it.vlan).map_err(invalid);
    let route =
        |it: &proto::StaticRoute| StaticRoute::read(clip(&it.to), clip(&it.via)).map_err(invalid);
    let mut interfaces = before.interfaces.clone();
    if is_given("gateways", gateways.len()) {
        interfaces.vlans.clear();
    }
    for it in gateways.iter().filter(|it| it.mtu.is_some() || it.advertise == Some(true)) {
        let read = gateway(it)?;
        add_settings(it, read, interfaces.vlans.entry(read.vlan).or_default())
            .map_err(|why| Status::invalid_argument(format!("gateway {}: {why}", read.address)))?;
    }
    interfaces.bonds.extend(read_bonds(bonds)?);
    interfaces.bonds.retain(|_, all| !all.is_empty());
    Ok(PolicyChange {
        numberings: Vec::new(),
        interfaces: (interfaces != before.interfaces).then_some(interfaces),
        mode: (!forwarding.is_empty()).then(|| parse(&forwarding)).transpose()?,
        sets: is_given("sets", sets.len()).then(|| read_sets(sets)).transpose()?,
        lists: read_lists(lists)?,
        gateways: is_given("gateways", gateways.len())
            .then(|| gateways.iter().map(gateway).collect())
            .transpose()?,
        routes: is_given("routes", routes.len())
            .then(|| routes.iter().map(route).collect())
            .transpose()?,
        expectations: is_given("expect", expect.len())
            .then(|| expect.into_iter().map(read_rule).collect())
            .transpose()?,
    })
}

fn add_settings(
    written: &proto::Gateway,
    gateway: Gateway,
    all: &mut Interface,
) -> Result<(), String> {
    let least = if gateway.address.addr().is_ipv4() { 576 } else { 1_280 };
    if let Some(mtu) = written.mtu {
        let mtu = u16::try_from(mtu)
            .ok()
            .filter(|it| *it >= least)
            .ok_or(format!("its mtu must be {least} to 65535"))?;
        if *all.mtu.get_or_insert(mtu) != mtu {
            return Err("another gateway of its VLAN has another mtu".to_owned());
        }
    }
    all.advertised.extend(written.advertise.filter(|it| *it).map(|_| gateway.address));
    let is_fit = all.advertised.len() <= MAX_ADVERTISED
        && all.advertised.iter().all(|it| it.addr().is_ipv6());
    is_fit
        .then_some(())
        .ok_or(format!("only IPv6 networks can be advertised, and {MAX_ADVERTISED} in a VLAN"))
}

fn read_bonds(bonds: Vec<proto::Bond>) -> Result<BTreeMap<Dpid, Vec<Vec<String>>>, Status> {
    let (mut all, mut seen) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
    for proto::Bond { dpid, ports } in bonds {
        let dpid: Dpid = parse(&dpid)?;
        let is_port = |it: &String| {
            it.parse::<u64>()
                .map_or((1..16).contains(&it.len()), |number| (1..0xff00).contains(&number))
        };
        if ports.len() == 1
            || ports.len() > MAX_MEMBERS
            || !ports.iter().all(|it| is_port(it) && seen.insert((dpid, it.clone())))
        {
            let why = format!(
                "a bond of switch {dpid} needs 2 to {MAX_MEMBERS} ports that no other has, like bonds: [[2, 3]]"
            );
            return Err(Status::invalid_argument(why));
        }
        all.entry(dpid).or_default().extend((!ports.is_empty()).then_some(ports));
    }
    Ok(all)
}

fn read_sets(sets: Vec<proto::HostSet>) -> Result<Sets, Status> {
    let mut all = Sets::new();
    for proto::HostSet { name, members } in sets {
        if all.insert(name.to_ascii_lowercase(), members).is_some() {
            return Err(Status::invalid_argument(format!("set {:?} is listed twice", clip(&name))));
        }
    }
    Ok(all)
}

fn read_lists(lists: Vec<proto::RuleList>) -> Result<Vec<(BTreeSet<Dpid>, RuleList)>, Status> {
    let mut seen = BTreeSet::new();
    let read = |proto::RuleList { switches, rules, default_deny }| {
        let switches: BTreeSet<Dpid> =
            switches.iter().map(|it| parse(it)).collect::<Result<_, _>>()?;
        if let Some(twice) = switches.iter().find(|dpid| !seen.insert(**dpid)) {
            return Err(Status::invalid_argument(format!("switch {twice} has two lists")));
        }
        if switches.is_empty() || seen.len() > MAX_SWITCHES {
            return Err(Status::invalid_argument(format!(
                "lists need 1 to {MAX_SWITCHES} switches"
            )));
        }
        let rules = rules.into_iter().map(read_rule).collect::<Result<_, _>>()?;
        Ok((switches, RuleList { rules, denies_by_default: default_deny }))
    };
    lists.into_iter().map(read).collect()
}

fn read_rule(rule: proto::Rule) -> Result<Rule, Status> {
    let verdict = match (rule.verdict.to_ascii_lowercase().as_str(), rule.stateful) {
        ("allow", false) => Verdict::Allow,
        ("allow", true) => Verdict::AllowStateful,
        ("deny", false) => Verdict::Deny,
        ("deny", true) => {
            return Err(Status::invalid_argument("only a rule that allows can be stateful"));
        }
        (other, _) => {
            return Err(Status::invalid_argument(format!(
                "{:?} is not a verdict; expected allow or deny",
                clip(other)
            )));
        }
    };
    Ok(Rule { verdict, text: rule.packets.split_whitespace().collect::<Vec<_>>().join(" ") })
}
