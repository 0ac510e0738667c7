//! A foreign controller that claims the master role.

use super::{ConnectionId, Output, Switch};
use openflow::{Frame, GenerationId, Hello, Message, Role, RoleRequest, Xid};
use std::time::Duration;

/// The connection of that controller.
pub const FOREIGN_MASTER: ConnectionId = ConnectionId(u64::MAX);

/// How far its generation id is ahead of the newest.
const AHEAD: u64 = 5;

impl Switch {
    /// Another controller connects, and becomes master with a generation id that no node knows.
    pub fn connect_foreign_master(&mut self, now: Duration, out: &mut Vec<Output>) {
        let Some(&version) = self.versions.iter().max() else { return };
        let newest = self.generation.map_or(0, |generation| generation.0);
        let claim = RoleRequest::new(Role::Master, GenerationId(newest + AHEAD));
        let hello = Hello { highest: version.wire(), elements: vec![] };
        self.disconnect(FOREIGN_MASTER);
        self.connect(FOREIGN_MASTER, out);
        for message in [Message::Hello(hello), Message::RoleRequest(claim)] {
            let mut bytes = Vec::new();
            let frame = Frame { version, xid: Xid(1), message };
            frame.encode(&mut bytes).expect("both are short");
            self.handle(FOREIGN_MASTER, &bytes.into(), now, out);
        }
    }
}
