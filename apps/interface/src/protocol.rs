//! What a node and an application tell each other. `app.proto` has the same for other processes.
//!
//! The node asks ahead: it sends many events before the first reply has taken effect. If one does not take effect, the node sends the
//! state again, and asks the rest again under new numbers.

use crate::{Change, Packet, Port, Route, Shared, State, Verdict};
use bytes::Bytes;
use openflow::{Action, Dpid, FlowMod, PortNo};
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
    /// The switch is another node's.
    Lost(Dpid),
    /// What all switches share has changed.
    Shared(Arc<Shared>),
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
}

/// A [`Packet`] on its way to an application.
#[derive(Clone, Debug, Eq, PartialEq)]
#[allow(missing_docs, reason = "the fields of `Packet` are documented")]
pub struct OwnedPacket {
    pub in_port: PortNo,
    pub metadata: u64,
    pub route: Route,
    pub data: Bytes,
}

impl OwnedPacket {
    /// Returns a packet without metadata, whose receiver is unknown.
    pub fn new(in_port: PortNo, data: impl Into<Bytes>) -> Self {
        Self { in_port, metadata: 0, route: Route::Unknown, data: data.into() }
    }

    /// Returns it as a handler sees it.
    pub fn view(&self) -> Packet<'_> {
        let Self { in_port, metadata, route, ref data } = *self;
        Packet { in_port, metadata, route, data }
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
    /// Writes the cluster's state, if the key still has this revision.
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
}

impl Command {
    /// Reads a flow as `ovs-ofctl` does. It is one to add, unless the text starts with `delete` or `modify`.
    pub fn read_flow(
        text: &str,
        ports: &dyn openflow::ofctl::Ports,
    ) -> Result<Box<FlowMod>, String> {
        let flow = openflow::ofctl::parse_flow(text, ports);
        flow.map(Box::new).map_err(|error| format!("the flow {text:?}: {error}"))
    }

    /// Reads the actions of a packet-out, such as `output:2` or `flood`.
    pub fn read_actions(
        text: &str,
        ports: &dyn openflow::ofctl::Ports,
    ) -> Result<Vec<Action>, String> {
        if let Some(Ok(port)) = text.strip_prefix("output:").map(str::parse) {
            return Ok(vec![Action::output(PortNo(port))]);
        }
        let flow = openflow::ofctl::parse_flow(&format!("actions={text}"), ports);
        match &flow.map_err(|error| format!("the actions {text:?}: {error}"))?.instructions[..] {
            [] => Ok(Vec::new()),
            [openflow::Instruction::ApplyActions(actions)] => Ok(actions.to_vec()),
            _ => Err(format!("the actions {text:?}: a packet-out takes no instructions")),
        }
    }
}
