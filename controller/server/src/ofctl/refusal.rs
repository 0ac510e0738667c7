//! Responses to scripts: JSON, an empty body, or an error status with a text.

use super::json::ParseError;
use super::python;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use tonic::{Code, Status};

/// An error response.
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

    /// Returns the error for a feature that only Ryu supports.
    pub(super) fn unsupported(why: impl Into<String>) -> Self {
        Self { status: StatusCode::NOT_IMPLEMENTED, why: why.into() }
    }
}

impl From<ParseError> for Refusal {
    fn from(error: ParseError) -> Self {
        let new = if error.is_unsupported { Self::unsupported } else { Self::invalid };
        new(error.to_string())
    }
}

impl From<Status> for Refusal {
    fn from(status: Status) -> Self {
        let code = match status.code() {
            Code::InvalidArgument => StatusCode::BAD_REQUEST,
            Code::NotFound => StatusCode::NOT_FOUND,
            Code::PermissionDenied | Code::Unauthenticated => StatusCode::FORBIDDEN,
            Code::FailedPrecondition | Code::Aborted => StatusCode::CONFLICT,
            Code::ResourceExhausted => StatusCode::PAYLOAD_TOO_LARGE,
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
