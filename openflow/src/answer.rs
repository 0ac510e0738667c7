//! The two messages with which a learning bridge answers packet-ins. A controller may write millions a second.

use crate::nicira::ShortPort;
use crate::{
    Action, BufferId, BundleAdd, BundleFlags, EncodeError, Experimenter, FlowMod, MacAddr, Match,
    Message, MessageType, PacketIn, PacketOut, PortNo, TableId, Version, Xid, key,
};
use bytes::Bytes;

/// A usual answer to a packet-in.
///
/// It means the [`Message`] that it converts to, and has the same bytes. Its layout is fixed, so it is written much faster.
#[derive(Clone, Copy, Debug)]
pub enum Answer<'a> {
    /// A flow-mod.
    Flow(&'a PairFlow),
    /// A packet-out that sends the packet of a packet-in on, unchanged.
    Forward {
        /// The packet-in.
        packet: &'a PacketIn,
        /// The port by which it has come.
        in_port: PortNo,
        /// The port by which it leaves.
        out_port: PortNo,
    },
}

/// The addition of a flow that takes the frames from one host to another, and outputs them unchanged.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct PairFlow {
    /// The port by which the frames come in.
    pub in_port: PortNo,
    /// Their receiver.
    pub dst: MacAddr,
    /// Their sender.
    pub src: MacAddr,
    /// Their tag, as [`key::VLAN_VID`] has it: 0 for none.
    pub vlan_vid: u16,
    /// The port by which they leave.
    pub out_port: PortNo,
    /// A packet that the switch has kept, and is to run through its tables now.
    pub buffer_id: BufferId,
    /// The table.
    pub table_id: TableId,
    /// The priority.
    pub priority: u16,
    /// The cookie.
    pub cookie: u64,
    /// Seconds without a packet after which the flow expires.
    pub idle_timeout: u16,
    /// Seconds after which it expires.
    pub hard_timeout: u16,
}

impl From<&PairFlow> for FlowMod {
    fn from(pair: &PairFlow) -> Self {
        let PairFlow { buffer_id, table_id, priority, cookie, idle_timeout, hard_timeout, .. } =
            *pair;
        let fields = Match::any()
            .with(key::IN_PORT, pair.in_port)
            .with(key::ETH_DST, pair.dst)
            .with(key::ETH_SRC, pair.src)
            .with(key::VLAN_VID, pair.vlan_vid);
        let flow = FlowMod::add().with_match(fields).with_actions([Action::output(pair.out_port)]);
        FlowMod { buffer_id, table_id, priority, cookie, idle_timeout, hard_timeout, ..flow }
    }
}

impl From<Answer<'_>> for Message {
    fn from(answer: Answer<'_>) -> Self {
        match answer {
            Answer::Flow(pair) => Message::FlowMod(pair.into()),
            Answer::Forward { packet, in_port, out_port } => {
                let buffer_id = packet.buffer_id;
                let data = if buffer_id == BufferId::NO_BUFFER {
                    packet.data.clone()
                } else {
                    Bytes::new()
                };
                Message::PacketOut(PacketOut {
                    buffer_id,
                    in_port,
                    ..PacketOut::new([Action::output(out_port)], data)
                })
            }
        }
    }
}

impl Answer<'_> {
    /// Returns the type of its message.
    #[inline]
    pub fn kind(self) -> MessageType {
        match self {
            Self::Flow(_) => MessageType::FLOW_MOD,
            Self::Forward { .. } => MessageType::PACKET_OUT,
        }
    }

    /// Appends the whole message to `out`.
    ///
    /// # Errors
    /// As [`encode`](crate::encode).
    pub fn encode(self, version: Version, xid: Xid, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let written = match self {
            Self::Flow(pair) if version == Version::V1_0 => {
                pair.in_1_0().map(|short| pair.encode_1_0(short, xid, out))
            }
            Self::Flow(pair) => {
                pair.encode_oxm(version, xid, out);
                Some(())
            }
            Self::Forward { packet, in_port, out_port } => {
                forward(version, xid, packet, [in_port, out_port], out)
            }
        };
        written.map_or_else(|| self.encode_slowly(version, xid, out), Ok)
    }

    /// Returns the message that adds it to a bundle.
    pub fn in_bundle(self, (bundle_id, flags): (u32, BundleFlags)) -> Message {
        Message::BundleAdd(BundleAdd {
            bundle_id,
            flags,
            message: Box::new(self.into()),
            properties: Vec::new(),
        })
    }

    /// Appends that message (OpenFlow 1.4 §7.3.9.2; the ONF's extension 230 in 1.3).
    pub(crate) fn encode_in_bundle(
        self,
        bundle @ (id, flags): (u32, BundleFlags),
        version: Version,
        xid: Xid,
        out: &mut Vec<u8>,
    ) -> Result<(), EncodeError> {
        let start = out.len();
        if version == Version::V1_3 {
            let mut put = append::<16>(version, MessageType::EXPERIMENTER, 0, xid, out);
            put(8, &Experimenter::ONF.to_be_bytes());
            put(12, &Experimenter::ONF_BUNDLE_ADD.to_be_bytes());
        } else {
            _ = append::<8>(version, MessageType::BUNDLE_ADD_MESSAGE, 0, xid, out);
        }
        out.extend((u64::from(id) << 32 | u64::from(flags.bits())).to_be_bytes());
        if version > Version::V1_0
            && self.encode(version, xid, out).is_ok()
            && let Ok(length) = u16::try_from(out.len() - start)
        {
            out[start + 2..start + 4].copy_from_slice(&length.to_be_bytes());
            return Ok(());
        }
        out.truncate(start);
        crate::encode(version, xid, &self.in_bundle(bundle), out)
    }

    #[cold]
    fn encode_slowly(
        self,
        version: Version,
        xid: Xid,
        out: &mut Vec<u8>,
    ) -> Result<(), EncodeError> {
        crate::encode(version, xid, &self.into(), out)
    }
}

