//! `baton snapshot save`: gets the state from a node or a data directory, checks it, and only then writes it.
//!
//! The check covers lengths and checksums alone, so a node of a later release can send what this one cannot decode.

use super::Summary;
use crate::cli::args::{Common, Save};
use crate::cli::exit::{Exit, Failure};
use crate::cli::{Api, actor, block_on, out};
use baton_metrics::health::conditions::RECOVERY;
use baton_node::backup;
use baton_pki::utc::unix_ms;
use baton_proto::admin::{SaveSnapshotRequest, SnapshotChunk, SnapshotCounts};
use baton_server::snapshot_counts;
use consensus::{Archive, IdentityError, StartError};
use std::fs::{self, File, Metadata};
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use tokio_stream::{Stream, StreamExt};
use tonic::Status;

/// The bytes of a snapshot, and what its source says that they hold.
#[derive(Default)]
struct Snapshot {
    bytes: Vec<u8>,
    counts: Option<SnapshotCounts>,
}

pub(super) fn save(common: &Common, args: &Save) -> Result<(), Failure> {
    let file = &args.file;
    let to_stdout = is_stdout(file);
    if to_stdout && io::stdout().is_terminal() {
        let failure = Failure::new(Exit::Usage, NOT_SAVED, "standard output is a terminal");
        return Err(failure.hint("name a file, or redirect it: baton snapshot save - > FILE"));
    }
    let finish = |snapshot| {
        let summary = store(&snapshot, file, to_stdout)?;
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

/// Writes a snapshot as it is, unless it is truncated or damaged.
fn store(snapshot: &Snapshot, file: &Path, to_stdout: bool) -> Result<Summary, Failure> {
    let Snapshot { bytes, counts } = snapshot;
    let invalid = |error| failure(format!("the node sent an invalid snapshot: {error}"));
    let (origin, digest) = Archive::check(bytes).map_err(invalid)?;
    let counts = match counts {
        Some(counts) => *counts,
        // A node of release 0.6 sends none, and this release decodes all of its states.
        None => snapshot_counts(&Archive::from_bytes(bytes).map_err(invalid)?),
    };
    let written = if to_stdout { write_stdout(bytes) } else { write(file, bytes) };
    written.map_err(|error| failure(format!("{}: {error}", file.display())))?;
    Ok(Summary::new(file, &origin, digest, counts))
}

async fn download(common: &Common, args: &Save) -> Result<Snapshot, Failure> {
    let (reason, stale) = (args.reason.clone(), args.stale);
    let message = SaveSnapshotRequest { reason, actor: actor(), stale, level: u32::MAX };
    let downloaded = async {
        let mut api = Api::connect(common).await?;
        let chunks = api.client.save_snapshot(api.request(message)).await;
        let chunks = chunks.map_err(|status| Failure::from_status(NOT_SAVED, &status))?;
        receive(chunks.into_inner()).await
    };
    downloaded.await.map_err(|failure| match failure.exit {
        Exit::Unhealthy if stale => failure.hint(
            "for a node that is stopped, run on its machine: baton snapshot save FILE --data-dir DIR",
        ),
        Exit::Unhealthy => failure.hint(RECOVERY),
        _ => failure,
    })
}

async fn receive(
    mut chunks: impl Stream<Item = Result<SnapshotChunk, Status>> + Unpin,
) -> Result<Snapshot, Failure> {
    let mut snapshot = Snapshot::default();
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|status| Failure::from_status(NOT_SAVED, &status))?;
        snapshot.bytes.extend(chunk.data);
        snapshot.counts = chunk.counts;
        if snapshot.bytes.len() as u64 > chunk.file_len {
            return Err(failure("the node sent more bytes than it had announced"));
        }
    }
    Ok(snapshot)
}

fn read_directory(dir: &Path) -> Result<Snapshot, Failure> {
    match Archive::of_directory(&baton_config::data_dir(dir, platform::user_id()), unix_ms()) {
        Ok(Some(archive)) => {
            let bytes = archive.to_bytes().map_err(failure)?;
            Ok(Snapshot { bytes, counts: Some(snapshot_counts(&archive)) })
        }
        Ok(None) => {
            let why = format!("{} holds no node's data", dir.display());
            let hint = "name the folder that node.data_dir names in the node's configuration";
            Err(Failure::new(Exit::NotFound, NOT_SAVED, why).hint(hint))
        }
        Err(error @ StartError::Identity(IdentityError::InUse(_))) => {
            let hint = "stop the node, or ask it: baton snapshot save FILE --stale";
            Err(Failure::new(Exit::Refused, NOT_SAVED, error).hint(hint))
        }
        Err(error) => Err(failure(error)),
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

fn failure(why: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::Failed, NOT_SAVED, why)
}

const NOT_SAVED: &str = "no snapshot was saved";

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Returns an intact archive of level 250, whose state no release decodes.
    #[rustfmt::skip]
    fn undecodable() -> Vec<u8> {
        let description = [
            0x00, 0x00, 0x00, 0x14,                                     // length of the record
            0x63, 0x79, 0x44, 0x80,                                     // its checksum
            0xff,                                                       // form
            0x05, 0x11, 0x03, 0x09,                                     // cluster, applied, term, saved_at_ms
            0xf6, 0x81, 0xea, 0x90, 0xc0, 0xdd, 0xea, 0xaf, 0x99, 0x01, // digest of the state
            0x15,                                                       // length of the state
        ];
        [&b"BATONARC"[..], &description, b"a state of the future"].concat()
    }

    async fn save_from_node(bytes: &[u8], file: &Path) -> Result<Summary, Failure> {
        let counts = Some(SnapshotCounts { switches: 4, nodes: 3, migrations: 2 });
        let file_len = undecodable().len() as u64;
        let chunk = |data: &[u8]| Ok(SnapshotChunk { file_len, data: data.to_vec(), counts });
        store(&receive(tokio_stream::iter(bytes.chunks(16).map(chunk))).await?, file, false)
    }

    #[tokio::test]
    async fn a_snapshot_that_this_build_cannot_decode_is_saved_byte_for_byte() {
        let (dir, bytes) = (tempfile::tempdir().unwrap(), undecodable());
        let file = dir.path().join("a.snapshot");
        Archive::from_bytes(&bytes).unwrap_err();
        let summary = save_from_node(&bytes, &file).await.unwrap();
        assert_eq!(fs::read(&file).unwrap(), bytes);
        let expected = json!({
            "file": file, "applied": 17, "term": 3, "digest": "995faaec021a80f6",
            "switches": 4, "nodes": 3, "migrations": 2, "saved_at_ms": 9,
        });
        assert_eq!(json!(summary), expected);
    }

    #[tokio::test]
    async fn a_truncated_or_damaged_snapshot_leaves_no_file() {
        let (dir, bytes) = (tempfile::tempdir().unwrap(), undecodable());
        let file = dir.path().join("a.snapshot");
        for at in 0..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert!(save_from_node(&damaged, &file).await.is_err(), "byte {at}");
            assert!(save_from_node(&bytes[..at], &file).await.is_err(), "{at} bytes");
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
