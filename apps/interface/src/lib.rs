//! Write an application as if for one controller. Baton runs a copy beside each node, and moves its state with each switch.
//!
//! ```
//! use baton_app::{Application, Outcome, Packet, Switch, Verdict, kit::Network};
//!
//! struct Counter;
//!
//! impl Application for Counter {
//!     fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
//!         switch.flow("priority=1,actions=controller")
//!     }
//!
//!     fn packet(&mut self, switch: &mut Switch<'_>, _: &Packet) -> Outcome<Verdict> {
//!         let count: u64 = switch.get("count")?.unwrap_or_default();
//!         switch.set("count", &(count + 1))?;
//!         Ok(Verdict::Pass)
//!     }
//! }
//!
//! let mut network = Network::new(|| Counter)?;
//! network.packet(1, &[0; 60])?;
//! network.kill_owner()?;
//! network.packet(2, &[0; 60])?;
//! assert_eq!(network.get::<u64>("count"), Some(2));
//! # Ok::<(), baton_app::Error>(())
//! ```
//!
//! A handler is a transaction: its commands and its changes of state take effect together, or not at all. Keep whatever must last in
//! the [`Switch`], because the next event may go to another node. [`protocol`] and [`Runner`] are the node's side of this.
//!
//! A [`service`] plans the flows of the whole network from a section of the `apply` file. [`Forwarding`] is the application that ends
//! every chain.

mod actions;
mod forwarding;
pub mod kit;
pub mod limits;
pub mod protocol;
mod question;
mod runner;
pub mod service;
mod state;
mod switch;
mod view;

pub use forwarding::Forwarding;
pub use network::{Egress, Route};
pub use openflow;
pub use question::Question;
pub use runner::Runner;
pub use serde_json::Value;
pub use state::{Change, State};
pub use switch::{Remote, Switch};
pub use view::{Host, Item, Link, Packet, Port, Removal, Request, Shared};

/// The key of the cluster's state that holds an application's section of the `apply` file.
pub const SECTION: &str = "config";

/// The datapath id in the events of the [copy for the cluster](Application::cluster_copy).
pub const CLUSTER: openflow::Dpid = openflow::Dpid(u64::MAX);

/// Work that runs beside the handlers.
pub type Work = Box<dyn FnOnce() -> Outcome<Value> + Send>;
/// Why a handler has failed. Any error converts to it.
pub type Error = Box<dyn std::error::Error + Send + Sync>;
/// The result of a handler. After an error or a panic nothing of the event takes effect, and its packet is dropped.
pub type Outcome<T = ()> = Result<T, Error>;

/// What becomes of a packet.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Verdict {
    /// The next application gets it, and after the last one Baton's forwarding.
    Pass,
    /// Nobody else gets it.
    #[default]
    Consume,
    /// Nobody else gets it. Baton learns its sender, and sends it on in this way.
    Deliver(Egress),
}

/// What a node must know of an application.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Manifest {
    /// The version of the state that it writes.
    pub version: u32,
    /// The oldest version that [`Application::upgrade`] converts. A node takes no switch whose state is older, or newer than `version`.
    pub oldest: u32,
    /// Whether it wants [`Application::tick`].
    pub wants_ticks: bool,
    /// Whether it wants to see links and hosts.
    pub wants_network: bool,
}

/// What an application needs of its node besides the [`Manifest`].
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Options {
    /// Whether the packets that applications' flows send are dropped while it is down. An application that only observes clears this.
    pub guards: bool,
    /// The beginnings of the keys that the log keeps too. An event that changes one waits for the log.
    pub durable: Vec<String>,
    /// Whether it has a [copy for the cluster](Application::cluster_copy). The node finds that out by itself.
    pub has_cluster_copy: bool,
    /// Whether it takes a large state in pieces. The node finds that out by itself.
    pub takes_updates: bool,
}

impl Options {
    /// Returns whether the log keeps this key.
    pub fn is_durable(&self, key: &str) -> bool {
        self.durable.iter().any(|start| key.starts_with(start))
    }
}

/// The handlers of an application. One value serves all switches of its node, on a thread of its own.
#[allow(unused_variables, reason = "the names document the parameters")]
pub trait Application: Send {
    /// Returns what the node must know.
    fn manifest(&self) -> Manifest {
        Manifest::default()
    }

    /// Changes the default options.
    fn options(&self, options: &mut Options) {}

    /// Returns handlers that run at one node for the whole cluster. Their [`Switch`] is [`CLUSTER`]: it has no ports and takes no flows,
    /// all of its state is durable, and its timers and questions end when it fails over.
    fn cluster_copy(&self) -> Option<Box<dyn Application>> {
        None
    }

    /// Converts state of an older version, just before [`Self::gained`].
    fn upgrade(&mut self, switch: &mut Switch<'_>, from: u32) -> Outcome {
        Ok(())
    }

    /// This copy serves the switch from now on. The switch may have lost its flows.
    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        Ok(())
    }

    /// Another node serves the switch from now on.
    fn lost(&mut self, dpid: openflow::Dpid) {}

    /// The switch has sent a packet.
    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        Ok(Verdict::Pass)
    }

    /// A port has come, gone or changed.
    fn port(&mut self, switch: &mut Switch<'_>, port: &Port) -> Outcome {
        Ok(())
    }

    /// A flow of this application with `send_flow_rem` is gone. `fields` is its match, as `ovs-ofctl` writes it.
    fn flow_removed(&mut self, switch: &mut Switch<'_>, fields: &str) -> Outcome {
        Ok(())
    }

    /// The same, with the reason and the counters.
    fn removed(&mut self, switch: &mut Switch<'_>, flow: &Removal) -> Outcome {
        self.flow_removed(switch, &flow.fields)
    }

    /// A timer of [`Switch::after`] or [`Switch::every`] is due.
    fn timer(&mut self, switch: &mut Switch<'_>, name: &str) -> Outcome {
        Ok(())
    }

    /// The result of [`Switch::ask`] or [`Switch::background`] has come.
    fn result(&mut self, switch: &mut Switch<'_>, name: &str, value: Value) -> Outcome {
        Ok(())
    }

    /// Returns the work for [`Switch::background`]. After a move or a crash it may run again.
    fn work(&mut self, name: &str, argument: Value) -> Outcome<Work> {
        Err(format!("the application has no background work {name:?}").into())
    }

    /// Somebody calls the endpoint of the copy for the cluster. Returns the HTTP status and the body.
    fn request(&mut self, cluster: &mut Switch<'_>, request: &Request) -> Outcome<(u16, Value)> {
        Ok((404, Value::Null))
    }

    /// A switch has refused a command of this application or is away, or background work has failed. The node logs that too.
    fn error(&mut self, switch: &mut Switch<'_>, why: &str) -> Outcome {
        Ok(())
    }

    /// About a second has passed, or a tenth after [`Switch::tick_soon`].
    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        Ok(())
    }

    /// Something in [`Switch::shared`] has changed.
    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        Ok(())
    }
}
