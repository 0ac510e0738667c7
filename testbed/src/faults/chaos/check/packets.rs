//! Every packet-in exactly once, as far as that can be promised.
//!
//! | raised | never answered |
//! |---|---|
//! | before the batch's first fault | lost: a violation |
//! | later, and a responsible node was unaffected | lost: a violation |
//! | later, and all responsible nodes were affected | only they were sent it: counted |
//!
//! A second answer is a violation before the batch's first fault. Later ones are only counted: the successor of a dead source
//! answers all that it has received since its invitation.
//!
//! The responsible recipients are the master and the nodes that have since joined a hand-over, except for candidates that lost.
//! A node is affected if it was killed, frozen, cut off or declared dead in this batch. After a crash, the guarantee is *at
//! least once by a survivor*.

use crate::faults::responsible::{Commit, responsible, without_losers};
use crate::harness::switches::{Act, Moment, What, WriteRecord};
use crate::harness::{Ledger, Recipients, Report};
use openflow::Role;
use serde::Serialize;
use std::time::Duration;

/// What is known of one batch at one switch.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    /// Packet-ins and their answers.
    pub ledger: &'a Ledger,
    /// What controllers asked for.
    pub moments: &'a [Moment],
    /// What the switch has accepted.
    pub deeds: &'a [WriteRecord],
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Winners of hand-overs that the log has named.
    pub(crate) named: &'a [Commit],
    /// Nodes that a fault affected.
    pub struck: Recipients,
    /// When the first fault began, on the switch's clock; `None` if there was none.
    pub first_fault: Option<Duration>,
}

/// Sums, and what is wrong.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Verdict {
    /// Packet-ins answered.
    pub answered: u64,
    /// Packet-ins never answered, although a responsible node was unaffected.
    pub lost: u64,
    /// Packet-ins never answered that went only to affected nodes.
    pub unheard_by_survivors: u64,
    /// Packets for which the switch had no controller to ask.
    pub unheard: u64,
    /// Packet-ins answered more than once.
    pub twice: u64,
    /// Violations.
    pub wrong: Vec<String>,
}

impl Verdict {
    /// Adds another's sums, and what is wrong there.
    pub fn add(&mut self, other: Self) {
        self.answered += other.answered;
        self.lost += other.lost;
        self.unheard_by_survivors += other.unheard_by_survivors;
        self.unheard += other.unheard;
        self.twice += other.twice;
        self.wrong.extend(other.wrong);
    }
}

/// Judges a batch whose packet-ins will get no more answers.
pub fn check(batch: Batch<'_>) -> Verdict {
    let report = Report::of([batch.ledger]);
    let granted = granted(batch.moments, batch.deeds);
    let first_us = batch.first_fault.map_or(u64::MAX, |at| at.as_micros() as u64);
    // A packet-in raised shortly before a fault may still have been in flight.
    let is_before = |at_us: u64| at_us.saturating_add(ON_ITS_WAY_US) < first_us;
    let owed = |&(at_us, recipients): &(u64, Recipients)| {
        let struck = if is_before(at_us) { Recipients::default() } else { batch.struck };
        let responsible = responsible(&granted, batch.nodes, None, at_us, recipients);
        without_losers(&granted, batch.nodes, batch.named, at_us, responsible).outlive(struck)
    };
    let (lost, unheard): (Vec<_>, Vec<_>) = batch.ledger.unanswered().partition(owed);
    let mut wrong = vec![];
    if let (Some((first, heard_first)), Some((last, _))) = (lost.first(), lost.last()) {
        let number = lost.len();
        wrong.push(format!(
            "{number} packet-ins lost, raised from {} to {} ms of its clock; the first fault was at {} ms; \
             the first was sent to {:?}, affected were {:?}",
            first / 1_000,
            last / 1_000,
            first_us / 1_000,
            heard_first.numbers(),
            batch.struck.numbers(),
        ));
    }
    let early = batch.ledger.answered_again().filter(|&again_us| again_us < first_us).count();
    if early > 0 {
        wrong.push(format!("{early} packet-ins answered twice, though nothing had failed yet"));
    }
    if report.stray > 0 {
        wrong.push(format!("{} answers to nothing", report.stray));
    }
    Verdict {
        answered: report.answered,
        lost: lost.len() as u64,
        unheard_by_survivors: unheard.len() as u64,
        unheard: report.unheard,
        twice: report.twice,
        wrong,
    }
}

/// Returns the moments without the claims that the switch refused.
///
/// They begin with the claim of the node that was master when the ledger was reset.
fn granted(moments: &[Moment], deeds: &[WriteRecord]) -> Vec<Moment> {
    let latest_claim = |by_then: &dyn Fn(Duration) -> bool| {
        let mut claims = deeds.iter().rev().filter(|record| !matches!(record.what, Act::Wrote));
        claims.find(|record| by_then(record.at)).filter(|record| record.what != Act::Restarted)
    };
    let claimed = |moment: &Moment| {
        latest_claim(&|at| at <= moment.at).is_none_or(|record| record.by == moment.by)
    };
    let is_well = |moment: &&Moment| moment.what != What::Role(Role::Master) || claimed(moment);
    let opened = moments.first().map_or(Duration::MAX, |moment| moment.at);
    let before = latest_claim(&|at| at < opened);
    let before = before.map(|record| Moment {
        at: record.at,
        by: record.by,
        what: What::Role(Role::Master),
    });
    before.into_iter().chain(moments.iter().filter(is_well).copied()).collect()
}

