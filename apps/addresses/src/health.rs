//! Health checks. Each backend's switch begins a TCP connection to it once a second, and resets it.

use crate::MAC;
use crate::section::Section;
use baton_app::service::arp_probe;
use baton_app::{Application, Host, Manifest, Outcome, Packet, SECTION, Switch, Verdict, limits};
use etherparse::{NetSlice, PacketBuilder, SlicedPacket, TransportSlice, VlanId};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The handlers.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    /// The section, and the revision that it was read from.
    section: (u64, Section),
}

/// What one switch has to check.
#[derive(Default)]
struct Due<'a> {
    /// Its backends, each with its virtual address and its host.
    connect: BTreeMap<SocketAddrV4, (Ipv4Addr, &'a Host)>,
    /// Addresses without a host, and their VLANs. One switch of the network asks for them.
    resolve: BTreeSet<(Ipv4Addr, u16)>,
}

/// The port that checks come from. It lies above those that Linux gives to clients.
pub(crate) const PORT: u16 = 61_999;
/// What marks their replies.
pub(crate) const METADATA: u64 = baton_app::service::layout::metadata::ADDRESSES;
/// Checks without a reply after which a backend is down.
const MAX_MISSED: u8 = 3;
/// Backends that one tick checks; the next ones follow a tenth of a second later. Each may take three commands.
const BATCH: usize = (limits::MAX_COMMANDS - 1) / 3;
/// The key of the switch's state that says where the next batch begins.
const NEXT: &str = "next";
const SEQUENCE: u32 = 1;

/// Returns the key of the cluster's state that says that a backend is down.
pub(crate) fn down_key(backend: SocketAddrV4) -> String {
    format!("down/{backend}")
}

impl Application for Checks {
    fn manifest(&self) -> Manifest {
        Manifest { wants_ticks: true, wants_network: true, ..Manifest::default() }
    }

    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let shared = switch.shared;
        let revision = shared.cluster.get(SECTION).map_or(0, |it| it.revision);
        if self.section.0 != revision {
            self.section =
                (revision, switch.cluster_get::<Option<_>>(SECTION)?.flatten().unwrap_or_default());
        }
        let checks = self.checks_at(switch);
        let is_kept =
            |key: &str| key == NEXT || key.parse().is_ok_and(|it| checks.connect.contains_key(&it));
        switch.keys().iter().filter(|key| !is_kept(key)).for_each(|key| switch.delete(key));
        let first: usize = switch.get(NEXT)?.unwrap_or_default();
        for (&backend, &(from, host)) in checks.connect.iter().skip(first).take(BATCH) {
            let missed: u8 = switch.get(&backend.to_string())?.unwrap_or_default();
            if missed >= MAX_MISSED {
                report(switch, backend, false)?;
            }
            switch.set(&backend.to_string(), &(missed + 1).min(MAX_MISSED))?;
            switch.send("table", segment(from, host, backend, true)?)?;
        }
        for &(ip, vlan) in checks.resolve.iter().skip(first).take(BATCH) {
            switch.send("table", arp_probe(ip, Some(vlan).filter(|vlan| *vlan != 0)))?;
        }
        if first + BATCH >= checks.connect.len().max(checks.resolve.len()) {
            switch.delete(NEXT);
            return Ok(());
        }
        switch.tick_soon();
        switch.set(NEXT, &(first + BATCH))
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet) -> Outcome<Verdict> {
        if packet.metadata != METADATA {
            return Ok(Verdict::Pass);
        }
        let Ok(SlicedPacket {
            net: Some(NetSlice::Ipv4(ip)),
            transport: Some(TransportSlice::Tcp(tcp)),
            ..
        }) = SlicedPacket::from_ethernet(packet.data)
        else {
            return Ok(Verdict::Consume);
        };
        let backend = SocketAddrV4::new(ip.header().source_addr(), tcp.source_port());
        // Only the backend itself can answer for it.
        let is_sender = |host: &&Host| {
            host.at == (switch.dpid, packet.in_port)
                && host.addresses.contains(&(*backend.ip()).into())
        };
        let is_asked = switch.get_bytes(&backend.to_string()).is_some();
        if let Some(host) = switch
            .shared
            .hosts
            .iter()
            .find(is_sender)
            .filter(|_| is_asked && (tcp.syn() || tcp.rst()))
        {
            switch.set(&backend.to_string(), &0)?;
            report(switch, backend, tcp.syn())?;
            if tcp.syn() {
                switch.send(
                    "table",
                    segment(ip.header().destination_addr(), host, backend, false)?,
                )?;
            }
        }
        Ok(Verdict::Consume)
    }
}

