//! The doors of a node: each accepts the connections of one port and limits their number.
//!
//! ```text
//!                 kernel's queue: BACKLOG
//!                        | accept
//!                        v                         full: the source with the most guests here loses its
//!  doorstep   [ guests: not identified yet   ]     oldest, and the new connection takes that place
//!             [ Bounds::visitors             ]     late: closed after Bounds::patience
//!                        | TLS, a step at a time: Turns; OpenFlow's hello; HTTP/2's preface
//!                        v
//!  inside     [ members: identified          ]     full: the guest is refused
//!             [ Bounds::places               ]
//! ```
//!
//! A guest costs a socket and a small task, and never displaces a member. Closed connections are counted by reason and logged
//! at most once a second. On a node the doors have their own threads at low priority ([`crate::cli`]), so a flood of
//! handshakes uses only processor time that nothing else needs.

mod doorstep;
mod entrance;
mod guest;
mod refused;
#[cfg(test)]
mod tests;
mod turns;

pub(crate) use entrance::Entrance;
pub use guest::{Guest, Summons};
pub use refused::Refused;

use crate::audit::{Audit, Who};
use crate::config::Port;
use crate::log_target;
use crate::metrics::Metrics;
use doorstep::Doorstep;
use refused::Notices;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::Semaphore;
use turns::Turns;

/// One port, and everybody who has come to it.
#[derive(Debug)]
pub struct Door {
    port: Port,
    bounds: Bounds,
    doorstep: Mutex<Doorstep>,
    turns: Turns,
    places: Arc<Semaphore>,
    metrics: Metrics,
    /// The trail; none where nobody is refused anything.
    audit: Option<Audit>,
    notices: Notices,
}

/// How many a door holds, and for how long.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Guests who have not shown yet who they are.
    pub visitors: usize,
    /// Time that they have for it.
    pub patience: Duration,
    /// Members: guests who have shown it.
    pub places: usize,
}

impl Bounds {
    /// Returns the bounds of a port with this many places.
    ///
    /// As many may stand before the door as there are places behind it: whoever belongs to a cluster never pushes others
    /// out who do, even if all come at once.
    pub fn with_places(places: usize) -> Self {
        Self { visitors: places.max(LEAST_VISITORS), patience: PATIENCE, places }
    }
}

impl Door {
    pub fn new(port: Port, bounds: Bounds, metrics: Metrics, audit: Option<Audit>) -> Arc<Self> {
        Arc::new(Self {
            port,
            bounds,
            doorstep: Mutex::new(Doorstep::new(bounds.visitors)),
            turns: Turns::new(std::thread::available_parallelism().map_or(1, usize::from)),
            places: Arc::new(Semaphore::new(bounds.places)),
            metrics,
            audit,
            notices: Notices::default(),
        })
    }

    /// Takes connections from `listener` for ever, and has `greet` look after each in a task of its own.
    ///
    /// Runs in the runtime that it is called in, and so does what `greet` returns.
    pub async fn open<F: Future<Output = ()> + Send + 'static>(
        self: Arc<Self>,
        listener: TcpListener,
        greet: impl Fn(TcpStream, Guest, Summons) -> F,
    ) {
        // Its events are to come in here, wherever it was made.
        let listener = match listener.into_std().and_then(TcpListener::from_std) {
            Ok(listener) => listener,
            Err(error) => {
                return tracing::error!(target: log_target::LISTENER, port = %self.port, %error, "the port cannot be served");
            }
        };
        loop {
            match listener.accept().await {
                Ok((stream, address)) => {
                    let (guest, summons) = self.enter(address);
                    // Whatever goes wrong inside, a panic included, ends this connection only.
                    tokio::spawn(greet(stream, guest, summons));
                }
                Err(error) => {
                    self.notices.accept_failed(self.port, &error);
                    // Out of file descriptors, most likely: trying at once would only spin.
                    if error.kind() != io::ErrorKind::ConnectionAborted {
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                }
            }
        }
    }

    /// Takes a newcomer in, in the place of somebody else if need be.
    fn enter(self: &Arc<Self>, address: SocketAddr) -> (Guest, Summons) {
        self.metrics.connection_accepted(self.port);
        let (ticket, called) = self.doorstep().enter(address.ip());
        Guest::new(Arc::clone(self), address, ticket, called)
    }

    /// Counts a connection that is not let in, and tells of it.
    fn refuse(&self, address: SocketAddr, why: &Refused) {
        self.metrics.connection_refused(self.port, why.name());
        self.notices.tell(self.port, address, why);
        let Some(audit) = &self.audit else { return };
        match why {
            Refused::Tls(why) => audit.turned_away(address, self.port, why),
            Refused::Crowded | Refused::Full(_) => {
                audit.refused(&Who::at(address), "connect", format!("port {}", self.port), why);
            }
            // Nothing was asked for.
            Refused::Late | Refused::Gone | Refused::Greeting(_) => {}
        }
    }

    fn doorstep(&self) -> MutexGuard<'_, Doorstep> {
        self.doorstep.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Opens a port whose queue in the kernel is as long as a storm needs.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Has the events of `stream` come in where this is called, and not where it was accepted.
pub(crate) fn move_in(stream: &mut TcpStream) -> io::Result<()> {
    let same = std::net::TcpStream::from(stream.as_fd().try_clone_to_owned()?);
    *stream = TcpStream::from_std(same)?;
    Ok(())
}

/// Connections that the kernel keeps until they are accepted, as far as `net.core.somaxconn` allows: those of 0.4 s at 10,000
/// a second. Who comes when it is full tries again by itself a second later.
const BACKLOG: u32 = 4_096;
/// Guests before the smallest of doors: at 10,000 newcomers a second from one source each has a tenth of a second.
const LEAST_VISITORS: usize = 1_024;
/// Time to show who one is.
const PATIENCE: Duration = Duration::from_secs(5);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
