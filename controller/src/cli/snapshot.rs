//! `baton snapshot`: saves the cluster's state to a file, and creates a new cluster from it.
//!
//! `save` needs a node or its data directory; `verify` and `restore` need only the file.

mod recover;
mod save;

use super::actor;
use super::args::{Common, Restore, SnapshotVerb};
use super::exit::{Exit, Failure};
use super::out::{self, moment};
use baton_config::Config;
use baton_log::audit::restored::Restored;
use baton_node::cluster::succession::{lineage_after, write_lineage};
use baton_pki::utc::unix_ms;
use baton_proto::admin::SnapshotCounts;
use baton_server::snapshot_counts;
use consensus::{Archive, Origin, RestoreError, check_members, check_restore, restore};
use serde::Serialize;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

pub(super) fn execute(common: &Common, verb: SnapshotVerb) -> Result<(), Failure> {
    match verb {
        SnapshotVerb::Save(args) => save::save(common, &args),
        SnapshotVerb::Verify { file } => {
            let archive = read(&file, "the snapshot is invalid")?;
            out::show(common.output, &Summary::of(&file, &archive), Summary::text)
        }
        SnapshotVerb::Restore(args) => make_directory(common, &args),
        SnapshotVerb::Recover(args) => recover::recover(common, &args),
    }
}

fn read(file: &Path, what: &str) -> Result<Archive, Failure> {
    let failed = |why: String| {
        Failure::new(Exit::Failed, what, format!("{}: {why}", file.display()))
            .hint("nothing has changed")
    };
    let from_stdin = || {
        let mut bytes = Vec::new();
        io::stdin().read_to_end(&mut bytes).map(|_| bytes)
    };
    let bytes = match if file == Path::new("-") { from_stdin() } else { fs::read(file) } {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(Failure { exit: Exit::NotFound, ..failed(error.to_string()) });
        }
        Err(error) => return Err(failed(error.to_string())),
    };
    let hint = "take another one: a running cluster gives one with baton snapshot save FILE";
    Archive::from_bytes(&bytes).map_err(|error| failed(error.to_string()).hint(hint))
}

fn make_directory(common: &Common, args: &Restore) -> Result<(), Failure> {
    let archive = read(&args.file, "nothing was restored")?;
    let (_, mut config) = Config::load(&args.config).map_err(|it| super::config::wrong(&it))?;
    let number_of = |name: &str| {
        archive.state.number_of(name).ok_or_else(|| {
            let why = format!("the snapshot has no node with the name {name}");
            Failure::new(Exit::Refused, "nothing was restored", why)
                .hint("use baton snapshot recover on one machine; the others then join it")
        })
    };
    if !args.members.is_empty() {
        config.members.clear();
    }
    for (node, address) in &args.members {
        config.members.insert(node.name.map_or(Ok(node.id), number_of)?, address.clone());
    }
    if let Some(own) = &config.by_name {
        config.node = number_of(&own.name)?;
        if args.members.is_empty() {
            let nodes = archive.state.nodes().iter();
            config.members = nodes.map(|(id, node)| (*id, node.addresses.peer.clone())).collect();
        }
    }
    let own = format!("{}={}", config.node, config.advertised.peer);
    let config = baton_node::node::consensus_config(&config);
    let record = RestoreResult {
        node: config.node.0,
        data_dir: config.data_dir.clone(),
        members: config.members.iter().map(|(node, at)| format!("{node}={at}")).collect(),
        dry_run: args.dry_run,
        snapshot: Summary::of(&args.file, &archive),
    };
    let restored = Restored {
        at_ms: unix_ms(),
        actor: actor(),
        from: format!("{}, digest {}", file_name(&args.file), record.snapshot.digest),
        reason: args.reason.clone(),
    };
    let lineage = lineage_after(&archive, &[]);
    let done = match args.dry_run {
        true => check_restore(&config).and_then(|()| check_members(&config, &archive)),
        false => restore(&config, archive, &args.label).and_then(|()| {
            let path = config.data_dir.clone();
            write_lineage(&path, &lineage)
                .map_err(|error| RestoreError::Unfinished { path, why: error.to_string() })
        }),
    };
    done.map_err(|error| {
        let exit = if error.is_guard() { Exit::Refused } else { Exit::Failed };
        let failure = Failure::new(exit, "nothing was restored", error.to_string());
        match exit {
            Exit::Refused if matches!(error, RestoreError::Removed(_)) => failure
                .hint("nothing has changed")
                .hint("give that node a new number, or leave it out of --members"),
            Exit::Refused if !config.members.contains_key(&config.node) => {
                failure
                    .hint("nothing has changed")
                    .hint("each node needs the same list of all members")
                    .hint(format!("name them: --members {own}"))
            }
            Exit::Refused => failure
                .hint("nothing has changed")
                .hint("a node is restored into a new directory: name another as node.data_dir, or move it away"),
            _ => failure,
        }
    })?;
    if !args.dry_run
        && let Err(error) = restored.write(&config.data_dir, None)
    {
        out::notice(format!("warning: this restore will be missing from the audit trail: {error}"));
    }
    out::show(common.output, &record, RestoreResult::text)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Summary of a snapshot.
#[derive(Serialize)]
struct Summary {
    file: PathBuf,
    applied: u64,
    term: u64,
    digest: String,
    switches: u64,
    nodes: u64,
    migrations: u64,
    saved_at_ms: u64,
}

impl Summary {
    fn of(file: &Path, archive: &Archive) -> Self {
        Self::new(file, &archive.origin, archive.digest(), snapshot_counts(archive))
    }

    fn new(file: &Path, origin: &Origin, digest: u64, counts: SnapshotCounts) -> Self {
        let SnapshotCounts { switches, nodes, migrations } = counts;
        Self {
            file: file.to_owned(),
            applied: origin.applied,
            term: origin.term,
            digest: format!("{digest:016x}"),
            switches,
            nodes,
            migrations,
            saved_at_ms: origin.saved_at_ms,
        }
    }

    fn text(&self) -> String {
        let header = ["APPLIED", "TERM", "DIGEST", "SWITCHES", "NODES", "MIGRATIONS", "SAVED"];
        let Self { applied, term, digest, switches, nodes, migrations, saved_at_ms, .. } = self;
        let counts = [*applied, *term].map(|n| n.to_string());
        let [applied, term] = counts;
        let [switches, nodes, migrations] = [switches, nodes, migrations].map(ToString::to_string);
        let saved = moment(*saved_at_ms);
        out::table(header, [[applied, term, digest.clone(), switches, nodes, migrations, saved]])
    }
}

/// Result of a restore.
#[derive(Serialize)]
struct RestoreResult {
    node: u64,
    data_dir: PathBuf,
    members: Vec<String>,
    dry_run: bool,
    snapshot: Summary,
}

impl RestoreResult {
    fn text(&self) -> String {
        let verb = if self.dry_run { "would be restored" } else { "is restored" };
        let (node, dir) = (self.node, self.data_dir.display());
        let members = self.members.join(", ");
        self.snapshot.text()
            + &format!("node {node} of a new cluster {verb} into {dir}; its members: {members}\n")
    }
}
