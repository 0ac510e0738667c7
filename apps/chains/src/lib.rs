//! Service chains. The first switch classifies a frame once, and gives it a VLAN tag that names its next middlebox.
//!
//! ```text
//!   host ──> access rules ──> class ──tag a──> ids ──tag b──> proxy ──own VLAN──> forwarding ──> host
//! ```
//!
//! A tag stands for a place in one sequence of middleboxes, and never changes its meaning. A change installs new tags and a second
//! classifier, and then each switch turns to them with one flow. After Metron (Katsikas et al., NSDI 2018).

mod section;
mod tags;

use baton_app::Outcome;
use baton_app::openflow::Dpid;
use baton_app::service::layout::{priorities, registers, tables};
use baton_app::service::{AS_OWN, JUDGE_AGAIN, Network, Place, Plan, PortVlans, Service, digest};
use section::{Chain, Direction, Function, Section};
use std::collections::{BTreeMap, BTreeSet};
use tags::Tags;

/// The service `chains`.
#[derive(Clone, Copy, Debug)]
pub struct Chains;

/// The tables that find a frame's VLAN and its class, give it a tag if it has none, and send it by its tag.
const VLAN: u8 = tables::CHAINS.first;
const CLASS: u8 = VLAN + 1;
const PUSH: u8 = VLAN + 2;
const SEND: u8 = VLAN + 3;
const UNSEEN: &str = registers::CHAINS.unseen;
const SEEN: &str = registers::CHAINS.set;
const VLAN_REGISTER: &str = registers::VLAN;
const CLASSES: &str = registers::CLASSES;
/// The priorities of table 0.
const TO_CLASSIFY: u16 = priorities::CHAINS.first;
const CLASSIFIED: u16 = TO_CLASSIFY + 1;
const FORGED: u16 = priorities::IN_CHAINS.first;
const IN_TRANSIT: u16 = FORGED + 1;
const ISOLATED: u16 = FORGED + 2;
const RETURNED: u16 = FORGED + 3;
/// The key of the state that has the VLAN settings which the ports of middleboxes had before.
const PORTS: &str = "ports";

impl Service for Chains {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let (functions, chains) = plan.section::<Section>()?.resolve(network)?;
        let ports: BTreeSet<Place> = functions.iter().flat_map(Function::places).collect();
        isolate(&ports, network, plan)?;
        // A middlebox that passes discovery frames looks like a cable, until its ports are taken.
        let mut network = network.clone();
        network.links.retain(|link| !ports.contains(&link.from));
        let (mut tags, mut classes) = (Tags::of(plan)?, Vec::new());
        let vlans =
            if functions.is_empty() { BTreeSet::new() } else { tags::vlans_in_use(&network)? };
        for (chain, priority) in chains.iter().zip((1..=section::MAX_CHAINS).rev()) {
            for &vlan in &vlans {
                let steps = (0..chain.through.len())
                    .map(|step| tags.take(&format!("{:?} {step} {vlan}", chain.through)));
                let steps = steps.collect::<Outcome<Vec<u16>>>()?;
                add_steps(chain, &steps, vlan, &network, plan)?;
                classes.extend(classes_of(chain, priority, &steps, vlan));
            }
            // What matches in a VLAN without tags must not pass unseen.
            let unknown = chain.matches.iter().filter(|_| !chain.through.is_empty());
            classes.extend(
                unknown
                    .map(|(_, frames)| format!("priority={},{frames},actions=drop", 3 * priority)),
            );
        }
        tags.store(plan)?;
        if functions.is_empty() { Ok(()) } else { add_classifier(&classes, &ports, &network, plan) }
    }
}

