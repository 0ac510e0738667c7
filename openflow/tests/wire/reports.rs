//! What a switch reports is read, whatever others set up: parts that no definition fits are kept as they stand.
//!
//! What a controller asks for is refused if it is wrong; that is in `refusals`.

use bytes::Bytes;
use openflow::{
    Action, BundleAdd, Experimenter, FieldId, Frame, Instruction, Message, MessageType,
    MultipartReply, MultipartReplyBody, NiciraMessage, PortProperty, TableProperty,
    UnknownProperty, Version,
};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::{encoded, hex, stamped, to_hex};

/// A place in a report where others than we decide what stands: the bytes before it, with `LL` for its length and what
/// else that covers, and whether it is in a list of entries with a length of their own.
struct Place {
    name: &'static str,
    head: &'static str,
    /// Where lengths stand that cover the part, and how many bytes more each covers.
    covers: &'static [(usize, usize)],
    tail: &'static str,
}

impl Place {
    /// Returns the message with `part` in this place, and padding after it if lengths do not count that.
    fn with(&self, part: &[u8], is_padded: bool) -> Bytes {
        let mut message = hex(self.head).to_vec();
        let padded = if is_padded { (4 + part.len()).next_multiple_of(8) - 4 } else { part.len() };
        for &(at, more) in self.covers {
            // The innermost length leaves the padding out.
            let covered = if at == self.covers[0].0 { part.len() } else { padded };
            message[at..at + 2].copy_from_slice(&((covered + more) as u16).to_be_bytes());
        }
        message.extend_from_slice(part);
        message.resize(message.len() + padded - part.len(), 0);
        message.extend_from_slice(&hex(self.tail));
        stamped(&message)
    }
}

/// Where switches report OXM fields; the length of the match comes first.
const FIELDS: [Place; 6] = [
    Place {
        name: "flow-removed",
        head: "04 0b 0000 00000007 0000000000000000 8000 02 00 00000000 00000000 0000 0000
            0000000000000000 0000000000000000 0001 0000",
        covers: &[(50, 4)],
        tail: "",
    },
    Place {
        name: "packet-in",
        head: "04 0a 0000 00000007 ffffffff 0000 00 00 0000000000000000 0001 0000",
        covers: &[(26, 4)],
        tail: "0000 abcd",
    },
    Place {
        name: "flow statistics",
        head: "04 13 0000 00000007 0001 0000 00000000
            0000 0000 00000000 00000000 0000 0000 0000 0000 00000000
            0000000000000000 0000000000000000 0000000000000000 0001 0000",
        covers: &[(66, 4), (16, 52)],
        tail: "",
    },
    Place {
        name: "flow monitor",
        head: "05 13 0000 00000007 0010 0000 00000000
            0000 0001 00 00 0000 0000 0000 00000000 0000000000000000 0001 0000",
        covers: &[(42, 4), (16, 28)],
        tail: "",
    },
    Place {
        name: "flow-removed of 1.5",
        head: "06 0b 0000 00000007 01 02 0007 003c 0000 0000000000001234 0001 0000",
        covers: &[(26, 4)],
        tail: "0000 0004 00000000",
    },
    Place {
        name: "a flow's counters",
        head: "06 13 0000 00000007 0011 0000 00000000 0000 0000 02 00 0003 0001 0000",
        covers: &[(26, 4), (16, 20)],
        tail: "0000 0004 00000000",
    },
];

/// Where switches report actions.
const ACTIONS: [Place; 4] = [
    Place {
        name: "instructions of flow statistics",
        head: "04 13 0000 00000007 0001 0000 00000000
            0000 0000 00000000 00000000 0000 0000 0000 0000 00000000
            0000000000000000 0000000000000000 0000000000000000 0001 0004 00000000
            0004 0000 00000000",
        covers: &[(74, 8), (16, 64)],
        tail: "",
    },
    Place {
        name: "flow statistics of 1.0",
        head: "01 11 0000 00000007 0001 0000 0000 00 00
            003820ff 0000 000000000000 000000000000 0000 00 00 0000 00 00 0000
            00000000 00000000 0000 0000
            00000000 00000000 0000 0000 0000 000000000000
            0000000000000000 0000000000000000 0000000000000000",
        covers: &[(12, 88)],
        tail: "",
    },
    Place {
        name: "buckets of a described group",
        head: "04 13 0000 00000007 0007 0000 00000000 0000 00 00 00000001
            0000 0000 ffffffff ffffffff 00000000",
        covers: &[(24, 16), (16, 24)],
        tail: "",
    },
    Place {
        name: "buckets of a forwarded group-mod",
        head: "05 20 0000 00000007 05 0f 0000 00000063 0000 00 00 00000004
            0000 0000 ffffffff ffffffff 00000000",
        covers: &[(24, 16), (10, 32)],
        tail: "",
    },
];

