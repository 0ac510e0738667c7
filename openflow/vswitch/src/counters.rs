//! What the switch has counted at its ports.

use super::{Output, Switch};
use openflow::{PortNo, PortStats};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// Packets and bytes by port.
///
/// All counters are equal: they say nothing about what a switch does next, and a model checker may take switches for one
/// that differ in nothing else.
#[derive(Clone, Debug, Default)]
pub(super) struct Counters(BTreeMap<PortNo, Counted>);

#[derive(Clone, Copy, Debug, Default)]
struct Counted {
    received: Traffic,
    sent: Traffic,
}

#[derive(Clone, Copy, Debug, Default)]
struct Traffic {
    packets: u64,
    bytes: u64,
}

impl PartialEq for Counters {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Counters {}

impl Hash for Counters {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Traffic {
    fn count(&mut self, length: usize) {
        self.packets += 1;
        self.bytes += length as u64;
    }
}

impl Counters {
    pub(super) fn received(&mut self, port: PortNo, length: usize) {
        self.0.entry(port).or_default().received.count(length);
    }

    /// Counts the packets that leave by ports.
    pub(super) fn sent(&mut self, done: &[Output]) {
        for output in done {
            if let Output::Emit { port, data } = output {
                self.0.entry(*port).or_default().sent.count(data.len());
            }
        }
    }
}

/// Returns the counters of one port, or of all. Nothing is ever dropped at a port, and how long it has been there is not kept.
pub(super) fn port_stats(switch: &Switch, asked: PortNo) -> Vec<PortStats> {
    let ports = switch.ports.keys().filter(|port| [PortNo::ANY, **port].contains(&asked));
    let stats = |&port_no: &PortNo| {
        let Counted { received, sent } =
            switch.counters.0.get(&port_no).copied().unwrap_or_default();
        PortStats {
            port_no,
            duration_sec: u32::MAX,
            duration_nsec: u32::MAX,
            rx_packets: received.packets,
            tx_packets: sent.packets,
            rx_bytes: received.bytes,
            tx_bytes: sent.bytes,
            rx_dropped: 0,
            tx_dropped: 0,
            rx_errors: 0,
            tx_errors: 0,
            properties: vec![],
        }
    };
    ports.map(stats).collect()
}
