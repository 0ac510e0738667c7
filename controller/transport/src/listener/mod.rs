//! Listeners: each accepts the connections of one port and limits their number.
//!
//! ```text
//!                 kernel's queue: BACKLOG
//!                        | accept
//!                        v
//!  pending    [ not identified yet ]    full: the source with the most connections loses its oldest
//!             [ Bounds::pending    ]    late: closed after Bounds::timeout
//!                        | TLS, paced by the Scheduler; OpenFlow's hello; HTTP/2's preface
//!                        v
//!  admitted   [ identified         ]    full: the connection is refused
//!             [ Bounds::capacity   ]
//! ```
//!
//! A pending connection costs a socket and a small task, and never displaces an admitted one. Refusals are counted by reason and
//! logged at most once a second. Listeners have their own low-priority threads (`Threads` in `baton-node`), so a flood of handshakes
//! uses only spare processor time.

mod connection;
mod handshake;
mod pending;
mod refused;
mod scheduler;
#[cfg(test)]
mod tests;
mod users;

pub use connection::{Connection, Eviction};
pub use handshake::Transport;
pub use refused::Refused;

use baton_config::Port;
use baton_log::audit::{Audit, Principal};
use baton_metrics::Metrics;
use parking_lot::Mutex;
use pending::PendingConnections;
use platform::net::{TcpListener, TcpStream};
use refused::RefusalLog;
use scheduler::Scheduler;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;

/// One port and its connections.
#[derive(Debug)]
pub struct Listener {
    port: Port,
    bounds: Bounds,
    pending: Mutex<PendingConnections>,
    scheduler: Scheduler,
    slots: Arc<Semaphore>,
    metrics: Metrics,
    /// `None` for a port without access control.
    audit: Option<Audit>,
    refusals: RefusalLog,
    /// Whether only programs on this machine reach the port.
    is_loopback: AtomicBool,
}

/// The connection limits of a listener.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Maximum number of connections that have not identified themselves yet.
    pub pending: usize,
    /// Time that a connection has to identify itself.
    pub timeout: Duration,
    /// Maximum number of admitted connections.
    pub capacity: usize,
}

impl Bounds {
    /// Returns the limits of a port that admits `capacity` connections.
    ///
    /// At least as many may be pending, so legitimate clients never evict each other, even if all connect at once.
    pub fn with_capacity(capacity: usize) -> Self {
        Self { pending: capacity.max(MIN_PENDING), timeout: HANDSHAKE_TIMEOUT, capacity }
    }
}

impl Listener {
    /// Returns a listener without connections. It records refusals in `audit`, if given.
    pub fn new(port: Port, bounds: Bounds, metrics: Metrics, audit: Option<Audit>) -> Arc<Self> {
        Arc::new(Self {
            port,
            bounds,
            pending: Mutex::new(PendingConnections::new(bounds.pending)),
            scheduler: Scheduler::new(std::thread::available_parallelism().map_or(1, usize::from)),
            slots: Arc::new(Semaphore::new(bounds.capacity)),
            metrics,
            audit,
            refusals: RefusalLog::default(),
            is_loopback: AtomicBool::new(false),
        })
    }

    /// Accepts connections from `socket` for ever, and spawns `handle` for each on the current runtime.
    pub async fn open<F: Future<Output = ()> + Send + 'static>(
        self: Arc<Self>,
        socket: TcpListener,
        handle: impl Fn(TcpStream, Connection, Eviction) -> F,
    ) {
        self.is_loopback.store(socket.is_loopback(), Ordering::Relaxed);
        let socket = match socket.reregister() {
            Ok(socket) => socket,
            Err(error) => {
                return tracing::error!(port = %self.port, %error, "the port cannot be served");
            }
        };
        loop {
            match socket.accept().await {
                Ok((stream, address)) => {
                    let (connection, eviction) = self.add_pending(address);
                    // Whatever goes wrong inside, a panic included, ends this connection only.
                    tokio::spawn(handle(stream, connection, eviction));
                }
                Err(error) => {
                    self.refusals.accept_failed(self.port, &error);
                    // Out of file descriptors, most likely: trying at once would only spin.
                    if error.kind() != io::ErrorKind::ConnectionAborted {
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                }
            }
        }
    }

    /// Adds a pending connection, evicting another at the limit.
    fn add_pending(self: &Arc<Self>, address: SocketAddr) -> (Connection, Eviction) {
        self.metrics.connection_accepted(self.port);
        let (id, evicted) = self.pending.lock().insert(address.ip());
        Connection::new(Arc::clone(self), address, id, evicted)
    }

    /// Counts, logs and audits a refused connection.
    fn refuse(&self, address: SocketAddr, why: &Refused) {
        self.metrics.connection_refused(self.port, why.name());
        self.refusals.log(self.port, address, why);
        let Some(audit) = &self.audit else { return };
        match why {
            Refused::Tls(why) => audit.connection_refused(address, self.port, why),
            Refused::Crowded | Refused::Full(_) | Refused::User { .. } => {
                audit.refused(
                    &Principal::at(address),
                    "connect",
                    format!("port {}", self.port),
                    why,
                );
            }
            // The client requested nothing.
            Refused::Late | Refused::Gone | Refused::Greeting(_) => {}
        }
    }
}

/// Binds a port with a backlog large enough for a connection flood.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    TcpListener::bind(address, BACKLOG)
}

/// Registers `stream` with the current runtime instead of the one that accepted it.
pub(crate) fn reregister(stream: &mut tokio::net::TcpStream) -> io::Result<()> {
    let same = std::net::TcpStream::from(stream.as_fd().try_clone_to_owned()?);
    *stream = tokio::net::TcpStream::from_std(same)?;
    Ok(())
}

/// The kernel's accept queue, capped by `net.core.somaxconn`: 0.4 s at 10,000 connections a second. A client that finds it full
/// retries a second later.
const BACKLOG: u32 = 4_096;
/// The lowest limit of pending connections: at 10,000 a second from one source, each has 0.1 s.
const MIN_PENDING: usize = 1_024;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
