//! Tells the seeds where their cluster is, while none of them is in it. Otherwise empty ones would found another.

use super::founding::Greeting;
use super::search::greet;
use crate::cluster::log::Log;
use crate::transport::security::Security;
use std::time::Duration;
use tokio::task::JoinSet;

/// A third of the time for which a founder listens before it proposes.
const INTERVAL: Duration = Duration::from_millis(500);
/// Rounds with a member among the seeds after which the leader rests until the nodes change. A removed node answers for some seconds.
const ENOUGH_ANSWERS: usize = 30;

/// Invites the `seeds` to this node's `address` whenever it leads.
pub(crate) async fn invite_seeds(
    log: Log,
    security: Security,
    address: String,
    seeds: Vec<String>,
) {
    let mut leadership = log.consensus.leader();
    // Seeds may be host names, so only their answers tell whether one is a member.
    let (mut known, mut answers, mut calls) = (Vec::new(), 0, JoinSet::new());
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        let greetings = Vec::from_iter(std::iter::from_fn(|| calls.try_join_next()));
        answers +=
            usize::from(greetings.iter().any(|it| matches!(it, Ok(Greeting::Member { .. }))));
        let nodes = log.consensus.read(|state| {
            Vec::from_iter(state.nodes().iter().map(|(id, node)| (*id, node.is_up())))
        });
        if nodes != known {
            (known, answers) = (nodes, 0);
        }
        for seed in seeds.iter().filter(|_| answers < ENOUGH_ANSWERS) {
            let (security, seed, address) = (security.clone(), seed.clone(), address.clone());
            calls.spawn(async move { greet(&security, &seed, Some(address)).await });
        }
        log.consensus.rest(INTERVAL).await;
    }
}
