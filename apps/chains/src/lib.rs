//! Service chains. The first switch classifies a frame once, and gives it a VLAN tag that names its next middlebox.
//!
//! ```text
//!   host ──> access rules ──> class ──tag a──> ids ──tag b──> proxy ──own VLAN──> forwarding ──> host
//! ```
//!
//! A tag stands for a place in one sequence of middleboxes, and never changes its meaning. A change installs new tags and a second
//! classifier, and then each switch turns to them with one flow. After Metron (Katsikas et al., NSDI 2018).

mod health;
mod section;
mod tags;

use baton_app::openflow::{Dpid, PortNo};
use baton_app::service::entries::{Class, Entry, Function, Hop};
use baton_app::service::{Network, Plan, Service};
use baton_app::{Application, Outcome};
use health::Watched;
use section::{Section, Wiring};
use std::collections::{BTreeMap, BTreeSet};
use tags::Tags;

/// The service `chains`.
#[derive(Clone, Copy, Debug)]
pub struct Chains;

/// The middlebox that does a function's work, if there is one, and why it does not work.
type Choice = (Option<Function>, Option<String>);

/// The key of the state in which release 0.3 kept the VLAN settings that the ports of middleboxes had before.
const PORTS: &str = "ports";

impl Service for Chains {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: Section = plan.section()?;
        section.check()?;
        for (dpid, port, settings) in
            plan.get::<Vec<(u64, u32, Option<String>)>>(PORTS)?.unwrap_or_default()
        {
            plan.ports.insert(
                (Dpid(dpid), PortNo(port)),
                settings.as_deref().map(str::parse).transpose()?,
            );
        }
        plan.state.retain(|key, _| {
            key != PORTS
                && key.split_once('/').is_none_or(|(_, name)| section.functions.contains_key(name))
        });
        let choices = choose(&section, network, plan)?;
        let (mut tags, mut classes) = (Tags::of(plan)?, Vec::new());
        let room = tags.room(&section);
        let vlans =
            if choices.is_empty() { [].into() } else { tags::vlans_in_use(network, room, plan) };
        for class in &section.classes {
            let mut fault = class.through.iter().find_map(|name| choices[name].1.clone());
            let through: Option<Vec<_>> =
                class.through.iter().map(|name| choices[name].0).collect();
            let mut by_vlan = BTreeMap::new();
            for (through, &vlan) in
                through.iter().flat_map(|it| vlans.iter().map(move |vlan| (it, vlan)))
            {
                match add_hops(through, vlan, &mut tags, plan) {
                    Ok(hops) => drop(by_vlan.insert(vlan, hops)),
                    Err(why) => plan.fails(format!(
                        "class {}: {}",
                        class.name,
                        fault.insert(why.to_string())
                    )),
                }
            }
            let tags = (!class.through.is_empty()).then_some(by_vlan);
            classes.push(Class {
                name: class.name.clone(),
                requests: class.frames.clone(),
                tags,
                fault,
            });
        }
        tags.store(plan)?;
        plan.then();
        if !choices.is_empty() {
            plan.entry("classes", Entry::Classes(classes));
        }
        Ok(())
    }

    fn handlers(&self) -> Option<Box<dyn Application>> {
        Some(Box::new(health::Checks))
    }
}

/// Takes the ports of all middleboxes, and returns the one that does each function's work: its own, or else its spare.
fn choose(
    section: &Section,
    network: &Network,
    plan: &mut Plan,
) -> Outcome<BTreeMap<String, Choice>> {
    let (mut own, mut taken) = (BTreeMap::new(), BTreeSet::new());
    for (name, wiring) in &section.functions {
        let choice = match wiring.resolve(name, network, &mut taken) {
            Ok(function) => add_function(name, wiring, function, network, plan)?,
            Err(why) => {
                plan.state.remove(&health::box_key(name));
                plan.fails(format!("functions.{name}: {why}"));
                (None, Some(format!("{name} has no ports")))
            }
        };
        own.insert(name.clone(), choice);
    }
    let mut all = own.clone();
    for (name, wiring) in section.functions.iter().filter(|(name, _)| own[*name].1.is_some()) {
        if let Some(spare) = wiring.spare.as_ref().filter(|spare| own[*spare].1.is_none()) {
            plan.lacks(format!("{spare} does the work of {name}"));
            all.insert(name.clone(), own[spare].clone());
        }
    }
    Ok(all)
}

