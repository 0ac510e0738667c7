//! Which flows a flow-mod is about (OpenFlow 1.3.5 §6.4).

use super::{Declared, Flows, actions_of};
use openflow::{Action, Field, FlowMod, FlowModCommand, GroupId, Match, PortNo, TableId, key};

/// What tells a flow from all others at a switch.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Place {
    /// Its table.
    pub table_id: TableId,
    /// Its priority.
    pub priority: u16,
    /// In the form in which switches report a match: sorted, and without needless masks.
    pub fields: Match,
}

impl Place {
    /// Returns the place of a flow with this match, however it is written.
    pub fn new(table_id: TableId, priority: u16, fields: &Match) -> Self {
        let fields = fields
            .fields()
            .iter()
            .filter(|field| counts(field, fields))
            .filter_map(plain)
            .collect::<Match>()
            .sorted();
        Self { table_id, priority, fields }
    }

    /// Returns the place of a flow.
    pub fn of(flow: &FlowMod) -> Self {
        Self::new(flow.table_id, flow.priority, &flow.fields)
    }
}

/// The flows that a modification or a deletion selects.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Filter {
    place: Place,
    is_strict: bool,
    cookie: u64,
    cookie_mask: u64,
    out_port: PortNo,
    out_group: GroupId,
}

impl Filter {
    /// Returns the flows that `change` selects. An addition selects the flow that it replaces.
    pub fn of(change: &FlowMod) -> Self {
        let (out_port, out_group) = if deletes(change) {
            (change.out_port, change.out_group)
        } else {
            (PortNo::ANY, GroupId::ANY)
        };
        Self {
            place: Place::of(change),
            is_strict: !matches!(change.command, FlowModCommand::Modify | FlowModCommand::Delete),
            cookie: change.cookie,
            cookie_mask: if change.command == FlowModCommand::Add { 0 } else { change.cookie_mask },
            out_port,
            out_group,
        }
    }

    /// Returns the only place that the filter can select, if there is just one.
    pub fn only_place(&self) -> Option<&Place> {
        (self.is_strict && self.place.table_id != TableId::ALL).then_some(&self.place)
    }

    /// Returns whether it selects every flow of the switch.
    pub fn selects_all(&self) -> bool {
        !self.is_strict
            && self.place.fields.fields().is_empty()
            && (self.place.table_id, self.cookie_mask) == (TableId::ALL, 0)
            && !self.looks_at_actions()
    }

    /// Returns whether the place of a flow decides alone.
    pub fn goes_by_place(&self) -> bool {
        self.cookie_mask == 0 && !self.looks_at_actions()
    }

    /// Returns whether it asks for an output port or a group.
    pub fn looks_at_actions(&self) -> bool {
        (self.out_port, self.out_group) != (PortNo::ANY, GroupId::ANY)
    }

    /// Returns whether it selects a flow.
    pub fn selects(&self, flow: &FlowMod) -> bool {
        self.may_select_cookie(flow.cookie, u64::MAX) && self.selects_but_for_cookie(flow)
    }

    /// Returns whether the filter can select a cookie of which only the bits in `known` are given.
    pub fn may_select_cookie(&self, cookie: u64, known: u64) -> bool {
        (cookie ^ self.cookie) & self.cookie_mask & known == 0
    }

    /// Returns whether it would select a flow with the right cookie.
    pub fn selects_but_for_cookie(&self, flow: &FlowMod) -> bool {
        let Place { table_id, priority, fields } = &self.place;
        [TableId::ALL, flow.table_id].contains(table_id)
            && (!self.is_strict || *priority == flow.priority)
            && fields.includes(&flow.fields)
            && (!self.is_strict || *fields == Place::of(flow).fields)
            && (self.out_port == PortNo::ANY || sends_to(flow, self.out_port))
            && (self.out_group == GroupId::ANY || uses_group(flow, self.out_group))
    }

    /// Returns whether it selects one of these flows, whatever their cookies.
    pub fn selects_any(&self, flows: &Flows) -> bool {
        let selects = |flow: &Declared<FlowMod>| self.selects_but_for_cookie(&flow.spec);
        match self.is_strict {
            true => flows.with_priority(self.place.priority).any(selects),
            false => flows.iter().any(selects),
        }
    }
}

