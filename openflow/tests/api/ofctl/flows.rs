//! Flows as people write them.

use openflow::{Frame, Message, Version, ofctl};

use super::lines;

/// What is printed is read as the same, and prints the same.
#[test]
fn every_flow_is_read_printed_and_read_again() {
    let mut count = 0;
    for text in lines(include_str!("../../ofctl/flows.txt")) {
        let flow = ofctl::parse_flow(text, &()).unwrap_or_else(|error| panic!("{text}: {error}"));
        let printed = ofctl::flow(&flow).to_string();
        let again = ofctl::parse_flow(&printed, &());
        let again = again.unwrap_or_else(|error| panic!("{text}: {printed}: {error}"));
        assert_eq!(ofctl::flow(&again).to_string(), printed, "{text}");
        count += 1;
    }
    assert!(count > 1000, "{count}");
}

/// The two files have a flow as `ovs-ofctl` takes it, and the messages that it sends for it, in turn.
#[test]
fn a_flow_is_the_message_that_ovs_ofctl_sends() {
    let files =
        [include_str!("../../wire/nicira_flows.txt"), include_str!("../../wire/masked_flows.txt")];
    let mut count = 0;
    for file in files {
        let mut lines = lines(file);
        while let (Some(text), Some(messages)) = (lines.next(), lines.next()) {
            let sent = messages.split(' ').find(|message| message.starts_with("04"));
            let is_wrong = WRONG.iter().any(|field| text.contains(field));
            let Some(sent) = sent.filter(|_| !is_wrong) else { continue };
            let sent: Vec<u8> = (0..sent.len() / 2)
                .map(|at| u8::from_str_radix(&sent[2 * at..2 * at + 2], 16).unwrap())
                .collect();
            let Message::FlowMod(sent) = Frame::decode(&sent.into()).unwrap().message else {
                panic!("{text}: not a flow-mod");
            };
            assert_eq!(ofctl::parse_flow(text, &()), Ok(sent), "{text}");
            count += 1;
        }
    }
    assert!(count > 60, "{count}");
}

/// Open vSwitch 3.1 sends the value of the first two as their mask, and refuses the last itself without a
/// `ct_state` that makes it valid.
const WRONG: [&str; 3] = ["tun_erspan_", "tun_gtpu_", "ct_state=+trk,ip"];

/// Options of tunnels have up to 992 bits, and no number type as many.
#[test]
fn bits_of_a_long_option_are_read_and_printed() {
    for text in [
        "actions=learn(table=1,NXM_NX_TUN_METADATA0[500..510]=0x5)",
        "actions=learn(table=1,load:0x5->NXM_NX_TUN_METADATA0[500..700])",
        "actions=move:NXM_NX_TUN_METADATA0[960..991]->NXM_NX_REG0[]",
    ] {
        let flow = ofctl::parse_flow(text, &()).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(ofctl::flow(&flow).to_string(), text);
    }
    let long = "actions=load:0x5->tun_metadata0[500..510],set_field:0x5/0x7->tun_metadata1";
    assert!(ofctl::parse_flow(long, &()).is_ok());
}

/// The notation has the names of the specification for what Open vSwitch does not have.
#[test]
fn what_open_vswitch_lacks_has_a_name_too() {
    for text in [
        "in_phy_port=3 actions=copy_ttl_out,copy_ttl_in,output:1",
        "dl_type=0x88e7,pbb_isid=0x10/0xf0,pbb_uca=1 actions=pop_pbb,push_pbb:0x88e7,output:1",
        "ipv6,ipv6_exthdr=0x1/0x1 actions=drop",
        "reg16=0x5,reg31=0x1/0xf actions=set_field:0x2->xxreg4,output:1",
    ] {
        let flow = ofctl::parse_flow(text, &()).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(ofctl::flow(&flow).to_string(), text);
        assert_eq!(ofctl::can_say(Version::V1_4, &Message::FlowMod(flow)), Ok(()), "{text}");
    }
}

#[test]
fn a_version_says_what_it_lacks() {
    let lacks = |version, message: Message| {
        ofctl::can_say(version, &message).expect_err("it can").to_string()
    };
    let flow = |text| Message::FlowMod(ofctl::parse_flow(text, &()).unwrap());
    let insert = "insert_bucket group_id=1,command_bucket_id=last,bucket=output:1";
    let insert = Message::GroupMod(ofctl::parse_group(insert, &()).unwrap());
    let meter = "group_id=1,type=all,bucket=meter:1";
    let meter = Message::GroupMod(ofctl::parse_group(meter, &()).unwrap());
    for (version, message, expected) in [
        (Version::V1_0, flow("table=1,actions=drop"), "OpenFlow 1.0 has no table in a flow-mod"),
        (
            Version::V1_0,
            flow("reg0=1,actions=drop"),
            "OpenFlow 1.0 has no match that asks this of reg0",
        ),
        (Version::V1_3, insert, "OpenFlow 1.3 has no change to single buckets"),
        (Version::V1_4, meter, "OpenFlow 1.4 has no meter among the actions"),
    ] {
        assert_eq!(lacks(version, message), expected);
    }
}

#[test]
fn arp_and_icmp_may_be_matched_as_in_openflow_1_0() {
    for (text, expected) in [
        ("arp,nw_proto=1,actions=flood", "arp,arp_op=1 actions=FLOOD"),
        (
            "nw_proto=2,dl_type=0x806,nw_dst=10.0.0.1,actions=1",
            "arp,arp_tpa=10.0.0.1,arp_op=2 actions=output:1",
        ),
        ("icmp,tp_src=8,tp_dst=0,actions=drop", "icmp,icmp_type=8,icmp_code=0 actions=drop"),
        ("rarp,nw_proto=3,actions=drop", "rarp,arp_op=3 actions=drop"),
    ] {
        let flow = ofctl::parse_flow(text, &()).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(flow, ofctl::parse_flow(expected, &()).unwrap());
    }
}
