//! One owner that answers a flood, from the bytes of packet-ins to the bytes of answers. Its instructions are counted.

use crate::keyless::keyring;
use bytes::Bytes;
use migration::NodeId;
use migration::delivery::Delivery;
use migration::gate::Limit;
use migration::ownership::{Command, Level, Op, Ownership, Setting};
use migration::seat::{Body, Excess, HandOver, Io, Seat, SeatEvent, Settings, SwitchStatus, Timer};
use network::{AppEvent, Directory, Forwarding, Keyring, Signer, Station, Topology};
use openflow::channel::SwitchInfo;
use openflow::framing::Frames;
use openflow::{
    Answer, BufferId, Capabilities, Dpid, Frame, GenerationId, MacAddr, Match, Message, PacketIn,
    PacketInReason, Port, PortConfig, PortNo, PortState, Role, TableId, Text, Version, Xid, key,
};
use std::sync::Arc;
use std::time::Duration;

/// Hosts behind the switch. They talk in pairs, and each raises one packet-in a round.
pub const HOSTS: u16 = 1_000;
const PORTS: u32 = 4;
const ME: NodeId = NodeId(1);
const SWITCH: Dpid = Dpid(1);

/// Has a seat with the built-in forwarding learn all hosts and then answer `rounds` rounds; returns the flows that it sent in those.
pub fn answer(version: Version, delivery: Delivery, rounds: u32) -> u64 {
    let mut node = Node::new(version, delivery);
    let settings =
        Settings { held: Limit::default(), table: TableId(0), may_meter: false, has_guest: false };
    let mut seat = Seat::new(&mut node, switch(version), Forwarding::new(0), settings);
    let flood = flood(version);
    for round in 0..WARM_UP + rounds {
        if round <= WARM_UP {
            (node.flows, node.now) = (0, node.now + Duration::from_secs(1));
            node.serve(&mut seat);
            seat.handle_timer(&mut node, Timer::Lease);
            seat.handle_timer(&mut node, Timer::Tick);
            // Checkpoints begin when a standby asks.
            let (dpid, migration, from) = (SWITCH, Default::default(), NodeId(2));
            seat.handle_peer(
                &mut node,
                HandOver { dpid, migration, from, body: Body::WantCheckpoint },
            );
            node.serve(&mut seat);
        }
        node.now += Duration::from_millis(1);
        let mut frames = Frames::of(flood.clone());
        while let Some(Ok(mut frame)) = frames.next() {
            seat.handle_frame(&mut node, &frame);
            while frames.next_packet_in(&mut frame) {
                seat.handle_frame(&mut node, &frame);
            }
        }
        seat.flush(&mut node);
        node.serve(&mut seat);
        node.out.clear();
    }
    node.flows
}

/// Rounds in which the seat claims the switch, probes its ports, and learns the hosts.
const WARM_UP: u32 = 5;

pub(crate) fn switch(version: Version) -> SwitchInfo {
    let port = |number| Port {
        port_no: PortNo(number),
        hw_addr: MacAddr([6, 0, 0, 0, 0, number as u8]),
        name: Text::default(),
        config: PortConfig::empty(),
        state: PortState::LIVE,
        properties: Vec::new(),
    };
    SwitchInfo {
        dpid: SWITCH,
        version,
        auxiliary_id: 0,
        n_tables: 1,
        capabilities: Capabilities::empty(),
        role: Role::Equal,
        generation_id: Some(GenerationId(0)),
        ports: (1..=PORTS).map(port).collect(),
    }
}

fn packet_in(buffer_id: BufferId, port: PortNo, data: Bytes) -> Message {
    Message::PacketIn(PacketIn {
        buffer_id,
        total_len: data.len() as u16,
        reason: PacketInReason::TABLE_MISS,
        table_id: TableId(0),
        cookie: PacketIn::NO_COOKIE,
        fields: Match::any().with(key::IN_PORT, port),
        data,
    })
}

fn flood(version: Version) -> Bytes {
    let mut bytes = Vec::new();
    for host in 0..HOSTS {
        let address = |host: u16| [&[2, 0, 0, 0][..], &host.to_be_bytes()].concat();
        let frame = [address(host ^ 1), address(host), vec![8, 0], vec![0; 50]].concat();
        let message =
            packet_in(BufferId(host.into()), PortNo(1 + u32::from(host) % PORTS), frame.into());
        openflow::encode(version, Xid(0), &message, &mut bytes).expect("every version can say it");
    }
    bytes.into()
}

