//! Holds an event back until its writes to the log have won, and has it asked again if they lose.
//!
//! ```text
//!   replies ──> barrier ──> Op::WriteEvent ──> receipt ──> the event takes effect, and the state names the receipt
//! ```
//!
//! The barrier confirms all earlier events, so a crash can interrupt only this one. Its receipt is then one that the state does not name.
//! A write that has lost needs no second barrier. During such a barrier, a nearer switch would change the key again, and so would always win.

use super::Apps;
use super::replies::Occasion;
use crate::apps::chain::{Job, Presence};
use crate::apps::digest;
use crate::apps::journal::identity;
use crate::seat::cx::Cx;
use crate::seat::{Io, SeatEvent};
use baton_app::protocol::{Command, Event, Input, Reply};
use baton_app::{Change, State};
use migration::Token;
use openflow::{Message, Xid};
use state::{EventWrite, Op, Ownership, Receipt, Refusal, Stub};
use std::sync::Arc;
use std::time::Duration;

/// The writes of a switch's events.
#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    /// The token under which this node began to lead.
    token: Token,
    pending: Option<Pending>,
    /// The writes that have won, and whose events have not taken effect; each with its age in ticks.
    won: Vec<(Arc<Receipt>, u32)>,
    /// The attempts among them for which an application has been told to rewind.
    rewound: Vec<(u64, usize)>,
    /// The event whose write the log has refused, and why.
    refused: Option<(u64, String)>,
    /// The attempt that the next event rests on.
    granted: Option<u64>,
    /// The event whose barrier has returned, until anything takes effect.
    confirmed: Option<u64>,
    attempts: u64,
    /// The applications whose durable keys are to be compared with the log.
    pub(super) unaligned: std::collections::BTreeSet<usize>,
}

#[derive(Clone, Debug)]
struct Pending {
    write: EventWrite,
    barrier: Option<Xid>,
    proposed_at: Option<Duration>,
}

/// What becomes of the next event.
#[derive(Debug, Eq, PartialEq)]
pub(crate) enum Turn {
    Proceed,
    Wait,
    /// The caller sends a checkpoint, and calls [`Apps::send_barrier`].
    Confirm,
    /// Its write is on the way to the log. The ticks must run, which repeat it.
    Proposed,
    /// It must be asked again.
    Again,
}

/// The name under which the replica lists the receipts whose events have taken effect.
const USED: &str = "@";
/// The digest in a write that belongs to no event.
const NO_EVENT: u64 = 0;
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// Ticks after which the event of a receipt is not expected any more.
const MAX_AGE: u32 = 50;

impl Conditions {
    pub(super) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    pub(super) fn is_calm(&self) -> bool {
        self.pending.is_none() && self.won.is_empty()
    }

    pub(super) fn ask_again(&mut self) {
        (self.rewound, self.granted) = (Vec::new(), None);
    }

    /// Returns the time and the view with which an interrupted event is asked again.
    #[inline]
    pub(super) fn rewind(&mut self, app: usize, name: &str, event: &Event) -> Option<(u64, Input)> {
        let is_due = |it: &&Arc<Receipt>| {
            !self.rewound.contains(&(it.stub.attempt, app)) && it.stub.event == identity(event)
        };
        let receipt = self.won.iter().map(|(receipt, _)| receipt).find(is_due)?;
        self.rewound.push((receipt.stub.attempt, app));
        let own = receipt.before.iter().filter(|(of, ..)| of == name);
        Some((
            receipt.stub.unix_ms,
            Input::Rewind(own.map(|(_, key, item)| (key.clone(), item.clone())).collect()),
        ))
    }

    /// Proposes the pending write if `xid` is its barrier; returns whether it is.
    pub(super) fn handle_reply(&mut self, out: &mut impl Io, xid: Xid) -> bool {
        let Some(pending) = self.pending.as_mut().filter(|it| it.barrier == Some(xid)) else {
            return false;
        };
        self.confirmed = Some(pending.write.stub.event);
        pending.propose(out);
        true
    }
}

impl Pending {
    fn propose(&mut self, out: &mut impl Io) {
        self.proposed_at = Some(out.now());
        out.propose_in_order(self.write.ops(self.write.stub.attempt));
    }
}

