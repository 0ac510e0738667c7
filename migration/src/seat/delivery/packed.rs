//! The form in which a standby keeps a packet-in. Nearly all copies are dropped unread, so it is small and cheap to make.

use crate::seat::packets::PACKET_OVERHEAD;
use bytes::Bytes;
use openflow::{BufferId, Match, PacketIn, PacketInReason, PortNo, TableId, key};

/// A [`PacketIn`] in less than half of its memory.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Packed {
    /// One whose only field is its port.
    Usual {
        buffer_id: BufferId,
        total_len: u16,
        reason: PacketInReason,
        table_id: TableId,
        cookie: u64,
        port: PortNo,
        data: Bytes,
    },
    Other(Box<PacketIn>),
}

impl Packed {
    #[inline(always)]
    pub(super) fn of(packet: &PacketIn) -> Self {
        let &PacketIn { buffer_id, total_len, reason, table_id, cookie, ref fields, ref data } =
            packet;
        match fields.in_port().filter(|_| fields.fields().len() == 1) {
            Some(port) => Self::Usual {
                buffer_id,
                total_len,
                reason,
                table_id,
                cookie,
                port,
                data: data.clone(),
            },
            None => Self::Other(Box::new(packet.clone())),
        }
    }

    /// Returns the memory that an entry of the copies counts for.
    pub(super) fn bytes(entry: Option<&Self>) -> usize {
        entry.map_or(0, |packet| packet.unpack().data.len()) + PACKET_OVERHEAD
    }

    pub(super) fn unpack(&self) -> PacketIn {
        match self.clone() {
            Self::Usual { buffer_id, total_len, reason, table_id, cookie, port, data } => {
                let fields = Match::any().with(key::IN_PORT, port);
                PacketIn { buffer_id, total_len, reason, table_id, cookie, fields, data }
            }
            Self::Other(packet) => *packet,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_comes_back() {
        let port = Match::any().with(key::IN_PORT, PortNo(7));
        for fields in [Match::any(), port.clone(), port.with(key::METADATA, 9)] {
            let (buffer_id, reason, table_id) = (BufferId(1), PacketInReason::GROUP, TableId(3));
            let data = Bytes::from_static(b"frame");
            let packet =
                PacketIn { buffer_id, total_len: 60, reason, table_id, cookie: 5, fields, data };
            assert_eq!(Packed::of(&packet).unpack(), packet);
        }
        assert!(2 * size_of::<Packed>() < size_of::<PacketIn>());
    }
}
