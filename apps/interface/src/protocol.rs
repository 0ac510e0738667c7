//! What a node and an application tell each other. `app.proto` has the same for other processes.
//!
//! The node asks ahead: it sends many events before the first reply has taken effect. If one does not take effect, the node sends the
//! state again, and asks the rest again under new numbers.

pub use crate::actions::tag_of;
use crate::{
    Change, Item, Packet, Port, Question, Removal, Request, Route, Shared, State, Verdict,
};
use bytes::Bytes;
use openflow::{Action, Dpid, FlowMod, GroupMod, MacAddr, MeterMod, PortConfig, PortMod, PortNo};
use std::sync::Arc;

/// From the node to the application.
#[derive(Clone, Debug)]
pub enum Input {
    /// The next events of this switch start from this state.
    Load {
        /// The switch.
        dpid: Dpid,
        /// Its state.
        state: State,
        /// Its ports.
        ports: Vec<Port>,
    },
    /// An event, which needs one [`Reply`].
    Event {
        /// The switch.
        dpid: Dpid,
        /// The number that the reply repeats.
        number: u64,
        /// The time of day, in milliseconds since 1970.
        unix_ms: u64,
        /// What has happened.
        event: Event,
    },
    /// The next event was open when an instance ended, so the node passes it on alone. The application never gets this.
    Alone,
    /// The switch is another node's.
    Lost(Dpid),
    /// What all switches share has changed.
    Shared(Arc<Shared>),
    /// The next event sees these keys of the cluster's state as they were before its own write. That has committed, and a crash
    /// has kept the rest of the event from taking effect.
    Rewind(Vec<(String, Option<Item>)>),
    /// More of the state that [`Self::Load`] has begun. It comes only with [`Options::takes_updates`](crate::Options::takes_updates).
    Update {
        /// The switch.
        dpid: Dpid,
        /// The number that an empty reply repeats; 0 if none is wanted.
        number: u64,
        /// The version of the state.
        version: u32,
        /// Its changes, in order.
        changes: Vec<Change>,
        /// Further ports.
        ports: Vec<Port>,
    },
}

/// What has happened at a switch. Each has a handler in [`Application`](crate::Application).
#[derive(Clone, Debug, Eq, PartialEq)]
#[allow(missing_docs, reason = "the handlers are documented")]
pub enum Event {
    Gained,
    Packet(OwnedPacket),
    Port(Port),
    FlowRemoved(String),
    Error(String),
    Tick,
    Changed,
    Removed(Box<Removal>),
    Timer(String),
    Result {
        name: String,
        json: String,
    },
    /// Its reply has only a [`Command::Respond`], and may come after those of later events.
    Work {
        name: String,
        json: String,
    },
    Request(Box<Request>),
}

/// A [`Packet`] on its way to an application.
#[derive(Clone, Debug, Eq, PartialEq)]
#[allow(missing_docs, reason = "the fields of `Packet` are documented")]
pub struct OwnedPacket {
    pub in_port: PortNo,
    pub metadata: u64,
    pub table: u8,
    pub cookie: u64,
    pub vlan: u16,
    pub route: Route,
    pub data: Bytes,
}

impl OwnedPacket {
    /// Returns a packet without metadata, whose receiver is unknown.
    pub fn new(in_port: PortNo, data: impl Into<Bytes>) -> Self {
        let data = data.into();
        let vlan = tag_of(&data).unwrap_or(0);
        Self { in_port, metadata: 0, table: 0, cookie: 0, vlan, route: Route::Unknown, data }
    }

    /// Returns it as a handler sees it.
    pub fn view(&self) -> Packet<'_> {
        let Self { in_port, metadata, table, cookie, vlan, route, ref data } = *self;
        Packet { in_port, metadata, table, cookie, vlan, route, data }
    }
}

/// All that an application wants for one event.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reply {
    /// The event's number.
    pub number: u64,
    /// What becomes of the packet.
    pub verdict: Verdict,
    /// Commands, in order.
    pub commands: Vec<Command>,
    /// Changes of the switch's state.
    pub changes: Vec<Change>,
    /// Why nothing is to take effect. `changes` then has those that the application's own copy still holds.
    pub error: Option<String>,
}

