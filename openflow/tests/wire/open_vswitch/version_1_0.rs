//! Messages of OpenFlow 1.0, and how `ovs-ofctl ofp-print` of Open vSwitch prints them; and flows that
//! it installs by it.

use bytes::Bytes;
use openflow::{
    Action, ErrorCode, ErrorMessage, FlowMod, FlowModCommand, GroupId, Instruction, MacAddr, Match,
    Message, NiciraMessage, PacketOut, PortNo, QueueId, TP_SRC, TableId, Version, key,
};

use super::{flow_mod, said_by};
use crate::vectors::{nicira_flows, ofp_print};

use Version::V1_0;

pub(super) fn sayings() -> Vec<(Version, Message, &'static str)> {
    let flow = |fields| FlowMod::add().with_match(fields);
    let arp = Match::any().with(key::ETH_TYPE, 0x0806).with(key::ARP_OP, 1).with_masked(
        key::ARP_SPA,
        [10, 0, 0, 0].into(),
        [255, 0, 0, 0].into(),
    );
    let ping = Match::any()
        .with(key::ETH_TYPE, 0x0800)
        .with(key::IP_PROTO, 1)
        .with(key::ICMPV4_TYPE, 8)
        .with(key::ICMPV4_CODE, 0);
    let tagged = Match::any()
        .with_masked(key::VLAN_VID, key::VLAN_PRESENT, key::VLAN_PRESENT)
        .with(key::VLAN_PCP, 3);
    let all = [
        (Message::FlowMod(flow(arp).with_actions(vec![Action::output(PortNo::FLOOD)])), {
            "OFPT_FLOW_MOD (xid=0x7): ADD priority=0,arp,arp_spa=10.0.0.0/8,arp_op=1 actions=FLOOD"
        }),
        (Message::FlowMod(flow(ping)), {
            "OFPT_FLOW_MOD (xid=0x7): ADD priority=0,icmp,icmp_type=8,icmp_code=0 actions=drop"
        }),
        (Message::FlowMod(flow(Match::any().with(key::VLAN_VID, 0))), {
            "OFPT_FLOW_MOD (xid=0x7): ADD priority=0,vlan_tci=0x0000 actions=drop"
        }),
        (Message::FlowMod(flow(tagged)), {
            "OFPT_FLOW_MOD (xid=0x7): ADD priority=0,dl_vlan_pcp=3 actions=drop"
        }),
        (
            Message::PacketOut(PacketOut::new(
                vec![
                    Action::Enqueue { port: PortNo(2), queue_id: QueueId(3) },
                    Action::set_field(TP_SRC, 80),
                    Action::set_field(key::VLAN_VID, key::VLAN_PRESENT | 5),
                    Action::set_field(key::VLAN_PCP, 3),
                    Action::set_field(key::IP_DSCP, 8),
                    Action::set_field(key::ETH_SRC, MacAddr([2, 0, 0, 0, 0, 1])),
                    Action::set_field(key::IPV4_DST, [10, 0, 0, 2].into()),
                    Action::SetQueue(4),
                    Action::DecNwTtl,
                    Action::PushMpls(0x8847),
                    Action::SetMplsTtl(64),
                    Action::DecMplsTtl,
                    Action::PopMpls(0x0800),
                ],
                Bytes::new(),
            )),
            "OFPT_PACKET_OUT (xid=0x7): in_port=CONTROLLER actions=enqueue:2:3,mod_tp_src:80,\
             mod_vlan_vid:5,mod_vlan_pcp:3,mod_nw_tos:32,mod_dl_src:02:00:00:00:00:01,\
             mod_nw_dst:10.0.0.2,set_queue:4,dec_ttl,push_mpls:0x8847,set_mpls_ttl(64),\
             dec_mpls_ttl,pop_mpls:0x0800 data_len=0",
        ),
        (
            Message::Error(ErrorMessage {
                code: ErrorCode::FLOW_MOD_EMERGENCY_TIMEOUT,
                data: Bytes::from_static(&[1, 14, 0, 8, 0, 0, 0, 7]),
            }),
            "OFPT_ERROR (xid=0x7): OFPFMFC_BAD_EMERG_TIMEOUT\n\
             ***decode error: OFPBRC_BAD_LEN***\n\
             00000000  01 0e 00 08 00 00 00 07-                        |........        |",
        ),
    ];
    all.map(|(message, text)| (V1_0, message, text)).into()
}

