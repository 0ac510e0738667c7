//! A node's configuration, validated before anything is opened.

use crate::tasks::Tasks;
use migration::NodeId;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tonic::Extensions;
use tonic::transport::{Channel, Endpoint};

/// Everything that a node needs to take part.
#[derive(Clone, Debug)]
pub struct Config {
    /// This node.
    pub node: NodeId,
    /// Where the log, the snapshot and the node's identity live; created if absent.
    pub data_dir: PathBuf,
    /// Initial members with their peer addresses (`host:port`), identical at each of them. Any other node waits for
    /// [`crate::Consensus::add_node`].
    pub members: BTreeMap<NodeId, String>,
    /// This node's peer address (`host:port`). If set, the node detects that the log has a different one.
    pub address: Option<String>,
    /// Whether an initial member with an empty disk waits for [`crate::Consensus::found`]. The node itself cannot distinguish a
    /// new cluster from a lost disk.
    pub asks_first: bool,
    /// Intervals and timeouts between near nodes.
    pub timing: Timing,
    /// Which of them do not follow the round trips.
    pub fixed: Fixed,
    /// How long round trips must have been much shorter before leases shrink.
    pub shrink_after: Duration,
    /// Entries of the log between two snapshots.
    pub snapshot_every: u64,
    /// How peers are reached.
    pub dial: Dial,
    /// Authenticates the sender of each message.
    pub vouch: Authenticator,
    /// Supervises the tasks of the log, and those that the caller adds.
    pub tasks: Tasks,
}

impl Config {
    /// Returns the configuration of a node with every default.
    pub fn new(node: NodeId, data_dir: PathBuf, members: BTreeMap<NodeId, String>) -> Self {
        Self {
            node,
            data_dir,
            members,
            address: None,
            asks_first: false,
            timing: Timing::default(),
            fixed: Fixed::default(),
            shrink_after: Duration::from_secs(10),
            snapshot_every: 5_000,
            dial: Dial::default(),
            vouch: Authenticator::default(),
            tasks: Tasks::default(),
        }
    }

    /// Returns an error that names the first invalid key.
    pub(crate) fn validate(&self) -> Result<(), ConfigError> {
        if self.snapshot_every == 0 {
            return Err(ConfigError { key: "snapshot_every", rule: "must be at least 1".into() });
        }
        self.timing.validate()
    }

    /// Returns openraft's view of this configuration.
    pub(crate) fn for_openraft(&self) -> Result<openraft::Config, openraft::ConfigError> {
        openraft::Config {
            cluster_name: "baton".to_owned(),
            // `pace` sends heartbeats and `election` starts elections, so openraft's intervals are only deadlines.
            enable_tick: false,
            enable_elect: false,
            heartbeat_interval: millis(HEARTBEAT_TIMEOUT),
            election_timeout_min: millis(VOTE_TIMEOUT),
            // For this long after a heartbeat, openraft votes only if `election` overrides it.
            election_timeout_max: millis(self.timing.election_max + MAX_VOTE_LEASE),
            // A restarted leader must be elected again, because the proof of a lease counts from the start of a leadership.
            enable_leader_restore: Some(false),
            // A follower whose data was set back is filled again; without this, it would end the leader. `set_back` guards its vote.
            allow_log_reversion: Some(true),
            snapshot_policy: openraft::SnapshotPolicy::LogsSinceLast(self.snapshot_every),
            // Followers less far behind than this are still served from the log.
            max_in_snapshot_log_to_keep: self.snapshot_every / 5,
            replication_lag_threshold: self.snapshot_every + self.snapshot_every / 5,
            max_payload_entries: MAX_ENTRIES_PER_APPEND,
            install_snapshot_timeout: millis(SNAPSHOT_TIMEOUT),
            backoff: Some("50ms 100ms 200ms ...200ms".to_owned()),
            ..openraft::Config::default()
        }
        .validate()
    }
}

/// The parts of [`Timing`] that an operator has set, and that therefore stay as they are.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Fixed {
    /// The lease and the detection time.
    pub leases: bool,
    /// The election timeouts.
    pub elections: bool,
}

/// Intervals and timeouts. None depends on the wall clock.
#[derive(Clone, Debug)]
pub struct Timing {
    /// Period of the leader's heartbeats.
    pub heartbeat: Duration,
    /// Minimum election timeout: the leader's silence after which a follower starts an election.
    pub election_min: Duration,
    /// Maximum election timeout. Followers take turns in the range, and pick random values after a failed round.
    pub election_max: Duration,
    /// How long a lease lasts after contact with a majority.
    pub lease: Duration,
    /// What a failure detector adds to `lease`: covers clock drift and a writer that is slow to stop.
    pub margin: Duration,
    /// How long [`crate::Consensus::propose`] keeps trying.
    pub request: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(350),
            election_max: Duration::from_millis(500),
            lease: Duration::from_millis(320),
            margin: Duration::from_millis(80),
            request: Duration::from_secs(5),
        }
    }
}

