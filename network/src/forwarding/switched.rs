//! Packet-ins of a switch that forwards by itself: copies to learn from, and the few frames that it leaves to the controller.
//!
//! # Hidden loops
//!
//! The controller does not see floods of known senders. A flood that returns by a loop shows its sender at another port, though, and is
//! copied. After such a move the controller floods for the switch, with its [`LoopGuard`](super::LoopGuard), for a second or for as long
//! as a port is suspect. A sender that was learnt from a returning frame is forgotten, so frames to it are flooded until it sends again.

use super::Forwarding;
use super::tags::with_own_tag;
use crate::hosts::table::Learnt;
use crate::packet::ethernet::Header;
use crate::packet::frames::as_it_came;
use crate::packet::resolution::ArpMessage;
use crate::pipeline::tallies::LOGS_PER_SECOND;
use crate::pipeline::{Stage, Tallies};
use crate::policy::rules::frame::headers_of;
use crate::{AppEvent, Context, DropReason, Egress, GATEWAY_MAC, Out, TokenBucket};
use openflow::{PacketIn, PortNo, key, ofctl};

impl Forwarding {
    /// Handles a frame without installing a flow for it. The switch has forwarded it already if it `is_copy`.
    pub(super) fn answer_without_flow(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        (packet, in_port): (&PacketIn, PortNo),
        (egress, is_copy): (Egress, bool),
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        // The switch still screens this port, and so has not let the frame in.
        if Stage::of(packet.cookie) == Some(Stage::Port) {
            return Err(DropReason::Blocked);
        }
        if self.follow_path_mtu(cx, header, packet, out) {
            return Ok(());
        }
        let (is_switched, is_for_gateway) =
            (self.pipeline.is_switched(), header.dst == GATEWAY_MAC);
        let is_gateway = is_switched && self.has_hosts(in_port);
        let arp = cx.directory.and_then(|_| ArpMessage::parse(header, &packet.data));
        if is_gateway && Self::defends_address(cx, header, arp, in_port, out) {
            return Err(DropReason::Reserved);
        }
        let floods = egress == Egress::Flood && !is_for_gateway;
        // Only a frame that another switch may have flooded can come twice. Hosts also send identical frames.
        let may_be_double =
            Stage::of(packet.cookie).is_some() || !matches!(egress, Egress::Flow(_));
        if is_switched && floods {
            self.check_flood(cx, header, &packet.data, in_port, out)?;
        } else if !is_copy
            && may_be_double
            && self.view.is_link(in_port)
            && self.has_passed(cx, in_port, &packet.data)
        {
            return Err(DropReason::Returned);
        }
        if header.src != GATEWAY_MAC {
            let learnt = self.learn(cx, header, in_port, arp, out);
            if is_switched && matches!(learnt, Learnt::New | Learnt::Moved(_)) {
                self.known.waits.note_new(cx, header.from(), self.time);
            }
        }
        if is_switched {
            self.snoop(cx, header, &packet.data, in_port, out);
        }
        if is_gateway {
            self.answer_solicitation(cx, header, &packet.data, in_port, out);
        }
        if is_copy || is_gateway && Self::resolves_gateway(cx, header, arp, in_port, out) {
            return Ok(());
        }
        if is_for_gateway {
            return is_gateway
                .then(|| self.route_at_gateway(cx, header, &packet.data, out))
                .ok_or(DropReason::Reserved);
        }
        match egress {
            Egress::Flow(port) | Egress::Once(port) => {
                self.forward_once(cx, header, packet, in_port, port, out)
            }
            // Other switches may have flooded it without the controller, so no guard would know it.
            Egress::Flood if self.view.silent.contains(&in_port) => Err(DropReason::Blocked),
            Egress::Flood => self.flood(cx, header, packet, in_port, out),
            Egress::Drop => Err(DropReason::Nowhere),
        }
    }

    /// Handles a frame from no port: one that has passed its middleboxes, and that the gateway has not routed.
    #[cold]
    pub(super) fn handle_chained(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        self.log_if_denied(cx, packet, out);
        self.follow_path_mtu(cx, header, packet, out);
        let is_chained = (packet.in_port(), Stage::of(packet.cookie), header.dst)
            == (Some(PortNo::CONTROLLER), Some(Stage::Route), GATEWAY_MAC);
        is_chained
            .then(|| self.route_at_gateway(cx, header, &packet.data, out))
            .ok_or(DropReason::NoPort)
    }

    /// Reports a packet-in if it is the copy that a rule sends for the log.
    #[cold]
    pub(super) fn log_if_denied(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        let mut denial = || {
            let index = Tallies::of(&cx.setup.policy, cx.dpid)?.named_in(&packet.fields)?;
            let rule = cx.setup.policy.list_of(cx.dpid)?.list.rules.get(index)?;
            let new = || TokenBucket::new(LOGS_PER_SECOND, LOGS_PER_SECOND);
            self.known
                .limits
                .denials
                .entry(index)
                .or_insert_with(new)
                .spend(self.time.elapsed())
                .then_some(())?;
            let headers =
                headers_of(&packet.data)?.without(&[key::ETH_DST.id(), key::VLAN_VID.id()]);
            let headers = packet
                .in_port()
                .filter(|port| port.0 > 0)
                .into_iter()
                .fold(headers, |all, port| all.with(key::IN_PORT, port));
            Some(AppEvent::Denied(
                index + 1,
                rule.to_string(),
                ofctl::fields(&headers.to_match()).to_string(),
            ))
        };
        if Stage::of(packet.cookie) == Some(Stage::Track)
            && let Some(denial) = denial()
        {
            out.tell(denial);
        }
    }

    /// Returns the fragments of a datagram that the switch may have reassembled.
    #[cold]
    pub(super) fn fragments_of(
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
    ) -> Option<Vec<PacketIn>> {
        let parts = (cx.setup.tracks(cx.dpid) && header.dst != GATEWAY_MAC)
            .then(|| as_it_came(&packet.data))??;
        Some(
            parts
                .into_iter()
                .map(|data| PacketIn {
                    total_len: data.len() as u16,
                    data: data.into(),
                    ..packet.clone()
                })
                .collect(),
        )
    }

    /// Refuses a flooded frame that has returned, and has the controller flood if it may have.
    fn check_flood(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        frame: &[u8],
        in_port: PortNo,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        let (sender, frame) = (header.from(), with_own_tag(header, frame));
        let local = self.hosts.find(sender);
        let was_at = local.map(|port| (cx.dpid, port)).or_else(|| cx.place_of(sender));
        if self.is_edge(in_port) && was_at.is_some_and(|place| place != (cx.dpid, in_port)) {
            self.known.waits.note_move(sender, self.time);
        }
        let has_moved = self.known.waits.has_moved(sender, self.time);
        let circulates = has_moved && self.known.guard.is_repeat(in_port, &frame, self.time);
        if !circulates && self.known.guard.may_flood(cx.dpid, in_port, &frame, self.time) {
            return Ok(());
        }
        if has_moved && local == Some(in_port) {
            self.hosts.forget(sender);
            out.tell(AppEvent::Unplugged(vec![sender]));
        }
        Err(DropReason::Returned)
    }
}
