//! Tells the log that this node is up, and which switches it has sessions with: what is and what the log says are compared, and
//! the difference is proposed, until there is none.
//!
//! Nothing is proposed that this node could not see in its own log afterwards: it would propose it for ever.

use crate::clock::next_round;
use crate::cluster::feed::Feed;
use crate::cluster::joining;
use crate::cluster::log::Log;
use crate::cluster::member::Member;
use crate::cluster::peers::Peers;
use crate::log_target;
use crate::registry::{Letter, Registry};
use consensus::News;
use migration::NodeId;
use migration::ownership::{Addresses, Done, Op, Refusal, Reply, Sighting};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Longest time between two comparisons.
const ROUND_EVERY: Duration = Duration::from_millis(500);
/// Time for more sessions to come, so that they share one entry of the log.
const GATHER: Duration = Duration::from_millis(5);
/// Time without a lease after which this node asks whether it was removed.
const ALONE_FOR: Duration = Duration::from_secs(1);
/// How often another process may take this one's place before this one ends, whichever began later.
const MOST_DISPLACED: u32 = 5;
/// Sessions that one entry of the log tells of, whose size is bounded; the rest waits for the next round.
const MAX_BATCH: usize = 500;

/// What the log is told of this node from.
pub(crate) struct Reporter {
    pub(crate) member: Member,
    pub(crate) registry: Arc<Registry>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) addresses: Addresses,
    /// How long a lost session may take to come back.
    pub(crate) grace: Duration,
}

/// Registers this node, and keeps the log's view of its sessions true, for the life of the process.
///
/// Returns only if the cluster never wants to hear of this node again, and says why.
pub(crate) async fn keep(reporter: Reporter) -> String {
    let Reporter { member, registry, peers, .. } = &reporter;
    let log = &member.log;
    let mut doubts = Doubts { feed: log.feed.clone(), since: BTreeMap::new() };
    let mut registration = Registration::default();
    let mut alone_since = None;
    loop {
        peers.warm(log.consensus.status().members.into_keys());
        match register_if_needed(&reporter, &mut registration).await {
            Presence::Known => announce(&reporter, &mut doubts).await,
            Presence::Unknown => {}
            Presence::Unwanted(why) => return why,
        }
        // A removed node gets no lease, and nothing of the log that would tell it why.
        if log.lease.is_valid() || !log.consensus.has_data() {
            alone_since = None;
        } else if alone_since.get_or_insert_with(Instant::now).elapsed() >= ALONE_FOR {
            if joining::was_removed(member).await {
                return Refusal::Retired(log.id).to_string();
            }
            alone_since = None;
        }
        tokio::select! {
            () = registry.changed() => tokio::time::sleep(GATHER).await,
            () = next_round(ROUND_EVERY) => {}
        }
    }
}

/// What the log knows of this run of the process.
enum Presence {
    /// That it is up.
    Known,
    /// Nothing yet.
    Unknown,
    /// That the node was removed for ever.
    Unwanted(String),
}

/// What became of this run's registration.
#[derive(Debug, Default)]
struct Registration {
    /// The run that the leader has registered.
    acknowledged: Option<u64>,
    /// Whether this node's own log has shown it.
    seen: bool,
    /// How often another run took its place.
    displaced: u32,
}

impl Registration {
    /// Takes note that `other` took the place of `own`; returns whether this process is the one that ends.
    ///
    /// Two processes that have one number would take turns for ever. The one that began later ends. A word of an earlier run may
    /// arrive late, so that once is no proof; and an older build never ends.
    fn yields_to(&mut self, own: u64, other: u64) -> bool {
        self.displaced += 1;
        self.displaced >= MOST_DISPLACED || (self.displaced >= 2 && own > other)
    }
}

