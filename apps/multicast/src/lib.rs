//! Multicast without state in the core. The sender's switch writes the switches that have members into the packet, a bit each.
//!
//! ```text
//!   Ethernet destination:  | 0x07 | 40 bits |
//! ```
//!
//! Each switch sends one copy to each next hop, with the bits of the switches behind it. A switch whose own bit is set restores the
//! address from the IP header, and delivers. After Elmo (Shahbaz et al., SIGCOMM 2019), with the bits of BIER (RFC 8279).

mod bits;
mod section;

use baton_app::Outcome;
use baton_app::openflow::{Dpid, PortNo};
use baton_app::service::layout::{priorities, registers, tables};
use baton_app::service::{Network, Plan, Service, Tree};
use bits::Bits;
use section::Group;
use std::collections::{BTreeMap, BTreeSet};

/// The service `multicast`.
#[derive(Clone, Copy, Debug)]
pub struct Multicast;

/// The tables that find a packet's VLAN and its group, copy it by its bits, and deliver it.
const VLAN: u8 = tables::MULTICAST.first;
const GROUP: u8 = VLAN + 1;
const COPY: u8 = VLAN + 2;
const NEXT_HOP: u8 = VLAN + 3;
const MEMBERS: u8 = VLAN + 4;
const UNSEEN: &str = registers::MULTICAST.unseen;
const SEEN: &str = registers::MULTICAST.set;
const SOURCE: &str = registers::VLAN;
/// The priorities of table 0.
const OF_HOSTS: u16 = priorities::MULTICAST.first;
const OF_CABLES: u16 = OF_HOSTS + 1;
const REPORTS: u16 = OF_HOSTS + 2;
const FORGED: u16 = OF_HOSTS + 3;
const IN_TRANSIT: u16 = OF_HOSTS + 4;
/// What [`SOURCE`] has in place of a VLAN, for a packet from another switch.
const FROM_CABLE: u16 = 0x1000;

impl Service for Multicast {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let groups = section::read(network, plan)?;
        let bits = Bits::assign(
            groups.iter().flat_map(|group| group.members.keys().copied()).collect(),
            plan,
        )?;
        let Some(&root) = network.switches.keys().next().filter(|_| !groups.is_empty()) else {
            return Ok(());
        };
        bits.add_flows(network, plan)?;
        groups.iter().try_for_each(|group| add_members(group, network, plan))?;
        plan.then();
        let edges: BTreeSet<Dpid> =
            network.hosts.iter().map(|host| host.at.0).chain(bits.switches()).collect();
        let (tree, mut unfit) = (network.tree_to(root), 0);
        for group in &groups {
            if let Some(address) = bits.address_of(group.members.keys()) {
                let actions = format!("set_field:{address}->eth_dst,resubmit(,{COPY})");
                // A packet from a cable has no bits if its sender's switch had no host yet. It must not reach other listeners.
                edges
                    .iter()
                    .try_for_each(|&dpid| add_group(group, dpid, [&actions, "drop"], plan))?;
            } else {
                add_on_tree(group, &tree, network, plan)?;
                unfit += 1;
            }
        }
        if unfit > 0 {
            plan.lacks(format!("{unfit} groups have ordinary entries at every switch, because only {} switches have bits", bits::COUNT));
        }
        plan.then();
        add_entry(network, plan)
    }
}

fn add_members(group: &Group, network: &Network, plan: &mut Plan) -> Outcome {
    for (dpid, ports) in &group.members {
        let keeps_tag =
            |port: &&PortNo| network.switches[dpid].vlans.leave(**port, group.vlan) != Some(None);
        let (tagged, untagged): (Vec<_>, Vec<_>) = ports.iter().partition(keeps_tag);
        let pop = (group.vlan != 0).then(|| "pop_vlan".to_owned());
        let actions: Vec<_> = tagged
            .into_iter()
            .map(output)
            .chain(pop)
            .chain(untagged.into_iter().map(output))
            .collect();
        plan.flow(
            *dpid,
            &format!(
                "table={MEMBERS},priority=1,{},ip,nw_dst={},actions={}",
                group.on_cables(),
                group.address,
                actions.join(",")
            ),
        )?;
    }
    Ok(())
}

/// Adds what a switch does with a group's packets from its hosts, and with those from its cables. Cables carry the VLAN's tag.
fn add_group(
    group: &Group,
    dpid: Dpid,
    [from_hosts, from_cables]: [&str; 2],
    plan: &mut Plan,
) -> Outcome {
    let (packets, vlan) = (format!("table={GROUP},ip,nw_dst={}", group.address), group.vlan);
    plan.flow(
        dpid,
        &format!(
            "{packets},priority=2,{SOURCE}={FROM_CABLE},{},actions={from_cables}",
            group.on_cables()
        ),
    )?;
    if vlan == 0 {
        return plan.flow(dpid, &format!("{packets},priority=2,{SOURCE}=0,actions={from_hosts}"));
    }
    let set = format!("load:{vlan}->NXM_OF_VLAN_TCI[0..11]");
    plan.flow(dpid, &format!("{packets},priority=3,{SOURCE}={vlan},vlan_tci=0/0x1000,actions=push_vlan:0x8100,{set},{from_hosts}"))?;
    plan.flow(dpid, &format!("{packets},priority=2,{SOURCE}={vlan},actions={set},{from_hosts}"))
}

