//! What a node tells the audit trail by itself: what it refused before it came to a command of the log, what it did
//! without one, and how often somebody did what fills the trail beyond their share.
//!
//! ```text
//!  whoever refuses ──> Audit: gathered by who, what and host ──> keeper, once a second ──> Op::Note
//! ```
//!
//! Telling never waits and never fails. Whoever knocks in vain again and again fills no trail: the first refusal is told
//! within a second, the next ones after one, two, four seconds and so on up to a minute, each time with their number; and
//! of all that do not fit the table, only how many they are. A node that stops in order tells what is left.

mod desk;
pub mod restored;
mod share;

use crate::clock::{next_round, unix_ms};
use crate::config::Port;
use crate::log_target;
use crate::metrics::Metrics;
use crate::transport::grpc::Caller;
use baton_pki::tls::{Identity, Refused, Role};
use consensus::{Consensus, News};
use desk::{Desk, EVERY};
use migration::NodeId;
use migration::ownership::{AuditEntry, Command, Deed, Op, Origin, Ownership, Reply, Verdict};
use share::Shares;
use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Where refusals are told; clones tell the same trail.
#[derive(Clone, Debug)]
pub struct Audit(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    node: NodeId,
    metrics: Metrics,
    desk: Mutex<Desk>,
    /// What everybody but admins may add to the trail by commands of the log.
    shares: Mutex<Shares>,
    /// Held by whoever tells the log, so that the last words come last.
    telling: tokio::sync::Mutex<()>,
}

/// Who asked, as far as that is known.
#[derive(Clone, Debug)]
pub struct Who {
    /// The name in a certificate, or the one that was claimed; empty if there is none.
    pub actor: String,
    /// Where the connection came from.
    pub(crate) address: SocketAddr,
    /// Whether a certificate says so.
    pub certified: bool,
    /// Whether it says that they are an admin.
    pub(crate) is_admin: bool,
}

impl Who {
    /// Returns somebody of whom only the address is known.
    pub fn at(address: SocketAddr) -> Self {
        Self { actor: String::new(), address, certified: false, is_admin: false }
    }

    /// Returns the owner of a certificate.
    pub(crate) fn holder(identity: &Identity, address: SocketAddr) -> Self {
        let actor = match identity {
            Identity::Person { name, .. } => name.clone(),
            Identity::Node(_) | Identity::Switch { .. } => identity.to_string(),
        };
        let is_admin = matches!(identity, Identity::Person { role: Role::Admin, .. });
        Self { actor, address, certified: true, is_admin }
    }

    /// Returns from where they asked `node`, as a command of the log carries it.
    pub(crate) fn origin(&self, node: NodeId) -> Origin {
        Origin { node, address: self.address.to_string(), certified: self.certified }
    }
}

impl From<&Caller> for Who {
    fn from(Caller { address, identity }: &Caller) -> Self {
        let holder = identity.as_ref().map(|identity| Self::holder(identity, *address));
        holder.unwrap_or_else(|| Self::at(*address))
    }
}

impl Audit {
    /// Returns the desk of `node`; a task of the node hands on what is told there.
    pub fn new(node: NodeId, metrics: Metrics) -> Self {
        let (desk, shares, telling) = Default::default();
        Self(Arc::new(Inner { node, metrics, desk, shares, telling }))
    }

    /// Returns the node whose refusals are told here.
    fn node(&self) -> NodeId {
        self.0.node
    }

    /// Tells that `action` on `object` was refused to somebody, and why; alike ones are gathered.
    ///
    /// Returns at once, whatever becomes of it.
    pub(crate) fn refused(
        &self,
        who: &Who,
        action: &str,
        object: impl Into<String>,
        why: impl Display,
    ) {
        self.refused_because(who, action, object, "", why);
    }

    /// The same for somebody who said why they wanted it.
    pub fn refused_because(
        &self,
        who: &Who,
        action: &str,
        object: impl Into<String>,
        reason: &str,
        why: impl Display,
    ) {
        let deed = self.deed(who, action, object.into(), Verdict::Refused(why.to_string()));
        self.gather(who, Deed { reason: reason.to_owned(), ..deed });
    }

    /// Returns whether somebody may add one more entry to the trail by a command of the log; of what they do beyond that,
    /// the trail is told by [`Self::gather`].
    pub fn may_add(&self, who: &Who) -> bool {
        let name = if who.certified { &*who.actor } else { "" };
        let mut shares = self.0.shares.lock().unwrap_or_else(PoisonError::into_inner);
        who.is_admin || shares.take(name, Instant::now())
    }

