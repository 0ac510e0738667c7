//! Limits of the requests at the admin port: their size, their memory, their number if they are large, and their time.

use crate::cost;
use crate::grpc::{permit, permit_change};
use crate::operations::MAX_APPLY_REQUEST;
use crate::rest::{is_same_origin, method_of, problem, too_large};
use axum::Router;
use axum::body::BodyDataStream;
use axum::extract::{Request, State};
use axum::http::header;
use axum::http::request::Parts;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use baton_log::audit::Audit;
use baton_pki::tls::{Identity, Role};
use baton_proto::{MAX_BULK_REQUEST, MAX_REQUEST};
use baton_transport::grpc::Caller;
use baton_transport::memory::Reservation;
use baton_transport::memory::streams::{COPIES, PREFIX_BYTES, announced_bytes};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tonic::Status;

struct Limits {
    /// The turns of viewers, operators and admins, so that slow uploads delay no other role.
    bulk: [Semaphore; 3],
    audit: Audit,
}

/// A body, and what its request holds until the answer begins.
#[derive(Default)]
struct Received<'a> {
    bytes: Vec<u8>,
    memory: Reservation,
    turn: Option<SemaphorePermit<'a>>,
}

/// Makes a router read each request whole before it handles it, and answer in time.
pub(crate) fn apply(router: Router, audit: Audit) -> Router {
    router.layer(from_fn_with_state(
        Arc::new(Limits { bulk: Role::ALL.map(|_| Semaphore::new(MAX_BULK_REQUESTS)), audit }),
        limit,
    ))
}

async fn limit(State(limits): State<Arc<Limits>>, request: Request, next: Next) -> Response {
    let is_grpc = request.uri().path().starts_with(GRPC);
    // A form on any web page could post a gRPC message.
    if is_grpc && !is_same_origin(&request) {
        return problem(&Status::permission_denied(
            "gRPC is not for web pages: nothing was changed",
        ));
    }
    match answer(&limits, request, next).await {
        Ok(response) => response,
        Err(status) if is_grpc => status.into_http(),
        Err(status) => problem(&status),
    }
}

async fn answer(limits: &Limits, request: Request, next: Next) -> Result<Response, Status> {
    let (parts, body) = request.into_parts();
    let is_apply = ["/v1/apply", "/baton.admin.v1.Admin/Apply"].contains(&parts.uri.path());
    let most = if is_apply { MAX_APPLY_REQUEST } else { MAX_BULK_REQUEST };
    let text = |name| parts.headers.get(name)?.to_str().ok();
    let length = text(header::CONTENT_LENGTH).and_then(|it| it.parse::<usize>().ok());
    if text(header::EXPECT).is_some() && length > Some(most) {
        return Err(too_large(most));
    }
    if text(header::EXPECT).is_some() && length > Some(MAX_REQUEST) {
        authorize(limits, &parts)?;
    }
    let late = |_| {
        Status::unavailable(format!(
            "the request was not read within {TIMEOUT:?}; nothing was done"
        ))
    };
    let mut chunks = body.into_data_stream();
    let received = timeout(TIMEOUT, read(limits, &parts, &mut chunks, most)).await.map_err(late)?;
    if received.is_err() {
        // Many clients read the answer only after they have sent everything.
        let rest = async { while let Some(Ok(_)) = chunks.next().await {} };
        let _ = timeout(TIMEOUT / 2, rest).await;
    }
    let Received { bytes, mut memory, turn } = received?;
    let is_grpc = parts.uri.path().starts_with(GRPC);
    // The decoder would allocate the announced length, and decode a second message.
    if is_grpc && announced_bytes(&bytes).checked_add(PREFIX_BYTES) != Some(bytes.len()) {
        return Err(Status::invalid_argument(
            "the body is not one message of gRPC: nothing was changed",
        ));
    }
    // A file gets its memory when it is parsed, which may outlast the request.
    if !is_apply {
        memory.grow_to(if is_grpc {
            cost::of_protobuf(&bytes[PREFIX_BYTES..])
        } else {
            cost::of_json(&bytes)
        })?;
    }
    let limit = if turn.is_some() || is_apply { BULK_TIMEOUT } else { TIMEOUT };
    let response = timeout(limit, next.run(Request::from_parts(parts, bytes.into()))).await;
    response.map_err(|_| {
        Status::deadline_exceeded(format!(
            "no answer within {limit:?}; a change may have been made, or may yet be"
        ))
    })
}

