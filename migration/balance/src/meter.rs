//! Turns counters of packet-ins into smoothed loads.

use crate::NodeId;
use openflow::Dpid;
use std::collections::BTreeMap;

/// Smoothed packet-ins of all switches, in thousandths per second.
///
/// A burst that is over counts for a while, and one that begins does not count in full at once.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Meter {
    window_ms: u64,
    switches: BTreeMap<Dpid, Reading>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct Reading {
    node: NodeId,
    total: u64,
    at_ms: u64,
    rate: u64,
    /// Time that the rate is from, at most the window.
    seen_ms: u64,
}

impl Meter {
    /// Returns a meter that smooths over this time.
    pub fn new(window_ms: u64) -> Self {
        Self { window_ms, switches: BTreeMap::new() }
    }

    /// Takes in how many packet-ins a switch has sent to its owner since their session began.
    pub fn count(&mut self, dpid: Dpid, node: NodeId, total: u64, now_ms: u64) {
        let first = Reading { node, total, at_ms: now_ms, rate: 0, seen_ms: 0 };
        let last = self.switches.entry(dpid).or_insert(first);
        let elapsed_ms = now_ms.saturating_sub(last.at_ms);
        // Counters of two sessions cannot be compared; the switch goes on as before.
        if last.node == node && total >= last.total && elapsed_ms > 0 {
            last.follow(total - last.total, elapsed_ms);
            last.seen_ms = last.seen_ms.saturating_add(elapsed_ms).min(self.window_ms);
        }
        (last.node, last.total, last.at_ms) = (node, total, now_ms);
    }

    /// Returns the load of a switch; 0 until it has been watched for the whole window, as a plan from a few seconds would be wrong.
    pub fn load(&self, dpid: Dpid) -> u64 {
        let reading = self.switches.get(&dpid).filter(|it| it.seen_ms >= self.window_ms);
        reading.map_or(0, |it| it.rate)
    }

    /// Forgets all other switches.
    pub(crate) fn retain(&mut self, is_known: impl Fn(Dpid) -> bool) {
        self.switches.retain(|&dpid, _| is_known(dpid));
    }
}

impl Reading {
    /// Takes in some more packet-ins. They count by their time, and all before them by at most the window.
    fn follow(&mut self, count: u64, elapsed_ms: u64) {
        let (elapsed, seen) = (u128::from(elapsed_ms), u128::from(self.seen_ms));
        let new = u128::from(count) * 1_000_000;
        let rate = (u128::from(self.rate) * seen + new) / (seen + elapsed);
        self.rate = u64::try_from(rate).unwrap_or(u64::MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SWITCH: Dpid = Dpid(1);

    #[test]
    fn a_burst_counts_little_by_little() {
        let mut meter = Meter::new(9_000);
        let mut load = |total, now_ms| {
            meter.count(SWITCH, NodeId(1), total, now_ms);
            meter.load(SWITCH)
        };
        assert_eq!([load(500, 0), load(1_300, 8_000), load(1_400, 9_000)], [0, 0, 100_000]);
        assert_eq!([load(2_500, 10_000), load(2_600, 11_000)], [200_000, 190_000]);
        assert_eq!(load(2_700, 11_000), 190_000, "no time has passed");
    }

    #[test]
    fn a_new_owner_and_a_new_session_begin_to_count_again() {
        let mut meter = Meter::new(0);
        let mut load = |node, total, now_ms| {
            meter.count(SWITCH, NodeId(node), total, now_ms);
            meter.load(SWITCH)
        };
        load(1, 0, 0);
        assert_eq!([load(1, 10, 1_000), load(2, 99_000, 2_000)], [10_000; 2]);
        assert_eq!([load(2, 5, 3_000), load(2, 25, 4_000)], [10_000, 20_000]);
        meter.retain(|_| false);
        assert_eq!(meter.load(SWITCH), 0);
    }
}
