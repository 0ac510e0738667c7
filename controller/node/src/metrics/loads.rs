//! The smoothed load of each switch that this node answers for.

use super::{Displayed, Switch};
use baton_proto::admin::Load;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use std::sync::atomic::AtomicU64;

/// Packet-ins, messages and processor time.
#[derive(Debug)]
pub(super) struct Loads([Family<Switch, Gauge<f64, AtomicU64>>; 3]);

impl Loads {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let all = [
            ("switch_load_packet_ins", "Packet-ins a second of the switch, smoothed"),
            ("switch_load_messages", "Messages a second from and to the switch, smoothed"),
            ("switch_load_processor", "Share of one processor that its packet-ins take, smoothed"),
        ];
        Self(all.map(|(name, help)| {
            let family = Family::default();
            registry.register(name, help, family.clone());
            family
        }))
    }

    pub(super) fn show(&self, loads: &[Load]) {
        self.0.iter().for_each(Family::clear);
        for load in loads {
            let Ok(dpid) = load.dpid.parse() else { continue };
            let values = [load.packet_ins_per_s, load.messages_per_s, load.processor];
            for (family, value) in self.0.iter().zip(values) {
                family.get_or_create(&Switch { dpid: Displayed(dpid) }).set(value);
            }
        }
    }
}
