//! Checks each middlebox once a second: an ARP request must cross it both ways, or a router must answer at both ports.
//! A router also gets an answer for each neighbour that it asks for.

use baton_app::openflow::{Dpid, MacAddr, PortNo};
use baton_app::service::entries::SERVICE_MAC;
use baton_app::service::layout::metadata::CHAINS;
use baton_app::service::{GATEWAY_MAC, frames};
use baton_app::{Application, Manifest, Outcome, Packet, Switch, Verdict, limits};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr};

/// The handlers.
#[derive(Debug)]
pub(crate) struct Checks;

/// A middlebox, as the planner tells it to the handlers.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Watched {
    pub(crate) dpid: Dpid,
    pub(crate) ports: [PortNo; 2],
    pub(crate) router: Option<[IpAddr; 2]>,
    pub(crate) is_checked: bool,
}

/// For each port, the checks since the last answer, and the Ethernet address in that.
type Heard = [(u8, Option<MacAddr>); 2];

/// Checks without an answer after which a middlebox is down.
const MAX_MISSED: u8 = 3;
/// What a wire is asked for: the dummy address of RFC 7600.
const NOBODY: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 0, 8));

pub(crate) fn box_key(name: &str) -> String {
    format!("box/{name}")
}

pub(crate) fn down_key(name: &str) -> String {
    format!("down/{name}")
}

pub(crate) fn macs_key(name: &str) -> String {
    format!("macs/{name}")
}

impl Application for Checks {
    fn manifest(&self) -> Manifest {
        Manifest { wants_ticks: true, ..Manifest::default() }
    }

    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let boxes = boxes(switch);
        switch
            .keys()
            .iter()
            .filter(|key| boxes.iter().all(|(name, _)| name != key))
            .for_each(|key| switch.delete(key));
        for (name, it) in boxes
            .into_iter()
            .filter(|(_, it)| it.is_checked || it.router.is_some())
            .take(limits::MAX_COMMANDS / 3)
        {
            let heard: Heard = switch.get(name)?.unwrap_or_default();
            if heard.iter().any(|(missed, _)| *missed >= MAX_MISSED) {
                report(switch, &down_key(name), Some(true))?;
            }
            switch.set(name, &heard.map(|(missed, mac)| (MAX_MISSED.min(missed + 1), mac)))?;
            for side in 0..2 {
                switch.send(
                    &format!("output:{}", it.ports[side]),
                    frames::probe(it.router.map_or(NOBODY, |it| it[side]), sender(side), None),
                )?;
            }
        }
        Ok(())
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet) -> Outcome<Verdict> {
        if packet.metadata != CHAINS {
            return Ok(Verdict::Pass);
        }
        for (name, it) in boxes(switch) {
            let Some(side) = it.ports.iter().position(|port| *port == packet.in_port) else {
                continue;
            };
            if let Some(answer) = it.router.and_then(|_| frames::answer(packet.data, SERVICE_MAC)) {
                switch.send(&format!("output:{}", packet.in_port), answer)?;
            }
            let mac = match it.router {
                Some(addresses) => frames::claim(packet.data)
                    .filter(|(ip, _)| *ip == addresses[side])
                    .map(|(_, mac)| mac),
                None => Some(sender(1 - side)).filter(|mac| packet.data.get(6..12) == Some(&mac.0)),
            };
            let mut heard: Heard = switch.get(name)?.unwrap_or_default();
            heard[side] = mac.map_or(heard[side], |_| (0, mac));
            switch.set(name, &heard)?;
            if let [(0, Some(one)), (0, Some(other))] = heard {
                report(switch, &macs_key(name), it.router.map(|_| [one, other]))?;
                report(switch, &down_key(name), None::<bool>)?;
            }
        }
        Ok(Verdict::Consume)
    }
}

/// Returns the middleboxes at a switch.
fn boxes<'a>(switch: &Switch<'a>) -> Vec<(&'a str, Watched)> {
    let all = switch.shared.cluster.keys().filter_map(|key| {
        Some((key.strip_prefix("box/")?, switch.cluster_get::<Watched>(key).ok()??))
    });
    all.filter(|(_, it)| it.dpid == switch.dpid).collect()
}

/// Returns the source of the checks at one port. A bridge must not see one address on both sides.
///
/// Routed replies go to the gateway, by `in`. A bridge that ran before its chain may have learnt that address at the other port.
fn sender(side: usize) -> MacAddr {
    [GATEWAY_MAC, MacAddr([2, 0xba, 0x5e, 0, 1, 1])][side]
}

/// Tells the planner a value, if it is news.
fn report<T: PartialEq + Serialize + for<'de> Deserialize<'de>>(
    switch: &mut Switch<'_>,
    key: &str,
    value: Option<T>,
) -> Outcome {
    if switch.cluster_get(key)? == value {
        Ok(())
    } else {
        switch.compare_and_set(key, value.as_ref())
    }
}
