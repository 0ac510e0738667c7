//! The switch, the settings, the keys and the commands of the log that all worlds begin with.

use migration::NodeId;
use migration::gate::Limit;
use network::{Key, Keyring, Secret, Signer, Tag};
use openflow::channel::SwitchInfo;
use openflow::{
    Capabilities, Dpid, GenerationId, MacAddr, Port, PortConfig, PortNo, PortState, Role, TableId,
    Text, Version,
};
use seat::Settings;
use state::{Command, Op, Setting};
use std::sync::Arc;

pub(crate) const SWITCH: Dpid = Dpid(1);
pub(crate) const PORTS: u32 = 4;
/// The only run of each node's process.
pub(crate) const BOOT: u64 = 1;

pub(crate) fn switch(version: Version) -> SwitchInfo {
    let port = |number| Port {
        port_no: PortNo(number),
        hw_addr: MacAddr([6, 0, 0, 0, 0, number as u8]),
        name: Text::default(),
        config: PortConfig::empty(),
        state: PortState::LIVE,
        properties: Vec::new(),
    };
    SwitchInfo {
        dpid: SWITCH,
        version,
        auxiliary_id: 0,
        n_tables: 1,
        capabilities: Capabilities::empty(),
        role: Role::Equal,
        generation_id: Some(GenerationId(0)),
        ports: (1..=PORTS).map(port).collect(),
    }
}

/// Returns the settings of a seat that has no meter and no guest.
pub(crate) fn settings(held: Limit) -> Settings {
    Settings { held, table: TableId(0), may_meter: false, has_guest: false }
}

/// Returns a command without an actor or a time.
pub(crate) fn command(op: Op) -> Command {
    Command { actor: String::new(), at_ms: 0, origin: None, op }
}

pub(crate) fn set(setting: Setting) -> Op {
    Op::Set { changes: vec![setting], reason: String::new() }
}

pub(crate) fn register(node: NodeId) -> Op {
    Op::Register { node, boot: BOOT, addresses: Default::default() }
}

/// Tells of a node's session, in which the switch has named this generation.
pub(crate) fn connected(node: NodeId, dpid: Dpid, seen: GenerationId) -> Op {
    Op::Connected { node, boot: BOOT, up: vec![(dpid, seen).into()], down: Vec::new() }
}

struct NoSecret;

impl Secret for NoSecret {
    fn tag(&self, _: [&[u8]; 2]) -> Tag {
        Tag::default()
    }

    fn verifies(&self, _: [&[u8]; 2], _: &Tag) -> bool {
        false
    }
}

/// Returns a keyring that trusts no frame.
pub(crate) fn keyring(signer: Signer) -> Arc<Keyring> {
    Arc::new(Keyring::new(signer, Key::new(0, NoSecret)))
}
