//! The start of a connection, in TLS or plain text.

use super::{Connection, Eviction, Refused, reregister};
use baton_pki::tls::{self, Identity, Secured, ServerSettings};
use platform::net::TcpStream;
use std::io;
use std::time::Duration;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

/// A stream that is ready for the port's protocol.
pub enum Transport {
    /// Plain text: the connection is still pending.
    Plain(TcpStream),
    /// TLS: the connection was admitted with this identity.
    Secured(Box<Secured<TlsStream<tokio::net::TcpStream>>>, Identity),
}

impl Transport {
    /// Registers the stream with the current runtime.
    pub fn reregister(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(TcpStream::Real(stream)) => reregister(stream),
            Self::Plain(TcpStream::Simulated(_)) => Ok(()),
            Self::Secured(stream, _) => reregister(stream.tcp()),
        }
    }
}

impl Connection {
    /// Waits for the first byte, in plain text for at most `plain_timeout`, then runs the TLS handshake if `tls` is set.
    ///
    /// A client that stays silent or closes at once costs no TLS state.
    pub async fn handshake(
        &self,
        stream: TcpStream,
        eviction: &mut Eviction,
        tls: Option<ServerSettings>,
        plain_timeout: Duration,
    ) -> Result<Transport, Refused> {
        // The first read detects a broken connection.
        let _ = stream.set_nodelay(true);
        let Some(tls) = tls else {
            // After the timeout, the port's protocol takes over.
            let first = eviction.or(timeout(plain_timeout, first_byte(&stream))).await?;
            return first.unwrap_or(Ok(())).map(|()| Transport::Plain(stream));
        };
        eviction.or(first_byte(&stream)).await??;
        let stream = stream.into_real().map_err(|error| Refused::Greeting(error.to_string()))?;
        let handshake = tls::accept(stream, tls, self.port());
        let (stream, identity) = eviction.or(self.paced(handshake)).await??;
        self.admit()?;
        Ok(Transport::Secured(Box::new(stream), identity))
    }
}

async fn first_byte(stream: &TcpStream) -> Result<(), Refused> {
    match stream.peek(&mut [0]).await {
        Ok(1..) => Ok(()),
        Ok(0) | Err(_) => Err(Refused::Gone),
    }
}
