//! Takes REST calls for the deciding guest, and passes them to its node.

use crate::{Node, http, log_target};
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use baton_node::cluster::query::{connect, peer_of};
use baton_proto::http::passed_on;
use baton_proto::peer::{GuestCall, GuestResponse};
use platform::net::TcpListener;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Status};

const BACKLOG: u32 = 128;
const RETRY_AFTER: Duration = Duration::from_millis(100);
/// How long a call waits for a standby to take over.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1_200);
/// Above the times for which the other node waits for switches and for its guest.
const REPLY_TIMEOUT: Duration = Duration::from_secs(35);

/// Serves `address` forever. Nodes on one machine may share it: one has it, and the others wait.
pub(crate) async fn serve(address: SocketAddr, node: Node) -> io::Result<()> {
    let mut has_told = false;
    let listener = loop {
        match TcpListener::bind(address, BACKLOG) {
            Ok(listener) => break listener,
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            Err(error) => {
                return Err(io::Error::other(format!(
                    "cannot listen on {address} for guest.rest_listen: {error}"
                )));
            }
        }
        if !std::mem::replace(&mut has_told, true) {
            tracing::info!(target: log_target::GUEST_REST, %address, "guest.rest_listen is in use; this node takes it when it is free");
        }
        sleep(RETRY_AFTER).await;
    };
    let router =
        node.host_names.clone().protect(Router::new().fallback(handle).with_state(node.clone()));
    http::accept(listener, router, node.metrics, http::BOUNDS).await;
    Ok(())
}

async fn handle(
    State(node): State<Node>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let target = uri.path_and_query().map_or("/", |it| it.as_str()).to_owned();
    let call = GuestCall {
        method: method.to_string(),
        target,
        headers: passed_on(&headers),
        body: body.into(),
    };
    let deadline = Instant::now() + FAILOVER_TIMEOUT;
    loop {
        match pass_on(&node, call.clone()).await {
            Ok(response) => return respond(response),
            Err(error) if error.code() == Code::FailedPrecondition && Instant::now() < deadline => {
                sleep(RETRY_AFTER).await
            }
            Err(error) => return refuse(&error),
        }
    }
}

async fn pass_on(node: &Node, call: GuestCall) -> Result<GuestResponse, Status> {
    let peer = node.consensus.read(|state| peer_of(state, state.decider()?.node));
    let peer = peer.ok_or_else(|| {
        Status::failed_precondition("no guest decides before a switch has connected")
    })?;
    let connected = timeout(CONNECT_TIMEOUT, connect(&node.security, &peer, REPLY_TIMEOUT)).await;
    let Ok(Ok(mut client)) = connected else {
        return Err(Status::failed_precondition(format!(
            "node {} has the deciding guest, and does not answer",
            peer.0
        )));
    };
    Ok(client.call_guest(call).await?.into_inner())
}

fn respond(GuestResponse { status, headers, body }: GuestResponse) -> Response {
    let head = headers
        .into_iter()
        .fold(Response::builder().status(status as u16), |all, it| all.header(it.name, it.value));
    head.body(Body::from(body)).unwrap_or_else(|error| refuse(&Status::internal(error.to_string())))
}

fn refuse(error: &Status) -> Response {
    let (status, outcome) = match error.code() {
        Code::FailedPrecondition => {
            (StatusCode::SERVICE_UNAVAILABLE, "nothing has changed; see baton status")
        }
        Code::InvalidArgument => (StatusCode::UNPROCESSABLE_ENTITY, "nothing has changed"),
        Code::ResourceExhausted => (StatusCode::INSUFFICIENT_STORAGE, "nothing has changed"),
        _ => (
            StatusCode::BAD_GATEWAY,
            "the call may have taken effect, so look before you repeat it",
        ),
    };
    (status, format!("baton: {}; {outcome}\n", error.message())).into_response()
}
