//! Readiness and metrics, from the nodes' HTTP ports.

use crate::harness::{Cluster, Context, Failure, ensure};
use std::time::Duration;
use tokio::time::timeout;

impl Cluster {
    /// Fetches `path` from `node`. Returns the status and the body.
    pub async fn http(&self, node: u64, path: &str) -> Result<(u16, String), Failure> {
        let what = format!("GET {path} from node {node}");
        let address = self.http_address(node).to_string();
        let answer = timeout(LIMIT, baton_proto::http::get(&address, path, MAX_BYTES)).await;
        let answer = answer.context(&what)?.context(&what)?;
        Ok((answer.status().as_u16(), answer.into_body()))
    }

    /// Fails unless `node` is registered, knows a leader and has a lease.
    pub async fn check_ready(&self, node: u64) -> Result<(), String> {
        let (status, body) = self.http(node, "/readyz").await?;
        ensure(status == 200, format_args!("node {node}: {status} {}", body.trim_end()))
    }

    /// Returns the sum of a metric at `node`, or 0. `name` may include all labels of one sample.
    pub async fn metric(&self, node: u64, name: &str) -> Result<f64, Failure> {
        Ok(sum(&self.http(node, "/metrics").await?.1, name))
    }

    /// Returns the sum of [`Self::metric`] over all members.
    pub async fn total(&self, name: &str) -> Result<f64, Failure> {
        let each =
            futures_util::future::try_join_all(self.ids().map(|node| self.metric(node, name)));
        Ok(each.await?.iter().sum())
    }
}

/// Returns the sum of all samples of a metric in an exposition.
pub fn sum(metrics: &str, name: &str) -> f64 {
    let samples = metrics.lines().filter_map(|line| line.strip_prefix(name));
    let samples = samples.filter(|rest| rest.starts_with([' ', '{']));
    samples.filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

const LIMIT: Duration = Duration::from_secs(5);
const MAX_BYTES: usize = 16 << 20;

#[cfg(test)]
mod tests {
    #[test]
    fn a_metric_is_found_by_its_whole_name() {
        let text = "# TYPE a_seconds histogram\na_seconds_sum 0.25\na_seconds_sums 7\n";
        assert_eq!(super::sum(text, "a_seconds_sum"), 0.25);
        assert_eq!(super::sum(text, "a_seconds_count"), 0.0);
    }
}