impl Checks {
    fn checks_at<'a>(&self, switch: &Switch<'a>) -> Due<'a> {
        let shared = switch.shared;
        let (hosts, mut due) = (Host::by_address(&shared.hosts), Due::default());
        let is_first = shared.links.iter().all(|link| link.from.0 >= switch.dpid);
        for address in self.section.1.values() {
            for (backend, _) in address.backends() {
                match hosts.get(&(*backend.ip()).into()) {
                    None if is_first => due.resolve.extend([(*backend.ip(), address.vlan)]),
                    Some(host) if host.at.0 == switch.dpid && address.is_checked() => {
                        due.connect.extend([(backend, (*address.address.ip(), *host))])
                    }
                    _ => {}
                }
            }
        }
        due
    }
}

/// Tells the planner of a backend's health, if that is news.
fn report(switch: &mut Switch<'_>, backend: SocketAddrV4, is_up: bool) -> Outcome {
    let key = down_key(backend);
    if switch.shared.cluster.contains_key(&key) == is_up {
        switch.compare_and_set(&key, (!is_up).then_some(&true))?;
    }
    Ok(())
}

/// Returns the SYN of a check, or its RST.
fn segment(from: Ipv4Addr, host: &Host, to: SocketAddrV4, is_syn: bool) -> Outcome<Vec<u8>> {
    let (ethernet, from, to_ip) =
        (PacketBuilder::ethernet2(MAC.0, host.mac.0), from.octets(), to.ip().octets());
    let ip = match host.vlan {
        0 => ethernet.ipv4(from, to_ip, 64),
        vlan => ethernet.single_vlan(VlanId::try_new(vlan)?).ipv4(from, to_ip, 64),
    };
    let tcp = if is_syn {
        ip.tcp(PORT, to.port(), SEQUENCE, 1_024).syn()
    } else {
        ip.tcp(PORT, to.port(), SEQUENCE + 1, 0).rst()
    };
    let mut frame = Vec::new();
    tcp.write_to_vec(&mut frame, &[])?;
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::openflow::PortNo;
    use baton_app::protocol::{Event, OwnedPacket};
    use baton_app::{kit, service};
    use std::time::Duration;

    #[test]
    fn a_backend_is_down_after_three_missed_checks_and_up_after_its_own_reply() -> Outcome {
        let mut network = kit::Network::new(Checks::default)?;
        network.set_hosts(service::Network::leaves_and_spines(1, 0, 2).hosts)?;
        network.set(
            SECTION,
            Some(r#"{"web": {"address": "10.0.0.100:80", "backends": ["10.0.1.1"]}}"#),
        )?;
        let is_down =
            |network: &kit::Network| network.cluster_get::<bool>("down/10.0.1.1:80").is_some();
        for _ in 0..=MAX_MISSED {
            assert!(!is_down(&network));
            assert_eq!(network.pass(Duration::from_secs(1))?.sent.len(), 1);
            network.kill_owner()?;
        }
        let mut frame = Vec::new();
        let ip = PacketBuilder::ethernet2([2; 6], MAC.0).ipv4([10, 0, 1, 1], [10, 0, 0, 100], 64);
        ip.tcp(80, PORT, 7, 1_024).syn().ack(SEQUENCE + 1).write_to_vec(&mut frame, &[])?;
        for port in [2, 1] {
            assert!(is_down(&network));
            let reply = OwnedPacket::new(PortNo(port), frame.clone());
            network.event(Event::Packet(OwnedPacket { metadata: METADATA, ..reply }))?;
        }
        assert!(!is_down(&network));
        Ok(())
    }

    #[test]
    fn every_one_of_a_thousand_backends_is_checked_across_moves() -> Outcome {
        let mut network = kit::Network::new(Checks::default)?;
        network.set_hosts(service::Network::leaves_and_spines(1, 0, 1).hosts)?;
        let address = |port| {
            let address = format!("10.0.0.100:{port}");
            (address.clone(), serde_json::json!({"address": address, "backends": ["10.0.1.1"]}))
        };
        let section: serde_json::Value = (1..=1_000).map(address).collect();
        network.set(SECTION, Some(&section.to_string()))?;
        let mut checked = BTreeSet::new();
        for _ in 0..1_000_usize.div_ceil(BATCH) {
            checked.extend(network.pass(Duration::from_millis(100))?.sent);
            network.move_switch()?;
        }
        assert_eq!((checked.len(), network.get::<usize>(NEXT)), (1_000, None));
        Ok(())
    }
}
