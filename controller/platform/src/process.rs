//! Blocking work and signals, in a real process or on the [simulated] machine.

use crate::simulated::{self, Machine};
use tokio::signal::unix::{self, SignalKind};
use tokio::task::JoinHandle;

/// Runs `work` on a thread that may block. A simulation has one thread, and runs it as a task.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    // With the box, tokio's tasks are compiled once for each result instead of each caller.
    spawn_boxed(Box::new(work))
}

fn spawn_boxed<T: Send + 'static>(work: Box<dyn FnOnce() -> T + Send>) -> JoinHandle<T> {
    match simulated::machine() {
        None => tokio::task::spawn_blocking(work),
        Some(_) => tokio::spawn(async { work() }),
    }
}

/// The handler of one signal.
pub struct Signal(Handler);

enum Handler {
    Real(unix::Signal),
    Simulated(&'static dyn Machine, SignalKind),
    Missing,
}

impl Signal {
    /// Handles `kind` from now on. If the system refuses that, the signal keeps its default action.
    pub fn new(kind: SignalKind) -> Self {
        Self(match simulated::machine() {
            None => unix::signal(kind).map_or(Handler::Missing, Handler::Real),
            Some(machine) => Handler::Simulated(machine, kind),
        })
    }

    /// Waits for the next signal.
    pub async fn received(&mut self) {
        match &mut self.0 {
            Handler::Real(signal) => drop(signal.recv().await),
            Handler::Simulated(machine, kind) => machine.signal(*kind).await,
            Handler::Missing => std::future::pending().await,
        }
    }
}
