//! Bundles that a guest is filling (OpenFlow 1.4.1 §6.8).
//!
//! A bundle belongs to one connection, and the switch may move before its commit. So the relay collects the messages, and
//! decides about all of them at the commit.

use openflow::{BundleAdd, BundleControl, BundleControlType, ErrorCode, Message, Xid};
use std::collections::BTreeMap;

/// The bundles of one connection, by their ids.
#[derive(Debug, Default)]
pub(crate) struct Bundles(BTreeMap<u32, Bundle>);

#[derive(Debug, Default)]
struct Bundle {
    messages: Vec<(Xid, Message)>,
    is_closed: bool,
}

/// Bundles that may be open at once.
const MAX_BUNDLES: usize = 64;
/// Messages in all of them.
const MAX_MESSAGES: usize = 100_000;

impl Bundles {
    /// Adds a message, and opens its bundle if necessary.
    pub(crate) fn add(&mut self, xid: Xid, add: &BundleAdd) -> Result<(), ErrorCode> {
        let is_nested = matches!(*add.message, Message::BundleAdd(_) | Message::BundleControl(_));
        if is_nested || !add.message.changes_switch() {
            return Err(ErrorCode::BUNDLE_MESSAGE_UNSUPPORTED);
        }
        if self.0.values().map(|it| it.messages.len()).sum::<usize>() >= MAX_MESSAGES {
            return Err(ErrorCode::BUNDLE_TOO_MANY);
        }
        self.open(add.bundle_id)?.messages.push((xid, (*add.message).clone()));
        Ok(())
    }

    /// Opens, closes or discards a bundle; returns the kind of the reply.
    pub(crate) fn control(
        &mut self,
        control: &BundleControl,
    ) -> Result<BundleControlType, ErrorCode> {
        use BundleControlType as Kind;
        let id = control.bundle_id;
        match (control.kind, self.0.contains_key(&id)) {
            (Kind::OpenRequest, true) => Err(ErrorCode::BUNDLE_EXISTS),
            (Kind::OpenRequest, false) => self.open(id).map(|_| Kind::OpenReply),
            (Kind::CloseRequest, false) => Err(ErrorCode::BUNDLE_ID),
            (Kind::CloseRequest, true) => {
                self.open(id)?.is_closed = true;
                Ok(Kind::CloseReply)
            }
            (Kind::DiscardRequest, _) => self.take(id).map(|_| Kind::DiscardReply),
            _ => Err(ErrorCode::BUNDLE_TYPE),
        }
    }

    /// Ends a bundle, and returns its messages.
    pub(crate) fn take(&mut self, id: u32) -> Result<Vec<(Xid, Message)>, ErrorCode> {
        self.0.remove(&id).map(|bundle| bundle.messages).ok_or(ErrorCode::BUNDLE_ID)
    }

    fn open(&mut self, id: u32) -> Result<&mut Bundle, ErrorCode> {
        if self.0.len() >= MAX_BUNDLES && !self.0.contains_key(&id) {
            return Err(ErrorCode::BUNDLE_OUT_OF_BUNDLES);
        }
        let bundle = self.0.entry(id).or_default();
        if bundle.is_closed { Err(ErrorCode::BUNDLE_CLOSED) } else { Ok(bundle) }
    }
}
