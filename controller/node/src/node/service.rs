//! Tells the service manager how the node stands, as `sd_notify(3)` does: systemd with `Type=notify` waits for it.

use crate::log_target;
use std::env;
use std::io;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

/// What a service manager wants to know.
#[derive(Clone, Copy, Debug)]
pub(super) enum State {
    /// The node answers on its ports, or has read its certificates again. It may still wait for other nodes.
    Ready,
    /// The node reads its certificates again.
    Reloading,
    /// The node hands its switches over, and ends.
    Stopping,
}

/// Tells `state` to the service manager, if one has started this process.
pub(super) fn tell(state: State) {
    let Some(socket) = env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(state, Path::new(&socket)) {
        tracing::warn!(target: log_target::SERVICE, %error, ?socket, ?state, "the service manager could not be told");
    }
}

fn send(state: State, socket: &Path) -> io::Result<()> {
    let message = match state {
        State::Ready => "READY=1",
        State::Reloading => "RELOADING=1",
        State::Stopping => "STOPPING=1",
    };
    UnixDatagram::unbound()?.send_to(message.as_bytes(), socket).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_state_is_one_datagram() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notify");
        let manager = UnixDatagram::bind(&path).unwrap();
        let told = |state| {
            send(state, &path).unwrap();
            let mut message = [0; 64];
            let length = manager.recv(&mut message).unwrap();
            String::from_utf8_lossy(&message[..length]).into_owned()
        };
        assert_eq!(told(State::Ready), "READY=1");
        assert_eq!(told(State::Reloading), "RELOADING=1");
        assert_eq!(told(State::Stopping), "STOPPING=1");
    }
}
