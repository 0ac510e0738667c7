//! Bundles of flow-mods and packet-outs, as Open vSwitch has them.

use super::{ConnectionId, Output, Switch};
use bytes::Bytes;
use openflow::{BundleAdd, BundleControl, BundleControlType, ErrorCode, Frame, Message, Xid};
use std::time::Duration;

/// Messages of all open bundles of a connection.
const MAX_BUNDLED: usize = 65_536;

impl Switch {
    /// Adds a message to a bundle, which this opens if need be.
    pub(super) fn add_to_bundle(
        &mut self,
        from: ConnectionId,
        xid: Xid,
        add: BundleAdd,
    ) -> Result<(), ErrorCode> {
        self.refuse_slave(from)?;
        if !matches!(*add.message, Message::FlowMod(_) | Message::PacketOut(_)) {
            return Err(ErrorCode::BUNDLE_MESSAGE_UNSUPPORTED);
        }
        let connection = self.connections.get_mut(&from).ok_or(ErrorCode::BUNDLE_ID)?;
        if connection.bundled.len() == MAX_BUNDLED {
            return Err(ErrorCode::BUNDLE_TOO_MANY);
        }
        connection
            .bundled
            .extend(connection.frame(xid, *add.message).map(|it| (add.bundle_id, it)));
        Ok(())
    }

    /// Opens, closes, commits or discards a bundle; returns the reply.
    pub(super) fn control_bundle(
        &mut self,
        from: ConnectionId,
        control: BundleControl,
        now: Duration,
        out: &mut Vec<Output>,
    ) -> Result<Message, ErrorCode> {
        self.refuse_slave(from)?;
        let kind = match control.kind {
            BundleControlType::OpenRequest
                if !self.take_bundle(from, control.bundle_id).is_empty() =>
            {
                return Err(ErrorCode::BUNDLE_ID);
            }
            BundleControlType::OpenRequest => BundleControlType::OpenReply,
            BundleControlType::CloseRequest => BundleControlType::CloseReply,
            BundleControlType::DiscardRequest => {
                self.take_bundle(from, control.bundle_id);
                BundleControlType::DiscardReply
            }
            BundleControlType::CommitRequest => {
                let frames = self.take_bundle(from, control.bundle_id);
                self.commit(from, frames, now, out)?;
                BundleControlType::CommitReply
            }
            _ => return Err(ErrorCode::BUNDLE_TYPE),
        };
        Ok(Message::BundleControl(BundleControl { kind, ..control }))
    }

    fn take_bundle(&mut self, from: ConnectionId, id: u32) -> Vec<Frame> {
        let bundled = self.connections.get_mut(&from).into_iter();
        let taken = bundled.flat_map(|it| it.bundled.extract_if(.., move |(of, _)| *of == id));
        taken.map(|(_, frame)| frame).collect()
    }

    /// Carries out all messages, or none if a flow is refused.
    fn commit(
        &mut self,
        from: ConnectionId,
        frames: Vec<Frame>,
        now: Duration,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        for frame in &frames {
            if let Message::FlowMod(flow_mod) = &frame.message
                && let Err(code) = self.check_flow_mod(flow_mod)
            {
                self.refuse(from, frame.xid, code, &Bytes::new(), out);
                return Err(ErrorCode::BUNDLE_FAILED);
            }
        }
        for frame in frames {
            let xid = frame.xid;
            if let Err(code) = self.answer(from, frame, now, out) {
                self.refuse(from, xid, code, &Bytes::new(), out);
            }
        }
        Ok(())
    }
}
