//! A change of the pipeline that the switch carries out at once, or not at all (OpenFlow 1.4 §6.8).

use openflow::{BundleAdd, BundleControl, BundleControlType, BundleFlags, Message};
use std::time::Duration;

/// The bundle that is being filled, or that awaits the reply to its commit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bundle {
    /// The cookies of the flows that it adds and deletes.
    pub(crate) added: Vec<u64>,
    pub(crate) deleted: Vec<u64>,
    /// When the switch last got a message for it.
    pub(crate) used_at: Duration,
}

/// The bundles of exactly-once delivery take all other numbers.
const ID: u32 = u32::MAX;
const FLAGS: BundleFlags = BundleFlags::ATOMIC.union(BundleFlags::ORDERED);
/// Half of the time after which Open vSwitch discards an idle bundle.
const MAX_IDLE: Duration = Duration::from_secs(5);

impl Bundle {
    /// Returns whether the switch may have discarded it. The next message would then open a new one, with only a part of the change.
    pub(crate) fn may_have_expired(&self, now: Duration) -> bool {
        now > self.used_at + MAX_IDLE
    }

    pub(crate) fn control(kind: BundleControlType) -> Message {
        Message::BundleControl(BundleControl {
            bundle_id: ID,
            kind,
            flags: FLAGS,
            properties: Vec::new(),
        })
    }

    pub(crate) fn wrap(message: Message) -> Message {
        Message::BundleAdd(BundleAdd {
            bundle_id: ID,
            flags: FLAGS,
            message: Box::new(message),
            properties: Vec::new(),
        })
    }
}