/// Writes a packet-out (OpenFlow 1.0 §5.3.6, 1.3.5 §7.3.7), unless it is unusual.
#[inline]
fn forward(
    version: Version,
    xid: Xid,
    packet: &PacketIn,
    [in_port, out_port]: [PortNo; 2],
    out: &mut Vec<u8>,
) -> Option<()> {
    let data: &[u8] = if packet.buffer_id == BufferId::NO_BUFFER { &packet.data } else { &[] };
    let kind = MessageType::PACKET_OUT;
    match version {
        Version::V1_0 => {
            let (in_port, out_port) = (ShortPort::of(in_port)?.0, ShortPort::of(out_port)?.0);
            let length = u16::try_from(24 + data.len()).ok()?;
            let mut put = append::<24>(version, kind, length, xid, out);
            put(8, &packet.buffer_id.0.to_be_bytes());
            put(12, &in_port.to_be_bytes());
            put(14, &[0, 8, 0, 0, 0, 8]);
            put(20, &out_port.to_be_bytes());
            put(22, &Action::WHOLE_PACKET.to_be_bytes());
        }
        Version::V1_3 | Version::V1_4 => {
            let length = u16::try_from(40 + data.len()).ok()?;
            let mut put = append::<40>(version, kind, length, xid, out);
            put(8, &packet.buffer_id.0.to_be_bytes());
            put(12, &in_port.0.to_be_bytes());
            put(16, &[0, 16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 16]);
            put(28, &out_port.0.to_be_bytes());
            put(32, &Action::WHOLE_PACKET.to_be_bytes());
        }
        Version::V1_5 => return None,
    }
    if !data.is_empty() {
        out.extend_from_slice(data);
    }
    Some(())
}

impl PairFlow {
    /// Returns what OpenFlow 1.0 writes differently, if it can say this flow.
    #[inline]
    fn in_1_0(&self) -> Option<Short> {
        let (wildcards, dl_vlan) = match self.vlan_vid {
            0 => (WILDCARDS & !WILDCARD_PCP, NO_VLAN),
            vid if vid & !VLAN_ID == key::VLAN_PRESENT => (WILDCARDS, vid & VLAN_ID),
            _ => return None,
        };
        let (in_port, out_port) = (ShortPort::of(self.in_port)?.0, ShortPort::of(self.out_port)?.0);
        (self.table_id == TableId(0)).then_some(Short { wildcards, dl_vlan, in_port, out_port })
    }

    /// OpenFlow 1.0 §5.3.3.
    #[inline]
    fn encode_1_0(&self, short: Short, xid: Xid, out: &mut Vec<u8>) {
        let mut put = append::<80>(Version::V1_0, MessageType::FLOW_MOD, 80, xid, out);
        put(8, &short.wildcards.to_be_bytes());
        put(12, &short.in_port.to_be_bytes());
        put(14, &self.src.0);
        put(20, &self.dst.0);
        put(26, &short.dl_vlan.to_be_bytes());
        put(48, &self.cookie.to_be_bytes());
        put(58, &self.idle_timeout.to_be_bytes());
        put(60, &self.hard_timeout.to_be_bytes());
        put(62, &self.priority.to_be_bytes());
        put(64, &self.buffer_id.0.to_be_bytes());
        // No port to filter by, no flags, and an output action.
        put(68, &[0xff, 0xff, 0, 0, 0, 0, 0, 8]);
        put(76, &short.out_port.to_be_bytes());
        put(78, &Action::WHOLE_PACKET.to_be_bytes());
    }

