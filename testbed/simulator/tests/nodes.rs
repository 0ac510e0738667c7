//! Whole nodes in virtual time. No result depends on the speed of the machine.

#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used)]

use serde_json::Value;
use state::Op;
use std::collections::BTreeSet;
use std::process::Command;

/// Returns the standard output and the standard error of a command that must succeed.
fn outputs(arguments: &str) -> (String, String) {
    let output =
        Command::new(env!("CARGO_BIN_EXE_simulator")).args(arguments.split(' ')).output().unwrap();
    let (printed, errors) =
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "simulator {arguments}\n{printed}{errors}");
    (printed, errors.into_owned())
}

fn simulator(arguments: &str) -> String {
    outputs(arguments).0
}

/// Runs each seed from `first` on, until a node reaches the `mark!`. All runs must pass.
fn reach(mark: &str, first: u64, options: &str) {
    const MAX_RUNS: u64 = 100;
    let seed = (first..first + MAX_RUNS).find(|seed| {
        let (_, marks) = outputs(&format!("run --marks {options} --seed={seed}"));
        marks.split_whitespace().any(|word| word == mark)
    });
    eprintln!("seed {} reaches the mark", seed.expect("some seed reaches the mark"));
}

fn json(arguments: &str) -> Value {
    serde_json::from_str(&simulator(arguments)).unwrap()
}

#[test]
#[ignore = "test-all: slow"]
fn a_seed_decides_every_packet() {
    let run = |seed| json(&format!("run --episodes=1 --only=kill,race --seed={seed}"));
    let (first, again, other) = (run(1), run(1), run(2));
    assert_eq!(first, again);
    assert_ne!(first["trace"], other["trace"]);
}

#[test]
#[ignore = "test-all: slow"]
fn a_few_seeds_keep_the_promises() {
    let summary = simulator("campaign --seed=3 --runs=4 --episodes=2 --no-reduce");
    for command in ["NodesDown", "Finish", "Enrol", "SetApp"] {
        assert!(summary.split_whitespace().any(|word| word == command), "no {command}: {summary}");
    }
}

