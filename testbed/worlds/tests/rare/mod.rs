//! Rare cases that once broke a promise. Each test has the name of the `mark!` that it must reach.

use migration::Protocol::{Direct, Erc, ErcCheckpoint, ErcE2sS2e};
use migration::delivery::Delivery::{AtLeastOnce, BestEffort, ExactlyOnce};
use std::panic::{AssertUnwindSafe, catch_unwind};
use worlds::sim::Workload::{self, Answers, Apps, Guest};
use worlds::sim::{self, Fault, Scenario, Tally};

/// Calls `run` with each seed from `first` on, until one reaches the mark. All runs must pass.
macro_rules! reach {
    ($mark:ident, $first:expr, $run:expr) => {
        let seed = ($first..$first + MAX_RUNS).find(|&seed| {
            let mut has_passed = false;
            // The check reports a missed mark only by a panic.
            let check = catch_unwind(AssertUnwindSafe(|| {
                cov_mark::check!($mark);
                $run(seed);
                has_passed = true;
            }));
            assert!(has_passed, "seed {seed} fails");
            check.is_ok()
        });
        println!("seed {} reaches the mark", seed.expect("some seed reaches the mark"));
    };
}

macro_rules! cases {
    ($($mark:ident: $first:literal, $run:expr;)*) => {$(
        #[test]
        #[ignore = "test-all: slow"]
        fn $mark() {
            reach!($mark, $first, $run);
        }
    )*};
}