fn assert_read(name: &str, message: &Bytes) -> Frame {
    let frame = Frame::decode(message)
        .unwrap_or_else(|refusal| panic!("{name}: {refusal}: {}", to_hex(message)));
    assert_eq!(to_hex(&encoded(&frame)), to_hex(message), "{name}: {frame:?}");
    frame
}

/// A field that a class of known numbers may have, or any, with any mask and any width.
fn field() -> impl Strategy<Value = Vec<u8>> {
    let class = prop_oneof![
        Just(FieldId::BASIC),
        Just(FieldId::NXM_0),
        Just(FieldId::NXM_1),
        Just(FieldId::PACKET_REGISTERS),
        Just(0x1000),
        any::<u16>().prop_filter("has an id of its own", |class| *class != FieldId::EXPERIMENTER),
    ];
    let plain = (class, any::<u8>(), vec(any::<u8>(), 0..40)).prop_map(|(class, number, value)| {
        [&class.to_be_bytes()[..], &[number, value.len() as u8], &value].concat()
    });
    let experimenter = prop_oneof![
        Just(Experimenter::ONF),
        Just(Experimenter::NICIRA),
        Just(Experimenter::BATON),
        any::<u32>(),
    ];
    let experimental = (experimenter, any::<u8>(), vec(any::<u8>(), 0..40)).prop_map(
        |(experimenter, number, value)| {
            let id = experimenter.to_be_bytes();
            [&[0xff, 0xff, number, 4 + value.len() as u8], &id[..], &value].concat()
        },
    );
    prop_oneof![3 => plain, 1 => experimental]
}

/// An action whose length is right, of whatever type and content.
fn action() -> impl Strategy<Value = Vec<u8>> {
    let kind = prop_oneof![0..32_u16, any::<u16>()];
    let plain = (kind, 0..6_usize).prop_flat_map(|(kind, eighths)| {
        vec(any::<u8>(), 4 + 8 * eighths).prop_map(move |body| element(kind, &body))
    });
    let niciras = (0..52_u16, 0..6_usize).prop_flat_map(|(subtype, eighths)| {
        vec(any::<u8>(), 6 + 8 * eighths).prop_map(move |body| {
            let id = Experimenter::NICIRA.to_be_bytes();
            element(0xffff, &[&id[..], &subtype.to_be_bytes(), &body].concat())
        })
    });
    prop_oneof![plain, niciras]
}

fn element(kind: u16, body: &[u8]) -> Vec<u8> {
    let length = (4 + body.len()) as u16;
    [&kind.to_be_bytes()[..], &length.to_be_bytes(), body].concat()
}

proptest! {
    #[test]
    fn a_match_of_any_fields_is_read(fields in vec(field(), 0..5)) {
        let fields = fields.concat();
        for place in FIELDS {
            assert_read(place.name, &place.with(&fields, true));
        }
    }

    /// Padding within them is not kept, so that only their number and length are compared.
    #[test]
    fn any_actions_are_read(actions in vec(action(), 0..5)) {
        let actions = actions.concat();
        for place in ACTIONS {
            let message = place.with(&actions, false);
            let frame = Frame::decode(&message);
            prop_assert!(frame.is_ok(), "{}: {:?}: {}", place.name, frame, to_hex(&message));
            let again = encoded(&frame.clone().unwrap());
            prop_assert_eq!(again.len(), message.len(), "{}", place.name);
            prop_assert_eq!(Frame::decode(&again.into()), frame, "{}", place.name);
        }
    }

    #[test]
    fn any_error_is_read(
        version in proptest::sample::select(Version::ALL.to_vec()),
        kind in prop_oneof![0..20_u16, Just(0xb0c2), Just(0xffff), any::<u16>()],
        code in any::<u16>(),
        data in vec(any::<u8>(), 0..80),
    ) {
        let numbers = [kind.to_be_bytes(), code.to_be_bytes()].concat();
        let head = [version.wire(), MessageType::ERROR.0, 0, 0, 0, 0, 0, 7];
        assert_read("error", &stamped(&[&head[..], &numbers, &data].concat()));
    }
}

