//! How connections are let in.

use super::guarded::{Caller, Guarded};
use crate::log_target;
use crate::transport::listener::{Door, Entrance, Guest, Summons};
use baton_pki::tls::{Demand, H2};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt};

/// Returns the connections that are let in at `door`, for as long as somebody takes them.
///
/// They are greeted in `doors`, and then live where they are taken. `tls` is asked at each, and says `None` for plain text.
pub fn incoming<F>(
    door: Arc<Door>,
    listener: TcpListener,
    tls: F,
    doors: &Handle,
) -> impl Stream<Item = Result<Guarded, Infallible>> + Unpin + use<F>
where
    F: Fn() -> Option<Demand> + Send + Sync + 'static,
{
    let (server, connections) = mpsc::channel(1);
    doors.spawn(async move {
        let greet = {
            let server = server.clone();
            move |stream, guest, summons| greet(stream, guest, summons, tls(), server.clone())
        };
        tokio::select! {
            () = door.open(listener, greet) => {}
            () = server.closed() => {}
        }
    });
    ReceiverStream::new(connections).filter_map(move_in)
}

/// Somebody who was let in, and the connection.
type Arrival = (Entrance, Guest, Summons);

async fn greet(
    stream: TcpStream,
    guest: Guest,
    mut summons: Summons,
    tls: Option<Demand>,
    server: mpsc::Sender<Arrival>,
) {
    match guest.come_in(stream, &mut summons, tls, FIRST_WORD).await {
        // If nobody takes it, the server has ended.
        Ok(entrance) => drop(server.send((entrance, guest, summons)).await),
        Err(why) => guest.refuse(&why),
    }
}

fn move_in((mut entrance, guest, summons): Arrival) -> Option<Result<Guarded, Infallible>> {
    let address = guest.address();
    if let Err(error) = entrance.move_in() {
        tracing::warn!(target: log_target::INCOMING, %address, %error, "a connection could not be taken over");
        return None;
    }
    Some(Ok(match entrance {
        Entrance::Plain(stream) => {
            let caller = Caller { address, identity: None };
            Guarded::visitor(Box::new(stream), caller, guest, summons)
        }
        Entrance::Secured(stream, identity) => {
            let caller = Caller { address, identity: Some(identity) };
            let is_http2 = stream.agreed_on(H2);
            Guarded::member(stream, caller, guest, is_http2)
        }
    }))
}

/// In plain text clients of HTTP/2 speak first (RFC 9113 §3.4); who does not in this time is heard by its server.
const FIRST_WORD: Duration = Duration::from_secs(5);
