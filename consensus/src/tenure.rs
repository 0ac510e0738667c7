//! The leader's record of lease renewals during one leadership, and what they prove.
//!
//! ```text
//!  follower F                                        leader L
//!     |---- Renew(F's vote names L) ------------------->|   contact with F
//!     |<--- Granted(stamp 1) ---------------------------|   stamp 1 = L's clock now
//!     |---- Renew(F's vote names L, echo 1) ----------->|   proof: F was still L's after stamp 1
//!     |<--- Granted(stamp 2, lease left) ---------------|
//! ```
//!
//! The echo is what makes the proof sound: F read its vote *after* it had stamp 1, so at the instant of stamp
//! 1, by L's own clock, F had voted for no successor. Once a majority has proved that for instants no earlier
//! than `q`, any successor won its election after `q`. It waits for more than a lease from then on; so
//! whatever L grants may last until `q` plus a lease and no longer.
//!
//! The successor need not count from its election. Each of its followers reports when it last supported another leader
//! ([`crate::support`]). The majority behind any predecessor's `q` shares a member with the majority that has reported, and
//! that member's last support was no earlier than `q`.
//!
//! This assumes one process per node. After a restart or with a cloned machine, two processes of a node may ask within one
//! lease. So a lease goes to a *holder*, and another process gets one only after the holder has had no grant for longer than a
//! lease, by this leader's clock. A new leader does not know its predecessors' holders, so a process that never held a lease
//! waits until their leases have expired, by the bound above. Only a holder's proof counts towards a majority.

use crate::clock::Instant;
use crate::types::LeaderId;
use migration::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// One leadership of this node.
#[derive(Clone, Debug)]
pub(crate) struct Tenure {
    leader: LeaderId,
    since: Instant,
    /// The latest instant at which each node provably followed this leader.
    confirmed: BTreeMap<NodeId, Instant>,
    /// When each node last requested a lease.
    contact: BTreeMap<NodeId, Instant>,
    /// When each node had supported another leader last.
    released: BTreeMap<NodeId, Instant>,
    /// Which process of each node was granted a lease last, and when.
    holders: BTreeMap<NodeId, (u64, Instant)>,
    /// Nodes that get no lease.
    denied: BTreeSet<NodeId>,
}

/// A process that requests a lease.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Claimant {
    pub(crate) node: NodeId,
    /// Its process; 0 from releases that do not send it.
    pub(crate) run: u64,
    /// Whether that process has held a lease before.
    pub(crate) leased: bool,
}

impl Tenure {
    pub(crate) fn new(leader: LeaderId, since: Instant) -> Self {
        let (confirmed, contact, released, holders) = Default::default();
        Self { leader, since, confirmed, contact, released, holders, denied: BTreeSet::new() }
    }

    pub(crate) fn leader(&self) -> LeaderId {
        self.leader
    }

    pub(crate) fn since(&self) -> Instant {
        self.since
    }

    /// Returns whether a process may be granted a lease now, and if so, records that it was.
    ///
    /// `others` is the latest instant that a lease of a predecessor can rest on, and `lapse` the time after which a lease
    /// has surely lapsed.
    pub(crate) fn admits(
        &mut self,
        claimant: Claimant,
        others: Instant,
        now: Instant,
        lapse: Duration,
    ) -> bool {
        let Claimant { node, run, leased } = claimant;
        let is_free = match self.holders.get(&node) {
            Some(&(holder, at)) => holder == run || now - at >= lapse,
            None => leased || run == 0 || now - others >= lapse,
        };
        if is_free {
            self.holders.insert(node, (run, now));
        }
        is_free
    }

    /// Records a renewal, and the instant at which it proves that the node followed this leader.
    pub(crate) fn renewed(&mut self, node: NodeId, now: Instant, confirmed_at: Option<Instant>) {
        self.contact.insert(node, now);
        // A stamp in the future is invalid, and an older one proves nothing new.
        if let Some(at) = confirmed_at.filter(|&at| at <= now) {
            let known = self.confirmed.entry(node).or_insert(at);
            *known = at.max(*known);
        }
    }

    /// Returns whether `node` counts towards a majority. A new process may have to wait for that.
    pub(crate) fn counts(&self, node: NodeId) -> bool {
        self.confirmed.contains_key(&node)
    }

    /// Returns the latest instant at which a majority provably followed this leader; `me` does so `now`.
    ///
    /// While the membership changes there are two sets of voters, and it takes a majority of each.
    pub(crate) fn majority_at(
        &self,
        me: NodeId,
        voters: &[BTreeSet<u64>],
        now: Instant,
    ) -> Option<Instant> {
        let majority_of = |set: &BTreeSet<u64>| {
            let confirmed = |node: NodeId| {
                if node == me { Some(now) } else { self.confirmed.get(&node).copied() }
            };
            let mut instants: Vec<_> =
                set.iter().filter_map(|&node| confirmed(NodeId(node))).collect();
            instants.sort_unstable();
            let needed = set.len() / 2 + 1;
            instants.len().checked_sub(needed).map(|nth| instants[nth])
        };
        voters.iter().map(majority_of).min().flatten()
    }

