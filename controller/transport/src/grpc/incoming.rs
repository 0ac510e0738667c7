//! The stream of accepted connections that a gRPC server consumes.

use super::accepted::Accepted;
use crate::listener::{Connection, Eviction, Listener, Refused, Transport};
use baton_config::Port;
use baton_pki::tls::ServerSettings;
use consensus::Tasks;
use platform::net::{TcpListener, TcpStream};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt};
use tonic::Status;
use tonic::body::Body;

/// Returns the connections that `listener` accepts on `socket`, until the stream is dropped.
///
/// Handshakes run on `runtime`; connections then move to the consumer's runtime. `tls` is called for each connection, and returns
/// `None` for plain text.
pub fn incoming<F>(
    listener: Arc<Listener>,
    socket: TcpListener,
    tls: F,
    runtime: &Handle,
) -> impl Stream<Item = Result<Accepted, Infallible>> + Unpin + use<F>
where
    F: Fn() -> Option<ServerSettings> + Send + Sync + 'static,
{
    let (server, connections) = mpsc::channel(1);
    let accepting = runtime.spawn(async move {
        let handle = {
            let server = server.clone();
            move |stream, connection, eviction| {
                handle(stream, connection, eviction, tls(), server.clone())
            }
        };
        tokio::select! {
            () = listener.open(socket, handle) => {}
            () = server.closed() => {}
        }
    });
    // A panic of the listener continues in the server, which is supervised.
    let end = tokio_stream::once(accepting).then(|task| Box::pin(Tasks::join(task)));
    ReceiverStream::new(connections).filter_map(reregister).chain(end.filter_map(|()| None))
}

/// A connection after its handshake, and whether its user is refused.
type Arrival = (Transport, Connection, Eviction, bool);

async fn handle(
    stream: TcpStream,
    connection: Connection,
    mut eviction: Eviction,
    tls: Option<ServerSettings>,
    server: mpsc::Sender<Arrival>,
) {
    let transport = match connection.handshake(stream, &mut eviction, tls, FIRST_BYTE_TIMEOUT).await
    {
        Ok(transport) => transport,
        Err(why) => return connection.refuse(&why),
    };
    let refusal = match &transport {
        Transport::Plain(stream) => connection.check_user(stream).await.err(),
        Transport::Secured(..) => None,
    };
    refusal.iter().for_each(|why| connection.refuse(why));
    match refusal {
        Some(why) if connection.port() != Port::Admin => {
            explain(Accepted::new(transport, connection, eviction, true), &why).await
        }
        // The admin port also explains in JSON. Sending fails only if the server has stopped.
        _ => drop(server.send((transport, connection, eviction, refusal.is_some())).await),
    }
}

/// Answers every request of a refused node with the reason. That node tries again, so it gets in once its user has joined the group.
async fn explain(connection: Accepted, why: &Refused) {
    let status = Status::unavailable(format!("{why}; next: run all nodes as users of that group"));
    let router = axum::Router::new().fallback(async move || status.into_http::<Body>());
    let only = tokio_stream::once(Ok::<_, Infallible>(connection));
    // The connection lives on until its client closes it, or its time as a pending one is over.
    drop(super::server(1).add_routes(router.into()).serve_with_incoming(only).await);
}

fn reregister(
    (mut transport, connection, eviction, is_refused): Arrival,
) -> Option<Result<Accepted, Infallible>> {
    let address = connection.address();
    if let Err(error) = transport.reregister() {
        tracing::warn!(%address, %error, "cannot move a connection to its runtime");
        return None;
    }
    Some(Ok(Accepted::new(transport, connection, eviction, is_refused)))
}

/// HTTP/2 clients send first in plain text (RFC 9113 §3.4). After this time a silent connection goes to the server anyway.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(5);
