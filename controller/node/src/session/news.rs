//! What a seat tells of itself, as log lines, metrics and alarms.

use super::desk::Desk;
use crate::log_target;
use migration::engine::{Outcome, Side};
use migration::ownership::{AlarmKind, Migration, Ownership, Subject};
use migration::seat::{Fate, Guarantees, News, Outside, Party, Refused};
use openflow::{Dpid, ErrorCode, TableId};
use std::sync::atomic::Ordering;

impl Desk<'_> {
    pub(super) fn take_in(&mut self, news: News<'_>) {
        let (dpid, metrics) = (self.post.dpid, &self.io.node.metrics);
        match news {
            // Both come with every packet-in.
            News::Heard(Fate::Processed | Fate::Held) => {}
            News::Processed => self.io.tally.packet_in(self.io.now),
            News::Heard(Fate::Discarded) => metrics.discarded(1),
            News::Heard(Fate::Overflowed) => metrics.overflowed(1),
            News::Gate { order, released, held } => {
                metrics.released(order, released as u64, held as u64);
            }
            News::Fenced(kind) => {
                self.post.card.fenced.fetch_add(1, Ordering::Relaxed);
                metrics.fenced(kind);
            }
            News::Owns(token) => metrics.owned(dpid, token.is_some()),
            News::Disowned => self.io.node.alarms.clear_switch(dpid),
            News::Answers { role, token, after } => {
                if let Some(after) = after.filter(|_| self.has_predecessor()) {
                    metrics.taken_over(after.as_secs_f64());
                }
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, %token, ?role, "answers for the switch");
            }
            News::LeaseLapsed => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, "no lease: packet-ins are held back")
            }
            News::LeaseBack(held) => {
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, held, "the lease is back")
            }
            News::Joined(party) => {
                let side = party.engine().side();
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, migration = %party.id(), ?side, "joined a migration");
            }
            News::Declined(migration, reason) => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, %migration, reason, "refused to take part in a migration");
            }
            News::Step(action) => {
                tracing::trace!(target: log_target::SESSION_EVENTS, %dpid, ?action, "next step of a migration")
            }
            News::Left { party, outcome, record, .. } => self.log_end(party, outcome, record),
            News::NothingKept(migration) => {
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, %migration, "nothing is kept for the winner: the session ended in between");
            }
            News::StrayMarker => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, "a marker of no migration")
            }
            News::ForgedMarker(by) => self.post.suspicions.forged_marker(by),
            News::Unreadable(migration, why) => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, %migration, %why, "what another node handed over cannot be read");
            }
            News::Refused(what, code) => log_refusal(dpid, what, code),
            News::SwitchRestarted => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, "the switch has restarted")
            }
            News::NewerElection(generation) => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, generation = generation.0, "the switch has heard of a newer election than the log");
                // The node's presence round tells the log, whose token then grows beyond it.
                self.io.node.registry.touch(dpid);
            }
            News::MissFlowPut => {
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, "the flow that asks about packets is missing: it is put again");
            }
            News::MissFlow(taken) => self.judge_miss_flow(taken),
            News::Metered(is_metered) => metrics.metered(is_metered),
            News::MeterChanged(deed) => {
                tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, ?deed, "the meter at the switch")
            }
        }
    }

    /// Returns whether another node owned the switch before: the first owner takes over from nobody.
    fn has_predecessor(&self) -> bool {
        let dpid = self.post.dpid;
        let last = |state: &Ownership| state.switches().get(&dpid)?.history.back()?.from;
        self.read(last).is_some()
    }

    fn log_end(&self, party: &Party, outcome: Outcome, record: Option<&Migration>) {
        let (dpid, side) = (self.post.dpid, party.engine().side());
        tracing::info!(target: log_target::SESSION_EVENTS, %dpid, migration = %party.id(), ?side, ?outcome, "left a migration");
        let was_source = matches!(side, Side::Source | Side::Keeper);
        // One node counts each migration: the winner, or the source if nothing moved.
        let counts = match outcome {
            Outcome::Done => !was_source,
            Outcome::Aborted => was_source,
            _ => false,
        };
        if let Some(migration) = record.filter(|_| counts) {
            self.io.node.metrics.migration_finished(migration);
        }
    }

    fn judge_miss_flow(&self, taken: Result<(), (TableId, ErrorCode)>) {
        let (switch, alarms) = (Subject::Switch(self.post.dpid), &self.io.node.alarms);
        let Err((table, code)) = taken else {
            return alarms.clear(&switch, AlarmKind::MissFlowRefused);
        };
        let text = format!(
            "it refuses, in table {}, the flow by which it asks its controller about packets ({}), so that hosts do \
             not reach each other: make room there, or name another table under [openflow] in each node's configuration",
            table.0,
            code.name().map_or_else(|| code.to_string(), str::to_owned),
        );
        alarms.raise(switch, AlarmKind::MissFlowRefused, text);
    }

    /// Logs what the switch has turned out to lack, or to have after all.
    pub(super) fn log_guarantees(&self, before: Guarantees, now: Guarantees) {
        let dpid = self.post.dpid;
        match (before.roles, now.roles) {
            (true, false) => tracing::warn!(target: log_target::SESSION_EVENTS, %dpid,
                "the switch gives no roles: this node's lease alone decides whether it serves the switch"),
            (false, true) => {
                tracing::info!(target: log_target::SESSION_EVENTS, %dpid, "the switch gives roles after all")
            }
            _ => {}
        }
        if before.generations && !now.generations {
            tracing::info!(target: log_target::SESSION_EVENTS, %dpid, "the switch does not remember generation ids");
        }
    }
}

fn log_refusal(dpid: Dpid, what: Refused, code: ErrorCode) {
    match what {
        Refused::Role if code == ErrorCode::ROLE_STALE => {
            tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, "the switch refused a role: it has heard of a newer election");
        }
        Refused::PartyRole => {
            tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, %code, "the switch refused a role during a migration")
        }
        Refused::Marker => {
            tracing::warn!(target: log_target::SESSION_EVENTS, %dpid, %code, "the switch refused the marker of a migration")
        }
        Refused::Role | Refused::Barrier | Refused::Command | Refused::Other => {
            tracing::debug!(target: log_target::SESSION_EVENTS, %dpid, ?what, %code, "the switch refused a message");
        }
    }
}
