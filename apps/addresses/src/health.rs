//! Health checks, once a second at each backend's switch.
//!
//! TCP begins a connection, and resets it. UDP has no such thing: its host must answer ARP or neighbour requests, and must not say
//! that the port is closed. Once it has said so, it gets empty datagrams until it stops.

use crate::section::{Section, Server};
use baton_app::service::entries::{CHECK_PORT, SERVICE_MAC};
use baton_app::service::frames;
use baton_app::{Application, Host, Manifest, Outcome, Packet, SECTION, Switch, Verdict, limits};
use etherparse::{LaxSlicedPacket, NetSlice, PacketBuilder, SlicedPacket, TransportSlice, VlanId};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

/// The handlers.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    /// The revision of the section that the rest was read from.
    revision: u64,
    /// The checked ports of each backend, with a virtual address, and whether they always get datagrams.
    servers: BTreeMap<IpAddr, BTreeMap<Server, (IpAddr, bool)>>,
}

/// What marks the replies.
const METADATA: u64 = baton_app::service::layout::metadata::ADDRESSES;
/// Checks without a reply after which a backend is down.
const MAX_MISSED: u8 = 3;
/// Backends that one tick checks; the next ones follow a tenth of a second later. Each may take three commands.
const BATCH: usize = (limits::MAX_COMMANDS - 1) / 3;
/// The key of the switch's state that says where the next batch begins.
const NEXT: &str = "next";
/// How the keys begin that say when a UDP port was last said to be closed, and how long that counts. Hosts limit such errors.
const CLOSED: &str = "closed/";
const CLOSED_FOR_MS: u64 = 3_500;
const SEQUENCE: u32 = 1;

impl Application for Checks {
    fn manifest(&self) -> Manifest {
        Manifest { wants_ticks: true, wants_network: true, ..Manifest::default() }
    }

    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        self.follow_section(switch)?;
        let (shared, dpid) = (switch.shared, switch.dpid);
        let hosts =
            Host::by_address(&shared.hosts).into_iter().filter(|(_, host)| host.at.0 == dpid);
        let due = hosts.flat_map(|(ip, host)| {
            self.servers.get(&ip).into_iter().flatten().map(move |it| (it.0.key(), (it, host)))
        });
        let due = BTreeMap::from_iter(due);
        let is_kept = |key: &str| key == NEXT || due.contains_key(key.trim_start_matches(CLOSED));
        switch.keys().iter().filter(|key| !is_kept(key)).for_each(|key| switch.delete(key));
        let first: usize = switch.get(NEXT)?.unwrap_or_default();
        for (key, &((&server, &(from, is_always)), host)) in due.iter().skip(first).take(BATCH) {
            let missed: u8 = switch.get(key)?.unwrap_or_default();
            if missed >= MAX_MISSED {
                report(switch, server, false)?;
            }
            switch.set(key, &(missed + 1).min(MAX_MISSED))?;
            if !server.is_udp || is_always || is_closed(switch, server)? {
                switch.send("table", packet(from, host, server, true)?)?;
            }
            if server.is_udp {
                let probe = frames::probe(
                    server.address.ip(),
                    SERVICE_MAC,
                    Some(host.vlan).filter(|vlan| *vlan != 0),
                );
                switch.send("table", [&host.mac.0, &probe[6..]].concat())?;
            }
        }
        if first + BATCH >= due.len() {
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
        self.follow_section(switch)?;
        let Some((ip, answer)) = Answer::of(packet.data) else { return Ok(Verdict::Consume) };
        // Only the backend itself can answer for it.
        let is_sender =
            |host: &&Host| host.at == (switch.dpid, packet.in_port) && host.addresses.contains(&ip);
        let Some((host, servers)) =
            switch.shared.hosts.iter().find(is_sender).zip(self.servers.get(&ip))
        else {
            return Ok(Verdict::Consume);
        };
        for (&server, &(from, _)) in servers {
            let is_up = match answer {
                Answer::Port(it, _) if it != server => continue,
                Answer::Host if !server.is_udp => continue,
                Answer::Host => !is_closed(switch, server)?,
                Answer::Port(_, is_open) => {
                    if is_open {
                        switch.send("table", self::packet(from, host, server, false)?)?;
                    } else if server.is_udp {
                        switch.set(&format!("{CLOSED}{}", server.key()), &{ switch.unix_ms })?;
                    }
                    is_open
                }
            };
            switch.set(&server.key(), &0)?;
            report(switch, server, is_up)?;
        }
        Ok(Verdict::Consume)
    }
}

