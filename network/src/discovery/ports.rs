//! A switch's ports, with their uptime and configuration.
//!
//! `OFPP_LOCAL`, the bridge's own port, is a port like any other: hosts reach the switch's address through it.

use openflow::{Port, PortConfig, PortNo, PortReason, PortState, PortStatus};
use std::collections::BTreeMap;
use std::time::Duration;

/// The ports of one switch, as reported to its session.
#[derive(Clone, Debug, Default)]
pub struct PortTable {
    since: Duration,
    ports: BTreeMap<PortNo, PortEntry>,
}

/// One port.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PortEntry {
    /// The port as the switch last described it.
    pub port: Port,
    /// Since when the session has seen it up; `None` while it is down, or blocked by the switch's own spanning tree.
    pub up_since: Option<Duration>,
}

/// Ports on which a switch does less than send and receive everything (OpenFlow 1.3.5 §7.2.1).
const RESTRICTED: PortConfig = PortConfig::NO_RECV
    .union(PortConfig::NO_FWD)
    .union(PortConfig::NO_FLOOD)
    .union(PortConfig::NO_PACKET_IN);

impl PortEntry {
    /// Returns whether frames sent to the port leave by it (`OFPPC_NO_FWD`).
    pub(crate) fn sends(&self) -> bool {
        !self.port.config.contains(PortConfig::NO_FWD)
    }

    /// Returns whether frames that come in by the port count (`OFPPC_NO_RECV`).
    pub(crate) fn receives(&self) -> bool {
        !self.port.config.contains(PortConfig::NO_RECV)
    }

    /// Returns whether the port takes part in floods (`OFPPC_NO_FLOOD`).
    pub(crate) fn floods(&self) -> bool {
        self.sends() && !self.port.config.contains(PortConfig::NO_FLOOD)
    }

    /// Returns whether the port may connect two switches: that takes floods in both directions.
    pub(crate) fn may_link(&self) -> bool {
        !self.port.config.intersects(RESTRICTED)
    }
}

/// Returns whether a port carries frames. In OpenFlow 1.0 two bits name four states, and one of them is set in both states
/// that do not forward.
fn carries_frames(port: &Port) -> bool {
    port.is_up() && !port.state.intersects(PortState::BLOCKED.union(PortState::STP_LEARN))
}

impl PortTable {
    /// Returns the ports that a switch has at the start of a session.
    pub fn new(ports: impl IntoIterator<Item = Port>, now: Duration) -> Self {
        let mut table = Self { since: now, ports: BTreeMap::new() };
        for port in ports {
            table.insert(port, now);
        }
        table
    }

    /// Applies `OFPT_PORT_STATUS`.
    pub fn update(&mut self, status: &PortStatus, now: Duration) {
        if status.reason == PortReason::DELETE {
            self.ports.remove(&status.port.port_no);
        } else {
            self.insert(status.port.clone(), now);
        }
    }

    fn insert(&mut self, port: Port, now: Duration) {
        let before = self.ports.get(&port.port_no).and_then(|entry| entry.up_since);
        let up_since = carries_frames(&port).then_some(before.unwrap_or(now));
        self.ports.insert(port.port_no, PortEntry { port, up_since });
    }

    /// Returns when the session began.
    pub(crate) fn since(&self) -> Duration {
        self.since
    }

    /// Returns how many ports there are, reserved ones included.
    pub fn len(&self) -> usize {
        self.ports.len()
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.ports.is_empty()
    }

    /// Returns a port by its number.
    #[inline]
    pub fn get(&self, port_no: PortNo) -> Option<&PortEntry> {
        self.ports.get(&port_no)
    }

    /// Returns every port, by number.
    pub fn iter(&self) -> impl Iterator<Item = &PortEntry> {
        self.ports.values()
    }

    /// Returns ports that are up and real, by number, and since when they have been up.
    pub(crate) fn up(&self) -> impl Iterator<Item = (&PortEntry, Duration)> {
        let real = self.iter().filter(|entry| is_real(entry.port.port_no));
        real.filter_map(|entry| Some((entry, entry.up_since?)))
    }

    /// Returns a real port that is up, and since when it has been.
    #[inline]
    pub(crate) fn find_up(&self, port_no: PortNo) -> Option<(&PortEntry, Duration)> {
        let entry = self.get(port_no).filter(|_| is_real(port_no))?;
        Some((entry, entry.up_since?))
    }

    /// Returns since when a real port has been up, if it is.
    pub fn up_since(&self, port_no: PortNo) -> Option<Duration> {
        self.find_up(port_no).map(|(_, up_since)| up_since)
    }
}

/// Returns whether frames can come in by a port of this number; the other reserved ones only name what to do.
fn is_real(port_no: PortNo) -> bool {
    port_no.is_ordinary() || port_no == PortNo::LOCAL
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::port;

    #[test]
    fn a_port_is_up_since_it_last_came_up() {
        let at = Duration::from_secs;
        let mut table = PortTable::new([port(1, true), port(2, false)], at(1));
        let mut update = |port, reason, now| {
            table.update(&PortStatus { reason, port }, at(now));
            (table.up_since(PortNo(1)), table.len())
        };
        assert_eq!(
            update(port(1, true), PortReason::MODIFY, 2),
            (Some(at(1)), 2),
            "up all the time"
        );
        assert_eq!(update(port(1, false), PortReason::MODIFY, 3), (None, 2));
        assert_eq!(update(port(1, true), PortReason::MODIFY, 4), (Some(at(4)), 2));
        assert_eq!(update(port(1, true), PortReason::DELETE, 5), (None, 1));
        assert_eq!(update(port(1, true), PortReason::ADD, 6), (Some(at(6)), 2));
    }

    #[test]
    fn of_the_reserved_ports_only_the_bridge_s_own_is_one() {
        let reserved = [PortNo::LOCAL, PortNo::CONTROLLER, PortNo::FLOOD, PortNo(0)];
        let table = PortTable::new(reserved.map(|number| port(number.0, true)), Duration::ZERO);
        let up: Vec<_> = table.up().map(|(entry, _)| entry.port.port_no).collect();
        assert_eq!(up, [PortNo::LOCAL]);
        assert_eq!(table.up_since(PortNo::CONTROLLER), None);
    }

    #[test]
    fn a_port_that_the_switch_itself_blocks_is_down_and_up_anew_afterwards() {
        let in_state = |state| PortStatus {
            reason: PortReason::MODIFY,
            port: Port { state, ..port(1, true) },
        };
        let at = Duration::from_secs;
        for blocked in [PortState::BLOCKED, PortState::STP_BLOCK, PortState::STP_LEARN] {
            let mut table = PortTable::new([port(1, true)], at(1));
            table.update(&in_state(blocked), at(2));
            assert_eq!(table.up_since(PortNo(1)), None, "{blocked:?}");
            table.update(&in_state(PortState::STP_FORWARD), at(3));
            assert_eq!(table.up_since(PortNo(1)), Some(at(3)), "{blocked:?}");
        }
    }
}
