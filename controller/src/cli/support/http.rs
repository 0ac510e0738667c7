//! Reads a node's metrics from its HTTP port.

use baton_proto::admin::Node;
use baton_proto::http::{StatusCode, get};
use std::time::Duration;
use tokio::time::timeout;

/// Returns the metrics of a node. Fails if another program answers, as can happen when a remote node advertises a loopback
/// address.
pub(super) async fn metrics(node: &Node, limit: Duration) -> Result<String, String> {
    let address = &node.http;
    if address.is_empty() {
        return Err("the cluster does not know its HTTP address".to_owned());
    }
    let index = body(address, "/", limit).await?;
    let index: serde_json::Value = serde_json::from_str(&index).unwrap_or_default();
    if index["program"] != "baton" || index["node"] != node.id {
        return Err(format!(
            "something else answers at {address}: run this command on its machine"
        ));
    }
    body(address, "/metrics", limit).await
}

/// Returns the body of what `address` answers to a GET.
async fn body(address: &str, path: &str, limit: Duration) -> Result<String, String> {
    let answer = timeout(limit, get(address, path, MAX_ANSWER)).await;
    let answer = answer.map_err(|_| format!("{address}: no answer in time"))?;
    let answer = answer.map_err(|error| format!("{address}: {error}"))?;
    match answer.status() {
        StatusCode::OK => Ok(answer.into_body()),
        status => Err(format!("{address}{path}: {status}")),
    }
}

const MAX_ANSWER: usize = 64 << 20;
