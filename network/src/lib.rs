//! What the network is, and what becomes of its packets: links, the tree that floods follow, hosts, and applications.
//!
//! An application is called for one switch and keeps state of that switch only. Everything here is pure: no socket, no clock, no
//! randomness, no logging. Who owns a switch is not known here.

mod asked;
mod beacon;
mod budget;
pub mod connection;
pub mod declared;
mod directory;
mod ethernet;
mod flows;
mod forwarding;
mod guard;
mod hosts;
mod keyring;
mod link;
mod lldp;
mod loops;
mod neighbours;
mod paths;
mod ports;
mod probes;
mod recent;
mod resolution;
mod shards;
mod spread;
mod state;
mod stats;
#[cfg(test)]
mod tests;
mod theft;
mod topology;
pub mod trace;
mod transit;
mod view;
mod vlans;

pub use budget::Budget;
pub use directory::{
    Directory, HostName, HostRecord, MAX_ADDRESSES, MAX_RECORDS, Merged, Names, NoHost, NoHostName,
    Sighting,
};
pub use flows::miss;
pub use forwarding::Forwarding;
pub use hosts::Station;
pub use keyring::{Key, Keyring, Secret, Signer, Tag};
pub use link::Link;
pub use loops::{Behind, Loop};
pub use ports::{PortTable, Watched};
pub use state::ImportError;
pub use stats::{DropReason, Stats};
pub use theft::Theft;
pub use topology::Topology;
pub use transit::{MAX_PATHS, NoPath, Transit, next_ports, paths_between};
pub use vlans::{MAX_VLAN, NoPort, PortVlans, Vlans};

use openflow::{Dpid, Message, PacketIn, PortStatus};
use std::time::Duration;

/// What an application may know when it is called.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The switch.
    pub dpid: Dpid,
    /// Time since the process started; never goes back.
    pub now: Duration,
    /// The switch's ports.
    pub ports: &'a PortTable,
    /// Whether an owner had probed the ports before this node took the switch over.
    pub probed: bool,
    /// Links between switches, as the cluster knows them.
    pub topology: &'a Topology,
    /// Hosts of the whole network, if nodes tell each other of them.
    pub directory: Option<&'a Directory>,
    /// VLANs by port.
    pub vlans: &'a Vlans,
    /// By what discovery frames are made, and believed.
    pub keys: &'a Keyring,
}

/// Where an application's wishes go: each is carried out at once, in the order in which they come.
pub trait Out {
    /// Sends a message to the switch.
    fn send(&mut self, message: &Message);

    /// Tells the rest of the network.
    fn tell(&mut self, finding: Finding);
}

/// What an application has found out.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Finding {
    /// A discovery frame has crossed this link, of which the cluster does not know.
    LinkSeen(Link),
    /// Nothing has crossed this link for long, or an end of it is down.
    LinkLost(Link),
    /// A beacon has crossed this link, by way of other bridges; the cluster does not know of it.
    PathSeen(Link),
    /// As [`Finding::LinkLost`], for such a link.
    PathLost(Link),
    /// These were behind a port of the switch that went down: they may be anywhere now.
    Unplugged(Vec<Station>),
    /// A host has spoken at a port of the switch: it is new there, or says something new, or was not told of for a while.
    HostSeen(Sighting),
    /// These were at ports of the switch, and have not been heard for long.
    HostsSilent(Vec<Station>),
    /// These addresses are at two places in turns, and no others.
    Thefts(Vec<Theft>),
    /// These ports are blocked for a loop now, and no others.
    Loops(Vec<Loop>),
}

/// An application, for one switch.
pub trait App: Send {
    /// This node is the switch's master, newly or still; the switch may have lost its flows.
    fn owned(&mut self, cx: &Context<'_>, out: &mut dyn Out);

    /// The switch asks about a packet.
    fn packet_in(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out);

    /// A port came, went or changed; `cx.ports` shows it already.
    fn port_status(&mut self, cx: &Context<'_>, status: &PortStatus, out: &mut dyn Out);

    /// These were behind a port of another switch that went down, or have turned up at another place.
    fn unplugged(&mut self, cx: &Context<'_>, stations: &[Station], out: &mut dyn Out);

    /// Some time has passed: called every 100 ms or so while this node is master, and every second while it [is calm](Self::is_calm).
    fn tick(&mut self, cx: &Context<'_>, out: &mut dyn Out);

    /// Returns whether the next tick can wait for a second, unless something happens.
    fn is_calm(&self) -> bool {
        false
    }

    /// Returns what the switch's next owner should know.
    fn export(&self) -> Vec<u8>;

    /// Takes over what the switch's last owner knew.
    fn import(&mut self, bytes: &[u8]) -> Result<(), ImportError>;

    /// Another node answers for the switch now.
    fn disowned(&mut self);

    /// Returns whether the switch's ports have been probed for long enough, so that flooding is safe.
    fn has_probed(&self) -> bool;
}
