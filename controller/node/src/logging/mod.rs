//! The log of a node: one event a line on standard error, as text or JSON, and none without end.

mod limit;

use crate::config::{Log, LogFormat};
use crate::visible::{LogLines, Place};
use limit::Limit;
use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::reload::Handle;
use tracing_subscriber::util::SubscriberInitExt;

/// Ends what the Raft library says: once it is asked to stop, it takes for an error that the other nodes go on talking to it.
pub(crate) fn end_raft() {
    RAFT_ENDS.store(true, Ordering::Relaxed);
}

/// Whether this process has asked the Raft library to stop.
static RAFT_ENDS: AtomicBool = AtomicBool::new(false);

/// Logs by other directives from now on.
pub fn set(directives: &str) {
    if let Some(change) = CHANGE.get() {
        change(EnvFilter::builder().parse_lossy(directives));
    }
}

/// Changes the filter of this process's log.
static CHANGE: OnceLock<Box<dyn Fn(EnvFilter) + Send + Sync>> = OnceLock::new();

fn keep<S: 'static>(handle: Handle<EnvFilter, S>) {
    let change = move |filter| drop(handle.reload(filter));
    // There is one log in a process.
    let _ = CHANGE.set(Box::new(change));
}

/// Lines that may wait for a slow reader; later ones are dropped.
const MAX_WAITING: usize = 16_384;

/// Starts the log of this process. A thread of its own writes it, so that a full pipe or a slow disk delays no heartbeat; dropping
/// the guard writes the rest.
pub fn start(log: &Log, colours: bool) -> WorkerGuard {
    // `Config` has checked the directives.
    let filter = EnvFilter::builder().parse_lossy(&log.level);
    let place = match log.format {
        LogFormat::Text => Place::Lines,
        LogFormat::Json => Place::Json,
    };
    let writer = NonBlockingBuilder::default().buffered_lines_limit(MAX_WAITING);
    let (writer, guard) = writer.thread_name("baton-stderr").finish(io::stderr());
    let lines = move || LogLines { log: writer.clone(), place };
    // A line that nobody can read any more is no reason to stop: to tell of it on standard error would end the thread.
    let events = tracing_subscriber::fmt().with_writer(lines).log_internal_errors(false);
    match log.format {
        LogFormat::Text => {
            let events = events.with_ansi(colours).with_env_filter(filter);
            let events = events.with_filter_reloading();
            keep(events.reload_handle());
            events.finish().with(Limit::default()).init();
        }
        LogFormat::Json => {
            let events = events.json().flatten_event(true).with_env_filter(filter);
            let events = events.with_filter_reloading();
            keep(events.reload_handle());
            events.finish().with(Limit::default()).init();
        }
    }
    guard
}
