//! A guest: an ordinary controller that knows nothing of Baton.
//!
//! Every guest has the same configuration: it deletes all flows, and adds a table-miss flow. It floods each packet, and answers some
//! with a flow too. Guests choose these flows differently, and a flow's cookie names the guest and the packet:
//!
//! ```text
//! | 0x6000 16 | node 16 | packet 32 |
//! ```

use crate::numbered::{ETHERTYPE, Numbered};
use migration::NodeId;
use network::declared::cookie;
use openflow::{
    Action, FlowMod, FlowStats, FlowStatsRequest, Frame, Hello, MacAddr, Match, Message,
    MultipartReplyBody, MultipartRequest, MultipartRequestBody, PacketIn, PacketOut, PortNo,
    Version, Xid, key,
};
use std::collections::VecDeque;

/// A guest's side of its connection for one switch.
#[derive(Debug)]
pub(super) struct Guest {
    node: NodeId,
    version: Version,
    last_xid: u32,
    echoes: u32,
    has_seen_packet: bool,
    /// Its requests for flows that have no whole reply yet.
    reads: VecDeque<Xid>,
}

/// What happens to a guest.
#[derive(Clone, Copy, Debug)]
pub(super) enum GuestEvent {
    /// It gets a new connection.
    Connected,
    /// This packet-in is on its way to it, for an answer.
    Queued(u64),
    /// It gets that packet-in.
    Given(u64),
}

/// The priority of the flow that takes all numbered packets, and so is in use. Each guest adds it for its first packet.
pub(super) const IN_USE: u16 = 5;
/// A guest answers every so many packets with a flow that no packet matches.
pub(super) const FLOW_EVERY: u64 = 8;
/// A guest reads the flows after so many echo requests.
const READ_EVERY: u32 = 4;
/// The cookie of the table-miss flow, and the prefix of the others.
const COOKIE: u64 = 0x6000 << 48;

impl Guest {
    pub(super) fn new(node: NodeId, version: Version) -> Self {
        Self {
            node,
            version,
            last_xid: 0,
            echoes: 0,
            has_seen_packet: false,
            reads: VecDeque::new(),
        }
    }

    /// Takes in a message of its switch; returns its answers, or the promise that the message breaks.
    pub(super) fn handle(&mut self, frame: &Frame) -> Result<Vec<Frame>, String> {
        let requests = match &frame.message {
            Message::Hello(_) => {
                let hello = Hello::offering(&[self.version]).map(Message::Hello);
                hello.into_iter().chain([Message::FeaturesRequest]).collect()
            }
            Message::FeaturesReply(_) => {
                let miss = FlowMod::add()
                    .with_cookie(COOKIE)
                    .with_actions([Action::output(PortNo::CONTROLLER)]);
                vec![Message::FlowMod(FlowMod::delete()), Message::FlowMod(miss)]
            }
            Message::EchoRequest(data) => {
                let reply = Frame { message: Message::EchoReply(data.clone()), ..*frame };
                return Ok([reply].into_iter().chain(self.read_flows()).collect());
            }
            Message::PacketIn(packet) => self.answer(packet)?,
            Message::MultipartReply(reply) => {
                if let MultipartReplyBody::Flow(flows) = &reply.body {
                    self.check_flows(frame.xid, flows, reply.has_more())?;
                }
                Vec::new()
            }
            Message::Error(error) => return Err(format!("gets the error {}", error.code)),
            _ => Vec::new(),
        };
        Ok(requests.into_iter().map(|message| self.frame(message)).collect())
    }

    /// Returns whether it has waited for a reply since before its last request.
    pub(super) fn lacks_reply(&self) -> bool {
        self.reads.len() > 1
    }

    /// Returns whether it has had too few echo requests to prove that its configuration is over.
    pub(super) fn is_young(&self) -> bool {
        self.echoes <= 3
    }

    fn answer(&mut self, packet: &PacketIn) -> Result<Vec<Message>, String> {
        let Some(Numbered { number, .. }) = Numbered::decode(&packet.data) else {
            return Err("gets a packet-in that no host has caused".to_owned());
        };
        let choice =
            Action::Output { port: PortNo::CONTROLLER, max_len: 1_000 + self.node.0 as u16 };
        let flow =
            FlowMod::add().with_cookie(COOKIE | self.node.0 << 32 | number).with_actions([choice]);
        let mut answers = Vec::new();
        if !std::mem::replace(&mut self.has_seen_packet, true) {
            let numbered = Match::any().with(key::ETH_TYPE, ETHERTYPE);
            answers.push(Message::FlowMod(flow.clone().with_priority(IN_USE).with_match(numbered)));
        }
        if number.is_multiple_of(FLOW_EVERY) {
            let [.., a, b, c, d] = number.to_be_bytes();
            let unused = Match::any().with(key::ETH_DST, MacAddr([6, 0, a, b, c, d]));
            answers.push(Message::FlowMod(flow.with_priority(IN_USE + 1).with_match(unused)));
        }
        let flood = PacketOut::new([Action::output(PortNo::FLOOD)], packet.data.clone());
        let in_port = packet.in_port().unwrap_or(flood.in_port);
        answers.push(Message::PacketOut(PacketOut { in_port, ..flood }));
        Ok(answers)
    }

    fn read_flows(&mut self) -> Option<Frame> {
        self.echoes += 1;
        if !self.echoes.is_multiple_of(READ_EVERY) {
            return None;
        }
        let request = MultipartRequest::new(MultipartRequestBody::Flow(FlowStatsRequest::all()));
        let frame = self.frame(Message::MultipartRequest(request));
        self.reads.push_back(frame.xid);
        Some(frame)
    }

    fn check_flows(&mut self, xid: Xid, flows: &[FlowStats], has_more: bool) -> Result<(), String> {
        let awaited = if has_more { self.reads.front().copied() } else { self.reads.pop_front() };
        if awaited != Some(xid) {
            return Err(format!("gets flows for {xid:?}, and awaits those for {awaited:?}"));
        }
        match flows.iter().find(|flow| cookie::is_declared(flow.cookie)) {
            Some(flow) => Err(format!("sees the declared flow {:#x}", flow.cookie)),
            None => Ok(()),
        }
    }

    fn frame(&mut self, message: Message) -> Frame {
        self.last_xid += 1;
        Frame { version: self.version, xid: Xid(self.last_xid), message }
    }
}

/// Returns whether a guest has added the flow with this cookie.
pub(super) fn is_guests(cookie: u64) -> bool {
    cookie & cookie::MASK == COOKIE
}

/// Returns the guest and the packet that a flow with this cookie answers, if it is an answer.
pub(super) fn origin(cookie: u64) -> Option<(NodeId, u64)> {
    let origin = (NodeId(cookie >> 32 & 0xffff), cookie & 0xffff_ffff);
    (is_guests(cookie) && cookie != COOKIE).then_some(origin)
}