impl Apps {
    /// Begins to lead with a state that `is_exact`, or has missed changes, or `is_lost`.
    pub(super) fn open_ledger(&mut self, cx: &mut Cx<'_, impl Io>, is_exact: bool, is_lost: bool) {
        self.conditions = Conditions { token: cx.view.log.token, ..Conditions::default() };
        self.follow_ledger(cx);
        for (app, desk) in self.desks.iter_mut().enumerate() {
            desk.marks[0] = desk.marks[1];
            if is_lost && std::mem::take(&mut desk.marks[0].has_state) {
                cx.out.report(SeatEvent::StateLost(app));
            }
        }
        if is_exact {
            return;
        }
        while let Some((receipt, _)) = self.conditions.won.last() {
            self.use_receipt(cx, receipt.stub.attempt);
        }
        for (name, desk) in self.names.iter().zip(&self.desks) {
            let kept = cx
                .out
                .read(|state| state.app_record(cx.view.dpid, name).map(|it| it.durable.clone()));
            let (Some(kept), empty) = (kept, State::default()) else { continue };
            let state = self.replica.state(name).unwrap_or(&empty);
            let durable =
                state.iter().filter(|(key, _)| desk.options.is_durable(key) && !kept.is_empty());
            let keys = kept
                .iter()
                .chain(durable)
                .map(|(key, _)| key)
                .filter(|key| kept.get(key) != state.get(key));
            let changes = keys
                .map(|key| Change { key: key.to_owned(), value: kept.get(key).cloned() })
                .collect();
            self.replica.change(
                name,
                if state.is_empty() { kept.version } else { state.version },
                changes,
            );
        }
    }

    /// Reads what the log keeps of this switch's applications.
    pub(crate) fn follow_ledger(&mut self, cx: &mut Cx<'_, impl Io>) {
        let known = cx.out.read(|state| {
            let ledger = state.ledger(cx.view.dpid).filter(|_| self.leads)?;
            for (desk, name) in self.desks.iter_mut().zip(&self.names) {
                desk.marks[1] =
                    ledger.apps.get(name).map(|record| record.marks).unwrap_or_default();
            }
            Some((ledger.receipts.clone(), ledger.failure.clone()))
        });
        for (app, desk) in self.desks.iter().enumerate() {
            self.chain.set_guards(app, desk.options.guards || desk.marks[1].guards);
        }
        let (Some((receipts, failure)), all) = (known, &mut self.conditions) else { return };
        for receipt in receipts {
            let attempt = receipt.stub.attempt;
            let is_used = self
                .replica
                .state(USED)
                .is_some_and(|used| used.get(&attempt.to_string()).is_some());
            if !is_used && all.won.iter().all(|(known, _)| known.stub.attempt != attempt) {
                all.pending.take_if(|pending| pending.write.stub.attempt == attempt);
                all.won.extend((receipt.stub.event != NO_EVENT).then_some((receipt, 0)));
            }
        }
        if let Some((attempt, why)) = failure
            && let Some(failed) =
                all.pending.take_if(|pending| pending.write.stub.attempt == attempt)
        {
            all.refused = why.map(|why| (failed.write.stub.event, why));
        }
    }

    /// Proposes again what may have been lost, and gives up receipts whose events do not come.
    pub(super) fn tick_ledger(&mut self, cx: &mut Cx<'_, impl Io>) {
        let is_late =
            |it: &&mut Pending| it.proposed_at.is_some_and(|at| cx.out.now() >= at + RETRY_AFTER);
        if let Some(pending) = self.conditions.pending.as_mut().filter(is_late) {
            pending.propose(cx.out);
        }
        if cx.gate.may_write(cx.out) && !self.is_any_away() {
            self.conditions.won.iter_mut().for_each(|(_, age)| *age += 1);
            if let Some((receipt, MAX_AGE..)) = self.conditions.won.first() {
                self.use_receipt(cx, receipt.stub.attempt);
            }
            let is_free = self.conditions.is_calm();
            if let Some(&app) = self.conditions.unaligned.first().filter(|_| is_free) {
                match self.conditions.refused.take_if(|(event, _)| *event == NO_EVENT) {
                    Some((_, why)) => {
                        self.conditions.unaligned.remove(&app);
                        cx.out.report(SeatEvent::AppFailed(app, &why));
                    }
                    None => self.align_durable(cx, app),
                }
            }
        }
    }

