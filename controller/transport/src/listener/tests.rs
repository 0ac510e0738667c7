//! Connection floods at a listener, over loopback.

use super::*;
use baton_pki::issuer::fixtures::{issue, node, pki};
use baton_pki::tls::{ServerSettings, Tls};
use migration::NodeId;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, ServerConfig};
use std::collections::VecDeque;
use std::time::Instant;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::timeout;

/// A port and its accepted connections.
struct Server {
    address: SocketAddr,
    metrics: Metrics,
    accepted: mpsc::UnboundedReceiver<(Transport, Connection, Eviction)>,
}

async fn port(bounds: Bounds, tls: Option<Arc<ServerConfig>>) -> Server {
    let socket = bind("127.0.0.1:0".parse().unwrap()).unwrap().into_real().unwrap();
    let (address, metrics) = (socket.local_addr().unwrap(), Metrics::new());
    let listener = Listener::new(Port::Peer, bounds, metrics.clone(), None);
    let (sender, accepted) = mpsc::unbounded_channel();
    tokio::spawn(listener.open(socket.into(), move |stream, connection, mut eviction| {
        let (tls, sender) = (tls.clone().map(ServerSettings::from), sender.clone());
        async move {
            match connection.handshake(stream, &mut eviction, tls, LONG).await {
                Ok(transport) => drop(sender.send((transport, connection, eviction))),
                Err(why) => connection.refuse(&why),
            }
        }
    }));
    Server { address, metrics, accepted }
}

impl Server {
    async fn dial(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    fn refused(&self, reason: &str) -> u64 {
        let exposition = self.metrics.exposition();
        let name = format!("baton_connections_refused_total{{port=\"peer\",reason=\"{reason}\"}} ");
        let count = exposition.lines().find_map(|line| line.strip_prefix(&name));
        count.map_or(0, |count| count.parse().unwrap())
    }

    async fn until_refused(&self, reason: &str, times: u64) {
        let counted = timeout(LONG, async {
            while self.refused(reason) < times {
                yield_now().await;
            }
        });
        counted.await.unwrap_or_else(|_| panic!("{reason}: {}", self.refused(reason)));
    }
}

/// Returns whether the other end hangs up.
async fn closed_by_server(stream: &mut TcpStream) -> bool {
    // A reset is an end, too.
    matches!(timeout(LONG, stream.read(&mut [0])).await, Ok(Ok(0) | Err(_)))
}

fn few(pending: usize) -> Bounds {
    Bounds { pending, timeout: LONG, capacity: 8 }
}

const LONG: Duration = Duration::from_secs(30);

#[tokio::test]
async fn silent_connections_are_evicted_for_new_ones() {
    let mut port = port(few(4), None).await;
    let mut silent = vec![];
    for _ in 0..20 {
        silent.push(port.dial().await);
    }
    let mut honest = port.dial().await;
    honest.write_all(b"!").await.unwrap();
    let (_entrance, connection, eviction) = port.accepted.recv().await.unwrap();
    port.until_refused("crowded", 17).await;
    for gone in &mut silent[..17] {
        assert!(closed_by_server(gone).await);
    }
    connection.admit().unwrap();
    // An admitted connection is never evicted.
    for _ in 0..20 {
        silent.push(port.dial().await);
    }
    port.until_refused("crowded", 36).await;
    assert!(timeout(Duration::ZERO, eviction).await.is_err());
}

#[tokio::test]
async fn an_evicted_connection_cannot_be_admitted() {
    let mut port = port(few(1), None).await;
    let mut slow = port.dial().await;
    slow.write_all(b"!").await.unwrap();
    let (_entrance, connection, eviction) = port.accepted.recv().await.unwrap();
    let _newcomer = port.dial().await;
    assert_eq!(timeout(LONG, eviction).await.unwrap(), Refused::Crowded);
    assert_eq!(connection.admit(), Err(Refused::Crowded));
}

#[tokio::test]
async fn an_admitted_connection_holds_one_slot() {
    let mut port = port(Bounds { capacity: 1, ..few(8) }, None).await;
    let mut handshake = async || {
        let mut stream = port.dial().await;
        stream.write_all(b"!").await.unwrap();
        (port.accepted.recv().await.unwrap().1, stream)
    };
    let ((first, _), (second, _)) = (handshake().await, handshake().await);
    first.admit().unwrap();
    first.admit().unwrap();
    assert_eq!(second.admit(), Err(Refused::Full(1)));
    drop(first);
    handshake().await.0.admit().unwrap();
}

#[tokio::test]
async fn silent_and_closed_connections_are_refused() {
    let mut port = port(Bounds { timeout: Duration::from_millis(50), ..few(8) }, None).await;
    drop(port.dial().await);
    port.until_refused("gone", 1).await;
    let mut silent = port.dial().await;
    assert!(closed_by_server(&mut silent).await);
    assert_eq!((port.refused("late"), port.refused("gone")), (1, 1));
    assert!(port.accepted.try_recv().is_err());
}

#[tokio::test]
async fn a_valid_client_connects_during_a_flood_of_unfinished_handshakes() {
    let (dir, pki) = pki();
    issue(&pki, &node(1));
    issue(&pki, &node(2));
    let tls = |id| Tls::load(&dir.path().join(format!("node-{id}")), NodeId(id)).unwrap();
    let (server, client) = (tls(1).peers_server(), tls(2).peers_client(None));
    let mut port = port(few(16), Some(server)).await;
    let (address, hello) = (port.address, client_hello(&client));
    let flood = tokio::spawn(async move {
        let mut held = VecDeque::new();
        loop {
            let mut stream = TcpStream::connect(address).await.unwrap();
            // The server may have closed it already.
            let _ = stream.write_all(&hello).await;
            held.push_back(stream);
            if held.len() > 64 {
                held.pop_front();
            }
        }
    });
    port.until_refused("crowded", 16).await;
    let started = Instant::now();
    let accepted = loop {
        let stream = TcpStream::connect(address).await.unwrap();
        let name = ServerName::try_from("127.0.0.1").unwrap();
        let connected =
            tokio_rustls::TlsConnector::from(client.clone()).connect(name, stream).await;
        if connected.is_err() {
            assert!(started.elapsed() < LONG, "it never came in");
            continue;
        }
        if let Ok(Some(accepted)) = timeout(Duration::from_secs(1), port.accepted.recv()).await {
            break accepted;
        }
    };
    assert!(matches!(accepted.0, Transport::Secured(..)));
    flood.abort();
}

fn client_hello(config: &Arc<ClientConfig>) -> Vec<u8> {
    let name = ServerName::try_from("127.0.0.1").unwrap();
    let mut hello = vec![];
    ClientConnection::new(config.clone(), name).unwrap().write_tls(&mut hello).unwrap();
    hello
}
