//! The distance to a switch, from the role requests that a node sends anyway.

use openflow::{Frame, Message, Xid};
use std::time::{Duration, Instant};

/// The shortest round trip of a session. Longer ones have waited in a queue.
#[derive(Debug, Default)]
pub(crate) struct RoundTrip {
    asked: Option<(Xid, Instant)>,
    shortest: Option<Duration>,
}

impl RoundTrip {
    pub(crate) fn sent(&mut self, message: &Message, xid: Xid) {
        if matches!(message, Message::RoleRequest(_)) {
            self.asked = Some((xid, Instant::now()));
        }
    }

    /// Returns the shortest round trip in milliseconds, if `frame` ends a measurement.
    pub(crate) fn received(&mut self, frame: &Frame) -> Option<u32> {
        let is_reply = matches!(frame.message, Message::RoleReply(_));
        let took = self.asked.take_if(|(xid, _)| is_reply && *xid == frame.xid)?.1.elapsed();
        let shortest = self.shortest.insert(took.min(self.shortest.unwrap_or(took)));
        u32::try_from(shortest.as_millis()).ok()
    }
}