/// The byte vectors of what OpenFlow 1.0 has by Nicira alone, and how `ovs-ofctl ofp-print` begins to print
/// them.
#[test]
#[ignore = "test-all: needs Open vSwitch"]
fn a_switch_reads_nicira_s_flows_groups_and_statistics_as_we_mean_them() {
    let vectors = nicira_flows::vectors();
    assert_eq!(vectors.len(), IN_NICIRA_S_FORMS.len());
    for (vector, text) in vectors.iter().zip(IN_NICIRA_S_FORMS) {
        let printed = ofp_print(&vector.bytes);
        assert!(printed.starts_with(text), "{printed}, not {text}");
    }
}

const IN_NICIRA_S_FORMS: [&str; 20] = [
    "NXST_FLOW request (xid=0x7): table=2 out_port=2",
    "NXST_AGGREGATE request (xid=0x7):",
    "NXST_IPFIX_BRIDGE request (xid=0x7):",
    "NXST_IPFIX_FLOW request (OF1.3) (xid=0x7):",
    "NXST_GROUP request (xid=0x7): group_id=1",
    "NXST_GROUP_DESC request (xid=0x7): group_id=ALL",
    "NXST_GROUP_FEATURES request (xid=0x7):",
    // It has no flows for emergencies.
    "NXT_FLOW_MOD (xid=0x7): ***decode error: OFPFMFC_TABLE_FULL***",
    "NXST_FLOW reply (xid=0x7): flags=[more]\n cookie=0x1234, duration=1.000000002s, table=2, \
     n_packets=3, n_bytes=4, idle_timeout=60, idle_age=3, priority=7,tun_id=0x7 actions=group:1\n \
     cookie=0x1234, duration=1.000000002s, table=2, n_packets=3, n_bytes=4, idle_timeout=60, \
     idle_age=0, hard_age=65534, priority=7 actions=drop\n",
    "NXST_FLOW_MONITOR request (xid=0x7):\n id=1 flags=add,own out_port=2 reg1=0x5",
    "NXST_FLOW_MONITOR reply (xid=0x7):\n event=ADDED table=2 idle_timeout=60 cookie=0x1234 \
     reg1=0x5 actions=output:2\n event=DELETED reason=delete table=2 idle_timeout=60 \
     cookie=0x1234 reg1=0x5\n event=ABBREV xid=0x9\n",
    "NXT_GROUP_MOD (xid=0x7):\n ADD group_id=1,type=select,bucket=bucket_id:3,weight:5,\
     watch_port:2,actions=output:1,bucket=bucket_id:4,actions=strip_vlan\n",
    "NXT_GROUP_MOD (xid=0x7):\n REMOVE_BUCKET command_bucket_id:4,group_id=1\n",
    "NXT_REQUESTFORWARD (xid=0x7): reason=group_mod\n REMOVE_BUCKET command_bucket_id:4,group_id=1\n",
    "NXST_GROUP reply (xid=0x7):\n group_id=1,duration=4.000000005s,ref_count=1,packet_count=2,\
     byte_count=3,bucket0:packet_count=6,byte_count=7\n",
    "NXST_GROUP_DESC reply (xid=0x7):\n group_id=1,type=select,bucket=bucket_id:3,weight:5,\
     watch_port:2,actions=output:1,bucket=bucket_id:4,actions=strip_vlan\n",
    "NXST_GROUP_FEATURES reply (xid=0x7):\n Group table:\n    Types:  0xf\n    Capabilities:  0x5\n",
    "NXST_AGGREGATE reply (xid=0x7): packet_count=1 byte_count=2 flow_count=3\n",
    "NXST_IPFIX_BRIDGE reply (xid=0x7):\n  bridge ipfix: flows=1, current flows=2, sampled pkts=3, \
     ipv4 ok=4, ipv6 ok=5, tx pkts=9\n                pkts errs=6, ipv4 errs=7, ipv6 errs=8, tx errs=?\n",
    "NXST_IPFIX_FLOW reply (OF1.3) (xid=0x7): 1 ids\n  id   7: flows=1, current flows=2, \
     sampled pkts=3, ipv4 ok=4, ipv6 ok=5, tx pkts=9\n",
];

