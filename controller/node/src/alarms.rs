//! What is wrong at this node or at its switches, told to the cluster until it is over.
//!
//! ```text
//!  session, application, timer ── raise, clear ──> Alarms ── difference to the log ──> Op::Alarms ──> `baton status` anywhere
//! ```
//!
//! Raising and clearing never wait. An alarm that comes and goes is one alarm until it has been quiet for a while. While the
//! cluster has members that know of no alarms, only this node's own status and log tell them.

use crate::clock::next_round;
use crate::cluster::log::Log;
use crate::log_target;
use crate::metrics::Metrics;
use migration::ownership::{
    Alarm, AlarmChange, AlarmKind, Level, MAX_ALARM_CHANGES, MAX_ALARM_TEXT, Op, Ownership, Subject,
};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// The alarms of this node; a cheap handle.
#[derive(Clone, Debug)]
pub struct Alarms(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    raised: Mutex<BTreeMap<(Subject, AlarmKind), Raised>>,
    news: Notify,
    metrics: Metrics,
}

#[derive(Clone, Debug, Eq, PartialEq)]
struct Raised {
    text: String,
    /// Since when its cause is gone.
    over: Option<Instant>,
}

/// Time for which a cause must be gone before its alarm is cleared.
const CALM: Duration = Duration::from_secs(3);
/// Alarms of one node; more are only logged.
const MAX_RAISED: usize = 1_000;
/// Time for more alarms to come, so that they share one entry of the log.
const GATHER: Duration = Duration::from_millis(20);
/// Time between two comparisons with the log.
const ROUND_EVERY: Duration = Duration::from_secs(1);

impl Alarms {
    /// Returns alarms of which none is raised.
    pub fn new(metrics: Metrics) -> Self {
        Self(Arc::new(Inner { raised: Mutex::default(), news: Notify::new(), metrics }))
    }

    /// Raises an alarm, or gives it another text. The text says what is wrong and what to do, without a full stop.
    pub fn raise(&self, subject: Subject, kind: AlarmKind, text: impl Into<String>) {
        let mut text = text.into();
        text.truncate(text.floor_char_boundary(MAX_ALARM_TEXT));
        let news = self.look(|raised| {
            let count = raised.len();
            let known = raised.get(&(subject.clone(), kind));
            if known.is_some_and(|known| known.text == text && known.over.is_none()) {
                return false;
            }
            if known.is_none() {
                tracing::warn!(target: log_target::ALARMS, %subject, kind = kind.name(), text, "alarm");
            }
            if known.is_some() || count < MAX_RAISED {
                raised.insert((subject, kind), Raised { text, over: None });
            }
            true
        });
        if news {
            self.0.news.notify_one();
        }
    }

    /// Says that the cause of an alarm is gone.
    pub fn clear(&self, subject: &Subject, kind: AlarmKind) {
        self.end(|(about, of)| (about, *of) == (subject, kind));
    }

    /// Says that this node has nothing more to say of a switch: another owns it, or it is gone.
    pub fn clear_switch(&self, dpid: Dpid) {
        self.end(|(about, _)| match about {
            Subject::Switch(switch) | Subject::Port(switch, _) => *switch == dpid,
            Subject::Node(_) | Subject::Certificate(_) => false,
        });
    }

    /// Returns the alarms of this node, with their texts.
    pub fn raised(&self) -> Vec<(Subject, AlarmKind, String)> {
        let copy = |((subject, kind), alarm): (&(Subject, AlarmKind), &Raised)| {
            (subject.clone(), *kind, alarm.text.clone())
        };
        self.look(|raised| raised.iter().map(copy).collect())
    }

    fn end(&self, ends: impl Fn(&(Subject, AlarmKind)) -> bool) {
        let now = Instant::now();
        self.look(|raised| {
            for (_, alarm) in raised.iter_mut().filter(|(alarm, _)| ends(alarm)) {
                alarm.over.get_or_insert(now);
            }
        });
    }

    /// Drops what has been quiet for long enough.
    fn settle(&self, now: Instant) {
        self.look(|raised| {
            raised.retain(|(subject, kind), alarm| {
                let lasts = alarm.over.is_none_or(|over| now < over + CALM);
                if !lasts {
                    tracing::info!(target: log_target::ALARMS, %subject, kind = kind.name(), "alarm cleared");
                }
                lasts
            });
        });
    }

