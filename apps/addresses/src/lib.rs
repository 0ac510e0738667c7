//! Virtual addresses: the client's switch chooses a backend for each connection, and remembers it in its connection tracker.
//!
//! ```text
//!   client ──> ct ──new──> select group ──commit, translate──┐
//!               └──known: translate──────────────────────────┴──> access rules ──> forwarding ──> backend
//! ```
//!
//! A connection holds its backend's IP and Ethernet address, so no flow names a backend, and a change of the group breaks nothing.
//! After Cheetah (Barbette et al., NSDI 2020).

mod health;
mod section;

use baton_app::openflow::{Dpid, MacAddr};
use baton_app::service::layout::{groups, priorities, registers, tables, zones};
use baton_app::service::{JUDGE_AGAIN, Network, Plan, Service, digest};
use baton_app::{Application, Outcome};
use section::{Address, Section};
use std::collections::BTreeSet;
use std::net::SocketAddrV4;

/// The service `addresses`.
#[derive(Clone, Copy, Debug)]
pub struct Addresses;

/// The Ethernet address of all virtual addresses.
const MAC: MacAddr = MacAddr([2, 0xba, 0x5e, 0, 0, 1]);
const TABLE: u8 = tables::ADDRESSES;
const UNSEEN: &str = registers::ADDRESSES.unseen;
const SEEN: &str = registers::ADDRESSES.set;
const FIRST_GROUP: u32 = groups::ADDRESSES.first;

/// A backend that gets new connections.
struct Target {
    address: SocketAddrV4,
    mac: MacAddr,
    weight: u8,
}

impl Service for Addresses {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: Section = plan.section()?;
        section::check(&section, network)?;
        let checked: BTreeSet<_> =
            section.values().flat_map(Address::checked).map(health::down_key).collect();
        plan.state.retain(|key, _| checked.contains(key));
        let mut groups = BTreeSet::new();
        for (name, address) in &section {
            let targets = targets(name, address, network, plan);
            let mut ids = FIRST_GROUP | (digest(name) as u32) >> 5..;
            let group = ids.find(|id| groups.insert(*id)).unwrap_or(FIRST_GROUP);
            for &dpid in network.switches.keys() {
                add_choice(plan, dpid, address, group, &targets)?;
            }
        }
        plan.then();
        for address in section.values() {
            network.switches.keys().try_for_each(|&dpid| add_entry(plan, dpid, address))?;
        }
        Ok(())
    }

    fn handlers(&self) -> Option<Box<dyn Application>> {
        Some(Box::<health::Checks>::default())
    }
}

/// Returns the backends that are known, healthy and not drained. If all fail their checks, the checks may be wrong, and all serve.
fn targets(name: &str, address: &Address, network: &Network, plan: &mut Plan) -> Vec<Target> {
    let (hosts, mut healthy, mut down) = (network.hosts_by_address(), Vec::new(), Vec::new());
    for (backend, weight) in address.backends().filter(|(_, weight)| *weight > 0) {
        let Some(host) = hosts.get(&(*backend.ip()).into()) else {
            plan.lacks(format!("{name}: backend {} has not been seen", backend.ip()));
            continue;
        };
        let target = Target { address: backend, mac: host.mac, weight };
        if address.is_checked() && plan.state.contains_key(&health::down_key(backend)) {
            plan.lacks(format!("{name}: backend {backend} is down"));
            down.push(target);
        } else {
            healthy.push(target);
        }
    }
    if healthy.is_empty() { down } else { healthy }
}

