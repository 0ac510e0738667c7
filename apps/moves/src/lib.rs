//! Planned moves of hosts. A host gets its frames until it leaves its port. From then on they are held: first by its old switch, which
//! notices by itself, and then by each sender's.
//!
//! ```text
//!   held ──the host answers at its new port, and all switches know──> arrived
//!     └────the deadline passes, or the move is taken back───────────> returned
//! ```
//!
//! After Odin (Suresh et al., HotSDN 2012) and Qanat.

mod hold;
mod start;
mod window;

use baton_app::openflow::{Dpid, MacAddr, PortNo};
use baton_app::service::entries::{Entry, Move};
use baton_app::service::{Network, Place, Plan, Service, Station, digest};
use baton_app::{Application, Outcome};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The service `moves`.
#[derive(Clone, Copy, Debug)]
pub struct Moves;

/// One entry of the section.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    /// The new place of each host, or of all hosts of a network.
    hosts: BTreeMap<String, String>,
    deadline_s: Option<u32>,
    /// Whether frames are held while the hosts are still at their old ports.
    #[serde(default)]
    hold: bool,
}

/// One host of a move, as the cluster's state has it under `host/ID`.
#[derive(Clone, Debug, Deserialize, Serialize)]
struct Mover {
    phase: Phase,
    since_ms: u64,
    /// The move's name, and a digest of its hosts.
    of: (String, u32),
    mac: [u8; 6],
    vlan: u16,
    addresses: Vec<IpAddr>,
    from: (u64, u32),
    to: (u64, u32),
    /// The tag that its frames have at both ports.
    tag: Option<u16>,
    /// The VLAN settings that the new port had.
    replaced: Option<String>,
    deadline_ms: u64,
    /// The new place as the file has it, until its switch has a port of that name, and the settings that this port is to get.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    port_name: Option<(String, Option<String>)>,
    /// Alternates between the moves of a host. Held frames carry it, because they can reach a node before this record does.
    #[serde(default)]
    is_odd: bool,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Phase {
    Held,
    /// Release 0.3 waited here for the switches.
    Seen,
    Arrived,
    Returned,
}

/// Hosts on their way, by a number that their held frames carry.
type Movers = BTreeMap<u32, Mover>;
/// Where each host is now, by its address and VLAN.
type Places = BTreeMap<([u8; 6], u16), Place>;

/// The bit for [`Mover::is_odd`] beside that number.
const ODD: u32 = 1 << 31;
/// Time for which a move outlasts its entry, so that its last frames are released.
const RELEASE_MS: u64 = 5_000;
/// Time for which new frames still queue behind the released ones, and so keep their order.
const DRAIN_MS: u64 = 1_000;
/// Time between looks for a port that is given by name, and does not exist yet.
const LOOK_MS: u64 = 50;

impl Service for Moves {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: BTreeMap<String, Request> = plan.section()?;
        let places = Places::from_iter(network.hosts.iter().map(|it| ((it.mac.0, it.vlan), it.at)));
        let mut movers = Movers::new();
        for key in plan.state.keys() {
            movers.extend(id_in(key).zip(plan.get(key).ok().flatten()));
        }
        // All moves to a port restore the same: what it had before the first, or when a host arrived.
        let mut open = Vec::from_iter(movers.values().filter(|it| it.is_held()));
        open.sort_by_key(|it| std::cmp::Reverse(it.since_ms));
        let mut replaced = BTreeMap::from_iter(open.iter().map(|it| (it.to, it.replaced.clone())));
        for mover in movers.values_mut() {
            start::find_port(mover, network, plan)?;
            mover.advance(network, &places, section.contains_key(&mover.of.0));
            if (mover.phase, mover.since_ms) == (Phase::Arrived, network.unix_ms) {
                let (dpid, port) = mover.place();
                let kept = network.switches.get(&dpid).and_then(|it| it.vlans.of(port));
                replaced.insert(mover.to, kept.map(ToString::to_string));
            }
        }
        restore_ports(&movers, network, plan)?;
        movers.retain(|_, it| {
            section.contains_key(&it.of.0) || network.unix_ms < it.since_ms + RELEASE_MS
        });
        let started = BTreeSet::from_iter(movers.values().map(|it| it.of.clone()));
        for (name, request) in &section {
            let of = (name.clone(), digest(&format!("{:?}", request.hosts)) as u32);
            if !started.contains(&of) {
                let ports = plan.ports.clone();
                match start::start(of, request, &movers, network, plan) {
                    Ok(all) => movers = all,
                    Err(why) => {
                        plan.ports = ports;
                        plan.fails(format!("{name}: {why}"));
                    }
                }
            }
        }
        for mover in movers.values_mut().filter(|it| it.is_held()) {
            mover.replaced = replaced.get(&mover.to).unwrap_or(&mover.replaced).clone();
        }
        record(&movers, &section, network, plan)?;
        add_entries(&movers, &section, network, &places, plan);
        Ok(())
    }

