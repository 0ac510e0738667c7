//! The headers of a hypothetical packet.

use crate::pipeline::replies::TUPLE;
use openflow::nicira::{FieldHeader, Nat, NatFlags, ShortPort};
use openflow::{Field, FieldId, FieldValue, Key, Match, PortNo, key, nxm};
use std::collections::BTreeMap;
use tables::standard::{halves, standard_id};

/// Header fields. Unspecified ones are zero, as in `ovs-appctl ofproto/trace`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Packet(BTreeMap<FieldId, Vec<u8>>);

/// A masked field, which does not describe a single packet.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{0}: a packet has one value; write it without a mask")]
pub struct Masked(Field);

impl Packet {
    /// Returns the packet with these fields.
    pub fn of(fields: &Match) -> Result<Self, Masked> {
        let whole = |field: &Field| match field.mask() {
            Some(mask) if mask.iter().any(|bits| *bits != u8::MAX) => Err(Masked(field.clone())),
            Some(_) | None => Ok((field.id(), field.value().to_vec())),
        };
        fields.fields().iter().map(whole).collect::<Result<_, _>>().map(Self)
    }

    /// Returns a field's value, if it was specified.
    pub fn get<T: FieldValue>(&self, key: Key<T>) -> Option<T> {
        self.0.get(&key.id()).and_then(|value| T::from_octets(value))
    }

    /// Changes one field.
    pub fn set<T: FieldValue>(&mut self, key: Key<T>, value: T) {
        self.0.insert(key.id(), value.octets().as_ref().to_vec());
    }

    /// Returns all fields that were named.
    pub fn fields(&self) -> Match {
        let fields = self.0.iter().filter_map(|(id, value)| Field::raw(*id, value, None));
        fields.fold(Match::any(), Match::with_field)
    }

    /// Returns whether the packet matches these fields.
    pub(super) fn is_in(&self, wanted: &Match) -> bool {
        wanted.fields().iter().all(|want| {
            let has = self.octets(want.id());
            let mut bytes = want.value().iter().enumerate();
            bytes.all(|(at, value)| {
                let has = has.get(at).copied().unwrap_or_default();
                let mask = want.mask().map_or(u8::MAX, |mask| mask[at]);
                (has ^ value) & mask == 0
            })
        })
    }

    /// Sets the bits of a field that its mask names, or all.
    pub(super) fn write(&mut self, field: &Field) {
        let mut value = self.octets(field.id());
        value.resize(field.value().len(), 0);
        for (at, new) in field.value().iter().enumerate() {
            let mask = field.mask().map_or(u8::MAX, |mask| mask[at]);
            value[at] = value[at] & !mask | new & mask;
        }
        self.store(field.id(), value);
    }

    /// Returns some bits of a field.
    pub(super) fn bits(&self, field: FieldId, offset: u16, bits: u16) -> u128 {
        let whole = self.octets(field).iter().fold(0_u128, |sum, it| sum << 8 | u128::from(*it));
        whole.unbounded_shr(offset.into()) & ones(bits)
    }

    /// Sets some bits of a field.
    pub(super) fn set_bits(&mut self, field: FieldHeader, offset: u16, bits: u16, value: u128) {
        let mask = ones(bits).unbounded_shl(offset.into());
        let whole = self.bits(field.id, 0, 128) & !mask | value.unbounded_shl(offset.into()) & mask;
        self.store(
            field.id,
            whole.to_be_bytes()[16_usize.saturating_sub(field.width.into())..].to_vec(),
        );
    }

    /// Returns a field under any of its names; empty if it is zero.
    fn octets(&self, id: FieldId) -> Vec<u8> {
        match halves(id) {
            Some(halves) => halves
                .into_iter()
                .flat_map(|it| (self.bits(it, 0, 32) as u32).to_be_bytes())
                .collect(),
            None => self.0.get(&standard(id)).cloned().unwrap_or_default(),
        }
    }

    fn store(&mut self, id: FieldId, value: Vec<u8>) {
        match (halves(id), u16::from_octets(&value)) {
            (Some(halves), _) => {
                self.0.extend(halves.into_iter().zip(value.chunks(4).map(<[u8]>::to_vec)))
            }
            (None, Some(port)) if id == nxm::IN_PORT.id() => {
                self.set(key::IN_PORT, PortNo::from(ShortPort(port)))
            }
            (None, _) => drop(self.0.insert(standard(id), value)),
        }
    }

    /// Returns the packet as the next switch gets it: without registers and the state of its connection.
    #[must_use]
    pub fn sent(&self) -> Self {
        let is_local = |id: FieldId| {
            let is_of_connection = (nxm::CT_STATE.id()..=nxm::CT_TP_DST.id()).contains(&id);
            (nxm::REG0.id()..=nxm::REG15.id()).contains(&id)
                || is_of_connection
                || id == key::METADATA.id()
        };
        Self(self.0.clone().into_iter().filter(|(id, _)| !is_local(*id)).collect())
    }

    /// Returns the packet as the first of its connection.
    pub(super) fn tracked(&self) -> Self {
        const NEW_AND_TRACKED: u32 = 0x21;
        let mut tracked = self.clone();
        tracked
            .0
            .extend(TUPLE.iter().filter_map(|[own, kept]| Some((*kept, self.0.get(own)?.clone()))));
        tracked.set(nxm::CT_STATE, NEW_AND_TRACKED);
        tracked.set(nxm::CT_MARK, 0);
        tracked.set(nxm::CT_LABEL, 0);
        tracked
    }

    /// Takes the first address and port of a translation.
    pub(super) fn translate(&mut self, nat: &Nat) {
        let side = usize::from(nat.flags.contains(NatFlags::DST));
        nat.ipv4_min.into_iter().for_each(|it| self.set([key::IPV4_SRC, key::IPV4_DST][side], it));
        nat.ipv6_min.into_iter().for_each(|it| self.set([key::IPV6_SRC, key::IPV6_DST][side], it));
        let is_udp = self.get(key::IP_PROTO) == Some(crate::packet::ip::UDP);
        let ports =
            if is_udp { [key::UDP_SRC, key::UDP_DST] } else { [key::TCP_SRC, key::TCP_DST] };
        nat.proto_min.into_iter().for_each(|it| self.set(ports[side], it));
    }

    /// Adds a tag, which has the VLAN of the one below it (OpenFlow 1.3.5 §5.12.1).
    pub(super) fn push_tag(&mut self) {
        let vlan = self.get(key::VLAN_VID).unwrap_or_default();
        self.set(key::VLAN_VID, vlan | key::VLAN_PRESENT);
    }

    pub(super) fn pop_tag(&mut self) {
        self.set(key::VLAN_VID, 0);
        self.set(key::VLAN_PCP, 0);
    }
}

fn ones(bits: u16) -> u128 {
    !u128::MAX.unbounded_shl(bits.into())
}

/// Returns the standard field under which a value is kept. A trace follows only the VLAN of a tag.
fn standard(id: FieldId) -> FieldId {
    if id == nxm::VLAN_TCI.id() { key::VLAN_VID.id() } else { standard_id(id) }
}
