//! Proxy replies to ARP and neighbour requests, which save a flood.

use super::Forwarding;
use crate::packet::ethernet::Header;
use crate::packet::resolution::ArpMessage;
use crate::{Context, Out};
use openflow::{Action, Message, PacketIn, PacketOut, PortNo};

impl Forwarding {
    /// Replies to a request for a known host; returns whether it did.
    pub(super) fn resolves(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
        in_port: PortNo,
        arp: Option<ArpMessage>,
        out: &mut dyn Out,
    ) -> bool {
        let Some(request) = arp.and_then(|arp| arp.request) else { return false };
        let (true, Some(directory), Some(answered)) =
            (self.is_edge(in_port), cx.directory, &mut self.answered)
        else {
            return false;
        };
        let user = directory.user_of(header.vlan, request.target);
        // A host behind the same port receives the request itself.
        let user = user
            .filter(|user| user.answers_for(request.target) && user.place() != (cx.dpid, in_port));
        let Some(user) = user else { return false };
        let answer = request.answer(header, &packet.data, user.station.address);
        let Some(answer) =
            answer.filter(|_| answered.is_first(header.from(), request.target, self.now))
        else {
            return false;
        };
        self.stats.resolved += 1;
        out.send(&Message::PacketOut(PacketOut::new([Action::output(in_port)], answer)));
        true
    }
}
