//! Makes one node the only member of a new cluster, from a snapshot or from its own data.
//!
//! This runs in the operator's command, on the node's machine. All checks come first. A running node then releases its data
//! directory, and starts again once the new data is in place.

use super::{RunError, consensus_config};
use crate::audit::restored::Restored;
use crate::clock::{next_round, unix_ms};
use crate::cluster::{joining, succession};
use crate::config::Config;
use crate::transport::security::Security;
use baton_proto::peer::{Affiliation, GreetRequest};
use consensus::{Archive, IdentityError, Origin, Replacement, StartError};
use migration::NodeId;
use migration::ownership::{Command, Level, Lineage, Naming, Op, Ownership, Refusal};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tonic::Code;

/// A recovery that is checked, and has changed nothing yet.
#[derive(Debug)]
pub struct Recovery {
    config: Config,
    security: Security,
    /// Without one, the source is the node's own data.
    snapshot: Option<Archive>,
    /// The clusters that were found, and their ancestors.
    replaced: Vec<u64>,
    /// What speaks against it. An operator may overrule that.
    pub objections: Vec<String>,
}

/// Why a recovery did not happen.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// There is no snapshot, and the node has no data.
    #[error("{} holds no node's data", .0.display())]
    NoData(PathBuf),
    /// Something failed before the node's data was touched.
    #[error("{0}")]
    Unchanged(String),
    /// The new data is complete, and could not be put in place.
    #[error("{0}")]
    Unfinished(IdentityError),
}

/// What each node has that belongs to a cluster, by its address; `None` for a release that does not say.
type Found = BTreeMap<String, Option<Affiliation>>;

impl Recovery {
    /// Compares the source with this node's data, and with all nodes that answer.
    pub async fn check(config: Config, snapshot: Option<Archive>) -> Result<Self, RecoveryError> {
        let security = Security::load(&config).map_err(unchanged)?;
        let (own, runs) = match Archive::of_directory(&config.data_dir, unix_ms()) {
            Ok(own) => (own, false),
            Err(StartError::Identity(IdentityError::InUse(_))) => (None, true),
            Err(error @ StartError::Identity(IdentityError::AnothersDirectory { .. })) => {
                return Err(unchanged(error));
            }
            // Damaged data is set aside like any other.
            Err(_) if snapshot.is_some() => (None, false),
            Err(error) => return Err(unchanged(error)),
        };
        if let Some(source) = snapshot.as_ref().or(own.as_ref()) {
            take_place(&config, &security, &mut source.state.clone())?;
        }
        let here =
            if runs { local_address(&config) } else { config.data_dir.display().to_string() };
        let nodes = snapshot.iter().chain(&own).flat_map(|archive| archive.state.nodes().values());
        let seeds = config.by_name.iter().flat_map(|own| &own.seeds).chain(config.members.values());
        let addresses =
            nodes.map(|node| &node.addresses.peer).chain(seeds).chain(runs.then_some(&here));
        let mut found = survey(&security, addresses.cloned().collect()).await;
        found.extend(own.as_ref().map(|own| (here.clone(), Some(describe(own)))));
        let own = found.get(&here).cloned().flatten();
        if runs && own.is_none() && snapshot.is_none() {
            return Err(unchanged(format!(
                "the running node reports no data at {here}; name a snapshot, or stop the node if it has data"
            )));
        }
        let source = snapshot.as_ref().map(describe).or(own);
        let source = source.ok_or_else(|| RecoveryError::NoData(config.data_dir.clone()))?;
        let objections =
            found.iter().filter_map(|(at, other)| objection(&source, at, other.as_ref())).collect();
        let clusters = found.into_values().flatten();
        let replaced =
            clusters.flat_map(|other| [vec![other.cluster], other.ancestors].concat()).collect();
        Ok(Self { config, security, snapshot, replaced, objections })
    }

    /// Replaces the node's data. Returns its number, and where its former data is now.
    pub fn carry_out(
        self,
        record: &Restored,
        rejoins: bool,
    ) -> Result<(NodeId, Option<PathBuf>), RecoveryError> {
        let Self { mut config, security, snapshot, replaced, .. } = self;
        let dir = config.data_dir.clone();
        let replacement = Replacement::begin(&dir).map_err(unchanged)?;
        let source = match snapshot {
            None => Archive::of_directory(&dir, unix_ms()).map_err(unchanged)?,
            snapshot => snapshot,
        };
        let mut source = source.ok_or(RecoveryError::NoData(dir))?;
        let lineage = Lineage { rejoins, ..succession::lineage_after(&source, &replaced) };
        let node = take_place(&config, &security, &mut source.state)?;
        config.members = [(node, config.advertised.peer.clone())].into();
        (config.node, config.data_dir) = (node, replacement.folder());
        let label = getrandom::u64().map_err(unchanged)?.to_string();
        consensus::restore(&consensus_config(&config), source, &label).map_err(unchanged)?;
        succession::write_lineage(&config.data_dir, &lineage).map_err(unchanged)?;
        record.write(&config.data_dir).map_err(unchanged)?;
        Ok((node, replacement.commit().map_err(RecoveryError::Unfinished)?))
    }
}

