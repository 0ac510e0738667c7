//! What a simulator supplies in place of the operating system.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::signal::unix::SignalKind;

/// The simulated machine whose code is running.
pub trait Machine: Sync {
    /// Returns the time since boot.
    fn uptime(&self) -> Duration;

    /// Opens a port.
    fn listen(&self, address: SocketAddr) -> io::Result<Arc<dyn Listener>>;

    /// Opens a connection.
    fn connect(&self, address: SocketAddr) -> Pending<'_, io::Result<Box<dyn Stream>>>;

    /// Waits for as long as a sync of the disk takes.
    fn sync(&self) -> Pending<'_, ()>;

    /// Returns whether the log is broken on purpose, so that it acknowledges a write before its sync.
    fn acknowledges_early(&self) -> bool {
        false
    }

    /// Returns the free bytes of the disk.
    fn free_bytes(&self) -> u64;

    /// Waits for a signal.
    fn signal(&self, kind: SignalKind) -> Pending<'_, ()>;
}

/// A simulated port.
pub trait Listener: Debug + Send + Sync {
    /// Waits for a connection, and returns it with its peer's address.
    fn accept(&self) -> Pending<'_, io::Result<(Box<dyn Stream>, SocketAddr)>>;
}

/// A simulated connection.
pub trait Stream: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin {
    /// Waits for bytes, and copies them without consuming them.
    fn peek<'a>(&'a self, buffer: &'a mut [u8]) -> Pending<'a, io::Result<usize>>;

    /// Returns the bytes that have arrived, and that nobody has read.
    fn unread_bytes(&self) -> u64;

    /// Drops what is unsent when the connection closes.
    fn discard_on_close(&mut self);
}

/// A call that waits.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Makes this process a simulation. Only the first call counts.
pub fn install(machine: &'static dyn Machine) {
    MACHINE.get_or_init(|| machine);
}

/// Returns the machine, if this process is a simulation.
#[inline]
pub fn machine() -> Option<&'static dyn Machine> {
    MACHINE.get().copied()
}

static MACHINE: OnceLock<&'static dyn Machine> = OnceLock::new();
