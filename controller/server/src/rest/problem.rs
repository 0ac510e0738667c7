//! Errors as `application/problem+json` (RFC 9457).

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use tonic::{Code, Status};

/// Returns the answer to a request that failed.
pub fn of(status: &Status) -> Response {
    let code = http_code(status.code());
    let problem = json!({
        "type": "about:blank",
        "title": code.canonical_reason(),
        "status": code.as_u16(),
        "detail": status.message(),
    });
    let content = [(header::CONTENT_TYPE, "application/problem+json")];
    (code, content, problem.to_string()).into_response()
}

/// Returns the error for a body of more than `limit` bytes.
pub(crate) fn too_large(limit: usize) -> Status {
    Status::resource_exhausted(format!(
        "the request has more than {limit} bytes: nothing was changed; next: send fewer objects at once"
    ))
}

fn http_code(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument => StatusCode::BAD_REQUEST,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        // A guard has refused it in the present state.
        Code::FailedPrecondition | Code::Aborted | Code::AlreadyExists => StatusCode::CONFLICT,
        // Events that are no longer kept.
        Code::OutOfRange => StatusCode::GONE,
        Code::ResourceExhausted => StatusCode::PAYLOAD_TOO_LARGE,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded | Code::Cancelled => StatusCode::GATEWAY_TIMEOUT,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
