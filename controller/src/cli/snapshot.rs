//! `baton snapshot`: saves the cluster's state to a file, and creates a new cluster from it.
//!
//! `save` needs a node; `verify` and `restore` need only the file. `save` writes a temporary file in the same folder,
//! syncs it, reads it back, and then renames it, so a file with the final name is always complete. Only its owner can read
//! it, because it contains the whole state of the cluster.

use super::args::{Common, Restore, SnapshotVerb};
use super::exit::{Exit, Failure};
use super::out::{self, moment};
use super::{actor, block_on, connect, request};
use baton_node::audit::restored::Restored;
use baton_node::config::Config;
use baton_pki::utc::unix_ms;
use baton_proto::admin::{SaveSnapshotRequest, SnapshotChunk};
use consensus::{Archive, restore};
use serde::Serialize;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tonic::Streaming;

pub(super) fn execute(common: &Common, verb: SnapshotVerb) -> Result<(), Failure> {
    match verb {
        SnapshotVerb::Save { file, reason } => block_on(save(common, &file, reason)),
        SnapshotVerb::Verify { file } => {
            let archive = read(&file, "the snapshot is invalid")?;
            out::show(common.output, &Summary::of(&file, &archive), Summary::text)
        }
        SnapshotVerb::Restore(args) => make_directory(common, &args),
    }
}

async fn save(common: &Common, file: &Path, reason: String) -> Result<(), Failure> {
    let failed = |status| Failure::from_status("no snapshot was saved", &status);
    let mut client = connect(common).await?;
    let chunks =
        client.save_snapshot(request(common, SaveSnapshotRequest { reason, actor: actor() })).await;
    let mut chunks = chunks.map_err(failed)?.into_inner();
    let temporary = temporary(file);
    let written = write(&mut chunks, &temporary).await.and_then(|()| {
        let archive = read(&temporary, "the node sent an invalid snapshot")?;
        fs::rename(&temporary, file).map_err(|error| write_failure(file, &error))?;
        sync_dir(file).map_err(|error| write_failure(file, &error))?;
        Ok(archive)
    });
    if written.is_err() {
        // The file may not exist.
        let _ = fs::remove_file(&temporary);
    }
    out::show(common.output, &Summary::of(file, &written?), Summary::text)
}

/// Writes the received chunks to a file and syncs it.
async fn write(chunks: &mut Streaming<SnapshotChunk>, path: &Path) -> Result<(), Failure> {
    let failed = |status| Failure::from_status("no snapshot was saved", &status);
    let mut file = create_private(path).map_err(|error| write_failure(path, &error))?;
    let mut left = None;
    while let Some(SnapshotChunk { file_len, data }) = chunks.message().await.map_err(failed)? {
        file.write_all(&data).map_err(|error| write_failure(path, &error))?;
        left = left.unwrap_or(file_len).checked_sub(data.len() as u64);
        if left.is_none() {
            break;
        }
    }
    if left != Some(0) {
        let why = "the node sent more or fewer bytes than it had announced";
        return Err(Failure::new(Exit::Failed, "no snapshot was saved", why));
    }
    file.sync_all().map_err(|error| write_failure(path, &error))
}

/// Creates a file that only its owner can read and write, regardless of an existing file and of the umask.
fn create_private(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let file = OpenOptions::new().write(true).create_new(true).mode(PRIVATE_MODE).open(path)?;
    file.set_permissions(Permissions::from_mode(PRIVATE_MODE))?;
    Ok(file)
}

fn read(file: &Path, what: &str) -> Result<Archive, Failure> {
    let failed = |why: String| {
        Failure::new(Exit::Failed, what, format!("{}: {why}", file.display()))
            .hint("nothing has changed")
    };
    let bytes = match fs::read(file) {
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
    if !args.members.is_empty() {
        config.members = args.members.iter().cloned().collect();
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
    let done = match args.dry_run {
        true => consensus::check_restore(&config),
        false => restore(&config, archive, &args.label),
    };
    done.map_err(|error| {
        let exit = if error.is_guard() { Exit::Refused } else { Exit::Failed };
        let failure = Failure::new(exit, "nothing was restored", error.to_string());
        match exit {
            Exit::Refused if !config.members.contains_key(&config.node) => {
                failure.hint("nothing has changed").hint(format!("name them: --members {own}"))
            }
            Exit::Refused => failure
                .hint("nothing has changed")
                .hint("a node is restored into a new directory: name another as node.data_dir, or move it away"),
            _ => failure,
        }
    })?;
    if !args.dry_run
        && let Err(error) = restored.write(&config.data_dir)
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
    switches: usize,
    nodes: usize,
    migrations: usize,
    saved_at_ms: u64,
}

impl Summary {
    fn of(file: &Path, archive: &Archive) -> Self {
        let Archive { origin, state } = archive;
        Self {
            file: file.to_owned(),
            applied: origin.applied,
            term: origin.term,
            digest: format!("{:016x}", archive.digest()),
            switches: state.switches().len(),
            nodes: state.nodes().len(),
            migrations: state.migrations().len(),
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

fn temporary(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".part");
    file.with_file_name(name)
}

fn sync_dir(file: &Path) -> io::Result<()> {
    let parent = file.parent().filter(|path| !path.as_os_str().is_empty());
    File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
}

fn write_failure(path: &Path, error: &io::Error) -> Failure {
    let why = format!("{}: {error}", path.display());
    Failure::new(Exit::Failed, "no snapshot was saved", why)
}

/// Permissions of a file that only its owner can read and write.
const PRIVATE_MODE: u32 = 0o600;