/// Returns where this machine reaches its node. A load balancer may not lead back to it.
fn local_address(config: &Config) -> String {
    let mut address = config.listen.peer;
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() {
            Ipv4Addr::LOCALHOST.into()
        } else {
            Ipv6Addr::LOCALHOST.into()
        });
    }
    address.to_string()
}

/// Asks these addresses, and then the members that they name.
async fn survey(security: &Security, first: BTreeSet<String>) -> Found {
    let ask = async |addresses: BTreeSet<String>| -> Found {
        let answers =
            joining::survey(security, addresses, &GreetRequest::default()).join_all().await;
        let members = answers.into_iter().filter_map(|(address, answer)| match answer {
            Ok(reply) => reply.applicant.is_none().then_some((address, reply.affiliation)),
            Err(status) => (status.code() == Code::Unimplemented).then_some((address, None)),
        });
        members.collect()
    };
    let mut found = ask(first.clone()).await;
    let named: BTreeSet<_> = found.values().flatten().flat_map(|node| node.peers.clone()).collect();
    found.extend(ask(&named - &first).await);
    found
}

fn describe(archive: &Archive) -> Affiliation {
    let Origin { cluster, term, applied: index, .. } = archive.origin;
    let ancestors = archive.state.lineage().ancestors.clone();
    Affiliation { cluster, term, index, ancestors, ..Affiliation::default() }
}

fn objection(source: &Affiliation, at: &str, other: Option<&Affiliation>) -> Option<String> {
    let Some(other) = other else {
        return Some(format!("{at} runs an older release, which does not stop by itself"));
    };
    if other.has_majority {
        Some(format!("{at} is in a cluster that has its majority"))
    } else if other.cluster != source.cluster {
        let is_replaced = source.ancestors.contains(&other.cluster);
        (!is_replaced).then(|| format!("{at} has the data of another cluster"))
    } else {
        let is_newer = (other.term, other.index) > (source.term, source.index);
        is_newer.then(|| format!("{at} has newer data, up to entry {}", other.index))
    }
}

/// Prepares a state of any release for this node, and returns the node's number in it.
fn take_place(
    config: &Config,
    security: &Security,
    state: &mut Ownership,
) -> Result<NodeId, RecoveryError> {
    let apply = |state: &mut Ownership, op| {
        let command = Command { actor: String::new(), at_ms: unix_ms(), origin: None, op };
        state.apply(command).result.map_err(unchanged)
    };
    apply(state, Op::Raise(Level::NEWEST))?;
    let Some(own) = &config.by_name else {
        let is_retired = state.retired().contains_key(&config.node);
        return if is_retired {
            Err(unchanged(Refusal::Retired(config.node)))
        } else {
            Ok(config.node)
        };
    };
    if state.number_of(&own.name).is_none() {
        let naming = Naming { name: own.name.clone(), disk: 0 };
        let mut unnamed = state.nodes().iter().filter(|(id, _)| state.name_of(**id).is_none());
        let op = match unnamed.find(|(_, node)| node.addresses.peer == config.advertised.peer) {
            Some((&node, _)) => Op::Name([(node, naming)].into()),
            None => Op::Enrol { naming, above: NodeId(0) },
        };
        apply(state, op)?;
    }
    let node = state.number_of(&own.name).ok_or_else(|| unchanged(Refusal::NoNumber))?;
    security.check_number(Some(node)).map_err(unchanged)?;
    Ok(node)
}

/// Returns, in a node, once a recovery wants its data directory.
pub(super) async fn requested(dir: &Path) -> RunError {
    while !Replacement::is_requested(dir) {
        next_round(CHECK_INTERVAL).await;
    }
    RunError::Restart("baton snapshot recover replaces this node's data".to_owned())
}

/// Returns once no recovery works on the data directory.
pub(super) async fn finished(dir: &Path) {
    while Replacement::is_requested(dir) {
        next_round(CHECK_INTERVAL).await;
    }
}

fn unchanged(error: impl std::fmt::Display) -> RecoveryError {
    RecoveryError::Unchanged(error.to_string())
}

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
