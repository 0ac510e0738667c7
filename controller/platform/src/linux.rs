//! The calls on Linux, with any C library.

pub use crate::procfs::{free_memory, memory_limit};
pub use crate::sockets::{connection_user, socket_inode};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::thread::{CpuSet, Pid, gettid, sched_getaffinity, sched_setaffinity};
use rustix::time::{self, ClockId, Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags};
use std::ffi::OsStr;
use std::io;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Returns the time since boot, including the time in suspend (`CLOCK_BOOTTIME`).
pub fn uptime() -> Duration {
    time::clock_gettime(ClockId::Boottime).try_into().expect("the clock is not negative")
}

/// Returns a path to the running program, also after its file was replaced.
pub fn own_program() -> PathBuf {
    "/proc/self/exe".into()
}

/// Swaps two folders atomically (`renameat2`). Both must exist.
pub fn exchange(new: &Path, old: &Path) -> io::Result<()> {
    Ok(renameat_with(CWD, new, CWD, old, RenameFlags::EXCHANGE)?)
}

/// Returns the address of a Unix socket. A leading `@` means the abstract namespace, as in systemd.
pub fn socket_address(name: &OsStr) -> io::Result<SocketAddr> {
    match name.as_encoded_bytes() {
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name),
        _ => SocketAddr::from_pathname(name),
    }
}

/// A timer with the kernel's resolution (`timerfd`). tokio's own timers count milliseconds.
#[derive(Debug)]
pub struct Timer(AsyncFd<OwnedFd>);

impl Timer {
    /// Creates a timer in the current tokio runtime.
    pub fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = time::timerfd_create(TimerfdClockId::Monotonic, flags)?;
        #[expect(deprecated, reason = "the replacement is unsafe, and this descriptor is owned")]
        AsyncFd::with_interest(timer, Interest::READABLE).map(Self)
    }

    /// Waits for at least `duration`.
    pub async fn sleep(&self, duration: Duration) -> io::Result<()> {
        // Zero would disarm the timer.
        if duration.is_zero() {
            return Ok(());
        }
        let it_value = duration.try_into().map_err(io::Error::other)?;
        let once = Itimerspec { it_value, it_interval: time::Timespec::default() };
        time::timerfd_settime(&self.0, TimerfdTimerFlags::empty(), &once)?;
        let read = |timer: &OwnedFd| Ok(rustix::io::read(timer, &mut [0; 8])?);
        self.0.async_io(Interest::READABLE, read).await.map(drop)
    }
}

/// Returns the processors that `thread` may run on. `None` means the calling thread.
pub fn affinity(thread: Option<Pid>) -> io::Result<Vec<usize>> {
    let set = sched_getaffinity(thread)?;
    Ok((0..CpuSet::MAX_CPU).filter(|&processor| set.is_set(processor)).collect())
}

/// Restricts the calling thread, and the threads and processes that it starts, to `processors`.
pub fn set_affinity(processors: &[usize]) -> io::Result<()> {
    let mut set = CpuSet::new();
    // The kernel also ignores processors that do not exist, and refuses an empty set.
    processors.iter().filter(|&&it| it < CpuSet::MAX_CPU).for_each(|&it| set.set(it));
    Ok(sched_setaffinity(None, &set)?)
}

/// Returns the id by which other programs can name the calling thread, if the system has one.
pub fn thread_id() -> Option<Pid> {
    Some(gettid())
}

/// Returns whether a file is on a tmpfs that is mounted read-only.
pub fn is_on_read_only_tmpfs(file: &std::fs::File) -> bool {
    use rustix::fs::{FsWord, StatVfsMountFlags, fstatfs, fstatvfs};
    const TMPFS_MAGIC: FsWord = 0x0102_1994;
    fstatfs(file).is_ok_and(|system| system.f_type == TMPFS_MAGIC)
        && fstatvfs(file).is_ok_and(|mount| mount.f_flag.contains(StatVfsMountFlags::RDONLY))
}
