//! Passes each input of a session to the seat or to the guest, and takes the steps that follow it.

use crate::guest::{GuestSession, SeatContext, WrongVersion};
use crate::node::{GuestTimer, LinkEvent, Node};
use migration::NodeId;
use network::App;
use openflow::Frame;
use seat::{Body, HandOver, Seat, Timer};

/// A seat, and the node's guest at the same switch.
#[derive(Debug)]
pub struct Dispatcher<A> {
    /// [`Self::end_call`] must follow a direct call that may give the applications work.
    pub seat: Seat<A>,
    guest: Option<Box<GuestSession>>,
}

impl<A: App> Dispatcher<A> {
    /// Begins to dispatch. If there is a guest, the node dials it.
    pub fn new(seat: Seat<A>, guest: Option<GuestSession>) -> Self {
        Self { seat, guest: guest.map(Box::new) }
    }

    /// Returns the node's guest, if it has one.
    #[inline]
    pub fn guest(&self) -> Option<&GuestSession> {
        self.guest.as_deref()
    }

    /// Handles one message from the switch. [`Self::flush`] must end each run of them.
    #[inline]
    pub fn handle_frame(&mut self, node: &mut impl Node, frame: &Frame) {
        if self.with_guest(node, |guest, ctx| guest.handle_frame(ctx, frame)) == Some(true) {
            return;
        }
        let standard = self.guest.as_ref().and_then(|_| guest::standard_packet_in(frame));
        self.seat.handle_frame(node, standard.as_ref().unwrap_or(frame));
        self.with_guest(node, GuestSession::follow_seat);
    }

    /// Ends a run of messages from the switch.
    pub fn flush(&mut self, node: &mut impl Node) {
        self.seat.flush(node);
        self.end_call(node);
    }

    /// Applies the current state of the log and of the node's applications.
    pub fn follow_log(&mut self, node: &mut impl Node) {
        node.prepare_seat(&mut self.seat);
        self.seat.follow_log(node);
        self.end_call(node);
        self.with_guest(node, GuestSession::follow_log);
        self.with_guest(node, GuestSession::follow_seat);
    }

    /// Handles an expired timer of the seat.
    pub fn handle_timer(&mut self, node: &mut impl Node, timer: Timer) {
        self.seat.handle_timer(node, timer);
        self.follow_seat(node);
    }

    /// Handles a message from another node.
    pub fn handle_peer(&mut self, node: &mut impl Node, message: HandOver) {
        if let Body::Late(_) | Body::Guest(_) = message.body {
            self.with_guest(node, |guest, ctx| guest.handle_peer(ctx, message));
            return;
        }
        self.seat.handle_peer(node, message);
        self.follow_seat(node);
    }

    /// Takes in that messages to or from `peer` were dropped.
    pub fn handle_lost_peer(&mut self, node: &mut impl Node, peer: NodeId) {
        self.seat.handle_lost_peer(node, peer);
        self.follow_seat(node);
    }

    /// Handles an event on the connection to the guest.
    pub fn handle_guest_link(
        &mut self,
        node: &mut impl Node,
        event: LinkEvent,
    ) -> Result<(), WrongVersion> {
        self.with_guest(node, |guest, ctx| guest.handle_link(ctx, event)).unwrap_or(Ok(()))
    }

    /// Handles an expired timer of the guest.
    pub fn handle_guest_timer(&mut self, node: &mut impl Node, timer: GuestTimer) {
        match timer {
            GuestTimer::Tick => self.with_guest(node, GuestSession::tick),
            GuestTimer::Turn => self.with_guest(node, GuestSession::follow_seat),
        };
    }

    /// Lets the applications go on after a call of the seat.
    pub fn end_call(&mut self, node: &mut impl Node) {
        node.follow_services(&mut self.seat);
        self.seat.advance_apps(node);
        node.end_call(&mut self.seat);
    }

    /// Passes on what the seat has decided: first to the guest, and then to the applications.
    fn follow_seat(&mut self, node: &mut impl Node) {
        self.with_guest(node, GuestSession::follow_seat);
        self.end_call(node);
    }

    #[inline]
    fn with_guest<'a, N: Node, T>(
        &'a mut self,
        node: &'a mut N,
        act: impl FnOnce(&mut GuestSession, &mut SeatContext<'a, A, N>) -> T,
    ) -> Option<T> {
        let guest = self.guest.as_mut()?;
        let version = guest.version();
        Some(act(guest, &mut SeatContext { seat: &mut self.seat, node, version }))
    }
}
