//! Which users of this machine may use a plain port on loopback that gives control.

use super::{Connection, Refused};
use platform::net::TcpStream;
use std::sync::atomic::Ordering;

impl Connection {
    /// Refuses all users but the one who has started the node, root, and the members of the node's group.
    ///
    /// A port that the network reaches in plain text is open to all by the operator's choice, and refuses nobody.
    pub async fn check_user(&self, stream: &TcpStream) -> Result<(), Refused> {
        let is_loopback = self.listener.is_loopback.load(Ordering::Relaxed);
        let (TcpStream::Real(stream), true) = (stream, is_loopback) else { return Ok(()) };
        let (client, server) = (self.address(), stream.local_addr().map_err(|_| Refused::Gone)?);
        let check = platform::spawn_blocking(move || {
            let who = match platform::connection_user(client, server) {
                Some(user) if platform::is_starter(user) || platform::is_in_own_group(user) => {
                    return Ok(());
                }
                Some(user) => format!("user {user}"),
                None => "a user whom the system does not name".to_owned(),
            };
            Err(Refused::User { who, group: platform::group_name() })
        });
        check.await.unwrap_or(Err(Refused::Gone))
    }
}