/// An effect of an event.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Adds, changes or deletes flows of this application.
    Flow(Box<FlowMod>),
    /// Sends a packet.
    Send {
        /// What to do with it.
        actions: Vec<Action>,
        /// The packet; none for that of the event, which then counts as received on its port.
        data: Option<Bytes>,
    },
    /// Asks for a tick in a tenth of a second.
    TickSoon,
    /// Writes the cluster's state, if the key still has this revision. Otherwise nothing of the event takes effect, and it comes again.
    Set {
        /// The key.
        key: String,
        /// Its value; none to delete it.
        value: Option<String>,
        /// The revision that the application has read; 0 if there was no such key.
        expects: u64,
    },
    /// Declares a flow at any switch, as `baton flow add` does.
    Declare {
        /// The switch.
        dpid: Dpid,
        /// The flow's name among those of this application.
        name: String,
        /// The flow; none to take it back.
        flow: Option<Box<FlowMod>>,
    },
    /// Sends the packet of the event on, with actions that can be read only beside it.
    Forward(String),
    /// Adds, replaces or deletes a group.
    Group(Box<GroupMod>),
    /// Adds, replaces or deletes a meter.
    Meter(Box<MeterMod>),
    /// Has another switch carry out a command. The later commands of the event wait for that.
    At(Dpid, Box<Command>),
    /// Sets or cancels a timer.
    Timer {
        /// Its name.
        name: String,
        /// The time until it is due; none to cancel it.
        after_ms: Option<u64>,
        /// Whether it repeats. One that does so at this interval already stays as it is.
        repeats: bool,
    },
    /// Asks the switch; the result has this name.
    Ask(String, Question),
    /// Begins background work.
    Work {
        /// The name of the work and of its result.
        name: String,
        /// Its argument.
        json: String,
    },
    /// Answers a request, or ends background work.
    Respond {
        /// The HTTP status for a request.
        status: u16,
        /// The body, or the result.
        json: String,
    },
    /// Changes a port. The switch's owner fills in its address.
    Port(Box<PortMod>),
    /// Asks the cluster to move the switch.
    Move {
        /// The number of the node.
        to: u64,
    },
}

impl Command {
    /// Reads a flow as `ovs-ofctl` does. It is one to add, unless the text starts with `delete` or `modify`.
    pub fn read_flow(
        text: &str,
        ports: &dyn openflow::ofctl::Ports,
    ) -> Result<Box<FlowMod>, String> {
        let flow = network::declared::parse_flow(text, ports);
        flow.map(Box::new).map_err(|error| format!("the flow {text:?}: {error}"))
    }

    /// Reads the actions of a packet-out, such as `output:2` or `flood`.
    pub fn read_actions(
        text: &str,
        frame: &[u8],
        ports: &dyn openflow::ofctl::Ports,
    ) -> Result<Vec<Action>, String> {
        crate::actions::read(text, frame, ports)
    }

    /// Reads a group as `ovs-ofctl` does.
    pub fn read_group(text: &str, ports: &dyn openflow::ofctl::Ports) -> Result<Self, String> {
        let group = openflow::ofctl::parse_group(text, ports);
        group
            .map(|it| Self::Group(Box::new(it)))
            .map_err(|error| format!("the group {text:?}: {error}"))
    }

    /// Reads a change of a port as `ovs-ofctl mod-port` does, such as `down` or `no-forward`.
    pub fn read_port(port_no: PortNo, action: &str) -> Result<Self, String> {
        let lower = action.trim().to_ascii_lowercase();
        let negated = lower.strip_prefix("no").map(|it| it.trim_start_matches('-'));
        let (mask, is_set) = match negated.unwrap_or(&lower) {
            "up" => (PortConfig::PORT_DOWN, false),
            "down" => (PortConfig::PORT_DOWN, true),
            "receive" => (PortConfig::NO_RECV, false),
            "forward" => (PortConfig::NO_FWD, false),
            "packet-in" => (PortConfig::NO_PACKET_IN, false),
            _ => {
                return Err(format!(
                    "{action:?}: expected up, down, receive, forward or packet-in, perhaps after no-"
                ));
            }
        };
        let config = if is_set == negated.is_none() { mask } else { PortConfig::empty() };
        Ok(Self::Port(Box::new(PortMod {
            port_no,
            hw_addr: MacAddr::default(),
            config,
            mask,
            properties: Vec::new(),
        })))
    }

    /// Reads a meter as `ovs-ofctl` does.
    pub fn read_meter(text: &str) -> Result<Self, String> {
        let meter = openflow::ofctl::parse_meter(text);
        meter
            .map(|it| Self::Meter(Box::new(it)))
            .map_err(|error| format!("the meter {text:?}: {error}"))
    }
}
