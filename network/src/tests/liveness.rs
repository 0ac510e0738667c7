//! Which cables an owner declares failed, and what follows. The switch's port 1 has a cable to switch 2.

use super::*;
use crate::discovery::broadcast::{ECHO_REPLY, ECHO_REQUEST, source_address};
use openflow::{MultipartReply, MultipartReplyBody, PortStats, Xid};
use std::sync::Arc;

/// What the cable and the switch do with an echo request, and with a request for the counter.
#[derive(Clone, Copy)]
struct Cable {
    echoes: bool,
    counts_packets: bool,
    replies: bool,
}

const SOUND: Cable = Cable { echoes: true, counts_packets: true, replies: true };
const DEAD: Cable = Cable { echoes: false, counts_packets: false, replies: true };
const TICK: Duration = Duration::from_millis(100);

fn counters(rx_packets: u64) -> PortStats {
    PortStats {
        port_no: PortNo(1),
        duration_sec: 0,
        duration_nsec: 0,
        rx_packets,
        tx_packets: 0,
        rx_bytes: 0,
        tx_bytes: 0,
        rx_dropped: 0,
        tx_dropped: 0,
        rx_errors: 0,
        tx_errors: 0,
        properties: Vec::new(),
    }
}

fn incoming() -> Link {
    link(2, 7, SELF, 1)
}

fn owner(unattended: &[u64]) -> Bench {
    let policy = Arc::new(Policy { mode: Mode::Switched, ..Policy::default() });
    let setup = declared::Setup { policy, has_pipeline: true, ..Default::default() };
    let topology = Topology::with_segments([incoming(), incoming().reversed()], [])
        .with_unattended(unattended.iter().copied().map(Dpid).collect())
        .with_spares([(Dpid(2), [].into())].into());
    let mut bench = Bench { setup, topology, ..Bench::standby(true, HOLD_DOWN) };
    assert_eq!(suspicion(&mut bench, SOUND, 50), None);
    bench
}

/// Runs so many ticks; returns after how many the cable was declared failed.
fn failure(bench: &mut Bench, cable: Cable, ticks: u32) -> Option<u32> {
    until(AppEvent::LinkFailed, bench, cable, ticks)
}

/// Runs so many ticks; returns after how many the cable was suspected.
fn suspicion(bench: &mut Bench, cable: Cable, ticks: u32) -> Option<u32> {
    until(AppEvent::LinkSuspected, bench, cable, ticks)
}

fn until(event: fn(Link) -> AppEvent, bench: &mut Bench, cable: Cable, ticks: u32) -> Option<u32> {
    (1..=ticks).find(|_| {
        bench.pass(TICK);
        let commands = bench.tick();
        answer(bench, cable, &commands);
        commands.contains(&Command::Tell(event(incoming())))
    })
}

fn answer(bench: &mut Bench, cable: Cable, commands: &[Command]) {
    for command in commands {
        match command {
            Command::Send(Message::PacketOut(it))
                if cable.echoes && it.data.starts_with(&ECHO_REQUEST.0) =>
            {
                let echo =
                    [&ECHO_REPLY.0, &source_address(Dpid(2), PortNo(7)).0, &it.data[12..]].concat();
                bench.call(|app, cx, out| app.packet_in(cx, &packet_in(1, echo.into()), out));
            }
            Command::Send(Message::MultipartRequest(_)) if cable.replies => {
                let rx_packets = u64::from(cable.counts_packets) * bench.now.as_millis() as u64;
                let body = MultipartReplyBody::PortStats(vec![counters(rx_packets)]);
                assert!(bench.app.reply(
                    Xid(1),
                    &Message::MultipartReply(MultipartReply::new(body)),
                    bench.now
                ));
            }
            _ => {}
        }
    }
}

/// Lets the switch stay with each of three nodes for `term`, for 20 s; returns when this node suspected the cable.
fn suspicion_while_moving(cable: Cable, term: Duration) -> Option<Duration> {
    let mut bench = owner(&[]);
    let began = bench.now;
    while bench.now < began + Duration::from_secs(20) {
        let state = bench.app.export();
        bench.app.disowned();
        bench.pass(2 * term);
        // As after a lost race.
        bench.app.disowned();
        bench.app.import(&state).unwrap();
        let commands = bench.call(|app, cx, out| app.advance(cx, out));
        answer(&mut bench, cable, &commands);
        let ticks = term.div_duration_f64(TICK) as u32;
        if commands.contains(&Command::Tell(AppEvent::LinkSuspected(incoming())))
            || suspicion(&mut bench, cable, ticks).is_some()
        {
            return Some(bench.now - began);
        }
        bench.pass(term - ticks * TICK);
    }
    None
}

#[test]
fn a_silent_cable_is_suspected_after_a_second_and_fails_five_seconds_later() {
    let mut bench = owner(&[]);
    let ticks = suspicion(&mut bench, DEAD, 100).unwrap();
    assert!((10..=22).contains(&ticks), "{ticks}");
    assert_eq!(failure(&mut bench, DEAD, 100), Some(50));
}

#[test]
fn a_full_link_a_silent_switch_and_a_stalled_node_raise_no_suspicion() {
    assert_eq!(suspicion(&mut owner(&[]), Cable { echoes: false, ..SOUND }, 300), None);
    assert_eq!(suspicion(&mut owner(&[]), Cable { replies: false, ..DEAD }, 300), None);
    let mut stalled = owner(&[]);
    for _ in 0..5 {
        stalled.pass(20 * TICK);
        assert_eq!(suspicion(&mut stalled, DEAD, 1), None);
    }
}

