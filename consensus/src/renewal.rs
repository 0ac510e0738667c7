//! The task that renews this node's lease at the leader.
//!
//! A refused connection shows that the leader's process has ended. The node then grants votes and campaigns without waiting for the
//! election timeout, so no lease expires. Voters start half a heartbeat apart, so that they do not compete.

use crate::client::{self, Lane, RequestStream, Topic};
use crate::clock::Instant;
use crate::config::Timing;
use crate::core::Core;
use crate::status::Leader;
use crate::types::LeaderId;
use crate::wire::{self, Renew, Renewed};
use migration::NodeId;
use openraft::async_runtime::watch::WatchReceiver;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

/// Runs until openraft stops.
pub(crate) async fn run(core: Arc<Core>) {
    let mut renewer = Renewer {
        core,
        stream: None,
        echo: None,
        first_answer: Instant::now(),
        hint: None,
        campaigned: None,
        quick_tries: 0,
        behind: None,
    };
    let mut changes = renewer.core.standing.clone();
    loop {
        renewer.core.note_leadership();
        // A request may wait long for its answer, but not beyond a change of the leader.
        let round = async {
            let pause = renewer.ask().await;
            renewer.rest(pause).await;
        };
        tokio::select! {
            () = round => {}
            changed = changes.changed() => if changed.is_err() {
                return renewer.core.lease.limit(Instant::now());
            },
        }
    }
}

/// State of the renewal task.
struct Renewer {
    core: Arc<Core>,
    stream: Option<RequestStream>,
    /// Stamp of the last answer, and the leadership that gave it.
    echo: Option<(LeaderId, u64)>,
    /// When that leadership first answered.
    first_answer: Instant,
    /// Leader that another node named.
    hint: Option<NodeId>,
    /// The last leader whose process ended, and when this node campaigned to replace it.
    campaigned: Option<(Leader, Instant)>,
    /// Requests that follow each other at once, because the stream has just broken.
    quick_tries: u8,
    /// The last applied entry while this node serves and lacks later ones, and since when.
    behind: Option<(Option<u64>, Instant)>,
}

impl Renewer {
    /// Waits for the next renewal, or until the stream breaks.
    async fn rest(&mut self, pause: Duration) {
        let Some(stream) = &mut self.stream else { return self.core.rest(pause).await };
        tokio::select! {
            () = self.core.rest(pause) => {}
            () = self.core.renew.notified() => {}
            () = stream.closed() => self.stream = None,
        }
    }

    /// Returns whether this node has served for too long without applying the entries that others commit.
    fn is_stuck(&mut self) -> bool {
        let applied = self.core.raft.metrics().borrow_watched().last_applied.map(|id| id.index);
        self.behind.take_if(|(known, _)| *known != applied);
        let is_behind = applied < self.core.progress().committed;
        // An owner whose lease has lapsed gets none while it is behind, and its renewals would keep its switches from others. The
        // entries that it lacks may have given it any switch that it is connected to.
        let may_own = || {
            let (me, applied) = (self.core.node, self.core.state.read());
            let mut switches = applied.state.switches().values();
            switches.any(|it| it.owner == Some(me) || it.connected.contains_key(&me))
        };
        if is_behind && (self.core.lease.is_valid() || may_own()) {
            self.behind.get_or_insert((applied, Instant::now()));
        }
        self.behind.is_some_and(|(_, since)| since.elapsed() >= self.core.log_timeout())
    }

    /// Asks the leader, if it is another node, and returns how long to wait before asking again.
    async fn ask(&mut self) -> Duration {
        let period = self.core.timing().renewal();
        let known = *self.core.leader.borrow();
        let Some(leader) = self.hint.take().or(known.node) else { return period };
        if leader == self.core.node {
            self.note_lease();
            return period;
        }
        if !self.core.may_ask_for_lease() || self.is_stuck() {
            return period;
        }
        let sent = Instant::now();
        match timeout(period.max(ANSWER_TIMEOUT), self.request(leader)).await {
            Ok(Ok(Renewed::Granted { leader, stamp, remaining_ns, committed })) => {
                self.core.supports(leader);
                self.core.note_commit(committed);
                self.core.inputs().round_trips.record(sent.elapsed(), Instant::now());
                if sent.elapsed() > period {
                    self.core.metrics.renewals_missed.add_one();
                }
                let is_first = self.echo.is_none_or(|(by, _)| by != leader);
                if is_first {
                    self.first_answer = Instant::now();
                }
                (self.echo, self.quick_tries) = (Some((leader, stamp)), QUICK_TRIES);
                // While the lease is valid, this node cannot have been declared dead, so it need not wait for the log.
                if self.core.lease.is_valid() || self.catches_up(committed).await {
                    self.core.lease.extend(sent + Duration::from_nanos(remaining_ns));
                }
                self.note_lease();
                // A new leader grants nothing until its first entry is applied and a majority has echoed a stamp. The pauses double.
                let pause = period.saturating_sub(sent.elapsed());
                if is_first || remaining_ns == 0 {
                    pause.min(self.first_answer.elapsed())
                } else {
                    pause
                }
            }
            Ok(Ok(Renewed::NotLeader(hint))) => {
                self.hint = hint.filter(|&hint| hint != leader);
                if self.hint.is_some() { Duration::ZERO } else { period }
            }
            Ok(Err(error)) if client::is_refused(&error) && Some(leader) == known.node => {
                self.missed(leader, &error);
                self.campaign(known)
            }
            Ok(Err(_)) if self.quick_tries > 0 => {
                self.quick_tries -= 1;
                QUICK_PAUSE
            }
            Ok(Err(error)) => self.missed(leader, &error),
            Err(_) => self.missed(leader, &Status::deadline_exceeded("no answer")),
        }
    }

