use bytes::Bytes;

use crate::nicira::{decode_match, encode_match};
use crate::property::read_or_keep;
use crate::wire::{DecodeError, Reader, Structure, Wire, Writer};
use crate::{
    FlowRemovedReason, Instruction, Instructions, Match, TableId, UnknownProperty, Version, Xid,
};

/// What a flow monitor tells (`ofp_flow_update_header`, OpenFlow 1.4 §7.3.5.17.2).
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub enum FlowUpdate {
    /// What happened to a flow.
    Full(Box<FlowChange>),
    /// The controller's own request with this transaction id changed flows.
    Abbreviated(Xid),
    /// The switch has no room for more: until it resumes, changes go untold.
    Paused,
    /// The switch tells of changes again, and has told of those in between.
    Resumed,
    /// An event that this crate does not know.
    Unknown(Box<UnknownFlowUpdate>),
}

/// An update kept as it stood in the message.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct UnknownFlowUpdate {
    /// The event.
    pub event: u16,
    /// What follows length and event.
    #[cfg_attr(feature = "serde", serde(serialize_with = "hex::serialize"))]
    pub body: Bytes,
}

/// What happened to a flow (`ofp_flow_update_full`).
///
/// ```text
/// 1.4   length 2 | event 2 | table_id 1 | reason 1 | idle 2 | hard 2 | priority 2 | pad 4 | cookie 8
///       | match | instructions
/// 1.0   length 2 | event - 1  2 | pad 1 | reason 1 | priority 2 | idle 2 | hard 2 | match_len 2
///       | table_id 1 | pad 1 | cookie 8 | match | actions, in Nicira's form
/// ```
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct FlowChange {
    /// What happened.
    pub event: FlowEvent,
    /// Table that the flow is in, or was.
    pub table_id: TableId,
    /// Why it was removed; 0 if it was not.
    pub reason: FlowRemovedReason,
    /// Seconds without a packet after which it expires.
    pub idle_timeout: u16,
    /// Seconds after which it expires.
    pub hard_timeout: u16,
    /// Its priority.
    pub priority: u16,
    /// Its cookie.
    pub cookie: u64,
    /// Its match.
    pub fields: Match,
    /// What becomes of the packets; empty if it was removed or if nobody asked.
    pub instructions: Instructions,
}

/// What can happen to a flow (`ofp_flow_update_event`).
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub enum FlowEvent {
    /// It was there when the monitor started; added, as OpenFlow 1.0 tells it.
    Initial = 0,
    /// It was added.
    Added = 1,
    /// It was removed.
    Removed = 2,
    /// Its instructions changed.
    Modified = 3,
}

impl Wire for FlowUpdate {
    fn decode(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut r = r.entry(Structure::FlowUpdate, MINIMUM)?;
        let event = r.u16()?;
        let keep = |UnknownProperty { kind, body }| {
            FlowUpdate::Unknown(Box::new(UnknownFlowUpdate { event: kind, body }))
        };
        read_or_keep(event, r, |r| FlowUpdate::decode_body(event, r), keep)
    }

    fn encode(&self, w: &mut Writer<'_>) {
        w.entry(|w| match self {
            FlowUpdate::Full(change) => change.encode(w),
            FlowUpdate::Paused | FlowUpdate::Resumed if w.version() == Version::V1_0 => {
                w.lacks("flow update that pauses or resumes");
            }
            FlowUpdate::Abbreviated(xid) => {
                w.u16(if w.version() == Version::V1_0 { ABBREVIATED - 1 } else { ABBREVIATED });
                w.u32(xid.0);
            }
            FlowUpdate::Paused => {
                w.u16(PAUSED);
                w.pad::<4>();
            }
            FlowUpdate::Resumed => {
                w.u16(RESUMED);
                w.pad::<4>();
            }
            FlowUpdate::Unknown(update) => {
                w.u16(update.event);
                w.slice(&update.body);
            }
        });
    }
}