/// Sees to it that the log knows this run of the process as up.
async fn register_if_needed(reporter: &Reporter, registration: &mut Registration) -> Presence {
    let log = &reporter.member.log;
    // A stopping node reports nothing. A non-voter cannot serve, nor a node that gets nothing of the log.
    let is_away = log.consensus.status().moved_to.is_some();
    if log.is_leaving() || !joining::votes(log) || is_away {
        return Presence::Unknown;
    }
    let boot = log.boot();
    if registration.acknowledged == Some(boot) && !registration.seen {
        if log.consensus.read_linearizable().await.is_err() {
            return Presence::Unknown;
        }
        registration.seen = true;
    }
    let known = log
        .consensus
        .read(|state| state.nodes().get(&log.id).map(|record| (record.boot, record.is_up())));
    match known {
        Some((known, true)) if known == boot => {
            registration.seen = true;
            return Presence::Known;
        }
        // The cluster took this run for dead: it comes back as a new one, without sessions.
        Some((known, false)) if known == boot => {
            tracing::warn!(target: log_target::PRESENCE, "the cluster took this node for dead: it registers again");
            log.begin_anew();
            registration.seen = false;
        }
        Some((other, _)) if registration.seen => {
            tracing::warn!(target: log_target::PRESENCE, other, "another process has registered as this node");
            if registration.yields_to(boot, other) {
                return Presence::Unwanted(double(log.id));
            }
            registration.seen = false;
        }
        Some(_) | None => {}
    }
    let boot = log.boot();
    let addresses = reporter.addresses.clone();
    let op = Op::Register { node: log.id, boot, addresses };
    match log.propose(op).await {
        Ok(reply) if reply.result == Ok(Done::Applied) => {
            tracing::info!(target: log_target::PRESENCE, boot, "registered with the cluster");
            (registration.acknowledged, registration.seen) = (Some(boot), false);
            Presence::Known
        }
        Ok(Reply { result: Err(refusal @ Refusal::Retired(_)), .. }) => {
            Presence::Unwanted(refusal.to_string())
        }
        Ok(reply) => {
            tracing::warn!(target: log_target::PRESENCE, ?reply, "registration refused");
            Presence::Unknown
        }
        Err(error) => {
            tracing::debug!(target: log_target::PRESENCE, %error, "not registered yet");
            Presence::Unknown
        }
    }
}

fn double(node: NodeId) -> String {
    format!(
        "another process runs as node {node} too, and began earlier; end one of the two, and give a copied machine an empty data \
         directory and a number of its own"
    )
}

async fn announce(reporter: &Reporter, doubts: &mut Doubts) {
    let Reporter { member: Member { log, .. }, registry, .. } = reporter;
    if !log.lease.is_valid() {
        return;
    }
    doubts.gather(log, registry);
    let (up, down) = doubts.compare(log, registry, reporter.grace);
    if up.is_empty() && down.is_empty() {
        return;
    }
    let boot = log.boot();
    match log.propose(Op::Connected { node: log.id, boot, up, down }).await {
        Ok(Reply { result: Ok(Done::Strangers(dpids)), .. }) => {
            for dpid in dpids {
                let _ = registry.post(dpid, Letter::Stranger);
            }
        }
        Ok(Reply { result: Err(Refusal::Full), .. }) => {
            tracing::error!(target: log_target::PRESENCE, "the cluster holds its maximum of switches: a new one is not served");
        }
        Ok(_) => {}
        Err(error) => {
            tracing::debug!(target: log_target::PRESENCE, %error, "sessions not told to the log yet")
        }
    }
}

/// Switches of which the log may not say what this node sees. No others are compared.
struct Doubts {
    feed: Feed,
    /// With the time at which a session that the log knows was first missed.
    since: BTreeMap<Dpid, Option<Instant>>,
}

impl Doubts {
    /// Adds the switches that have changed, here or in the log.
    fn gather(&mut self, log: &Log, registry: &Registry) {
        let mut changed = registry.take_touched();
        match self.feed.take() {
            Some(News::Applied(changes)) => changed.extend(changes.switches),
            Some(News::Anything) => {
                changed.extend(registry.switches());
                log.consensus.read(|state| changed.extend(state.switches().keys()));
            }
            None => {}
        }
        for dpid in changed {
            self.since.entry(dpid).or_default();
        }
    }

    /// Returns sessions that the log should learn of, and sessions that it should forget. They stay in doubt until it has.
    fn compare(
        &mut self,
        log: &Log,
        registry: &Registry,
        grace: Duration,
    ) -> (Vec<Sighting>, Vec<Dpid>) {
        let (mut up, mut down, now) = (Vec::new(), Vec::new(), Instant::now());
        self.since.retain(|&dpid, absent_since| {
            let seen = registry.sighting(dpid);
            let differs = log.consensus.read(|state| match &seen {
                Some(seen) => !state.knows(log.id, seen),
                None => {
                    state.switches().get(&dpid).is_some_and(|it| it.connected.contains_key(&log.id))
                }
            });
            match seen {
                Some(seen) if differs => {
                    *absent_since = None;
                    up.push(seen);
                }
                None if differs => {
                    let is_late = now - *absent_since.get_or_insert(now) >= grace;
                    down.extend((is_late || registry.has_lost_guest(dpid)).then_some(dpid));
                }
                Some(_) | None => {}
            }
            differs
        });
        up.truncate(MAX_BATCH);
        down.truncate(MAX_BATCH);
        (up, down)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_two_processes_the_later_ends_and_neither_registers_for_ever() {
        let (mut earlier, mut later) = (Registration::default(), Registration::default());
        assert!(!later.yields_to(200, 100), "a late word of the run before");
        assert!(later.yields_to(200, 100));
        let rounds = (1..).find(|_| earlier.yields_to(100, 200));
        assert_eq!(rounds, Some(MOST_DISPLACED), "the other is of a build that never ends");
    }
}