impl Checks {
    fn follow_section(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let revision = switch.shared.cluster.get(SECTION).map_or(0, |it| it.revision);
        if self.revision != revision {
            let section: Section =
                switch.cluster_get::<Option<_>>(SECTION)?.flatten().unwrap_or_default();
            *self = Self { revision, servers: BTreeMap::new() };
            for (address, server) in
                section.values().flat_map(|it| it.checked().map(move |server| (it, server)))
            {
                self.servers
                    .entry(server.address.ip())
                    .or_default()
                    .insert(server, (address.address.ip(), address.check.is_some()));
            }
        }
        Ok(())
    }
}

/// What a backend says.
#[derive(Clone, Copy)]
enum Answer {
    /// It is there.
    Host,
    /// Whether a port is open.
    Port(Server, bool),
}

impl Answer {
    fn of(frame: &[u8]) -> Option<(IpAddr, Self)> {
        if let Some((ip, _)) = frames::claim(frame) {
            return Some((ip, Self::Host));
        }
        let packet = SlicedPacket::from_ethernet(frame).ok()?;
        let ip = match packet.net? {
            NetSlice::Ipv4(it) => it.header().source_addr().into(),
            NetSlice::Ipv6(it) => it.header().source_addr().into(),
            NetSlice::Arp(_) => return None,
        };
        let port = |port, is_udp, is_open| {
            Some((ip, Self::Port(Server { address: SocketAddr::new(ip, port), is_udp }, is_open)))
        };
        let quoted = match packet.transport? {
            TransportSlice::Tcp(it) if it.syn() || it.rst() => {
                return port(it.source_port(), false, it.syn());
            }
            TransportSlice::Icmpv4(it) => it.payload(),
            TransportSlice::Icmpv6(it) => it.payload(),
            _ => return None,
        };
        let TransportSlice::Udp(udp) = LaxSlicedPacket::from_ip(quoted).ok()?.transport? else {
            return None;
        };
        port(udp.destination_port(), true, false)
    }
}

fn is_closed(switch: &Switch<'_>, server: Server) -> Outcome<bool> {
    Ok(switch
        .get(&format!("{CLOSED}{}", server.key()))?
        .is_some_and(|at_ms| switch.unix_ms.abs_diff(at_ms) < CLOSED_FOR_MS))
}

/// Tells the planner of a backend's health, if that is news.
fn report(switch: &mut Switch<'_>, server: Server, is_up: bool) -> Outcome {
    let key = server.down_key();
    if switch.shared.cluster.contains_key(&key) == is_up {
        switch.compare_and_set(&key, (!is_up).then_some(&true))?;
    }
    Ok(())
}

/// Returns the first packet of a check, or the RST that ends it.
fn packet(from: IpAddr, host: &Host, to: Server, is_first: bool) -> Outcome<Vec<u8>> {
    let tagged = PacketBuilder::ethernet2(SERVICE_MAC.0, host.mac.0)
        .single_vlan(VlanId::try_new(host.vlan)?);
    let ip = match (from, to.address.ip()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => tagged.ipv4(from.octets(), to.octets(), 64),
        (IpAddr::V6(from), IpAddr::V6(to)) => tagged.ipv6(from.octets(), to.octets(), 64),
        _ => return Err("a backend has another family than its address".into()),
    };
    let (mut frame, port) = (Vec::new(), to.address.port());
    match (to.is_udp, is_first) {
        (true, _) => ip.udp(CHECK_PORT, port).write_to_vec(&mut frame, &[])?,
        (false, true) => {
            ip.tcp(CHECK_PORT, port, SEQUENCE, 1_024).syn().write_to_vec(&mut frame, &[])?
        }
        (false, false) => {
            ip.tcp(CHECK_PORT, port, SEQUENCE + 1, 0).rst().write_to_vec(&mut frame, &[])?
        }
    }
    if host.vlan == 0 {
        frame.drain(12..16);
    }
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::openflow::PortNo;
    use baton_app::protocol::{Event, OwnedPacket};
    use baton_app::{kit, service};
    use std::collections::BTreeSet;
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
        let ip = PacketBuilder::ethernet2([2; 6], SERVICE_MAC.0).ipv4(
            [10, 0, 1, 1],
            [10, 0, 0, 100],
            64,
        );
        ip.tcp(80, CHECK_PORT, 7, 1_024).syn().ack(SEQUENCE + 1).write_to_vec(&mut frame, &[])?;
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
