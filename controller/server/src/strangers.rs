//! The answer to a user of this machine whom a plain port does not admit.

use crate::rest;
use axum::Router;
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use tonic::Status;

/// Returns a router that tells them how to get in, in gRPC or in JSON.
pub(crate) fn refusing() -> Router {
    Router::new().fallback(async |headers: HeaderMap| {
        let group = platform::group_name();
        let join = format!(", or join that group: sudo usermod -aG {group} $USER");
        let join = if group == "root" { "" } else { &join };
        let status = Status::permission_denied(format!(
            "this port admits only root, the node's user and the group {group}: nothing was changed; next: use sudo{join}"
        ));
        let kind = headers.get(CONTENT_TYPE);
        let is_grpc = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"));
        if is_grpc { status.into_http() } else { rest::problem(&status) }
    })
}
