//! Actions as `ovs-ofctl dump-flows` prints them.

use std::fmt::{self, Display};

use super::super::Ports;
use super::super::asked::Bits;
use super::super::fields::{FieldInfo, Place, ones};
use super::super::number::number;
use super::super::ports::ShownPort;
use super::super::shown_match::Octets;
use super::super::subfield::ShownPart;
use super::super::value::ShownValue;
use super::shown_nicira;
use crate::nicira::{FieldOffset, ShortPort, Subfield};
use crate::{Action, Field, PortNo};

/// Prints a list of actions; an empty one is `drop`.
pub(in super::super) struct ShownActions<'a>(
    pub(in super::super) &'a [Action],
    pub(in super::super) &'a dyn Ports,
);

impl Display for ShownActions<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ShownActions(actions, ports) = *self;
        if actions.is_empty() {
            return f.write_str("drop");
        }
        for (at, action) in actions.iter().enumerate() {
            f.write_str(if at == 0 { "" } else { "," })?;
            write_action(f, action, ports)?;
        }
        Ok(())
    }
}

fn write_action(f: &mut fmt::Formatter<'_>, action: &Action, ports: &dyn Ports) -> fmt::Result {
    match action {
        Action::Output { port: PortNo::CONTROLLER, max_len } => write!(f, "CONTROLLER:{max_len}"),
        Action::Output { port, .. } if *port < PortNo::MAX => {
            write!(f, "output:{}", ShownPort(*port, ports))
        }
        Action::Output { port, .. } => ShownPort(*port, ports).fmt(f),
        Action::SetMplsTtl(ttl) => write!(f, "set_mpls_ttl({ttl})"),
        Action::DecMplsTtl => f.write_str("dec_mpls_ttl"),
        Action::PushVlan(ethertype) => write!(f, "push_vlan:{ethertype:#x}"),
        Action::PopVlan => f.write_str("pop_vlan"),
        Action::PushMpls(ethertype) => write!(f, "push_mpls:{ethertype:#06x}"),
        Action::PopMpls(ethertype) => write!(f, "pop_mpls:{ethertype:#06x}"),
        Action::SetQueue(queue) => write!(f, "set_queue:{queue}"),
        Action::Group(group) => write!(f, "group:{}", group.0),
        Action::SetNwTtl(ttl) => write!(f, "mod_nw_ttl:{ttl}"),
        Action::DecNwTtl => f.write_str("dec_ttl"),
        Action::SetField(field) => write_set_field(f, field, ports),
        Action::Enqueue { port, queue_id } => {
            write!(f, "enqueue:{}:{}", ShownPort(*port, ports), queue_id.0)
        }
        Action::CopyField(copy) => {
            let (from, to) = (start(copy.source, copy.bits), start(copy.target, copy.bits));
            write!(f, "move:{from}->{to}")
        }
        Action::Meter(meter) => write!(f, "meter:{}", meter.0),
        Action::Nicira(action) => shown_nicira::write_action(f, action, ports),
        Action::CopyTtlOut => f.write_str("copy_ttl_out"),
        Action::CopyTtlIn => f.write_str("copy_ttl_in"),
        Action::PushPbb(ethertype) => write!(f, "push_pbb:{ethertype:#06x}"),
        Action::PopPbb => f.write_str("pop_pbb"),
        // The notation has no name for it.
        Action::Unknown(action) => {
            write!(f, "unknown_action({},0x{})", action.kind, hex::encode(&action.body))
        }
    }
}

/// Prints `set_field:value->name`.
pub(super) fn write_set_field(
    f: &mut fmt::Formatter<'_>,
    field: &Field,
    ports: &dyn Ports,
) -> fmt::Result {
    f.write_str("set_field:")?;
    let known = FieldInfo::numbered(field.id());
    let width = |known: &&FieldInfo| field.value().len() == usize::from(known.bytes);
    match known {
        Some(FieldInfo { place: Place::TunMetadata(index), .. }) => {
            Octets(field.value()).fmt(f)?;
            if let Some(mask) = field.mask() {
                write!(f, "/{}", Octets(mask))?;
            }
            write!(f, "->tun_metadata{index}")
        }
        Some(known) if width(&known) => {
            let bits = Bits {
                value: number(field.value()),
                mask: field.mask().map_or(ones(8 * u16::from(known.bytes)), number),
            };
            write!(f, "{}->{}", ShownValue { field: known, bits, ports }, known.names[0])
        }
        _ => {
            write!(f, "0x{}", hex::encode(field.value()))?;
            if let Some(mask) = field.mask() {
                write!(f, "/0x{}", hex::encode(mask))?;
            }
            write!(f, "->{}", field.id())
        }
    }
}

/// Returns bits of a field whose number stands beside it.
pub(super) fn start(from: FieldOffset, bits: u16) -> ShownPart {
    ShownPart(Subfield { field: from.field, offset: from.offset, bits })
}

pub(super) fn short(port: ShortPort, ports: &dyn Ports) -> ShownPort<'_> {
    ShownPort(port.into(), ports)
}
