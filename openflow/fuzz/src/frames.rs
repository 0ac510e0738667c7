//! Frames of hosts, at a switch that forwards by itself and is their gateway.

use migration::delivery::Checkpoint;
use network::declared::Setup;
use network::{
    App, AppEvent, Context, Directory, Forwarding, Gateway, Key, Keyring, Mode, Out, Policy,
    PolicyChange, PortTable, Secret, Signer, Tag, Topology, Vlans,
};
use openflow::{
    Dpid, MacAddr, Message, PacketIn, Port, PortConfig, PortNo, PortState, Text, Version, ofctl,
};
use seat::apps::replica::{Piece, Replica};
use std::sync::Arc;
use std::time::Duration;

/// Checks that every message can be sent.
struct Switch;

/// Accepts every discovery frame, so that the fuzzer reaches what follows the check.
struct AnySecret;

impl Out for Switch {
    fn send(&mut self, message: &Message) {
        assert!(ofctl::can_say(Version::V1_3, message).is_ok(), "{message:?}");
    }

    fn tell(&mut self, _: AppEvent) {}
}

impl Secret for AnySecret {
    fn tag(&self, _: [&[u8]; 2]) -> Tag {
        Tag::default()
    }

    fn verifies(&self, _: [&[u8]; 2], _: &Tag) -> bool {
        true
    }
}

/// Checks that any frame is answered with messages that can be sent, or dropped.
pub fn frames(input: &[u8]) {
    let gateways =
        ["10.0.0.1/24", "fd00::1/64"].map(|it| Gateway::read(it, 0).expect("it is valid"));
    let change = PolicyChange {
        mode: Some(Mode::Switched),
        gateways: Some(gateways.into()),
        ..PolicyChange::default()
    };
    let policy = Arc::new(Policy::default().after(change));
    let setup = Setup { revision: 1, policy, has_pipeline: true, ..Setup::default() };
    let mut cx = Context {
        dpid: Dpid(1),
        now: Duration::ZERO,
        ports: &PortTable::new([1, 2].map(port), Duration::ZERO),
        probed: false,
        topology: &Topology::default(),
        directory: Some(&Directory::new(0)),
        vlans: Vlans::none(),
        setup: &setup,
        keys: &Keyring::new(Signer(1), Key::new(1, AnySecret)),
    };
    let own = packet_in(PortNo::CONTROLLER.0, input);
    if let Some(checkpoint) = Checkpoint::read(&own) {
        let Message::PacketOut(sent) = checkpoint.packet_out() else { panic!("{checkpoint:?}") };
        assert_eq!(Checkpoint::read(&PacketIn { data: sent.data, ..own }), Some(checkpoint));
    }
    if let Some(piece) = Piece::decode(input) {
        let mut replica = Replica::default();
        replica.take_copy(piece.clone());
        replica.take_offered();
        replica.take_entry(piece);
    }
    let mut app = Forwarding::new(0);
    app.owned(&cx, &mut Switch);
    // The same frame at a second port is a host that has moved, or a loop.
    for in_port in [1, 2] {
        cx.now += Duration::from_secs(1);
        app.tick(&cx, &mut Switch);
        app.advance(&cx, &mut Switch);
        app.packet_in(&cx, &packet_in(in_port, input), &mut Switch);
    }
}

fn port(number: u8) -> Port {
    Port {
        port_no: PortNo(number.into()),
        hw_addr: MacAddr([2, 0xff, 0, 0, 0, number]),
        name: Text::default(),
        config: PortConfig::empty(),
        state: PortState::LIVE,
        properties: Vec::new(),
    }
}

fn packet_in(in_port: u32, frame: &[u8]) -> PacketIn {
    PacketIn::miss(PortNo(in_port), frame.to_vec())
}
