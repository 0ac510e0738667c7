//! The nodes whose processes seem to have ended: a stream to them broke, and their peer port refuses connections.

use migration::NodeId;
use parking_lot::Mutex;
use platform::net::TcpStream;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// The last refusal of each node.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    last: Mutex<BTreeMap<NodeId, Refusal>>,
    added: Notify,
}

#[derive(Debug)]
struct Refusal {
    boot: u64,
    at: Instant,
    /// The port that has refused; none once it has accepted a connection again.
    address: Option<String>,
}

/// Pauses before the attempts to connect. A process that ends closes its sockets one by one.
const PAUSES_MS: [u64; 6] = [0, 1, 2, 5, 10, 30];
/// After this time the lease decides.
const TIMEOUT: Duration = Duration::from_millis(500);
/// For this long, a refusal needs no confirmation.
const FRESH: Duration = Duration::from_millis(10);
/// A process is suspected at most once in this time, because a firewall can refuse connections too.
const MIN_INTERVAL: Duration = Duration::from_secs(30);

impl Refusals {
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
                    return self.add(node, boot, address, Instant::now());
                }
            }
        };
        // Silence proves nothing.
        let _ = timeout(TIMEOUT, attempts).await;
    }

    /// Tries the ports of `suspects` again; returns whether all are still suspected. One that accepts the connection is not.
    pub(crate) async fn confirm(&self, suspects: &[NodeId]) -> bool {
        for node in suspects {
            let stale = |it: &Refusal| it.address.clone().filter(|_| it.at.elapsed() >= FRESH);
            let Some(address) = self.last.lock().get(node).and_then(stale) else { continue };
            if let Ok(Ok(_)) = timeout(TIMEOUT, TcpStream::connect(address)).await {
                self.last.lock().entry(*node).and_modify(|it| it.address = None);
                return false;
            }
        }
        true
    }

    /// Waits until a refusal was added since the last wait.
    pub(crate) async fn added(&self) {
        self.added.notified().await;
    }

    /// Returns the nodes that have refused `within` this time, with their boot ids.
    pub(crate) fn recent(&self, within: Duration) -> Vec<(NodeId, u64)> {
        let last = self.last.lock();
        last.iter()
            .filter(|(_, it)| it.address.is_some() && it.at.elapsed() < within)
            .map(|(id, it)| (*id, it.boot))
            .collect()
    }

    fn add(&self, node: NodeId, boot: u64, address: &str, now: Instant) {
        let mut last = self.last.lock();
        last.retain(|id, it| now - it.at < MIN_INTERVAL && (*id != node || it.boot == boot));
        last.entry(node).or_insert(Refusal { boot, at: now, address: Some(address.to_owned()) });
        self.added.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpSocket;

    #[tokio::test]
    async fn only_a_node_that_refuses_and_is_not_heard_is_suspected() {
        let (refusals, socket) = (Refusals::default(), TcpSocket::new_v4().unwrap());
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap().to_string();
        refusals.check(NodeId(1), 7, &address, || false).await;
        refusals.check(NodeId(2), 7, &address, || true).await;
        let _listener = socket.listen(16).unwrap();
        refusals.check(NodeId(3), 7, &address, || false).await;
        assert_eq!(refusals.recent(Duration::MAX), [(NodeId(1), 7)]);
    }

    #[tokio::test]
    async fn a_suspicion_lasts_only_while_the_port_refuses() {
        let (refusals, socket) = (Refusals::default(), TcpSocket::new_v4().unwrap());
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap().to_string();
        refusals.add(NodeId(1), 7, &address, Instant::now().checked_sub(FRESH).unwrap());
        assert!(refusals.confirm(&[NodeId(1)]).await);
        let _listener = socket.listen(16).unwrap();
        assert!(!refusals.confirm(&[NodeId(1)]).await);
        assert_eq!(refusals.recent(Duration::MAX), []);
    }

    #[test]
    fn one_process_is_not_suspected_again_and_again() {
        let (refusals, start) = (Refusals::default(), Instant::now());
        let suspected_at = [(7, 0), (7, 29), (7, 30), (8, 31)].map(|(boot, second)| {
            refusals.add(NodeId(1), boot, "", start + Duration::from_secs(second));
            (refusals.last.lock()[&NodeId(1)].at - start).as_secs()
        });
        assert_eq!(suspected_at, [0, 0, 30, 31]);
    }
}
