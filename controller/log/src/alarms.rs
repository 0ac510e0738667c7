//! Alarms of this node and its switches, replicated to the cluster until they are cleared.
//!
//! ```text
//!  session, application, timer ── raise, clear ──> Alarms ── difference to the log ──> Op::Alarms ──> `baton status` anywhere
//! ```
//!
//! Raising and clearing never block. A flapping alarm stays raised until its hold-down time has passed. While a member's
//! release lacks a kind of alarm, that shows only in this node's own status and log.

use crate::Log;
use baton_metrics::Metrics;
use baton_metrics::clock::next_round;
use migration::NodeId;
use openflow::Dpid;
use parking_lot::Mutex;
use state::{
    Alarm, AlarmChange, AlarmKind, MAX_ALARM_CHANGES, MAX_ALARM_TEXT, Op, Ownership, Subject,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// The alarms of this node; a cheap handle.
#[derive(Clone, Debug)]
pub struct Alarms(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    raised: Mutex<BTreeMap<(Subject, AlarmKind), Raised>>,
    changed: Notify,
    metrics: Metrics,
}

#[derive(Clone, Debug, Eq, PartialEq)]
struct Raised {
    text: String,
    /// When its cause ended.
    ended: Option<Instant>,
}

/// Time for which a cause must be gone before its alarm is cleared.
const HOLD_DOWN: Duration = Duration::from_secs(3);
/// Alarms of one node; more are only logged.
const MAX_RAISED: usize = 1_000;
/// Delay that batches alarms into one log entry.
const BATCH_DELAY: Duration = Duration::from_millis(20);
/// Time between two comparisons with the log.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);

impl Alarms {
    /// Returns an empty set of alarms.
    pub fn new(metrics: Metrics) -> Self {
        Self(Arc::new(Inner { raised: Mutex::default(), changed: Notify::new(), metrics }))
    }

    /// Raises an alarm, or gives it another text. The text says what is wrong and what to do, without a full stop.
    pub fn raise(&self, subject: Subject, kind: AlarmKind, text: impl Into<String>) {
        let mut text = text.into();
        text.truncate(text.floor_char_boundary(MAX_ALARM_TEXT));
        let changed = self.with_raised(|raised| {
            let count = raised.len();
            let known = raised.get(&(subject.clone(), kind));
            if known.is_some_and(|known| known.text == text && known.ended.is_none()) {
                return false;
            }
            if known.is_none() {
                tracing::warn!(%subject, kind = kind.name(), text, "alarm");
            }
            if known.is_some() || count < MAX_RAISED {
                raised.insert((subject, kind), Raised { text, ended: None });
            }
            true
        });
        if changed {
            self.0.changed.notify_one();
        }
    }

    /// Raises an alarm about an event that has no end of its own. It lasts for `time` after the last such event.
    pub fn raise_for(&self, subject: Subject, kind: AlarmKind, text: String, time: Duration) {
        self.raise(subject.clone(), kind, text);
        self.end(|(about, of)| (about, *of) == (&subject, kind), Instant::now() + time);
    }

    /// Returns a function that raises an alarm about a node, for as long as it is called every few seconds.
    pub fn of_nodes(&self, kind: AlarmKind) -> Box<dyn Fn(NodeId, String) + Send + Sync> {
        let alarms = self.clone();
        Box::new(move |node, text| alarms.raise_for(Subject::Node(node), kind, text, HOLD_DOWN))
    }

    /// Records that the cause of an alarm has ended.
    pub fn clear(&self, subject: &Subject, kind: AlarmKind) {
        self.end(|(about, of)| (about, *of) == (subject, kind), Instant::now());
    }

    /// Raises `alarms`, and clears all others that are in `scope`.
    pub fn replace(
        &self,
        scope: impl Fn(&Subject, AlarmKind) -> bool,
        alarms: impl IntoIterator<Item = ((Subject, AlarmKind), String)>,
    ) {
        let alarms = BTreeMap::from_iter(alarms);
        self.end(|key| scope(&key.0, key.1) && !alarms.contains_key(key), Instant::now());
        for ((subject, kind), text) in alarms {
            self.raise(subject, kind, text);
        }
    }

    /// Clears the alarms of a switch that is gone or has another owner.
    pub fn clear_switch(&self, dpid: Dpid) {
        let is_about_it = |(about, kind): &(Subject, AlarmKind)| match about {
            // The leader raises these, whoever owns the switch.
            _ if matches!(kind, AlarmKind::LinkFailed | AlarmKind::NetworkSplit) => false,
            Subject::Switch(switch) | Subject::Port(switch, _) => *switch == dpid,
            Subject::Node(_) | Subject::Certificate(_) => false,
        };
        self.end(is_about_it, Instant::now());
    }

    /// Returns the alarms of this node, with their texts.
    pub fn raised(&self) -> Vec<(Subject, AlarmKind, String)> {
        let copy = |((subject, kind), alarm): (&(Subject, AlarmKind), &Raised)| {
            (subject.clone(), *kind, alarm.text.clone())
        };
        self.with_raised(|raised| raised.iter().map(copy).collect())
    }

    fn end(&self, ends: impl Fn(&(Subject, AlarmKind)) -> bool, at: Instant) {
        self.with_raised(|raised| {
            for (_, alarm) in raised.iter_mut().filter(|(alarm, _)| ends(alarm)) {
                alarm.ended.get_or_insert(at);
            }
        });
    }

    /// Removes alarms whose hold-down time has passed.
    fn expire(&self, now: Instant) {
        self.with_raised(|raised| {
            raised.retain(|(subject, kind), alarm| {
                let lasts = alarm.ended.is_none_or(|ended| now < ended + HOLD_DOWN);
                if !lasts {
                    tracing::info!(%subject, kind = kind.name(), "alarm cleared");
                }
                lasts
            });
        });
    }

    fn with_raised<R>(
        &self,
        f: impl FnOnce(&mut BTreeMap<(Subject, AlarmKind), Raised>) -> R,
    ) -> R {
        // The table stays consistent even if a critical section panics.
        let mut raised = self.0.raised.lock();
        let result = f(&mut raised);
        self.0.metrics.alarms(raised.keys().map(|(_, kind)| *kind));
        result
    }

    /// Returns the alarm changes that the log lacks, as many as fit one entry.
    fn difference(&self, log: &Log, state: &Ownership) -> Option<AlarmChange> {
        let replicated: BTreeMap<(Subject, AlarmKind), &str> = state
            .alarms()
            .iter()
            .filter(|(Alarm { node: by, .. }, _)| *by == log.id)
            .map(|(alarm, details)| ((alarm.subject.clone(), alarm.kind), details.text.as_str()))
            .collect();
        self.with_raised(|raised| {
            let new = raised.iter().filter(|(alarm, it)| replicated.get(alarm) != Some(&&*it.text));
            let new = new.filter(|((_, kind), _)| kind.level() <= state.level());
            let new = new.map(|((subject, kind), it)| (subject.clone(), *kind, it.text.clone()));
            let new: Vec<_> = new.take(MAX_ALARM_CHANGES).collect();
            let ended = replicated.keys().filter(|alarm| !raised.contains_key(alarm)).cloned();
            let cleared: Vec<_> = ended.take(MAX_ALARM_CHANGES - new.len()).collect();
            let boot = log.boot();
            let change = AlarmChange { node: log.id, boot, raised: new, cleared };
            (!change.raised.is_empty() || !change.cleared.is_empty()).then_some(change)
        })
    }
}

/// Replicates this node's alarms to the log.
pub async fn run(log: Log, alarms: Alarms) {
    loop {
        tokio::select! {
            () = alarms.0.changed.notified() => tokio::time::sleep(BATCH_DELAY).await,
            () = next_round(ROUND_INTERVAL) => {}
        }
        alarms.expire(Instant::now());
        let may_report = |state: &Ownership| {
            let boot = log.boot();
            let registered = state.nodes().get(&log.id).is_some_and(|it| it.boot == boot);
            registered && !log.is_leaving()
        };
        let difference = || {
            let compare = |state: &Ownership| alarms.difference(&log, state);
            log.consensus.read(|state| may_report(state).then(|| compare(state)).flatten())
        };
        while difference().is_some() {
            // A node that receives no log entries would propose the same change for ever.
            if log.consensus.read_linearizable().await.is_err() {
                break;
            }
            let Some(change) = difference() else { break };
            match log.propose(Op::Alarms(change)).await.map(|reply| reply.result) {
                Ok(Ok(_)) => {}
                Ok(Err(refusal)) => {
                    tracing::warn!(%refusal, "the log refused this node's alarms");
                    break;
                }
                Err(error) => {
                    tracing::debug!(%error, "alarms are not in the log yet");
                    break;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KIND: AlarmKind = AlarmKind::Loop;

    fn texts(alarms: &Alarms) -> Vec<String> {
        alarms.raised().into_iter().map(|(_, _, text)| text).collect()
    }

    #[test]
    fn an_alarm_ends_once_its_cause_has_been_gone_for_a_while() {
        let alarms = Alarms::new(Metrics::new());
        let subject = Subject::Switch(Dpid(1));
        alarms.raise(subject.clone(), KIND, "a");
        alarms.clear(&subject, KIND);
        let now = Instant::now();
        alarms.expire(now);
        assert_eq!(texts(&alarms), ["a"], "it may come back at once");
        alarms.raise(subject.clone(), KIND, "a");
        alarms.expire(now + HOLD_DOWN * 2);
        assert_eq!(texts(&alarms), ["a"], "it came back");
        alarms.clear(&subject, KIND);
        alarms.expire(Instant::now() + HOLD_DOWN);
        assert!(texts(&alarms).is_empty());
    }

    #[test]
    fn clearing_a_switch_clears_the_alarms_of_its_ports() {
        let alarms = Alarms::new(Metrics::new());
        alarms.raise(Subject::Port(Dpid(1), openflow::PortNo(2)), KIND, "port");
        alarms.raise(Subject::Switch(Dpid(2)), KIND, "another switch");
        alarms.raise(Subject::Node(NodeId(1)), KIND, "node");
        alarms.clear_switch(Dpid(1));
        alarms.expire(Instant::now() + HOLD_DOWN);
        assert_eq!(texts(&alarms), ["node", "another switch"]);
    }

    #[test]
    fn the_number_and_size_of_alarms_are_bounded() {
        let alarms = Alarms::new(Metrics::new());
        for dpid in 0..=MAX_RAISED as u64 {
            alarms.raise(Subject::Switch(Dpid(dpid)), KIND, "x".repeat(2 * MAX_ALARM_TEXT));
        }
        assert_eq!(alarms.raised().len(), MAX_RAISED);
        assert_eq!(texts(&alarms)[0].len(), MAX_ALARM_TEXT);
        assert!(alarms.0.metrics.exposition().contains("baton_alarms{kind=\"loop\"} 1000\n"));
    }
}
