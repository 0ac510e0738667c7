//! What Linux tells only through files: the memory that is left.

use rustix::process::{Resource, getrlimit};
use std::fs;
use std::path::Path;

/// Returns the bytes that this process may still take: the least that its resource limits, its control groups and the machine allow.
pub fn free_memory() -> Option<u64> {
    let status = read("/proc/self/status");
    let limits = [(Resource::Data, "VmData:"), (Resource::As, "VmSize:")].map(|(limit, used)| {
        Some(getrlimit(limit).current?.saturating_sub(field(&status, used)? << 10))
    });
    let machine = field(&read("/proc/meminfo"), "MemAvailable:").map(|kib| kib << 10);
    let groups = free_in_groups(Path::new("/sys/fs/cgroup"), &read("/proc/self/cgroup"));
    limits.into_iter().chain([machine, groups]).flatten().min()
}

/// Returns the bytes that this process may take in all, by the same limits.
pub fn memory_limit() -> Option<u64> {
    let limits = [Resource::Data, Resource::As].map(|limit| getrlimit(limit).current);
    let machine = field(&read("/proc/meminfo"), "MemTotal:").map(|kib| kib << 10);
    let groups =
        least_in_groups(Path::new("/sys/fs/cgroup"), &read("/proc/self/cgroup"), |limit, _| limit);
    limits.into_iter().chain([machine, groups]).flatten().min()
}

/// Returns the least room in the control groups of `membership` and in their parents. Cached files count as room.
pub(crate) fn free_in_groups(root: &Path, membership: &str) -> Option<u64> {
    least_in_groups(root, membership, u64::saturating_sub)
}

/// Returns the least of a figure that follows from the limit of a group and from its use.
fn least_in_groups(root: &Path, membership: &str, figure: fn(u64, u64) -> u64) -> Option<u64> {
    let of_line = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let [limit, used, total] = match controllers {
            "" => ["memory.max", "memory.current", ""],
            "memory" => ["memory.limit_in_bytes", "memory.usage_in_bytes", "total_"],
            _ => return None,
        };
        let of_group = |group: &Path| {
            let file = |name| read(root.join(controllers).join(group).join(name));
            // Above `memory.high`, the kernel throttles a process until it gives memory back.
            let limit =
                [limit, "memory.high"].into_iter().filter_map(|it| field(&file(it), "")).min()?;
            let used = field(&file(used), "")?;
            let counts = file("memory.stat");
            let cached =
                ["active", "inactive"].map(|list| field(&counts, &format!("{total}{list}_file ")));
            Some(figure(limit, used.saturating_sub(cached.into_iter().flatten().sum())))
        };
        Path::new(group).ancestors().filter_map(of_group).min()
    };
    membership.lines().filter_map(of_line).min()
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// Returns the number after `name` at the start of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok())
}
