//! What the log keeps of the applications at a switch: their durable state, and the outcome of their last writes.
//!
//! An event that writes to the log takes effect only after its write has won. If its node crashes in between, the next one finds
//! the [`Receipt`], and does not write again.

use super::apply::{Entry, Outcome};
use super::{AppWrite, Done, NodeId, Op, Ownership, Piece, Refusal, Token};
use baton_app::limits::MAX_DURABLE;
use baton_app::{CLUSTER, Change, Item, State};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) type Ledgers = BTreeMap<Dpid, Ledger>;

/// The ledger of a switch, or that of the copies for the cluster under [`CLUSTER`].
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Ledger {
    /// The token of the last writer. The source of a move may write until its successor has.
    token: Token,
    /// The last writes that have won, oldest first.
    pub receipts: Vec<Arc<Receipt>>,
    /// The last attempt that has failed, and why, unless it has only lost to another write.
    pub failure: Option<(u64, Option<String>)>,
    /// What each application has left at the switch.
    pub apps: BTreeMap<String, AppRecord>,
}

/// What a ledger says of one application.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct AppRecord {
    /// What nodes must know while it is down.
    pub marks: AppMarks,
    /// Its durable keys.
    pub durable: State,
    /// The node that runs its copy for the cluster.
    pub host: Option<NodeId>,
}

/// What nodes must know of an application at a switch while it is down.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct AppMarks {
    /// Whether its packets are dropped then.
    pub guards: bool,
    /// Whether it has had state that is not durable.
    pub has_state: bool,
}

/// All that one event writes to the log. It wins or fails as a whole.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct EventWrite {
    /// The switch.
    pub dpid: Dpid,
    /// The writer, and the token under which it began to serve.
    pub by: (NodeId, Token),
    /// What its receipt is to say.
    pub stub: Stub,
    /// Keys of the cluster's state.
    pub writes: Vec<AppWrite>,
    /// Durable keys, by application and the version of its state.
    pub durable: Vec<(String, u32, Vec<Change>)>,
}

/// Names an [`EventWrite`].
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Stub {
    /// A number of its own. Proposing it again changes nothing.
    pub attempt: u64,
    /// A digest of the event.
    pub event: u64,
    /// When it was proposed, in milliseconds since 1970.
    pub unix_ms: u64,
    /// A digest of what it writes.
    pub content: u64,
}

/// A write that has won.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Receipt {
    /// Which write it was.
    pub stub: Stub,
    /// By application and key, what it has replaced in the cluster's state.
    pub before: Vec<(String, String, Option<Item>)>,
}

/// Receipts of a switch. Other events may write before the one that a crash has interrupted comes again.
const KEPT_RECEIPTS: usize = 4;

impl EventWrite {
    /// Returns its commands, in order. `upload` is a number that no other proposer uses.
    pub fn ops(&self, upload: u64) -> Vec<Op> {
        Op::in_pieces(self, upload, Op::WriteEvent)
    }
}

impl Ownership {
    /// Returns each application that has left something at a switch, with that switch.
    pub fn recorded_apps(&self) -> impl Iterator<Item = (Dpid, &str)> {
        self.later.ledgers.iter().flat_map(|(dpid, it)| it.apps.keys().map(|app| (*dpid, &**app)))
    }

    /// Returns what applications have written for the events of a switch.
    pub fn ledger(&self, dpid: Dpid) -> Option<&Ledger> {
        self.later.ledgers.get(&dpid)
    }

    /// Returns what the log keeps of an application at a switch.
    pub fn app_record(&self, dpid: Dpid, app: &str) -> Option<&AppRecord> {
        self.ledger(dpid)?.apps.get(app)
    }

    /// Returns whether an application has had state at any switch.
    pub fn has_app_state(&self, app: &str) -> bool {
        let mut records = self.later.ledgers.values().filter_map(|ledger| ledger.apps.get(app));
        records.any(|record| record.marks.has_state || !record.durable.is_empty())
    }

