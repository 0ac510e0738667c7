//! A flood at an owner and its standby, from the bytes that a session reads to those that it writes. Their instructions are counted.

use crate::fixtures::{self, PORTS, SWITCH, connected, keyring, register, switch};
use crate::stubs::io_stubs;
use bytes::{Bytes, BytesMut};
use migration::NodeId;
use migration::delivery::{Checkpoint, Delivery};
use migration::gate::Limit;
use network::{Directory, Forwarding, Keyring, Signer, Topology};
use openflow::framing::{Frames, take_from_switch};
use openflow::outbox::{Outbox, Retention};
use openflow::{
    Answer, BufferId, BundleControl, BundleControlType, BundleFlags, GenerationId, Message,
    PacketIn, PortNo, Version, Xid,
};
use seat::{Body, HandOver, Io, Seat, SeatEvent, Timer};
use state::{Level, Op, Ownership, Setting};
use std::sync::Arc;
use std::time::Duration;

/// Hosts behind the switch. They talk in pairs, and each raises one packet-in a round.
pub const HOSTS: u16 = 1_000;
const OWNER: NodeId = NodeId(1);
const STANDBY: NodeId = NodeId(2);

/// How a flood is received.
#[derive(Clone, Copy, Debug)]
pub struct Flood {
    /// The switch's version.
    pub version: Version,
    /// The cluster's delivery.
    pub delivery: Delivery,
    /// Whether a standby reads the flood too.
    pub has_standby: bool,
    /// Bytes of one read.
    pub read_bytes: usize,
}

/// What a flood has led to.
#[derive(Debug, Eq, PartialEq)]
pub struct Outcome {
    /// The flows that the owner has sent.
    pub flows: u64,
    /// The checkpoints of the last round, which have digests of all its packets.
    pub checkpoints: Vec<u8>,
    /// The copies and checkpoints that the standby still keeps, if it has never been out of step.
    pub unconfirmed: Option<u64>,
}

impl Flood {
    /// Has the owner learn all hosts, and then answer `rounds` rounds.
    pub fn run(self, rounds: u32) -> Outcome {
        let settings = fixtures::settings(Limit::default());
        let ids = [OWNER].into_iter().chain(self.has_standby.then_some(STANDBY));
        let mut nodes = Vec::from_iter(ids.map(|id| {
            let mut node = Node::new(id, self.version, self.delivery);
            (Seat::new(&mut node, switch(self.version), Forwarding::new(0), settings), node)
        }));
        let (flood, mut checkpoints) = (flood(self.version), Vec::new());
        for round in 0..WARM_UP + rounds {
            for (seat, node) in &mut nodes {
                if round <= WARM_UP {
                    node.warm_up(seat);
                }
                node.now += Duration::from_millis(1);
                flood.chunks(self.read_bytes).for_each(|bytes| node.read(seat, bytes));
            }
            checkpoints = std::mem::take(&mut nodes[0].1.checkpoints);
            for (seat, node) in &mut nodes {
                checkpoints.chunks(self.read_bytes).for_each(|bytes| node.read(seat, bytes));
            }
        }
        let standby =
            nodes.get(1).filter(|(seat, node)| seat.status().is_in_step && node.gaps == 0);
        let unconfirmed = standby
            .map(|(seat, _)| seat.unconfirmed(STANDBY).map_or(0, |it| it.last + 1 - it.first));
        Outcome { flows: nodes[0].1.flows, checkpoints, unconfirmed }
    }
}

/// Rounds in which the seat claims the switch, probes its ports, and learns the hosts.
const WARM_UP: u32 = 15;

