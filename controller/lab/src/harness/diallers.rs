//! Finds the node that dialled a connection, by the process that owns the socket.
//!
//! The first members of a cluster must be the same list at every node, so nodes cannot be told apart by the
//! address that they dial; but on one machine the kernel knows whose socket it is.

use super::proxy::Classify;
use rustix::net::{AddressFamily, Protocol, SocketType, socket};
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
        let Some(inode) = inode_of(from, to) else { return 0 };
        let socket = format!("socket:[{inode}]");
        let processes = self.lock().clone();
        let found = processes.iter().find(|(_, pid)| holds(**pid, &socket));
        found.map_or(0, |(node, _)| *node)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<u64, u32>> {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Looks up one TCP socket with sock_diag(7). Reading `/proc/net/tcp` can take longer than a node waits for its peer.
fn inode_of(from: SocketAddr, to: SocketAddr) -> Option<u32> {
    const AF_NETLINK: AddressFamily = AddressFamily::from_raw(16);
    const NETLINK_SOCK_DIAG: u32 = 4;
    const SOCK_DIAG_BY_FAMILY: [u8; 2] = 20_u16.to_ne_bytes();
    let (SocketAddr::V4(from), SocketAddr::V4(to)) = (from, to) else { return None };
    #[rustfmt::skip]
    let request: &[&[u8]] = &[
        &72_u32.to_ne_bytes(), &SOCK_DIAG_BY_FAMILY, &1_u16.to_ne_bytes(), &[0; 8], // nlmsghdr, NLM_F_REQUEST
        &[2, 6, 0, 0], &[0xff; 4],                                                  // IPv4, TCP, any state
        &from.port().to_be_bytes(), &to.port().to_be_bytes(),
        &from.ip().octets(), &[0; 12], &to.ip().octets(), &[0; 12],
        &[0; 4], &[0xff; 8],                                                        // any interface, no cookie
    ];
    let protocol = NETLINK_SOCK_DIAG.try_into().ok().map(Protocol::from_raw);
    let kernel = socket(AF_NETLINK, SocketType::DGRAM, protocol).ok()?;
    rustix::io::write(&kernel, &request.concat()).ok()?;
    let mut reply = [0_u8; 88];
    rustix::io::read(&kernel, &mut reply[..]).ok()?;
    // The inode is the last field of `inet_diag_msg`.
    (reply[4..6] == SOCK_DIAG_BY_FAMILY).then_some(u32::from_ne_bytes(*reply.last_chunk()?))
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
