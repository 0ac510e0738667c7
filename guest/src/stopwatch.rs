//! When a guest got the packet-ins that it has not answered yet.

use crate::recent::digest;
use openflow::{BufferId, PacketIn};
use std::collections::VecDeque;
use std::time::Duration;

/// The unanswered packet-ins of one connection, the oldest first.
#[derive(Debug, Default)]
pub(crate) struct Stopwatch(VecDeque<(u64, Answered)>);

/// A packet-in that a guest has answered with a packet-out.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Answered {
    /// When the guest got it.
    pub given_at: Duration,
    /// Whether another guest answers it for the network.
    pub is_copy: bool,
}

/// Packet-ins that are timed at once; the oldest gives way.
const MAX_WAITING: usize = 4_096;

impl Stopwatch {
    pub(crate) fn start(&mut self, packet: &PacketIn, answered: Answered) {
        if self.0.len() == MAX_WAITING {
            self.0.pop_front();
        }
        self.0.push_back((digest(packet.buffer_id, &packet.data), answered));
    }

    /// Returns the packet-in that a packet-out answers. Guests answer in order, so those before it need no packet-out.
    pub(crate) fn stop(&mut self, buffer_id: BufferId, data: &[u8]) -> Option<Answered> {
        let digest = digest(buffer_id, data);
        let place = self.0.iter().position(|(known, _)| *known == digest)?;
        self.0.drain(..=place).next_back().map(|(_, answered)| answered)
    }

    /// Forgets what the guest has left unanswered since before this time, so that a repeated frame is not timed from then.
    pub(crate) fn expire(&mut self, before: Duration) {
        while self.0.pop_front_if(|(_, it)| it.given_at < before).is_some() {}
    }
}
