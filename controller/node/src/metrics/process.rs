//! What the system knows of this process, by the names that every Prometheus client uses.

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

/// Looks at `/proc/self` at each scrape.
#[derive(Debug)]
struct Process {
    /// In seconds since 1970. A node that replaces its process by a new one has started anew.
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
        if let Some(seconds) = read("stat").as_deref().and_then(cpu_seconds) {
            let help = "Total user and system CPU time spent in seconds";
            add("process_cpu", help, Some(Unit::Seconds), &ConstCounter::new(seconds))?;
        }
        if let Some(kib) = read("status").as_deref().and_then(|it| number(it, "VmRSS:")) {
            let help = "Resident memory size in bytes";
            let bytes = ConstGauge::new(kib * 1024);
            add("process_resident_memory", help, Some(Unit::Bytes), &bytes)?;
        }
        if let Ok(open) = fs::read_dir("/proc/self/fd") {
            // One of them reads the folder.
            let open = ConstGauge::new(open.count().saturating_sub(1) as u64);
            add("process_open_fds", "Number of open file descriptors", None, &open)?;
        }
        if let Some(most) = read("limits").as_deref().and_then(|it| number(it, "Max open files")) {
            let help = "Maximum number of open file descriptors";
            add("process_max_fds", help, None, &ConstGauge::new(most))?;
        }
        Ok(())
    }
}

fn read(file: &str) -> Option<String> {
    fs::read_to_string(format!("/proc/self/{file}")).ok()
}

/// Returns the processor time in `/proc/self/stat`: the 14th and 15th field, after a name that may contain spaces.
fn cpu_seconds(stat: &str) -> Option<f64> {
    let (_, fields) = stat.rsplit_once(") ")?;
    let ticks = |field: usize| fields.split(' ').nth(field - 3)?.parse::<u64>().ok();
    Some((ticks(14)? + ticks(15)?) as f64 / TICKS_A_SECOND)
}

/// Returns the number that follows a name at the start of a line.
fn number(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Linux's `USER_HZ`, whatever the kernel's own clock does.
const TICKS_A_SECOND: f64 = 100.0;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_proc_says_is_read() {
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4194560 1 0 0 0 150 25 0 0 20 0 1 0 9 0 0";
        assert_eq!(cpu_seconds(stat), Some(1.75));
        assert_eq!(cpu_seconds("7 (a) S 1"), None);
        let limits =
            "Limit   Soft Limit   Hard Limit\nMax open files     1024     4096     files\n";
        assert_eq!(number(limits, "Max open files"), Some(1024));
        assert_eq!(number("Max open files  unlimited", "Max open files"), None);
    }
}
