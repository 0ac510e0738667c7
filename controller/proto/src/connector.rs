//! Outgoing connections, with or without TLS.

use baton_pki::tls::{ClientSettings, Secured, explain};
use hyper_util::rt::TokioIo;
use platform::net::TcpStream;
use rustls::pki_types::ServerName;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tonic::codegen::http::Uri;
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::{Channel, Endpoint, Error};

/// Connects to an endpoint, and reconnects after failures. `tls` is called each time; `None` means plain text.
pub async fn connect<C: Into<ClientSettings>>(
    endpoint: &Endpoint,
    tls: impl Fn() -> Option<C> + Send + 'static,
) -> Result<Channel, Error> {
    endpoint.connect_with_connector(Connector(tls)).await
}

/// Like [`connect`], but connects on first use.
pub fn connect_lazy<C: Into<ClientSettings>>(
    endpoint: &Endpoint,
    tls: impl Fn() -> Option<C> + Send + 'static,
) -> Channel {
    endpoint.connect_with_connector_lazy(Connector(tls))
}

/// Explains a failed connection by its handshake error or its root cause. The outer transport errors have no details.
pub fn why(error: &(dyn std::error::Error + 'static)) -> String {
    explain(error).unwrap_or_else(|| {
        let mut cause = error;
        while let Some(deeper) = cause.source() {
            cause = deeper;
        }
        cause.to_string()
    })
}

/// A byte stream, with or without TLS.
pub trait Wire: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Wire for T {}

struct Connector<F>(F);

impl<C: Into<ClientSettings>, F: Fn() -> Option<C>> Service<Uri> for Connector<F> {
    type Response = TokioIo<Box<dyn Wire>>;
    type Error = io::Error;
    type Future = BoxFuture<Self::Response, io::Error>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let tls = (self.0)().map(Into::into);
        Box::pin(async move { reach(&uri, tls).await.map(TokioIo::new) })
    }
}

/// Takes the first of several attempts that ends. The kernel repeats a lost SYN only after a second, which outlasts the default lease.
async fn dial(host_port: &str) -> io::Result<TcpStream> {
    const STARTS_MS: [u64; 6] = [0, 100, 200, 400, 600, 800];
    let attempt = |start_ms| async move {
        if start_ms > 0 {
            tokio::time::sleep(Duration::from_millis(start_ms)).await;
        }
        TcpStream::connect(host_port).await
    };
    let mut attempts = STARTS_MS.map(attempt).map(Box::pin);
    std::future::poll_fn(|context| {
        let mut polled = attempts.iter_mut().map(|attempt| attempt.as_mut().poll(context));
        polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
    })
    .await
}

/// Opens a TCP connection, with a TLS handshake if there is a `call`.
pub async fn reach(uri: &Uri, call: Option<ClientSettings>) -> io::Result<Box<dyn Wire>> {
    let host_port = uri.authority().map(|authority| authority.as_str()).unwrap_or_default();
    let stream = dial(host_port).await?;
    stream.set_nodelay(true)?;
    let Some(call) = call else { return Ok(Box::new(stream)) };
    // Nodes are identified by id, so the server name is not checked. With an IP address, no SNI is sent.
    let unnamed = ServerName::IpAddress(IpAddr::from(Ipv4Addr::LOCALHOST).into());
    let mut stream =
        TlsConnector::from(call.config.clone()).connect(unnamed, stream.into_real()?).await?;
    // In TLS 1.3 the server checks our certificate after our handshake ends, and in HTTP/2 it then sends first. A rejection
    // is detected here, because higher layers keep only an error's text.
    if stream.fill_buf().await?.is_empty() {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "hung up after the handshake"));
    }
    Ok(Box::new(Secured::dialled(stream, call)))
}
