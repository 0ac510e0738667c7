//! What all parts of one session share.

use crate::dependencies::Dependencies;
use crate::outbox::Outbox;
use crate::timers::Timers;
use baton_common::metrics::Tally;
use openflow::{Frame, Message, Version, Xid};
use std::sync::Arc;
use std::time::Duration;

/// The outbox, timers and node, shared by all parts of a session.
pub(crate) struct SwitchIo {
    pub(crate) out: Outbox,
    pub(crate) timers: Timers,
    pub(crate) tally: Tally,
    /// Packet-ins that waited for admission or in the socket when the last timer was due.
    pub(crate) unread: u64,
    /// Whether the socket had been full for a while at that time.
    pub(crate) is_behind: bool,
    /// The time of the current read, refreshed after any message that may take longer than a packet-in. Handling one read takes about
    /// a millisecond.
    pub(crate) now: std::time::Instant,
    /// The same moment as time since this node started.
    pub(crate) uptime: Duration,
    /// The same moment on the clock of leases.
    pub(crate) lease_now: consensus::Moment,
    pub(crate) node: Arc<Dependencies>,
}

impl SwitchIo {
    pub(crate) fn new(node: Arc<Dependencies>) -> Self {
        let now = std::time::Instant::now();
        Self {
            out: Outbox::new(Version::V1_4, node.retention.clone()),
            timers: Timers::default(),
            tally: Tally::default(),
            unread: 0,
            is_behind: false,
            now,
            uptime: node.clock.at(now),
            lease_now: node.log.lease.read_clock(),
            node,
        }
    }

    pub(crate) fn look_at_clock(&mut self) {
        self.now = std::time::Instant::now();
        self.uptime = self.node.clock.at(self.now);
        self.lease_now = self.node.log.lease.read_clock();
    }

    /// Sends `message`, and returns its transaction id.
    pub(crate) fn send(&mut self, message: &Message) -> Xid {
        self.tally.sent(&self.node.metrics, message.type_name());
        self.out.send(message)
    }

    /// As [`Self::send`]; if the switch refuses it soon, it can be taken back.
    pub(crate) fn send_command(&mut self, message: &Message) -> Xid {
        self.tally.sent(&self.node.metrics, message.type_name());
        self.out.send_command(message)
    }

    /// Sends a message that has its transaction id already.
    pub(crate) fn send_frame(&mut self, frame: &Frame) {
        self.tally.sent(&self.node.metrics, frame.message.type_name());
        self.out.send_frame(frame);
    }
}
