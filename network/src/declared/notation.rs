//! Declared objects as text, in the notation of `ovs-ofctl`.

use super::Kind;
use crate::policy::vlans::{NoPort, PortVlans, retag};
use bytes::Bytes;
use openflow::ofctl::{self, ParseError};
use openflow::{
    Action, EncodeError, FlowMod, FlowModCommand, FlowStats, GroupMod, GroupModCommand,
    Instruction, Message, MeterMod, MeterModCommand, PacketOut, PortNo, TableId, Version,
};

/// A flow, a group or a meter that can be declared.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Spec {
    /// A flow.
    Flow(FlowMod),
    /// A group.
    Group(GroupMod),
    /// A meter.
    Meter(MeterMod),
    /// The VLANs of a port.
    Port(PortVlans),
}

/// Why a text is not a valid declaration.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NoSpec {
    /// It is not in the notation.
    #[error("{0}")]
    Notation(#[from] ParseError),
    /// Its port settings are invalid.
    #[error("{0}")]
    Port(#[from] NoPort),
    /// It would change or delete something.
    #[error("expected what is to be there, without a command such as delete or modify")]
    Command,
    /// It has a cookie.
    #[error(
        "cookie: Baton identifies declared flows by their cookies; leave it out, and give the flow a name"
    )]
    Cookie,
    /// It would take every packet from Baton.
    #[error(
        "it takes every packet in table 0, so Baton receives none: no discovery, no forwarding; to have that, declare it \
         with priority=0, in the place of Baton's own flow"
    )]
    TakesAll,
}

impl Spec {
    /// Reads an object of a kind.
    pub fn read(kind: Kind, text: &str) -> Result<Self, NoSpec> {
        let (spec, adds) = match kind {
            Kind::Flow => {
                let flow = ofctl::parse_flow(text, &())?;
                let adds = flow.command == FlowModCommand::Add;
                (Self::Flow(flow), adds)
            }
            Kind::Group => {
                let group = ofctl::parse_group(text, &())?;
                let adds = group.command == GroupModCommand::Add;
                (Self::Group(group), adds)
            }
            Kind::Meter => {
                let meter = ofctl::parse_meter(text)?;
                let adds = meter.command == MeterModCommand::Add;
                (Self::Meter(meter), adds)
            }
            Kind::Port => (Self::Port(text.parse()?), true),
        };
        match &spec {
            _ if !adds => Err(NoSpec::Command),
            Self::Flow(flow) if flow.cookie != 0 || flow.cookie_mask != 0 => Err(NoSpec::Cookie),
            Self::Flow(flow) if takes_all(flow) => Err(NoSpec::TakesAll),
            Self::Flow(_) | Self::Group(_) | Self::Meter(_) | Self::Port(_) => Ok(spec),
        }
    }

    /// Returns a flow that a switch reports, as it would be declared.
    pub fn reported(flow: &FlowStats) -> Self {
        Self::Flow(FlowMod {
            idle_timeout: flow.idle_timeout,
            hard_timeout: flow.hard_timeout,
            flags: flow.flags,
            importance: flow.importance,
            ..FlowMod::add()
                .with_table(flow.table_id)
                .with_priority(flow.priority)
                .with_match(flow.fields.clone())
                .with_instructions(flow.instructions.clone())
        })
    }

    /// Returns the text, which [`Self::read`] takes.
    pub fn text(&self) -> String {
        match self {
            Self::Flow(flow) => ofctl::flow(flow).to_string(),
            Self::Group(group) => ofctl::group(group).to_string(),
            Self::Meter(meter) => ofctl::meter(meter).to_string(),
            Self::Port(port) => port.to_string(),
        }
    }

    /// Returns the default name, which is unique among the objects of a switch.
    pub fn usual_name(&self) -> String {
        match self {
            Self::Flow(FlowMod { table_id, priority, fields, .. }) => {
                let place = FlowMod::add().with_table(*table_id).with_priority(*priority);
                let text = ofctl::flow(&place.with_match(fields.clone())).to_string();
                text.split_once(" actions=").map_or(text.clone(), |(place, _)| place.to_owned())
            }
            Self::Group(group) => group.group_id.0.to_string(),
            Self::Meter(meter) => meter.meter_id.0.to_string(),
            Self::Port(port) => port.port.to_string(),
        }
    }

    /// Checks that this OpenFlow version can express it; the error names what the version lacks.
    pub fn suits(self, version: Version) -> Result<(), EncodeError> {
        let message = match self {
            Self::Flow(flow) => Message::FlowMod(flow),
            Self::Group(group) => Message::GroupMod(group),
            Self::Meter(meter) => Message::MeterMod(meter),
            // VLANs need actions that push and pop tags.
            Self::Port(_) => Message::PacketOut(PacketOut::new(retag(None, Some(1)), Bytes::new())),
        };
        ofctl::can_say(version, &message)
    }
}

/// Returns whether a flow shadows all others of table 0, including Baton's.
fn takes_all(flow: &FlowMod) -> bool {
    let goes_on = |instruction: &Instruction| match instruction {
        Instruction::GotoTable(_) => true,
        Instruction::ApplyActions(actions) | Instruction::WriteActions(actions) => actions
            .iter()
            .any(|action| matches!(action, Action::Output { port: PortNo::CONTROLLER, .. })),
        _ => false,
    };
    flow.table_id == TableId(0)
        && flow.priority > 0
        && flow.fields.fields().is_empty()
        && !flow.instructions.iter().any(goes_on)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flow(text: &str) -> Result<Spec, NoSpec> {
        Spec::read(Kind::Flow, text)
    }

    #[test]
    fn a_text_comes_back_and_its_place_is_its_name() {
        for (kind, text, name) in [
            (Kind::Flow, "priority=100,tcp,tp_dst=23 actions=drop", "priority=100,tcp,tp_dst=23"),
            (Kind::Flow, "table=3, priority=0 actions=output:2", "table=3, priority=0"),
            (Kind::Group, "group_id=7,type=select,bucket=actions=output:1", "7"),
            (Kind::Meter, "meter=2 kbps bands=\ntype=drop rate=1000", "2"),
        ] {
            let spec = Spec::read(kind, text).unwrap();
            assert_eq!(Spec::read(kind, &spec.text()).unwrap(), spec, "{text}");
            assert_eq!(spec.usual_name(), name);
        }
    }

    #[test]
    fn an_invalid_declaration_is_refused_with_its_reason() {
        assert_eq!(flow("cookie=7,actions=drop"), Err(NoSpec::Cookie));
        assert_eq!(flow("delete,tcp"), Err(NoSpec::Command));
        assert!(matches!(flow("tcp,tp_dts=1,actions=drop"), Err(NoSpec::Notation(_))));
    }

    #[test]
    fn a_flow_that_takes_every_packet_has_baton_s_own_place_or_none() {
        assert_eq!(flow("actions=normal"), Err(NoSpec::TakesAll));
        for text in [
            "priority=0,actions=normal",
            "priority=9,ip,actions=normal",
            "table=1,actions=normal",
            "actions=goto_table:1",
            "actions=flood,controller",
        ] {
            assert!(flow(text).is_ok(), "{text}");
        }
    }
}
