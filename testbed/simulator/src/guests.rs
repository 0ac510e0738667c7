//! A guest beside each node, which knows nothing of Baton: it floods every packet.

use bytes::BytesMut;
use openflow::channel::{self, Channel, Event};
use openflow::{Action, FlowMod, Frame, Message, PacketOut, PortNo, Version, Xid, framing};
use platform::net::{TcpListener, TcpStream};
use std::io;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const VERSION: Version = Version::V1_3;

/// Serves `address` until its machine's node ends.
pub(crate) async fn run(address: SocketAddr) -> io::Result<()> {
    let listener = TcpListener::bind(address, 128)?;
    loop {
        tokio::spawn(serve(listener.accept().await?.0));
    }
}

async fn serve(mut stream: TcpStream) -> io::Result<()> {
    let (mut channel, mut inbox, mut actions) =
        (Channel::new(&[VERSION]), BytesMut::new(), Vec::new());
    channel.handle(Event::Opened, &mut actions);
    loop {
        let mut out = Vec::new();
        actions
            .drain(..)
            .filter_map(answer)
            .try_for_each(|it| it.encode(&mut out))
            .map_err(io::Error::other)?;
        stream.write_all(&out).await?;
        inbox.reserve(4_096);
        if stream.read_buf(&mut inbox).await? == 0 {
            return Ok(());
        }
        framing::take_frames(&mut inbox)
            .flatten()
            .for_each(|it| channel.handle(Event::Frame(it), &mut actions));
    }
}

fn answer(action: channel::Action) -> Option<Frame> {
    let message = match action {
        channel::Action::Send(frame) => return Some(frame),
        channel::Action::Up(_) => Message::FlowMod(
            FlowMod::add().with_priority(0).with_actions([Action::output(PortNo::CONTROLLER)]),
        ),
        channel::Action::Deliver(Frame { message: Message::PacketIn(packet), .. }) => {
            Message::PacketOut(PacketOut::new([Action::output(PortNo::FLOOD)], packet.data))
        }
        _ => return None,
    };
    Some(Frame { version: VERSION, xid: Xid(7), message })
}
