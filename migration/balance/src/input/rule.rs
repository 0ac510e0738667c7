//! What must hold for the place of switches.

use crate::{Input, LOAD_OF_ONE, NodeId};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Something that must hold. Its text is what an operator reads.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Rule {
    /// A switch belongs to one node.
    Pin {
        /// The switch.
        dpid: Dpid,
        /// Its node.
        node: NodeId,
    },
    /// A node carries no more than this.
    Capacity {
        /// The node.
        node: NodeId,
        /// Sum of the loads of its switches, at most.
        load: u64,
    },
    /// Switches stay in some regions.
    Region {
        /// The switches.
        switches: BTreeSet<Dpid>,
        /// Where their nodes stand.
        regions: BTreeSet<String>,
    },
    /// Switches have the same node.
    Together {
        /// The switches.
        switches: BTreeSet<Dpid>,
    },
    /// No two of these switches have the same node.
    Apart {
        /// The switches.
        switches: BTreeSet<Dpid>,
    },
    /// A tenant's switches are spread over nodes.
    Spread {
        /// The tenant.
        tenant: String,
        /// How many of them one node has, at most.
        most: usize,
    },
    /// A node owns no more than so many switches.
    Room {
        /// The node.
        node: NodeId,
        /// How many.
        most: usize,
    },
}

/// What an operator has said about the place of switches.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Constraints {
    /// Where nodes stand.
    pub regions: BTreeMap<NodeId, String>,
    /// What must hold.
    pub rules: Vec<Rule>,
}

impl Rule {
    /// Returns all rules of an input, its nodes' capacities and its switches' pins included; each once, in a fixed order.
    pub fn all(input: &Input) -> Vec<Self> {
        let pin = |(&dpid, node)| Self::Pin { dpid, node };
        let pins = input.switches.iter().filter_map(|(dpid, it)| Some(pin((dpid, it.pin?))));
        let capacities = input
            .nodes
            .iter()
            .filter_map(|(&node, it)| Some(Self::Capacity { node, load: it.capacity? }));
        let all: BTreeSet<Self> =
            input.rules.iter().cloned().chain(pins).chain(capacities).collect();
        all.into_iter().collect()
    }

    /// Returns the switches that it is about; those of a capacity are all that could be at the node.
    pub(crate) fn switches(&self, input: &Input) -> BTreeSet<Dpid> {
        match self {
            Self::Pin { dpid, .. } => BTreeSet::from([*dpid]),
            Self::Capacity { .. } | Self::Room { .. } => input.switches.keys().copied().collect(),
            Self::Region { switches, .. }
            | Self::Together { switches }
            | Self::Apart { switches } => switches.clone(),
            Self::Spread { tenant, .. } => input.tenant(tenant),
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pin { dpid, node } => write!(f, "switch {dpid} is pinned to node {node}"),
            Self::Capacity { node, load } => write!(
                f,
                "node {node} carries at most {} packet-ins a second",
                *load as f64 / LOAD_OF_ONE as f64
            ),
            Self::Room { node, most } => write!(f, "node {node} owns at most {most} switches"),
            Self::Region { switches, regions } => {
                let regions: Vec<&str> = regions.iter().map(String::as_str).collect();
                write!(f, "{} in region {}", list(switches), regions.join(" or "))
            }
            Self::Together { switches } => write!(f, "{} at the same node", list(switches)),
            Self::Apart { switches } => write!(f, "{} at different nodes", list(switches)),
            Self::Spread { tenant, most } => {
                write!(f, "at most {most} switches of tenant {tenant} at one node")
            }
        }
    }
}

fn list(switches: &BTreeSet<Dpid>) -> String {
    let shown: Vec<String> = switches.iter().take(SHOWN).map(Dpid::to_string).collect();
    match switches.len().saturating_sub(SHOWN) {
        0 => format!("switches {}", shown.join(", ")),
        more => format!("switches {} and {more} more", shown.join(", ")),
    }
}

/// Switches that a text names before it only counts.
const SHOWN: usize = 4;