/// Adds ordinary entries for a group: each switch sends its packets to the branches of one tree that have members.
fn add_on_tree(group: &Group, tree: &Tree, network: &Network, plan: &mut Plan) -> Outcome {
    let mut below = BTreeMap::<Dpid, usize>::new();
    for &member in group.members.keys() {
        let way = std::iter::successors(tree.get(&member), |link| tree.get(&link.to.0));
        way.for_each(|link| *below.entry(link.from.0).or_default() += 1);
    }
    let mut outputs = BTreeMap::<Dpid, Vec<String>>::new();
    for (child, link) in tree {
        let members = below.get(child).copied().unwrap_or(0);
        outputs.entry(link.to.0).or_default().extend((members > 0).then(|| output(&link.to.1)));
        outputs
            .entry(*child)
            .or_default()
            .extend((members < group.members.len()).then(|| output(&link.from.1)));
    }
    for &dpid in network.switches.keys() {
        let actions = outputs
            .remove(&dpid)
            .unwrap_or_default()
            .into_iter()
            .chain([format!("resubmit(,{MEMBERS})")]);
        add_group(group, dpid, [&*actions.collect::<Vec<_>>().join(","); 2], plan)?;
    }
    Ok(())
}

fn add_entry(network: &Network, plan: &mut Plan) -> Outcome {
    let (multicast, marked) = ("ip,nw_dst=224.0.0.0/4", bits::MARKED);
    for (&dpid, view) in &network.switches {
        let mut flows = view.vlan_table(VLAN);
        flows.push(format!("table={GROUP},priority=1,actions=resubmit(,0)"));
        for port in network.links_of(dpid).map(|link| link.from.1) {
            flows.push(format!(
                "priority={IN_TRANSIT},in_port={port},{marked},{multicast},actions=resubmit(,{COPY})"
            ));
            flows.push(format!("priority={OF_CABLES},in_port={port},{UNSEEN},{multicast},actions={SEEN},set_field:{FROM_CABLE}->{SOURCE},resubmit(,{GROUP})"));
        }
        // A host must not choose its own bits. Its IGMP reports are for Baton.
        flows.push(format!("priority={FORGED},{marked},{multicast},actions=drop"));
        flows
            .push(format!("priority={REPORTS},{UNSEEN},ip,nw_proto=2,actions={SEEN},resubmit(,0)"));
        flows.push(format!("priority={OF_HOSTS},{UNSEEN},{multicast},actions={SEEN},set_field:0->{SOURCE},resubmit(,{VLAN}),resubmit(,{GROUP})"));
        flows.iter().try_for_each(|flow| plan.flow(dpid, flow))?;
    }
    Ok(())
}

fn output(port: &PortNo) -> String {
    format!("output:{port}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans groups that each have the first host of all leaves; returns the flows of a spine.
    fn at_spine(leaves: u8, groups: u8) -> usize {
        let members = Vec::from_iter((1..=leaves).map(|leaf| format!("10.0.{leaf}.1")));
        let section =
            Vec::from_iter((0..groups).map(|group| format!("\"239.0.0.{group}\": {members:?}")))
                .join(",");
        let plan = Plan::of(
            &Multicast,
            &Network::leaves_and_spines(leaves, 2, 1),
            BTreeMap::new(),
            Some(&format!("{{{section}}}")),
        )
        .unwrap();
        plan.objects.keys().filter(|(dpid, ..)| *dpid == Dpid(101)).count()
    }

    #[test]
    fn a_spine_has_flows_for_groups_only_if_their_switches_do_not_fit() {
        assert_eq!(at_spine(40, 1), at_spine(40, 5));
        assert!(at_spine(41, 1) < at_spine(41, 5));
    }

    #[test]
    fn a_member_in_another_vlan_is_left_out() {
        let mut network = Network::leaves_and_spines(2, 1, 1);
        network.hosts[0].vlan = 10;
        let plan = Plan::of(
            &Multicast,
            &network,
            BTreeMap::new(),
            Some(r#"{"239.0.0.1": ["10.0.1.1", "10.0.2.1"]}"#),
        )
        .unwrap();
        assert_eq!(
            Vec::from_iter(plan.notes),
            ["239.0.0.1: 10.0.2.1 is not in the VLAN of the first member"]
        );
    }

    #[test]
    fn a_wrong_section_is_refused() {
        for (section, why) in [
            (r#"{"10.0.0.1": []}"#, "multicast address"),
            (r#"{"224.0.0.18": []}"#, "multicast address"),
            (r#"{"239.0.0.1": ["h1"]}"#, "expected"),
            (r#"{"239.0.0.1": ["s1:2"]}"#, "another switch"),
        ] {
            let error = Plan::of(
                &Multicast,
                &Network::leaves_and_spines(2, 1, 1),
                BTreeMap::new(),
                Some(section),
            )
            .unwrap_err()
            .to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
