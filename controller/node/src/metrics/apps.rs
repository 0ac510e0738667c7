//! Users' applications.

use baton_proto::admin::App;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use std::sync::atomic::AtomicU64;

#[derive(Debug, Default)]
pub(crate) struct Apps {
    up: Family<ByApp, Gauge>,
    events: Family<ByApp, Counter>,
    errors: Family<ByApp, Counter>,
    busy: Family<ByApp, Counter<f64, AtomicU64>>,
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
        all
    }

    pub(crate) fn show(&self, apps: &[App]) {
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