/// A node whose standby is not connected, and a switch that grants roles and returns checkpoints.
struct Node {
    version: Version,
    state: Ownership,
    now: Duration,
    directory: Option<Arc<Directory>>,
    out: Vec<u8>,
    replies: Vec<Message>,
    flows: u64,
}

impl Node {
    fn new(version: Version, delivery: Delivery) -> Self {
        let mut state = Ownership::default();
        for op in [
            Op::Register { node: ME, boot: 1, addresses: Default::default() },
            Op::Raise(Level::NEWEST),
            Op::Connected {
                node: ME,
                boot: 1,
                up: vec![(SWITCH, GenerationId(0)).into()],
                down: Vec::new(),
            },
            Op::Register { node: NodeId(2), boot: 1, addresses: Default::default() },
            Op::Set { changes: vec![Setting::Delivery(delivery)], reason: String::new() },
        ] {
            let reply = state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            reply.result.expect("a new cluster allows it");
        }
        let directory = Some(Arc::new(Directory::new(0)));
        Self {
            version,
            state,
            now: Duration::ZERO,
            directory,
            out: Vec::new(),
            replies: Vec::new(),
            flows: 0,
        }
    }

    /// Gives the seat what the switch has to say.
    fn serve(&mut self, seat: &mut Seat<Forwarding>) {
        for message in std::mem::take(&mut self.replies) {
            let frame = Frame { version: self.version, xid: Xid(0), message };
            seat.handle_frame(self, &frame);
        }
    }
}

impl Io for Node {
    fn me(&self) -> NodeId {
        ME
    }

    fn now(&self) -> Duration {
        self.now
    }

    fn look_at_clock(&mut self) {}

    fn unix_us(&self) -> u64 {
        0
    }

    fn has_lease(&self) -> bool {
        true
    }

    fn had_lease(&self) -> bool {
        true
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        read(&self.state)
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::new(Topology::with_segments([], []))
    }

    fn keys(&self) -> Arc<Keyring> {
        keyring(Signer(ME.0))
    }

    fn new_directory(&mut self) -> Option<Arc<Directory>> {
        self.directory.take()
    }

    fn unplugged(&mut self) -> Vec<Arc<[Station]>> {
        Vec::new()
    }

    fn load(&self) -> u32 {
        0
    }

    fn excess(&self) -> Excess {
        Excess::default()
    }

    fn send(&mut self, message: &Message) -> Xid {
        match message {
            Message::RoleRequest(request) => self.replies.push(Message::RoleReply(*request)),
            Message::PacketOut(packet) => {
                self.replies.push(packet_in(
                    BufferId::NO_BUFFER,
                    PortNo::CONTROLLER,
                    packet.data.clone(),
                ));
            }
            _ => {}
        }
        self.send_command(message)
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        self.flows += u64::from(matches!(message, Message::FlowMod(_)));
        // A session does not send what its version cannot say, either.
        let _ = openflow::encode(self.version, Xid(0), message, &mut self.out);
        Xid(0)
    }

    fn answer(&mut self, answer: Answer<'_>) -> Xid {
        let is_sent = answer.encode(self.version, Xid(0), &mut self.out).is_ok();
        self.flows += u64::from(is_sent && matches!(answer, Answer::Flow(_)));
        Xid(0)
    }

    fn take_back(&mut self, _: Xid) -> Option<Message> {
        None
    }

    fn forget_commands(&mut self) {}

    fn set_timer(&mut self, _: Timer, _: Duration) {}

    fn clear_timer(&mut self, _: Timer) {}

    fn tell(&mut self, _: NodeId, _: HandOver) {}

    fn propose(&mut self, _: Op) {}

    fn take_place(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn give_place_back(&mut self) {}

    fn nudge(&mut self) {}

    fn tell_cluster(&mut self, _: AppEvent) {}

    fn show(&mut self, _: &SwitchStatus) {}

    fn report(&mut self, _: SeatEvent<'_>) {}
}
