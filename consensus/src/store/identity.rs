//! The node and cluster that own a data directory, and its lock.
//!
//! The cluster id is computed from the initial members, so it needs no setting. Nodes that disagree on them refuse each other.

use super::file::{self, Owner};
use crate::config::Config;
use migration::NodeId;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The node and the cluster that a data directory belongs to.
#[derive(Debug)]
pub(crate) struct Identity {
    path: PathBuf,
    node: NodeId,
    /// 0 until the node receives a message from the cluster, or founds it.
    cluster: AtomicU64,
    /// The cluster that this node is an initial member of; 0 if there is none.
    founded: u64,
    /// Whether all peer messages are refused.
    held_back: AtomicBool,
}

impl Identity {
    /// Reads the identity, or gives a new directory the configured one.
    pub(crate) fn open(config: &Config) -> Result<Self, IdentityError> {
        let path = config.data_dir.join(FILE);
        let founder = config.members.contains_key(&config.node);
        let founded = if founder { cluster_id("", &config.members) } else { 0 };
        let Some((node, cluster)) = Self::read(&config.data_dir)? else {
            let cluster = if config.asks_first { 0 } else { founded };
            return Self::write(path, config.node, cluster, founded);
        };
        if node != config.node {
            return Err(IdentityError::OtherNode { path, stored: node, configured: config.node });
        }
        Ok(Self::new(path, node, cluster, founded))
    }

    /// Returns the cluster that `dir` belongs to, without writing anything; `None` if it is no node's directory.
    /// One flipped bit does no harm here, because the file's check tells which it is.
    pub(crate) fn cluster_in(dir: &Path) -> Result<Option<u64>, IdentityError> {
        let path = dir.join(FILE);
        let io = |source| IdentityError::Io { path: path.clone(), source };
        let Some(stored) = file::read(&path).map_err(io)? else { return Ok(None) };
        let flipped = |bit: usize| {
            let mut bytes = stored.clone();
            *bytes.get_mut(bit / 8)? ^= 1 << (bit % 8);
            parse(&bytes)
        };
        let bits = 0..8 * text(NodeId(u64::MAX), u64::MAX).len();
        let found = parse(&stored).or_else(|| bits.into_iter().find_map(flipped));
        Ok(Some(found.ok_or(IdentityError::Unreadable(path))?.1))
    }

    /// Returns the number of the node in `dir`, if it belongs to a cluster.
    pub(crate) fn member_in(dir: &Path) -> Result<Option<NodeId>, IdentityError> {
        Ok(Self::read(dir)?.filter(|(_, cluster)| *cluster != 0).map(|(node, _)| node))
    }

    fn read(dir: &Path) -> Result<Option<(NodeId, u64)>, IdentityError> {
        let path = dir.join(FILE);
        match file::read(&path) {
            Ok(Some(stored)) => parse(&stored).map(Some).ok_or(IdentityError::Unreadable(path)),
            // The identity is written first, so it must have been lost.
            Ok(None) if dir.join("log").exists() || dir.join("snapshot").exists() => {
                Err(IdentityError::Unreadable(path))
            }
            Ok(None) => Ok(None),
            Err(source) => Err(IdentityError::Io { path, source }),
        }
    }

    pub(crate) fn write(
        path: PathBuf,
        node: NodeId,
        cluster: u64,
        founded: u64,
    ) -> Result<Self, IdentityError> {
        let io = |source| IdentityError::Io { path: path.clone(), source };
        file::replace(&path, &[text(node, cluster).as_bytes()]).map_err(io)?;
        Ok(Self::new(path, node, cluster, founded))
    }

    fn new(path: PathBuf, node: NodeId, cluster: u64, founded: u64) -> Self {
        let held_back = (cluster == 0 && founded != 0).into();
        Self { path, node, cluster: cluster.into(), founded, held_back }
    }

    /// Returns whether this node is an initial member that has not founded its cluster yet.
    pub(crate) fn may_found(&self) -> bool {
        self.cluster() == 0 && self.founded != 0
    }