    /// Tells the log what nodes must know while an application is down, if it says something else.
    pub(super) fn propose_marks(&mut self, cx: &mut Cx<'_, impl Io>) {
        for (app, desk) in self.desks.iter_mut().enumerate() {
            if matches!(self.chain.presence(app), Presence::Up { .. }) {
                desk.marks[0].guards = desk.options.guards;
            }
            // The record shows later which flows are those of an application that was removed.
            let has_flows = desk
                .agenda
                .as_ref()
                .is_some_and(|it| it.mark(super::replies::PRIORITIES).is_some());
            let lacks_record =
                || cx.out.read(|state| state.app_record(cx.view.dpid, &self.names[app]).is_none());
            if desk.marks[0] != desk.marks[1] || has_flows && lacks_record() {
                cx.out.propose(Op::MarkApp(cx.view.dpid, self.names[app].clone(), desk.marks[0]));
            }
        }
    }

    /// Decides whether the next event may take effect.
    pub(crate) fn next_turn(&mut self, cx: &mut Cx<'_, impl Io>, occasion: Occasion<'_>) -> Turn {
        let Some(job) = self.chain.complete() else { return Turn::Proceed };
        if self.conditions.is_pending()
            || job.replies.iter().any(|(_, reply)| occasion.awaits_declared(reply))
        {
            return Turn::Wait;
        }
        if let Some((app, source)) = &job.source
            && self.desks[*app].agenda.as_ref().is_some_and(|agenda| agenda.is_void(source))
        {
            return self.again();
        }
        if self.conditions.granted.is_some() {
            return Turn::Proceed;
        }
        let writes = |(app, reply): &(usize, Reply)| {
            reply.commands.iter().any(|command| matches!(command, Command::Set { .. }))
                || reply.changes.iter().any(|it| self.desks[*app].options.is_durable(&it.key))
        };
        if !job.replies.iter().any(writes) {
            return Turn::Proceed;
        }
        let (write, writers) = self.write_of(cx, job, occasion);
        if writers.is_empty() {
            return Turn::Proceed;
        }
        if let Some((_, why)) =
            self.conditions.refused.take().filter(|(event, _)| *event == write.stub.event)
        {
            self.chain.fail(&writers, &why);
            return Turn::Proceed;
        }
        self.decide(cx, write)
    }

    fn decide(&mut self, cx: &mut Cx<'_, impl Io>, write: EventWrite) -> Turn {
        // The state that the write is checked against must not be newer than the receipts.
        let checked = cx.out.read(|state| state.check_app_writes(&write.writes));
        self.follow_ledger(cx);
        let mut won = self.conditions.won.iter().map(|(receipt, _)| receipt.stub);
        if let Some(Stub { attempt, content, .. }) = won.find(|stub| stub.event == write.stub.event)
        {
            cx.out.share_with_apps();
            if content == write.stub.content && cx.out.read(|state| is_stored(state, &write)) {
                self.conditions.granted = Some(attempt);
                return Turn::Proceed;
            }
            if self.conditions.rewound.iter().any(|(rewound, _)| *rewound == attempt) {
                // The handler decides differently this time, so this is a new write.
                self.use_receipt(cx, attempt);
            }
            return self.again();
        }
        if let Err(Refusal::AppKeyChanged { .. }) = checked {
            cx.out.share_with_apps();
            return self.again();
        }
        if self.conditions.confirmed == Some(write.stub.event) {
            mark!(lost_write_is_repeated_at_once);
            self.begin_write(cx.out, write).propose(cx.out);
            return Turn::Proposed;
        }
        self.begin_write(cx.out, write);
        Turn::Confirm
    }

    pub(crate) fn send_barrier(&mut self, out: &mut impl Io) {
        if let Some(pending) = &mut self.conditions.pending {
            pending.barrier = Some(out.send(&Message::BarrierRequest));
        }
    }

    fn again(&mut self) -> Turn {
        self.start_over();
        Turn::Again
    }

    /// Returns what the replies that will take effect write, and the applications that write.
    fn write_of(
        &self,
        cx: &Cx<'_, impl Io>,
        job: &Job,
        occasion: Occasion<'_>,
    ) -> (EventWrite, Vec<usize>) {
        let (mut writes, mut durable, mut writers) = (Vec::new(), Vec::new(), Vec::new());
        for (app, reply) in &job.replies {
            let Presence::Up { manifest, .. } = self.chain.presence(*app) else { continue };
            let changes = Vec::from_iter(
                reply
                    .changes
                    .iter()
                    .filter(|it| self.desks[*app].options.is_durable(&it.key))
                    .cloned(),
            );
            let Ok(effects) = self.prepare(cx, *app, &mut reply.clone(), &job.event, occasion)
            else {
                break;
            };
            writers.extend((!effects.writes.is_empty() || !changes.is_empty()).then_some(*app));
            writes.extend(effects.writes);
            durable.extend(
                (!changes.is_empty())
                    .then(|| (self.names[*app].clone(), manifest.version, changes)),
            );
        }
        let (event, content) = (identity(&job.event), digest(&(&writes, &durable)));
        let stub = Stub { attempt: 0, event, unix_ms: job.unix_ms.unwrap_or_default(), content };
        (
            EventWrite {
                dpid: cx.view.dpid,
                by: (cx.out.me(), self.conditions.token),
                stub,
                writes,
                durable,
            },
            writers,
        )
    }

