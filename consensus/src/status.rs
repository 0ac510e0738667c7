//! A node's report on itself and the cluster.

use migration::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;

/// A node's view of the cluster, now.
#[derive(Clone, Debug, PartialEq)]
pub struct Status {
    /// This node.
    pub node: NodeId,
    /// The leader and the term, as far as this node knows.
    pub leader: Leader,
    /// How long this node has led; `None` if it does not.
    pub leader_for: Option<Duration>,
    /// Index of the last entry in this node's log.
    pub last_log: Option<u64>,
    /// Index of the last entry that this node knows to be committed.
    pub committed: Option<u64>,
    /// Index of the last entry that this node applied.
    pub applied: Option<u64>,
    /// Index of the last entry in this node's snapshot.
    pub snapshot: Option<u64>,
    /// Every member with its role and its peer address.
    pub members: BTreeMap<NodeId, Member>,
    /// At the leader: how long ago each other member asked for its lease, counted from the start of this
    /// leadership at most.
    pub contact: BTreeMap<NodeId, Duration>,
    /// At the leader: for how long no lease can have been granted to each other member, by this leader or an earlier
    /// one. Once this exceeds [`crate::Timing::detection`], that member's lease has lapsed.
    pub silence: BTreeMap<NodeId, Duration>,
    /// Members that have not answered for two seconds, each with the reason. A leader cannot replicate to them.
    pub unreachable: BTreeMap<NodeId, String>,
    /// Time since the last message from a leader.
    pub unled_for: Duration,
    /// Where this node listens, if the log knows it at another address and it is not reached there.
    pub moved_to: Option<String>,
    /// What this node waits for before it takes part.
    pub waits_for: Option<String>,
    /// A node that keeps this one from serving by its release.
    pub old_peer: Option<crate::OldPeer>,
}

/// Proof that a member does not run at its address. Silence proves nothing: it may be a partition.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Absence {
    /// No process listens there.
    Refused,
    /// A node without data listens there.
    EmptyDisk,
}

impl Absence {
    /// The key in the metadata of an error by which a node says that it has no data.
    pub const EMPTY_DISK_KEY: &str = "baton-empty-disk";
}

/// A member of the cluster.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Member {
    /// Peer address (`host:port`).
    pub address: String,
    /// Whether it votes.
    pub voter: bool,
}

/// The current leader.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Leader {
    /// The leader, if one is known.
    pub node: Option<NodeId>,
    /// Current term of this node.
    pub term: u64,
    /// Whether that is this node.
    pub is_me: bool,
}

/// What a node has found out about the progress of the log.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The leader is silent.
    pub(crate) is_aside: bool,
    /// The members that ask for leases and store no entries.
    pub(crate) stalled: Vec<NodeId>,
    /// Probes in a row without an answer, by voter and boot id.
    pub(crate) unanswered: BTreeMap<(NodeId, u64), u64>,
    /// How long each voter's last answer has taken.
    pub(crate) round_trips: BTreeMap<NodeId, Duration>,
    /// When the last probes were sent.
    pub(crate) probed_at: Option<crate::clock::Instant>,
    /// At the leader: whether each follower waits for the answer to a probe.
    pub(crate) probing: BTreeMap<NodeId, bool>,
    /// When the leader's port began to refuse connections, unless a leader has been heard since.
    pub(crate) leader_refused_at: Option<crate::clock::Instant>,
    /// The newest entry that a leader has called committed. A node whose data was set back has forgotten some, and must help no
    /// candidate that lacks them.
    pub(crate) committed: Option<u64>,
    /// For each member, the newest committed entry that a leader has seen on its disk.
    pub(crate) stored: BTreeMap<u64, u64>,
    /// Why this node does not stand for election, although a majority would vote for it.
    pub(crate) objection: Option<String>,
}

impl Progress {
    pub(crate) fn awaits_probe(&self, of: NodeId) -> bool {
        self.unanswered.keys().any(|(node, _)| *node == of)
    }
}
