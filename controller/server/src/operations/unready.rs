//! Asks a node why it is not ready.

use baton_proto::http::get;
use std::time::Duration;
use tokio::time::timeout;

/// Returns the first reason in `/readyz` at `http` (`host:port`), or `None` if the node is ready or does not answer.
pub(super) async fn unready(http: String, round_trip: Duration) -> Option<String> {
    let answer =
        timeout(TIMEOUT + 2 * round_trip, get(&http, "/readyz", MAX_ANSWER)).await.ok()?.ok()?;
    reason(answer.status().as_u16(), answer.body())
}

/// Reads the first line of the body of a 503; it goes to a terminal.
fn reason(status: u16, body: &str) -> Option<String> {
    let first = body.lines().next().filter(|line| status == 503 && !line.is_empty())?;
    Some(first.replace(char::is_control, "?"))
}

const TIMEOUT: Duration = Duration::from_millis(500);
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
    async fn an_unreachable_node_has_no_reason() {
        assert_eq!(unready("127.0.0.1:1".to_owned(), Duration::ZERO).await, None);
        assert_eq!(unready(String::new(), Duration::ZERO).await, None);
    }
}
