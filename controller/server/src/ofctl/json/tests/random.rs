//! Round-trip properties.

use super::*;
use crate::ofctl::json::{matching, v10_actions, v10_match};
use openflow::{Match, PortNo, key};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use std::net::{Ipv4Addr, Ipv6Addr};

/// Returns a field that packets of these types can have, and its value in JSON.
fn field() -> impl Strategy<Value = (&'static str, Value)> {
    let prefix =
        |(address, length): (u32, u8)| json!(format!("{}/{length}", Ipv4Addr::from_bits(address)));
    let mac = any::<[u8; 6]>().prop_map(|octets| openflow::MacAddr(octets).to_string());
    prop_oneof![
        (1..60_000_u32).prop_map(|port| ("in_port", json!(port))),
        mac.clone().prop_map(|mac| ("dl_src", json!(mac))),
        mac.prop_map(|mac| ("dl_dst", json!(mac))),
        (1..4096_u16).prop_map(|vlan| ("dl_vlan", json!(vlan))),
        (any::<u32>(), 1..=32_u8).prop_map(move |it| ("nw_src", prefix(it))),
        any::<u32>().prop_map(|it| ("nw_dst", json!(Ipv4Addr::from_bits(it).to_string()))),
        any::<u16>().prop_map(|port| ("tp_src", json!(port))),
        any::<u16>().prop_map(|port| ("tp_dst", json!(port))),
    ]
}

/// Returns the match of a request for packets of TCP in a VLAN.
fn fields() -> impl Strategy<Value = Value> {
    vec(field(), 0..6).prop_map(|fields| {
        let tcp = [("dl_type", json!(0x800)), ("nw_proto", json!(6)), ("dl_vlan", json!(7))];
        let all = tcp.into_iter().chain(fields);
        Value::Object(all.map(|(name, value)| (name.to_owned(), value)).collect())
    })
}

fn action(version: Version) -> impl Strategy<Value = Value> {
    let both = vec![
        json!({ "type": "OUTPUT", "port": "FLOOD" }),
        json!({ "type": "OUTPUT", "port": 7 }),
        json!({ "type": "OUTPUT", "port": "CONTROLLER", "max_len": 99 }),
    ];
    let own = match version {
        Version::V1_0 => vec![
            json!({ "type": "SET_VLAN_VID", "vlan_vid": 5 }),
            json!({ "type": "SET_NW_DST", "nw_dst": "10.0.0.9" }),
        ],
        _ => vec![
            json!({ "type": "SET_FIELD", "field": "vlan_vid", "value": 4101 }),
            json!({ "type": "GROUP", "group_id": 4 }),
            json!({ "type": "SET_FIELD", "field": "ipv4_dst", "value": "10.0.0.9" }),
            json!({ "type": "SET_QUEUE", "queue_id": 4 }),
            json!({ "type": "DEC_NW_TTL" }),
        ],
    };
    select([both, own].concat())
}

fn flow_of(version: Version) -> impl Strategy<Value = (Version, Value)> {
    (any::<u16>(), any::<u16>(), fields(), vec(action(version), 1..5)).prop_map(
        move |(priority, idle_timeout, fields, actions)| {
            let settings = json!({ "priority": priority, "idle_timeout": idle_timeout });
            let mut flow = json!({ "dpid": 1, "match": fields, "actions": actions });
            flow.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
            (version, flow)
        },
    )
}

proptest! {
    #[test]
    fn matches_survive_a_round_trip(request in fields()) {
        let new = matching::read(&request).unwrap();
        prop_assert_eq!(matching::read(&matching::render(&new)).unwrap().sorted(), new.sorted());
        let old = v10_match::read(&request).unwrap();
        prop_assert_eq!(v10_match::read(&v10_match::render(&old)).unwrap(), old);
    }

    #[test]
    fn flows_survive_a_round_trip_through_ovs_ofctl_syntax(
        (version, request) in prop_oneof![flow_of(Version::V1_0), flow_of(Version::V1_3)],
    ) {
        let requested = read_flow(version, FlowModCommand::Add, &request).unwrap();
        let text = Spec::Flow(requested.clone()).text();
        let Ok(Spec::Flow(read)) = Spec::read(Kind::Flow, &text) else { panic!("{text}") };
        prop_assert_eq!((read.priority, read.idle_timeout), (requested.priority, requested.idle_timeout));
        prop_assert_eq!(Spec::Flow(read.clone()).text(), text);
        let render = |flow: &FlowMod| match version {
            Version::V1_0 => v10_actions::render(&flow.instructions),
            _ => action_text::instructions(&flow.instructions),
        };
        prop_assert_eq!(render(&read), render(&requested));
    }

    #[test]
    fn ports_survive_a_round_trip(port in any::<u32>()) {
        prop_assert_eq!(PORTS.read("port", &PORTS.render(port)), Ok(port));
    }
}

#[test]
fn fields_with_any_mask_are_read_as_they_are_shown() {
    let network = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 0);
    let mask = Ipv6Addr::new(0xffff, 0xffff, 0, 0, 0, 0, 0, 0);
    let fields = Match::any()
        .with(key::IN_PORT, PortNo::LOCAL)
        .with(key::ETH_TYPE, 0x86dd)
        .with_masked(key::VLAN_VID, 0x1000, 0x1000)
        .with_masked(key::IPV6_DST, network, mask)
        .with_masked(key::METADATA, 0x10, 0xf0);
    assert_eq!(matching::read(&matching::render(&fields)).unwrap().sorted(), fields.sorted());
}
