//! Handlers as transactions, seen through the test kit.

#![allow(clippy::unwrap_used)]

use baton_app::kit::Network;
use baton_app::limits::{MAX_CHANGES, MAX_COMMANDS, MAX_STATE};
use baton_app::{Application, Manifest, Outcome, Packet, Switch, Verdict};

/// Counts packets, and then does what the packet's text says.
struct Script(Manifest);

impl Application for Script {
    fn manifest(&self) -> Manifest {
        self.0
    }

    fn upgrade(&mut self, switch: &mut Switch<'_>, from: u32) -> Outcome {
        switch.set("from", &from)
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet) -> Outcome<Verdict> {
        let count = switch.get::<u64>("count")?.unwrap_or_default() + 1;
        switch.set("count", &count)?;
        switch.forward("output:eth2")?;
        match str::from_utf8(packet.data)? {
            "" => {}
            "panic" => panic!("on purpose"),
            "flood" => (0..MAX_COMMANDS).try_for_each(|_| switch.forward("flood"))?,
            "grow" => switch.set(&count.to_string(), &"x".repeat(MAX_CHANGES - 99))?,
            "claim" => switch.compare_and_set("owner", Some(&count))?,
            flow => switch.flow(flow)?,
        }
        Ok(Verdict::Consume)
    }

    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        switch.set("seen", &switch.cluster_get::<u64>("owner")?)
    }
}

fn network() -> Network {
    Network::new(|| Script(Manifest::default())).unwrap()
}

#[test]
fn a_failed_event_leaves_neither_commands_nor_state() {
    let mut network = network();
    for (text, why) in [
        ("panic", "it panicked: on purpose"),
        ("flood", "1001 commands"),
        ("tcp,tp_dts=80,actions=drop", "tp_dst"),
        ("priority=40000,actions=drop", "access rules come first"),
        ("table=240,actions=drop", "table 240"),
    ] {
        let error = network.packet(1, text.as_bytes()).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
    assert_eq!(network.packet(1, b"").unwrap().sent, [("output:2".to_owned(), "".into())]);
    assert_eq!((network.get("count"), network.flows), (Some(1), vec![]));
}

#[test]
fn state_stops_growing_at_its_limit() {
    let mut network = network();
    let fits = (0..).take_while(|_| network.packet(1, b"grow").is_ok()).count();
    assert_eq!(fits, MAX_STATE / MAX_CHANGES);
    network.packet(1, b"").unwrap();
}

#[test]
fn a_new_version_converts_the_state_that_it_reads_and_refuses_other() {
    let mut network = network();
    let version =
        |oldest, version| move || Script(Manifest { version, oldest, ..Manifest::default() });
    network.packet(1, b"").unwrap();
    assert!(network.upgrade(version(1, 2)).is_err());
    network.upgrade(version(0, 1)).unwrap();
    network.move_switch().unwrap();
    assert_eq!((network.get("from"), network.get("count")), (Some(0), Some(1)));
    assert!(network.upgrade(version(0, 0)).is_err(), "there is no way back");
}

#[test]
fn a_write_of_the_cluster_s_state_comes_back_as_a_change() {
    let mut network = network();
    network.packet(1, b"claim").unwrap();
    assert_eq!(network.get("seen"), Some(1));
}
