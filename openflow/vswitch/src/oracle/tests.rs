use super::Harm::{Forgets, Silences, StopsLog, TakesOver};
use super::*;
use std::ops::Range;

const CRASH: u64 = 50;
const TAKE_OVER: u64 = 200;

/// One packet-in comes each microsecond. Node 1 answers until it fails, and node 2 later answers `resumed`.
fn history(recipients: &[u64], resumed: impl IntoIterator<Item = u64>) -> History {
    let mut history = History::default();
    for at in 0..100 {
        history.raise(at, recipients.iter().copied().collect());
    }
    (0..CRASH).for_each(|at| _ = history.answer(at, Answer { at, by: 1 }));
    resumed.into_iter().for_each(|it| _ = history.answer(it, Answer { at: TAKE_OVER, by: 2 }));
    history
}

/// The take-over has reported a gap.
fn case(mode: Mode, harms: &[(Harm, Range<u64>)]) -> Case {
    let fault = |(harm, time): &(Harm, Range<u64>)| Fault {
        harm: *harm,
        span: Span { from: time.start, until: time.end },
    };
    let faults = [(Forgets(1), CRASH..150)].iter().chain(harms).map(fault).collect();
    let promise = Promise { mode, standbys: 2, held_limit: 1_000, recovery_us: 10 };
    Case { promise, faults, reports: vec![Span::at(TAKE_OVER)] }
}

fn judge(case: &Case, history: &History) -> Vec<(Wrong, usize)> {
    case.judge(history).into_iter().map(|it| (it.wrong, it.packets.len())).collect()
}

#[test]
fn a_report_excuses_no_loss() {
    let crash = case(Mode::AtLeastOnce, &[]);
    assert_eq!(judge(&crash, &history(&[1, 2, 3], 50..100)), []);
    assert_eq!(judge(&crash, &history(&[1, 2, 3], 60..100)), [(Wrong::LostByHolder(2), 10)]);
    assert_eq!(judge(&crash, &history(&[1], 60..100)), [(Wrong::Lost, 10)], "no copies were made");
}

#[test]
fn a_loss_needs_the_failure_of_every_holder_in_its_own_time_and_a_report() {
    let lossy = history(&[1, 2, 3], 60..100);
    let with = |harm, time| case(Mode::AtLeastOnce, &[(Silences(3), 50..300), (harm, time)]);
    assert_eq!(judge(&with(Forgets(2), 70..80), &lossy), []);
    assert_eq!(judge(&with(Forgets(2), 50..55), &lossy), [(Wrong::LostByHolder(2), 4)]);
    assert_eq!(judge(&with(Forgets(2), 201..300), &lossy), [(Wrong::LostByHolder(2), 10)]);
    assert_eq!(judge(&with(Silences(2), 70..80), &lossy), [(Wrong::LostByHolder(2), 10)]);
    let silent = Case { reports: vec![Span::at(10)], ..with(Forgets(2), 70..80) };
    assert_eq!(judge(&silent, &lossy), [(Wrong::Unreported, 10)]);
}

#[test]
fn a_take_over_goes_on_without_the_copies_of_a_silent_node() {
    let lossy = history(&[1, 2, 3], 60..100);
    let with = |other, at| {
        case(Mode::AtLeastOnce, &[(other, 60..65), (Silences(2), 70..80), (TakesOver(3), at..at)])
    };
    assert_eq!(judge(&with(Forgets(3), 75), &lossy), []);
    assert_eq!(judge(&with(Forgets(3), 81), &lossy), [(Wrong::LostByHolder(2), 10)]);
    assert_eq!(judge(&with(StopsLog, 75), &lossy), [(Wrong::LostByHolder(3), 10)]);
}