impl FlowUpdate {
    fn decode_body(number: u16, r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        // Nicira's events have no initial one, and so are one less.
        let nicira = r.version() == Version::V1_0;
        Ok(match if nicira { number.saturating_add(1) } else { number } {
            0 => FlowUpdate::full(FlowEvent::Initial, r)?,
            1 => FlowUpdate::full(FlowEvent::Added, r)?,
            2 => FlowUpdate::full(FlowEvent::Removed, r)?,
            3 => FlowUpdate::full(FlowEvent::Modified, r)?,
            ABBREVIATED => FlowUpdate::Abbreviated(Xid(r.u32()?)),
            _ if nicira => FlowUpdate::unknown(number, r),
            PAUSED => {
                r.pad::<4>()?;
                FlowUpdate::Paused
            }
            RESUMED => {
                r.pad::<4>()?;
                FlowUpdate::Resumed
            }
            _ => FlowUpdate::unknown(number, r),
        })
    }

    fn full(event: FlowEvent, r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let change = match r.version() {
            Version::V1_0 => FlowChange::decode_1_0(event, r)?,
            Version::V1_3 | Version::V1_4 | Version::V1_5 => FlowChange::decode(event, r)?,
        };
        Ok(FlowUpdate::Full(Box::new(change)))
    }

    fn unknown(event: u16, r: &mut Reader<'_>) -> Self {
        FlowUpdate::Unknown(Box::new(UnknownFlowUpdate { event, body: r.rest() }))
    }
}

impl FlowChange {
    /// Reads what follows the event.
    fn decode(event: FlowEvent, r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let table_id = TableId(r.u8()?);
        let reason = FlowRemovedReason(r.u8()?);
        let (idle_timeout, hard_timeout, priority) = (r.u16()?, r.u16()?, r.u16()?);
        r.pad::<4>()?;
        Ok(FlowChange {
            event,
            table_id,
            reason,
            idle_timeout,
            hard_timeout,
            priority,
            cookie: r.u64()?,
            fields: Match::decode(r)?,
            instructions: Instruction::decode_list(r)?,
        })
    }

    /// Reads what follows the event in Nicira's form.
    fn decode_1_0(event: FlowEvent, r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        r.pad::<1>()?;
        let reason = FlowRemovedReason(r.u8()?);
        let (priority, idle_timeout, hard_timeout) = (r.u16()?, r.u16()?, r.u16()?);
        let match_len = r.u16()?;
        let table_id = TableId(r.u8()?);
        r.pad::<1>()?;
        Ok(FlowChange {
            event,
            table_id,
            reason,
            idle_timeout,
            hard_timeout,
            priority,
            cookie: r.u64()?,
            fields: decode_match(match_len, r)?,
            instructions: Instruction::decode_list(r)?,
        })
    }

    fn encode_1_0(&self, w: &mut Writer<'_>) {
        match self.event {
            FlowEvent::Initial => w.lacks("event of a flow that was there"),
            event => w.u16(event as u16 - 1),
        }
        w.pad::<1>();
        w.u8(self.reason.0);
        w.u16(self.priority);
        w.u16(self.idle_timeout);
        w.u16(self.hard_timeout);
        let match_len = w.position();
        w.u16(0);
        w.u8(self.table_id.0);
        w.pad::<1>();
        w.u64(self.cookie);
        encode_match(&self.fields, match_len, w);
        Instruction::encode_list(&self.instructions, w);
    }

    fn encode(&self, w: &mut Writer<'_>) {
        if w.version() == Version::V1_0 {
            return self.encode_1_0(w);
        }
        w.u16(self.event as u16);
        w.u8(self.table_id.0);
        w.u8(self.reason.0);
        w.u16(self.idle_timeout);
        w.u16(self.hard_timeout);
        w.u16(self.priority);
        w.pad::<4>();
        w.u64(self.cookie);
        self.fields.encode(w);
        Instruction::encode_list(&self.instructions, w);
    }
}

const ABBREVIATED: u16 = 4;
const PAUSED: u16 = 5;
const RESUMED: u16 = 6;
/// An update of which only the event is known.
const MINIMUM: usize = 4;
