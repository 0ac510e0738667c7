//! Traces a packet through the switches: which flow matches, and who installed it.

use super::dump::whose;
use super::{Operations, parse};
use baton_proto::admin as proto;
use migration::ownership::ObjectKind;
use network::declared::{Spec, cookie};
use network::trace::{Exit, Packet, Step, Trace, trace};
use network::{HostRecord, Station, Topology, next_ports};
use openflow::{
    Action, Dpid, FlowStats, GroupDesc, GroupId, Instruction, MacAddr, MultipartReplyBody,
    MultipartRequestBody, PortNo, TableId, key, ofctl,
};
use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use tonic::Status;

/// Hops in one trace; a copy at another port counts again.
const MAX_VISITS: usize = 64;

impl Operations {
    /// Follows a packet through the network.
    pub(crate) async fn why(&self, request: proto::WhyRequest) -> Result<proto::WhyReply, Status> {
        let mut packet = read(&request.packet)?;
        let at = request.dpid.as_deref().map(parse).transpose()?;
        let first = self.complete(&mut packet, at)?;
        let text = ofctl::fields(&packet.fields()).to_string();
        let (topology, mut visits, mut seen) = (self.topology(), Vec::new(), BTreeSet::new());
        let mut open = VecDeque::from([(first, packet)]);
        while let Some((dpid, packet)) = open.pop_front() {
            let in_port = packet.get(key::IN_PORT).unwrap_or(PortNo::ANY);
            if !seen.insert((dpid, in_port)) || visits.len() >= MAX_VISITS {
                continue;
            }
            let (visit, next) = self.visit(&topology, dpid, packet).await?;
            visits.push(visit);
            open.extend(next);
        }
        Ok(proto::WhyReply { answered_by: self.node.id.0, packet: text, visits })
    }

    /// Fills in missing fields from known hosts; returns the ingress switch.
    fn complete(&self, packet: &mut Packet, at: Option<Dpid>) -> Result<Dpid, Status> {
        let directory = self.node.registry.hosts.directory();
        let vlan = vlan_of(packet);
        let [source, target] = [
            packet.get(key::IPV4_SRC).map(IpAddr::V4).or(packet.get(key::IPV6_SRC).map(IpAddr::V6)),
            packet.get(key::IPV4_DST).map(IpAddr::V4).or(packet.get(key::IPV6_DST).map(IpAddr::V6)),
        ];
        let user = |address: Option<IpAddr>| directory.user_of(vlan, address?);
        if let (None, Some(host)) = (packet.get(key::ETH_DST), user(target)) {
            packet.set(key::ETH_DST, host.station.address);
        }
        let named = packet.get(key::ETH_SRC);
        let sender = match named {
            Some(address) => directory.find(Station { vlan, address }),
            None => user(source).or_else(|| {
                let port = packet.get(key::IN_PORT)?;
                directory
                    .iter()
                    .find(|host| !host.gone && Some(host.dpid) == at && host.port == port)
            }),
        };
        let sender = sender.filter(|host| !host.gone);
        if let (None, Some(host)) = (named, sender) {
            packet.set(key::ETH_SRC, host.station.address);
        }
        let home = sender.filter(|host| at.is_none_or(|at| at == host.dpid));
        if let (None, Some(host)) = (packet.get(key::IN_PORT), home) {
            packet.set(key::IN_PORT, host.port);
        }
        at.or(home.map(|host| host.dpid)).ok_or_else(|| {
            let why = "the ingress switch is unknown; next: name the switch, as in --at s1, or a known sender";
            Status::invalid_argument(why)
        })
    }

    /// Traces a packet through one switch; returns the result and the next hops.
    async fn visit(
        &self,
        topology: &Topology,
        dpid: Dpid,
        packet: Packet,
    ) -> Result<(proto::Visit, Vec<(Dpid, Packet)>), Status> {
        let flows = self.flows(dpid).await?;
        let mut groups = Vec::new();
        // A switch without groups may refuse the request.
        if flows.iter().any(uses_group) {
            let parts =
                self.ask_switch(dpid, MultipartRequestBody::GroupDesc(GroupId::ALL)).await?;
            groups.extend(parts.into_iter().flat_map(groups_of));
        }
        let in_port = packet.get(key::IN_PORT).unwrap_or(PortNo::ANY);
        let mut traced = trace(&flows, &groups, packet, TableId(0));
        let last = traced.steps.last().and_then(|step| flows.get(step.flow?));
        let asks_baton = last.is_some_and(|flow| cookie::is_batons(flow.cookie));
        let mut outcome = Vec::new();
        if asks_baton {
            let index = traced.exits.iter().position(|exit| exit.port == PortNo::CONTROLLER);
            if let Some(index) = index {
                let Exit { packet, .. } = traced.exits.remove(index);
                let (ports, why) = self.forward(topology, dpid, &packet);
                outcome.push(why);
                traced.exits.extend(ports.map(|port| Exit { port, packet: packet.clone() }));
            }
        }
        let mut next = Vec::new();
        for Exit { port, packet } in &traced.exits {
            let links = topology.links_at(dpid, *port).chain(topology.paths_at(dpid, *port));
            let links = links.filter(|link| (link.from, link.from_port) == (dpid, *port));
            let ends: Vec<_> = links.map(|link| (link.to, link.to_port)).collect();
            outcome.push(self.departure(dpid, *port, packet, &ends));
            next.extend(ends.into_iter().map(|(to, to_port)| {
                let mut packet = packet.clone();
                packet.set(key::IN_PORT, to_port);
                (to, packet)
            }));
        }
        if outcome.is_empty() {
            outcome.push(dropped(&traced));
        }
        let decisions = traced.steps.iter().map(|step| self.decision(dpid, *step, &flows));
        let visit = proto::Visit {
            dpid: dpid.to_string(),
            in_port: in_port.0,
            decisions: decisions.collect(),
            outcome,
            notes: traced.notes,
        };
        Ok((visit, next))
    }