/// Adds what a switch does with a packet after it has looked up its connection.
fn add_choice(
    plan: &mut Plan,
    dpid: Dpid,
    address: &Address,
    group: u32,
    targets: &[Target],
) -> Outcome {
    let bucket = |Target { address, mac, weight }: &Target| {
        let mac = mac.to_string().replace(':', "");
        let remember =
            format!("exec(load:1->NXM_NX_CT_MARK[],load:0x{mac}->NXM_NX_CT_LABEL[0..47])");
        format!(
            ",bucket=weight:{weight},actions=ct(commit,table={TABLE},zone={},nat(dst={address}),{remember})",
            zone(dpid)
        )
    };
    plan.group(
        dpid,
        &format!("group_id={group},type=select{}", targets.iter().map(bucket).collect::<String>()),
    )?;
    let (requests, onward) = (address.requests(), format!("ct_clear,{JUDGE_AGAIN},resubmit(,0)"));
    let to_backend = "move:NXM_NX_CT_LABEL[0..47]->NXM_OF_ETH_DST[]";
    for flow in [
        format!(
            "priority=5,ct_state=+trk-rpl,ct_mark=1,dl_dst={MAC},actions={to_backend},{onward}"
        ),
        // A packet for Baton's gateway keeps its Ethernet address.
        format!("priority=4,ct_state=+trk-rpl,ct_mark=1,actions={onward}"),
        format!("priority=3,ct_state=+trk+new,{requests},actions=group:{group}"),
        format!("priority=2,{requests},actions=drop"),
        "priority=1,actions=ct_clear,resubmit(,0)".to_owned(),
    ] {
        plan.flow(dpid, &format!("table={TABLE},{flow}"))?;
    }
    Ok(())
}

/// Adds the flows of table 0. Every switch looks up replies, and only the client's knows their connection.
fn add_entry(plan: &mut Plan, dpid: Dpid, address: &Address) -> Outcome {
    let (ip, protocol) = (address.address.ip(), address.protocol.name());
    let track = format!("actions={SEEN},ct(table={TABLE},zone={},nat)", zone(dpid));
    let arp_reply = format!(
        "move:NXM_OF_ETH_SRC[]->NXM_OF_ETH_DST[],set_field:{MAC}->eth_src,set_field:2->arp_op,\
         move:NXM_NX_ARP_SHA[]->NXM_NX_ARP_THA[],move:NXM_OF_ARP_SPA[]->NXM_OF_ARP_TPA[],\
         set_field:{MAC}->arp_sha,set_field:{ip}->arp_spa,in_port"
    );
    let (port, mark) = (health::PORT, health::METADATA);
    let flows = [
        format!("arp,arp_op=1,arp_tpa={ip},actions={arp_reply}"),
        format!("tcp,nw_dst={ip},tp_dst={port},actions=set_field:{mark:#x}->metadata,controller"),
        format!("{UNSEEN},{},{track}", address.requests()),
        format!("{UNSEEN},{protocol},tp_src={},{track}", address.backend_port()),
        format!("dl_dst={MAC},actions=drop"),
    ];
    for (flow, priority) in flows.iter().rev().zip(priorities::ADDRESSES.first..) {
        plan.flow(dpid, &format!("priority={priority},{flow}"))?;
    }
    Ok(())
}

fn zone(dpid: Dpid) -> u16 {
    zones::ADDRESSES.pick(dpid.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::service::Kind;

    const WEB: &str = r#"{"web": {"address": "10.0.0.100:80", "backends": {"10.0.1.1": 3, "10.0.2.1": 1, "10.0.2.2": 0, "10.0.9.9": 1}}}"#;

    fn plan(section: &str, down: &[&str]) -> Outcome<Plan> {
        let state = down.iter().map(|it| (format!("down/{it}:80"), "true".to_owned())).collect();
        Plan::of(&Addresses, &Network::leaves_and_spines(2, 1, 2), state, Some(section))
    }

    #[test]
    fn new_connections_go_to_backends_that_are_known_healthy_and_not_drained() {
        let served = |down| {
            let objects = plan(WEB, down).unwrap().objects;
            let (_, group) =
                objects.into_iter().find(|((_, kind, _), _)| *kind == Kind::Group).unwrap();
            ["10.0.1.1", "10.0.2.1", "10.0.2.2", "10.0.9.9"]
                .map(|backend| group.text.contains(backend))
        };
        assert_eq!(served(&[]), [true, true, false, false]);
        assert_eq!(served(&["10.0.1.1"]), [false, true, false, false]);
        assert_eq!(served(&["10.0.1.1", "10.0.2.1"]), [true, true, false, false]);
    }

    #[test]
    fn a_wrong_section_is_refused_with_its_key() {
        for (from, to, why) in [
            ("backends", "backend", "web.backend: unknown field"),
            (":80", "", "web.address"),
            ("10.0.0.100", "10.0.1.2", "a host uses 10.0.1.2"),
            ("10.0.9.9", "10.0.0.100", "is a virtual address"),
            (": 3", ": 300", "weights from 0 to 255"),
        ] {
            let error = plan(&WEB.replace(from, to), &[]).unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