/// The heir cannot store its vote for the next leader, and loses its lease before it learns that it lacks entries.
#[test]
#[ignore = "test-all: slow"]
fn a_switch_does_not_stay_with_an_heir_whose_disk_hangs() {
    let (printed, errors) = outputs("run --seed=3100063 --timeline");
    let timeline = printed + &errors;
    let while_it_hangs = timeline.split_once("STEP 7 begins: HangingDisk").unwrap().1;
    let while_it_hangs = while_it_hangs.split_once("STEP 7 ends").unwrap().0;
    let after_the_alarm = while_it_hangs.split_once(r#"kind="no-log""#).unwrap().1;
    assert!(after_the_alarm.contains("serving the switch"), "{while_it_hangs}");
}

/// The voter that lacks an entry stands first each time, as long as the one whose disk hangs encourages it.
#[test]
#[ignore = "test-all: slow"]
fn two_voters_elect_a_leader_while_the_disk_of_the_third_hangs() {
    let (_, timeline) = outputs("run --seed=3300413 --episodes=1 --timeline");
    let while_it_hangs = timeline.split_once("STEP 1 begins: HangingDisk").unwrap().1;
    let while_it_hangs = while_it_hangs.split_once("STEP 1 ends").unwrap().0;
    assert!(while_it_hangs.contains("this node leads"), "{while_it_hangs}");
}

/// After a blackout, a switch reaches two other nodes before its owner, and the log lists neither session.
#[test]
#[ignore = "test-all: slow"]
fn an_owner_gets_the_copies_of_nodes_that_are_no_standbys_yet() {
    let (_, timeline) = outputs("run --seed=3400896 --episodes=1 --timeline");
    let first = timeline.split_once("replaying unanswered packet-ins dpid=0000000000000001 count=");
    assert!(!first.unwrap().1.starts_with('0'), "{timeline}");
}

#[test]
#[ignore = "test-all: slow"]
fn runs_issue_every_command_of_the_log() {
    /// Each with the reason.
    const EXCEPTIONS: [(&str, &str); 2] = [
        (
            "GiveBack",
            "a switch must drop packet-ins on one connection only, as a congested Open vSwitch does",
        ),
        ("NameBridge", "a virtual switch has no local port, whose name is that of its bridge"),
    ];
    /// The kinds of steps, and a seed.
    const CASES: [(&str, u64); 11] = [
        ("configure", 1),
        ("site,cut-switches", 1),
        ("overload", 3),
        ("tickets", 1),
        ("remove", 1),
        ("blackout,tickets", 10),
        ("stall", 1),
        ("stall", 2),
        ("restart", 2),
        ("kill", 2),
        ("restore", 1),
    ];
    // serde's error lists the variants.
    let error = serde_json::from_str::<Op>("\"\"").unwrap_err().to_string();
    let mut missing = BTreeSet::from_iter(error.split('`').skip(3).step_by(2));
    let runs = CASES.map(|(kinds, seed)| {
        format!("campaign --runs=1 --episodes=1 --no-reduce --only={kinds} --seed={seed}")
    });
    for arguments in runs.iter().map(String::as_str).chain([
        "script large-drain",
        "script full-gate",
        "script cold-start",
        "script fragile-application",
        "script mute-candidate",
    ]) {
        let summary = simulator(arguments);
        missing.retain(|name| summary.split_whitespace().all(|word| word != *name));
    }
    assert_eq!(missing, EXCEPTIONS.map(|(name, _)| name).into());
}

#[test]
#[ignore = "test-all: slow"]
fn a_replay_waits_for_the_probes_after_all_nodes_have_restarted() {
    reach(
        "replay_awaits_probes",
        4_264,
        "--episodes=1 --only=move,race,reset,restart,kill,cut-switches,one-way",
    );
}

#[test]
#[ignore = "test-all: slow"]
fn a_node_behind_a_firewall_takes_no_switch_from_the_majority() {
    reach("node_suspects_majority", 20, "--episodes=1 --only=reject");
}

#[test]
#[ignore = "test-all: slow"]
fn no_switch_waits_for_an_owner_that_has_lost_the_state_of_its_applications() {
    reach("cold_start_with_applications", 10, "--episodes=1 --only=blackout,tickets");
}

#[test]
#[ignore = "test-all: slow"]
fn a_slow_switch_does_not_lose_every_write_to_a_faster_one() {
    reach("lost_write_is_repeated_at_once", 1, "--episodes=1 --only=slow-switches,tickets");
}

#[test]
#[ignore = "test-all: slow"]
fn ranked_candidates_avoid_a_node_with_bursts() {
    let (ranked, random) = (json("ranking"), json("ranking --random"));
    let us = |waited: &Value, name| waited[name].as_f64().unwrap();
    assert!(us(&ranked, "mean") < us(&random, "mean"), "{ranked} {random}");
    // Bursts lengthen the tail most.
    let tail = |waited| us(waited, "p95") - us(waited, "p50");
    assert!(3.0 * tail(&ranked) < 2.0 * tail(&random), "{ranked} {random}");
}

#[test]
#[ignore = "test-all: slow"]
fn a_log_that_acknowledges_before_its_sync_is_noticed() {
    let is_noticed = |seed| {
        let arguments = format!("run --broken-log --episodes=1 --only=blackout --seed={seed}");
        let output =
            Command::new(env!("CARGO_BIN_EXE_simulator")).args(arguments.split(' ')).output();
        String::from_utf8_lossy(&output.unwrap().stdout).contains("durability")
    };
    assert!((1..=20).any(is_noticed));
}

/// Makes a test from each script.
macro_rules! scripts {
    ($($(#[$tier:meta])? $test:ident: $script:literal,)*) => {$(
        #[test]
        $(#[$tier])?
        fn $test() {
            assert!(simulator(concat!("script ", $script)).starts_with("passed"));
        }
    )*};
}

scripts! {
    a_source_that_is_cut_off_from_its_switch_does_not_hold_up_the_winner: "silent-source",
    a_connection_that_loses_its_first_packets_opens_soon: "lost-syn",
    a_stalled_node_does_not_take_a_reset_for_a_refusal: "early-reset",
    a_suspicion_ends_with_the_refusals: "brief-firewall",
    an_isolated_owner_falls_silent_within_its_lease_and_takes_nothing_back: "isolated-owner",
    leases_return_right_after_an_election: "frozen-leader",
    a_killed_leader_is_replaced_without_a_pause: "killed-leader",
    a_move_commits_right_after_an_election: "frozen-commit",
    new_standbys_notice_an_owner_that_is_cut_off: "new-standbys",
    a_link_that_loses_large_packets_does_not_hide_that_an_owner_is_cut_off: "blocked-reports",
    too_much_to_hold_back_aborts_and_the_source_goes_on: "full-gate",
    a_winner_does_not_wait_long_for_a_source_that_cannot_reach_it: "cut-off-source",
    #[ignore = "test-all: slow"]
    a_busy_log_interrupts_no_lease_of_a_distant_follower: "busy-log",
    #[ignore = "test-all: slow"]
    a_flood_is_shed_to_the_packet_in_and_others_are_answered: "flood",
    #[ignore = "test-all: slow"]
    a_flooding_switch_is_handed_over_and_nothing_is_lost_uncounted: "moved-flood",
    #[ignore = "test-all: slow"]
    a_lapse_of_the_lease_does_not_end_the_wait_for_the_probes: "lapse-in-probes",
    #[ignore = "test-all: slow"]
    a_slow_move_does_not_end_the_wait_for_the_probes: "move-in-probes",
    #[ignore = "test-all: slow"]
    a_backlog_that_moves_before_the_ports_are_probed_waits_for_the_probes: "move-after-outage",
    #[ignore = "test-all: slow"]
    a_cold_start_does_not_wait_long_for_an_owner_that_is_cut_off: "cold-start",
    #[ignore = "test-all: slow"]
    a_node_that_stalls_is_no_candidate: "stalling-node",
    #[ignore = "test-all: slow"]
    a_reset_between_the_parties_hardly_delays_a_move: "reset-move",
    #[ignore = "test-all: slow"]
    a_lost_invitation_repeats_no_answer: "lost-invitation",
    #[ignore = "test-all: slow"]
    a_restarted_winner_learns_of_a_dropped_invitation: "dropped-invitation",
    #[ignore = "test-all: slow"]
    a_drain_shares_entries_of_the_log_and_overruns_no_target: "large-drain",
    #[ignore = "test-all: slow"]
    one_guest_decides_through_moves_and_failures: "one-guest",
    #[ignore = "test-all: slow"]
    outages_do_not_lengthen_the_detection: "short-outages --seed=2",
    moves_without_a_pause_do_not_keep_a_switch_dark: "moves-after-reconnect",
    a_crash_loses_no_frame_of_a_young_port: "young-port",
    #[ignore = "test-all: slow"]
    a_node_gets_leases_again_after_a_verdict_that_committed_late: "late-verdict",
    a_returning_node_reports_no_silent_session: "silent-session",
    a_source_that_hears_nothing_more_ends_its_move: "deaf-source",
    #[ignore = "test-all: slow"]
    the_leadership_leaves_a_slow_node_and_then_stays: "slow-leader",
    a_candidate_that_the_switch_does_not_hear_loses_the_race: "mute-candidate",
    a_move_reports_what_it_has_shed: "shedding-move",
    a_node_that_has_just_taken_over_a_backlog_loses_a_race: "fresh-backlog",
    standbys_that_are_cut_off_promise_nothing: "deaf-standbys",
    #[ignore = "test-all: slow"]
    state_outlasts_a_split_from_all_of_its_holders: "split-holders",
    #[ignore = "test-all: slow"]
    dismissed_nodes_keep_their_copies_until_they_have_successors: "dismissed-holders",
    a_take_over_waits_for_the_copies_of_every_node_that_is_up: "unlisted-holder",
    #[ignore = "test-all: slow"]
    the_newest_state_outlasts_an_orderly_stop_of_all_nodes: "stopped-cluster",
    #[ignore = "test-all: slow"]
    what_ends_instances_fails_alone_and_a_failed_gained_is_repeated: "fragile-application",
    #[ignore = "test-all: slow"]
    a_node_may_stop_exactly_if_that_is_harmless: "allowed-stops",
}

mod long {
    use super::*;

    #[test]
    #[ignore = "long: a campaign"]
    fn many_seeds_keep_the_promises_and_replay() {
        simulator("campaign --runs=100 --twice");
    }
}
