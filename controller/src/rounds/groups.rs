//! Carries group migrations out: what only the leader of the log does.

use super::moves::{self, MOVE_WITHIN};
use crate::cluster::log::Log;
use migration::ownership::{GroupId, GroupTask, Note, Op};
use std::time::Duration;
use tokio::time::sleep;

/// Pause before something that has failed is tried again.
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// Moves the switches of every group whenever this node leads, for the life of the process.
pub(crate) async fn keep(log: Log) {
    let (mut feed, mut leadership) = (log.feed.clone(), log.consensus.leader());
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        feed.take();
        let steps: Vec<_> = log.consensus.read(|state| {
            state
                .running_groups()
                .map(|(&id, it)| (id, it.note.clone(), state.next_step(it)))
                .collect()
        });
        let has_work = !steps.is_empty();
        // A leader without a lease may not have applied what its predecessor did.
        if log.lease.is_valid() {
            for (id, note, step) in steps {
                take(&log, id, &note, step).await;
            }
        }
        tokio::select! {
            news = feed.next() => if news.is_none() { return },
            () = sleep(RETRY_AFTER), if has_work => {}
        }
    }
}

async fn take(log: &Log, id: GroupId, note: &Note, step: GroupTask) {
    match step {
        GroupTask::Open { mut moves, repeats } => {
            if repeats {
                sleep(RETRY_AFTER).await;
            }
            let colon = if note.reason.is_empty() { "" } else { ": " };
            for step in moves.iter_mut().filter(|step| step.reason.is_empty()) {
                step.reason = format!("group {id}{colon}{}", note.reason);
            }
            moves::open(log, &note.actor, moves, MOVE_WITHIN).await;
        }
        GroupTask::Enter(stage, trouble) => {
            tracing::info!(group = %id, stage = stage.name(), trouble, "a group migration enters another stage");
            if let Err(error) = log.decide(Op::AdvanceGroup { id, stage, trouble }).await {
                tracing::warn!(%error, "the stage of a group migration is not in the log yet");
            }
        }
    }
}
