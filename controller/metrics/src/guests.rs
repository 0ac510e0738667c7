//! The state of the guest's connections, and counts of its messages.

use super::{ByState, Kind};
use guest::{Count, State};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

#[derive(Debug, Default)]
pub struct Guests {
    connections: Family<ByState, Gauge>,
    behind: Gauge<f64, AtomicU64>,
    messages: Family<Kind, Counter>,
}

impl Guests {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let all = Self::default();
        let help = "Switches by how this node's guest serves them";
        registry.register("guest_connections", help, all.connections.clone());
        let help = "Longest time for which the guest has left an echo request unanswered";
        registry.register_with_unit("guest_behind", help, Unit::Seconds, all.behind.clone());
        let help = "Packet-ins for the guest and its writes, by what became of them";
        registry.register("guest_messages", help, all.messages.clone());
        all.show(std::iter::empty(), Duration::ZERO);
        Count::ALL.into_iter().for_each(|count| all.count(count, 0));
        all
    }

    pub fn show(&self, states: impl Iterator<Item = State> + Clone, behind: Duration) {
        for state in State::ALL {
            let count = states.clone().map(|it| i64::from(it == state)).sum();
            self.connections.get_or_create(&ByState { state: state.name() }).set(count);
        }
        self.behind.set(behind.as_secs_f64());
    }

    pub fn count(&self, count: Count, messages: u64) {
        self.messages.get_or_create(&Kind { kind: count.name() }).inc_by(messages);
    }
}
