//! No two writers (P1): what a switch accepts comes in the order of tokens.
//!
//! Once the switch has accepted a claim or write of a newer token, it accepts nothing of an older one. No token has two
//! claimants, which the switch itself would allow. A write has the token of its writer's claim. In ElastiCon, a new owner may
//! write as `EQUAL` before it claims. Such a write has the token that the audit trail gives its writer between the previous
//! claim and the next.
//!
//! A controller that is none of ours makes up its token; the log then takes that for its own. Its claim does not demote
//! the winner of a hand-over that is still `EQUAL`, so writes are compared with the tokens of our nodes only.

use super::trail::Trail;
use crate::harness::switches::{Act, WriteRecord};
use vswitch::FOREIGN_MASTER;

/// Returns what contradicts that, among what a switch has accepted.
pub fn check(records: &[WriteRecord], trail: &Trail) -> Vec<String> {
    let mut wrong = vec![];
    let mut newest: Option<(u64, u64)> = None;
    // The newest token of our nodes, while a foreign controller has a newer one.
    let mut ours: Option<(u64, u64)> = None;
    for (place, record) in records.iter().enumerate() {
        let is_usurped = newest.is_some_and(|(by, _)| by == FOREIGN_MASTER.0);
        let writer = if is_usurped { &mut ours } else { &mut newest };
        if record.what == Act::Wrote {
            let Some((by, known)) = writer.filter(|&(by, _)| by != record.by) else { continue };
            match token_of(record.by, known, &records[place..], trail) {
                Some(token) => *writer = Some((record.by, token)),
                None => wrong.push(format!("{record:?} came after token {known} of node {by}")),
            }
            continue;
        }
        ours = *writer;
        match (record.what, newest) {
            (Act::Restarted, _) => newest = None,
            (Act::Claimed(token), Some((by, known))) if token < known => {
                wrong.push(format!("{record:?} came after token {known} of node {by}"));
            }
            (Act::Claimed(token), Some((by, known)))
                if token == known && ![record.by, FOREIGN_MASTER.0].contains(&by) =>
            {
                wrong.push(format!("{record:?}, and node {by} has that token"));
            }
            (Act::Claimed(token), _) => newest = Some((record.by, token)),
            (Act::Wrote, _) => {}
        }
    }
    wrong
}

/// Returns the token by which `node` may write before it claims the switch, which is newer than `known`.
fn token_of(node: u64, known: u64, later: &[WriteRecord], trail: &Trail) -> Option<u64> {
    let next = later.iter().find_map(|record| match record.what {
        Act::Claimed(token) => Some(token),
        Act::Wrote | Act::Restarted => None,
    });
    let until = next.unwrap_or(u64::MAX);
    let mut changes = trail.changes().filter(|change| (known + 1..=until).contains(&change.token));
    changes.find(|change| change.to == node).map(|change| change.token)
}

#[cfg(test)]
mod tests {
    use super::super::trail::tests::{change, trail};
    use super::*;
    use Act::{Claimed, Restarted, Wrote};
    use std::time::Duration;

    /// Nodes 1, 2 and 3 owned it, one after the other.
    fn wrong(records: &[(u64, Act)]) -> usize {
        let record =
            |&(by, what): &(u64, Act)| WriteRecord { at: Duration::ZERO, by, what, times: 1 };
        let trail = trail([change(1, None, 1), change(2, 1, 2), change(4, 2, 3)]);
        check(&records.iter().map(record).collect::<Vec<_>>(), &trail).len()
    }

    #[test]
    fn one_writer_after_the_other_is_well() {
        let records = [(1, Claimed(1)), (1, Wrote), (2, Claimed(2)), (2, Wrote), (3, Claimed(4))];
        assert_eq!(wrong(&records), 0);
        assert_eq!(wrong(&[(1, Claimed(1)), (1, Wrote), (1, Claimed(1)), (1, Wrote)]), 0);
    }

    #[test]
    fn a_write_of_the_owner_before_is_found() {
        assert_eq!(wrong(&[(1, Claimed(1)), (2, Claimed(2)), (1, Wrote), (2, Wrote)]), 1);
    }

    #[test]
    fn the_next_owner_may_write_before_it_claims_and_the_one_before_no_more_then() {
        assert_eq!(wrong(&[(1, Claimed(1)), (2, Wrote), (2, Claimed(2)), (2, Wrote)]), 0);
        assert_eq!(wrong(&[(1, Claimed(1)), (2, Wrote), (1, Wrote), (2, Claimed(2))]), 1);
        assert_eq!(wrong(&[(1, Claimed(1)), (2, Wrote), (3, Claimed(4))]), 0, "it died before");
        assert_eq!(
            wrong(&[(1, Claimed(1)), (3, Wrote), (2, Claimed(2))]),
            1,
            "its time is yet to come"
        );
    }

    #[test]
    fn a_foreign_claim_neither_stops_the_winner_nor_lets_the_source_write_again() {
        let usurped = [(1, Claimed(1)), (FOREIGN_MASTER.0, Claimed(9)), (2, Wrote)];
        assert_eq!(wrong(&usurped), 0);
        assert_eq!(wrong(&[&usurped[..], &[(1, Wrote)]].concat()), 1);
    }

    #[test]
    fn two_claimants_of_a_token_are_found() {
        assert_eq!(wrong(&[(1, Claimed(1)), (2, Claimed(1))]), 1);
        let usurped =
            [(1, Claimed(1)), (FOREIGN_MASTER.0, Claimed(9)), (1, Claimed(9)), (1, Wrote)];
        assert_eq!(wrong(&usurped), 0);
        assert_eq!(wrong(&[&usurped[..], &[(2, Claimed(9))]].concat()), 1);
    }

    #[test]
    fn a_claim_that_is_older_is_found_unless_the_switch_forgot() {
        assert_eq!(wrong(&[(3, Claimed(4)), (2, Claimed(2))]), 1);
        assert_eq!(wrong(&[(3, Claimed(4)), (0, Restarted), (2, Claimed(2)), (2, Wrote)]), 0);
    }
}
