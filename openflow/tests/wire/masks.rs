//! Every mask that Open vSwitch has is read and written.

use openflow::{Frame, Message, NiciraMessage};

use crate::{encoded, hex, to_hex};

/// `masked_flows.txt` has a flow as `ovs-ofctl` takes it, and the flow-mods that it sends for it, in turn.
#[test]
fn every_field_with_a_mask_is_read_and_written_again() {
    let mut lines = include_str!("masked_flows.txt").lines().filter(|line| !line.starts_with('#'));
    let mut masked = std::collections::BTreeSet::new();
    while let (Some(flow), Some(messages)) = (lines.next(), lines.next()) {
        for bytes in messages.split(' ') {
            let frame =
                Frame::decode(&hex(bytes)).unwrap_or_else(|refusal| panic!("{flow}: {refusal}"));
            assert_eq!(to_hex(&encoded(&frame)), bytes, "{flow}");
            let fields = match frame.message {
                Message::FlowMod(flow_mod) => flow_mod.fields,
                Message::Nicira(message) => match *message {
                    NiciraMessage::FlowMod(flow_mod) => flow_mod.fields,
                    other => panic!("{flow}: {other:?}"),
                },
                other => panic!("{flow}: {other:?}"),
            };
            if flow.contains("tp_src=0x1000/0xf000") {
                assert_eq!(fields.to_string().matches("=0x1000/0xf000").count(), 2, "{fields}");
            }
            masked.extend(fields.fields().iter().filter(|it| it.has_mask()).map(|it| it.id()));
        }
    }
    assert!(masked.len() > 70, "{}", masked.len());
}
