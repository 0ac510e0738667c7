//! Nicira's extensions, which Open vSwitch speaks (`nicira-ext.h`, `ofp-actions.c`).
//!
//! ```text
//! message  | header 8 | experimenter = 0x2320 4 | type 4 | body
//!
//! action   | 0xffff 2 | length 2 | experimenter = 0x2320 4 | subtype 2 | body | padding
//! ```
//!
//! An action that is not modelled stays an [`UnknownAction`](crate::UnknownAction) and a message an
//! [`Experimenter`](crate::Experimenter), with their bytes as they are. So do
//! actions that hold actions below [`MAX_NESTING`]. Those that are for OpenFlow 1.0 alone are there the
//! actions and messages that later versions have in their place; but where 1.0 has a form of its own too,
//! as for flows, the two stay apart.

mod action;
mod conntrack;
mod controller;
mod ct_flush;
mod flow;
mod hash;
mod ipfix;
mod learn;
mod message;
mod packet_in;
mod port;
mod register;
mod sample;
mod stats;
mod subfield;
mod tlv_table;

pub use action::{MAX_NESTING, NiciraAction};
pub use conntrack::{Conntrack, CtFlags, CtZone, Nat, NatFlags};
pub use controller::{ControllerId, ControllerProperty};
pub use ct_flush::{CtFlush, CtFlushProperty, CtTupleProperty};
pub use flow::AgedFlow;
pub use hash::{Bundle, Multipath};
pub use ipfix::IpfixStats;
pub use learn::{Learn, LearnFlags, LearnLimit, LearnSource, LearnSpec, LearnTarget};
pub use message::{FlowFormat, NiciraMessage, NiciraRole, PacketInFormat};
pub(crate) use message::{PACKET_IN, PACKET_IN2};
pub use packet_in::{PacketIn2, PacketIn2Property};
pub use port::ShortPort;
pub use register::{OutputReg, RegLoad, RegMove};
pub use sample::{Sample, SampleDirection};
pub(crate) use stats::encode_stats_header;
pub use stats::{NiciraStatsReply, NiciraStatsRequest};
pub use subfield::{FieldHeader, FieldOffset, Subfield};
pub use tlv_table::{TlvMap, TlvTable, TlvTableCommand, TlvTableMod};

use crate::wire::{DecodeError, Reader, Structure, Wire, Writer, padding};
use crate::{ErrorCode, Match};

/// Returns the refusal of an argument that starts at `offset`.
pub(crate) fn bad_argument(field: &'static str, offset: usize, value: u32) -> DecodeError {
    let (structure, code) = (Structure::Action, ErrorCode::BAD_ACTION_ARGUMENT);
    DecodeError::Value { structure, field, offset, value, code }
}

/// Reads `count` elements of two bytes.
fn counted_list<T: Wire>(body: &mut Reader<'_>, count: u16) -> Result<Vec<T>, DecodeError> {
    body.within(Structure::Action, usize::from(count) * size_of::<u16>())?.list()
}

/// Reads the fields of a match whose length stands before it (`nx_match`), and the padding after them.
pub(crate) fn decode_match(length: u16, r: &mut Reader<'_>) -> Result<Match, DecodeError> {
    let length = usize::from(length);
    let fields = Match::decode_fields(&mut r.within(Structure::Match, length)?)?;
    r.skip_padding(Structure::Match, length)?;
    Ok(fields)
}

/// Writes the fields of a match and the padding after them; `length` is where their length was written
/// as zero.
pub(crate) fn encode_match(fields: &Match, length: usize, w: &mut Writer<'_>) {
    let start = w.position();
    fields.encode_fields(w);
    let fields_len = w.position() - start;
    w.fill(length, fields_len);
    w.slice(&[0; 8][..padding(fields_len)]);
}
