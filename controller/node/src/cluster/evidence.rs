//! The node's [`Detector`], with the clock and the sockets that feed it.

use migration::NodeId;
use parking_lot::Mutex;
use platform::net::TcpStream;
use state::detector::Detector;
use std::io::ErrorKind;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// What this node knows of failures.
#[derive(Debug)]
pub(crate) struct Evidence {
    detector: Mutex<Detector>,
    started: Instant,
    refused: Notify,
}

/// Pauses before the attempts to connect. A process that ends closes its sockets one by one.
const PAUSES_MS: [u64; 6] = [0, 1, 2, 5, 10, 30];
/// After this time the lease decides.
const TIMEOUT: Duration = Duration::from_millis(500);

impl Evidence {
    pub(super) fn new() -> Self {
        Self { detector: Mutex::default(), started: Instant::now(), refused: Notify::new() }
    }

    /// Calls the detector with the time.
    pub(crate) fn with<T>(&self, call: impl FnOnce(&mut Detector, Duration) -> T) -> T {
        call(&mut self.detector.lock(), self.started.elapsed())
    }

    /// Tries the port of a node whose stream has broken. A node that `is_heard` on its own stream is alive.
    pub(super) async fn check(
        &self,
        node: NodeId,
        boot: u64,
        address: &str,
        is_heard: impl Fn() -> bool,
    ) {
        let attempts = async {
            for pause_ms in PAUSES_MS {
                sleep(Duration::from_millis(pause_ms)).await;
                let is_refusal =
                    |error: std::io::Error| error.kind() == ErrorKind::ConnectionRefused;
                if !is_heard() && TcpStream::connect(address).await.is_err_and(is_refusal) {
                    self.with(|it, now| it.note_refusal(node, boot, address, now));
                    return self.refused.notify_one();
                }
            }
        };
        // Silence proves nothing.
        let _ = timeout(TIMEOUT, attempts).await;
    }

    /// Tries the ports of `suspects` again; returns whether all are still suspected. One that accepts the connection is not.
    pub(crate) async fn confirm(&self, suspects: &[NodeId]) -> bool {
        for node in suspects {
            let Some(address) = self.with(|it, now| it.unconfirmed(*node, now)) else { continue };
            if let Ok(Ok(_)) = timeout(TIMEOUT, TcpStream::connect(address)).await {
                self.with(|it, _| it.acquit(*node));
                return false;
            }
        }
        true
    }

    /// Waits until a port has refused since the last wait.
    pub(crate) async fn refusal(&self) {
        self.refused.notified().await;
    }

    /// Returns the nodes that have refused `within` this time, with their boot ids.
    pub(crate) fn suspects(&self, within: Duration) -> Vec<(NodeId, u64)> {
        self.with(|it, now| it.suspects(now.saturating_sub(within)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpSocket;

    #[tokio::test]
    async fn only_a_node_that_refuses_and_is_not_heard_is_suspected() {
        let (evidence, socket) = (Evidence::new(), TcpSocket::new_v4().unwrap());
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap().to_string();
        evidence.check(NodeId(1), 7, &address, || false).await;
        evidence.check(NodeId(2), 7, &address, || true).await;
        let _listener = socket.listen(16).unwrap();
        evidence.check(NodeId(3), 7, &address, || false).await;
        assert_eq!(evidence.suspects(Duration::MAX), [(NodeId(1), 7)]);
    }

    #[tokio::test]
    async fn a_suspicion_lasts_only_while_the_port_refuses() {
        let (evidence, socket) = (Evidence::new(), TcpSocket::new_v4().unwrap());
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap().to_string();
        let evidence =
            Evidence { started: evidence.started.checked_sub(TIMEOUT).unwrap(), ..evidence };
        evidence.with(|it, _| it.note_refusal(NodeId(1), 7, &address, Duration::ZERO));
        assert!(evidence.confirm(&[NodeId(1)]).await);
        let _listener = socket.listen(16).unwrap();
        assert!(!evidence.confirm(&[NodeId(1)]).await);
        assert_eq!(evidence.suspects(Duration::MAX), []);
    }
}
