//! The bytes of a connection: as they are, or in TLS. Nothing here waits.

use crate::harness::{Context, Failure};

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection};
use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpStream;

/// One connection to a controller.
pub(super) struct Wire {
    stream: TcpStream,
    tls: Option<Box<ClientConnection>>,
}

impl Wire {
    pub(super) async fn open(
        controller: SocketAddr,
        tls: Option<&Arc<ClientConfig>>,
    ) -> Result<Self, Failure> {
        let stream = TcpStream::connect(controller).await;
        let stream = stream.context(format!("connect to {controller}"))?;
        stream.set_nodelay(true).context("TCP_NODELAY")?;
        let host = ServerName::from(controller.ip());
        let tls = tls.map(|config| ClientConnection::new(Arc::clone(config), host)).transpose();
        let tls = tls.context("TLS")?.map(Box::new);
        Ok(Self { stream, tls })
    }

    /// Returns the socket, to wait for.
    pub(super) fn stream(&self) -> &TcpStream {
        &self.stream
    }

    /// Reads what is there, up to the length of `buffer`; [`ErrorKind::WouldBlock`] if nothing is.
    pub(super) fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.stream.try_read(buffer) };
        loop {
            match tls.reader().read(buffer) {
                Err(e) if e.kind() == ErrorKind::WouldBlock => {}
                read => return read,
            }
            if tls.read_tls(&mut Socket(&self.stream))? == 0 {
                return Ok(0);
            }
            tls.process_new_packets().map_err(io::Error::other)?;
        }
    }

    /// Takes some of `bytes`; [`ErrorKind::WouldBlock`] if the socket must be written first.
    pub(super) fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.stream.try_write(bytes) };
        match tls.writer().write(bytes)? {
            0 => self.flush().map(|()| 0),
            n => Ok(n),
        }
    }

    /// Writes what was taken; [`ErrorKind::WouldBlock`] if the socket is full.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        if let Some(tls) = &mut self.tls {
            while tls.wants_write() {
                tls.write_tls(&mut Socket(&self.stream))?;
            }
        }
        Ok(())
    }
}

/// A socket that does not wait.
struct Socket<'a>(&'a TcpStream);

impl Read for Socket<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.try_read(buffer)
    }
}

impl Write for Socket<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