impl Timing {
    /// Returns the silence after which a leader may assume that a node's lease has expired.
    pub fn detection(&self) -> Duration {
        self.lease + self.margin
    }

    /// Returns the period at which a node renews its lease.
    pub(crate) fn renewal(&self) -> Duration {
        self.lease / 4
    }

    fn validate(&self) -> Result<(), ConfigError> {
        let fail = |key, rule: String| Err(ConfigError { key, rule });
        let heartbeat = self.heartbeat;
        if heartbeat < MIN_HEARTBEAT {
            return fail("heartbeat", format!("must be at least {MIN_HEARTBEAT:?}"));
        }
        if self.election_min >= self.election_max {
            return fail("election_min", "must be less than election_max".into());
        }
        let least = self.election_max / 2 + 2 * heartbeat;
        if self.election_min < least {
            let rule = format!("must be at least election_max / 2 + 2 heartbeats, {least:?}");
            return fail("election_min", rule);
        }
        if self.lease < 4 * heartbeat {
            return fail("lease", format!("must be at least 4 heartbeats, {:?}", 4 * heartbeat));
        }
        if self.margin < self.lease / 10 {
            return fail("margin", format!("must be at least lease / 10, {:?}", self.lease / 10));
        }
        if self.request < self.election_max {
            return fail("request", "must be at least election_max".into());
        }
        Ok(())
    }
}

/// Creates the channel to a peer from an endpoint that has its address and timeouts set.
///
/// The default uses plain TCP. A cluster with TLS supplies its own connector.
#[derive(Clone)]
pub struct Dial(Arc<dyn Fn(NodeId, Endpoint) -> Channel + Send + Sync>);

impl Dial {
    /// Returns a dialler that calls `dial`, which must not wait: a channel connects when it is used.
    pub fn new(dial: impl Fn(NodeId, Endpoint) -> Channel + Send + Sync + 'static) -> Self {
        Self(Arc::new(dial))
    }

    pub(crate) fn channel(&self, node: NodeId, endpoint: Endpoint) -> Channel {
        (self.0)(node, endpoint)
    }
}

impl Default for Dial {
    fn default() -> Self {
        Self::new(|_, endpoint| endpoint.connect_lazy())
    }
}

impl fmt::Debug for Dial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Dial")
    }
}

/// Checks that a connection belongs to the node that a message names as its sender.
///
/// The default accepts all. With TLS, it checks the certificate that the transport put in the request's extensions.
#[derive(Clone)]
pub struct Authenticator(Arc<Check>);

type Check = dyn Fn(&Extensions, NodeId) -> bool + Send + Sync;

impl Authenticator {
    /// Calls `check` for every message. It must not block, and it counts its own refusals.
    pub fn new(check: impl Fn(&Extensions, NodeId) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(check))
    }

    pub(crate) fn accepts(&self, connection: &Extensions, sender: NodeId) -> bool {
        (self.0)(connection, sender)
    }
}

impl Default for Authenticator {
    fn default() -> Self {
        Self::new(|_, _| true)
    }
}

impl fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Authenticator")
    }
}

/// An invalid configuration key.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{key} {rule}")]
pub struct ConfigError {
    /// The key.
    pub key: &'static str,
    /// The rule that it breaks.
    pub rule: String,
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Entries in one AppendEntries; with the bound on a command it bounds the message.
pub(crate) const MAX_ENTRIES_PER_APPEND: u64 = 128;
const MIN_HEARTBEAT: Duration = Duration::from_millis(10);
/// Time for the answer to a heartbeat, which waits for the follower's disk.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for the answer to a request for a vote, which waits for the voter's disk.
pub(crate) const VOTE_TIMEOUT: Duration = Duration::from_secs(10);
/// More than round trips can add to the time for which a follower refuses votes.
const MAX_VOTE_LEASE: Duration = Duration::from_secs(60);
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(change: impl FnOnce(&mut Timing)) -> &'static str {
        let mut timing = Timing::default();
        change(&mut timing);
        timing.validate().expect_err("must be refused").key
    }

    #[test]
    fn the_defaults_hold_together_and_openraft_takes_them() {
        let config = Config::new(NodeId(1), PathBuf::new(), BTreeMap::new());
        config.validate().unwrap();
        config.for_openraft().unwrap();
        assert!(config.timing.lease < config.timing.detection());
    }

    #[test]
    fn a_refusal_names_the_key() {
        let ms = Duration::from_millis;
        assert_eq!(refused(|t| t.heartbeat = ms(1)), "heartbeat");
        assert_eq!(refused(|t| t.election_max = t.election_min), "election_min");
        assert_eq!(refused(|t| t.election_min = ms(340)), "election_min");
        assert_eq!(refused(|t| t.lease = ms(199)), "lease");
        assert_eq!(refused(|t| t.margin = ms(31)), "margin");
        assert_eq!(refused(|t| t.request = ms(100)), "request");
    }
}
