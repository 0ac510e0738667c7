//! A controller that knows nothing of Baton: it deletes all flows, adds its own, and floods every packet.

use bytes::{Bytes, BytesMut};
use openflow::channel::{self, Channel, Event};
use openflow::{
    Action, BufferId, FlowMod, FlowStatsRequest, Frame, Message, MultipartReply,
    MultipartReplyBody, MultipartRequest, MultipartRequestBody, PacketOut, PortNo, TableId,
    Version, Xid, framing,
};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

pub(super) struct Hub {
    pub(super) address: SocketAddr,
    behaviour: watch::Sender<Behaviour>,
    stats: Arc<Mutex<Stats>>,
    _task: JoinSet<()>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Behaviour {
    Prompt,
    /// It keeps its packet-outs until it is prompt again.
    Slow,
    /// It reads nothing.
    Hung,
    /// It closes every connection.
    Dead,
}

#[derive(Debug, Default)]
pub(super) struct Stats {
    pub(super) packet_ins: u64,
    pub(super) buffered: u64,
    /// Errors, and messages that it has not asked for.
    pub(super) unexpected: u64,
    /// The number of flows in each whole answer to a request for them.
    pub(super) dumps: Vec<usize>,
}

/// One connection.
struct Connection {
    channel: Channel,
    stats: Arc<Mutex<Stats>>,
    out: Vec<u8>,
    answers: Vec<Message>,
    /// The flows so far, while a request for them is under way.
    dump: Option<usize>,
}

/// The flows of a hub, which fill two parts of a reply.
pub(super) const FLOWS: usize = 120;
/// Packet-ins after which a hub asks for its flows again.
const DUMP_EVERY: u64 = 10;
const XID: Xid = Xid(7);

impl Hub {
    pub(super) async fn start(version: Version, behaviour: Behaviour) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (behaviour, stats, mut task) =
            (watch::Sender::new(behaviour), Arc::default(), JoinSet::new());
        let (behaviours, shared) = (behaviour.subscribe(), Arc::clone(&stats));
        task.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let (channel, stats) = (Channel::new(&[version]), Arc::clone(&shared));
                let connection =
                    Connection { channel, stats, out: vec![], answers: vec![], dump: None };
                connections.spawn(connection.serve(stream, behaviours.clone()));
            }
        });
        Self { address, behaviour, stats, _task: task }
    }

    pub(super) fn set(&self, behaviour: Behaviour) {
        self.behaviour.send_replace(behaviour);
    }

    pub(super) fn stats(&self) -> MutexGuard<'_, Stats> {
        self.stats.lock().unwrap()
    }
}

impl Connection {
    async fn serve(
        mut self,
        mut stream: TcpStream,
        mut behaviours: watch::Receiver<Behaviour>,
    ) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut inbox = BytesMut::with_capacity(1 << 16);
        self.drive(Event::Opened);
        loop {
            let behaviour = *behaviours.borrow_and_update();
            match behaviour {
                Behaviour::Prompt => {
                    std::mem::take(&mut self.answers).into_iter().for_each(|it| self.send(it))
                }
                Behaviour::Slow | Behaviour::Hung => {}
                Behaviour::Dead => return Ok(()),
            }
            stream.write_all(&std::mem::take(&mut self.out)).await?;
            tokio::select! {
                biased;
                changed = behaviours.changed() => changed.map_err(io::Error::other)?,
                read = stream.read_buf(&mut inbox), if behaviour != Behaviour::Hung => if read? == 0 {
                    return Ok(());
                },
            }
            framing::take_frames(&mut inbox)
                .for_each(|frame| self.drive(Event::Frame(frame.unwrap())));
        }
    }

    fn drive(&mut self, event: Event) {
        let mut actions = vec![];
        self.channel.handle(event, &mut actions);
        for action in actions {
            match action {
                channel::Action::Send(frame) => frame.encode(&mut self.out).unwrap(),
                channel::Action::Up(_) => self.install_flows(),
                channel::Action::Deliver(frame) => self.receive(frame),
                _ => {}
            }
        }
    }

    fn install_flows(&mut self) {
        self.send(Message::FlowMod(FlowMod::delete()));
        let ask =
            FlowMod::add().with_actions([Action::Output { port: PortNo::CONTROLLER, max_len: 14 }]);
        let later = TableId((self.channel.version() > Version::V1_0).into());
        for priority in 1..FLOWS as u16 {
            self.send(Message::FlowMod(ask.clone().with_table(later).with_priority(priority)));
        }
        self.send(Message::FlowMod(ask.with_priority(0)));
    }

    fn receive(&mut self, frame: Frame) {
        let stats = Arc::clone(&self.stats);
        let mut stats = stats.lock().unwrap();
        match frame.message {
            Message::PacketIn(packet) => {
                let is_buffered = packet.buffer_id != BufferId::NO_BUFFER;
                stats.packet_ins += 1;
                stats.buffered += u64::from(is_buffered);
                let data = if is_buffered { Bytes::new() } else { packet.data };
                let flood = PacketOut::new([Action::output(PortNo::FLOOD)], data);
                self.answers
                    .push(Message::PacketOut(PacketOut { buffer_id: packet.buffer_id, ..flood }));
                if self.dump.is_none() && stats.packet_ins.is_multiple_of(DUMP_EVERY) {
                    self.dump = Some(0);
                    let all = MultipartRequestBody::Flow(FlowStatsRequest::all());
                    self.send(Message::MultipartRequest(MultipartRequest::new(all)));
                }
            }
            Message::MultipartReply(MultipartReply {
                flags,
                body: MultipartReplyBody::Flow(flows),
            }) if frame.xid == XID => {
                self.dump = self.dump.map(|before| before + flows.len());
                stats.dumps.extend(self.dump.take_if(|_| flags.is_empty()));
            }
            _ => stats.unexpected += 1,
        }
    }

    fn send(&mut self, message: Message) {
        openflow::encode(self.channel.version(), XID, &message, &mut self.out).unwrap();
    }
}
