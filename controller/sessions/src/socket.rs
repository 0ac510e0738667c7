//! The packet-ins that wait in a session's socket. With built-in forwarding, that is where an overloaded node has its backlog.

use baton_pki::tls::Secured;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

/// A connection with a switch.
pub(crate) trait Socket: AsyncRead + AsyncWrite + Unpin {
    /// Returns the bytes that the kernel has received, and the session has not read.
    fn unread_bytes(&mut self) -> u64;

    /// Has the kernel drop what is unsent when the socket closes.
    fn discard_on_close(&mut self);
}

impl Socket for TcpStream {
    fn unread_bytes(&mut self) -> u64 {
        platform::unread_bytes(self)
    }

    fn discard_on_close(&mut self) {
        // It fails only for a connection that is gone.
        let _ = self.set_zero_linger();
    }
}

impl Socket for platform::net::TcpStream {
    fn unread_bytes(&mut self) -> u64 {
        match self {
            Self::Real(stream) => stream.unread_bytes(),
            Self::Simulated(stream) => stream.unread_bytes(),
        }
    }

    fn discard_on_close(&mut self) {
        match self {
            Self::Real(stream) => stream.discard_on_close(),
            Self::Simulated(stream) => stream.discard_on_close(),
        }
    }
}

impl Socket for Box<Secured<TlsStream<TcpStream>>> {
    fn unread_bytes(&mut self) -> u64 {
        self.tcp().unread_bytes()
    }

    fn discard_on_close(&mut self) {
        self.tcp().discard_on_close();
    }
}

/// How many bytes a packet-in has lately taken.
#[derive(Debug, Default)]
pub(crate) struct ReadCounts {
    /// The session's packet-ins at the last estimate, and the bytes that were read since.
    since: (u64, u64),
    bytes_each: u64,
}

impl ReadCounts {
    pub(crate) fn add(&mut self, bytes: usize) {
        self.since.1 += bytes as u64;
    }

    /// Estimates the packet-ins in so many `bytes`, for a session that has had `total`.
    pub(crate) fn packet_ins_in(&mut self, bytes: u64, total: u64) -> u64 {
        let (before, read) = self.since;
        if total > before && read > 0 {
            (self.bytes_each, self.since) = (read / (total - before), (total, 0));
        }
        bytes.checked_div(self.bytes_each).unwrap_or_default()
    }
}

/// Since when a session has found its socket full at every look.
#[derive(Debug, Default)]
pub(crate) struct Lag(Option<Duration>);

impl Lag {
    /// Well below the smallest receive buffer.
    const BYTES: u64 = 16 << 10;
    /// Longer than the reading of a burst that fits into the buffers.
    const TIME: Duration = Duration::from_millis(500);

    /// Takes in a look at the socket; returns whether the switch sends more than the session reads.
    pub(crate) fn is_lasting(&mut self, unread_bytes: u64, now: Duration) -> bool {
        self.0 = self.0.or(Some(now)).filter(|_| unread_bytes >= Self::BYTES);
        self.0.is_some_and(|since| now >= since + Self::TIME)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::AsyncWriteExt;
    use tokio::net::TcpListener;

    #[test]
    fn only_a_socket_that_stays_full_is_a_lasting_lag() {
        let (mut lag, full) = (Lag::default(), Lag::BYTES);
        let looks = [(full, 0), (0, 300), (full, 600), (full, 1_100), (0, 1_200)];
        let lasting = looks.map(|(bytes, ms)| lag.is_lasting(bytes, Duration::from_millis(ms)));
        assert_eq!(lasting, [false, false, false, true, false]);
    }

    #[tokio::test]
    async fn unread_packet_ins_are_taken_to_be_as_long_as_the_last_ones() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut switch = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut socket, mut counts) = (listener.accept().await.unwrap().0, ReadCounts::default());
        switch.write_all(&[0; 1_000]).await.unwrap();
        socket.readable().await.unwrap();
        let estimates = [(0, 0), (1_000, 2), (300, 5), (0, 5)].map(|(read, total)| {
            counts.add(read);
            counts.packet_ins_in(socket.unread_bytes(), total)
        });
        assert_eq!(estimates, [0, 2, 10, 10]);
    }
}
