//! A listener's record of one connection.

use super::pending::{ConnectionId, source_of};
use super::{Listener, Refused};
use baton_config::Port;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Sleep, sleep};

/// A connection: pending until the client has identified itself, then admitted. Dropping it frees its slot.
#[derive(Debug)]
pub struct Connection {
    pub(super) listener: Arc<Listener>,
    address: SocketAddr,
    id: ConnectionId,
    slot: OnceLock<OwnedSemaphorePermit>,
}

impl Connection {
    pub(super) fn new(
        listener: Arc<Listener>,
        address: SocketAddr,
        id: ConnectionId,
        evicted: oneshot::Receiver<()>,
    ) -> (Self, Eviction) {
        let late = Box::pin(sleep(listener.bounds.timeout));
        let connection = Self { listener, address, id, slot: OnceLock::new() };
        (connection, Eviction { evicted: Some(evicted), late })
    }

    /// Returns where the connection comes from.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn port(&self) -> Port {
        self.listener.port
    }

    /// Admits a connection whose client has identified itself; does nothing the second time.
    ///
    /// Fails if it was evicted or no slot is free. The caller must then close it.
    pub fn admit(&self) -> Result<(), Refused> {
        if self.slot.get().is_some() {
            return Ok(());
        }
        if !self.listener.pending.lock().remove(self.id) {
            return Err(Refused::Crowded);
        }
        let full = |_| Refused::Full(self.listener.bounds.capacity);
        let slot = Arc::clone(&self.listener.slots).try_acquire_owned().map_err(full)?;
        // The cell was empty above, and no other task has this connection.
        let _ = self.slot.set(slot);
        Ok(())
    }

    /// Runs a handshake, each step when the scheduler allows it.
    pub(crate) async fn paced<F: Future>(&self, handshake: F) -> F::Output {
        let source = source_of(self.address.ip());
        self.listener.scheduler.paced(source, self.id, handshake).await
    }

    /// Counts, logs and audits the refusal of this connection.
    pub fn refuse(&self, why: &Refused) {
        self.listener.refuse(self.address, why);
    }

    /// Returns the number of suppressed lines about `what`, if one may be logged now.
    pub fn may_log(&self, what: &'static str) -> Option<u64> {
        self.listener.refusals.due(what)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if self.slot.get().is_none() {
            self.listener.pending.lock().remove(self.id);
        }
    }
}

/// Resolves when a pending connection is evicted or times out; never for an admitted one.
#[derive(Debug)]
pub struct Eviction {
    evicted: Option<oneshot::Receiver<()>>,
    late: Pin<Box<Sleep>>,
}

impl Eviction {
    /// Gives a connection that has timed out some more time.
    pub fn prolong(&mut self, time: std::time::Duration) {
        self.late = Box::pin(sleep(time));
    }

    /// Waits for `work`, unless the connection is evicted first.
    pub async fn or<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Refused> {
        tokio::select! {
            biased;
            why = self => Err(why),
            done = work => Ok(done),
        }
    }
}

impl Future for Eviction {
    type Output = Refused;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Refused> {
        let Some(evicted) = &mut self.evicted else { return Poll::Pending };
        match Pin::new(evicted).poll(cx) {
            Poll::Ready(Ok(())) => return Poll::Ready(Refused::Crowded),
            // The connection is no longer pending.
            Poll::Ready(Err(_)) => {
                self.evicted = None;
                return Poll::Pending;
            }
            Poll::Pending => {}
        }
        self.late.as_mut().poll(cx).map(|()| Refused::Late)
    }
}