    /// Records that `node` supports this leader, and had supported others until `at` at most.
    pub(crate) fn released(&mut self, node: NodeId, at: Instant) {
        let known = self.released.entry(node).or_insert(at);
        *known = at.min(*known);
    }

    /// Returns the latest instant that a lease of any predecessor can rest on; `me` supported others until `own`.
    pub(crate) fn others_until(
        &self,
        me: NodeId,
        own: Instant,
        voters: &[BTreeSet<u64>],
    ) -> Instant {
        let bound_of = |set: &BTreeSet<u64>| {
            let reported = |&id: &u64| match NodeId(id) {
                node if node == me => Some(own),
                node => self.released.get(&node).copied(),
            };
            let mut instants: Vec<_> = set.iter().filter_map(reported).collect();
            instants.sort_unstable();
            instants.get(set.len() / 2).copied()
        };
        let bound = voters.iter().map(bound_of).collect::<Option<Vec<_>>>();
        let bound = bound.and_then(|bounds| bounds.into_iter().max());
        bound.map_or(self.since, |bound| bound.min(self.since))
    }

    /// Returns the minimum time since each of `members` was granted a lease. Predecessors granted none after `others`.
    pub(crate) fn silence(
        &self,
        members: impl Iterator<Item = NodeId>,
        others: Instant,
        now: Instant,
    ) -> BTreeMap<NodeId, Duration> {
        let granted = |node| self.contact.get(&node).map_or(others, |&at| at.max(others));
        members.map(|node| (node, now.saturating_duration_since(granted(node)))).collect()
    }

    pub(crate) fn deny_leases(&mut self, nodes: &[NodeId]) {
        self.denied.extend(nodes);
    }

    pub(crate) fn resume_leases(&mut self) {
        self.denied.clear();
    }

    pub(crate) fn is_denied(&self, node: NodeId) -> bool {
        self.denied.contains(&node)
    }

