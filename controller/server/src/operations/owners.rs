//! Names the owner of a flow for operators.

use super::Operations;
use migration::seat::Marker;
use openflow::FlowStats;
use std::collections::BTreeMap;
use tables::{Owner, cookie};

/// The applications of this node's chain, by cookie.
#[derive(Debug)]
pub(super) struct Owners(BTreeMap<u64, String>);

/// The owner of the flows that `flow adopt` and `flow remove` may take.
pub(super) const FOREIGN: &str = "foreign";

impl Operations {
    pub(super) fn owners(&self) -> Owners {
        Owners::of(self.node.registry.apps.names())
    }
}

impl Owners {
    fn of<'a>(applications: impl Iterator<Item = &'a str>) -> Self {
        Self(applications.map(|name| (cookie::of_app(name), name.to_owned())).collect())
    }

    /// Returns who keeps a flow. Nobody keeps those of an application that has left the chain.
    pub(super) fn whose(&self, flow: &FlowStats) -> &'static str {
        match Owner::of(flow.cookie) {
            // Its cookie is random.
            _ if Marker::is_flow(&flow.fields, flow.hard_timeout) => "baton",
            Owner::Forwarding | Owner::Meter | Owner::Pipeline(_) | Owner::Cursor => "baton",
            Owner::Declared => "declared",
            Owner::Application if self.application(flow).is_some() => "application",
            Owner::Application | Owner::Foreign => FOREIGN,
        }
    }

    /// Returns the name of the application in the chain that has added a flow.
    pub(super) fn application(&self, flow: &FlowStats) -> Option<&str> {
        self.0.get(&flow.cookie).map(String::as_str)
    }
}