cases! {
    new_standby_offers_again: 53_004_880, runs(usual(Answers));
    winner_has_seen_no_checkpoint: 123_022_617, runs(usual(Answers));
    new_standby_doubts_its_state: 80_063_196, runs(usual(Apps));
    candidate_cannot_serve: 1_700_200_098, runs(weighted(everyday(Apps)));
    deposed_source_hands_over_positions: 3_160, runs(crashes(Apps));
    last_message_overtakes_last_checkpoint: 30_006_302, runs(crashes(Apps));
    owner_returns_before_it_is_replaced: 30_006_301, runs(crashes(Apps));
    unfenced_owner_leaves_before_it_answers: 1_700_200_454, runs(weighted(everyday(Apps)));
    deposed_owner_sends_refused_answers_again: 8_012_879, runs(everyday(Apps));
    move_opens_during_take_over: 11_010_402, runs(everyday(Apps));
    replay_replaces_refused_answers: 1_700_200_021, runs(weighted(everyday(Apps)));
    new_session_has_state_of_a_standby: 901_000_288, runs(weighted(everyday(Apps)));
    equal_source_becomes_master_first: 400_401_106, runs(weighted(usual(Answers)));
    source_without_cut_leaves_refused_answers: 1_700_500_324, runs(weighted(usual(Answers)));
    state_has_refused_changes: 1_700_200_128, runs(weighted(everyday(Apps)));
    checkpoint_of_source_comes_late: 1_700_201_998, runs(weighted(everyday(Apps)));
    answers_end_before_a_checkpoint: 1_200_401_316,
        runs(weighted(Scenario { delivery: ExactlyOnce, ..everyday(Answers) }));
    copies_of_an_earlier_feed_are_dropped: 1_700_200_034, runs(weighted(everyday(Apps)));
    dismissed_node_keeps_its_copies: 1_700_200_001, runs(weighted(everyday(Apps)));
    refused_answers_are_made_up_for: 1_700_200_005, runs(weighted(everyday(Apps)));
    heir_collects_refused_answers_again: 1_700_200_040, runs(weighted(everyday(Apps)));
    replay_returns_to_the_confirmed_state: 1_700_201_966, runs(weighted(everyday(Apps)));
    holder_keeps_left_state: 1_600_000_061, runs(weighted(everyday(Apps)));
    state_may_differ_from_gathered_copies: 1_700_700_001, runs(weighted(everyday(Answers)));
    score_of_candidate_is_lost: 26, runs(weighted(Scenario {
        only: Some(Fault::PeerStreamLost),
        protocol: Some(Erc),
        faults: 4,
        ..usual(Answers)
    }));
    target_without_lease_awaits_last_checkpoint: 300_103_159, runs(weighted(usual(Answers)));
    session_ends_in_a_replay: 1_700_200_038, runs(weighted(everyday(Apps)));
    later_heir_has_asked_already: 1_700_200_955, runs(weighted(everyday(Apps)));
    owner_offers_unplaced_copies: 1_700_903_588, runs(weighted(crashes(Guest)));
    winner_without_copies_asks_again: 13,
        runs(Scenario { delivery: BestEffort, only: Some(Fault::PeerStreamLost), ..usual(Answers) });
    state_changes_while_it_loads: 3, runs(Scenario { delivery: ExactlyOnce, ..crashes(Apps) });
    last_checkpoint_comes_with_backlog: 1_701_200_732,
        runs(weighted(Scenario { delivery: ExactlyOnce, overload: true, ..everyday(Answers) }));
    last_checkpoint_advances_position: 1_701_300_000,
        runs(Scenario { sparse: true, protocol: Some(ErcCheckpoint), faults: 0, ..usual(Answers) });
    last_version_comes_before_the_state: 1_701_400_471,
        runs(weighted(Scenario { delivery: ExactlyOnce, ..everyday(Apps) }));
    checkpoint_of_an_earlier_feed_returns: 6_027,
        runs(weighted(Scenario { more_nodes: 2, ..crashes(Answers) }));
    invitation_overtakes_dismissal: 1_701_600_004, runs(weighted(Scenario { more_nodes: 2, ..usual(Guest) }));
    heir_asks_new_session_of_keeper: 1_701_700_112,
        runs(weighted(Scenario { overload: true, ..usual(Answers) }));
    doubted_answer_is_confirmed: 41_002_725, runs(usual(Guest));
    fresh_start_is_cut_short: 81_063_155, runs(usual(Guest));
    fresh_start_spares_used_flows: 81_058_881, runs(usual(Guest));
    guest_follows_unseen_packet_ins: 131_017_523, runs(usual(Guest));
    guest_gets_switch_in_warm_up: 999, runs(usual(Guest));
    guest_is_invited_before_the_log_knows: 71_002_010, runs(usual(Guest));
    guest_of_candidate_is_not_ready: 51_001_535, runs(usual(Guest));
    guest_of_source_restarts_after_the_cut: 41_003_535, runs(usual(Guest));
    node_without_guest_offers_copies: 101_001_275, runs(usual(Guest));
    owner_dies_in_fresh_start: 71_011_424, runs(usual(Guest));
    fresh_start_is_refused: 3_909, runs(lost_sessions(Guest));
    guest_hangs_while_it_answers_copies: 193, runs(lost_sessions(Guest));
    former_owner_offers_after_its_guest: 275, runs(lost_sessions(Guest));
    unfenced_owner_loses_guest: 73, runs(lost_sessions(Guest));
    node_stalls_while_guest_answers_copies: 1_700_900_042, runs(weighted(crashes(Guest)));
    source_has_new_session_and_guest: 31_002_809, runs(crashes(Guest));
    take_over_awaits_unlisted_node: 10_097_700, runs(crashes(Guest));
    winner_has_new_guest: 5_092_805, runs(crashes(Guest));
    former_owner_is_invited_before_it_knows: 8_031_435, runs(everyday(Guest));
    guest_has_answered_through_another_owner: 15, runs(everyday(Guest));
    loser_has_refused_answers: 8_029_579, runs(everyday(Guest));
    move_finds_bare_switch: 50, runs(everyday(Guest));
    only_earlier_answers_are_in_doubt: 4_020_962, runs(everyday(Guest));
    owner_gets_role_behind_early_marker: 10_020_723, runs(everyday(Guest));
    refused_answers_of_guest_are_abandoned: 5_022_511, runs(everyday(Guest));
    direct_move_leaves_only_refused_changes: 2_119, assert_same_history;
    unfenced_owner_loses_application: 3_084, assert_same_history;
    copies_precede_first_position: 100_206_424, runs(weighted(everyday(Answers)));
    gate_holds_more_than_the_copies: 100_200_105, runs(weighted(everyday(Answers)));
    interrupted_owner_keeps_refused_answers: 2_100_723, runs(everyday(Answers));
    owner_reads_of_another_master: 100_200_435, runs(weighted(everyday(Answers)));
    winner_takes_position_of_refused_answers: 2_101_166, runs(everyday(Answers));
    candidate_asks_for_state: 1, runs(Scenario { protocol: Some(Direct), ..everyday(Apps) });
    restarted_owner_lacks_state: 522, runs(Scenario { protocol: Some(Direct), ..everyday(Apps) });
    master_asks_to_be_equal: 9_140_653, runs(Scenario { delivery: ExactlyOnce, ..everyday(Apps) });
    deposed_owner_rewinds: 3_030_112,
        runs(Scenario { delivery: ExactlyOnce, overload: true, ..crashes(Apps) });
    returning_owner_counts_versions_anew: 100_400_005,
        runs(weighted(Scenario { delivery: ExactlyOnce, overload: true, ..crashes(Apps) }));
    winner_applies_refused_changes: 1_702_600_086,
        runs(weighted(Scenario { delivery: ExactlyOnce, overload: true, ..crashes(Apps) }));
    new_standby_finds_none_in_step: 78,
        runs(Scenario { protocol: Some(Direct), ..everyday(Guest) });
    winner_has_new_session: 11, runs(Scenario { protocol: Some(Direct), ..everyday(Guest) });
    backup_sends_earlier_packet_ins: 500_082, runs(Scenario {
        delivery: BestEffort,
        protocol: Some(Erc),
        faults: 3,
        ..usual(Answers)
    });
    source_has_passed_the_marker: 326, runs(Scenario {
        delivery: BestEffort,
        protocol: Some(ErcE2sS2e),
        migrations: 30,
        faults: 0,
        ..usual(Answers)
    });
    target_follows_another_master: 3_369,
        runs(Scenario { everyday: true, delivery: ExactlyOnce, ..usual(Answers) });
    former_owner_is_asked_for_dropped_copies: 3_985,
        runs(Scenario { faults: 3, ..crashes(Answers) });
    winner_loses_role_before_it_answers: 1_701_200_314,
        runs(weighted(Scenario { delivery: ExactlyOnce, overload: true, ..everyday(Answers) }));
    refused_answers_are_bundled_again: 6_160_513,
        runs(Scenario { delivery: ExactlyOnce, faults: 4, ..crashes(Answers) });
    source_offers_copies_after_refused_answers: 6_162_055,
        runs(Scenario { delivery: ExactlyOnce, faults: 4, ..crashes(Answers) });
    new_session_of_source_repeats_its_choice: 1_703_300_455, runs(by_checkpoint(lost_sessions(Answers)));
    source_declines_a_succession: 1, runs(by_checkpoint(everyday(Apps)));
    record_overtakes_the_choice: 1, runs(by_checkpoint(everyday(Apps)));
    ready_candidate_is_dismissed: 2_000_005_791,
        runs(Scenario { delivery: ExactlyOnce, ..by_checkpoint(weighted(usual(Answers))) });
    successor_is_refused: 2_000_021_353,
        runs(Scenario { delivery: ExactlyOnce, ..by_checkpoint(weighted(everyday(Answers))) });
    last_checkpoint_is_refused: 2_000_018_163,
        runs(Scenario { delivery: ExactlyOnce, ..by_checkpoint(weighted(everyday(Answers))) });
    waiting_source_learns_of_another_master: 9_208_675,
        runs(Scenario { delivery: ExactlyOnce, ..by_checkpoint(weighted(everyday(Answers))) });
    take_over_asks_dismissed_node: 9_001_158,
        runs(Scenario { delivery: ExactlyOnce, ..by_checkpoint(weighted(everyday(Answers))) });
    successor_is_void: 1_703_401_165, runs(by_checkpoint(everyday(Apps)));
    source_is_demoted_behind_early_marker: 1_703_500_223,
        runs(weighted(Scenario { only: Some(Fault::Usurper), faults: 1, ..usual(Answers) }));
}

