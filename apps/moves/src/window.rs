//! Releases held frames no faster than the switch takes them.
//!
//! After each window of frames, the node sends a *receipt*: a packet-out that returns as a packet-in. The next window waits for it.

use crate::hold::METADATA;
use baton_app::openflow::PortNo;
use baton_app::{Outcome, Packet, Switch};
use serde::{Deserialize, Serialize};

/// The released frames that the switch has not confirmed.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Window {
    frames: usize,
    /// When the awaited receipt was sent. The receipt carries this time.
    asked_ms: Option<u64>,
}

impl Window {
    /// Counts one frame if it may be sent now. Otherwise asks for a receipt, once.
    pub(crate) fn admit(&mut self, switch: &mut Switch<'_>) -> Outcome<bool> {
        if self.asked_ms.is_some_and(|asked_ms| switch.unix_ms.abs_diff(asked_ms) >= TIMEOUT_MS) {
            *self = Self::default();
        }
        if self.frames < FRAMES {
            self.frames += 1;
            return Ok(true);
        }
        if self.asked_ms.is_none() {
            self.asked_ms = Some(switch.unix_ms);
            let receipt = [&HEADER[..], &switch.unix_ms.to_be_bytes()].concat();
            switch.send(&format!("set_field:{METADATA:#x}->metadata,controller"), receipt)?;
        }
        Ok(false)
    }

    /// Returns whether a packet is a receipt. The awaited one opens the next window.
    pub(crate) fn take_receipt(&mut self, packet: &Packet) -> bool {
        let (PortNo::CONTROLLER, Some(time)) = (packet.in_port, packet.data.strip_prefix(&HEADER))
        else {
            return false;
        };
        if self.asked_ms.is_some_and(|asked_ms| time.starts_with(&asked_ms.to_be_bytes())) {
            *self = Self::default();
        }
        true
    }
}

/// In one round of its loop, Open vSwitch in user space takes 50 packet-outs, but only 32 frames from a port. A window takes it
/// two rounds, so the queue of the next port does not grow.
pub(crate) const FRAMES: usize = 64;
/// Time after which a receipt counts as lost, as it may be in a crash or under overload.
pub(crate) const TIMEOUT_MS: u64 = 500;
/// An Ethernet header without addresses, and with the second experimental type of IEEE 802.
const HEADER: [u8; 14] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x88, 0xb6];
