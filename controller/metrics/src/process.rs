//! The standard Prometheus process metrics. Those from `/proc` are omitted on systems without it.

use procfs_core::FromRead;
use procfs_core::process::{LimitValue, Limits, Stat, Status};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::{Registry, Unit};
use std::fmt;
use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

/// Registers the metrics; `registry` has no prefix.
pub(super) fn register(registry: &mut Registry) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    registry.register_collector(Box::new(Process { started: now.as_secs_f64() }));
}

/// Reads `/proc/self` at each scrape.
#[derive(Debug)]
struct Process {
    /// Unix time in seconds. Unlike the kernel's value, it is reset when the node re-executes itself.
    started: f64,
}

impl Collector for Process {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let mut add = |name: &str, help: &str, unit: Option<Unit>, metric: &dyn EncodeMetric| {
            let kind = metric.metric_type();
            metric.encode(encoder.encode_descriptor(name, help, unit.as_ref(), kind)?)
        };
        let help = "Start time of the process since unix epoch in seconds";
        let started = ConstGauge::new(self.started);
        add("process_start_time", help, Some(Unit::Seconds), &started)?;
        if let Ok(stat) = Stat::from_file("/proc/self/stat") {
            let help = "Total user and system CPU time spent in seconds";
            add("process_cpu", help, Some(Unit::Seconds), &ConstCounter::new(cpu_seconds(&stat)))?;
        }
        if let Ok(Status { vmrss: Some(kib), .. }) = Status::from_file("/proc/self/status") {
            let help = "Resident memory size in bytes";
            let bytes = ConstGauge::new(kib * 1024);
            add("process_resident_memory", help, Some(Unit::Bytes), &bytes)?;
        }
        if let Ok(open) = fs::read_dir("/proc/self/fd") {
            // The listing itself takes one descriptor.
            let open = ConstGauge::new(open.count().saturating_sub(1) as u64);
            add("process_open_fds", "Number of open file descriptors", None, &open)?;
        }
        if let Some(max) = max_descriptors() {
            let help = "Maximum number of open file descriptors";
            add("process_max_fds", help, None, &ConstGauge::new(max))?;
        }
        Ok(())
    }
}

fn cpu_seconds(stat: &Stat) -> f64 {
    (stat.utime + stat.stime) as f64 / TICKS_A_SECOND
}

/// Linux's `USER_HZ`, whatever the kernel's own clock does.
const TICKS_A_SECOND: f64 = 100.0;

/// Returns how many files this process may have open, if the system says so.
pub fn max_descriptors() -> Option<u64> {
    match Limits::from_file("/proc/self/limits").ok()?.max_open_files.soft_limit {
        LimitValue::Value(max) => Some(max),
        LimitValue::Unlimited => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_user_plus_system_time() {
        let stat = format!("7 (a) b (c) S 1 7 7 0 -1 4194560 1 0 0 0 150 25{}", " 0".repeat(37));
        assert_eq!(cpu_seconds(&Stat::from_read(stat.as_bytes()).unwrap()), 1.75);
    }
}