    /// Writes some of the keys in which the log differs from a new copy's state: they have become durable, or no longer are.
    fn align_durable(&mut self, cx: &mut Cx<'_, impl Io>, app: usize) {
        let (name, options, empty) = (&self.names[app], &self.desks[app].options, State::default());
        let (state, mut bytes) = (self.replica.state(name).unwrap_or(&empty), 0);
        let wanted = |key: &str| state.get(key).filter(|_| options.is_durable(key));
        let (changes, is_older): (Vec<_>, _) = cx.out.read(|log| {
            let kept = log.app_record(cx.view.dpid, name).map_or(&empty, |record| &record.durable);
            let own = state
                .iter()
                .take_while(|_| !options.durable.is_empty())
                .filter(|(key, _)| kept.get(key).is_none());
            let keys = kept
                .iter()
                .chain(own)
                .map(|(key, _)| key)
                .filter(|key| kept.get(key) != wanted(key));
            let changes =
                keys.map(|key| Change { key: key.to_owned(), value: wanted(key).cloned() });
            let fits = |change: &Change| {
                let had_room = bytes < baton_app::limits::MAX_CHANGES;
                bytes += change.bytes();
                had_room
            };
            (changes.take_while(fits).collect(), !kept.is_empty() && kept.version != state.version)
        });
        let keys =
            (!changes.is_empty() || is_older).then(|| (name.clone(), state.version, changes));
        let durable = Vec::from_iter(keys.or_else(|| self.unlogged_guard(cx, app)));
        if durable.is_empty() {
            self.conditions.unaligned.remove(&app);
            return;
        }
        let (dpid, by) = (cx.view.dpid, (cx.out.me(), self.conditions.token));
        self.begin_write(cx.out, EventWrite { dpid, by, durable, ..EventWrite::default() })
            .propose(cx.out);
    }

    fn begin_write(&mut self, out: &impl Io, mut write: EventWrite) -> &mut Pending {
        self.conditions.attempts += 1;
        write.stub.attempt =
            digest(&(write.dpid, write.by, out.unix_us(), self.conditions.attempts));
        self.conditions.pending.insert(Pending { write, barrier: None, proposed_at: None })
    }

    /// Takes in that the next event takes effect.
    #[inline]
    pub(super) fn use_grant(&mut self, cx: &Cx<'_, impl Io>) {
        self.conditions.confirmed = None;
        if let Some(attempt) = self.conditions.granted.take() {
            self.use_receipt(cx, attempt);
        }
    }

    fn use_receipt(&mut self, cx: &Cx<'_, impl Io>, attempt: u64) {
        self.conditions.confirmed = None;
        self.conditions.won.retain(|(receipt, _)| receipt.stub.attempt != attempt);
        let kept = cx.out.read(|state| {
            state.ledger(cx.view.dpid).map(|it| it.receipts.clone()).unwrap_or_default()
        });
        let listed = self
            .replica
            .state(USED)
            .into_iter()
            .flat_map(State::iter)
            .map(|(key, _)| key.to_owned());
        let old = listed.filter(|key| kept.iter().all(|it| it.stub.attempt.to_string() != *key));
        let new = Change { key: attempt.to_string(), value: Some([].into()) };
        self.replica.change(
            USED,
            0,
            old.map(|key| Change { key, value: None }).chain([new]).collect(),
        );
    }
}

/// Returns whether no later write has replaced the durable keys of `write`.
fn is_stored(state: &Ownership, write: &EventWrite) -> bool {
    write.durable.iter().all(|(app, _, changes)| {
        let last: std::collections::BTreeMap<_, _> =
            changes.iter().map(|it| (&it.key, it.value.as_ref())).collect();
        state
            .app_record(write.dpid, app)
            .is_some_and(|it| last.iter().all(|(key, value)| it.durable.get(key) == *value))
    })
}