/// Puts the ports of middleboxes into a VLAN of their own, so that no flood reaches them.
fn isolate(ports: &BTreeSet<Place>, network: &Network, plan: &mut Plan) -> Outcome {
    let stored: Vec<(u64, u32, Option<String>)> = plan.get(PORTS)?.unwrap_or_default();
    let mut before: BTreeMap<Place, _> = stored
        .into_iter()
        .map(|(dpid, port, it)| ((Dpid(dpid), baton_app::openflow::PortNo(port)), it))
        .collect();
    for (place, settings) in before.extract_if(.., |place, _| !ports.contains(place)) {
        plan.ports.insert(place, settings.as_deref().map(str::parse).transpose()?);
    }
    for &(dpid, port) in ports {
        let is_users = |it: &&PortVlans| it.untagged != Some(tags::ISOLATED);
        before.entry((dpid, port)).or_insert_with(|| {
            network.switches[&dpid].vlans.of(port).filter(is_users).map(ToString::to_string)
        });
        plan.ports
            .insert((dpid, port), Some(format!("port={port},tag={}", tags::ISOLATED).parse()?));
    }
    plan.state.remove(PORTS);
    if before.is_empty() {
        return Ok(());
    }
    plan.set(
        PORTS,
        &Vec::from_iter(before.into_iter().map(|((dpid, port), it)| (dpid.0, port.0, it))),
    )
}

/// Adds the ways to each middlebox of a chain, and from it to the next. `steps` has their tags.
fn add_steps(
    chain: &Chain,
    steps: &[u16],
    vlan: u16,
    network: &Network,
    plan: &mut Plan,
) -> Outcome {
    for (step, (function, &tag)) in chain.through.iter().zip(steps).enumerate() {
        let tree = network.tree_to(function.dpid);
        for direction in [Direction::Request, Direction::Reply] {
            let frames = format!("table={SEND},priority=1,dl_vlan={}", tag + direction as u16);
            for (dpid, link) in &tree {
                plan.flow(*dpid, &format!("{frames},actions=output:{}", link.from.1))?;
            }
            // The middlebox sees both directions under one tag, so its own state and that of stateful rules join them.
            let (entry, exit) = function.ports(direction);
            plan.flow(function.dpid, &format!("{frames},actions={},output:{entry}", set_tag(tag)))?;
            let next = if direction == Direction::Request {
                steps.get(step + 1)
            } else {
                steps[..step].last()
            };
            let actions =
                next.map_or_else(|| leave(vlan, direction), |next| send(*next, direction));
            plan.flow(
                function.dpid,
                &format!("priority={RETURNED},in_port={exit},dl_vlan={tag},actions={actions}"),
            )?;
        }
        if tree.len() + 1 < network.switches.len() {
            plan.lacks(format!(
                "{}: some switches have no cable that leads to {}, and drop its frames",
                chain.name, network.switches[&function.dpid].name
            ));
        }
    }
    Ok(())
}

/// Returns the flows that classify the frames of a chain in one VLAN, without their table.
fn classes_of(chain: &Chain, priority: usize, steps: &[u16], vlan: u16) -> Vec<String> {
    let class = |(direction, frames): &(Direction, String)| {
        let first = if *direction == Direction::Request { steps.first() } else { steps.last() };
        let actions = first.map_or("resubmit(,0)".to_owned(), |tag| {
            format!("resubmit(,{PUSH}),{}", send(*tag, *direction))
        });
        format!(
            "priority={},{VLAN_REGISTER}={vlan}/0xfff,{frames},actions={actions}",
            3 * priority + 2 - *direction as usize
        )
    };
    chain.matches.iter().map(class).collect()
}

