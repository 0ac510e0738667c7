//! Clusters that run on this machine, so that a second terminal finds them without options.
//!
//! A lab, the Mininet plugin and a node without a configuration each write a file `/tmp/baton-cluster-*.json`, and hold a lock on it
//! while they run. The folder is the same for all users, because Mininet runs as root and the second terminal does not. Anybody can write
//! there, so a command trusts only the files of its own user and of root. The Python library reads the same files.

use super::args::Common;
use super::exit::{Exit, Failure};
use super::out;
use baton_pki::utc::unix_ms;
use rustix::fs::{FlockOperation, Mode, OFlags, flock, open};
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The content of a file.
#[derive(Debug, Deserialize, Serialize)]
struct Cluster {
    /// What runs, as messages call it.
    kind: String,
    admin: Vec<String>,
    tls: Option<PathBuf>,
}

/// The file of this process. Dropping it deletes the file.
pub(super) struct Announcement {
    path: PathBuf,
    _lock: File,
}

impl Announcement {
    /// Announces a cluster. If that fails, the cluster still works, and its users must name its address.
    pub(super) fn new(kind: &str, admin: Vec<String>) -> Option<Self> {
        let path = folder().join(format!("{PREFIX}{}-{}.json", std::process::id(), unix_ms()));
        let cluster = Cluster { kind: kind.to_owned(), admin, tls: None };
        let write = || -> io::Result<File> {
            let mut file = File::create_new(&path)?;
            flock(&file, FlockOperation::LockExclusive)?;
            file.write_all(&serde_json::to_vec(&cluster)?)?;
            Ok(file)
        };
        write().ok().map(|file| Self { path, _lock: file })
    }
}

impl Drop for Announcement {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// Returns the options for the cluster that runs here, if there is one. `common` has the default address, which decides among several.
pub(super) fn apply(common: Common) -> Result<Common, Failure> {
    let running = running();
    let usual = running.iter().find(|cluster| cluster.admin.first() == common.admin.first());
    let Cluster { kind, admin, tls } = match (&running[..], usual) {
        ([], _) => return Ok(common),
        ([only], _) if only.admin == common.admin => return Ok(common),
        // A node with a configuration announces nothing, and scripts must still reach it while a lab runs.
        (_, None) if common.admin.first().is_some_and(|it| may_be_node(it)) => return Ok(common),
        ([cluster], _) | (_, Some(cluster)) => cluster,
        (several, None) => {
            let why = format!("{} clusters run on this machine", several.len());
            let failure = Failure::new(Exit::Usage, "no cluster was asked", why);
            let choice = |Cluster { kind, admin, .. }: &Cluster| {
                format!("for the {kind}: export BATON_ADMIN={}", admin.join(","))
            };
            return Err(several.iter().map(choice).fold(failure, Failure::hint));
        }
    };
    out::notice(format!("using the {kind} at {}", admin[0]));
    Ok(Common { admin: admin.clone(), tls: common.tls.or_else(|| tls.clone()), ..common })
}

/// Returns whether something listens at `address` that does not greet like a switch of Mininet.
fn may_be_node(address: &str) -> bool {
    let Ok(mut stream) = TcpStream::connect(address) else { return false };
    let mut header = [0; 2];
    let read =
        stream.set_read_timeout(Some(GREETS_WITHIN)).and_then(|()| stream.read_exact(&mut header));
    // An OpenFlow version, and the type HELLO.
    read.is_err() || !matches!(header, [1..=6, 0])
}

fn running() -> Vec<Cluster> {
    let entries = fs::read_dir(folder()).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX));
    let mut clusters: Vec<_> = files.filter_map(|entry| read(&entry.path())).collect();
    clusters.sort_by(|one, other| one.admin.cmp(&other.admin));
    clusters
}

/// Returns the cluster of a file that is trusted and locked. Deletes the file of a process that was killed.
fn read(path: &Path) -> Option<Cluster> {
    // Another user may have put a link or a pipe there.
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(open(path, flags, Mode::empty()).ok()?);
    let trusted = [0, rustix::process::geteuid().as_raw()];
    file.metadata().ok().filter(|about| about.is_file() && trusted.contains(&about.uid()))?;
    // The writer locks first, so a complete file without a lock has no writer any more.
    let cluster: Cluster = serde_json::from_reader(io::BufReader::new(&file)).ok()?;
    if flock(&file, FlockOperation::NonBlockingLockShared).is_ok() {
        let _ = fs::remove_file(path);
        return None;
    }
    (!cluster.admin.is_empty()).then_some(cluster)
}

fn folder() -> PathBuf {
    baton_config::folder("BATON_LOCAL_DIR", "/tmp")
}

const PREFIX: &str = "baton-cluster-";
const GREETS_WITHIN: Duration = Duration::from_secs(2);
