//! The migrations of the whole cluster, which every node counts.
//!
//! What only one node counts is lost if that node dies before the next scrape. With these series, any survivor has the complete count.

use super::histogram::FineHistogram;
use super::{Outcome, Protocol, at_zero};
use migration::Migration;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::{Registry, Unit};

#[derive(Debug, Default)]
pub(super) struct AllMigrations {
    total: Family<Outcome, Counter>,
    duration: Family<Protocol, FineHistogram>,
    window: Family<Protocol, FineHistogram>,
}

impl AllMigrations {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let help = "Finished migrations of the whole cluster; every node counts all";
        registry.register("cluster_migrations", help, metrics.total.clone());
        for (name, help, family) in [
            (
                "cluster_migration_duration",
                "Duration of each migration of the cluster",
                &metrics.duration,
            ),
            (
                "cluster_migration_window",
                "Time for which packet-ins waited in each migration of the cluster",
                &metrics.window,
            ),
        ] {
            registry.register_with_unit(name, help, Unit::Seconds, family.clone());
        }
        for protocol in migration::Protocol::ALL.map(migration::Protocol::name) {
            at_zero(
                &metrics.total,
                ["done", "aborted"].map(|outcome| Outcome { protocol, outcome }),
            );
            at_zero(&metrics.duration, [Protocol { protocol }]);
            at_zero(&metrics.window, [Protocol { protocol }]);
        }
        metrics
    }

    /// Counts a migration if it has ended.
    pub(super) fn count(&self, migration: &Migration) {
        if !migration.state.is_final() {
            return;
        }
        let (protocol, outcome) = (migration.protocol.name(), migration.outcome().name());
        self.total.get_or_create(&Outcome { protocol, outcome }).inc();
        if let Some(phases) = migration.phases().filter(|phases| phases.total_us > 0) {
            self.duration.get_or_create(&Protocol { protocol }).observe_us(phases.total_us);
            self.window.get_or_create(&Protocol { protocol }).observe_us(phases.window_us);
        }
    }
}
