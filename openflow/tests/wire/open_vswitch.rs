//! Against another implementation: what Open vSwitch says, and what it makes of what we say.

mod commands;
#[path = "../interop/ovs_ofctl/switch.rs"]
mod switch;
mod version_1_0;

use std::collections::BTreeSet;

use bytes::Bytes;
use openflow::{
    Action, Bucket, BucketId, CopyField, ErrorCode, ErrorMessage, FlowMod, FlowModCommand,
    FlowModFlags, Frame, GroupDesc, GroupId, GroupMod, GroupType, Instruction, MacAddr, Match,
    Message, MeterId, MultipartReply, MultipartReplyBody, PortNo, TableId, Version, Xid, key, nxm,
};

use crate::vectors::ofp_print;
use crate::{encoded, hex, to_hex};

use Version::{V1_3, V1_4, V1_5};

#[test]
fn what_a_switch_said_is_read_and_written_again() {
    let mut kinds = BTreeSet::new();
    for line in include_str!("open_vswitch_3_1.hex").lines().filter(|line| !line.starts_with('#')) {
        let bytes = hex(line);
        let frame = Frame::decode(&bytes).unwrap_or_else(|refusal| panic!("{refusal}: {line}"));
        assert_eq!(to_hex(&encoded(&frame)), line);
        kinds.insert((frame.version, frame.message.type_name()));
    }
    for version in Version::ALL {
        for kind in ["FEATURES_REPLY", "PACKET_IN", "PORT_STATUS", "FLOW_REMOVED", "ERROR"] {
            let name = format!("OFPT_{kind}");
            assert!(kinds.iter().any(|kind| *kind == (version, name.as_str())), "{version} {name}");
        }
    }
    assert!(kinds.contains(&(V1_3, "OFPT_ROLE_STATUS")), "the ONF's extension");
}

#[test]
#[ignore = "test-all: needs Open vSwitch"]
fn a_switch_reads_what_we_say_as_we_mean_it() {
    for (version, message, text) in sayings().into_iter().chain(version_1_0::sayings()) {
        let bytes = encoded(&Frame { version, xid: Xid(7), message });
        assert_eq!(ofp_print(&bytes).trim(), text);
    }
}

/// What neither a byte vector nor os-ken says in a form that a judge reads, and how `ovs-ofctl ofp-print` of
/// Open vSwitch prints it.
fn sayings() -> Vec<(Version, Message, &'static str)> {
    let spare = Bucket::new(vec![Action::output(PortNo(2))]).with_watch_port(PortNo(2));
    let chained =
        Bucket { watch_group: GroupId(7), ..Bucket::new(vec![Action::Group(GroupId(7))]) };
    let described = MultipartReplyBody::GroupDesc(vec![GroupDesc {
        kind: GroupType::FastFailover,
        group_id: GroupId(9),
        buckets: vec![spare.clone().with_weight(1)],
        properties: vec![],
    }]);
    vec![
        (
            V1_5,
            Message::GroupMod(GroupMod::insert(
                GroupType::FastFailover,
                GroupId(5),
                BucketId(3),
                vec![spare.with_id(BucketId(4)), chained.with_id(BucketId(9))],
            )),
            "OFPT_GROUP_MOD (OF1.5) (xid=0x7):\n \
             INSERT_BUCKET command_bucket_id:3,group_id=5,\
             bucket=bucket_id:4,watch_port:2,actions=output:2,\
             bucket=bucket_id:9,watch_group:7,actions=group:7",
        ),
        (V1_5, Message::MultipartReply(MultipartReply::new(described.clone())), {
            "OFPST_GROUP_DESC reply (OF1.5) (xid=0x7):\n \
             group_id=9,type=ff,bucket=bucket_id:0,weight:1,watch_port:2,actions=output:2"
        }),
        (V1_4, Message::MultipartReply(MultipartReply::new(described)), {
            "OFPST_GROUP_DESC reply (OF1.4) (xid=0x7):\n \
             group_id=9,type=ff,bucket=weight:1,watch_port:2,actions=output:2"
        }),
        (V1_5, Message::FlowMod(newest_flow()), {
            "OFPT_FLOW_MOD (OF1.5) (xid=0x7): ADD table:2 priority=0,tcp,tcp_flags=syn \
             actions=meter:3,set_field:02:00:00:00:00:00/ff:00:00:00:00:00->eth_dst,\
             move:NXM_OF_ETH_DST[0..31]->NXM_NX_XXREG0[0..31],meter:5,goto_table:3"
        }),
        (
            V1_3,
            Message::Error(ErrorMessage {
                code: ErrorCode::ROLE_STALE,
                data: Bytes::from_static(&[4, 24, 0, 8, 0, 0, 0, 7]),
            }),
            "OFPT_ERROR (OF1.3) (xid=0x7): OFPRRFC_STALE\n\
             ***decode error: OFPBRC_BAD_LEN***\n\
             00000000  04 18 00 08 00 00 00 07-                        |........        |",
        ),
    ]
}