/// `ovs-ofctl` takes us for a switch and installs flows with fields that OpenFlow 1.0 does not have.
#[test]
#[ignore = "test-all: needs Open vSwitch"]
fn what_a_controller_says_with_nicira_s_fields_is_read_and_written_again() {
    let added = said_by(V1_0, &["add-flows", "-F", "NXM+table_id"], NICIRA_S_FLOWS);
    let flows: Vec<FlowMod> = added
        .into_iter()
        .filter_map(|message| match message {
            Message::Nicira(message) => match *message {
                NiciraMessage::FlowMod(flow) => Some(flow),
                _ => None,
            },
            _ => None,
        })
        .collect();
    assert_eq!(flows.len(), NICIRA_S_FLOWS.lines().count());
    let said = |flow: &FlowMod| (flow.command, flow.table_id, flow.fields.to_string());
    assert_eq!(
        flows.iter().map(said).collect::<Vec<_>>(),
        [
            (FlowModCommand::Add, TableId(2), "eth_type=0x86dd,ipv6_dst=2001:db8::1,reg1=0x5"),
            (FlowModCommand::Modify, TableId::ALL, "tun_id=0x7/0xff,cookie=0x1234/0xffff"),
            (FlowModCommand::DeleteStrict, TableId(3), "in_port=1,cookie=0x12"),
        ]
        .map(|(command, table_id, fields)| (command, table_id, fields.to_owned()))
    );
    assert_eq!(flows[0].cookie, 0x12);
    assert_eq!(
        flows[0].instructions[..],
        [Instruction::apply_actions([
            Action::Group(GroupId(4)),
            Action::Output { port: PortNo(2), max_len: 0 }
        ])]
    );
}

const NICIRA_S_FLOWS: &str = "\
add table=2,cookie=0x12,ipv6,ipv6_dst=2001:db8::1,reg1=5,actions=group:4,output:2
modify cookie=0x1234/0xffff,tun_id=0x7/0xff,actions=drop
delete_strict table=3,cookie=0x12/-1,in_port=1
";

/// `ovs-ofctl` takes us for a switch and installs flows.
#[test]
#[ignore = "test-all: needs Open vSwitch"]
fn what_a_controller_says_is_read_and_written_again() {
    let added = said_by(V1_0, &["add-flows"], FLOWS);
    let flows: Vec<FlowMod> = added.into_iter().filter_map(flow_mod).collect();
    assert_eq!(flows.len(), FLOWS.lines().count());
    let FlowMod { fields, instructions, .. } = &flows[0];
    assert_eq!(
        fields.to_string(),
        "eth_dst=02:00:00:00:00:01,eth_type=0x800,ip_proto=6,ipv4_src=10.0.0.0/255.0.0.0,tcp_dst=80"
    );
    let apply = Instruction::apply_actions([
        Action::set_field(key::ETH_DST, MacAddr([2, 0, 0, 0, 0, 9])),
        Action::set_field(key::VLAN_VID, key::VLAN_PRESENT | 5),
        Action::Output { port: PortNo(2), max_len: 0 },
    ]);
    assert_eq!(instructions[..], [apply]);
    let actions = flows.iter().flat_map(|flow| &flow.instructions).flat_map(|it| match it {
        Instruction::ApplyActions(actions) => actions.as_slice(),
        _ => &[],
    });
    assert!(!actions.into_iter().any(|action| matches!(action, Action::Unknown(_))));
}

const FLOWS: &str = "\
priority=7,send_flow_rem,tcp,nw_src=10.0.0.0/8,tp_dst=80,dl_dst=02:00:00:00:00:01,actions=mod_dl_dst:02:00:00:00:00:09,mod_vlan_vid:5,output:2
priority=0,actions=CONTROLLER:65535
in_port=1,dl_vlan=5,dl_vlan_pcp=3,actions=strip_vlan,NORMAL
vlan_tci=0,actions=FLOOD
arp,arp_op=1,arp_spa=10.0.0.1,actions=LOCAL
icmp,icmp_type=8,icmp_code=0,actions=mod_nw_src:10.0.0.9,ALL
udp,nw_tos=32,tp_src=53,actions=mod_nw_tos:64,mod_tp_src:5353,enqueue:2:3
ip,actions=dec_ttl,set_queue:3,resubmit(,2),push_mpls:0x8847
in_port=LOCAL,dl_vlan_pcp=3,actions=IN_PORT,note:00.01
";
