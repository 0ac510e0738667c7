//! A machine with its clock, its disk and at most one process.

use super::ambient;
use super::system::{DEVICES, Devices};
use std::cell::Cell;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime};
use tokio::sync::Notify;

/// The number of a machine. A node has another number, which the cluster assigns.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct MachineId(pub(crate) u8);

thread_local! {
    static CURRENT: Cell<MachineId> = const { Cell::new(MachineId::OUTSIDE) };
}

impl MachineId {
    /// The machine of the switches, the operator and the script. It never fails.
    pub(crate) const OUTSIDE: Self = Self(0);

    /// Returns the machine whose code is running.
    pub(crate) fn current() -> Self {
        CURRENT.get()
    }

    pub(crate) fn at(address: SocketAddr) -> Self {
        let IpAddr::V4(ip) = address.ip() else { unreachable!("machines have only IPv4") };
        Self(ip.octets()[3])
    }

    pub(crate) fn ip(self) -> IpAddr {
        [10, 0, 1, self.0].into()
    }

    pub(crate) fn port(self, port: u16) -> SocketAddr {
        SocketAddr::new(self.ip(), port)
    }

    pub(super) fn index(self) -> usize {
        self.0.into()
    }
}

impl fmt::Display for MachineId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "m{}", self.0)
    }
}

pub(crate) struct Machine {
    pub(super) id: MachineId,
    /// How many faults keep its process from running. Its kernel goes on.
    pub(super) freezes: u32,
    /// The nanoseconds that its clocks count in a true microsecond.
    pub(crate) clock_rate: u32,
    pub(super) clock_ns: u64,
    pub(super) devices: Arc<Devices>,
    pub(super) process: Option<Process>,
    pub(super) has_input: bool,
}

impl Machine {
    pub(super) fn new(id: MachineId) -> Self {
        let devices = Arc::default();
        Self {
            id,
            freezes: 0,
            clock_rate: 1_000,
            clock_ns: 0,
            devices,
            process: None,
            has_input: false,
        }
    }

    pub(crate) fn set_sync_time(&self, time: Duration) {
        *self.devices.sync_time.lock() = time;
    }

    /// Sends SIGTERM. Returns whether there is a process.
    pub(crate) fn terminate(&self) -> bool {
        self.devices.sigterm.add_permits(self.process.is_some().into());
        self.process.is_some()
    }

    /// Gives the thread this machine's clocks and devices.
    pub(super) fn enter(&self) {
        CURRENT.set(self.id);
        DEVICES.set(Arc::clone(&self.devices));
        ambient::set_clock(Duration::from_nanos(self.clock_ns));
    }
}

/// A runtime without real sockets or further threads. Dropping it ends all its tasks.
pub(super) struct Process {
    runtime: LocalRuntime,
    idle: Arc<Notify>,
}

impl Process {
    pub(super) fn start(main: impl Future<Output = ()> + 'static) -> Self {
        let idle = Arc::new(Notify::new());
        let parks = Arc::clone(&idle);
        let runtime = Builder::new_current_thread()
            .enable_time()
            .on_thread_park(move || parks.notify_waiters())
            .thread_name_fn(|| panic!("a thread breaks the replay: use platform::spawn_blocking"))
            .build_local(LocalOptions::default())
            .expect("a runtime without sockets needs nothing from the system");
        runtime.spawn_local(main);
        Self { runtime, idle }
    }

    /// Runs its tasks until all of them wait. No virtual time passes.
    pub(super) fn run(&self) {
        self.runtime.block_on(async {
            // This fires the timers that are due.
            tokio::task::yield_now().await;
            self.idle.notified().await;
        });
    }
}