fn add_function(
    name: &str,
    wiring: &Wiring,
    mut function: Function,
    network: &Network,
    plan: &mut Plan,
) -> Outcome<Choice> {
    let is_checked = wiring.check != Some(false);
    plan.set(
        &health::box_key(name),
        &Watched { dpid: function.dpid, ports: function.ports, router: wiring.router, is_checked },
    )?;
    function.router = wiring.router.and(plan.get(&health::macs_key(name))?);
    plan.entry(format!("function/{name}"), Entry::Function(function));
    if network.tree_to(function.dpid).len() + 1 < network.switches.len() {
        let why = format!("some switches have no cable that leads to {name}, and drop its frames");
        if network.has_segments { plan.fails(why) } else { plan.lacks(why) }
    }
    let is_down = is_checked && plan.state.contains_key(&health::down_key(name));
    if is_down {
        plan.fails(format!("{name} is down; start it, or give it `check: false` if it drops ARP"));
    }
    let is_known = function.router.is_some() || wiring.router.is_none();
    Ok((is_known.then_some(function), (is_down || !is_known).then(|| format!("{name} is down"))))
}

/// Adds the hops of a chain in one VLAN; returns their tags.
fn add_hops(
    through: &[Function],
    vlan: u16,
    tags: &mut Tags,
    plan: &mut Plan,
) -> Outcome<Vec<u16>> {
    // Release 0.3 has stored digests of this text.
    let text = |Function { dpid, ports: [a, b], .. }: &Function| {
        format!("Function {{ dpid: {dpid:?}, input: {a:?}, output: {b:?} }}")
    };
    let chain = Vec::from_iter(through.iter().map(text)).join(", ");
    let all = (0..through.len())
        .map(|step| tags.take(&format!("[{chain}] {step} {vlan}")))
        .collect::<Outcome<Vec<_>>>()?;
    for (step, (&function, &tag)) in through.iter().zip(&all).enumerate() {
        let next = [all.get(step + 1).copied(), all[..step].last().copied()];
        plan.entry(format!("hop/{tag}"), Entry::Hop(Hop { tag, vlan, function, next }));
    }
    Ok(all)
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
    fn a_change_alters_no_entry_in_place_but_the_classes() {
        let old = plan(BTreeMap::new(), Some(WEB)).unwrap();
        assert_eq!(plan(old.state.clone(), Some(WEB)).unwrap().entries, old.entries);
        let swapped = WEB.replace(r#"["ids", "proxy"]"#, r#"["proxy", "ids"]"#);
        let new = plan(old.state.clone(), Some(&swapped)).unwrap();
        let altered = new
            .entries
            .iter()
            .filter(|(name, it)| old.entries.get(*name).is_some_and(|was| was != *it));
        assert_eq!(Vec::from_iter(altered.map(|(name, it)| (&**name, it.0))), [("classes", 1)]);
        let mut network = Network::leaves_and_spines(2, 2, 1);
        let host = network.hosts[0].clone();
        network.hosts.extend((1..200).map(|vlan| baton_app::Host { vlan, ..host.clone() }));
        let many = Plan::of(&Chains, &network, old.state, Some(WEB)).unwrap();
        assert!(many.notes.iter().any(|it| it.contains("from 127 on")), "{:?}", many.notes);
        assert!(
            old.entries.iter().all(|(name, it)| name == "classes" || many.entries[name] == *it)
        );
        let none = plan(new.state, None).unwrap();
        assert!(none.entries.is_empty() && none.state.is_empty());
    }

    #[test]
    fn a_class_whose_middlebox_has_no_switch_drops_its_packets() {
        let plan = Plan::despite_faults(
            &Chains,
            &Network::leaves_and_spines(1, 0, 1),
            BTreeMap::new(),
            Some(WEB),
        )
        .unwrap();
        let Entry::Classes(classes) = &*plan.entries["classes"].1 else { panic!("{plan:?}") };
        assert_eq!((&classes[0].tags, plan.faults.len()), (&Some(BTreeMap::new()), 1));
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