    /// Waits for this node to apply what is committed, but not so long that its next renewal, on which the
    /// leader's own lease may rest, is late.
    async fn catches_up(&mut self, committed: Option<u64>) -> bool {
        let wait = self.core.raft.wait(Some(self.core.timing().renewal()));
        wait.applied_index_at_least(committed, "to hold a lease").await.is_ok()
    }

    async fn request(&mut self, leader: NodeId) -> Result<Renewed, Status> {
        let unknown = || Status::not_found("the leader's address is unknown");
        let address = self.core.peers.address_of(leader).ok_or_else(unknown)?;
        let mut peer = self.core.peers.to(leader, &address, Lane::Urgent)?;
        // The vote is read after the stamp that is echoed was received: see `tenure`.
        let promise = self.core.log.promise().map(|vote| vote.leader_id);
        let echo = self.echo.filter(|&(by, _)| promise == Some(by)).map(|(_, stamp)| stamp);
        let since_others_ns = self.core.since_others_ns(promise);
        let renew = Renew { promise, echo, since_others_ns };
        let delays = peer.delays.insert(self.core.own_delays().to_wire(self.core.node));
        delays.awaits_probe = self.core.is_probe_overdue(leader);
        let (answer, stream) =
            RequestStream::ask(self.stream.take(), peer, Topic::Renewals, &renew).await?;
        self.stream = Some(stream);
        let renewed = wire::decode(&answer.payload)?;
        if let Renewed::Granted { committed, .. } = renewed
            && !answer.delays.is_empty()
        {
            self.core.note_stored(&answer.delays, committed);
            self.core.inputs().reports.replace(&answer.delays, Instant::now());
        }
        Ok(renewed)
    }

    /// Marks later messages as coming from a process that has held a lease: see [`crate::tenure`].
    fn note_lease(&self) {
        if self.core.lease.is_valid() {
            self.core.peers.hold_lease();
        }
    }

    /// Stands for election if the leader's process has ended; returns how long to wait before looking again.
    fn campaign(&mut self, leader: Leader) -> Duration {
        let Timing { election_max, heartbeat, .. } = self.core.timing();
        let (period, silence) = (self.core.timing().renewal(), self.core.leader_silence());
        let voters = self.core.configs().pop().unwrap_or_default();
        if !voters.contains(&self.core.node.0) {
            return period;
        }
        let before = |id: &&u64| Some(NodeId(**id)) != leader.node && **id < self.core.node.0;
        let rank = u32::try_from(voters.iter().filter(before).count()).unwrap_or(u32::MAX);
        let attempt = heartbeat / 5 + self.core.worst_delays().commit();
        let delay = (heartbeat / 2).max(attempt).saturating_mul(rank);
        let refused_for =
            self.core.progress().leader_refused_at.get_or_insert_with(Instant::now).elapsed();
        let is_electing = self.core.log.promise().is_some_and(|vote| !vote.committed);
        if is_electing || silence >= 2 * election_max {
            // An election is under way, or a majority is missing. The usual elections go on.
            return period;
        }
        if refused_for < delay {
            return (delay - refused_for).min(period);
        }
        let has_campaigned = |&(of, at): &(Leader, Instant)| of == leader && at.elapsed() < attempt;
        if self.campaigned.as_ref().is_some_and(has_campaigned) {
            return heartbeat / 5;
        }
        if self.campaigned.replace((leader, Instant::now())).is_none_or(|(of, _)| of != leader) {
            tracing::info!(leader = ?leader.node, "the leader's process has ended: standing for election");
        }
        self.core.leader_ended.notify_one();
        heartbeat / 5
    }

    fn missed(&self, leader: NodeId, error: &Status) -> Duration {
        self.core.metrics.renewals_missed.add_one();
        tracing::debug!(%leader, error = error.message(), "the lease was not renewed");
        self.core.timing().renewal()
    }
}

/// A process that ends closes its sockets one by one, so its port may accept a few more connections.
const QUICK_TRIES: u8 = 5;
const QUICK_PAUSE: Duration = Duration::from_millis(2);
/// Time for the leader's answer. A late answer still brings a stamp, and shows the round trip.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(2_500);
