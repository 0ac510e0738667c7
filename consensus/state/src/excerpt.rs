//! The state in small parts, for a reader that must not hold up the log while it copies.

use super::Ownership;

impl Ownership {
    /// Returns how many [excerpts](Self::excerpt) cover this state.
    pub fn excerpts(&self) -> usize {
        let records = self.switches.len().max(self.migrations.len()).div_ceil(RECORDS);
        let lines = self.links.len().max(self.pins.len()).max(self.trail.entries().len());
        1 + records.max(lines.div_ceil(LINES))
    }

    /// Copies one part of the state. The copy serves only for comparisons.
    ///
    /// Number 0 has the nodes and all that is declared, whose large values are shared. Each other has a range of the long lists.
    #[must_use]
    pub fn excerpt(&self, number: usize) -> Self {
        let Self {
            nodes,
            switches,
            migrations,
            links,
            last_migration,
            retired,
            last_drain,
            pins,
            trail,
            later,
        } = self;
        let Some(range) = number.checked_sub(1) else {
            return Self {
                nodes: nodes.clone(),
                last_migration: *last_migration,
                retired: retired.clone(),
                last_drain: *last_drain,
                later: later.clone(),
                ..Self::default()
            };
        };
        let entries = trail.entries().skip(range * LINES).take(LINES).cloned();
        Self {
            switches: switches.iter().skip(range * RECORDS).take(RECORDS).map(owned).collect(),
            migrations: migrations.iter().skip(range * RECORDS).take(RECORDS).map(owned).collect(),
            links: links.iter().skip(range * LINES).take(LINES).copied().collect(),
            pins: pins.iter().skip(range * LINES).take(LINES).map(owned).collect(),
            trail: super::Trail::told(trail.anchor(), entries),
            ..Self::default()
        }
    }
}

fn owned<K: Copy, V: Clone>((key, value): (&K, &V)) -> (K, V) {
    (*key, value.clone())
}

/// Switches and migrations in one excerpt.
const RECORDS: usize = 32;
/// Links, pins and entries of the audit trail in one excerpt.
const LINES: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cause, Change, KEPT_CHANGES, MAX_SWITCHES, Switch};
    use migration::{NodeId, Token};
    use openflow::Dpid;

    #[test]
    fn the_excerpts_of_the_most_switches_are_small_and_leave_none_out() {
        let (actor, reason) = ("balancer".to_owned(), "node 1 is overloaded".to_owned());
        let change = Change {
            token: Token(1),
            from: None,
            to: NodeId(1),
            cause: Cause::Assigned,
            actor,
            reason,
            at_ms: 0,
        };
        let switch = Switch { history: vec![change; KEPT_CHANGES].into(), ..Switch::default() };
        let switches = (1..MAX_SWITCHES as u64).map(|dpid| (Dpid(dpid), switch.clone())).collect();
        let state = Ownership { switches, ..Ownership::default() };
        let excerpts = (0..state.excerpts()).map(|number| state.excerpt(number).switches);
        let excerpts = excerpts.inspect(|switches| assert!(switches.len() <= RECORDS));
        assert!(excerpts.flatten().eq(state.switches.iter().map(owned)));
    }
}
