//! Connects a relay to a real node: the seat with its fence, the link to the guest, other nodes.

use super::driver::Driver;
use crate::guest::Link;
use crate::log_target;
use guest::{Count, Host};
use migration::ownership::{Level, Ownership};
use migration::seat::{Body, HandOver, Io, Seat, Writer};
use migration::{MigrationId, NodeId};
use network::Forwarding;
use network::declared::Target;
use openflow::{Frame, Message, Xid};
use std::time::Duration;

/// A seat with its node, during one call.
pub(super) struct SeatContext<'a> {
    pub(super) seat: &'a mut Seat<Forwarding>,
    pub(super) driver: Driver<'a>,
}

/// The node, as a relay sees it during one call.
pub(super) struct GuestDriver<'a, 'b> {
    pub(super) ctx: &'a mut SeatContext<'b>,
    pub(super) link: &'a mut Link,
    pub(super) declared: &'a Target,
    pub(super) counts: &'a mut [u64; Count::ALL.len()],
    /// Late answers, which share one message so that they do not crowd out those of hand-overs.
    pub(super) late: Option<(NodeId, Vec<u8>)>,
}

/// Bytes of late answers after which the next message between nodes begins.
const LATE_CHUNK: usize = 256 << 10;

impl GuestDriver<'_, '_> {
    /// Sends the late answers that were collected, if the owner can read them.
    pub(super) fn send_late(&mut self) {
        let Some((owner, bytes)) = self.late.take() else { return };
        let driver = &mut self.ctx.driver;
        if driver.read(Ownership::level) >= Level::SECOND {
            let (dpid, migration, from) = (driver.state.dpid, MigrationId::default(), driver.me());
            driver.tell(owner, HandOver { dpid, migration, from, body: Body::Late(bytes) });
        }
    }
}

impl Host for GuestDriver<'_, '_> {
    fn now(&self) -> Duration {
        self.ctx.driver.now()
    }

    fn say(&self) -> Writer {
        self.ctx.seat.say(&self.ctx.driver)
    }

    fn declared(&self) -> &Target {
        self.declared
    }

    fn send_to_switch(&mut self, message: &Message, xid: Option<Xid>) -> Option<Xid> {
        let SeatContext { seat, driver } = self.ctx;
        if !seat.lets_guest(driver, message) {
            return None;
        }
        let Some(xid) = xid else { return Some(driver.send_command(message)) };
        let version = driver.state.shared.version;
        driver.io.send_frame(&Frame { version, xid, message: message.clone() });
        Some(xid)
    }

    fn send_to_guest(&mut self, frame: &Frame) {
        self.link.send(frame);
    }

    fn send_to_owner(&mut self, owner: NodeId, message: &Message) {
        let (_, bytes) = self.late.get_or_insert_with(|| (owner, Vec::new()));
        if let Err(error) =
            openflow::encode(self.ctx.driver.state.shared.version, Xid(0), message, bytes)
        {
            tracing::warn!(target: log_target::GUEST_DRIVER, %error, kind = message.type_name(), "late answer not forwarded");
        }
        if bytes.len() >= LATE_CHUNK {
            self.send_late();
        }
    }

    fn guest_has_room(&self) -> bool {
        self.link.has_room()
    }

    fn count(&mut self, count: Count) {
        self.counts[count as usize] += 1;
    }
}
