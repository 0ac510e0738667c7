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
    mood: watch::Sender<Mood>,
    books: Arc<Mutex<Books>>,
    _task: JoinSet<()>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Mood {
    Prompt,
    /// It keeps its packet-outs until it is prompt again.
    Slow,
    /// It reads nothing.
    Hung,
    /// It closes every connection.
    Dead,
}

#[derive(Debug, Default)]
pub(super) struct Books {
    pub(super) packet_ins: u64,
    pub(super) buffered: u64,
    /// Errors, and messages that it has not asked for.
    pub(super) surprises: u64,
    /// The number of flows in each whole answer to a request for them.
    pub(super) dumps: Vec<usize>,
}

/// One connection.
struct Talk {
    channel: Channel,
    books: Arc<Mutex<Books>>,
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
    pub(super) async fn start(version: Version, mood: Mood) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (mood, books, mut task) = (watch::Sender::new(mood), Arc::default(), JoinSet::new());
        let (moods, shared) = (mood.subscribe(), Arc::clone(&books));
        task.spawn(async move {
            let mut talks = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let (channel, books) = (Channel::new(&[version]), Arc::clone(&shared));
                let talk = Talk { channel, books, out: vec![], answers: vec![], dump: None };
                talks.spawn(talk.serve(stream, moods.clone()));
            }
        });
        Self { address, mood, books, _task: task }
    }

    pub(super) fn set(&self, mood: Mood) {
        self.mood.send_replace(mood);
    }

    pub(super) fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap()
    }
}

impl Talk {
    async fn serve(
        mut self,
        mut stream: TcpStream,
        mut moods: watch::Receiver<Mood>,
    ) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut inbox = BytesMut::with_capacity(1 << 16);
        self.drive(Event::Opened);
        loop {
            let mood = *moods.borrow_and_update();
            match mood {
                Mood::Prompt => {
                    std::mem::take(&mut self.answers).into_iter().for_each(|it| self.send(it))
                }
                Mood::Slow | Mood::Hung => {}
                Mood::Dead => return Ok(()),
            }
            stream.write_all(&std::mem::take(&mut self.out)).await?;
            tokio::select! {
                changed = moods.changed() => changed.map_err(io::Error::other)?,
                read = stream.read_buf(&mut inbox), if mood != Mood::Hung => if read? == 0 {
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
                channel::Action::Up(_) => self.furnish(),
                channel::Action::Deliver(frame) => self.hear(frame),
                _ => {}
            }
        }
    }

    fn furnish(&mut self) {
        self.send(Message::FlowMod(FlowMod::delete()));
        let ask =
            FlowMod::add().with_actions([Action::Output { port: PortNo::CONTROLLER, max_len: 14 }]);
        let later = TableId((self.channel.version() > Version::V1_0).into());
        for priority in 1..FLOWS as u16 {
            self.send(Message::FlowMod(ask.clone().with_table(later).with_priority(priority)));
        }
        self.send(Message::FlowMod(ask.with_priority(0)));
    }

    fn hear(&mut self, frame: Frame) {
        let books = Arc::clone(&self.books);
        let mut books = books.lock().unwrap();
        match frame.message {
            Message::PacketIn(packet) => {
                let is_buffered = packet.buffer_id != BufferId::NO_BUFFER;
                books.packet_ins += 1;
                books.buffered += u64::from(is_buffered);
                let data = if is_buffered { Bytes::new() } else { packet.data };
                let flood = PacketOut::new([Action::output(PortNo::FLOOD)], data);
                self.answers
                    .push(Message::PacketOut(PacketOut { buffer_id: packet.buffer_id, ..flood }));
                if self.dump.is_none() && books.packet_ins.is_multiple_of(DUMP_EVERY) {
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
                books.dumps.extend(self.dump.take_if(|_| flags.is_empty()));
            }
            _ => books.surprises += 1,
        }
    }

    fn send(&mut self, message: Message) {
        openflow::encode(self.channel.version(), XID, &message, &mut self.out).unwrap();
    }
}
