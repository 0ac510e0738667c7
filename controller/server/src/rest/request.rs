//! A request's message, from the path, the query and the body.

use super::Route;
use super::list::Page;
use axum::body::to_bytes;
use axum::extract::{Query, Request};
use axum::http::Uri;
use baton_node::config;
use baton_proto::MAX_REQUEST;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use tonic::Status;

/// What somebody asks for.
pub(super) struct Asked<Q> {
    pub(super) message: Q,
    /// Which part of a list.
    pub(super) page: Page,
}

impl<Q: DeserializeOwned + Serialize> Asked<Q> {
    /// Reads a request to `route`, whose fields in braces are in the path.
    pub(super) async fn read(route: Route, request: Request) -> Result<Self, Status> {
        let (parts, body) = request.into_parts();
        let in_path = fields_in_path(route.path, parts.uri.path());
        let query = parts.uri.query().unwrap_or_default();
        let given: Vec<&str> = query.split('&').filter(|pair| !pair.is_empty()).collect();
        let is_given = |name: &str| given.iter().any(|pair| pair.split('=').next() == Some(name));
        let defaults = route.defaults().iter().filter(|(name, _)| !is_given(name));
        let pairs: Vec<String> = in_path
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .chain(defaults.map(|(name, value)| format!("{name}={value}")))
            .chain(given.iter().map(|pair| (*pair).to_owned()))
            .collect();
        let message: Q = read_query(&pairs)?;
        let mut fields = fields_of(&message)?;
        let page = Page::read(&given, |name| fields.contains_key(name))?;
        let body = to_bytes(body, MAX_REQUEST).await;
        let body = body.map_err(|_| {
            Status::invalid_argument(format!(
                "the body has more than {MAX_REQUEST} bytes, or ended early"
            ))
        })?;
        if body.iter().all(u8::is_ascii_whitespace) {
            return Ok(Self { message, page });
        }
        let invalid =
            |error: serde_json::Error| Status::invalid_argument(format!("the body: {error}"));
        let body: Map<String, Value> = serde_json::from_slice(&body).map_err(invalid)?;
        for (name, value) in body {
            let Some(known) = fields.get_mut(&name) else {
                let known: Vec<_> = fields.keys().map(String::as_str).collect();
                let why =
                    format!("the body: there is no field {name:?}; expected {}", known.join(", "));
                return Err(Status::invalid_argument(why));
            };
            if in_path.iter().any(|(field, _)| *field == name) && *known != value {
                let why = format!("the body: {name} is {value}, and {known} in the path");
                return Err(Status::invalid_argument(why));
            }
            *known = value;
        }
        let message = serde_json::from_value(Value::Object(fields)).map_err(invalid)?;
        Ok(Self { message, page })
    }
}

fn read_query<Q: DeserializeOwned>(pairs: &[String]) -> Result<Q, Status> {
    let uri = format!("/?{}", pairs.join("&")).parse::<Uri>();
    let uri = uri.map_err(|error| Status::invalid_argument(format!("the query: {error}")))?;
    let read = Query::<Q>::try_from_uri(&uri);
    read.map(|query| query.0)
        .map_err(|error| Status::invalid_argument(format!("the query: {error}")))
}

/// Returns the fields of a message, all of them.
fn fields_of(message: &impl Serialize) -> Result<Map<String, Value>, Status> {
    match serde_json::to_value(message) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) | Err(_) => Err(Status::internal("a request that is no object")),
    }
}

/// Returns the fields that a path has where its route has names in braces, as they are written there.
fn fields_in_path<'a>(route: &'a str, path: &str) -> Vec<(&'a str, String)> {
    let pairs = route.split('/').zip(path.split('/'));
    let named = pairs.filter_map(|(name, value)| {
        let name = name.strip_prefix('{')?.strip_suffix('}')?;
        let switch = (name == "dpid").then(|| config::switch(value)).flatten();
        let value = switch.map_or_else(|| value.to_owned(), |dpid| dpid.to_string());
        // A plus is a space in a query.
        Some((name, value.replace('+', "%2B").replace('&', "%26")))
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use baton_proto::admin::{DeclareRequest, DrainNodeRequest};

    async fn read<Q: DeserializeOwned + Serialize>(
        path: &'static str,
        uri: &str,
        body: &str,
    ) -> Result<Q, String> {
        let route = Route { verb: "post", path, method: "DrainNode" };
        let request = Request::builder().uri(uri).body(Body::from(body.to_owned())).unwrap();
        let asked = Asked::read(route, request).await;
        asked.map(|asked| asked.message).map_err(|status| status.message().to_owned())
    }

    #[tokio::test]
    async fn a_message_comes_from_the_path_the_query_and_the_body() {
        let route = "/v1/nodes/{node}/drain";
        let drain = read(route, "/v1/nodes/2/drain?dry_run=true", r#"{"reason": "new disk"}"#);
        let drain: DrainNodeRequest = drain.await.unwrap();
        assert_eq!((drain.node, drain.dry_run, drain.reason.as_str()), (2, true, "new disk"));
        assert_eq!(drain.parallel, 4, "nobody has said otherwise");
        let body = r#"{"changes": [{"kind": "flow", "spec": "tcp,actions=drop"}]}"#;
        let declare = read("/v1/switches/{dpid}/declared", "/v1/switches/s1/declared", body);
        let declare: DeclareRequest = declare.await.unwrap();
        assert_eq!((declare.dpid.as_str(), declare.changes.len()), ("0000000000000001", 1));
    }

    #[tokio::test]
    async fn what_is_wrong_is_named() {
        let route = "/v1/nodes/{node}/drain";
        for (uri, body, why) in [
            ("/v1/nodes/x/drain", "", "invalid digit"),
            ("/v1/nodes/2/drain", "{", "EOF"),
            ("/v1/nodes/2/drain", "[]", "expected a map"),
            ("/v1/nodes/2/drain", r#"{"raeson": "x"}"#, "no field \"raeson\"; expected"),
            ("/v1/nodes/2/drain", r#"{"node": 3}"#, "node is 3, and 2 in the path"),
            ("/v1/nodes/2/drain", r#"{"reason": 3}"#, "expected a string"),
        ] {
            let error = read::<DrainNodeRequest>(route, uri, body).await.unwrap_err();
            assert!(error.contains(why), "{uri} {body}: {error}");
        }
    }
}
