//! Makes one node the only member of a new cluster, from a snapshot or from its own data.
//!
//! This runs in the operator's command, on the node's machine. All checks come first. A running node then releases its data
//! directory, and starts again once the new data is in place. A stopped node may start much later, so it repeats the checks.

use super::{RunError, consensus_config};
use crate::cluster::{joining, succession};
use crate::private_file;
use baton_config::Config;
use baton_log::audit::restored::{Recheck, Restored};
use baton_metrics::clock::{next_round, unix_ms};
use baton_proto::peer::{Affiliation, GreetRequest};
use baton_transport::security::Security;
use consensus::{Archive, Damage, IdentityError, Origin, Replacement, StartError, StoreError};
use migration::NodeId;
use state::{Command, Level, Lineage, Naming, Op, Ownership, Refusal};
use std::collections::{BTreeMap, BTreeSet};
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
    /// The peer addresses of the other nodes whose data could not be compared.
    pub unanswered: Vec<String>,
    /// What the node's own data lacks because it is damaged.
    pub left_out: Option<String>,
    runs: bool,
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
    ///
    /// In place of own data that is damaged, the source is the node's last snapshot, if that has more.
    pub async fn check(
        config: Config,
        mut snapshot: Option<Archive>,
    ) -> Result<Self, RecoveryError> {
        let security = Security::load(&config).map_err(unchanged)?;
        let mut left_out = None;
        let (own, runs) = match Archive::of_damaged_directory(&config.data_dir, unix_ms()) {
            Ok(Some((own, lost))) => {
                left_out = lost.filter(|_| snapshot.is_none());
                let has_more = |(it, _): &(Archive, _)| it.origin.applied > own.origin.applied;
                if left_out.is_some()
                    && let Some(last) = last_snapshot(&config).filter(has_more)
                {
                    (snapshot, left_out) = Some(last).unzip();
                }
                (Some(own), false)
            }
            Ok(None) => (None, false),
            Err(StartError::Identity(IdentityError::InUse(_))) => (None, true),
            Err(error @ StartError::Identity(IdentityError::AnothersDirectory { .. })) => {
                return Err(unchanged(error));
            }
            // Damaged data is set aside like any other.
            Err(_) if snapshot.is_some() => (None, false),
            Err(
                StartError::Identity(IdentityError::Unreadable(path))
                | StartError::Store(StoreError::Damaged(Damage { path, .. })),
            ) => {
                let path = path.display();
                let why = format!("{path} is damaged, and no snapshot is known to be this node's");
                (snapshot, left_out) = Some(last_snapshot(&config).ok_or(unchanged(why))?).unzip();
                (None, false)
            }
            Err(error) => return Err(unchanged(error)),
        };
        let mut objections = Vec::new();
        if config.data_dir.join(succession::REPLACED).exists() {
            objections.push(
                "this node has stopped because another cluster has replaced its own".to_owned(),
            );
        }
        if let Some(source) = snapshot.as_ref().or(own.as_ref()) {
            objections.extend(blocked_name(&config, &source.state));
            take_place(&config, &security, &mut source.state.clone())?;
        }
        // A load balancer may not lead back to this node.
        let local = platform::net::reached_locally(config.listen.peer);
        let here = if runs { local.to_string() } else { config.data_dir.display().to_string() };
        let nodes = snapshot.iter().chain(&own).flat_map(|archive| archive.state.nodes().values());
        let addresses = nodes
            .map(|node| &node.addresses.peer)
            .chain(seeds(&config))
            .chain(runs.then_some(&here));
        let (mut found, mut unanswered) = survey(&security, addresses.cloned().collect()).await;
        unanswered.retain(|address| ![&here, &config.advertised.peer].contains(&address));
        found.extend(own.as_ref().map(|own| (here.clone(), Some(describe(own)))));
        let own = found.get(&here).cloned().flatten();
        if runs && own.is_none() && snapshot.is_none() {
            return Err(unchanged(format!(
                "the running node reports no data at {here}; name a snapshot, or stop the node if it has data"
            )));
        }
        let source = snapshot.as_ref().map(describe).or(own);
        let source = source.ok_or_else(|| RecoveryError::NoData(config.data_dir.clone()))?;
        objections
            .extend(found.iter().filter_map(|(at, other)| objection(&source, at, other.as_ref())));
        let clusters = found.into_values().flatten();
        let replaced =
            clusters.flat_map(|other| [vec![other.cluster], other.ancestors].concat()).collect();
        Ok(Self { config, security, snapshot, replaced, objections, unanswered, left_out, runs })
    }

    /// Replaces the node's data. Returns its number, and where its former data is now.
    pub fn carry_out(
        self,
        record: &Restored,
        rejoins: bool,
        is_forced: bool,
    ) -> Result<(NodeId, Option<PathBuf>), RecoveryError> {
        let Self { mut config, security, snapshot, replaced, runs, .. } = self;
        let dir = config.data_dir.clone();
        let replacement = Replacement::begin(&dir).map_err(unchanged)?;
        let source = match snapshot {
            None => Archive::of_damaged_directory(&dir, unix_ms())
                .map_err(unchanged)?
                .map(|(own, _)| own),
            snapshot => snapshot,
        };
        let mut source = source.ok_or(RecoveryError::NoData(dir))?;
        let lineage = Lineage { rejoins, ..succession::lineage_after(&source, &replaced) };
        let Origin { cluster, term, applied: index, .. } = source.origin;
        let recheck = (!runs).then_some(Recheck { cluster, term, index, is_forced });
        let node = take_place(&config, &security, &mut source.state)?;
        config.members = [(node, config.advertised.peer.clone())].into();
        (config.node, config.data_dir) = (node, replacement.folder());
        let label = getrandom::u64().map_err(unchanged)?.to_string();
        consensus::restore(&consensus_config(&config), source, &label).map_err(unchanged)?;
        succession::write_lineage(&config.data_dir, &lineage).map_err(unchanged)?;
        record.write(&config.data_dir, recheck).map_err(unchanged)?;
        Ok((node, replacement.commit().map_err(RecoveryError::Unfinished)?))
    }
}

