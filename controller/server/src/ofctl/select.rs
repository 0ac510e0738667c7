//! The flows that a modification or deletion selects (OpenFlow 1.3.5 §6.4).

use network::declared::actions_of;
use openflow::{Action, FlowMod, FlowModCommand, GroupId, PortNo, TableId};

/// Returns whether the flow-mod `wanted` selects a flow with this cookie.
pub(super) fn selects(wanted: &FlowMod, flow: &FlowMod, cookie: u64) -> bool {
    let deletes = [FlowModCommand::Delete, FlowModCommand::DeleteStrict];
    let is_there = [TableId::ALL, flow.table_id].contains(&wanted.table_id);
    let has_cookie = (cookie ^ wanted.cookie) & wanted.cookie_mask == 0;
    let has_match = if is_strict(wanted) {
        wanted.priority == flow.priority
            && wanted.fields.includes(&flow.fields)
            && flow.fields.includes(&wanted.fields)
    } else {
        wanted.fields.includes(&flow.fields)
    };
    let sends = |it: &dyn Fn(&Action) -> bool| actions_of(&flow.instructions).any(it);
    let to_port = |action: &Action| match action {
        Action::Output { port, .. } | Action::Enqueue { port, .. } => *port == wanted.out_port,
        _ => false,
    };
    let to_group = |action: &Action| *action == Action::Group(wanted.out_group);
    // These count for deletions only.
    let leaves = !deletes.contains(&wanted.command)
        || (wanted.out_port == PortNo::ANY || sends(&to_port))
            && (wanted.out_group == GroupId::ANY || sends(&to_group));
    is_there && has_cookie && has_match && leaves
}

/// Returns whether a flow-mod means only the flows with exactly its match and priority.
pub(super) fn is_strict(wanted: &FlowMod) -> bool {
    [FlowModCommand::ModifyStrict, FlowModCommand::DeleteStrict].contains(&wanted.command)
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::ofctl::parse_flow;

    #[test]
    fn a_deletion_selects_the_flows_that_it_covers() {
        let flow = "table=1,priority=5,tcp,nw_dst=10.0.0.2,tp_dst=80,actions=output:2,group:7";
        let flow = parse_flow(flow, &()).unwrap();
        for (wanted, is_selected) in [
            ("delete", true),
            ("delete table=1", true),
            ("delete table=0", false),
            ("delete tcp", true),
            ("delete ip,nw_dst=10.0.0.0/8", true),
            ("delete ip,nw_dst=10.0.0.0/30", true),
            ("delete ip,nw_dst=10.1.0.0/16", false),
            ("delete ip,nw_src=10.0.0.2", false),
            ("delete tcp,tp_dst=80,nw_dst=10.0.0.2,nw_src=10.0.0.1", false),
            ("delete out_port=2", true),
            ("delete out_port=3", false),
            ("delete out_group=7", true),
            ("delete out_group=8", false),
            ("delete cookie=0x10/0xf0", true),
            ("delete cookie=0x20/0xf0", false),
            ("delete_strict priority=5,tcp", false),
            ("delete_strict priority=5,tcp,nw_dst=10.0.0.2,tp_dst=80", true),
            ("delete_strict priority=6,tcp,nw_dst=10.0.0.2,tp_dst=80", false),
            ("modify tcp,actions=drop", false),
            ("modify table=1,tcp,actions=drop", true),
        ] {
            let wanted_flow = parse_flow(wanted, &()).unwrap();
            assert_eq!(selects(&wanted_flow, &flow, 0x17), is_selected, "{wanted}");
        }
        let network = parse_flow("ip,nw_dst=10.0.0.0/8,actions=drop", &()).unwrap();
        let part = parse_flow("delete ip,nw_dst=10.0.0.0/16", &()).unwrap();
        assert!(!selects(&part, &network, 0), "it takes more packets than are asked for");
    }
}
