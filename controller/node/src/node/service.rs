//! Reports the node's state to the service manager, as `sd_notify(3)` does, for systemd's `Type=notify`.
//!
//! The crate sd-notify cannot reach an abstract socket.

use std::env;
use std::ffi::OsStr;
use std::io;
use std::os::unix::net::UnixDatagram;

/// A state of the service.
#[derive(Clone, Copy, Debug)]
pub(super) enum State {
    /// The node answers on its ports, or has read its certificates again. It may still wait for other nodes.
    Ready,
    /// The node reads its certificates again.
    Reloading,
    /// The node hands its switches over, and ends.
    Stopping,
}

/// Sends `state` to `NOTIFY_SOCKET`, if set: a path, or `@name` for an abstract socket.
pub(super) fn notify(state: State) {
    let Some(socket) = env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(state, &socket) {
        tracing::warn!(%error, ?socket, ?state, "cannot notify the service manager");
    }
}

fn send(state: State, socket: &OsStr) -> io::Result<()> {
    let message = match state {
        State::Ready => "READY=1",
        State::Reloading => "RELOADING=1",
        State::Stopping => "STOPPING=1",
    };
    let address = platform::socket_address(socket)?;
    UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_notifies(manager: &UnixDatagram, name: &OsStr) {
        let received = |state| {
            send(state, name).unwrap();
            let mut message = [0; 64];
            let length = manager.recv(&mut message).unwrap();
            String::from_utf8_lossy(&message[..length]).into_owned()
        };
        assert_eq!(received(State::Ready), "READY=1");
        assert_eq!(received(State::Reloading), "RELOADING=1");
        assert_eq!(received(State::Stopping), "STOPPING=1");
    }

    #[test]
    fn each_state_is_one_datagram() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notify");
        assert_notifies(&UnixDatagram::bind(&path).unwrap(), path.as_os_str());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn an_at_sign_names_an_abstract_socket() {
        use std::os::{linux::net::SocketAddrExt, unix::net::SocketAddr};
        let name = format!("@baton-test-{}", getrandom::u64().unwrap());
        let address = SocketAddr::from_abstract_name(&name[1..]).unwrap();
        assert_notifies(&UnixDatagram::bind_addr(&address).unwrap(), OsStr::new(&name));
    }
}