    /// Stores the id of the cluster that this initial member founds.
    pub(crate) fn found(&self) -> Result<(), IdentityError> {
        let io = |source| IdentityError::Io { path: self.path.clone(), source };
        self.belong_to(self.founded).map_err(io)?;
        self.held_back.store(false, Ordering::SeqCst);
        Ok(())
    }

    /// Returns the id of the cluster that this node is an initial member of by its configuration; 0 if there is none.
    pub(crate) fn founds(&self) -> u64 {
        self.founded
    }

    fn belong_to(&self, cluster: u64) -> io::Result<()> {
        file::replace(&self.path, &[text(self.node, cluster).as_bytes()])?;
        self.cluster.store(cluster, Ordering::Relaxed);
        Ok(())
    }

    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    pub(crate) fn cluster(&self) -> u64 {
        self.cluster.load(Ordering::Relaxed)
    }

    /// Sets whether a node with an empty disk refuses all peer messages.
    pub(crate) fn hold_back(&self, held_back: bool) {
        let is_empty = self.cluster() == 0;
        self.held_back.store(held_back && is_empty, Ordering::SeqCst);
    }

    pub(crate) fn is_held_back(&self) -> bool {
        self.held_back.load(Ordering::SeqCst)
    }

    /// Returns whether `cluster` is ours; a node that has not joined yet takes it for its own.
    pub(crate) fn accepts(&self, cluster: u64) -> io::Result<bool> {
        let ours = self.cluster();
        if ours == 0 && cluster != 0 {
            self.belong_to(cluster)?;
            return Ok(true);
        }
        // A node that is just joining may already ask the leader for a lease.
        Ok(ours == cluster || cluster == 0)
    }
}

/// Gives a new directory the identity of a member of a cluster that is restored from a state with this digest.
pub(crate) fn found(config: &Config, digest: u64, label: &str) -> Result<(), IdentityError> {
    let restored = format!("restored {digest:x} {label}\n");
    // The bit makes it differ from the id of every cluster that was not restored.
    let cluster = cluster_id(&restored, &config.members) | 1 << 33;
    Identity::write(config.data_dir.join(FILE), config.node, cluster, 0).map(drop)
}

/// Why a data directory is not this node's.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// It belongs to another node.
    #[error(
        "{path} says that this directory belongs to node {stored}, but the configuration says node \
         {configured}: correct node.id, or use another data directory",
        path = path.display()
    )]
    OtherNode {
        /// File that says so.
        path: PathBuf,
        /// Node that it belongs to.
        stored: NodeId,
        /// Node that the configuration names.
        configured: NodeId,
    },
    /// Another user of the machine owns it.
    #[error(
        "{path} belongs to user {owner}, and this process runs as user {user}: run it as that user, give it the \
         directory (chown -R {user} {path}), or name another as node.data_dir",
        path = path.display()
    )]
    AnothersDirectory {
        /// The directory.
        path: PathBuf,
        /// Number of the user who owns it.
        owner: u32,
        /// Number of this process's user.
        user: u32,
    },
    /// Another process has it.
    #[error("{path} is in use by another process", path = .0.display())]
    InUse(PathBuf),
    /// The identity is not what was written.
    #[error(
        "{path} is missing or damaged: it does not say any more whose directory this is; the node does not start. If the cluster has \
         its majority, move the data directory away and let this machine join again with a node id that was never used. Otherwise: \
         baton snapshot recover --config FILE",
        path = .0.display()
    )]
    Unreadable(PathBuf),
    /// The operating system refused.
    #[error("{path}: {source}", path = path.display())]
    Io {
        /// File or directory.
        path: PathBuf,
        /// The error.
        source: io::Error,
    },
}

