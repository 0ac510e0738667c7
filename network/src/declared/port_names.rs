//! The names of a switch's ports.

use openflow::ofctl::Ports;
use openflow::{Port, PortNo, PortReason, PortStatus};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// Port numbers by name. OpenFlow cuts names after 15 bytes, so several ports may have the same.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub struct PortNames(BTreeMap<String, BTreeSet<PortNo>>);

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
        let is_known = self.numbers(&status.port.name.to_string()).contains(&status.port.port_no);
        is_known == (status.reason == PortReason::DELETE)
    }

    /// Applies a report of the switch.
    pub fn update(&mut self, status: &PortStatus) {
        let Port { port_no, name, .. } = &status.port;
        self.0.retain(|_, ports| !(ports.remove(port_no) && ports.is_empty()));
        if status.reason != PortReason::DELETE
            && self.0.values().map(BTreeSet::len).sum::<usize>() < MAX_PORTS
        {
            self.insert(name.to_string(), *port_no);
        }
    }

    /// Returns the name of a port.
    pub fn name_of(&self, port: PortNo) -> Option<&str> {
        self.0.iter().find(|(_, ports)| ports.contains(&port)).map(|(name, _)| name.as_str())
    }

    /// Refuses a name that several ports have.
    pub fn check_unique(&self, name: &str) -> Result<(), String> {
        let ports = Vec::from_iter(self.numbers(name).iter().map(PortNo::to_string));
        if ports.len() < 2 {
            return Ok(());
        }
        Err(format!(
            "{name} is ambiguous: OpenFlow cuts names after 15 bytes, and the ports {} have this one; next: write the port's number",
            ports.join(", ")
        ))
    }

    /// Returns all names, sorted.
    pub fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn insert(&mut self, name: String, port: PortNo) {
        self.0.entry(name).or_default().insert(port);
    }
}

impl FromIterator<(String, PortNo)> for PortNames {
    fn from_iter<I: IntoIterator<Item = (String, PortNo)>>(ports: I) -> Self {
        let mut names = Self::default();
        ports.into_iter().take(MAX_PORTS).for_each(|(name, port)| names.insert(name, port));
        names
    }
}

impl Ports for PortNames {
    fn number(&self, name: &str) -> Option<PortNo> {
        self.0.get(name).filter(|ports| ports.len() == 1)?.first().copied()
    }

    fn numbers(&self, name: &str) -> Vec<PortNo> {
        self.0.get(name).into_iter().flatten().copied().collect()
    }

    fn name(&self, port: PortNo) -> Option<Cow<'_, str>> {
        self.name_of(port).map(Cow::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::{Kind, Spec};
    use crate::rules::{Sets, parse};
    use openflow::{MacAddr, PortConfig, PortState};

    #[test]
    fn a_name_of_two_ports_never_stands_for_one_of_them() {
        const CUT: &str = "patch-to-tenant";
        let status = |reason, number| {
            let port = Port {
                port_no: PortNo(number),
                hw_addr: MacAddr([2; 6]),
                name: CUT.into(),
                config: PortConfig::empty(),
                state: PortState::LIVE,
                properties: Vec::new(),
            };
            PortStatus { reason, port }
        };
        let mut names = PortNames::of([&status(PortReason::ADD, 11).port]);
        assert!(names.is_changed_by(&status(PortReason::ADD, 12)));
        names.update(&status(PortReason::ADD, 12));
        assert!(!names.is_changed_by(&status(PortReason::MODIFY, 11)));
        assert!(names.check_unique(CUT).unwrap_err().contains("the ports 11, 12"));
        let flow = format!("in_port={CUT},actions=drop");
        assert!(Spec::read_with(Kind::Flow, &flow, &names).is_err());
        let rule = parse::selector(&format!("in_port={CUT}"), &Sets::new()).unwrap();
        assert_eq!(rule.ports_at(&names), Some(vec![PortNo(11), PortNo(12)]));

        names.update(&status(PortReason::DELETE, 12));
        assert_eq!((names.number(CUT), names.check_unique(CUT)), (Some(PortNo(11)), Ok(())));
    }
}