    fn may_write(&self, EventWrite { dpid, by: (node, token), durable, .. }: &EventWrite) -> bool {
        if *dpid == CLUSTER {
            return durable.iter().all(|(app, ..)| {
                // An agenda is kept under `@` and its application's name.
                self.app_record(CLUSTER, app.trim_start_matches('@'))
                    .is_some_and(|it| it.host == Some(*node))
            });
        }
        let is_source = self.migration_of(*dpid).is_some_and(|migration| migration.source == *node);
        self.owner_of(*dpid) == Some(*node)
            || (is_source && self.ledger(*dpid).is_none_or(|it| it.token <= *token))
    }

    fn check_event(
        &self,
        EventWrite { dpid, writes, durable, .. }: &EventWrite,
    ) -> Result<(), Refusal> {
        self.check_app_writes(writes)?;
        let empty = State::default();
        let growth = |(app, _, changes): &(String, u32, Vec<Change>)| {
            let state = self.app_record(*dpid, app).map_or(&empty, |record| &record.durable);
            state.bytes_after(changes).saturating_sub(state.bytes())
        };
        let growth: usize = durable.iter().map(growth).sum();
        let all = self.later.ledgers.values().flat_map(|ledger| ledger.apps.values());
        if growth > 0
            && all.map(|record| record.durable.bytes()).sum::<usize>() + growth > MAX_DURABLE
        {
            return Err(Refusal::BadAppWrite(format!(
                "all durable state together may have {MAX_DURABLE} bytes; delete old keys"
            )));
        }
        Ok(())
    }
}

impl Entry<'_> {
    pub(super) fn write_event(&mut self, last: &Piece) -> Outcome {
        let write: EventWrite =
            postcard::from_bytes(&self.joined(last)?).map_err(|_| Refusal::UploadLost)?;
        let (dpid, attempt) = (write.dpid, write.stub.attempt);
        if !self.state.may_write(&write) {
            return Err(Refusal::NoOwner(dpid));
        }
        let checked = self.state.check_event(&write);
        if dpid == CLUSTER {
            // Its writer waits for the reply, and repeats no event after a crash.
            checked.clone()?;
        }
        self.end_upload(last);
        let ledger = self.ledger(dpid);
        let mut known = ledger
            .receipts
            .iter()
            .map(|it| it.stub.attempt)
            .chain(ledger.failure.as_ref().map(|it| it.0));
        match checked {
            _ if known.any(|known| known == attempt) => {}
            Err(Refusal::AppKeyChanged { .. }) => ledger.failure = Some((attempt, None)),
            Err(refusal) => ledger.failure = Some((attempt, Some(refusal.to_string()))),
            Ok(()) => self.store(write),
        }
        Ok(Done::Applied)
    }

    fn store(&mut self, EventWrite { dpid, by: (_, token), stub, writes, durable }: EventWrite) {
        let item = |it: &AppWrite| self.state.apps().get(&it.app)?.get(&it.key).cloned();
        let before = writes.iter().map(|it| (it.app.clone(), it.key.clone(), item(it))).collect();
        writes.into_iter().for_each(|write| self.put_app(write));
        let ledger = self.ledger(dpid);
        for (app, version, changes) in durable {
            let state = &mut ledger.apps.entry(app).or_default().durable;
            state.version = version;
            changes.iter().for_each(|change| state.apply(change));
        }
        ledger.token = token.max(ledger.token);
        ledger.receipts.extend((dpid != CLUSTER).then(|| Arc::new(Receipt { stub, before })));
        ledger.receipts.drain(..ledger.receipts.len().saturating_sub(KEPT_RECEIPTS));
    }

    pub(super) fn mark_app(&mut self, dpid: Dpid, app: String, marks: AppMarks) -> Outcome {
        self.state.switches.get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
        self.ledger(dpid).apps.entry(app).or_default().marks = marks;
        Ok(Done::Applied)
    }

    pub(super) fn host_app(
        &mut self,
        app: String,
        from: Option<NodeId>,
        to: Option<NodeId>,
    ) -> Outcome {
        if self.state.app_record(CLUSTER, &app).and_then(|record| record.host) != from {
            return Err(Refusal::HasOwner(CLUSTER));
        }
        self.ledger(CLUSTER).apps.entry(app).or_default().host = to;
        Ok(Done::Applied)
    }

    fn ledger(&mut self, dpid: Dpid) -> &mut Ledger {
        self.changes.ledgers.insert(dpid);
        self.state.later.ledgers.entry(dpid).or_default()
    }
}