#[test]
fn standbys_cover_nothing_before_they_have_first_followed() {
    let (mut lossy, crash) = (history(&[1], 60..100), case(Mode::AtLeastOnce, &[]));
    let covered = lossy.raise(100, (1..=3).collect());
    lossy.answer(covered, Answer { at: TAKE_OVER, by: 2 });
    assert_eq!(judge(&crash, &lossy), []);
    assert_eq!(
        judge(&Case { reports: vec![], ..crash.clone() }, &lossy),
        [(Wrong::Unreported, 10)]
    );
    lossy.raise(101, (1..=1).collect());
    assert_eq!(judge(&crash, &lossy), [(Wrong::Lost, 1)]);
}

#[test]
fn standbys_cover_nothing_until_an_owner_has_answered_again() {
    let lossy = history(&[1], (50..80).chain(90..100));
    let at = |at| case(Mode::AtLeastOnce, &[(Forgets(2), at..at), (Forgets(3), at..at)]);
    assert_eq!(judge(&at(50), &lossy), []);
    assert_eq!(judge(&at(30), &lossy), [(Wrong::Lost, 10)]);
}

#[test]
fn no_node_recovers_while_the_log_stands_still() {
    let harms = [(Forgets(2), 0..5), (Forgets(3), 0..5), (StopsLog, 10..60)];
    let lossy = history(&[1], 60..100);
    assert_eq!(judge(&case(Mode::AtLeastOnce, &harms), &lossy), []);
    assert_eq!(judge(&case(Mode::AtLeastOnce, &harms[..2]), &lossy), [(Wrong::Lost, 10)]);
}

#[test]
fn a_crash_repeats_32_at_most_and_none_with_bundles() {
    let from = |first| history(&[1, 2, 3], first..100);
    let crash = case(Mode::AtLeastOnce, &[]);
    assert_eq!(judge(&crash, &from(18)), []);
    assert_eq!(judge(&crash, &from(17)), [(Wrong::RepeatedBeyondLimit, 1)]);
    assert_eq!(judge(&Case { faults: vec![], ..crash }, &from(49)), [(Wrong::Repeated, 1)]);
    assert_eq!(judge(&case(Mode::ExactlyOnce, &[]), &from(49)), [(Wrong::Repeated, 1)]);
}

#[test]
fn only_bundles_keep_the_order_in_a_crash() {
    let (late, crash) = (history(&[1, 2], (51..100).chain([50])), case(Mode::AtLeastOnce, &[]));
    assert_eq!(judge(&crash, &late), []);
    assert_eq!(judge(&Case { faults: vec![], ..crash }, &late), [(Wrong::OutOfOrder, 1)]);
    assert_eq!(judge(&case(Mode::ExactlyOnce, &[]), &late), [(Wrong::OutOfOrder, 1)]);
}

#[test]
fn the_limit_permits_a_loss_only_once_it_is_passed() {
    let (lossy, mut crash) = (history(&[1, 2, 3], 60..100), case(Mode::AtLeastOnce, &[]));
    crash.promise.held_limit = 50 + MAX_REPEATS;
    assert_eq!(judge(&crash, &lossy), [(Wrong::LostByHolder(2), 10)]);
    crash.promise.held_limit -= 1;
    assert_eq!(judge(&crash, &lossy), []);
}

#[test]
fn best_effort_loses_only_while_a_node_fails() {
    let crash = case(Mode::BestEffort, &[]);
    assert_eq!(judge(&crash, &history(&[1], 60..100)), []);
    assert_eq!(
        judge(&Case { faults: vec![], ..crash }, &history(&[1], 60..100)),
        [(Wrong::Lost, 10)]
    );
}

#[test]
fn the_failure_of_a_node_that_does_not_follow_the_switch_permits_nothing() {
    let (repeated, mut crash) = (history(&[1, 2, 3], 49..100), case(Mode::AtLeastOnce, &[]));
    crash.faults[0].harm = Forgets(4);
    assert_eq!(judge(&crash, &repeated), [(Wrong::Repeated, 1)]);
    let with = |nodes: [u64; 2]| case(Mode::ExactlyOnce, &nodes.map(|it| (Forgets(it), 50..150)));
    assert_eq!(judge(&with([2, 3]), &repeated), []);
    assert_eq!(judge(&with([4, 5]), &repeated), [(Wrong::Repeated, 1)]);
}