    fn look<R>(&self, look: impl FnOnce(&mut BTreeMap<(Subject, AlarmKind), Raised>) -> R) -> R {
        // Each critical section leaves the table whole, even if it panics.
        let mut raised = self.0.raised.lock().unwrap_or_else(PoisonError::into_inner);
        let result = look(&mut raised);
        self.0.metrics.alarms(raised.keys().map(|(_, kind)| *kind));
        result
    }

    /// Returns what the log should learn of the alarms of this node, as much as fits one entry.
    fn difference(&self, log: &Log, state: &Ownership) -> Option<AlarmChange> {
        let told: BTreeMap<(Subject, AlarmKind), &str> = state
            .alarms()
            .iter()
            .filter(|(Alarm { node: by, .. }, _)| *by == log.id)
            .map(|(alarm, details)| ((alarm.subject.clone(), alarm.kind), details.text.as_str()))
            .collect();
        self.look(|raised| {
            let new = raised.iter().filter(|(alarm, it)| told.get(alarm) != Some(&&*it.text));
            let new = new.map(|((subject, kind), it)| (subject.clone(), *kind, it.text.clone()));
            let new: Vec<_> = new.take(MAX_ALARM_CHANGES).collect();
            let over = told.keys().filter(|alarm| !raised.contains_key(alarm)).cloned();
            let cleared: Vec<_> = over.take(MAX_ALARM_CHANGES - new.len()).collect();
            let boot = log.boot();
            let change = AlarmChange { node: log.id, boot, raised: new, cleared };
            (!change.raised.is_empty() || !change.cleared.is_empty()).then_some(change)
        })
    }
}

/// Keeps what the log says of this node's alarms true, for the life of the process.
pub(crate) async fn keep(log: Log, alarms: Alarms) {
    loop {
        tokio::select! {
            () = alarms.0.news.notified() => tokio::time::sleep(GATHER).await,
            () = next_round(ROUND_EVERY) => {}
        }
        alarms.settle(Instant::now());
        let knows = |state: &Ownership| {
            let boot = log.boot();
            let registered = state.nodes().get(&log.id).is_some_and(|it| it.boot == boot);
            registered && state.level() >= Level::SECOND && !log.is_leaving()
        };
        let difference = || {
            let compare = |state: &Ownership| alarms.difference(&log, state);
            log.consensus.read(|state| knows(state).then(|| compare(state)).flatten())
        };
        while difference().is_some() {
            // A node that gets nothing of the log would never see there what it has told.
            if log.consensus.read_linearizable().await.is_err() {
                break;
            }
            let Some(change) = difference() else { break };
            match log.propose(Op::Alarms(change)).await.map(|reply| reply.result) {
                Ok(Ok(_)) => {}
                Ok(Err(refusal)) => {
                    tracing::warn!(target: log_target::ALARMS, %refusal, "the cluster does not learn of alarms of this node");
                    break;
                }
                Err(error) => {
                    tracing::debug!(target: log_target::ALARMS, %error, "alarms not told to the log yet");
                    break;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::NodeId;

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
        alarms.settle(now);
        assert_eq!(texts(&alarms), ["a"], "it may come back at once");
        alarms.raise(subject.clone(), KIND, "a");
        alarms.settle(now + CALM * 2);
        assert_eq!(texts(&alarms), ["a"], "it came back");
        alarms.clear(&subject, KIND);
        alarms.settle(Instant::now() + CALM);
        assert!(texts(&alarms).is_empty());
    }

    #[test]
    fn a_switch_that_is_gone_takes_the_alarms_of_its_ports_along() {
        let alarms = Alarms::new(Metrics::new());
        alarms.raise(Subject::Port(Dpid(1), openflow::PortNo(2)), KIND, "port");
        alarms.raise(Subject::Switch(Dpid(2)), KIND, "another switch");
        alarms.raise(Subject::Node(NodeId(1)), KIND, "node");
        alarms.clear_switch(Dpid(1));
        alarms.settle(Instant::now() + CALM);
        assert_eq!(texts(&alarms), ["node", "another switch"]);
    }

    #[test]
    fn no_more_are_kept_than_the_bound_allows() {
        let alarms = Alarms::new(Metrics::new());
        for dpid in 0..=MAX_RAISED as u64 {
            alarms.raise(Subject::Switch(Dpid(dpid)), KIND, "x".repeat(2 * MAX_ALARM_TEXT));
        }
        assert_eq!(alarms.raised().len(), MAX_RAISED);
        assert_eq!(texts(&alarms)[0].len(), MAX_ALARM_TEXT);
        assert!(alarms.0.metrics.exposition().contains("baton_alarms{kind=\"loop\"} 1000\n"));
    }
}
