//! Migrations that the leader of the log opens, for drains and groups.

use crate::clock::millis;
use crate::cluster::log::Log;
use crate::log_target;
use consensus::MAX_COMMAND_BYTES;
use migration::MigrationId;
use migration::ownership::{Done, GroupMove, Level, Op, Ownership, Wish};
use std::time::Duration;

/// Time that one move has at most, to its commit.
pub(super) const MOVE_WITHIN: Duration = Duration::from_secs(5);
/// Bytes of a wish besides its reason, at most.
const WISH_BYTES: usize = 64;

/// Opens migrations in somebody's name, in as few entries of the log as its level allows; returns those that have opened.
pub(super) async fn open(
    log: &Log,
    actor: &str,
    moves: Vec<GroupMove>,
    within: Duration,
) -> Vec<MigrationId> {
    let wish = |GroupMove { dpid, to, reason }| {
        let (deadline_ms, nonce) = (millis(within), getrandom::u64().ok()?);
        Some(Wish { dpid, candidates: vec![to], reason, deadline_ms, nonce, ..Wish::default() })
    };
    let wishes: Vec<Wish> = moves.into_iter().filter_map(wish).collect();
    let longest =
        wishes.iter().map(|wish| wish.reason.len()).max().unwrap_or_default() + WISH_BYTES;
    let ops: Vec<Op> = if log.consensus.read(Ownership::level) >= Level::SECOND {
        let at_once = (MAX_COMMAND_BYTES / 2 / longest).max(1);
        wishes.chunks(at_once).map(|wishes| Op::OpenEach(wishes.to_vec())).collect()
    } else {
        wishes.into_iter().map(Op::Open).collect()
    };
    let mut opened = Vec::new();
    for op in ops {
        match log.decide_for(actor.to_owned(), op).await.map(|reply| reply.result) {
            Ok(Ok(Done::Opened(id))) => opened.push(id),
            Ok(Ok(Done::OpenedEach(ids))) => opened.extend(ids),
            Ok(other) => {
                tracing::debug!(target: log_target::MOVES, ?other, "a move was overtaken by events")
            }
            Err(error) => {
                tracing::warn!(target: log_target::MOVES, %error, "the leader could not open a migration")
            }
        }
    }
    opened
}
