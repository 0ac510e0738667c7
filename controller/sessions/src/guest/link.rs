//! The TCP connection to the guest for one switch, dialled again whenever it ends.

use bytes::{Bytes, BytesMut};
use openflow::{Frame, Refusal, framing};
use platform::net::TcpStream;
use session_core::LinkEvent;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWrite};
use tokio::time::{sleep, timeout};

/// A connection with its buffers.
pub(crate) struct Link {
    socket: Socket,
    inbox: BytesMut,
    outbox: Vec<u8>,
    /// How many bytes of the outbox are written.
    written: usize,
}

enum Socket {
    Dialling(Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>),
    Open(TcpStream),
}

/// Unwritten bytes beyond which the guest gets no packet-ins.
const HIGH_WATER: usize = 1 << 20;
/// Unwritten bytes beyond which the link is closed.
const MAX_UNWRITTEN: usize = 64 << 20;
/// Free bytes in the buffer before each read.
const READ_CHUNK: usize = 16 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

impl Link {
    /// Returns a link that connects after a `pause`.
    pub(crate) fn dial(address: SocketAddr, pause: Duration) -> Self {
        let socket = Socket::Dialling(Box::pin(async move {
            sleep(pause).await;
            connect(address).await
        }));
        Self { socket, inbox: BytesMut::new(), outbox: Vec::new(), written: 0 }
    }

    /// Connects, or reads.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<LinkEvent> {
        self.try_poll(cx)
            .map(|event| event.unwrap_or_else(|error| LinkEvent::Failed(error.to_string())))
    }

    /// Writes what the socket takes.
    pub(crate) fn write(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let Socket::Open(stream) = &mut self.socket else { return Ok(()) };
        while self.written < self.outbox.len() {
            match Pin::new(&mut *stream).poll_write(cx, &self.outbox[self.written..])? {
                Poll::Ready(0) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(n) => self.written += n,
                Poll::Pending => break,
            }
        }
        // No more bytes are moved than were written.
        if self.written >= self.unwritten() {
            self.outbox.drain(..std::mem::take(&mut self.written));
            self.outbox.shrink_to(2 * HIGH_WATER);
        }
        if self.unwritten() > MAX_UNWRITTEN {
            return Err(io::Error::other(format!(
                "it has left {} MiB unread",
                MAX_UNWRITTEN >> 20
            )));
        }
        Ok(())
    }

    /// Returns the next whole message that was read.
    pub(crate) fn next_message(&mut self) -> Result<Option<Bytes>, Refusal> {
        framing::next_frame(&mut self.inbox)
    }

    pub(crate) fn send(&mut self, frame: &Frame) {
        if let Err(error) = frame.encode(&mut self.outbox) {
            tracing::warn!(%error, kind = frame.type_name(), "message not sent to the guest");
        }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.unwritten() < HIGH_WATER
    }

    fn unwritten(&self) -> usize {
        self.outbox.len() - self.written
    }

    fn try_poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<LinkEvent>> {
        match &mut self.socket {
            Socket::Dialling(dialling) => {
                self.socket = Socket::Open(ready!(dialling.as_mut().poll(cx))?);
                Poll::Ready(Ok(LinkEvent::Opened))
            }
            Socket::Open(stream) => {
                self.inbox.reserve(READ_CHUNK);
                Poll::Ready(match ready!(pin!(stream.read_buf(&mut self.inbox)).poll(cx))? {
                    0 => Err(io::Error::other("it closed the connection")),
                    _ => Ok(LinkEvent::Read),
                })
            }
        }
    }
}

async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await??;
    // TCP connects a socket to itself if nobody listens and the kernel happens to choose the same port.
    if let TcpStream::Real(real) = &stream
        && real.local_addr()? == address
    {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    Ok(stream)
}
