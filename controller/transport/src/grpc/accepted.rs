//! An accepted connection, and its client's identity.

use crate::listener::{Connection, Eviction, Refused, Transport};
use baton_log::audit::Principal;
use baton_pki::tls::{H2, Identity};
use baton_proto::connector::Wire;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

/// An accepted connection.
pub struct Accepted {
    pub(super) wire: Box<dyn Wire>,
    /// The client.
    pub caller: Caller,
    /// Whether its user is refused. Such a connection stays pending, and is only told so.
    pub is_refused: bool,
    connection: Connection,
    is_http2: bool,
    /// Set until the connection is admitted.
    pending: Option<Pending>,
}

/// A plain-text connection is pending until it has sent the HTTP/2 preface.
struct Pending {
    eviction: Eviction,
    /// Bytes of the preface still to read. The server checks their content.
    missing: usize,
}

/// The client of a connection, attached to each of its requests.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Caller {
    /// Where the connection comes from.
    pub address: SocketAddr,
    /// The identity in the client's certificate; `None` in plain text.
    pub identity: Option<Identity>,
}

impl From<&Caller> for Principal {
    fn from(Caller { address, identity }: &Caller) -> Self {
        let authenticated =
            identity.as_ref().map(|identity| Self::authenticated(identity, *address));
        authenticated.unwrap_or_else(|| Self::at(*address))
    }
}

impl Accepted {
    pub(super) fn new(
        transport: Transport,
        connection: Connection,
        eviction: Eviction,
        is_refused: bool,
    ) -> Self {
        let (is_http2, wire, identity) = match transport {
            Transport::Plain(stream) => (false, Box::new(stream) as Box<dyn Wire>, None),
            Transport::Secured(stream, identity) => {
                (stream.agreed_on(H2), stream as Box<dyn Wire>, Some(identity))
            }
        };
        let missing = if is_refused { usize::MAX } else { PREFACE.len() };
        let pending = identity.is_none().then_some(Pending { eviction, missing });
        let caller = Caller { address: connection.address(), identity };
        Self { wire, caller, is_refused, connection, is_http2, pending }
    }

    /// Returns whether TLS negotiated HTTP/2, in which case the server sends first.
    pub fn agreed_on_http2(&self) -> bool {
        self.is_http2
    }

    /// Reads from a pending connection, and admits it after the preface.
    fn poll_preface(
        &mut self,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(pending) = &mut self.pending else { return Poll::Ready(Ok(())) };
        if let Poll::Ready(why) = Pin::new(&mut pending.eviction).poll(cx) {
            return Poll::Ready(Err(self.refused(&why)));
        }
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.wire).poll_read(cx, buf))?;
        pending.missing = pending.missing.saturating_sub(buf.filled().len() - before);
        if pending.missing == 0 {
            self.pending = None;
            if let Err(why) = self.connection.admit() {
                return Poll::Ready(Err(self.refused(&why)));
            }
        }
        Poll::Ready(Ok(()))
    }

    fn refused(&self, why: &Refused) -> io::Error {
        self.connection.refuse(why);
        io::Error::new(io::ErrorKind::ConnectionRefused, why.to_string())
    }
}

/// The HTTP/2 client preface (RFC 9113 §3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

impl Connected for Accepted {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller.clone()
    }
}

impl AsyncRead for Accepted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.pending.is_some() {
            return self.poll_preface(cx, buf);
        }
        Pin::new(&mut self.wire).poll_read(cx, buf)
    }
}

impl AsyncWrite for Accepted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.wire.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::NodeId;

    #[test]
    fn only_a_certificate_certifies_a_name() {
        let address = SocketAddr::from(([10, 0, 0, 1], 1));
        let node = Caller { address, identity: Some(Identity::Node(NodeId(2))) };
        let who = Principal::from(&node);
        assert_eq!((who.actor.as_str(), who.certified), ("node 2", true));
        let who = Principal::from(&Caller { address, identity: None });
        assert_eq!((who.actor.as_str(), who.certified), ("", false));
    }
}