    /// Returns the output ports of Baton's own forwarding, and an explanation.
    fn forward(
        &self,
        topology: &Topology,
        dpid: Dpid,
        packet: &Packet,
    ) -> (impl Iterator<Item = PortNo> + use<>, String) {
        let directory = self.node.registry.hosts.directory();
        let address = packet.get(key::ETH_DST).unwrap_or(MacAddr([0; 6]));
        let host = directory.find(Station { vlan: vlan_of(packet), address });
        let host = host.filter(|host| !host.gone && !address.is_multicast());
        let (ports, why) = match host {
            None if address.is_multicast() => {
                (vec![], "Baton floods it along the spanning tree: it is for everybody".to_owned())
            }
            None => {
                let why =
                    format!("Baton floods it along the spanning tree: nobody has heard {address}");
                (vec![], why)
            }
            Some(HostRecord { dpid: home, port, .. }) if *home == dpid => {
                (vec![*port], format!("Baton forwards it: {address} is at port {port}"))
            }
            Some(HostRecord { dpid: home, .. }) => {
                let mut ports = next_ports(topology, dpid, *home);
                let others = ports.len().saturating_sub(1);
                ports.truncate(1);
                let why = match (ports.len(), others) {
                    (0, _) => format!(
                        "Baton drops it: no links lead to switch {home}, where {address} is"
                    ),
                    (_, 0) => {
                        format!("Baton forwards it towards switch {home}, where {address} is")
                    }
                    _ => format!(
                        "Baton forwards it towards switch {home}, where {address} is, by this port or {others} others"
                    ),
                };
                (ports, why)
            }
        };
        (ports.into_iter(), why)
    }

    fn departure(
        &self,
        dpid: Dpid,
        port: PortNo,
        packet: &Packet,
        ends: &[(Dpid, PortNo)],
    ) -> String {
        if let [(to, to_port), ..] = ends {
            return format!("sent by port {port} to port {to_port} of switch {to}");
        }
        let directory = self.node.registry.hosts.directory();
        let address = packet.get(key::ETH_DST);
        let host = address.and_then(|address| {
            let host = directory.find(Station { vlan: vlan_of(packet), address })?;
            (host.place() == (dpid, port)).then_some(host)
        });
        match host {
            Some(host) => format!("delivered by port {port} to {}", host.station.address),
            None => format!("sent by port {port}"),
        }
    }

    /// Returns the matching flow of a table, and who declared it.
    fn decision(&self, dpid: Dpid, step: Step, flows: &[FlowStats]) -> proto::Decision {
        let table = step.table.0.into();
        let Some(flow) = step.flow.and_then(|place| flows.get(place)) else {
            return proto::Decision { table, ..proto::Decision::default() };
        };
        let declared = self.node.consensus.read(|state| {
            let objects = &state.declared().get(&dpid)?.objects;
            let flows = objects.iter().filter(|((kind, _), _)| *kind == ObjectKind::Flow);
            let named = cookie::find(flow.cookie, flows.clone().map(|((_, name), _)| &**name))?;
            let (_, object) = flows.clone().find(|((_, name), _)| name == named)?;
            Some((named.to_owned(), object.actor.clone()))
        });
        let (name, actor) = declared.unwrap_or_default();
        let (flow, whose) = (Spec::reported(flow).text(), whose(flow).to_owned());
        proto::Decision { table, flow, whose, name, actor }
    }
}

/// Reads a packet in the notation of a match.
fn read(text: &str) -> Result<Packet, Status> {
    let invalid = |why: String| {
        Status::invalid_argument(format!(
            "{why}; expected a packet like in_port=1,tcp,nw_dst=10.0.0.2,tp_dst=80"
        ))
    };
    let fields = ofctl::parse_match(text, &()).map_err(|error| invalid(error.to_string()))?;
    Packet::of(&fields).map_err(|error| invalid(error.to_string()))
}

fn vlan_of(packet: &Packet) -> u16 {
    packet.get(key::VLAN_VID).unwrap_or_default() & 0xfff
}

/// Returns why a switch drops a packet.
fn dropped(trace: &Trace) -> String {
    match trace.steps.last() {
        Some(Step { table, flow: None }) => {
            format!("dropped: no flow of table {} takes it", table.0)
        }
        _ => "dropped: no action sends it anywhere".to_owned(),
    }
}

fn uses_group(flow: &FlowStats) -> bool {
    flow.instructions.iter().any(|instruction| match instruction {
        Instruction::ApplyActions(actions) | Instruction::WriteActions(actions) => {
            actions.iter().any(|action| matches!(action, Action::Group(_)))
        }
        _ => false,
    })
}

fn groups_of(part: MultipartReplyBody) -> Vec<GroupDesc> {
    if let MultipartReplyBody::GroupDesc(groups) = part { groups } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_is_read_as_a_match_and_nothing_else() {
        assert!(read("in_port=1,tcp,nw_dst=10.0.0.2,tp_dst=80").is_ok());
        for (text, why) in [
            ("tcp,tp_dts=80", "did you mean tp_dst?"),
            ("tcp,nw_dst=10.0.0.0/8", "without a mask"),
            ("table=1,tcp", "table: unknown field"),
            ("tcp,idle_timeout=1", "idle_timeout: unknown field"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.message().contains(why), "{text}: {error}");
        }
    }
}
