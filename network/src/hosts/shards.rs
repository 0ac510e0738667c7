//! A hash table that is cheap to copy: copies share all parts that have not changed since.

use foldhash::fast::FixedState;
use std::collections::HashMap;
use std::hash::{BuildHasher, Hash};
use std::sync::Arc;

/// The table, in [`PARTS`] parts.
#[derive(Clone, Debug)]
pub(crate) struct Shards<K, V> {
    hash: FixedState,
    parts: Arc<[Arc<Part<K, V>>]>,
    len: usize,
}

type Part<K, V> = HashMap<K, V, FixedState>;

/// With 100,000 entries, a change copies some 400 of them.
const PARTS: usize = 256;

impl<K: Clone + Eq + Hash, V: Clone> Shards<K, V> {
    /// Returns an empty table; `seed` must be secret from hosts.
    pub(crate) fn new(seed: u64) -> Self {
        let hash = FixedState::with_seed(seed);
        let part = Arc::new(HashMap::with_hasher(hash.clone()));
        Self { hash, parts: std::iter::repeat_n(part, PARTS).collect(), len: 0 }
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.parts[self.part_of(key)].get(key)
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns every entry, in any order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.parts.iter().flat_map(|part| part.iter())
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        self.len += usize::from(self.part_for(&key).insert(key, value).is_none());
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.part_for(key).get_mut(key)
    }

    pub(crate) fn remove(&mut self, key: &K) {
        if self.get(key).is_some() {
            self.part_for(key).remove(key);
            self.len -= 1;
        }
    }

    fn part_for(&mut self, key: &K) -> &mut Part<K, V> {
        let part = self.part_of(key);
        Arc::make_mut(&mut Arc::make_mut(&mut self.parts)[part])
    }

    fn part_of(&self, key: &K) -> usize {
        // Each part indexes by the other bits.
        (self.hash.hash_one(key) >> 32) as usize % PARTS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_stays_as_it_was_and_shares_what_has_not_changed() {
        let mut table = Shards::new(7);
        (0..10_000).for_each(|number: u32| table.insert(number, number));
        let before = table.clone();
        table.insert(5, 0);
        table.remove(&6);
        table.remove(&20_000);
        assert_eq!((table.get(&5), table.get(&6), table.len()), (Some(&0), None, 9_999));
        assert_eq!((before.get(&5), before.get(&6), before.len()), (Some(&5), Some(&6), 10_000));
        assert_eq!((table.iter().count(), before.iter().count()), (9_999, 10_000));
        let shared = table.parts.iter().zip(before.parts.iter());
        assert!(shared.filter(|(a, b)| Arc::ptr_eq(a, b)).count() >= PARTS - 2);
        let largest = before.parts.iter().map(|part| part.len()).max();
        assert!(largest < Some(100), "they are spread: {largest:?}");
    }
}