    fn handlers(&self) -> Option<Box<dyn Application>> {
        Some(Box::new(hold::Holder))
    }
}

impl Mover {
    fn advance(&mut self, network: &Network, places: &Places, is_wanted: bool) {
        let next = match self.phase {
            Phase::Held if self.found_at(places) == Some(self.place()) => Phase::Arrived,
            Phase::Held if !is_wanted || network.unix_ms >= self.deadline_ms => Phase::Returned,
            Phase::Seen => Phase::Arrived,
            _ => return,
        };
        (self.phase, self.since_ms) = (next, network.unix_ms);
    }

    fn found_at(&self, places: &Places) -> Option<Place> {
        places.get(&(self.mac, self.vlan)).copied()
    }

    fn is_held(&self) -> bool {
        matches!(self.phase, Phase::Held | Phase::Seen)
    }

    fn place(&self) -> Place {
        (Dpid(self.to.0), PortNo(self.to.1))
    }
}

fn key_of(id: u32) -> String {
    format!("host/{id}")
}

fn id_in(key: &str) -> Option<u32> {
    key.strip_prefix("host/")?.parse().ok()
}

/// Gives a port its VLANs back once all hosts that were to come to it have returned.
fn restore_ports(movers: &Movers, network: &Network, plan: &mut Plan) -> Outcome {
    let (returned, others): (Vec<_>, _) =
        movers.values().partition(|it| it.phase == Phase::Returned);
    let needed = BTreeSet::from_iter(others.iter().map(|it| it.to));
    for mover in returned.iter().filter(|it| it.since_ms == network.unix_ms) {
        if mover.port_name.is_none() && !needed.contains(&mover.to) {
            plan.ports
                .insert(mover.place(), mover.replaced.as_deref().map(str::parse).transpose()?);
        }
    }
    Ok(())
}

/// Writes the state: each host, and a word on each move.
fn record(
    movers: &Movers,
    section: &BTreeMap<String, Request>,
    network: &Network,
    plan: &mut Plan,
) -> Outcome {
    plan.state.retain(|key, _| key.starts_with(hold::DROPPED) && !movers.is_empty());
    for (key, count) in plan.state.clone() {
        plan.lacks(format!(
            "switch {} has dropped {count} frames, because too many were held",
            &key[hold::DROPPED.len()..]
        ));
    }
    let mut phases = BTreeMap::<&String, Vec<Phase>>::new();
    for (id, mover) in movers {
        plan.set(&key_of(*id), mover)?;
        phases.entry(&mover.of.0).or_default().push(mover.phase);
        let due_ms = match mover.phase {
            Phase::Held if mover.port_name.is_some() => Some(network.unix_ms + LOOK_MS),
            Phase::Held | Phase::Seen => Some(mover.deadline_ms),
            Phase::Arrived | Phase::Returned => {
                (!section.contains_key(&mover.of.0)).then_some(mover.since_ms + RELEASE_MS)
            }
        };
        due_ms.into_iter().for_each(|due_ms| plan.again_in(due_ms.saturating_sub(network.unix_ms)));
    }
    for (name, phases) in phases.into_iter().filter(|(name, _)| section.contains_key(*name)) {
        let any = |phase| phases.contains(&phase);
        let word =
            match (any(Phase::Held) || any(Phase::Seen), any(Phase::Arrived), any(Phase::Returned))
            {
                (true, ..) => "ready",
                (false, _, false) => "done",
                (false, true, true) => "partly",
                (false, false, true) => "returned",
            };
        plan.set(&format!("move/{name}"), word)?;
        if ["partly", "returned"].contains(&word) {
            plan.lacks(format!("{name}: not all hosts arrived before the deadline"));
        }
    }
    Ok(())
}

