//! Services: applications that plan the flows of the whole network from their section of the `apply` file.
//!
//! ```
//! use baton_app::Outcome;
//! use baton_app::service::{Network, Plan, Service};
//!
//! /// Closes the TCP ports that its section lists, at every switch.
//! struct Closed;
//!
//! impl Service for Closed {
//!     fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
//!         for port in plan.section::<Vec<u16>>()? {
//!             for &dpid in network.switches.keys() {
//!                 plan.flow(dpid, &format!("tcp,tp_dst={port},actions=drop"))?;
//!             }
//!         }
//!         Ok(())
//!     }
//! }
//!
//! let plan = Plan::of(&Closed, &Network::leaves_and_spines(2, 1, 1), Default::default(), Some("[23]"))?;
//! assert_eq!(plan.objects.len(), 3);
//! # Ok::<(), baton_app::Error>(())
//! ```
//!
//! Such flows come before Baton's forwarding, and nothing else understands them. [Entries](Plan::entry) become a part of the pipeline
//! instead, so they work with rules, gateways, expectations and each other.
//!
//! The leader calls the service whenever its section, its state or the network has changed, and then:
//!
//! 1. declares the entries and objects of each [stage](Plan::then), and waits until the switches have them;
//! 2. writes the changes of state;
//! 3. after a moment, takes back the objects that the plan no longer has.
//!
//! A new leader may repeat any of this, so the same inputs must give the same plan. `baton apply` plans a new section once beforehand,
//! and refuses it if that fails, or has a new [fault](Plan::fails).

mod network;
mod plan;

pub use self::network::{Network, Place, Tree, View};
pub use ::network::declared::Kind;
pub use ::network::pipeline::RELEASE;
pub use ::network::{GATEWAY_MAC, MAX_VLAN, PortVlans, Routing, Station, Vlans, entries, frames};
pub use plan::{Object, Plan};
pub use tables::layout;

use crate::{Application, Outcome};

/// An application that plans for the whole network.
pub trait Service: Send + Sync {
    /// Says what the switches should have. It is also called after the section is taken back, until it has deleted its state.
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome;

    /// Returns a new copy of its handlers, if it needs packets or ticks. They run only while the service is on.
    fn handlers(&self) -> Option<Box<dyn Application>> {
        None
    }
}
/// The key of a service's state in which the leader says how far it is.
pub const STATUS: &str = "status";

/// The value of [`STATUS`].
#[derive(Clone, Debug, Default, serde::Deserialize, Eq, PartialEq, serde::Serialize)]
pub struct Status {
    /// The revision of the section that this is about; 0 once it is taken back.
    pub revision: u64,
    /// Entries, flows and groups of the last plan.
    pub objects: usize,
    /// What the plan [lacks](Plan::lacks).
    pub notes: Vec<String>,
    /// Why the switches do not have the plan.
    pub error: Option<String>,
    /// Those notes that raise an alarm.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
}

/// Returns a number that stands for a text, alike at every node and in every release (64-bit FNV-1a).
pub fn digest(text: &str) -> u64 {
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    });
    // The low bits of FNV depend only on the low bits of each byte.
    hash ^ hash >> 32
}
