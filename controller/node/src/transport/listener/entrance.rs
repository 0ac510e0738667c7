//! How guests come in: in TLS, or in plain text.

use super::{Guest, Refused, Summons, move_in};
use baton_pki::tls::{self, Demand, Identity, Secured};
use std::io;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

/// A connection that may be talked on.
pub(crate) enum Entrance {
    /// In plain text: the guest is a visitor still.
    Plain(TcpStream),
    /// In TLS: the guest is a member, by the certificate that was shown.
    Secured(Box<Secured<TlsStream<TcpStream>>>, Identity),
}

impl Entrance {
    /// Has the connection's events come in where this is called.
    pub(crate) fn move_in(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => move_in(stream),
            Self::Secured(stream, _) => move_in(stream.tcp()),
        }
    }
}

impl Guest {
    /// Hears the first word, in plain text for no longer than `patience`, and shakes hands if `tls` is demanded.
    ///
    /// Whoever says nothing, or is gone at once, has cost nothing else so far.
    ///
    /// # Errors
    /// Says why the guest is not let in.
    pub(crate) async fn come_in(
        &self,
        stream: TcpStream,
        summons: &mut Summons,
        tls: Option<Demand>,
        patience: Duration,
    ) -> Result<Entrance, Refused> {
        // Of a connection that is broken already the first word tells.
        let _ = stream.set_nodelay(true);
        let Some(tls) = tls else {
            // From now on the protocol has its turn.
            let word = summons.or(timeout(patience, first_word(&stream))).await?;
            return word.unwrap_or(Ok(())).map(|()| Entrance::Plain(stream));
        };
        summons.or(first_word(&stream)).await??;
        let handshake = tls::accept(stream, tls, self.port());
        let (stream, identity) = summons.or(self.paced(handshake)).await??;
        self.admit()?;
        Ok(Entrance::Secured(Box::new(stream), identity))
    }
}

/// Waits until the other end says something.
async fn first_word(stream: &TcpStream) -> Result<(), Refused> {
    match stream.peek(&mut [0]).await {
        Ok(1..) => Ok(()),
        Ok(0) | Err(_) => Err(Refused::Gone),
    }
}