#[test]
fn the_way_to_a_switch_without_a_controller_needs_echoes() {
    assert!(failure(&mut owner(&[2]), Cable { echoes: false, ..SOUND }, 25).is_some());
}

#[test]
fn a_port_that_is_no_longer_live_makes_its_cable_suspected_at_once() {
    let mut bench = owner(&[]);
    let status = PortStatus {
        reason: PortReason::MODIFY,
        port: Port { state: PortState::empty(), ..port(1, true) },
    };
    bench.ports.update(&status, bench.now);
    let commands = bench.call(|app, cx, out| app.port_status(cx, &status, out));
    assert!(commands.contains(&Command::Tell(AppEvent::LinkSuspected(incoming()))));
}

#[test]
fn short_terms_add_up() {
    let mut bench = owner(&[]);
    assert!((0..3).any(|_| {
        bench.app.disowned();
        suspicion(&mut bench, DEAD, 7).is_some()
    }));
}

#[test]
fn a_switch_that_keeps_moving_loses_its_dead_cable_and_no_other() {
    for term in [10, 50, 110, 210, 310, 510].map(Duration::from_millis) {
        let time = suspicion_while_moving(DEAD, term);
        assert!(time.is_some_and(|it| it < Duration::from_secs(5)), "{time:?} with {term:?}");
        for cable in [SOUND, Cable { echoes: false, ..SOUND }] {
            assert_eq!(suspicion_while_moving(cable, term), None, "{term:?}");
        }
    }
}

#[test]
fn a_term_begins_with_an_echo_request_only_after_a_short_one() {
    for (ticks, is_expected) in [(0, true), (2, false)] {
        let mut bench = owner(&[]);
        let mut begin = |ticks| {
            let state = bench.app.export();
            bench.app.disowned();
            bench.pass(20 * TICK);
            bench.app.import(&state).unwrap();
            let commands = bench.call(|app, cx, out| app.advance(cx, out));
            failure(&mut bench, SOUND, ticks);
            commands.iter().any(|it| matches!(it, Command::Send(Message::PacketOut(_))))
        };
        assert_eq!([begin(ticks), begin(0)], [false, is_expected]);
    }
}

#[test]
fn the_hosts_of_a_segment_do_not_hide_its_failure() {
    let mut bench = owner(&[]);
    bench.topology = Topology::with_segments([], [incoming(), incoming().reversed()])
        .with_spares([(Dpid(2), [].into())].into());
    assert_eq!(suspicion(&mut bench, SOUND, 50), None);
    assert!(suspicion(&mut bench, Cable { echoes: false, ..SOUND }, 22).is_some());
}

#[test]
fn a_flood_that_returns_to_a_failed_segment_is_not_flooded_again() {
    let mut bench = Bench::settled();
    let failed = [link(2, 7, SELF, 1)].into();
    bench.topology = Topology::with_segments([], []).with_closed([].into(), failed);
    bench.tick();
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4]);
    bench.broadcast(1, 1);
    assert_eq!(bench.dropped(DropReason::Blocked), 1);
    bench.pass(Duration::from_secs(1));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4], "the host may repeat its frame");
}

#[test]
fn a_cable_that_brings_only_echoes_is_suspected_and_does_not_fail() {
    assert!(suspicion(&mut owner(&[]), SOUND, 100).is_some());
    assert_eq!(failure(&mut owner(&[]), SOUND, 300), None);
}

#[test]
fn a_link_ages_only_while_its_switch_answers() {
    let mut bench = owner(&[]);
    assert_eq!(until(AppEvent::LinkLost, &mut bench, Cable { replies: false, ..DEAD }, 600), None);
    assert!(until(AppEvent::LinkLost, &mut bench, Cable { echoes: false, ..SOUND }, 130).is_some());
}

#[test]
fn the_timeout_slows_the_verdict_or_turns_it_off() {
    let verdicts = [5, 0].map(|seconds| {
        let app = Forwarding::new(0).with_link_timeout(Duration::from_secs(seconds));
        suspicion(&mut Bench { app, ..owner(&[]) }, DEAD, 300)
    });
    assert!(matches!(verdicts, [Some(50..=55), None]), "{verdicts:?}");
}

#[test]
fn a_switch_that_confirms_nothing_gets_one_round_of_probes_and_opens_no_port() {
    let mut bench = Bench { setup: owner(&[]).setup, ..Bench::standby(false, Duration::ZERO) };
    assert!(bench.tick().contains(&Command::Send(Message::BarrierRequest)));
    for _ in 0..100 {
        bench.pass(TICK);
        assert_eq!(bench.tick(), []);
    }
    assert!(!bench.app.has_probed());
}

#[test]
fn a_port_that_went_down_during_a_pause_loses_its_link_at_once() {
    let mut bench = owner(&[]);
    bench.tick();
    let status = PortStatus { reason: PortReason::MODIFY, port: port(1, false) };
    bench.ports.update(&status, bench.now);
    let is_loss = |it: &Command| matches!(it, Command::Tell(AppEvent::LinkLost(_)));
    let mut reports = || bench.call(|app, cx, out| app.advance(cx, out)).iter().any(is_loss);
    assert_eq!([reports(), reports()], [true, false]);
}
