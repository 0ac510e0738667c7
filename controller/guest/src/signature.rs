//! A node's mark at the end of its guest's LLDP frames. Each frame so returns to that guest alone, which may be timing it.
//!
//! ```text
//! the frame | zeros | is frequent 1 | bytes added 1 | node 8 | "baton"
//! ```
//!
//! Receivers ignore what follows the End TLV (IEEE 802.1AB §8.5.1).

use bytes::Bytes;
use migration::NodeId;
use openflow::{Message, PacketIn};
use std::time::Duration;

const MAGIC: &[u8] = b"baton";
const MARK_BYTES: usize = 2 + 8 + MAGIC.len();
/// A shorter frame would be padded on its way, and a longer one may be dropped.
const MIN_FRAME: usize = 60;
const MAX_FRAME: usize = 1_514;

/// A guest that probes a port within this time again can do without one probe. POX probes every 5 s, and then gives the link up.
pub(crate) const FREQUENT: Duration = Duration::from_secs(2);
/// The longest time for which such a probe waits for a take-over or a move. The guest would take the wait for the link's delay.
pub(crate) const MAX_WAIT: Duration = Duration::from_millis(3);

/// Returns whether a message sends a probe that is better dropped than delayed.
pub(crate) fn is_frequent(message: &Message) -> bool {
    matches!(message, Message::PacketOut(it) if signer(&it.data).is_some() && it.data.iter().nth_back(MARK_BYTES - 1) == Some(&1))
}

pub(crate) fn is_lldp(frame: &[u8]) -> bool {
    matches!(frame.get(12..), Some([0x88, 0xcc, ..]))
}

pub(crate) fn sign(frame: &mut Bytes, node: NodeId, is_frequent: bool) {
    if is_lldp(frame) && frame.len() + 2 + MARK_BYTES <= MAX_FRAME {
        // Two zeros are an End TLV, which a frame may lack.
        let zeros = vec![0; MIN_FRAME.saturating_sub(frame.len() + MARK_BYTES).max(2)];
        let added = [is_frequent.into(), (zeros.len() + MARK_BYTES) as u8];
        *frame = [frame, &zeros[..], &added, &node.0.to_be_bytes(), MAGIC].concat().into();
    }
}

/// Returns the node that has signed a frame, and the frame's length before that.
pub fn signer(frame: &[u8]) -> Option<(NodeId, usize)> {
    let &[added, node @ ..] = frame.strip_suffix(MAGIC)?.last_chunk::<9>()?;
    let length = frame.len().checked_sub(added.into()).filter(|it| is_lldp(&frame[..*it]))?;
    Some((NodeId(u64::from_be_bytes(node)), length))
}

/// Takes the mark off a packet-in; returns whose it was.
pub(crate) fn remove(packet: &mut PacketIn) -> Option<NodeId> {
    let (node, length) = signer(&packet.data)?;
    packet.data.truncate(length);
    packet.total_len = length as u16;
    Some(node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_mark_tells_the_node_and_the_length(body: Vec<u8>, node: u64, often: bool) {
            let original = [&[0; 12][..], &[0x88, 0xcc], &body].concat();
            let mut frame = Bytes::from(original.clone());
            sign(&mut frame, NodeId(node), often);
            prop_assert_eq!(is_frequent(&Message::PacketOut(openflow::PacketOut::new([], frame.clone()))), often);
            prop_assert!(frame.len() >= MIN_FRAME && frame.starts_with(&original));
            prop_assert_eq!(signer(&frame), Some((NodeId(node), original.len())));
        }

        #[test]
        fn a_forged_mark_stays_within_its_frame(body: Vec<u8>) {
            let frame = [&[0; 12][..], &[0x88, 0xcc], &body, MAGIC].concat();
            prop_assert!(signer(&frame).is_none_or(|(_, length)| (14..=frame.len()).contains(&length)));
        }
    }
}
