//! Asks a node that serves nobody what it is waiting for.

use baton_proto::http::get;
use std::time::Duration;
use tokio::time::timeout;

/// Returns the first reason that the node behind `http` (`host:port`) gives for not being ready; none if it does
/// not answer, as most nodes that are down, or is ready.
pub(super) async fn unready(http: String) -> Option<String> {
    let answer = timeout(PATIENCE, get(&http, "/readyz", MAX_ANSWER)).await.ok()?.ok()?;
    reason(answer.status().as_u16(), answer.body())
}

/// Reads the first line of the body of a 503; it goes to a terminal.
fn reason(status: u16, body: &str) -> Option<String> {
    let first = body.lines().next().filter(|line| status == 503 && !line.is_empty())?;
    Some(first.replace(char::is_control, "?"))
}

const PATIENCE: Duration = Duration::from_millis(500);
const MAX_ANSWER: usize = 64 << 10;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unready_node_has_a_reason() {
        assert_eq!(reason(503, "disk full\u{1b}[1m\nmore\n").as_deref(), Some("disk full?[1m"));
        assert_eq!(reason(200, "ok\n"), None);
        assert_eq!(reason(503, ""), None);
    }

    #[tokio::test]
    async fn nobody_there_is_no_reason() {
        assert_eq!(unready("127.0.0.1:1".to_owned()).await, None);
        assert_eq!(unready(String::new()).await, None);
    }
}
