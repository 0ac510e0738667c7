//! Storms at a door, over loopback.

use super::*;
use baton_pki::issuer::fixtures::{issue, node, pki};
use baton_pki::tls::{Demand, Tls};
use migration::NodeId;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, ServerConfig};
use std::collections::VecDeque;
use std::time::Instant;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::timeout;

/// A port, and who came in there.
struct Entry {
    address: SocketAddr,
    metrics: Metrics,
    came_in: mpsc::UnboundedReceiver<(Entrance, Guest, Summons)>,
}

async fn port(bounds: Bounds, tls: Option<Arc<ServerConfig>>) -> Entry {
    let listener = bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let (address, metrics) = (listener.local_addr().unwrap(), Metrics::new());
    let door = Door::new(Port::Peer, bounds, metrics.clone(), None);
    let (tell, came_in) = mpsc::unbounded_channel();
    tokio::spawn(door.open(listener, move |stream, guest, mut summons| {
        let (tls, tell) = (tls.clone().map(Demand::from), tell.clone());
        async move {
            match guest.come_in(stream, &mut summons, tls, LONG).await {
                Ok(entrance) => drop(tell.send((entrance, guest, summons))),
                Err(why) => guest.refuse(&why),
            }
        }
    }));
    Entry { address, metrics, came_in }
}

impl Entry {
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
async fn hung_up_on(stream: &mut TcpStream) -> bool {
    // A reset is an end, too.
    matches!(timeout(LONG, stream.read(&mut [0])).await, Ok(Ok(0) | Err(_)))
}

fn few(visitors: usize) -> Bounds {
    Bounds { visitors, patience: LONG, places: 8 }
}

const LONG: Duration = Duration::from_secs(30);

#[tokio::test]
async fn the_silent_make_room_and_who_speaks_comes_in() {
    let mut port = port(few(4), None).await;
    let mut silent = vec![];
    for _ in 0..20 {
        silent.push(port.dial().await);
    }
    let mut honest = port.dial().await;
    honest.write_all(b"!").await.unwrap();
    let (_entrance, guest, summons) = port.came_in.recv().await.unwrap();
    port.until_refused("crowded", 17).await;
    for gone in &mut silent[..17] {
        assert!(hung_up_on(gone).await);
    }
    guest.admit().unwrap();
    // A member stays, whoever comes.
    for _ in 0..20 {
        silent.push(port.dial().await);
    }
    port.until_refused("crowded", 36).await;
    assert!(timeout(Duration::ZERO, summons).await.is_err());
}

#[tokio::test]
async fn a_visitor_who_is_sent_away_cannot_become_a_member() {
    let mut port = port(few(1), None).await;
    let mut slow = port.dial().await;
    slow.write_all(b"!").await.unwrap();
    let (_entrance, guest, summons) = port.came_in.recv().await.unwrap();
    let _newcomer = port.dial().await;
    assert_eq!(timeout(LONG, summons).await.unwrap(), Refused::Crowded);
    assert_eq!(guest.admit(), Err(Refused::Crowded));
}

#[tokio::test]
async fn there_is_a_place_for_each_member_and_it_comes_back() {
    let mut port = port(Bounds { places: 1, ..few(8) }, None).await;
    let mut come_in = async || {
        let mut stream = port.dial().await;
        stream.write_all(b"!").await.unwrap();
        (port.came_in.recv().await.unwrap().1, stream)
    };
    let ((first, _), (second, _)) = (come_in().await, come_in().await);
    first.admit().unwrap();
    first.admit().unwrap();
    assert_eq!(second.admit(), Err(Refused::Full(1)));
    drop(first);
    come_in().await.0.admit().unwrap();
}

#[tokio::test]
async fn patience_ends_and_who_is_gone_at_once_is_forgotten() {
    let mut port = port(Bounds { patience: Duration::from_millis(50), ..few(8) }, None).await;
    drop(port.dial().await);
    port.until_refused("gone", 1).await;
    let mut silent = port.dial().await;
    assert!(hung_up_on(&mut silent).await);
    assert_eq!((port.refused("late"), port.refused("gone")), (1, 1));
    assert!(port.came_in.try_recv().is_err());
}

/// In a flood of handshakes that are begun and not finished, whoever belongs to the cluster comes in.
#[tokio::test]
async fn a_flood_of_handshakes_keeps_nobody_out_who_belongs_here() {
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
            // It may be hung up on already.
            let _ = stream.write_all(&hello).await;
            held.push_back(stream);
            if held.len() > 64 {
                held.pop_front();
            }
        }
    });
    port.until_refused("crowded", 16).await;
    let started = Instant::now();
    let came_in = loop {
        let stream = TcpStream::connect(address).await.unwrap();
        let name = ServerName::try_from("127.0.0.1").unwrap();
        let shaken = tokio_rustls::TlsConnector::from(client.clone()).connect(name, stream).await;
        if shaken.is_err() {
            assert!(started.elapsed() < LONG, "it never came in");
            continue;
        }
        if let Ok(Some(came_in)) = timeout(Duration::from_secs(1), port.came_in.recv()).await {
            break came_in;
        }
    };
    assert!(matches!(came_in.0, Entrance::Secured(..)));
    flood.abort();
}

/// Returns how a handshake begins.
fn client_hello(config: &Arc<ClientConfig>) -> Vec<u8> {
    let name = ServerName::try_from("127.0.0.1").unwrap();
    let mut hello = vec![];
    ClientConnection::new(config.clone(), name).unwrap().write_tls(&mut hello).unwrap();
    hello
}
