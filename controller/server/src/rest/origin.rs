//! Protection against cross-site requests, which a browser sends with its user's certificate.

use axum::extract::Request;
use axum::http::header::{HOST, ORIGIN};
use axum::http::{HeaderName, Method};
use tonic::Status;

/// Refuses a cross-site request that changes something.
pub(super) fn check(request: &Request) -> Result<(), Status> {
    if request.method() == Method::GET || is_same_origin(request) {
        return Ok(());
    }
    Err(Status::permission_denied("a page of another site has asked for this: nothing was changed"))
}

/// Returns whether a request comes from no page, or from one that was served here.
pub fn is_same_origin(request: &Request) -> bool {
    let header = |name: HeaderName| request.headers().get(name)?.to_str().ok();
    let here = request.uri().authority().map(|it| it.as_str()).or_else(|| header(HOST));
    match header(SEC_FETCH_SITE) {
        Some(site) => matches!(site, "same-origin" | "none"),
        // Only browsers send an origin.
        None => header(ORIGIN).is_none_or(|origin| origin.split("://").nth(1) == here),
    }
}

/// The header in which a browser describes a request's origin (Fetch Metadata).
const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;

    #[test]
    fn only_pages_of_this_port_change_anything() {
        for (method, name, value, is_allowed) in [
            ("POST", "accept", "*/*", true),
            ("POST", "sec-fetch-site", "same-origin", true),
            ("POST", "sec-fetch-site", "cross-site", false),
            ("GET", "sec-fetch-site", "cross-site", true),
            ("POST", "origin", "http://127.0.0.1:6655", true),
            ("POST", "origin", "http://127.0.0.1:8000", false),
            ("DELETE", "origin", "null", false),
        ] {
            let request = Request::builder().method(method).header("host", "127.0.0.1:6655");
            let request = request.header(name, value).body(Body::empty()).unwrap();
            assert_eq!(check(&request).is_ok(), is_allowed, "{method} {name}: {value}");
        }
    }
}
