//! Substitutes that need only POSIX. Each states what it lacks.

use rustix::process::Pid;
use rustix::time::{ClockId, clock_gettime};
use std::ffi::OsStr;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io, thread};

/// Returns `CLOCK_MONOTONIC`. Whether it includes the time in suspend depends on the system.
pub fn uptime() -> Duration {
    clock_gettime(ClockId::Monotonic).try_into().expect("the clock is not negative")
}

/// Returns the address of a Unix socket. There is no abstract namespace.
pub fn socket_address(name: &OsStr) -> io::Result<SocketAddr> {
    SocketAddr::from_pathname(name)
}

/// Returns the file that this process was started from, or an empty path. An upgrade may have replaced the file.
pub fn own_program() -> PathBuf {
    std::env::current_exe().unwrap_or_default()
}

/// Swaps two folders in three steps. `old` is briefly missing, and a crash can leave it as `OLD.swap`.
pub fn exchange(new: &Path, old: &Path) -> io::Result<()> {
    let aside = old.with_added_extension("swap");
    fs::rename(old, &aside)?;
    let replaced = fs::rename(new, old);
    fs::rename(&aside, if replaced.is_ok() { new } else { old })?;
    replaced
}

/// A timer that occupies a thread while it waits.
#[derive(Debug)]
pub struct Timer(());

impl Timer {
    /// Creates a timer.
    pub fn new() -> io::Result<Self> {
        Ok(Self(()))
    }

    /// Waits for at least `duration`.
    pub async fn sleep(&self, duration: Duration) -> io::Result<()> {
        Ok(tokio::task::spawn_blocking(move || thread::sleep(duration)).await?)
    }
}

/// Returns all processors.
pub fn affinity(_thread: Option<Pid>) -> io::Result<Vec<usize>> {
    Ok((0..thread::available_parallelism()?.get()).collect())
}

/// Fails unless `processors` are all processors, so that no measurement wrongly counts as pinned.
pub fn set_affinity(processors: &[usize]) -> io::Result<()> {
    if processors == affinity(None)? { Ok(()) } else { Err(io::ErrorKind::Unsupported.into()) }
}

/// Returns `None`: POSIX has no thread id that other programs can use.
pub fn thread_id() -> Option<Pid> {
    None
}

/// Returns false: POSIX does not tell the type of a file system.
#[cfg_attr(test, allow(dead_code))]
pub fn is_on_read_only_tmpfs(_: &fs::File) -> bool {
    false
}

/// Returns `None`: POSIX does not tell how much memory a machine has.
#[cfg_attr(test, allow(dead_code))]
pub fn memory_limit() -> Option<u64> {
    None
}

/// Returns `None`: POSIX does not tell how much memory a process has taken.
#[cfg_attr(test, allow(dead_code))]
pub fn free_memory() -> Option<u64> {
    None
}

/// Returns `None`: POSIX does not name the sockets of other processes.
#[cfg_attr(test, allow(dead_code))]
pub fn socket_inode(_client: std::net::SocketAddr, _server: std::net::SocketAddr) -> Option<u32> {
    None
}

/// Asks `lsof` for the user whose TCP socket connects `client` to `server`. Without that program, no user is known.
pub fn connection_user(client: std::net::SocketAddr, server: std::net::SocketAddr) -> Option<u32> {
    let listing =
        Command::new("lsof").args(["-nPw", "-Fun", &format!("-iTCP@{client}")]).output().ok()?;
    let listing = String::from_utf8(listing.stdout).ok()?;
    let (before, _) = listing.split_once(&format!("\nn{client}->{server}\n"))?;
    before.lines().rev().find_map(|line| line.strip_prefix('u')?.parse().ok())
}
