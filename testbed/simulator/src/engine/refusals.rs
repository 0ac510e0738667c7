//! Tells a refused connection from one that was accepted, and has ended before its process looked at it.
//!
//! turmoil reports both as refused, and Linux only the first. A node takes a refusal for the end of its peer's process.

use super::MachineId;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use turmoil_net::shim::tokio::net::TcpStream;

thread_local! {
    /// How often each client was refused by each port.
    static REFUSALS: RefCell<BTreeMap<(IpAddr, SocketAddr), u64>> = RefCell::default();
}

/// Records that a reset has answered a client's SYN.
pub(super) fn record(client: IpAddr, server: SocketAddr) {
    REFUSALS.with_borrow_mut(|all| *all.entry((client, server)).or_default() += 1);
}

pub(super) async fn connect(server: SocketAddr) -> io::Result<TcpStream> {
    let client = MachineId::current().ip();
    let refusals = || REFUSALS.with_borrow(|all| all.get(&(client, server)).copied());
    // The network does not see the packets within one machine.
    let is_remote = server.ip() != client && !server.ip().is_loopback();
    let before = refusals();
    TcpStream::connect(server).await.map_err(|error| match error.kind() {
        ErrorKind::ConnectionRefused if is_remote && refusals() == before => {
            ErrorKind::ConnectionReset.into()
        }
        _ => error,
    })
}
