//! Connections that end once the other side's certificate counts no more.
//!
//! ```text
//!  SIGHUP ──> Tls::reload ──> every live connection looks at the certificate that was shown to it, once more
//!                                 revoked, or signed by nobody who is trusted now ──> its next read fails, and says so
//!                                 anything else                                    ──> it goes on
//! ```
//!
//! A certificate that has merely ended meanwhile goes on: it did count when it was shown. What was read anew decides, so that
//! nobody is looked at while nothing changes; and only a connection that waits to read looks, which each does in the end.

use super::InUse;
use super::explain::meaning;
use crate::certificate::{Facts, identity_of};
use crate::log_target;
use crate::port::Port;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ServerConfig};
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::{client, server};
use tokio_stream::Stream;
use tokio_stream::wrappers::WatchStream;

/// What a port demands of whoever connects, as of now.
#[derive(Clone)]
pub struct Demand {
    pub(super) config: Arc<ServerConfig>,
    pub(super) news: Option<News>,
}

/// How a node is dialled, as of now.
#[derive(Clone)]
pub struct Call {
    pub config: Arc<ClientConfig>,
    pub(super) news: Option<News>,
}

/// What a node reads of its certificates, each time that it does.
pub(super) type News = watch::Receiver<Arc<InUse>>;

/// A connection in TLS whose reads fail once the certificate that was shown is withdrawn.
pub struct Secured<S> {
    stream: S,
    standing: Option<Standing>,
}

/// The certificate that the other side has shown, and what may change about it.
struct Standing {
    shown: Vec<CertificateDer<'static>>,
    /// Until when it counts by itself.
    not_after: UnixTime,
    part: Part,
    news: WatchStream<Arc<InUse>>,
    /// Why it counts no more.
    withdrawn: Option<String>,
}

/// What the other side is to this one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Part {
    /// It came to a port of this node.
    Guest(Port),
    /// It is a node that this one has dialled.
    Node,
}

impl From<Arc<ServerConfig>> for Demand {
    /// Returns a demand that never changes.
    fn from(config: Arc<ServerConfig>) -> Self {
        Self { config, news: None }
    }
}

impl From<Arc<ClientConfig>> for Call {
    /// Returns a call whose connections are not looked at again.
    fn from(config: Arc<ClientConfig>) -> Self {
        Self { config, news: None }
    }
}

impl Secured<server::TlsStream<TcpStream>> {
    /// Returns the connection of a guest at `port`.
    pub(super) fn guest(
        stream: server::TlsStream<TcpStream>,
        port: Port,
        news: Option<News>,
    ) -> Self {
        let shown = stream.get_ref().1.peer_certificates();
        let standing = Standing::new(shown, Part::Guest(port), news);
        Self { stream, standing }
    }

    /// Returns whether both sides agreed on a protocol when they shook hands (ALPN).
    pub fn agreed_on(&self, protocol: &[u8]) -> bool {
        self.stream.get_ref().1.alpn_protocol() == Some(protocol)
    }

    /// Returns the connection below.
    pub fn tcp(&mut self) -> &mut TcpStream {
        self.stream.get_mut().0
    }
}

impl Secured<client::TlsStream<TcpStream>> {
    /// Returns a connection to a node that was dialled.
    pub fn dialled(stream: client::TlsStream<TcpStream>, call: Call) -> Self {
        let shown = stream.get_ref().1.peer_certificates();
        let standing = Standing::new(shown, Part::Node, call.news);
        Self { stream, standing }
    }
}

impl Standing {
    fn new(shown: Option<&[CertificateDer<'_>]>, part: Part, news: Option<News>) -> Option<Self> {
        let (news, shown) = (WatchStream::from_changes(news?), shown?);
        let until = Duration::from_millis(Facts::of(shown.first()?).ok()?.not_after_ms);
        let not_after = UnixTime::since_unix_epoch(until);
        let shown = shown.iter().map(|it| it.clone().into_owned()).collect();
        Some(Self { shown, not_after, part, news, withdrawn: None })
    }

    /// Returns why the certificate counts no more, as soon as it does not.
    fn poll_withdrawn(&mut self, cx: &mut Context<'_>) -> Poll<&str> {
        while self.withdrawn.is_none()
            && let Poll::Ready(Some(in_use)) = Pin::new(&mut self.news).poll_next(cx)
        {
            if let Err(why) = self.check(&in_use) {
                self.withdraw(&meaning(&why));
            }
        }
        self.withdrawn.as_deref().map_or(Poll::Pending, Poll::Ready)
    }

    fn withdraw(&mut self, why: &str) {
        let whose = self.shown.first().and_then(|own| identity_of(own).ok());
        let whose = whose.as_ref().map(tracing::field::display);
        tracing::warn!(target: log_target::TLS_STREAM, whose, part = ?self.part, why, "ended a live connection: its certificate was withdrawn");
        self.withdrawn = Some(format!("the certificate was withdrawn: {why}"));
    }

    fn check(&self, in_use: &InUse) -> Result<(), rustls::Error> {
        let Some((own, rest)) = self.shown.split_first() else { return Ok(()) };
        let at = UnixTime::now().min(self.not_after);
        let anywhere = ServerName::from(IpAddr::from(Ipv4Addr::UNSPECIFIED));
        match self.part {
            Part::Guest(port) => {
                let Some(guests) = in_use.guests(port) else { return Ok(()) };
                guests.verify_client_cert(own, rest, at).map(drop)
            }
            Part::Node => {
                in_use.any_node().verify_server_cert(own, rest, &anywhere, &[], at).map(drop)
            }
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Secured<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        // Looking takes a lock that all connections share; whoever has bytes to read does not get there.
        if let (Poll::Pending, Some(standing)) = (&read, &mut self.standing)
            && let Poll::Ready(why) = standing.poll_withdrawn(cx)
        {
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::ConnectionAborted, why)));
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Secured<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