/// Returns whether a switch looks at a field. It ignores those of a protocol that the match does not name, and POX sets them to 0
/// (OpenFlow 1.0.1 §3.4).
fn counts(field: &Field, all: &Match) -> bool {
    let id = field.id();
    if field.value().iter().any(|byte| *byte != 0) {
        true
    } else if [key::IP_DSCP.id(), key::IP_PROTO.id()].contains(&id) {
        matches!(all.get(key::ETH_TYPE), Some(0x0800 | 0x86dd))
    } else if [key::IPV4_SRC.id(), key::IPV4_DST.id()].contains(&id) {
        all.get(key::ETH_TYPE) == Some(0x0800)
    } else {
        ![openflow::TP_SRC.id(), openflow::TP_DST.id()].contains(&id)
    }
}

/// Returns whether a flow-mod is a deletion.
pub fn deletes(change: &FlowMod) -> bool {
    matches!(change.command, FlowModCommand::Delete | FlowModCommand::DeleteStrict)
}

/// Returns whether a flow sends packets to a port.
pub fn sends_to(flow: &FlowMod, to: PortNo) -> bool {
    actions_of(&flow.instructions)
        .any(|action| matches!(action, Action::Output { port, .. } | Action::Enqueue { port, .. } if *port == to))
}

/// Returns whether a flow uses a group, or any for `GroupId::ALL`.
pub fn uses_group(flow: &FlowMod, id: GroupId) -> bool {
    actions_of(&flow.instructions)
        .any(|it| matches!(it, Action::Group(used) if [*used, GroupId::ALL].contains(&id)))
}

/// Returns a field without the bits that its mask excludes; nothing if the mask excludes all.
fn plain(field: &Field) -> Option<Field> {
    let Some(mask) = field.mask() else { return Some(field.clone()) };
    if mask.iter().all(|bits| *bits == 0) {
        return None;
    }
    let value: Vec<u8> = field.value().iter().zip(mask).map(|(value, mask)| value & mask).collect();
    let mask = mask.iter().any(|bits| *bits != u8::MAX).then_some(mask);
    Some(Field::raw(field.id(), &value, mask).unwrap_or_else(|| field.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::Instruction;
    use openflow::ofctl::parse_flow;

    #[test]
    fn a_flow_sends_to_the_port_of_its_queue() {
        let enqueue = Action::Enqueue { port: PortNo(2), queue_id: openflow::QueueId(1) };
        let flow = FlowMod::add().with_instructions([Instruction::apply_actions(vec![enqueue])]);
        assert_eq!([1, 2].map(|port| sends_to(&flow, PortNo(port))), [false, true]);
    }

    #[test]
    fn zeros_for_a_protocol_that_is_not_named_make_no_other_place() {
        let differs = |fields: Match| {
            let zeros = fields.clone().with(key::IP_PROTO, 0).with(openflow::TP_SRC, 0);
            Place::new(TableId(0), 1, &fields) != Place::new(TableId(0), 1, &zeros)
        };
        assert!(!differs(Match::any()) && differs(Match::any().with(key::ETH_TYPE, 0x0800)));
    }

    #[test]
    fn a_deletion_selects_the_flows_that_it_covers() {
        let flow = "table=1,priority=5,tcp,nw_dst=10.0.0.2,tp_dst=80,actions=output:2,group:7";
        let flow = parse_flow(flow, &()).unwrap().with_cookie(0x17);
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
            let filter = Filter::of(&parse_flow(wanted, &()).unwrap());
            assert_eq!(filter.selects(&flow), is_selected, "{wanted}");
        }
        let network = parse_flow("ip,nw_dst=10.0.0.0/8,actions=drop", &()).unwrap();
        let part = parse_flow("delete ip,nw_dst=10.0.0.0/16", &()).unwrap();
        assert!(!Filter::of(&part).selects(&network), "it takes more packets than are asked for");
    }
}
