//! The state of one application at one switch.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

/// A map of keys to bytes. Copies share their values.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct State {
    /// The [version](crate::Manifest::version) of the application that wrote it.
    pub version: u32,
    items: BTreeMap<String, Arc<[u8]>>,
    bytes: usize,
}

/// A change of one key.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Change {
    /// The key.
    pub key: String,
    /// Its new value; none to delete it.
    pub value: Option<Arc<[u8]>>,
}

impl Change {
    /// Returns the bytes of its key and its value.
    pub fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, |value| value.len())
    }
}

impl State {
    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&Arc<[u8]>> {
        self.items.get(key)
    }

    /// Returns all keys with their values, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &[u8])> {
        self.items.iter().map(|(key, value)| (&**key, &**value))
    }

    /// Returns the changes that set all keys after `key`, in order.
    pub fn after(&self, key: &str) -> impl Iterator<Item = Change> {
        let later = self.items.range::<str, _>((Bound::Excluded(key), Bound::Unbounded));
        later.map(|(key, value)| Change { key: key.clone(), value: Some(Arc::clone(value)) })
    }

    /// Returns whether it has no key.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns the bytes of all keys and values.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns at least the bytes that it would have after these changes, and exactly those if no key is changed twice.
    pub fn bytes_after(&self, changes: &[Change]) -> usize {
        let replaced: BTreeMap<_, _> =
            changes.iter().map(|it| (&it.key, self.bytes_of(&it.key))).collect();
        let added: usize = changes.iter().filter(|it| it.value.is_some()).map(Change::bytes).sum();
        (self.bytes + added).saturating_sub(replaced.values().sum())
    }

    /// Makes a change.
    pub fn apply(&mut self, change: &Change) {
        self.bytes = self.bytes.saturating_sub(self.bytes_of(&change.key));
        match &change.value {
            Some(value) => {
                self.bytes += change.bytes();
                self.items.insert(change.key.clone(), Arc::clone(value));
            }
            None => drop(self.items.remove(&change.key)),
        }
    }

    fn bytes_of(&self, key: &str) -> usize {
        self.items.get(key).map_or(0, |value| key.len() + value.len())
    }
}
