//! Flows of OpenFlow 1.0, for which Ryu's JSON mirrors the wire structures.
//!
//! ```text
//! JSON ──> bytes of a flow-mod ──> openflow ──> Match, Action      and back
//! ```

use super::ParseError;
use bytes::Bytes;
use openflow::{FlowMod, Frame, Message, Version, Xid, encode};

/// Decodes a flow-mod with this match and these actions.
pub(super) fn decode(fixed: [u8; MATCH], actions: &[u8]) -> Result<FlowMod, ParseError> {
    let length = HEAD + MATCH + REST + actions.len();
    let mut bytes = vec![1, FLOW_MOD];
    bytes.extend(
        u16::try_from(length)
            .map_err(|_| ParseError::new("actions", "there are too many"))?
            .to_be_bytes(),
    );
    bytes.extend([0; 4]);
    bytes.extend(fixed);
    bytes.extend([0; REST]);
    bytes.extend(actions);
    match Frame::decode(&Bytes::from(bytes)).map(|frame| frame.message) {
        Ok(Message::FlowMod(flow)) => Ok(flow),
        Ok(_) => Err(ParseError::new("flow", "not an OpenFlow 1.0 flow")),
        Err(error) => Err(ParseError::new("flow", error.to_string())),
    }
}

/// Encodes the match and the actions of a flow, if OpenFlow 1.0 can express them.
pub(super) fn fixed(flow: FlowMod) -> Option<([u8; MATCH], Vec<u8>)> {
    let mut bytes = Vec::new();
    encode(Version::V1_0, Xid(0), &Message::FlowMod(flow), &mut bytes).ok()?;
    let fixed = bytes.get(HEAD..HEAD + MATCH)?.try_into().ok()?;
    Some((fixed, bytes.split_off(HEAD + MATCH + REST)))
}

/// Returns the last bytes of a number.
pub(super) fn octets_of(number: u32, bytes: usize) -> Vec<u8> {
    number.to_be_bytes()[4 - bytes..].to_vec()
}

/// `OFPT_FLOW_MOD`.
const FLOW_MOD: u8 = 14;
/// Bytes of a message's header.
const HEAD: usize = 8;
/// Bytes of a match.
pub(super) const MATCH: usize = 40;
/// Bytes between the match and the actions.
const REST: usize = 24;
/// `OFPFW_ALL`.
pub(super) const ALL_WILDCARDS: u32 = (1 << 22) - 1;