/// What Open vSwitch says of a flow that was added by `ovs-ofctl add-flow s1 send_flow_rem,tcp,tp_dst=0x1000/0xf000,…`.
#[test]
fn a_removed_flow_with_a_range_of_ports_is_read_whole_or_not_at_all() {
    let removed = hex("04 0b 0048 00000007 # flow-removed
        0000000000000000 8000 02 00    # cookie, priority, deleted, table
        00000001 21eac000 0000 0000    # seconds, nanoseconds, idle, hard
        0000000000000000 0000000000000000
        0001 0017                      # match: OXM
          80000a02 0800                #   eth_type: IPv4
          80001401 06                  #   ip_proto: TCP
          80001d04 1000 f000           #   tcp_dst, masked
        00");
    let Message::FlowRemoved(flow) = assert_read("flow-removed", &removed).message else {
        panic!()
    };
    assert_eq!(flow.fields.to_string(), "eth_type=0x800,ip_proto=6,tcp_dst=0x1000/0xf000");
    for length in 0..removed.len() {
        let cut = removed.slice(..length);
        assert!(Frame::decode(&cut).is_err(), "{length}");
        if length >= 8 {
            assert!(Frame::decode(&stamped(&cut)).is_err(), "{length}");
        }
    }
}

/// OpenFlow 1.3 has no masks in set-fields, whatever a switch does with them.
#[test]
fn an_action_with_a_mask_that_its_version_lacks_is_written_as_it_came() {
    let whole = hex("0019 0010 80000606 020000000001 0000");
    let vendor = hex("0019 0018 8000070c 020000000000 ffffff000000 00000000");
    let place = &ACTIONS[0];
    let whole = assert_read(place.name, &place.with(&whole, false));
    assert!(format!("{whole:?}").contains("SetField"), "{whole:?}");
    let vendor = assert_read(place.name, &place.with(&vendor, false));
    assert!(format!("{vendor:?}").contains("UnknownAction"), "{vendor:?}");
}

#[test]
fn a_field_that_is_not_as_defined_shows_its_bytes() {
    let in_port = "80000003 000001";
    let message = FIELDS[0].with(&hex(in_port), true);
    let Message::FlowRemoved(removed) = assert_read("width", &message).message else { panic!() };
    assert_eq!(removed.fields.in_port(), None);
    assert_eq!(removed.fields.to_string(), "in_port=0x000001");
}

#[test]
fn an_action_that_is_not_as_defined_keeps_its_type() {
    // An output of 8 bytes, and one that is whole.
    let actions = "0000 0008 00000001 0000 0010 00000001 ffff 000000000000";
    let message = ACTIONS[0].with(&hex(actions), false);
    let Message::MultipartReply(MultipartReply { body: MultipartReplyBody::Flow(flows), .. }) =
        assert_read("output", &message).message
    else {
        panic!("no flows")
    };
    let Instruction::ApplyActions(actions) = &flows[0].instructions[0] else { panic!("{flows:?}") };
    assert!(matches!(&actions[0], Action::Unknown(action) if action.kind == 0), "{actions:?}");
    assert_eq!(actions[1], Action::output(openflow::PortNo(1)));
}

/// A switch of a later version may say more in a property than is known here.
#[test]
fn a_property_that_says_more_is_kept() {
    let more = "00000000 00000001 00000002 00000003 00000004 00000005 00000006 00000007";
    let port = format!(
        "05 0c 0054 00000007 02 00000000000000 00000001 0050 0000 020000000001 0000
         00000000000000000000000000000000 00000000 00000000 0000 0024 {more} 00000000"
    );
    let port = stamped(&hex(&port));
    let port = stamped(&[&port[..20], &[0, 80][..], &port[22..]].concat());
    let Message::PortStatus(status) = assert_read("port", &port).message else { panic!() };
    let PortProperty::Unknown(kept) = &status.port.properties[0] else { panic!("{status:?}") };
    assert_eq!(*kept, UnknownProperty { kind: 0, body: hex(more) });

    let bands = "04 13 0000 00000007 000a 0000 00000000
        001c 0001 00000001 0001 0014 00000001 00000000 00000000 00000005";
    assert_read("band", &stamped(&hex(bands)));
    let pause = "05 13 0000 00000007 0010 0000 00000000 0010 0005 00000000 0000000000000005";
    assert_read("flow update", &stamped(&hex(pause)));
    let reason = "04 04 0000 00000007 00002320 0000001e 0005 0006 0100 0000";
    assert_read("packet-in 2", &stamped(&hex(reason)));

    let table = "05 1f 0000 00000007 03 00000000000000 0018 05 00 00000000
        0003 000c 14 50 13 00 00000001 00000000";
    let Message::TableStatus(status) = assert_read("table", &stamped(&hex(table))).message else {
        panic!()
    };
    assert!(matches!(status.table.properties[..], [TableProperty::Unknown(_)]), "{status:?}");
}

/// `ofp_prop_experimenter` has 12 bytes, in reports as in requests.
#[test]
fn an_experimenters_property_must_say_whose_and_which_it_is() {
    use openflow::ErrorCode;
    let queue = "04 17 0000 00000007 00000001 00000000 00000001 00000001 0018 000000000000";
    for (head, code) in [
        ("05 11 0000 00000007 05 000000 00000000", ErrorCode::BAD_PROPERTY_LENGTH),
        ("05 1e 0000 00000007 00000003 00 000000 0000000000000006", ErrorCode::BAD_PROPERTY_LENGTH),
        (
            "05 1f 0000 00000007 03 00000000000000 0010 05 00 00000000",
            ErrorCode::BAD_PROPERTY_LENGTH,
        ),
        ("05 1b 0000 00000007", ErrorCode::BAD_PROPERTY_LENGTH),
        (queue, ErrorCode::BAD_REQUEST_LENGTH),
    ] {
        let message = stamped(&hex(&format!("{head} ffff 0008 00000001")));
        assert_eq!(Frame::decode(&message).unwrap_err().reply().code, code, "{head}");
    }
}

#[test]
fn a_short_requestforward_has_a_bad_length_in_every_version() {
    for whole in [
        "01 04 0000 00000007 00002320 00000084 01 04 0020 00000063 00002320 0000001f
         0002 00 00 00000004 0000 0000 ffffffff",
        "04 04 0000 00000007 4f4e4600 0000092e 04 1d 0010 00000063 0002 0000 00000004",
        "05 20 0000 00000007 05 1d 0010 00000063 0002 0000 00000004",
        "06 20 0000 00000007 06 1d 0010 00000063 0002 0000 00000004",
    ] {
        let whole = hex(whole);
        let frame = Frame::decode(&stamped(&whole)).unwrap();
        assert!(matches!(frame.message, Message::RequestForward(_)), "{frame:?}");
        for length in if whole[1] == 4 { 16 } else { 8 }..whole.len() {
            let refusal = Frame::decode(&stamped(&whole[..length])).unwrap_err();
            assert_eq!(refusal.reply().code, openflow::ErrorCode::BAD_REQUEST_LENGTH, "{refusal}");
        }
    }
}

#[test]
fn add_or_modify_of_a_group_is_kept_and_can_be_read() {
    use openflow::{GroupId, GroupMod, GroupType};
    let group = GroupMod::add(GroupType::Select, GroupId(4), vec![]);
    for written in [
        "01 04 0020 00000007 00002320 0000001f 8000 01 00 00000004 0000 0000 ffffffff",
        "04 0f 0010 00000007 8000 01 00 00000004",
        "05 0f 0010 00000007 8000 01 00 00000004",
        "06 0f 0018 00000007 8000 01 00 00000004 0000 0000 ffffffff",
    ] {
        let Frame { version, message, .. } = assert_read("group-mod", &hex(written));
        assert_eq!(GroupMod::from_add_or_modify(&message, version).as_ref(), Some(&group));
        assert_eq!(group.to_add_or_modify(version), Ok(message));
        assert_eq!(GroupMod::from_add_or_modify(&Message::GroupMod(group.clone()), version), None);
    }
    let unknown = Frame::decode(&hex("04 0f 0010 00000007 8001 01 00 00000004")).unwrap_err();
    assert_eq!(unknown.reply().code, openflow::ErrorCode::GROUP_MOD_COMMAND);
}

#[test]
fn groups_of_experimenters_types_are_legal_everywhere() {
    for kind in [128_u8, 200, 255] {
        let group_mod = format!("0f 0010 00000007 0000 {kind:02x} 00 00000004");
        for version in ["04", "05"] {
            let frame = assert_read("group-mod", &hex(&format!("{version} {group_mod}")));
            assert_eq!(frame.type_name(), "OFPT_GROUP_MOD");
            assert!(frame.message.changes_switch());
        }
        let add = hex(&format!("05 22 0020 00000007 00000009 0000 0001 05 {group_mod}"));
        let Message::BundleAdd(BundleAdd { message, .. }) = assert_read("bundle", &add).message
        else {
            panic!()
        };
        assert_eq!(message.type_name(), "OFPT_GROUP_MOD");
        for forward in [
            format!("05 20 0018 00000007 05 {group_mod}"),
            format!("04 04 0020 00000007 4f4e4600 0000092e 04 {group_mod}"),
        ] {
            let frame = assert_read("forward", &hex(&forward));
            assert!(!matches!(frame.message, Message::RequestForward(_)), "{frame:?}");
        }
        for described in [
            format!("04 13 0018 00000001 0007 0000 00000000 0008 {kind:02x} 00 00000001"),
            format!(
                "06 13 0020 00000001 0007 0000 00000000 0010 {kind:02x} 00 00000001 0000 000000000000"
            ),
            format!(
                "01 11 0028 00000001 ffff 0000 00002320 00000008 00000000
                 0010 {kind:02x} 00 00000001 0000 000000000000"
            ),
        ] {
            assert_read("group-desc", &hex(&described));
        }
    }
}

/// What the switch took is no fault of ours: types and commands that are not assigned yet.
#[test]
fn a_group_of_a_type_to_come_is_reported_and_cannot_be_asked_for() {
    assert_read("reply", &hex("04 13 0018 00000001 0007 0000 00000000 0008 04 00 00000001"));
    assert_read("forward", &hex("05 20 0018 00000007 05 0f 0010 00000007 0000 04 00 00000004"));
    let refusal = Frame::decode(&hex("04 0f 0010 00000007 0000 04 00 00000004")).unwrap_err();
    assert_eq!(refusal.reply().code, openflow::ErrorCode::GROUP_MOD_TYPE);
}

#[test]
fn a_match_of_another_kind_keeps_the_report_as_bytes() {
    let removed = "04 0b 0000 00000007 0000000000000000 8000 02 00 00000000 00000000 0000 0000
        0000000000000000 0000000000000000 0000 0004 00000000";
    let frame = assert_read("flow-removed", &stamped(&hex(removed)));
    assert_eq!(frame.type_name(), "OFPT_FLOW_REMOVED");
    let flow = "04 13 0000 00000007 0001 0000 00000000
        0038 0000 00000000 00000000 0000 0000 0000 0000 00000000
        0000000000000000 0000000000000000 0000000000000000 0000 0004 00000000";
    assert_read("flow statistics", &stamped(&hex(flow)));
}

/// `NXT_FLOW_REMOVED` has its fields without the header of a match.
#[test]
fn what_nicira_reports_is_read_as_well() {
    let removed = "04 04 0000 00000007 00002320 0000000e 0000000000000000 0000 00 00 00000000
        00000000 0000 0013 0000000000000000 0000000000000000
        00000602 0800 00000c01 06 00001504 1000 f000 0000000000";
    let frame = assert_read("nicira", &stamped(&hex(removed)));
    let Message::Nicira(message) = frame.message else { panic!("{frame:?}") };
    let NiciraMessage::FlowRemoved(removed) = *message else { panic!("{message:?}") };
    assert!(removed.fields.to_string().contains("tcp_dst=0x1000/0xf000"), "{}", removed.fields);
}