    /// Returns the time since each member's last renewal, or since the start of this tenure.
    pub(crate) fn contact(
        &self,
        members: impl Iterator<Item = NodeId>,
        now: Instant,
    ) -> BTreeMap<NodeId, Duration> {
        let seen = |node| self.contact.get(&node).map_or(self.since, |&at| at);
        members.map(|node| (node, now.saturating_duration_since(seen(node)))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: NodeId = NodeId(1);

    fn tenure() -> (Tenure, Instant) {
        let start = Instant::now();
        (Tenure::new(LeaderId { term: 3, node_id: 1 }, start), start)
    }

    fn ms(n: u64) -> Duration {
        Duration::from_millis(n)
    }

    fn voters<const N: usize>(ids: [u64; N]) -> BTreeSet<u64> {
        ids.into()
    }

    #[test]
    fn a_lone_voter_is_its_own_majority() {
        let (tenure, now) = tenure();
        assert_eq!(tenure.majority_at(ME, &[voters([1])], now), Some(now));
    }

    #[test]
    fn contact_without_an_echo_proves_nothing() {
        let (mut tenure, start) = tenure();
        tenure.renewed(NodeId(2), start + ms(1), None);
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3])], start + ms(1)), None);
    }

    #[test]
    fn the_majority_is_as_old_as_its_oldest_member() {
        let (mut tenure, start) = tenure();
        let now = start + ms(100);
        tenure.renewed(NodeId(2), now, Some(start + ms(40)));
        tenure.renewed(NodeId(3), now, Some(start + ms(70)));
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3])], now), Some(start + ms(70)));
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3, 4])], now), Some(start + ms(40)));
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3, 4, 5])], now), Some(start + ms(40)));
        assert_eq!(tenure.majority_at(ME, &[voters([1, 4, 5])], now), None);
    }

    #[test]
    fn a_deposed_leader_with_one_follower_of_five_proves_nothing() {
        let (mut tenure, start) = tenure();
        for n in 1..10 {
            tenure.renewed(NodeId(2), start + ms(n), Some(start + ms(n - 1)));
        }
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3, 4, 5])], start + ms(10)), None);
    }

    #[test]
    fn a_change_of_membership_needs_both_majorities() {
        let (mut tenure, start) = tenure();
        let now = start + ms(100);
        tenure.renewed(NodeId(2), now, Some(start + ms(90)));
        tenure.renewed(NodeId(4), now, Some(start + ms(30)));
        let joint = [voters([1, 2, 3]), voters([1, 4, 5])];
        assert_eq!(tenure.majority_at(ME, &joint, now), Some(start + ms(30)));
        let half = [voters([1, 2, 3]), voters([1, 5, 6])];
        assert_eq!(tenure.majority_at(ME, &half, now), None);
    }

    #[test]
    fn a_leader_outside_of_the_voters_does_not_count_itself() {
        let (mut tenure, start) = tenure();
        tenure.renewed(NodeId(2), start + ms(9), Some(start + ms(5)));
        assert_eq!(tenure.majority_at(ME, &[voters([2, 3])], start + ms(9)), None);
    }

    #[test]
    fn old_and_impossible_stamps_change_nothing() {
        let (mut tenure, start) = tenure();
        let now = start + ms(50);
        tenure.renewed(NodeId(2), now, Some(start + ms(40)));
        tenure.renewed(NodeId(2), now, Some(start + ms(10)));
        tenure.renewed(NodeId(2), now, Some(start + ms(51)));
        assert_eq!(tenure.majority_at(ME, &[voters([1, 2, 3])], now), Some(start + ms(40)));
    }

    #[test]
    fn reports_of_a_majority_bound_the_leases_of_predecessors() {
        let (mut tenure, start) = tenure();
        let ago = |n| start - ms(n);
        let three = [voters([1, 2, 3])];
        assert_eq!(tenure.others_until(ME, ago(300), &three), start, "one of three proves nothing");
        tenure.released(NodeId(3), ago(200));
        assert_eq!(tenure.others_until(ME, ago(300), &three), ago(200));
        tenure.released(NodeId(2), ago(400));
        assert_eq!(tenure.others_until(ME, ago(300), &three), ago(300), "the best majority");
        // While the membership changes, a predecessor's majority meets that of one set at least.
        let joint = [voters([1, 2, 3]), voters([1, 3])];
        assert_eq!(tenure.others_until(ME, ago(300), &joint), ago(200));
        assert_eq!(tenure.others_until(ME, ago(300), &[voters([1, 4, 5])]), start);
        let silent = tenure.silence([NodeId(2), NodeId(4)].into_iter(), ago(300), start + ms(100));
        assert_eq!(silent, [(NodeId(2), ms(400)), (NodeId(4), ms(400))].into());
    }

    #[test]
    fn silence_counts_from_the_last_renewal() {
        let (mut tenure, start) = tenure();
        tenure.renewed(NodeId(2), start + ms(30), None);
        let silent = tenure.silence([NodeId(2)].into_iter(), start - ms(500), start + ms(100));
        assert_eq!(silent, [(NodeId(2), ms(70))].into());
    }

    #[test]
    fn leases_are_denied_until_they_are_resumed() {
        let (mut tenure, _) = tenure();
        tenure.deny_leases(&[NodeId(2)]);
        assert!(tenure.is_denied(NodeId(2)) && !tenure.is_denied(NodeId(3)));
        tenure.resume_leases();
        assert!(!tenure.is_denied(NodeId(2)));
    }

    #[test]
    fn a_node_has_one_lease_however_many_processes_it_has() {
        let (mut tenure, start) = tenure();
        let (lapse, others) = (ms(400), start - ms(400));
        let mut admits = |run, at| {
            let claimant = Claimant { node: NodeId(2), run, leased: false };
            tenure.admits(claimant, others, start + ms(at), lapse)
        };
        assert!(admits(7, 0) && admits(7, 80));
        assert!(!admits(8, 90) && !admits(8, 479), "the lease of run 7 may be valid");
        assert!(admits(8, 480), "it has lapsed");
        assert!(!admits(7, 500), "now it is the other's");
    }

    #[test]
    fn a_new_leader_grants_a_new_process_nothing_while_a_lease_of_a_predecessor_may_be_valid() {
        let (mut tenure, start) = tenure();
        let (lapse, others) = (ms(400), start - ms(100));
        let claimant = |node, run, leased| Claimant { node: NodeId(node), run, leased };
        let mut admits = |who, at| tenure.admits(who, others, start + ms(at), lapse);
        assert!(!admits(claimant(2, 8, false), 0), "run 7 may hold one");
        assert!(admits(claimant(2, 7, true), 10), "and says so");
        assert!(!admits(claimant(2, 8, false), 300));
        assert!(!admits(claimant(3, 8, false), 299) && admits(claimant(3, 8, false), 300));
        assert!(admits(claimant(4, 0, false), 0), "a build that says nothing is served as ever");
    }

    #[test]
    fn silence_counts_from_the_start_of_the_tenure() {
        let (mut tenure, start) = tenure();
        tenure.renewed(NodeId(2), start + ms(30), None);
        let contact = tenure.contact([NodeId(2), NodeId(3)].into_iter(), start + ms(100));
        assert_eq!(contact, [(NodeId(2), ms(70)), (NodeId(3), ms(100))].into());
    }
}
