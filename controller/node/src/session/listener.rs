//! Takes connections from switches.

use super::needs::Needs;
use super::task;
use crate::config::Port;
use crate::transport::listener::{Bounds, Door, Guest, Summons};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;

/// Takes switches in at `listener` for the life of the process, in the runtime that it is called in; whoever may be one is
/// served in `sessions`.
pub(crate) async fn listen(listener: TcpListener, node: Arc<Needs>, sessions: Handle) {
    let bounds = Bounds::with_places(node.config.limits.sessions);
    let door = Door::new(Port::Openflow, bounds, node.metrics.clone(), Some(node.audit.clone()));
    let greet = move |stream, guest, summons| {
        greet(stream, guest, summons, Arc::clone(&node), sessions.clone())
    };
    door.open(listener, greet).await;
}

async fn greet(
    stream: TcpStream,
    guest: Guest,
    mut summons: Summons,
    node: Arc<Needs>,
    sessions: Handle,
) {
    let tls = node.security.switches();
    match guest.come_in(stream, &mut summons, tls, FIRST_WORD).await {
        Ok(entrance) => drop(sessions.spawn(task::run(entrance, guest, summons, node))),
        Err(why) => guest.refuse(&why),
    }
}

/// Time after which a switch is spoken to that has said nothing: both ends are to say hello at once (OpenFlow 1.3.5 §6.3.1), and
/// until one does it costs no session.
const FIRST_WORD: Duration = Duration::from_secs(1);
