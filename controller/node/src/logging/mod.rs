//! Rate-limited logging to standard error, one event a line, as text or JSON.

mod limit;

use crate::visible::{LogLines, Place};
use baton_config::{Log, LogFormat};
use limit::Limit;
use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::reload::Handle;
use tracing_subscriber::util::SubscriberInitExt;

/// Mutes the Raft library, which logs messages from other nodes as errors once it is stopping.
pub(crate) fn mute_raft() {
    RAFT_MUTED.store(true, Ordering::Relaxed);
}

/// Whether this process has asked the Raft library to stop.
static RAFT_MUTED: AtomicBool = AtomicBool::new(false);

/// Replaces the log filter.
pub fn set(directives: &str) {
    if let Some(change) = SET_FILTER.get() {
        change(EnvFilter::builder().parse_lossy(directives));
    }
}

/// Changes the filter of this process's log.
static SET_FILTER: OnceLock<Box<dyn Fn(EnvFilter) + Send + Sync>> = OnceLock::new();

fn store_handle<S: 'static>(handle: Handle<EnvFilter, S>) {
    let change = move |filter| drop(handle.reload(filter));
    // There is one log in a process.
    let _ = SET_FILTER.set(Box::new(change));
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
    // Ignore write errors: reporting one on a closed standard error would panic.
    let events = tracing_subscriber::fmt().with_writer(lines).log_internal_errors(false);
    match log.format {
        LogFormat::Text => {
            let events = events.with_ansi(colours).with_env_filter(filter);
            let events = events.with_filter_reloading();
            store_handle(events.reload_handle());
            events.finish().with(Limit::default()).init();
        }
        LogFormat::Json => {
            let events = events.json().flatten_event(true).with_env_filter(filter);
            let events = events.with_filter_reloading();
            store_handle(events.reload_handle());
            events.finish().with(Limit::default()).init();
        }
    }
    guard
}
