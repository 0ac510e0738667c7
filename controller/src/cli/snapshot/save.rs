//! `baton snapshot save`: gets the state from a node or a data directory, checks it, and only then writes it.

use super::Summary;
use crate::cli::args::{Common, Save};
use crate::cli::exit::{Exit, Failure};
use crate::cli::{actor, block_on, connect, out, request};
use baton_metrics::health::conditions::RECOVERY;
use baton_node::backup;
use baton_pki::utc::unix_ms;
use baton_proto::admin::SaveSnapshotRequest;
use consensus::{Archive, IdentityError, StartError};
use state::Level;
use std::fs::{self, File, Metadata};
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

pub(super) fn save(common: &Common, args: &Save) -> Result<(), Failure> {
    let file = &args.file;
    let to_stdout = is_stdout(file);
    if to_stdout && io::stdout().is_terminal() {
        let failure = Failure::new(Exit::Usage, NOT_SAVED, "standard output is a terminal");
        return Err(failure.hint("name a file, or redirect it: baton snapshot save - > FILE"));
    }
    let finish = |bytes: Vec<u8>| {
        let invalid = |error| format!("the node sent an invalid snapshot: {error}");
        let archive = Archive::from_bytes(&bytes).map_err(|error| failure(invalid(error)))?;
        let written = if to_stdout { write_stdout(&bytes) } else { write(file, &bytes) };
        written.map_err(|error| failure(format!("{}: {error}", file.display())))?;
        let summary = Summary::of(file, &archive);
        if !to_stdout {
            return out::show(common.output, &summary, Summary::text);
        }
        out::notice(summary.text().trim_end());
        Ok(())
    };
    match &args.data_dir {
        Some(dir) => finish(read_directory(dir)?),
        None => block_on(async { finish(download(common, args).await?) }),
    }
}

async fn download(common: &Common, args: &Save) -> Result<Vec<u8>, Failure> {
    let failed = |status| Failure::from_status(NOT_SAVED, &status);
    let (reason, stale) = (args.reason.clone(), args.stale);
    let message = SaveSnapshotRequest { reason, actor: actor(), stale, level: Level::NEWEST.0 };
    let downloaded = async {
        let chunks = connect(common).await?.save_snapshot(request(common, message)).await;
        let (mut chunks, mut bytes) = (chunks.map_err(failed)?.into_inner(), Vec::new());
        while let Some(chunk) = chunks.message().await.map_err(failed)? {
            bytes.extend(chunk.data);
            if bytes.len() as u64 > chunk.file_len {
                return Err(failure("the node sent more bytes than it had announced"));
            }
        }
        Ok(bytes)
    };
    downloaded.await.map_err(|failure| match failure.exit {
        Exit::Unhealthy if stale => failure.hint(
            "for a node that is stopped, or older than 0.3, run on its machine: baton snapshot save FILE --data-dir DIR",
        ),
        Exit::Unhealthy => failure.hint(RECOVERY),
        _ => failure,
    })
}

fn read_directory(dir: &Path) -> Result<Vec<u8>, Failure> {
    match Archive::of_directory(dir, unix_ms()) {
        Ok(Some(archive)) => archive.to_bytes().map_err(failure),
        Ok(None) => {
            let why = format!("{} holds no node's data", dir.display());
            let hint = "name the folder that node.data_dir names in the node's configuration";
            Err(Failure::new(Exit::NotFound, NOT_SAVED, why).hint(hint))
        }
        Err(error @ StartError::Identity(IdentityError::InUse(_))) => {
            let hint = "stop the node, or ask it: baton snapshot save FILE --stale";
            Err(Failure::new(Exit::Refused, NOT_SAVED, error.to_string()).hint(hint))
        }
        Err(error) => Err(failure(error.to_string())),
    }
}

/// Returns whether `file` is `-`, or a path to standard output such as `/dev/stdout`.
fn is_stdout(file: &Path) -> bool {
    let id = |status: Metadata| (status.dev(), status.ino());
    let stdout = io::stdout().as_fd().try_clone_to_owned().and_then(|it| File::from(it).metadata());
    file == Path::new("-") || stdout.is_ok_and(|it| fs::metadata(file).map(id).ok() == Some(id(it)))
}

fn write_stdout(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(bytes).and_then(|()| stdout.flush())
}

/// Replaces a file, behind any symbolic link. A pipe or a device is written to, not replaced.
fn write(file: &Path, bytes: &[u8]) -> io::Result<()> {
    match fs::metadata(file) {
        Ok(status) if status.is_file() => backup::write(&fs::canonicalize(file)?, bytes),
        Ok(_) => File::options().write(true).open(file)?.write_all(bytes),
        Err(_) => backup::write(file, bytes),
    }
}

fn failure(why: impl Into<String>) -> Failure {
    Failure::new(Exit::Failed, NOT_SAVED, why)
}

const NOT_SAVED: &str = "no snapshot was saved";
