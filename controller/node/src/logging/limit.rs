//! Rate-limits log messages, so that per-packet or per-connection events cannot bury others or fill the disk.
//!
//! Each call site and each distinct text has a token bucket. The next message that passes reports how many were suppressed.
//! DEBUG, TRACE and audit events are never limited. Each access rule has its own limit for the packets that it logs.

use super::RAFT_MUTED;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::fmt::{self, Write};
use std::hash::{DefaultHasher, Hasher};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tracing::callsite::Identifier;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// Drops events that come too often.
#[derive(Debug, Default)]
pub(super) struct Limit(Mutex<Buckets>);

#[derive(Debug, Default)]
struct Buckets {
    /// Per call site, with the number of events suppressed since the last one.
    callsites: HashMap<Identifier, (Bucket, u64)>,
    /// Per call site and text.
    texts: HashMap<(Identifier, u64), Bucket>,
}

/// A token bucket.
#[derive(Debug)]
struct Bucket {
    left: u32,
    since: Instant,
}

/// Burst size and refill interval.
#[derive(Clone, Copy, Debug)]
struct Rate {
    burst: u32,
    every: Duration,
}

const CALLSITE_RATE: Rate = Rate { burst: 200, every: Duration::from_secs(1) };
const TEXT_RATE: Rate = Rate { burst: 5, every: Duration::from_secs(10) };
/// Texts that are tracked; at this limit, idle ones are evicted.
const MAX_TEXTS: usize = 4_096;
/// The audit trail, denied packets, which have a limit of their own, and this module's own warning.
const UNLIMITED: [&str; 3] = ["audit", "baton_sessions::denied", module_path!()];

impl<S: Subscriber> Layer<S> for Limit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if metadata.target().starts_with("openraft") && RAFT_MUTED.load(Ordering::Relaxed) {
            return false;
        }
        if *metadata.level() > Level::INFO || UNLIMITED.contains(&metadata.target()) {
            return true;
        }
        let mut text = Text::default();
        event.record(&mut text);
        let due = self.due(metadata.callsite(), text.0.finish(), Instant::now());
        if let Some(untold @ 1..) = due {
            tracing::warn!(
                untold,
                place = metadata.target(),
                "messages like the next one were left out"
            );
        }
        due.is_some()
    }
}

impl Limit {
    /// Returns how many were left out since the last one, if one may be logged now.
    fn due(&self, place: Identifier, text: u64, now: Instant) -> Option<u64> {
        let mut buckets = self.0.lock();
        let Buckets { callsites, texts } = &mut *buckets;
        if texts.len() >= MAX_TEXTS {
            texts.retain(|_, bucket| now < bucket.since + TEXT_RATE.every);
        }
        let has_room = texts.len() < MAX_TEXTS;
        let full = |rate: Rate| Bucket { left: rate.burst, since: now };
        let same = (place.clone(), text);
        let same = has_room.then(|| texts.entry(same).or_insert_with(|| full(TEXT_RATE)));
        let (all, untold) = callsites.entry(place).or_insert_with(|| (full(CALLSITE_RATE), 0));
        if same.is_none_or(|same| same.take(TEXT_RATE, now)) && all.take(CALLSITE_RATE, now) {
            return Some(std::mem::take(untold));
        }
        *untold += 1;
        None
    }
}

impl Bucket {
    fn take(&mut self, rate: Rate, now: Instant) -> bool {
        let periods =
            now.saturating_duration_since(self.since).as_millis() / rate.every.as_millis();
        if self.left == rate.burst {
            self.since = now;
        } else if periods > 0 {
            let more = u32::try_from(periods).unwrap_or(u32::MAX);
            self.left = self.left.saturating_add(more).min(rate.burst);
            self.since = now;
        }
        let may = self.left > 0;
        self.left -= u32::from(may);
        may
    }
}

/// Hash of an event's fields, without integers, which differ each time.
#[derive(Default)]
struct Text(DefaultHasher);

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.0.write(field.name().as_bytes());
        // Hashing never fails.
        let _ = write!(self, "{value:?}");
    }

    fn record_u64(&mut self, _: &Field, _: u64) {}

    fn record_i64(&mut self, _: &Field, _: i64) {}
}

impl Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use std::sync::atomic::AtomicUsize;
    use tracing_subscriber::layer::SubscriberExt;

    /// Counts the events that are logged.
    #[derive(Clone, Default)]
    struct Count(Arc<AtomicUsize>);

    impl<S: Subscriber> Layer<S> for Count {
        fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn logged(events: impl FnOnce()) -> usize {
        let count = Count::default();
        let log = tracing_subscriber::registry().with(count.clone()).with(Limit::default());
        tracing::subscriber::with_default(log, events);
        count.0.load(Ordering::Relaxed)
    }

    #[test]
    fn per_packet_messages_are_limited() {
        let same = || (0..10_000).for_each(|floods| tracing::warn!(dpid = "1", floods, "dropped"));
        assert_eq!(logged(same), 5);
        let distinct =
            || (0..10_000).for_each(|port| tracing::warn!(peer = %format!("a:{port}"), "refused"));
        let start = Instant::now();
        let logged = logged(distinct);
        // One more a second, each preceded by the suppressed count.
        let most = 200 + 2 * (start.elapsed().as_secs() as usize + 1);
        assert!((200..=most).contains(&logged), "{logged}");
    }

    #[test]
    fn distinct_debug_and_audit_messages_pass() {
        let switches = || (0..100).for_each(|dpid| tracing::info!(dpid = %dpid, "session up"));
        assert_eq!(logged(switches), 100);
        assert_eq!(logged(|| (0..999).for_each(|_| tracing::debug!("a packet"))), 999);
        assert_eq!(logged(|| (0..999).for_each(|_| tracing::info!(target: "audit", "x"))), 999);
    }

    #[test]
    fn a_clean_stop_ends_without_errors_of_raft() {
        let error = || tracing::error!(target: "openraft", "raft stopped");
        assert_eq!(logged(error), 1);
        super::super::mute_raft();
        assert_eq!(logged(error), 0);
        assert_eq!(logged(|| tracing::error!("the disk is full")), 1);
    }

    #[test]
    fn the_next_message_reports_the_suppressed_count() {
        let (limit, start) = (Limit::default(), Instant::now());
        let place = || {
            static PLACE: tracing::callsite::DefaultCallsite =
                tracing::callsite::DefaultCallsite::new(&META);
            static META: tracing::Metadata<'static> = tracing::metadata! {
                name: "x", target: "x", level: Level::INFO, fields: &[], callsite: &PLACE,
                kind: tracing::metadata::Kind::EVENT
            };
            Identifier(&PLACE)
        };
        let admit_at = |seconds| limit.due(place(), 7, start + Duration::from_secs(seconds));
        for _ in 0..5 {
            assert_eq!(admit_at(0), Some(0));
        }
        for _ in 0..9 {
            assert_eq!(admit_at(9), None);
        }
        assert_eq!(admit_at(10), Some(9));
        assert_eq!(admit_at(10), None);
        assert_eq!(admit_at(100), Some(1));
    }
}