/// Reads a body. A large one needs its method's role, and waits for its turn.
///
/// A small one is authorised later, so that the audit trail can name the object of a refused request.
async fn read<'a>(
    limits: &'a Limits,
    parts: &Parts,
    chunks: &mut BodyDataStream,
    most: usize,
) -> Result<Received<'a>, Status> {
    let mut received = Received::default();
    while let Some(chunk) = chunks.next().await {
        let chunk =
            chunk.map_err(|error| Status::invalid_argument(format!("the body: {error}")))?;
        let length = received.bytes.len() + chunk.len();
        if length > MAX_REQUEST && received.turn.is_none() {
            let turns = authorize(limits, parts)?;
            received.memory.grow_to(WINDOW_BYTES)?;
            received.turn = turns.acquire().await.ok();
        }
        if length > most {
            return Err(too_large(most));
        }
        received.memory.grow_to(COPIES * length)?;
        received.bytes.extend_from_slice(&chunk);
    }
    Ok(received)
}

/// Authorises a large request by its head, and returns the turns of its caller's role.
fn authorize<'a>(limits: &'a Limits, parts: &Parts) -> Result<&'a Semaphore, Status> {
    let of_grpc = parts.uri.path().strip_prefix(GRPC).and_then(|path| path.rsplit('/').next());
    let method = of_grpc.or_else(|| method_of(parts)).ok_or_else(|| too_large(MAX_REQUEST))?;
    let caller = parts.extensions.get::<Caller>();
    permit(&limits.audit, caller, method, Default::default)?;
    let query = |name: &str| {
        let mut pairs = form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes());
        pairs.find(|pair| pair.0 == name).unwrap_or_default().1
    };
    // In gRPC, `dry_run` comes after the file.
    if method == "Apply" && of_grpc.is_none() && query("dry_run") != "true" {
        permit_change(&limits.audit, caller, method, &query("reason"))?;
    }
    let [viewers, operators, admins] = &limits.bulk;
    Ok(match caller.and_then(|caller| caller.identity.as_ref()) {
        Some(Identity::Person { role: Role::Viewer, .. }) => viewers,
        Some(Identity::Person { role: Role::Operator, .. }) => operators,
        _ => admins,
    })
}

/// How the paths of the admin service begin.
const GRPC: &str = "/baton.admin.";
/// What a client can send while its request waits.
const WINDOW_BYTES: usize = 1 << 20;
/// Requests of more than [`MAX_REQUEST`] bytes that are handled at once for each role; others wait.
const MAX_BULK_REQUESTS: usize = 4;
/// Time to read a request, and time to begin its answer.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time to answer a large request or a file, which may take hundreds of log entries.
const BULK_TIMEOUT: Duration = Duration::from_secs(600);

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use baton_metrics::Metrics;

    #[tokio::test]
    async fn a_viewer_uploads_only_dry_runs_and_takes_no_turn_of_another_role() {
        let audit = Audit::new(migration::NodeId(1), Metrics::default());
        let limits = Limits { bulk: Role::ALL.map(|_| Semaphore::new(1)), audit };
        let upload = async |role, uri: &str| {
            let identity = Some(Identity::Person { name: "ann".to_owned(), role, tenant: None });
            let caller = Caller { address: "127.0.0.1:1".parse().unwrap(), identity };
            let (parts, ()) = Request::post(uri).extension(caller).body(()).unwrap().into_parts();
            let mut chunks = Body::from(vec![0; MAX_REQUEST + 1]).into_data_stream();
            let received = read(&limits, &parts, &mut chunks, MAX_APPLY_REQUEST);
            timeout(TIMEOUT, received).await.expect("a turn").map_err(|status| status.code())
        };
        for uri in ["/v1/apply", "/v1/apply?dry_run=false"] {
            assert_eq!(upload(Role::Viewer, uri).await.err(), Some(tonic::Code::PermissionDenied));
        }
        let _viewer = upload(Role::Viewer, "/v1/apply?dry_run=true").await.unwrap();
        let _operator = upload(Role::Operator, "/v1/apply").await.unwrap();
        assert!(upload(Role::Admin, "/v1/apply").await.is_ok());
    }
}
