//! Groups and meters as people write them, and as they are printed.

use openflow::{Message, Version, ofctl};

/// A text, and what the group in it prints.
#[rustfmt::skip]
const GROUPS: &[(&str, &str)] = &[
    ("group_id=1,type=select,bucket=weight:1,output:2", "group_id=1,type=select,bucket=actions=output:2"),
    ("group_id=1 type=select bucket=output:1,weight=5 bucket=actions=drop",
     "group_id=1,type=select,bucket=weight:5,actions=output:1,bucket=actions=drop"),
    ("group_id=2,type=all,bucket=push_vlan:0x8100,set_field:4101->vlan_vid,output:3,bucket=actions=output:1,output:2",
     "group_id=2,type=all,bucket=actions=push_vlan:0x8100,set_field:4101->vlan_vid,output:3,bucket=actions=output:1,output:2"),
    ("group_id=3,type=fast_failover,bucket=watch_port:1,output:1,bucket=watch_group:2,actions=group:2",
     "group_id=3,type=ff,bucket=watch_port:1,actions=output:1,bucket=watch_group:2,actions=group:2"),
    ("group_id=4,type=indirect,bucket=mod_vlan_vid:5,output:2",
     "group_id=4,type=indirect,bucket=actions=push_vlan:0x8100,set_field:4101->vlan_vid,output:2"),
    ("group_id=5,type=all,bucket=bucket_id:7,output:1,bucket=output:2",
     "group_id=5,type=all,bucket=bucket_id:7,actions=output:1,bucket=bucket_id:0,actions=output:2"),
    ("group_id=6,type=select,selection_method=hash,fields(ip_dst=255.255.255.0,tcp_src),bucket=output:1",
     "group_id=6,type=select,selection_method=hash,fields(ip_dst=255.255.255.0,tcp_src),bucket=actions=output:1"),
    ("group_id=6,type=select,selection_method=dp_hash,selection_method_param=5",
     "group_id=6,type=select,selection_method=dp_hash,selection_method_param=5"),
    ("modify group_id=7,type=all", "modify group_id=7,type=all"),
    ("delete", "delete group_id=all"),
    ("delete group_id=8", "delete group_id=8"),
    ("insert_bucket group_id=9,command_bucket_id=first,bucket=bucket_id:3,output:1",
     "insert_bucket command_bucket_id=first,group_id=9,bucket=bucket_id:3,actions=output:1"),
    ("remove_bucket command_bucket_id=3,group_id=9", "remove_bucket command_bucket_id=3,group_id=9"),
];

#[test]
fn every_group_is_read_printed_and_read_again() {
    for (text, expected) in GROUPS {
        let group = ofctl::parse_group(text, &()).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(ofctl::group(&group).to_string(), *expected);
        assert_eq!(ofctl::parse_group(expected, &()), Ok(group.clone()), "{expected}");
        assert_eq!(ofctl::can_say(Version::V1_5, &Message::GroupMod(group)), Ok(()));
    }
}

#[test]
fn a_wrong_group_is_refused() {
    for (text, expected) in [
        ("type=all", "type=all: expected group_id=NUMBER"),
        ("group_id=1", "group_id=1: expected type=all, type=select, type=indirect or type=ff"),
        ("group_id=1,type=any", "any: expected all, select, indirect or ff"),
        ("group_id=1,tpye=all", "tpye: unknown setting; did you mean type?"),
        ("group_id=4294967295,type=all", "4294967295: expected a number from 0 to 4294967040"),
        ("group_id=1,type=all,bucket=", "at byte 27: expected actions, such as bucket=output:1"),
        (
            "group_id=1,type=all,bucket=weight:1,output:1",
            "weight: expected no weight, which only groups of type select have",
        ),
        (
            "group_id=1,type=ff,bucket=output:1",
            "output:1: expected watch_port or watch_group, since the group is of type ff",
        ),
        ("group_id=1,type=select,bucket=clear_actions", "clear_actions: does not belong here"),
        ("group_id=1,type=all,bucket=mod_tp_src:5", MOD_TP_SRC),
        ("delete group_id=1,type=all", "type: does not belong here"),
    ] {
        let error = ofctl::parse_group(text, &()).expect_err(text);
        assert_eq!(error.to_string(), expected, "{text}");
    }
}

const MOD_TP_SRC: &str =
    "mod_tp_src: expected set_field; what the packets of a group are is not known";

/// A text, and what the meter in it prints.
const METERS: &[(&str, &str)] = &[
    (
        "meter=1,kbps,burst,stats,band=type=drop,rate=1000,burst_size=5",
        "meter=1 kbps burst stats bands=\ntype=drop rate=1000 burst_size=5",
    ),
    (
        "meter=2 pktps bands=type=dscp_remark rate=5 prec_level=1,type=drop,rate=9",
        "meter=2 pktps bands=\ntype=dscp_remark rate=5 prec_level=1\ntype=drop rate=9",
    ),
    (
        "modify meter=controller,pktps,bands=type=drop,rate=9",
        "modify meter=controller pktps bands=\ntype=drop rate=9",
    ),
    ("delete meter=all", "delete meter=all"),
];

#[test]
fn every_meter_is_read_printed_and_read_again() {
    for (text, expected) in METERS {
        let meter = ofctl::parse_meter(text).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(ofctl::meter(&meter).to_string(), *expected);
        assert_eq!(ofctl::parse_meter(expected), Ok(meter), "{expected}");
    }
}

#[test]
fn a_wrong_meter_is_refused() {
    for (text, expected) in [
        ("kbps,band=type=drop,rate=1", "kbps,: expected meter=NUMBER"),
        ("meter=0,kbps,band=type=drop,rate=1", "0: expected a number from 1 to 4294901760"),
        ("meter=1,band=type=drop,rate=1", "meter=1,: expected kbps or pktps"),
        ("meter=1,kbps", "meter=1,kbps: expected bands=type=drop,rate=NUMBER"),
        ("meter=1,kpbs,band=type=drop,rate=1", "kpbs: unknown setting; did you mean kbps?"),
        ("meter=1,kbps,band=type=drop", "type=drop: expected a rate for each band"),
        ("meter=1,kbps,band=rate=1", "rate: expected type=drop or type=dscp_remark"),
        (
            "meter=1,kbps,band=type=drop,rate=1,burst_size=1",
            "type=drop,rate=1,burst_size=1: expected burst_size for each band if the meter has burst, or for none",
        ),
    ] {
        assert_eq!(ofctl::parse_meter(text).expect_err(text).to_string(), expected, "{text}");
    }
}