fn add_entries(
    movers: &Movers,
    section: &BTreeMap<String, Request>,
    network: &Network,
    places: &Places,
    plan: &mut Plan,
) {
    let draining =
        movers.iter().filter(|(_, it)| !it.is_held() && network.unix_ms < it.since_ms + DRAIN_MS);
    // The entry of a host that moves again replaces that of its last move.
    for (&id, mover) in draining.chain(movers.iter().filter(|(_, it)| it.is_held())) {
        if !mover.is_held() {
            plan.again_in(mover.since_ms + DRAIN_MS - network.unix_ms);
        }
        let (found, station) =
            (mover.found_at(places), Station { vlan: mover.vlan, address: MacAddr(mover.mac) });
        let last = if mover.phase == Phase::Arrived { mover.to } else { mover.from };
        let holds = found.is_none()
            || !mover.is_held()
            || section.get(&mover.of.0).is_some_and(|it| it.hold);
        let awaited =
            (mover.phase != Phase::Returned && mover.port_name.is_none()).then(|| mover.place());
        let at = found.unwrap_or((Dpid(last.0), PortNo(last.1)));
        plan.entry(
            format!("{}/{}", station.address, station.vlan),
            Entry::Move(Move {
                id: if mover.is_odd { id | ODD } else { id },
                station,
                addresses: mover.addresses.clone(),
                at,
                holds,
                awaited,
            }),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::service::Vlans;

    const BOTH: &str = r#"{"rack": {"hosts": {"10.0.1.0/24": "s2:9"}, "deadline_s": 5}}"#;
    const NEW: Place = (Dpid(2), PortNo(9));

    fn network() -> Network {
        let mut network = Network::leaves_and_spines(2, 1, 2);
        let settings = ["port=1,tag=10", "port=2,tag=10"].map(|it| it.parse().unwrap());
        network.switches.get_mut(&Dpid(1)).unwrap().vlans = Vlans::new(settings);
        network
    }

    /// Plans after some time; returns the word on the move, and whether switches send frames to their nodes.
    fn after(
        ms: u64,
        network: &mut Network,
        plan: &mut Plan,
        section: Option<&str>,
    ) -> (String, bool) {
        network.unix_ms += ms;
        *plan = Plan::of(&Moves, network, plan.state.clone(), section).unwrap();
        (
            plan.get("move/rack").unwrap().unwrap_or_default(),
            plan.entries
                .values()
                .any(|(_, it)| matches!(**it, Entry::Move(Move { holds: true, .. }))),
        )
    }

    #[test]
    fn frames_are_held_until_all_hosts_have_arrived_with_their_vlan() {
        let (mut network, mut plan) = (network(), Plan::default());
        assert_eq!(after(1, &mut network, &mut plan, Some(BOTH)), ("ready".into(), false));
        assert_eq!(plan.ports[&NEW].as_ref().unwrap().to_string(), "port=9,tag=10");
        for (host, expected) in [(0, "ready"), (1, "done")] {
            let gone = network.hosts.remove(host);
            assert_eq!(after(1, &mut network, &mut plan, Some(BOTH)), ("ready".into(), true));
            network.hosts.insert(host, baton_app::Host { at: NEW, ..gone });
            assert_eq!(after(1, &mut network, &mut plan, Some(BOTH)), (expected.into(), true));
        }
        assert_eq!(after(DRAIN_MS, &mut network, &mut plan, Some(BOTH)), ("done".into(), false));
        after(RELEASE_MS, &mut network, &mut plan, None);
        assert!(plan.state.is_empty() && plan.ports.is_empty());
    }

    #[test]
    fn the_next_move_of_a_host_holds_what_the_last_one_has_not_released() {
        let (mut network, mut plan) = (network(), Plan::default());
        let held = |plan: &Plan| {
            let is_held =
                |key: &&String| plan.get::<Mover>(key).is_ok_and(|it| it.unwrap().is_held());
            Vec::from_iter(plan.state.keys().filter(is_held).cloned())
        };
        after(1, &mut network, &mut plan, Some(BOTH));
        let first = held(&plan);
        assert_eq!(first.len(), 2);
        for next in [BOTH.replace("s2:9", "s2:8"), BOTH.replace("rack", "again")] {
            after(5_000, &mut network, &mut plan, Some(&next));
            assert_eq!(held(&plan), first, "{next}");
        }
    }

    #[test]
    fn a_node_that_knows_only_the_last_move_holds_the_frames_of_the_next() -> Outcome {
        use baton_app::protocol::{Event, OwnedPacket};
        let (mut network, mut plan) = (network(), Plan::default());
        let mut node = baton_app::kit::Network::new(|| hold::Holder)?;
        for ms in [1, 5_000] {
            after(ms, &mut network, &mut plan, Some(BOTH));
        }
        plan.state.iter().try_for_each(|(key, value)| node.set(key, Some(value)))?;
        for (section, released) in [(BOTH.to_owned(), 1), (BOTH.replace("s2:9", "s2:8"), 0)] {
            after(1, &mut network, &mut plan, Some(&section));
            let Some(Entry::Move(entry)) = plan.entries.values().next().map(|it| &*it.1) else {
                panic!()
            };
            let metadata = hold::METADATA | u64::from(entry.id);
            let packet = OwnedPacket { metadata, ..OwnedPacket::new(PortNo(1), vec![0; 60]) };
            let at_once = node.event(Event::Packet(packet))?.sent.len();
            assert_eq!(
                at_once + node.pass(std::time::Duration::from_millis(200))?.sent.len(),
                released
            );
        }
        Ok(())
    }

    #[test]
    fn the_deadline_and_a_withdrawal_release_the_frames_and_restore_the_port() {
        let first = r#"{"a": {"hosts": {"10.0.1.1": "s2:9"}, "deadline_s": 4}}"#;
        let both = first.replace("}}", "},") + &BOTH[1..].replace("0/24", "2");
        for (ms, section, word) in [(1_000, Some(&*both), "returned"), (1, None, "")] {
            let (mut network, mut plan) = (network(), Plan::default());
            after(1, &mut network, &mut plan, Some(first));
            network.switches.get_mut(&NEW.0).unwrap().vlans = Vlans::new(plan.ports[&NEW].clone());
            _ = [1, 4_000].map(|ms| after(ms, &mut network, &mut plan, Some(&both)));
            assert_eq!(after(ms, &mut network, &mut plan, section), (word.into(), true));
            assert_eq!(plan.ports[&NEW], None);
            assert_eq!(after(DRAIN_MS, &mut network, &mut plan, section), (word.into(), false));
        }
    }

    #[test]
    fn a_move_that_cannot_work_is_refused() {
        let mut network = network();
        let refusal = |network: &Network, from, to| {
            Plan::of(&Moves, network, BTreeMap::new(), Some(&BOTH.replace(from, to)))
                .unwrap_err()
                .to_string()
        };
        for (from, to, why) in [
            ("10.0.1.0/24", "10.0.7.7", "has not been seen"),
            ("10.0.1.0/24", "h1", "expected an IP address"),
            ("s2:9", "s2:3", "leads to another switch"),
            ("s2:9", "s2:1", "other VLANs"),
            ("s2:9", "s7:1", "no such switch"),
            (": 5", ": 0", "deadline_s"),
        ] {
            assert!(refusal(&network, from, to).contains(why), "{why}");
        }
        network.switches.get_mut(&Dpid(1)).unwrap().rules.push("deny tcp".into());
        assert!(refusal(&network, "", "").contains("rules"));
    }
}
