//! The headers of a hypothetical packet.

use openflow::{Field, FieldId, FieldValue, Key, Match, key};
use std::collections::BTreeMap;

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
            let has = self.0.get(&want.id());
            let mut bytes = want.value().iter().enumerate();
            bytes.all(|(at, value)| {
                let has = has.and_then(|has| has.get(at)).copied().unwrap_or_default();
                let mask = want.mask().map_or(u8::MAX, |mask| mask[at]);
                (has ^ value) & mask == 0
            })
        })
    }

    /// Sets the bits of a field that its mask names, or all.
    pub(super) fn write(&mut self, field: &Field) {
        let value = self.0.entry(field.id()).or_default();
        value.resize(field.value().len(), 0);
        for (at, new) in field.value().iter().enumerate() {
            let mask = field.mask().map_or(u8::MAX, |mask| mask[at]);
            value[at] = value[at] & !mask | new & mask;
        }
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
