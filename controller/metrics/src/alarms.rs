//! How many alarms of each kind a node has raised.

use super::Kind;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use state::AlarmKind;

#[derive(Debug)]
pub(super) struct Alarms(Family<Kind, Gauge>);

impl Alarms {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let alarms = Self(Family::default());
        registry.register("alarms", "Alarms that this node has raised", alarms.0.clone());
        alarms.set(std::iter::empty());
        alarms
    }

    pub(super) fn set(&self, raised: impl Iterator<Item = AlarmKind>) {
        let raised: Vec<AlarmKind> = raised.collect();
        for kind in AlarmKind::ALL {
            let count = raised.iter().filter(|it| **it == kind).count();
            let gauge = self.0.get_or_create(&Kind { kind: kind.name() });
            gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
        }
    }
}
