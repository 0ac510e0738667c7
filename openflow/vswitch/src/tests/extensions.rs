use super::*;
use openflow::ofctl::parse_flow;
use openflow::{
    FlowStatsRequest, MultipartReplyBody, MultipartRequest, MultipartRequestBody, TableId,
};

fn extended() -> Lab {
    let mut lab = Lab::new(Version::V1_3, &[A]);
    lab.switch = lab.switch.with_extensions();
    lab
}

fn flow(text: &str) -> Message {
    Message::FlowMod(parse_flow(text, &()).unwrap())
}

fn query(lab: &mut Lab, body: MultipartRequestBody) -> MultipartReplyBody {
    match lab.ask(A, Message::MultipartRequest(MultipartRequest::new(body))) {
        Some(Message::MultipartReply(reply)) => reply.body,
        other => panic!("{other:?}"),
    }
}

#[test]
fn only_a_switch_with_extensions_stores_niciras_actions_and_has_high_tables() {
    let (mut plain, mut lab) = (Lab::new(Version::V1_3, &[A]), extended());
    for (text, code) in [
        ("actions=resubmit(,3),output:2", ErrorCode::BAD_ACTION_TYPE),
        ("table=253,reg14=7,actions=output:3", ErrorCode::FLOW_MOD_TABLE_ID),
    ] {
        assert_eq!(plain.error(A, flow(text)), Some(code), "{text}");
        assert_eq!(lab.error(A, flow(text)), None, "{text}");
    }
    let beyond = Message::FlowMod(FlowMod::add().with_table(TableId(254)));
    assert_eq!(lab.error(A, beyond), Some(ErrorCode::FLOW_MOD_TABLE_ID));
    lab.send(A, flow("table=3,actions=output:4"));
    lab.receive(1, PACKET);
    assert_eq!(lab.emitted(), [2], "the packet skips the resubmit");
}

#[test]
fn it_has_niciras_name_and_counts_flows_by_their_cookies() {
    let mut lab = extended();
    let MultipartReplyBody::Desc(desc) = query(&mut lab, MultipartRequestBody::Desc) else {
        panic!("no description");
    };
    assert_eq!(desc.mfr_desc.to_string(), "Nicira, Inc.");
    for (table, cookie) in [(0, 0x11), (200, 0x12), (201, 0x21)] {
        lab.send(A, flow(&format!("table={table},cookie={cookie},actions=drop")));
    }
    let request = FlowStatsRequest { cookie: 0x10, cookie_mask: 0xf0, ..FlowStatsRequest::all() };
    let reply = query(&mut lab, MultipartRequestBody::Aggregate(request));
    assert!(matches!(reply, MultipartReplyBody::Aggregate(stats) if stats.flow_count == 2));
}
