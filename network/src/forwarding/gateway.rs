//! What the gateway's flows leave to the controller: resolving neighbours, pings of the gateway, and ICMP errors.

use super::Forwarding;
use crate::packet::ethernet::Header;
use crate::packet::icmp::{self, Undelivered};
use crate::packet::ip::{Datagram, Outgoing, UDP};
use crate::packet::resolution::{ArpMessage, Request};
use crate::pipeline::{Stage, resubmit, routes};
use crate::{Context, GATEWAY_MAC, Out, Station, TokenBucket};
use bytes::Bytes;
use openflow::{Action, Message, PacketOut, PortNo, TableId};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// The packets of one switch that wait for a neighbour's Ethernet address.
#[derive(Clone, Debug)]
pub(super) struct Unresolved {
    /// By the neighbour's VLAN and address.
    waiting: BTreeMap<(u16, IpAddr), Waiting>,
    errors: TokenBucket,
}

#[derive(Clone, Debug)]
struct Waiting {
    request: Request,
    requests: u8,
    next_at: Duration,
    frames: Vec<(Header, Bytes)>,
}

/// Requests for a neighbour, a second apart (RFC 4861 §10).
const REQUESTS: u8 = 3;
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Neighbours that are resolved at once, and the packets held for each: a datagram of 64 KiB has 45 fragments.
const MAX_WAITING: usize = 1_024;
const MAX_HELD: usize = 48;
const ERRORS_PER_SECOND: u32 = 100;

impl Default for Unresolved {
    fn default() -> Self {
        Self {
            waiting: BTreeMap::new(),
            errors: TokenBucket::new(ERRORS_PER_SECOND, ERRORS_PER_SECOND),
        }
    }
}

impl Unresolved {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

impl Forwarding {
    /// Answers a request for a gateway's address; returns whether it was one.
    pub(super) fn resolves_gateway(
        cx: &Context<'_>,
        header: &Header,
        arp: Option<ArpMessage>,
        port: PortNo,
        out: &mut dyn Out,
    ) -> bool {
        let gateways = cx.setup.policy.routing.in_vlan(header.vlan);
        let is_ours =
            |request: &Request| gateways.iter().any(|it| it.address.addr() == request.target);
        let Some(request) = arp.and_then(|arp| arp.request).filter(is_ours) else { return false };
        let reply = request.reply(GATEWAY_MAC, header.src, header.tag);
        out.send(&Message::PacketOut(PacketOut::new([Action::output(port)], reply.into())));
        true
    }

    /// Handles a frame to the gateway that the switch has not routed.
    pub(super) fn route_at_gateway(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        frame: &Bytes,
        out: &mut dyn Out,
    ) {
        let routing = &cx.setup.policy.routing;
        let Some(packet) = Datagram::of(header, frame) else { return };
        if routing.in_vlan(header.vlan).is_empty() {
            return;
        }
        if routing.gateways.iter().any(|gateway| gateway.address.addr() == packet.destination) {
            match icmp::echo_reply(&packet) {
                Some(reply) => self.send_back(cx, header, reply, out),
                None if packet.protocol == UDP => {
                    self.report(cx, Undelivered::NoPort, header, frame, out)
                }
                None => {}
            }
            return;
        }
        let (hop, gateway) = match routing.next_hop(packet.destination) {
            _ if packet.hop_limit <= 1 => {
                return self.report(cx, Undelivered::HopLimit, header, frame, out);
            }
            None => return self.report(cx, Undelivered::NoRoute, header, frame, out),
            Some(next) => next,
        };
        let key = (gateway.vlan, hop);
        if self.unresolved.waiting.len() < MAX_WAITING || self.unresolved.waiting.contains_key(&key)
        {
            let request = Request::new(gateway.address.addr(), hop);
            let new = Waiting { request, requests: 0, next_at: self.now, frames: Vec::new() };
            let frames = &mut self.unresolved.waiting.entry(key).or_insert(new).frames;
            // The frame must not keep the whole buffer that it was read into.
            frames.extend(
                (frames.len() < MAX_HELD).then(|| (*header, Bytes::copy_from_slice(frame))),
            );
        }
        self.resolve(cx, out);
    }

    /// Sends the packets whose neighbours are known now, and asks for the others or gives them up.
    pub(super) fn resolve(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let at = self.pipeline.layout(cx);
        for ((vlan, hop), mut waiting) in std::mem::take(&mut self.unresolved.waiting) {
            if let Some(next) = cx.directory.and_then(|directory| directory.user_of(vlan, hop)) {
                for (_, frame) in waiting.frames {
                    out.send(&Message::PacketOut(PacketOut::new(
                        routes::forward(at, next.station),
                        frame,
                    )));
                }
                continue;
            }
            if self.now >= waiting.next_at {
                if waiting.requests == REQUESTS {
                    waiting.frames.iter().for_each(|(it, frame)| {
                        self.report(cx, Undelivered::NoHost, it, frame, out)
                    });
                    continue;
                }
                (waiting.requests, waiting.next_at) =
                    (waiting.requests + 1, self.now + RETRY_AFTER);
                let request =
                    waiting.request.frame(GATEWAY_MAC, waiting.request.audience(), tag_of(vlan));
                self.inject(cx, request, out);
            }
            self.unresolved.waiting.insert((vlan, hop), waiting);
        }
    }

    /// Tells the sender of a frame why it was not delivered.
    fn report(
        &mut self,
        cx: &Context<'_>,
        why: Undelivered,
        header: &Header,
        frame: &[u8],
        out: &mut dyn Out,
    ) {
        let Some(packet) = Datagram::of(header, frame) else { return };
        let ours =
            cx.setup.policy.routing.in_vlan(header.vlan).iter().map(|gateway| gateway.address);
        let ours = ours.filter(|it| it.addr().is_ipv4() == packet.source.is_ipv4());
        let from = match why {
            Undelivered::NoPort => Some(packet.destination),
            _ => ours.max_by_key(|it| it.contains(&packet.source)).map(|it| it.addr()),
        };
        let error = from.and_then(|from| icmp::error(why, from, &packet, header.payload(frame)));
        if let Some(error) = error.filter(|_| self.unresolved.errors.spend(self.now)) {
            self.send_back(cx, header, error, out);
        }
    }

    fn send_back(&self, cx: &Context<'_>, to: &Header, reply: Outgoing, out: &mut dyn Out) {
        let (Station { vlan, address }, (ethertype, packet)) = (to.from(), reply.encode());
        self.inject(
            cx,
            Header { dst: address, src: GATEWAY_MAC, tag: tag_of(vlan), vlan, ethertype }
                .frame(&packet),
            out,
        );
    }

    /// Sends a frame of the gateway through the rules and the pipeline, like a host's.
    fn inject(&self, cx: &Context<'_>, frame: Vec<u8>, out: &mut dyn Out) {
        let has_rules = cx.setup.policy.rules_of(cx.dpid).is_some();
        let action = if has_rules {
            resubmit(TableId(0))
        } else {
            self.pipeline.layout(cx).run(Stage::Port)
        };
        out.send(&Message::PacketOut(PacketOut::new([action], frame.into())));
    }
}

fn tag_of(vlan: u16) -> Option<u16> {
    (vlan != 0).then_some(vlan)
}
