//! The names of a switch's ports.

use openflow::ofctl::Ports;
use openflow::{Port, PortNo, PortReason, PortStatus};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Port numbers by name.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub struct PortNames(BTreeMap<String, PortNo>);

/// Names that are kept for one switch: more than Open vSwitch can have ports.
const MAX_PORTS: usize = 1 << 16;

impl PortNames {
    /// Returns the port with a number or a name.
    pub fn find(&self, text: &str) -> Option<PortNo> {
        let is_local = text.eq_ignore_ascii_case("local");
        text.parse()
            .ok()
            .map(PortNo)
            .or_else(|| self.number(text))
            .or(is_local.then_some(PortNo::LOCAL))
    }

    /// Returns the names of these ports.
    pub fn of<'p>(ports: impl IntoIterator<Item = &'p Port>) -> Self {
        ports.into_iter().map(|port| (port.name.to_string(), port.port_no)).collect()
    }

    /// Returns whether a report of the switch changes a name or a number.
    pub fn is_changed_by(&self, status: &PortStatus) -> bool {
        let is_known = self.number(&status.port.name.to_string()) == Some(status.port.port_no);
        is_known == (status.reason == PortReason::DELETE)
    }

    /// Applies a report of the switch.
    pub fn update(&mut self, status: &PortStatus) {
        let Port { port_no, name, .. } = &status.port;
        self.0.retain(|_, known| known != port_no);
        if status.reason != PortReason::DELETE && self.0.len() < MAX_PORTS {
            self.0.insert(name.to_string(), *port_no);
        }
    }

    /// Returns the name of a port.
    pub fn name_of(&self, port: PortNo) -> Option<&str> {
        self.0.iter().find(|(_, known)| **known == port).map(|(name, _)| name.as_str())
    }

    /// Returns all names, sorted.
    pub fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn insert(&mut self, name: String, port: PortNo) {
        self.0.insert(name, port);
    }
}

impl FromIterator<(String, PortNo)> for PortNames {
    fn from_iter<I: IntoIterator<Item = (String, PortNo)>>(ports: I) -> Self {
        Self(ports.into_iter().take(MAX_PORTS).collect())
    }
}

impl Ports for PortNames {
    fn number(&self, name: &str) -> Option<PortNo> {
        self.0.get(name).copied()
    }

    fn name(&self, port: PortNo) -> Option<Cow<'_, str>> {
        self.0.iter().find(|(_, known)| **known == port).map(|(name, _)| name.as_str().into())
    }
}