    /// Tells of something that somebody did or was refused; what is alike is gathered.
    pub fn gather(&self, who: &Who, deed: Deed) {
        let (host, deed) = (who.address.ip(), deed.bounded());
        let merged = self.desk(|desk| desk.gather(host, deed, Instant::now()));
        self.count("merged", merged.into());
    }

    /// Tells of something that somebody did, by itself.
    pub fn tell(&self, deed: Deed) {
        let lost = self.desk(|desk| desk.enqueue(deed.bounded()));
        self.count("dropped", lost);
    }

    /// Tells that somebody was not let in at a port. Who said nothing was refused nothing.
    pub(crate) fn turned_away(&self, address: SocketAddr, port: Port, why: &Refused) {
        let who = match why {
            Refused::Silent(_) => return,
            Refused::Handshake(_) | Refused::Nobody(_) => Who::at(address),
            Refused::Stranger(identity) => Who::holder(identity, address),
        };
        self.refused(&who, "connect", format!("port {port}"), why);
    }

    /// Tells that somebody had `action` on `object` done without a command of the log, and why they said they wanted it.
    pub fn done(
        &self,
        who: &Who,
        action: &str,
        object: impl Into<String>,
        reason: &str,
        outcome: impl Into<String>,
    ) {
        let deed = self.deed(who, action, object.into(), Verdict::Done(outcome.into()));
        let deed = Deed { reason: reason.to_owned(), ..deed };
        if self.may_add(who) { self.tell(deed) } else { self.gather(who, deed) }
    }

    fn deed(&self, who: &Who, action: &str, object: String, outcome: Verdict) -> Deed {
        Deed {
            at_ms: unix_ms(),
            actor: who.actor.clone(),
            origin: who.origin(self.0.node),
            action: action.to_owned(),
            object,
            reason: String::new(),
            outcome,
            times: 1,
        }
    }

    /// Tells the log what `take` finds at the desk; returns whether there was anything, and it is told.
    async fn hand_on(
        &self,
        consensus: &Consensus,
        take: impl Fn(&mut Desk) -> (Vec<Deed>, u64),
    ) -> bool {
        let (deeds, lost) = self.desk(&take);
        self.count("dropped", lost);
        if deeds.is_empty() {
            return false;
        }
        let n = deeds.len() as u64;
        let (actor, op) = (format!("node {}", self.0.node), Op::Note(deeds.clone()));
        let note = Command { actor, at_ms: unix_ms(), origin: None, op };
        match consensus.propose(note).await {
            Ok(Reply { result: Ok(_), .. }) => self.count("noted", n),
            Ok(Reply { result: Err(refusal), .. }) => {
                tracing::error!(target: log_target::AUDIT, %refusal, "the log takes no incidents: they are not in the audit trail");
                self.count("dropped", n);
            }
            Err(error) => {
                tracing::debug!(target: log_target::AUDIT, %error, "incidents are not in the audit trail yet");
                let lost = self.desk(|desk| desk.give_back(deeds));
                self.count("dropped", lost);
                return false;
            }
        }
        true
    }

