//! What a script hears: an answer in JSON, nothing, or a status with the reason as text.

use super::json::Fault;
use super::python;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use tonic::{Code, Status};

/// Why there is no answer.
#[derive(Clone, Debug)]
pub(super) struct Refusal {
    status: StatusCode,
    why: String,
}

impl Refusal {
    pub(super) fn invalid(why: impl Into<String>) -> Self {
        Self { status: StatusCode::BAD_REQUEST, why: why.into() }
    }

    pub(super) fn not_found(why: impl Into<String>) -> Self {
        Self { status: StatusCode::NOT_FOUND, why: why.into() }
    }

    /// Returns the refusal of what Ryu can do and Baton cannot.
    pub(super) fn unsupported(why: impl Into<String>) -> Self {
        Self { status: StatusCode::NOT_IMPLEMENTED, why: why.into() }
    }
}

impl From<Fault> for Refusal {
    fn from(fault: Fault) -> Self {
        let new = if fault.is_unsupported { Self::unsupported } else { Self::invalid };
        new(fault.to_string())
    }
}

impl From<Status> for Refusal {
    fn from(status: Status) -> Self {
        let code = match status.code() {
            Code::InvalidArgument => StatusCode::BAD_REQUEST,
            Code::NotFound => StatusCode::NOT_FOUND,
            Code::PermissionDenied | Code::Unauthenticated => StatusCode::FORBIDDEN,
            Code::FailedPrecondition | Code::Aborted => StatusCode::CONFLICT,
            Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
            Code::Unavailable | Code::DeadlineExceeded => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self { status: code, why: status.message().to_owned() }
    }
}

/// Returns the response; a change has an empty one.
pub(super) fn answer(answer: Result<Option<Value>, Refusal>) -> Response {
    match answer {
        Ok(Some(value)) => {
            ([(header::CONTENT_TYPE, "application/json")], python::write(&value)).into_response()
        }
        Ok(None) => StatusCode::OK.into_response(),
        Err(Refusal { status, why }) => (status, format!("{why}\n")).into_response(),
    }
}