    /// OpenFlow 1.3.5 §7.3.4.2.
    #[inline]
    fn encode_oxm(&self, version: Version, xid: Xid, out: &mut Vec<u8>) {
        let mut put = append::<112>(version, MessageType::FLOW_MOD, 112, xid, out);
        put(8, &self.cookie.to_be_bytes());
        put(24, &[self.table_id.0]);
        put(26, &self.idle_timeout.to_be_bytes());
        put(28, &self.hard_timeout.to_be_bytes());
        put(30, &self.priority.to_be_bytes());
        put(32, &self.buffer_id.0.to_be_bytes());
        // No port or group to filter by.
        put(36, &[0xff; 8]);
        // The header of the match, and then each field behind its own.
        put(48, &[0, 1, 0, 38, 0x80, 0, 0, 4]);
        put(56, &self.in_port.0.to_be_bytes());
        put(60, &[0x80, 0, 6, 6]);
        put(64, &self.dst.0);
        put(70, &[0x80, 0, 8, 6]);
        put(74, &self.src.0);
        put(80, &[0x80, 0, 12, 2]);
        put(84, &self.vlan_vid.to_be_bytes());
        // Apply-actions, with an output action.
        put(88, &[0, 4, 0, 24, 0, 0, 0, 0, 0, 0, 0, 16]);
        put(100, &self.out_port.0.to_be_bytes());
        put(104, &Action::WHOLE_PACKET.to_be_bytes());
    }
}

/// The values of a flow in the form of OpenFlow 1.0.
#[derive(Clone, Copy)]
struct Short {
    wildcards: u32,
    dl_vlan: u16,
    in_port: u16,
    out_port: u16,
}

/// Appends the first `N` bytes of a message, with zeros behind the header; returns what puts bytes at an offset of it.
#[inline(always)]
fn append<const N: usize>(
    version: Version,
    kind: MessageType,
    length: u16,
    xid: Xid,
    out: &mut Vec<u8>,
) -> impl FnMut(usize, &[u8]) {
    let start = out.len();
    out.extend_from_slice(&[0; N]);
    let message = &mut out[start..][..N];
    let [high, low] = length.to_be_bytes();
    message[..4].copy_from_slice(&[version.wire(), kind.0, high, low]);
    message[4..8].copy_from_slice(&xid.0.to_be_bytes());
    #[inline(always)]
    move |at, bytes| message[at..][..bytes.len()].copy_from_slice(bytes)
}

/// All fields but the port, the VLAN and the Ethernet addresses.
const WILDCARDS: u32 = 0x0038_20f0;
/// The priority of a tag.
const WILDCARD_PCP: u32 = 1 << 20;
const NO_VLAN: u16 = 0xffff;
const VLAN_ID: u16 = 0xfff;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn it_is_written_and_refused_as_its_message(
            (in_port, out_port) in (port(), port()),
            (dst, src, buffer, cookie, xid) in any::<([u8; 6], [u8; 6], u32, u64, u32)>(),
            (priority, idle_timeout, hard_timeout) in any::<(u16, u16, u16)>(),
            vlan_vid in prop_oneof![Just(0), 0x1000..0x2000_u16, any::<u16>()],
            (is_buffered, length) in (any::<bool>(), prop_oneof![0..99_usize, 65_480..65_520_usize]),
            table in prop_oneof![3 => Just(0), 1 => any::<u8>()],
        ) {
            let (dst, src, buffer_id, table_id) = (MacAddr(dst), MacAddr(src), BufferId(buffer), TableId(table));
            let pair = PairFlow {
                in_port, dst, src, vlan_vid, out_port, buffer_id, table_id, priority, cookie, idle_timeout, hard_timeout,
            };
            let packet = &PacketIn {
                buffer_id: if is_buffered { buffer_id } else { BufferId::NO_BUFFER },
                total_len: 0,
                reason: crate::PacketInReason::TABLE_MISS,
                table_id,
                cookie,
                fields: Match::any(),
                data: vec![9; length].into(),
            };
            for version in [Version::V1_0, Version::V1_3, Version::V1_4, Version::V1_5] {
                for answer in [Answer::Flow(&pair), Answer::Forward { packet, in_port, out_port }] {
                    let (mut fast, mut plain) = (vec![7], vec![7]);
                    let expected = crate::encode(version, Xid(xid), &answer.into(), &mut plain);
                    prop_assert_eq!(answer.encode(version, Xid(xid), &mut fast), expected);
                    let bundle = (buffer, BundleFlags::ATOMIC);
                    let expected = crate::encode(version, Xid(xid), &answer.in_bundle(bundle), &mut plain);
                    prop_assert_eq!(answer.encode_in_bundle(bundle, version, Xid(xid), &mut fast), expected);
                    prop_assert_eq!(fast, plain, "{}", version);
                }
            }
        }
    }

    fn port() -> impl Strategy<Value = PortNo> {
        prop_oneof![4 => 0..0x1_0000_u32, 1 => 0xffff_ff00..=u32::MAX, 1 => any::<u32>()]
            .prop_map(PortNo)
    }
}