/// Refuses the first start after a recovery, and all later ones, if it would replace more than the operator knew of.
///
/// This comes before the node answers anybody, because a cluster that has had a leader stops those that it replaces.
pub(super) async fn check_again(config: &Config, security: &Security) -> Result<(), RunError> {
    let dir = &config.data_dir;
    let Some(Recheck { cluster, term, index, is_forced }) = Recheck::read(dir) else {
        return Ok(());
    };
    let mark = dir.join(succession::REPLACED);
    if let Ok(text) = std::fs::read_to_string(&mark) {
        return Err(RunError::Unwanted(text));
    }
    let lineage =
        consensus::read_lineage(dir).map_err(|error| RunError::Consensus(error.into()))?;
    let Lineage { ancestors, restored_at_ms, peers, .. } = lineage.unwrap_or_default();
    let source = Affiliation { cluster, term, index, ancestors, ..Affiliation::default() };
    let (found, _) = survey(security, peers.iter().chain(seeds(config)).cloned().collect()).await;
    let is_known = |id: &u64| source.ancestors.contains(id);
    let counts = |other: &Affiliation| {
        let is_sibling = !is_known(&other.cluster) && other.ancestors.iter().any(is_known);
        other.restored_at_ms != restored_at_ms && (is_sibling || !is_forced)
    };
    let others = found.iter().filter(|(_, other)| other.as_ref().map_or(!is_forced, counts));
    let objections =
        Vec::from_iter(others.filter_map(|(at, other)| objection(&source, at, other.as_ref())));
    if objections.is_empty() {
        return Ok(());
    }
    let mut text = format!(
        "its recovery is out of date, and has replaced nothing: {}. To join those nodes, move {} away, and start this node as an \
         empty one. To replace what they have, run baton snapshot recover again with --force",
        objections.join("; "),
        dir.display()
    );
    if let Err(error) = private_file::write(&mark, text.as_bytes()) {
        text = format!("{text} (not recorded: {error})");
    }
    Err(RunError::Unwanted(text))
}

/// Returns the newest intact snapshot of the node's cluster in its `backup.dir`, and what it lacks.
fn last_snapshot(config: &Config) -> Option<(Archive, String)> {
    let dir = config.backup.beside(&config.data_dir).dir;
    let (archive, file) = crate::backup::last_of(&dir, Archive::cluster_of(&config.data_dir)?)?;
    let (last, file) = (archive.origin.applied, file.display());
    let lacks = format!("any changes after entry {last} of the log");
    Some((archive, format!("{lacks}; the data is damaged, so {file} is used")))
}

fn seeds(config: &Config) -> impl Iterator<Item = &String> {
    config.by_name.iter().flat_map(|own| &own.seeds).chain(config.members.values())
}

fn blocked_name(config: &Config, state: &Ownership) -> Option<String> {
    let name = &config.by_name.as_ref()?.name;
    let node = state.blocker_of(name)?;
    Some(format!("an operator has removed node {node}, and blocked the name {name}"))
}

/// Asks these addresses, and then the members that they name. Also returns the addresses that gave no answer.
async fn survey(security: &Security, first: BTreeSet<String>) -> (Found, Vec<String>) {
    let ask = async |addresses: BTreeSet<String>| -> (Found, Vec<String>) {
        let mut silent = Vec::new();
        let answers =
            joining::survey(security, addresses, &GreetRequest::default()).join_all().await;
        let members = answers.into_iter().filter_map(|(address, answer)| match answer {
            Ok(reply) => reply.applicant.is_none().then_some((address, reply.affiliation)),
            Err(status) if status.code() == Code::Unimplemented => Some((address, None)),
            Err(_) => {
                silent.push(address);
                None
            }
        });
        (members.collect(), silent)
    };
    let (mut found, mut silent) = ask(first.clone()).await;
    let named: BTreeSet<_> = found.values().flatten().flat_map(|node| node.peers.clone()).collect();
    let (more, more_silent) = ask(&named - &first).await;
    found.extend(more);
    silent.extend(more_silent);
    silent.sort();
    (found, silent)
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
    // The node may run the last release. It raises the level further by itself.
    apply(state, Op::Raise(state.level().max(Level::OLDEST_LIVE)))?;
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
