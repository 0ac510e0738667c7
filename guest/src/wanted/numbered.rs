//! The groups or the meters that a guest wants.

use super::{Full, Request};
use openflow::{
    GroupId, GroupMod, GroupModCommand, Message, MeterId, MeterMod, MeterModCommand, Xid,
};
use std::collections::{BTreeMap, BTreeSet};

/// Objects of one kind, by their numbers.
#[derive(Debug)]
pub(super) struct Numbered<T> {
    entries: BTreeMap<u32, Entry<T>>,
    /// The numbers of suppressed deletions, which may include [`Object::ALL`].
    deleted: BTreeSet<u32>,
    writes: u64,
}

#[derive(Debug)]
struct Entry<T> {
    object: T,
    xid: Option<Xid>,
    /// Its place among the guest's writes: a group may name one that was added before it.
    order: u64,
}

/// A group or a meter.
pub(super) trait Object: Clone {
    /// The number that stands for every object.
    const ALL: u32;

    fn number(&self) -> u32;

    /// Returns the write that adds the object, or modifies it if it `exists`.
    fn put(&self, exists: bool) -> Message;

    fn delete(&self) -> Message;
}

/// Objects and deletions that are remembered for one switch.
const MAX_OBJECTS: usize = 65_536;

impl<T: Object> Numbered<T> {
    pub(super) fn put(&mut self, xid: Option<Xid>, object: &T) -> Result<(), Full> {
        self.forget(object.number());
        self.check_room()?;
        self.writes += 1;
        self.entries
            .insert(object.number(), Entry { object: object.clone(), xid, order: self.writes });
        Ok(())
    }

    pub(super) fn delete(&mut self, number: u32, is_sent: bool) -> Result<(), Full> {
        if number == T::ALL {
            *self = Self::default();
        }
        self.forget(number);
        if !is_sent {
            self.check_room()?;
            self.deleted.insert(number);
        }
        Ok(())
    }

    pub(super) fn forget(&mut self, number: u32) {
        self.entries.remove(&number);
        self.deleted.remove(&number);
    }

    /// Returns whether a take-over may have something to do.
    pub(super) fn matters(&self) -> bool {
        !self.entries.is_empty() || !self.deleted.is_empty()
    }

    /// Returns the additions and modifications, and the deletions.
    pub(super) fn difference(&self, found: &[T]) -> (Vec<Request>, Vec<Request>) {
        let mut found: BTreeMap<u32, &T> = found.iter().map(|it| (it.number(), it)).collect();
        let mut entries: Vec<_> = self.entries.values().collect();
        entries.sort_by_key(|entry| entry.order);
        let mut puts = Vec::new();
        for Entry { object, xid, .. } in entries {
            let old = found.remove(&object.number());
            let message = object.put(old.is_some());
            if old.is_none_or(|old| old.put(true) != message) {
                puts.push(Request { xid: *xid, message });
            }
        }
        found.retain(|number, _| self.deleted.contains(number) || self.deleted.contains(&T::ALL));
        (puts, found.values().map(|it| Request { xid: None, message: it.delete() }).collect())
    }

    pub(super) fn settle(&mut self, claims: bool) {
        self.deleted.clear();
        if !claims {
            self.entries.clear();
        }
    }

    fn check_room(&mut self) -> Result<(), Full> {
        if self.entries.len() + self.deleted.len() < MAX_OBJECTS {
            return Ok(());
        }
        // An unknown object may be wanted from now on.
        self.deleted.remove(&T::ALL);
        Err(Full)
    }
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), deleted: BTreeSet::new(), writes: 0 }
    }
}

impl Object for GroupMod {
    const ALL: u32 = GroupId::ALL.0;

    fn number(&self) -> u32 {
        self.group_id.0
    }

    fn put(&self, exists: bool) -> Message {
        let command = if exists { GroupModCommand::Modify } else { GroupModCommand::Add };
        Message::GroupMod(Self { command, ..self.clone() })
    }

    fn delete(&self) -> Message {
        Message::GroupMod(Self::delete(self.group_id))
    }
}

impl Object for MeterMod {
    const ALL: u32 = MeterId::ALL.0;

    fn number(&self) -> u32 {
        self.meter_id.0
    }

    fn put(&self, exists: bool) -> Message {
        let command = if exists { MeterModCommand::Modify } else { MeterModCommand::Add };
        Message::MeterMod(Self { command, ..self.clone() })
    }

    fn delete(&self) -> Message {
        Message::MeterMod(Self::delete(self.meter_id))
    }
}