/// How long a packet-in may wait on a busy machine without faults.
const ON_ITS_WAY_US: u64 = 700_000;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::responsible::Parties;

    const FAULT: Duration = Duration::from_secs(2);
    const BEFORE: u64 = 1_000_000;
    const AFTER: u64 = 2_500_000;

    fn claim(by: u64, token: u64) -> (Moment, WriteRecord) {
        let at = Duration::from_millis(1);
        let moment = Moment { at, by, what: What::Role(Role::Master) };
        (moment, WriteRecord { at, by, what: Act::Claimed(token), times: 1 })
    }

    /// Node 1 is master, and packet-ins come as `fill` says.
    fn verdict(struck: &[u64], fill: impl FnOnce(&mut Ledger)) -> Verdict {
        let mut ledger = Ledger::default();
        fill(&mut ledger);
        let (moment, record) = claim(1, 7);
        check(Batch {
            ledger: &ledger,
            moments: &[moment],
            deeds: &[record],
            nodes: 3,
            named: &[],
            struck: struck.iter().copied().collect(),
            first_fault: Some(FAULT),
        })
    }

    fn to(nodes: &[u64]) -> Recipients {
        nodes.iter().copied().collect()
    }

    #[test]
    fn what_an_unaffected_master_never_answers_is_lost() {
        let raise = |ledger: &mut Ledger| {
            ledger.raise_to(AFTER, to(&[1]));
        };
        assert_eq!(verdict(&[2], raise).wrong.len(), 1);
        let struck = verdict(&[1], raise);
        assert_eq!((struck.lost, struck.unheard_by_survivors, struck.wrong.len()), (0, 1, 0));
    }

    #[test]
    fn before_the_first_fault_everything_is_answered_once() {
        let silent = verdict(&[1], |ledger| {
            ledger.raise_to(BEFORE, to(&[1]));
        });
        assert_eq!((silent.lost, silent.wrong.len()), (1, 1));
        let twice = |again_us| {
            verdict(&[1], |ledger| {
                let number = ledger.raise_to(BEFORE, to(&[1, 2]));
                ledger.answered(number, BEFORE, 1);
                ledger.answered(number, again_us, 2);
            })
        };
        assert_eq!((twice(BEFORE).twice, twice(BEFORE).wrong.len()), (1, 1));
        assert_eq!((twice(AFTER).twice, twice(AFTER).wrong.len()), (1, 0), "by an heir, say");
    }

    #[test]
    fn an_answer_to_nothing_is_a_violation() {
        assert_eq!(verdict(&[], |ledger| ledger.answered(99, AFTER, 1)).wrong.len(), 1);
    }

    #[test]
    fn the_earlier_master_stays_and_a_newcomer_is_not_responsible() {
        let (_, record) = claim(1, 7);
        let mut ledger = Ledger::default();
        ledger.raise_to(AFTER, to(&[1, 2]));
        let batch = |struck: &[u64]| {
            check(Batch {
                ledger: &ledger,
                moments: &[],
                deeds: &[record],
                nodes: 3,
                named: &[],
                struck: to(struck),
                first_fault: Some(FAULT),
            })
        };
        // Node 2 is `EQUAL`, like every new connection.
        assert_eq!((batch(&[1]).lost, batch(&[1]).wrong.len()), (0, 0));
        assert_eq!((batch(&[2]).lost, batch(&[2]).wrong.len()), (1, 1));
    }

    #[test]
    fn a_loser_is_not_responsible_when_source_and_winner_die() {
        let (moment, record) = claim(1, 7);
        let at = Duration::from_micros(AFTER);
        let joins = Moment { at, by: 3, what: What::Role(Role::Equal) };
        let mut ledger = Ledger::default();
        ledger.raise_to(AFTER + 1, to(&[1, 2, 3]));
        let parties = Parties { source: 1, winner: 2 };
        let lost = |named: &[Commit], struck: &[u64]| {
            check(Batch {
                ledger: &ledger,
                moments: &[moment, joins, Moment { what: What::Marker, ..joins }],
                deeds: &[record],
                nodes: 3,
                named,
                struck: to(struck),
                first_fault: Some(FAULT),
            })
            .lost
        };
        let named = [Commit { at: at + Duration::from_millis(3), parties }];
        assert_eq!(lost(&[], &[1, 2]), 1, "it would owe that in a race that was given up");
        assert_eq!(lost(&named, &[1, 2]), 0);
        assert_eq!(lost(&named, &[2]), 1, "the source has kept it");
    }

    #[test]
    fn a_claim_that_was_refused_makes_no_master() {
        let (by_one, record) = claim(1, 7);
        let refused = Moment { at: Duration::from_millis(5), by: 2, ..by_one };
        assert_eq!(granted(&[by_one, refused], &[record]), [by_one]);
    }
}
