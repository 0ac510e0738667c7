//! Finds the node that dialled a connection, by the process that owns the socket.
//!
//! The first members of a cluster must be the same list at every node, so nodes cannot be told apart by the
//! address that they dial; but on one machine the kernel knows whose socket it is.

use super::proxy::Classify;
use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

/// Processes of the nodes, which come and go.
#[derive(Clone, Debug, Default)]
pub struct Diallers {
    processes: Arc<Mutex<BTreeMap<u64, u32>>>,
}

impl Diallers {
    /// Records the process that runs a node.
    pub fn set(&self, node: u64, pid: u32) {
        self.lock().insert(node, pid);
    }

    /// Returns the classes of a proxy's connections: the nodes that dial them.
    pub(crate) fn classify(&self) -> Classify {
        let diallers = self.clone();
        Arc::new(move |from, to| diallers.find(from, to))
    }

    /// Returns the node whose process has a socket from `from` to `to`; 0 if none has.
    fn find(&self, from: SocketAddr, to: SocketAddr) -> u64 {
        let Some(inode) = platform::socket_inode(from, to) else { return 0 };
        let socket = format!("socket:[{inode}]");
        let processes = self.lock().clone();
        let found = processes.iter().find(|(_, pid)| holds(**pid, &socket));
        found.map_or(0, |(node, _)| *node)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<u64, u32>> {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn holds(pid: u32, socket: &str) -> bool {
    let Ok(open) = fs::read_dir(format!("/proc/{pid}/fd")) else { return false };
    let mut targets = open.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    targets.any(|target| target.as_os_str() == socket)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{Ipv4Addr, TcpListener, TcpStream};

    #[test]
    fn a_connection_is_its_process_s() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (from, to) = (stream.local_addr().unwrap(), stream.peer_addr().unwrap());
        let diallers = Diallers::default();
        assert_eq!(diallers.find(from, to), 0, "nobody's");
        diallers.set(1, 1);
        diallers.set(7, std::process::id());
        assert_eq!(diallers.find(from, to), 7);
        drop(stream);
        assert_eq!(diallers.find(from, to), 0, "gone");
    }
}
