//! A connection, from the door to its end.

use super::doorstep::{Ticket, source_of};
use super::{Door, Refused};
use crate::config::Port;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Sleep, sleep};

/// Whoever is at the other end of a connection: a visitor until it has shown who it is, and a member then.
///
/// Dropping it gives back whatever place it has.
#[derive(Debug)]
pub struct Guest {
    door: Arc<Door>,
    address: SocketAddr,
    ticket: Ticket,
    place: OnceLock<OwnedSemaphorePermit>,
}

impl Guest {
    pub(super) fn new(
        door: Arc<Door>,
        address: SocketAddr,
        ticket: Ticket,
        called: oneshot::Receiver<()>,
    ) -> (Self, Summons) {
        let late = Box::pin(sleep(door.bounds.patience));
        let guest = Self { door, address, ticket, place: OnceLock::new() };
        (guest, Summons { called: Some(called), late })
    }

    /// Returns where the connection comes from.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn port(&self) -> Port {
        self.door.port
    }

    /// Makes a member of a visitor who has shown who it is; a member stays one.
    ///
    /// # Errors
    /// Says why there is no place, after which the connection is to be ended.
    pub(crate) fn admit(&self) -> Result<(), Refused> {
        if self.place.get().is_some() {
            return Ok(());
        }
        if !self.door.doorstep().leave(self.ticket) {
            return Err(Refused::Crowded);
        }
        let full = |_| Refused::Full(self.door.bounds.places);
        let place = Arc::clone(&self.door.places).try_acquire_owned().map_err(full)?;
        // It was looked at above, and nobody else has this guest.
        let _ = self.place.set(place);
        Ok(())
    }

    /// Carries a handshake out, a step at a time, each when it is this guest's turn.
    pub(crate) async fn paced<F: Future>(&self, handshake: F) -> F::Output {
        let source = source_of(self.address.ip());
        self.door.turns.paced(source, self.ticket, handshake).await
    }

    /// Counts and tells why it is not let in.
    pub fn refuse(&self, why: &Refused) {
        self.door.refuse(self.address, why);
    }

    /// Returns whether something about this guest may be told now, and if so, how often it was not since it was.
    pub(crate) fn may_tell(&self, what: &'static str) -> Option<u64> {
        self.door.notices.due(what)
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        if self.place.get().is_none() {
            self.door.doorstep().leave(self.ticket);
        }
    }
}

/// Resolves once a visitor has to go, and never for a member.
#[derive(Debug)]
pub struct Summons {
    called: Option<oneshot::Receiver<()>>,
    late: Pin<Box<Sleep>>,
}

impl Summons {
    /// Waits for `deed`, unless the visitor has to go first.
    pub async fn or<T>(&mut self, deed: impl Future<Output = T>) -> Result<T, Refused> {
        tokio::select! {
            biased;
            why = self => Err(why),
            done = deed => Ok(done),
        }
    }
}

impl Future for Summons {
    type Output = Refused;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Refused> {
        let Some(called) = &mut self.called else { return Poll::Pending };
        match Pin::new(called).poll(cx) {
            Poll::Ready(Ok(())) => return Poll::Ready(Refused::Crowded),
            // It has left the doorstep by itself.
            Poll::Ready(Err(_)) => {
                self.called = None;
                return Poll::Pending;
            }
            Poll::Pending => {}
        }
        self.late.as_mut().poll(cx).map(|()| Refused::Late)
    }
}
