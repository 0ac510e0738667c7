//! Limits of the requests at the admin port: their size, their number if they are large, and their time.

use crate::operations::MAX_APPLY_REQUEST;
use crate::rest::{is_same_origin, problem, too_large};
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use baton_proto::{MAX_BULK_REQUEST, MAX_REQUEST};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tonic::Status;

/// Makes a router read each request whole before it handles it, and answer in time.
pub(crate) fn apply(router: Router) -> Router {
    router.layer(from_fn_with_state(Arc::new(Semaphore::new(MAX_BULK_REQUESTS)), limit))
}

async fn limit(State(bulk): State<Arc<Semaphore>>, request: Request, next: Next) -> Response {
    let is_grpc = request.uri().path().starts_with("/baton.admin.");
    // A form on any web page could post a gRPC message.
    if is_grpc && !is_same_origin(&request) {
        return problem(&Status::permission_denied(
            "gRPC is not for web pages: nothing was changed",
        ));
    }
    match answer(&bulk, request, next).await {
        Ok(response) => response,
        Err(status) if is_grpc => status.into_http(),
        Err(status) => problem(&status),
    }
}

async fn answer(bulk: &Semaphore, request: Request, next: Next) -> Result<Response, Status> {
    let (parts, body) = request.into_parts();
    let is_apply = ["/v1/apply", "/baton.admin.v1.Admin/Apply"].contains(&parts.uri.path());
    let most = if is_apply { MAX_APPLY_REQUEST } else { MAX_BULK_REQUEST };
    let text = |name| parts.headers.get(name)?.to_str().ok();
    let length = text(header::CONTENT_LENGTH).and_then(|it| it.parse::<usize>().ok());
    if text(header::EXPECT).is_some() && length > Some(most) {
        return Err(too_large(most));
    }
    let late = |_| {
        Status::unavailable(format!(
            "the request was not read within {TIMEOUT:?}; nothing was done"
        ))
    };
    let (bytes, permit) = timeout(TIMEOUT, read(bulk, body, most)).await.map_err(late)??;
    let limit = if permit.is_some() || is_apply { BULK_TIMEOUT } else { TIMEOUT };
    let response = timeout(limit, next.run(Request::from_parts(parts, bytes.into()))).await;
    response.map_err(|_| {
        Status::deadline_exceeded(format!(
            "no answer within {limit:?}; a change may have been made, or may yet be"
        ))
    })
}

/// Reads a body. A large one waits for a permit, which limits the memory of all together.
async fn read(
    bulk: &Semaphore,
    body: Body,
    most: usize,
) -> Result<(Vec<u8>, Option<SemaphorePermit<'_>>), Status> {
    let (mut bytes, mut permit, mut chunks) = (Vec::new(), None, body.into_data_stream());
    while let Some(chunk) = chunks.next().await {
        let chunk =
            chunk.map_err(|error| Status::invalid_argument(format!("the body: {error}")))?;
        let length = bytes.len() + chunk.len();
        if length > most {
            drop((bytes, permit));
            // Many clients read the answer only after they have sent everything.
            let rest = async { while let Some(Ok(_)) = chunks.next().await {} };
            let _ = timeout(TIMEOUT / 2, rest).await;
            return Err(too_large(most));
        }
        if length > MAX_REQUEST && permit.is_none() {
            permit = bulk.acquire().await.ok();
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok((bytes, permit))
}

/// Requests of more than [`MAX_REQUEST`] bytes that are handled at once; others wait.
const MAX_BULK_REQUESTS: usize = 4;
/// Time to read a request, and time to begin its answer.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time to answer a large request or a file, which may take hundreds of log entries.
const BULK_TIMEOUT: Duration = Duration::from_secs(600);