fn add_classifier(
    classes: &[String],
    ports: &BTreeSet<Place>,
    network: &Network,
    plan: &mut Plan,
) -> Outcome {
    let (generation, tagged) = (digest(&classes.join("\n")) as u32, tags::TAGGED);
    for (dpid, port) in ports {
        plan.flow(*dpid, &format!("priority={ISOLATED},in_port={port},actions=drop"))?;
    }
    for (&dpid, view) in &network.switches {
        let mut flows = view.vlan_table(VLAN);
        flows.extend(
            classes.iter().map(|class| format!("table={CLASS},{CLASSES}={generation},{class}")),
        );
        flows.push(format!("table={CLASS},{CLASSES}={generation},priority=1,actions=resubmit(,0)"));
        flows.push(format!("table={PUSH},priority=1,vlan_tci=0/0x1000,actions=push_vlan:0x8100"));
        for link in network.links_of(dpid) {
            flows.push(format!(
                "priority={IN_TRANSIT},in_port={},{tagged},actions=resubmit(,{SEND})",
                link.from.1
            ));
            flows.push(format!(
                "priority={CLASSIFIED},{UNSEEN},in_port={},actions={SEEN},resubmit(,0)",
                link.from.1
            ));
        }
        flows.push(format!(
            "priority={CLASSIFIED},{UNSEEN},in_port=controller,actions={SEEN},resubmit(,0)"
        ));
        // A host must not choose its own tag.
        flows.push(format!("priority={FORGED},{tagged},actions=drop"));
        flows.iter().try_for_each(|flow| plan.flow(dpid, flow))?;
    }
    plan.then();
    let classify =
        format!("{SEEN},set_field:{generation}->{CLASSES},resubmit(,{VLAN}),resubmit(,{CLASS})");
    network.switches.keys().try_for_each(|&dpid| {
        plan.flow(dpid, &format!("priority={TO_CLASSIFY},{UNSEEN},actions={classify}"))
    })
}

fn send(tag: u16, direction: Direction) -> String {
    format!("{},resubmit(,{SEND})", set_tag(tag + direction as u16))
}

/// Returns the actions after the last middlebox. A request meets the rules again, so that a stateful one knows it at this switch too.
fn leave(vlan: u16, direction: Direction) -> String {
    let restore = if vlan == 0 { "pop_vlan".to_owned() } else { set_tag(vlan) };
    let judge =
        if direction == Direction::Request { format!("{JUDGE_AGAIN},") } else { String::new() };
    format!("{restore},{SEEN},{AS_OWN},{judge}resubmit(,0)")
}

fn set_tag(vlan: u16) -> String {
    format!("load:{vlan}->NXM_OF_VLAN_TCI[0..11]")
}

#[cfg(test)]
mod tests {
    use super::*;

    const WEB: &str = r#"{"functions": {"ids": {"in": "s1:8", "out": "s1:9"}, "proxy": {"in": "s2:8", "out": "s2:9"}},
        "classes": [{"name": "web", "match": "tcp,tp_dst=80", "through": ["ids", "proxy"]}]}"#;

    fn plan(state: BTreeMap<String, String>, section: Option<&str>) -> Outcome<Plan> {
        Plan::of(&Chains, &Network::leaves_and_spines(2, 2, 1), state, section)
    }

    #[test]
    fn a_change_alters_no_flow_in_place_but_the_last_one_of_each_switch() {
        let old = plan(BTreeMap::new(), Some(WEB)).unwrap();
        assert_eq!(plan(old.state.clone(), Some(WEB)).unwrap().objects, old.objects);
        let new = plan(old.state, Some(&WEB.replace(r#"["ids", "proxy"]"#, r#"["proxy", "ids"]"#)))
            .unwrap();
        let altered = new
            .objects
            .iter()
            .filter(|(name, it)| old.objects.get(*name).is_some_and(|was| was != *it));
        assert_eq!(altered.map(|(_, it)| it.stage).collect::<Vec<_>>(), [1; 4]);
        let none = plan(new.state, None).unwrap();
        assert!(none.objects.is_empty() && none.state.is_empty());
        assert_eq!(Vec::from_iter(none.ports.into_values()), [const { None }; 4]);
    }

    #[test]
    fn a_wrong_section_is_refused() {
        for (from, to, why) in [
            ("tp_dst=80", "tp_dts=80", "tp_dst"),
            ("tp_dst=80", "in_port=1", "in_port"),
            ("tcp,tp_dst=80", "arp", "IP"),
            (r#"["ids""#, r#"["isd""#, "isd"),
            (r#"["ids""#, r#"["proxy""#, "twice"),
            ("s1:9", "s2:7", "one switch"),
            ("s1:9", "s1:2", "another switch"),
            ("s2:8", "s2:9", "twice"),
        ] {
            let error =
                plan(BTreeMap::new(), Some(&WEB.replace(from, to))).unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
