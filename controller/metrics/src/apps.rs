//! Users' applications.

use baton_proto::admin::{App, Service};
use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;

#[derive(Debug, Default)]
pub struct Apps {
    up: Family<ByApp, Gauge>,
    events: Family<ByApp, Counter>,
    errors: Family<ByApp, Counter>,
    busy: Family<ByApp, Counter<f64, AtomicU64>>,
    in_force: Family<ByApp, Gauge>,
    objects: Family<ByApp, Gauge>,
    notes: Family<ByApp, Gauge>,
    /// The services that have series.
    services: Mutex<BTreeSet<String>>,
}

#[derive(Clone, Debug, EncodeLabelSet, Eq, Hash, PartialEq)]
struct ByApp {
    app: String,
}

impl Apps {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let all = Self::default();
        registry.register("app_up", "Whether an application answers", all.up.clone());
        registry.register(
            "app_events",
            "Events that an application has answered",
            all.events.clone(),
        );
        registry.register(
            "app_errors",
            "Events of an application that had no effect",
            all.errors.clone(),
        );
        registry.register_with_unit(
            "app_busy",
            "Time in the handlers of an application",
            Unit::Seconds,
            all.busy.clone(),
        );
        registry.register(
            "app_in_force",
            "Whether the switches have the plan of a service",
            all.in_force.clone(),
        );
        registry.register("app_objects", "Flows and groups of a service", all.objects.clone());
        registry.register(
            "app_notes",
            "Things that a service lacks, such as backends that are down",
            all.notes.clone(),
        );
        all
    }

    pub fn show_services(&self, services: &[Service]) {
        let mut shown = self.services.lock();
        for app in shown.extract_if(.., |name| services.iter().all(|it| it.name != *name)) {
            let label = ByApp { app };
            for family in [&self.up, &self.in_force, &self.objects, &self.notes] {
                family.remove(&label);
            }
        }
        for service in services {
            shown.insert(service.name.clone());
            let label = ByApp { app: service.name.clone() };
            self.in_force.get_or_create(&label).set(service.is_in_force.into());
            self.objects.get_or_create(&label).set(service.objects as i64);
            self.notes.get_or_create(&label).set(service.notes.len() as i64);
        }
    }

    pub fn show(&self, apps: &[App]) {
        for app in apps {
            let label = ByApp { app: app.name.clone() };
            self.up.get_or_create(&label).set((app.state == "up").into());
            for (family, total) in [(&self.events, app.events), (&self.errors, app.errors)] {
                let counter = family.get_or_create(&label);
                counter.inc_by(total.saturating_sub(counter.get()));
            }
            let busy = self.busy.get_or_create(&label);
            busy.inc_by((app.busy_ms as f64 / 1e3 - busy.get()).max(0.0));
        }
    }
}
