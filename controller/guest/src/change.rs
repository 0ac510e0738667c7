//! Writes that change flows, groups or meters.

use crate::place::{Filter, Place, deletes, is_permanent, plain_instructions};
use openflow::{
    BufferId, FlowMod, FlowModCommand, FlowModFlags, GroupMod, GroupModCommand, Message, MeterMod,
    MeterModCommand, NiciraMessage, Version, Xid,
};
use siphasher::sip::SipHasher13;
use std::borrow::Cow;
use std::fmt;

/// What a write does to the switch's tables.
#[derive(Clone, Debug)]
pub(crate) enum Change<'a> {
    Flow(&'a FlowMod),
    /// An addition, a modification or a deletion. Open vSwitch's `ADD_OR_MOD` reads as an addition.
    Group(Cow<'a, GroupMod>),
    Meter(&'a MeterMod),
    /// Only the switch knows the result: Nicira's flow-mods, and changes to single buckets.
    Opaque(&'a Message),
}

/// What tells a flow, a group or a meter from all others at a switch.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Key {
    Flow(Place),
    Group(u32),
    Meter(u32),
}

impl<'a> Change<'a> {
    /// Returns nothing for a message that leaves the tables as they are.
    pub(crate) fn of(message: &'a Message, version: Version) -> Option<Self> {
        Some(match message {
            Message::FlowMod(flow) => Self::Flow(flow),
            Message::GroupMod(group) => match group.command {
                GroupModCommand::InsertBucket | GroupModCommand::RemoveBucket => {
                    Self::Opaque(message)
                }
                _ => Self::Group(Cow::Borrowed(group)),
            },
            Message::MeterMod(meter) => Self::Meter(meter),
            Message::Nicira(it) if matches!(**it, NiciraMessage::FlowMod(_)) => {
                Self::Opaque(message)
            }
            _ => Self::Group(Cow::Owned(GroupMod::from_add_or_modify(message, version)?)),
        })
    }

    pub(crate) fn key(&self) -> Option<Key> {
        match self {
            Self::Flow(flow) => Some(Key::Flow(Place::of(flow))),
            Self::Group(group) => Some(Key::Group(group.group_id.0)),
            Self::Meter(meter) => Some(Key::Meter(meter.meter_id.0)),
            Self::Opaque(_) => None,
        }
    }

    /// Returns whether the write gives one object whole.
    pub(crate) fn is_put(&self) -> bool {
        match self {
            Self::Flow(flow) => flow.command == FlowModCommand::Add,
            Self::Group(group) => group.command != GroupModCommand::Delete,
            Self::Meter(meter) => meter.command != MeterModCommand::Delete,
            Self::Opaque(_) => false,
        }
    }

    pub(crate) fn deletes_all_flows(&self) -> bool {
        matches!(self, Self::Flow(flow) if deletes(flow) && Filter::of(flow).selects_all())
    }

    /// Returns a number that is the same for writes with the same effect, on every node and in every release.
    pub(crate) fn digest(&self, version: Version) -> u64 {
        let plain = match self {
            Self::Flow(flow) => Message::FlowMod(FlowMod {
                // The lengths of timeouts do not count: Faucet chooses them at random.
                idle_timeout: (!is_permanent(flow)).into(),
                hard_timeout: 0,
                buffer_id: BufferId::NO_BUFFER,
                flags: FlowModFlags::empty(),
                importance: 0,
                fields: Place::of(flow).fields,
                instructions: plain_instructions(flow).into_iter().collect(),
                ..if self.is_put() {
                    FlowMod::add()
                        .with_table(flow.table_id)
                        .with_priority(flow.priority)
                        .with_cookie(flow.cookie)
                } else {
                    (*flow).clone()
                }
            }),
            Self::Group(group) if self.is_put() => {
                Message::GroupMod(GroupMod::add(group.kind, group.group_id, group.buckets.clone()))
            }
            Self::Group(group) => Message::GroupMod(GroupMod::delete(group.group_id)),
            Self::Meter(meter) if self.is_put() => {
                Message::MeterMod(MeterMod { command: MeterModCommand::Add, ..(*meter).clone() })
            }
            Self::Meter(meter) => Message::MeterMod(MeterMod::delete(meter.meter_id)),
            Self::Opaque(message) => (*message).clone(),
        };
        let mut bytes = Vec::new();
        // The write was read in this version, so it can be written in it.
        let _ = openflow::encode(version, Xid(0), &plain, &mut bytes);
        SipHasher13::new().hash(&bytes)
    }
}

impl Key {
    /// Returns a number that is the same on every node and in every release.
    pub(crate) fn digest(&self) -> u64 {
        let bytes = match self {
            Self::Flow(Place { table_id, priority, fields }) => {
                let mut bytes = [&[0, table_id.0][..], &priority.to_be_bytes()].concat();
                for field in fields.fields() {
                    bytes.extend(field.id().class.to_be_bytes());
                    bytes.push(field.id().number);
                    bytes.extend(field.value().iter().chain(field.mask().unwrap_or_default()));
                }
                bytes
            }
            Self::Group(number) => [&[1][..], &number.to_be_bytes()].concat(),
            Self::Meter(number) => [&[2][..], &number.to_be_bytes()].concat(),
        };
        SipHasher13::new().hash(&bytes)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flow(Place { table_id, priority, fields }) => {
                write!(f, "flow table={},priority={priority}", table_id.0)?;
                if fields.fields().is_empty() { Ok(()) } else { write!(f, ",{fields}") }
            }
            Self::Group(number) => write!(f, "group {number}"),
            Self::Meter(number) => write!(f, "meter {number}"),
        }
    }
}
