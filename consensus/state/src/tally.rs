//! How many switches each node owns, or is to be a standby of. An entry counts only the switches that it has changed.

use super::{NodeId, Ownership, StandbyLimit, Switch};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};

/// A cache that is no part of the state: it is not stored, copied, compared or printed.
#[derive(Default)]
pub(super) struct Tally {
    /// The limit under which it has counted, if it has.
    limit: Option<StandbyLimit>,
    counted: BTreeMap<Dpid, Vec<NodeId>>,
    counts: BTreeMap<NodeId, usize>,
    outdated: BTreeSet<Dpid>,
}

impl Tally {
    /// Notes that these switches have changed.
    pub(super) fn outdate(&mut self, switches: &BTreeSet<Dpid>) {
        if self.limit.is_some() {
            self.outdated.extend(switches);
        }
    }

    fn update(&mut self, state: &Ownership) {
        let limit = Some(state.standby_limit());
        if self.limit != limit {
            *self = Self {
                limit,
                outdated: state.switches.keys().copied().collect(),
                ..Self::default()
            };
        }
        for dpid in std::mem::take(&mut self.outdated) {
            for node in self.counted.remove(&dpid).unwrap_or_default() {
                self.counts.entry(node).and_modify(|count| *count -= 1);
            }
            let Some(switch) = state.switches.get(&dpid) else { continue };
            let nodes = Vec::from_iter(state.receivers(dpid, switch));
            nodes.iter().for_each(|node| *self.counts.entry(*node).or_default() += 1);
            self.counted.insert(dpid, nodes);
        }
        self.counts.retain(|_, count| *count > 0);
    }
}

impl Ownership {
    /// Returns the counts in the middle of an entry that has `changed` these switches so far.
    pub(super) fn tally(&mut self, changed: &BTreeSet<Dpid>) -> BTreeMap<NodeId, usize> {
        let mut tally = std::mem::take(&mut self.later.tally);
        tally.outdate(changed);
        tally.update(self);
        debug_assert_eq!(
            tally.counts,
            self.recount(),
            "a replica that has just started counts the same"
        );
        self.later.tally = tally;
        self.later.tally.counts.clone()
    }

    fn recount(&self) -> BTreeMap<NodeId, usize> {
        let mut counts = BTreeMap::new();
        for (&dpid, switch) in &self.switches {
            self.receivers(dpid, switch).for_each(|node| *counts.entry(node).or_default() += 1);
        }
        counts
    }

    fn receivers<'a>(
        &'a self,
        dpid: Dpid,
        switch: &'a Switch,
    ) -> impl Iterator<Item = NodeId> + 'a {
        self.planned(dpid, switch).chain(switch.connected_owner())
    }
}

impl Clone for Tally {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for Tally {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Tally {}

impl Hash for Tally {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tally").finish_non_exhaustive()
    }
}