/// Keeps other processes out of a data directory while it lives.
#[derive(Debug)]
pub(crate) struct DirLock(#[expect(dead_code, reason = "held, never read")] File);

impl DirLock {
    pub(crate) fn take(dir: &Path) -> Result<Self, IdentityError> {
        let path = dir.join("lock");
        let io = |source| IdentityError::Io { path: path.clone(), source };
        if let Owner::Another { owner, user } = file::own_dir(dir).map_err(io)? {
            return Err(IdentityError::AnothersDirectory { path: dir.to_owned(), owner, user });
        }
        let file = File::create(&path).map_err(io)?;
        match file.try_lock() {
            Ok(()) => Ok(Self(file)),
            Err(TryLockError::WouldBlock) => Err(IdentityError::InUse(dir.to_owned())),
            Err(TryLockError::Error(source)) => Err(io(source)),
        }
    }
}

fn cluster_id(origin: &str, members: &BTreeMap<NodeId, String>) -> u64 {
    let mut text = origin.to_owned();
    for (node, address) in members {
        let _ = writeln!(text, "{node} {address}");
    }
    // Never 0, which means unknown.
    u64::from(crc32c::crc32c(text.as_bytes())) | 1 << 32
}

fn text(node: NodeId, cluster: u64) -> String {
    let text = format!("format {FORMAT}\nnode {node}\ncluster {cluster:x}\n");
    let check = crc32c::crc32c(text.as_bytes());
    format!("{text}check {check:08x}\n")
}

fn parse(bytes: &[u8]) -> Option<(NodeId, u64)> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut lines = text.lines();
    let mut value = |key| lines.next()?.strip_prefix(key)?.strip_prefix(' ');
    if value("format")? != FORMAT {
        return None;
    }
    let node = NodeId(value("node")?.parse().ok()?);
    let cluster = u64::from_str_radix(value("cluster")?, 16).ok()?;
    // Numbers have no redundancy: a flipped bit makes another one. The check covers every byte.
    (text == self::text(node, cluster)).then_some((node, cluster))
}

const FORMAT: &str = "2";

pub(super) const FILE: &str = "identity";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::tests::{assert_damaged_file_is_refused, config};

    #[test]
    fn a_directory_stays_with_its_node() {
        let dir = tempfile::tempdir().unwrap();
        let first = Identity::open(&config(dir.path(), 1, &[1, 2])).unwrap();
        let again = Identity::open(&config(dir.path(), 1, &[])).unwrap();
        assert_eq!(first.cluster(), again.cluster());
        let other = Identity::open(&config(dir.path(), 2, &[1, 2])).unwrap_err();
        assert!(matches!(other, IdentityError::OtherNode { stored: NodeId(1), .. }), "{other}");
    }

    #[test]
    fn a_joining_node_accepts_only_the_first_cluster() {
        let dir = tempfile::tempdir().unwrap();
        let joining = Identity::open(&config(dir.path(), 4, &[1, 2])).unwrap();
        assert_eq!(joining.cluster(), 0);
        assert!(joining.accepts(7).unwrap());
        assert!(!joining.accepts(8).unwrap());
        assert_eq!(Identity::open(&config(dir.path(), 4, &[])).unwrap().cluster(), 7);
    }

    #[test]
    fn a_first_member_that_asks_first_takes_nothing_until_it_founds() {
        let dir = tempfile::tempdir().unwrap();
        let mut asking = config(dir.path(), 1, &[1, 2]);
        asking.asks_first = true;
        for _ in 0..2 {
            let waiting = Identity::open(&asking).unwrap();
            assert!(waiting.may_found() && waiting.is_held_back() && waiting.cluster() == 0);
        }
        let founding = Identity::open(&asking).unwrap();
        founding.found().unwrap();
        assert!(!founding.may_found() && !founding.is_held_back());
        let again = Identity::open(&asking).unwrap();
        assert!(!again.may_found() && !again.is_held_back());
        let other = Identity::open(&config(tempfile::tempdir().unwrap().path(), 2, &[1, 2]));
        assert_eq!(again.cluster(), other.unwrap().cluster());
    }

    #[test]
    fn a_damaged_identity_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Identity::open(&config(dir.path(), 1, &[1]));
        open().unwrap();
        let refused = || matches!(open(), Err(IdentityError::Unreadable(_)));
        assert_damaged_file_is_refused(&dir.path().join(FILE), refused);
    }

    #[test]
    fn the_directory_lock_is_exclusive() {
        let dir = tempfile::tempdir().unwrap();
        let lock = DirLock::take(dir.path()).unwrap();
        assert!(matches!(DirLock::take(dir.path()), Err(IdentityError::InUse(_))));
        drop(lock);
        DirLock::take(dir.path()).unwrap();
    }
}
