//! Planned moves of hosts. While a host is on its way, each sender's switch holds the frames for it.
//!
//! ```text
//!   held ──the host answers at its new port──> seen ──all switches know──> arrived
//!     └────the deadline passes, or the move is taken back────────────────> returned
//! ```
//!
//! Held frames re-enter the flow tables where they came in, so rules, VLANs and routes treat them like any other.
//! After Odin (Suresh et al., HotSDN 2012) and Qanat.

mod hold;
mod start;
mod window;

use baton_app::openflow::{Dpid, MacAddr, PortNo};
use baton_app::service::layout::{priorities, registers};
use baton_app::service::{GATEWAY_MAC, Network, Place, Plan, Service, digest};
use baton_app::{Application, Outcome};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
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
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Phase {
    Held,
    Seen,
    Arrived,
    Returned,
}

/// Hosts on their way, by a number that their held frames carry.
type Movers = BTreeMap<u32, Mover>;

/// Time in which all switches learn a host's new place.
const SETTLE_MS: u64 = 200;
/// Time for which a move outlasts its entry, so that its last frames are released.
const RELEASE_MS: u64 = 5_000;
/// Time for which new frames still queue behind the released ones, and so keep their order.
const DRAIN_MS: u64 = 1_000;
/// The service holds only frames that it has not seen.
const UNSEEN: &str = registers::MOVES.unseen;
const SEEN: &str = registers::MOVES.set;
/// The priorities of table 0.
const HELD: u16 = priorities::MOVES.first;
const IN_TRANSIT: u16 = HELD + 1;

impl Service for Moves {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: BTreeMap<String, Request> = plan.section()?;
        let mut movers = Movers::new();
        for key in plan.state.keys() {
            movers.extend(id_in(key).zip(plan.get(key).ok().flatten()));
        }
        for mover in movers.values_mut() {
            mover.advance(network, section.contains_key(&mover.of.0));
        }
        restore_ports(&movers, network, plan)?;
        movers.retain(|_, it| {
            section.contains_key(&it.of.0) || network.unix_ms < it.since_ms + RELEASE_MS
        });
        for (name, request) in &section {
            let of = (name.clone(), digest(&format!("{:?}", request.hosts)) as u32);
            if movers.values().all(|it| it.of != of) {
                start::start(of, request, &mut movers, network, plan)
                    .map_err(|why| format!("{name}: {why}"))?;
            }
        }
        record(&movers, &section, network, plan)?;
        add_flows(&movers, network, plan)
    }

    fn handlers(&self) -> Option<Box<dyn Application>> {
        Some(Box::new(hold::Holder))
    }
}

impl Mover {
    fn advance(&mut self, network: &Network, is_wanted: bool) {
        let is_there = || {
            network
                .hosts
                .iter()
                .any(|it| (it.mac.0, it.vlan, it.at) == (self.mac, self.vlan, self.place()))
        };
        let next = match self.phase {
            Phase::Held if is_there() => Phase::Seen,
            Phase::Held if !is_wanted || network.unix_ms >= self.deadline_ms => Phase::Returned,
            Phase::Seen if network.unix_ms >= self.since_ms + SETTLE_MS => Phase::Arrived,
            _ => return,
        };
        (self.phase, self.since_ms) = (next, network.unix_ms);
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
    for mover in
        movers.values().filter(|it| (it.phase, it.since_ms) == (Phase::Returned, network.unix_ms))
    {
        if movers.values().all(|it| it.to != mover.to || it.phase == Phase::Returned) {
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
    for (id, mover) in movers {
        plan.set(&key_of(*id), mover)?;
        let due_ms = match mover.phase {
            Phase::Held => Some(mover.deadline_ms),
            Phase::Seen => Some(mover.since_ms + SETTLE_MS),
            Phase::Arrived | Phase::Returned => {
                (!section.contains_key(&mover.of.0)).then_some(mover.since_ms + RELEASE_MS)
            }
        };
        due_ms.into_iter().for_each(|due_ms| plan.again_in(due_ms.saturating_sub(network.unix_ms)));
    }
    for name in section.keys() {
        let any =
            |test: &dyn Fn(&Mover) -> bool| movers.values().any(|it| it.of.0 == *name && test(it));
        let word = match (
            any(&Mover::is_held),
            any(&|it| it.phase == Phase::Arrived),
            any(&|it| it.phase == Phase::Returned),
        ) {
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

/// Has each switch send the frames for held hosts to its node, unless they come from another switch.
fn add_flows(movers: &Movers, network: &Network, plan: &mut Plan) -> Outcome {
    let is_draining =
        |mover: &&Mover| !mover.is_held() && network.unix_ms < mover.since_ms + DRAIN_MS;
    movers
        .values()
        .filter(is_draining)
        .for_each(|mover| plan.again_in(mover.since_ms + DRAIN_MS - network.unix_ms));
    // The flow of a host that is held again replaces that of its last move.
    let draining = movers.iter().filter(|(_, mover)| is_draining(mover));
    let queued = Vec::from_iter(draining.chain(movers.iter().filter(|(_, mover)| mover.is_held())));
    if queued.is_empty() {
        return Ok(());
    }
    for link in &network.links {
        plan.flow(
            link.from.0,
            &format!(
                "priority={IN_TRANSIT},{UNSEEN},in_port={},actions={SEEN},resubmit(,0)",
                link.from.1
            ),
        )?;
    }
    for (id, mover) in queued {
        let routed =
            mover.addresses.iter().filter(|_| network.has_gateways).map(|address| match address {
                IpAddr::V4(_) => format!("dl_dst={GATEWAY_MAC},ip,nw_dst={address}"),
                IpAddr::V6(_) => format!("dl_dst={GATEWAY_MAC},ipv6,ipv6_dst={address}"),
            });
        let mark = hold::METADATA | u64::from(*id);
        for frames in routed.chain([format!("dl_dst={}", MacAddr(mover.mac))]) {
            let flow = format!(
                "priority={HELD},{UNSEEN},{frames},actions=set_field:{mark:#x}->metadata,controller"
            );
            network.switches.keys().try_for_each(|&dpid| plan.flow(dpid, &flow))?;
        }
    }
    Ok(())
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
        (plan.get("move/rack").unwrap().unwrap_or_default(), !plan.objects.is_empty())
    }

    #[test]
    fn frames_are_held_until_all_hosts_have_arrived_with_their_vlan() {
        let (mut network, mut plan) = (network(), Plan::default());
        assert_eq!(after(1, &mut network, &mut plan, Some(BOTH)), ("ready".into(), true));
        assert_eq!(plan.ports[&NEW].as_ref().unwrap().to_string(), "port=9,tag=10");
        for (host, expected) in [(0, "ready"), (1, "done")] {
            network.hosts[host].at = NEW;
            assert_eq!(after(1, &mut network, &mut plan, Some(BOTH)), ("ready".into(), true));
            assert_eq!(
                after(SETTLE_MS, &mut network, &mut plan, Some(BOTH)),
                (expected.into(), true)
            );
        }
        assert_eq!(after(DRAIN_MS, &mut network, &mut plan, Some(BOTH)), ("done".into(), false));
        after(RELEASE_MS, &mut network, &mut plan, None);
        assert!(plan.state.is_empty() && plan.ports.is_empty());
    }

    #[test]
    fn the_deadline_and_a_withdrawal_release_the_frames_and_restore_the_port() {
        for (ms, section, word) in [(5_000, Some(BOTH), "returned"), (1, None, "")] {
            let (mut network, mut plan) = (network(), Plan::default());
            after(1, &mut network, &mut plan, Some(BOTH));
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