    fn desk<R>(&self, look: impl FnOnce(&mut Desk) -> R) -> R {
        look(&mut self.0.desk.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn count(&self, fate: &'static str, n: u64) {
        if n > 0 {
            self.0.metrics.audit_incidents(fate, n);
        }
    }
}

/// Hands on what was told, for the life of the process: at least once, should an answer of the log get lost.
pub(crate) async fn keep(audit: Audit, consensus: Consensus) {
    loop {
        next_round(EVERY).await;
        let _alone = audit.0.telling.lock().await;
        audit.hand_on(&consensus, |desk| desk.take(Instant::now())).await;
    }
}

/// Hands on all that is left, due or not, when the node stops in order.
pub(crate) async fn close(audit: &Audit, consensus: &Consensus) {
    let all = async {
        let _alone = audit.0.telling.lock().await;
        while audit.desk(|desk| !desk.is_empty()) {
            if !audit.hand_on(consensus, Desk::take_last).await {
                tokio::time::sleep(RETRY).await;
            }
        }
    };
    if tokio::time::timeout(LAST_WORDS, all).await.is_err() {
        tracing::warn!(target: log_target::AUDIT, "no leader has taken the last refusals: they are not in the audit trail");
    }
}

/// Tells each entry of the trail, once it is applied, as an event of the target `audit`, to be shipped elsewhere.
///
/// A node that starts tells again what it applies again: an entry is known by its number.
#[derive(Debug, Default)]
pub(crate) struct Echo(AtomicU64);

impl Echo {
    /// Tells the entries that `news` has brought; those of a snapshot were told by the nodes that applied them.
    pub(crate) fn hear(&self, state: &Ownership, news: &News) {
        let head = state.trail().head().sequence;
        let told = self.0.swap(head, Ordering::Relaxed);
        match news {
            News::Applied(_) if told < head => state.trail().since(told).for_each(event),
            News::Applied(_) | News::Anything => {}
        }
    }
}

fn event(entry: &AuditEntry) {
    let AuditEntry { sequence, deed, hash } = entry;
    let Deed { at_ms, actor, origin, action, object, reason, outcome, times } = deed;
    let Origin { node, address, certified } = origin;
    let (refused, outcome) = (outcome.is_refused(), outcome.text());
    tracing::info!(
        target: "audit",
        sequence, at_ms, actor, certified, node = %node, address, action, object, reason, refused, outcome, times,
        hash = %hash,
        "audit"
    );
}

/// How long a node that stops tries to tell what is left.
const LAST_WORDS: Duration = Duration::from_secs(2);
const RETRY: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::desk::{MAX_KINDS, MAX_WAITING};
    use super::*;
    use migration::ownership::MAX_DEEDS;

    fn audit() -> Audit {
        Audit::new(NodeId(1), Metrics::new())
    }

    fn host(number: u8) -> Who {
        Who::at(SocketAddr::from(([10, 0, 0, number], 4_711)))
    }

    fn refused(audit: &Audit, who: &Who) {
        audit.refused(who, "connect", "port peer", "no certificate was shown");
    }

    fn take(audit: &Audit, now: Instant) -> Vec<Deed> {
        let (deeds, lost) = audit.desk(|desk| desk.take(now));
        audit.count("dropped", lost);
        deeds
    }

    fn count(audit: &Audit, fate: &str) -> u64 {
        let exposition = audit.0.metrics.exposition();
        let name = format!("baton_audit_incidents_total{{fate=\"{fate}\"}} ");
        let count = exposition.lines().find_map(|line| line.strip_prefix(&name));
        count.map_or(0, |count| count.parse().expect("a number"))
    }

    #[test]
    fn the_first_refusal_is_told_at_once_and_those_like_it_as_their_number() {
        let audit = audit();
        for who in [host(1), host(1), host(2), host(1)] {
            refused(&audit, &who);
        }
        let told = take(&audit, Instant::now());
        let told: Vec<_> = told.iter().map(|it| (it.origin.address.as_str(), it.times)).collect();
        assert_eq!(told, [("10.0.0.1:4711", 3), ("10.0.0.2:4711", 1)]);
        assert_eq!(count(&audit, "merged"), 2);
    }

    /// Each handshake that fails costs the other side as much as ours: a few thousand a second at most.
    #[test]
    fn a_flood_of_bad_handshakes_does_not_flood_the_trail() {
        let (audit, start) = (audit(), Instant::now());
        let (mut entries, mut times, mut commands) = (0, 0, 0);
        for second in 0..3_600_u64 {
            for _ in 0..100 {
                refused(&audit, &host(1));
            }
            let told = take(&audit, start + Duration::from_secs(second + 1));
            commands += usize::from(!told.is_empty());
            entries += told.len();
            times += told.iter().map(|deed| u64::from(deed.times)).sum::<u64>();
        }
        assert!((7..=64).contains(&entries), "{entries} entries in an hour");
        assert_eq!(commands, entries);
        assert!(times > 350_000, "and all but the last minute is accounted for: {times}");
    }

    #[test]
    fn a_flood_from_everywhere_is_told_as_one_number() {
        let (audit, start) = (audit(), Instant::now());
        let (mut entries, mut times) = (0, 0);
        for second in 0..600 {
            for third in 0..4_u8 {
                for last in 0..250 {
                    refused(&audit, &Who::at(SocketAddr::from(([10, 0, third, last], 1))));
                }
            }
            let told = take(&audit, start + Duration::from_secs(second + 1));
            assert!(told.len() <= MAX_DEEDS);
            entries += told.len();
            times += told.iter().map(|deed| u64::from(deed.times)).sum::<u64>();
            assert!(audit.desk(|desk| desk.kinds() <= MAX_KINDS + 1));
        }
        assert!(entries < 2 * 600, "{entries} entries in ten minutes");
        assert!(times > 450_000, "{times} of 600000");
    }

    #[test]
    fn who_has_stopped_is_forgotten_and_told_at_once_again() {
        let (audit, start) = (audit(), Instant::now());
        refused(&audit, &host(1));
        assert_eq!(take(&audit, start).len(), 0, "it came after that");
        let at = |seconds| Instant::now() + Duration::from_secs(seconds);
        assert_eq!(take(&audit, at(1)).len(), 1);
        assert_eq!(take(&audit, at(60)).len(), 0);
        assert!(audit.desk(|desk| desk.kinds() == 0));
        refused(&audit, &host(1));
        assert_eq!(take(&audit, Instant::now()).len(), 1);
    }

    #[test]
    fn while_no_log_takes_them_the_newest_wait_in_order() {
        let audit = audit();
        let admin = Who { is_admin: true, ..host(1) };
        let done = |number: usize| audit.done(&admin, "node add", number.to_string(), "", "");
        (0..MAX_WAITING).for_each(done);
        let taken = take(&audit, Instant::now());
        assert_eq!(taken.len(), MAX_DEEDS);
        (MAX_WAITING..MAX_WAITING + 3).for_each(done);
        let lost = audit.desk(|desk| desk.give_back(taken));
        audit.count("dropped", lost);
        assert_eq!(count(&audit, "dropped"), 3);
        let objects = |deeds: Vec<Deed>| deeds.into_iter().map(|deed| deed.object);
        let mut told = Vec::new();
        loop {
            let deeds = take(&audit, Instant::now());
            if deeds.is_empty() {
                break;
            }
            told.extend(objects(deeds));
        }
        let expected: Vec<String> = (3..MAX_WAITING + 3).map(|it| it.to_string()).collect();
        assert_eq!(told, expected);
    }

    #[test]
    fn a_name_in_a_certificate_is_told_from_a_claim() {
        let address = SocketAddr::from(([10, 0, 0, 1], 1));
        let node = Caller { address, identity: Some(Identity::Node(NodeId(2))) };
        let who = Who::from(&node);
        assert_eq!((who.actor.as_str(), who.certified), ("node 2", true));
        let who = Who::from(&Caller { address, identity: None });
        assert_eq!((who.actor.as_str(), who.certified), ("", false));
    }

    fn ann(role: Role) -> Who {
        let name = "ann".to_owned();
        Who::holder(&Identity::Person { name, role, tenant: None }, host(1).address)
    }

    #[test]
    fn nobody_below_an_admin_fills_the_trail_with_changes() {
        let (audit, operator) = (audit(), ann(Role::Operator));
        let mut entries = 0;
        for number in 0..4_100 {
            if audit.may_add(&operator) {
                entries += 1;
            } else {
                let deed = audit.deed(
                    &operator,
                    "node uncordon",
                    "node 1".to_owned(),
                    Verdict::Done(String::new()),
                );
                audit.gather(&operator, Deed { reason: number.to_string(), ..deed });
            }
        }
        assert!(entries < 300, "{entries} entries");
        let [told] = &take(&audit, Instant::now())[..] else { panic!("one entry for all others") };
        assert_eq!((told.object.as_str(), told.times), ("node 1, and others", 4_100 - entries));
        assert!(
            (0..4_100).all(|_| audit.may_add(&ann(Role::Admin))),
            "an admin hides nothing from admins"
        );
        assert!(audit.may_add(&host(2)), "and nobody uses up the share of another");
    }

    #[test]
    fn a_refusal_is_not_hidden_among_changes_nor_behind_strangers() {
        let (audit, viewer) = (audit(), ann(Role::Viewer));
        while audit.may_add(&viewer) {}
        for third in 0..255 {
            for last in 0..9 {
                refused(&audit, &Who::at(SocketAddr::from(([10, 0, third, last], 1))));
            }
        }
        audit.refused(&viewer, "node remove", "node 2", "ann is a viewer");
        let mut told = Vec::new();
        while let deeds @ [_, ..] = &take(&audit, Instant::now())[..] {
            told.extend(deeds.iter().map(|deed| (deed.actor.clone(), deed.object.clone())));
        }
        assert!(told.contains(&("ann".to_owned(), "node 2".to_owned())), "{told:?}");
    }

    #[test]
    fn what_is_left_is_taken_at_the_end_though_it_is_not_due() {
        let audit = audit();
        refused(&audit, &host(1));
        assert_eq!(take(&audit, Instant::now()).len(), 1);
        for _ in 0..3 {
            refused(&audit, &host(1));
        }
        assert_eq!(take(&audit, Instant::now()).len(), 0, "it has to wait a second");
        let (last, _) = audit.desk(Desk::take_last);
        assert_eq!(last.iter().map(|deed| deed.times).collect::<Vec<_>>(), [3]);
        assert!(audit.desk(|desk| desk.is_empty()));
    }
}