fn newest_flow() -> FlowMod {
    let syn = Match::any().with(key::ETH_TYPE, 0x0800).with(key::IP_PROTO, 6);
    let copy = CopyField { bits: 32, source: key::ETH_DST.into(), target: nxm::XXREG0.into() };
    let first_byte = MacAddr([0xff, 0, 0, 0, 0, 0]);
    let apply = vec![
        Action::set_field_masked(key::ETH_DST, MacAddr([2, 0, 0, 0, 0, 0]), first_byte),
        Action::CopyField(Box::new(copy)),
        Action::Meter(MeterId(5)),
    ];
    FlowMod::add().with_table(TableId(2)).with_match(syn.with(key::TCP_FLAGS, 2)).with_instructions(
        vec![
            Instruction::Meter(MeterId(3)),
            Instruction::apply_actions(apply),
            Instruction::GotoTable(TableId(3)),
        ],
    )
}

/// `ovs-ofctl` takes us for a switch and installs flows.
#[test]
#[ignore = "test-all: needs Open vSwitch"]
fn what_a_controller_says_is_read_and_written_again() {
    for version in [V1_3, V1_4, V1_5] {
        let added = said_by(version, &["add-flows"], FLOWS);
        let flows: Vec<FlowMod> = added.into_iter().filter_map(flow_mod).collect();
        assert_eq!(flows.len(), FLOWS.lines().count());
        let FlowMod { fields, instructions, priority, flags, .. } = &flows[0];
        assert_eq!(
            fields.to_string(),
            "eth_dst=02:00:00:00:00:01,eth_type=0x800,ipv4_src=10.0.0.0/255.0.0.0,ip_proto=6,tcp_dst=80"
        );
        assert_eq!((*priority, *flags), (7, FlowModFlags::SEND_FLOW_REM));
        let apply = Instruction::apply_actions([
            Action::set_field(key::ETH_DST, MacAddr([2, 0, 0, 0, 0, 9])),
            Action::PushVlan(0x8100),
            Action::set_field(key::VLAN_VID, key::VLAN_PRESENT | 5),
            Action::Output { port: PortNo(2), max_len: 0 },
        ]);
        assert_eq!(instructions[0], apply);
        assert!(flows.iter().all(|flow| flow.command == FlowModCommand::Add));
    }
}

const FLOWS: &str = "\
priority=7,send_flow_rem,tcp,nw_src=10.0.0.0/8,tp_dst=80,dl_dst=02:00:00:00:00:01,actions=set_field:02:00:00:00:00:09->eth_dst,push_vlan:0x8100,set_field:4101->vlan_vid,output:2
priority=0,actions=CONTROLLER:65535
in_port=1,dl_vlan=5,dl_vlan_pcp=3,actions=pop_vlan,NORMAL
ipv6,ipv6_src=2001:db8::/32,ipv6_label=0x12345,actions=dec_ttl,ALL
icmp6,icmp_type=135,nd_target=fe80::1,nd_sll=02:00:00:00:00:01,actions=FLOOD
arp,arp_op=1,arp_spa=10.0.0.1,arp_tha=02:00:00:00:00:01,actions=LOCAL
mpls,mpls_label=7,mpls_bos=1,actions=pop_mpls:0x0800,goto_table:1
udp,nw_tos=32,tp_src=53,tun_id=0x1/0xff,metadata=0x5,actions=set_queue:3,group:4,write_metadata:0x1/0xff
reg0=0x5,ct_state=+trk,ip,actions=resubmit(,2),ct(commit),move:NXM_OF_ETH_SRC[]->NXM_OF_ETH_DST[]
tcp,tcp_flags=+syn,in_port=2,actions=IN_PORT,learn(table=1,NXM_OF_ETH_DST[]=NXM_OF_ETH_SRC[],output:NXM_OF_IN_PORT[])
ip,actions=clear_actions,write_actions(output:3,set_field:10.0.0.9->ip_dst),goto_table:2
";

fn flow_mod(message: Message) -> Option<FlowMod> {
    match message {
        Message::FlowMod(flow) => Some(flow),
        _ => None,
    }
}

/// Returns what a command of `ovs-ofctl` that reads `input` tells a switch.
fn said_by(version: Version, command: &[&str], input: &str) -> Vec<Message> {
    let (output, said) = switch::talk(version, &[command, &["-"]].concat(), input, vec![]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    said
}
