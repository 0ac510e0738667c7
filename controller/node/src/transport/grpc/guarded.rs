//! A connection that was let in, and who is at its other end.

use crate::transport::listener::{Guest, Refused, Summons};
use baton_pki::tls::Identity;
use baton_proto::connector::Wire;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

/// A connection that was let in.
pub struct Guarded {
    pub(super) wire: Box<dyn Wire>,
    pub caller: Caller,
    guest: Guest,
    is_http2: bool,
    /// Of a guest who is a visitor still.
    visit: Option<Visit>,
}

/// What a visitor has to do: in plain text that is to speak as a client of HTTP/2 does.
struct Visit {
    summons: Summons,
    /// Bytes of the preface that have not come yet; whether these are the right ones is for the server to say.
    missing: usize,
}

/// Who asks, as every request of a connection carries it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Caller {
    /// Where the connection comes from.
    pub address: SocketAddr,
    /// Whose certificate was shown; none in plain text.
    pub identity: Option<Identity>,
}

impl Guarded {
    /// Returns the connection of a guest who has shown a certificate, and whether both sides then agreed on HTTP/2.
    pub(super) fn member(
        wire: Box<dyn Wire>,
        caller: Caller,
        guest: Guest,
        is_http2: bool,
    ) -> Self {
        Self { wire, caller, guest, is_http2, visit: None }
    }

    /// Returns the connection of a guest who has shown nothing yet.
    pub(super) fn visitor(
        wire: Box<dyn Wire>,
        caller: Caller,
        guest: Guest,
        summons: Summons,
    ) -> Self {
        let visit = Some(Visit { summons, missing: PREFACE.len() });
        Self { wire, caller, guest, is_http2: false, visit }
    }

    /// Returns whether both sides agreed on HTTP/2 when they shook hands, so that this side speaks first.
    pub fn agreed_on_http2(&self) -> bool {
        self.is_http2
    }

    /// Reads for a visitor, who is a member once the preface is there.
    fn poll_visit(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Some(visit) = &mut self.visit else { return Poll::Ready(Ok(())) };
        if let Poll::Ready(why) = Pin::new(&mut visit.summons).poll(cx) {
            return Poll::Ready(Err(self.refused(&why)));
        }
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.wire).poll_read(cx, buf))?;
        visit.missing = visit.missing.saturating_sub(buf.filled().len() - before);
        if visit.missing == 0 {
            self.visit = None;
            if let Err(why) = self.guest.admit() {
                return Poll::Ready(Err(self.refused(&why)));
            }
        }
        Poll::Ready(Ok(()))
    }

    fn refused(&self, why: &Refused) -> io::Error {
        self.guest.refuse(why);
        io::Error::new(io::ErrorKind::ConnectionRefused, why.to_string())
    }
}

/// What a client of HTTP/2 says first (RFC 9113 §3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

impl Connected for Guarded {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller.clone()
    }
}

impl AsyncRead for Guarded {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.visit.is_some() {
            return self.poll_visit(cx, buf);
        }
        Pin::new(&mut self.wire).poll_read(cx, buf)
    }
}

impl AsyncWrite for Guarded {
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