#[test]
fn an_owner_that_returns_before_it_is_replaced_loses_nothing() {
    let one_move = Scenario { migrations: 1, faults: 1, protocol: Some(Erc), ..usual(Answers) };
    for (fault, first) in [(Fault::ChannelLost, 282), (Fault::Kill, 857)] {
        for delivery in [AtLeastOnce, ExactlyOnce] {
            let run = runs(Scenario { only: Some(fault), delivery, ..one_move.clone() });
            let assert_no_loss = |seed| {
                let tally = run(seed);
                assert_eq!((tally.lost, tally.gaps), (0, 0), "{fault:?}, {delivery}");
            };
            reach!(owner_returns_before_it_is_replaced, first, assert_no_loss);
        }
    }
}

/// Returns a function that runs the scenario with a seed, and asserts the promises.
fn runs(scenario: Scenario) -> impl Fn(u64) -> Tally {
    move |seed| super::assert_passes(&Scenario { seed, ..scenario.clone() })
}

fn assert_same_history(seed: u64) {
    assert_eq!(sim::histories::compare(seed, ExactlyOnce).differences, [""; 0]);
}

fn usual(workload: Workload) -> Scenario {
    Scenario { workload, even_protocols: true, ..Scenario::default() }
}

fn weighted(scenario: Scenario) -> Scenario {
    Scenario { even_protocols: false, ..scenario }
}

fn by_checkpoint(scenario: Scenario) -> Scenario {
    Scenario { protocol: Some(ErcCheckpoint), ..scenario }
}

fn crashes(workload: Workload) -> Scenario {
    Scenario { power_cuts: true, ..usual(workload) }
}

fn everyday(workload: Workload) -> Scenario {
    Scenario { everyday: true, ..crashes(workload) }
}

fn lost_sessions(workload: Workload) -> Scenario {
    Scenario { only: Some(Fault::ChannelLost), ..usual(workload) }
}

const MAX_RUNS: u64 = 3_000;