fn packet_in(buffer_id: BufferId, port: PortNo, data: Bytes) -> Message {
    let cookie = PacketIn::NO_COOKIE;
    Message::PacketIn(PacketIn { buffer_id, cookie, ..PacketIn::miss(port, data) })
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

/// A node, and a switch that returns checkpoints. It replies to requests and commits only until the flood begins.
struct Node {
    id: NodeId,
    version: Version,
    state: Ownership,
    now: Duration,
    directory: Option<Arc<Directory>>,
    inbox: BytesMut,
    out: Outbox,
    replies: Vec<u8>,
    checkpoints: Vec<u8>,
    gaps: u64,
    flows: u64,
}

impl Node {
    fn new(id: NodeId, version: Version, delivery: Delivery) -> Self {
        let mut state = Ownership::default();
        for op in [
            register(OWNER),
            Op::Raise(Level::NEWEST),
            connected(OWNER, SWITCH, GenerationId(0)),
            register(STANDBY),
            connected(STANDBY, SWITCH, GenerationId(0)),
            fixtures::set(Setting::Delivery(delivery)),
        ] {
            state.apply(fixtures::command(op)).result.expect("a new cluster allows it");
        }
        let directory = Some(Arc::new(Directory::new(0)));
        Self {
            id,
            version,
            state,
            now: Duration::ZERO,
            directory,
            inbox: BytesMut::new(),
            out: Outbox::new(version, Retention::default()),
            checkpoints: Vec::new(),
            gaps: 0,
            replies: Vec::new(),
            flows: 0,
        }
    }

    /// Lets a second pass.
    fn warm_up(&mut self, seat: &mut Seat<Forwarding>) {
        (self.flows, self.now) = (0, self.now + Duration::from_secs(1));
        let replies = std::mem::take(&mut self.replies);
        self.read(seat, &replies);
        seat.handle_timer(self, Timer::Lease);
        seat.handle_timer(self, Timer::Tick);
        // Checkpoints begin when a standby asks.
        let (dpid, migration, from) = (SWITCH, Default::default(), STANDBY);
        seat.handle_peer(self, HandOver { dpid, migration, from, body: Body::WantCheckpoint });
    }

    /// Makes the calls that a session makes for each packet-in of a read.
    fn read(&mut self, seat: &mut Seat<Forwarding>, bytes: &[u8]) {
        self.inbox.extend_from_slice(bytes);
        let mut frames = Frames::of(take_from_switch(&mut self.inbox).0);
        while let Some(Ok(mut frame)) = frames.next() {
            seat.handle_frame(self, &frame);
            seat.handle_packet_ins(self, &mut frame, &mut frames);
        }
        seat.flush(self);
        while self.out.waiting() > 0 {
            self.out.advance(self.out.pending().len());
        }
    }
}

impl Io for Node {
    io_stubs!();

    fn me(&self) -> NodeId {
        self.id
    }

    fn now(&self) -> Duration {
        self.now
    }

    fn unix_us(&self) -> u64 {
        0
    }

    fn has_lease(&self) -> bool {
        true
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        read(&self.state)
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::new(Topology::with_segments([], []))
    }

    fn keys(&self) -> Arc<Keyring> {
        keyring(Signer(OWNER.0))
    }

    fn new_directory(&mut self) -> Option<Arc<Directory>> {
        self.directory.take()
    }

    fn load(&self) -> u32 {
        0
    }

    fn send(&mut self, message: &Message) -> Xid {
        self.send_command(message)
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        let xid = self.out.send_command(message);
        let command = if let Message::BundleAdd(add) = message { &*add.message } else { message };
        let (reply, stream) = match command {
            Message::RoleRequest(request) => (Message::RoleReply(*request), &mut self.replies),
            Message::BarrierRequest => (Message::BarrierReply, &mut self.replies),
            Message::BundleControl(commit) => {
                let reply =
                    BundleControl { kind: BundleControlType::CommitReply, ..commit.clone() };
                (Message::BundleControl(reply), &mut self.replies)
            }
            Message::PacketOut(packet) if Checkpoint::sent_by(command).is_some() => (
                packet_in(BufferId::NO_BUFFER, PortNo::CONTROLLER, packet.data.clone()),
                &mut self.checkpoints,
            ),
            _ => {
                self.flows += u64::from(
                    matches!(command, Message::FlowMod(it) if it.buffer_id != BufferId::NO_BUFFER),
                );
                return xid;
            }
        };
        openflow::encode(self.version, xid, &reply, stream).expect("the request had this version");
        xid
    }

    fn answer(&mut self, answer: Answer<'_>) -> Xid {
        self.flows += u64::from(matches!(answer, Answer::Flow(_)));
        self.out.answer(answer)
    }

    fn answer_in(&mut self, bundle: (u32, BundleFlags), answer: Answer<'_>) -> Xid {
        self.flows += u64::from(matches!(answer, Answer::Flow(_)));
        self.out.answer_in(bundle, answer)
    }

    fn take_back(&mut self, _: Xid) -> Option<Message> {
        None
    }

    fn set_timer(&mut self, _: Timer, _: Duration) {}

    fn clear_timer(&mut self, _: Timer) {}

    fn tell(&mut self, _: NodeId, _: HandOver) {}

    fn propose(&mut self, _: Op) {}

    fn take_place(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn nudge(&mut self) {}

    fn report(&mut self, event: SeatEvent<'_>) {
        self.gaps += u64::from(matches!(event, SeatEvent::Gap(_)));
    }
}
