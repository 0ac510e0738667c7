//! The connections of a lab's switches to its nodes, and their clock.

use super::fabric::Fabric;
use bytes::BytesMut;
use openflow::framing::next_frame;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use vswitch::ConnectionId;

/// Switches that run; dropping it ends them.
#[derive(Debug)]
pub(super) struct Running {
    shared: Arc<Shared>,
    _tasks: JoinSet<()>,
}

#[derive(Debug)]
struct Shared {
    fabric: Mutex<Fabric>,
    started: Instant,
}

impl Running {
    /// Connects each switch to its `controllers`, and sends `rate` ARP requests per second, or a tenth of that
    /// between two bursts.
    pub(super) fn start(
        fabric: Fabric,
        controllers: &[Vec<SocketAddr>],
        rate: u32,
        burst: Option<Duration>,
    ) -> Self {
        let fabric = Mutex::new(fabric);
        let shared = Arc::new(Shared { fabric, started: Instant::now() });
        let mut tasks = JoinSet::new();
        for (switch, controllers) in controllers.iter().enumerate() {
            for (number, &controller) in (1..).zip(controllers) {
                tasks.spawn(run_connection(
                    switch,
                    ConnectionId(number),
                    controller,
                    Arc::clone(&shared),
                ));
            }
        }
        tasks.spawn(tick(Arc::clone(&shared)));
        tasks.spawn(send_arp(Arc::clone(&shared), rate, burst));
        Self { shared, _tasks: tasks }
    }

    pub(super) fn fabric(&self) -> MutexGuard<'_, Fabric> {
        self.shared.fabric()
    }
}

impl Shared {
    fn fabric(&self) -> MutexGuard<'_, Fabric> {
        self.fabric.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }
}

/// Keeps one connection of a switch up.
async fn run_connection(
    switch: usize,
    id: ConnectionId,
    controller: SocketAddr,
    shared: Arc<Shared>,
) {
    loop {
        if let Ok(stream) = TcpStream::connect(controller).await {
            // Messages are small; without this some would wait for the next.
            let _ = stream.set_nodelay(true);
            let (from, to) = stream.into_split();
            let (sender, waiting) = unbounded_channel();
            shared.fabric().connect(switch, id, sender);
            // How a connection ends makes no difference: it is made again.
            let _ = tokio::select! {
                ended = read(switch, id, from, &shared) => ended,
                ended = write(to, waiting) => ended,
            };
            shared.fabric().disconnect(switch, id);
        }
        sleep(PAUSE).await;
    }
}

async fn read(
    switch: usize,
    id: ConnectionId,
    mut from: OwnedReadHalf,
    shared: &Shared,
) -> io::Result<()> {
    let mut buffer = BytesMut::with_capacity(CHUNK);
    while from.read_buf(&mut buffer).await? > 0 {
        while let Some(message) = next_frame(&mut buffer).map_err(io::Error::other)? {
            shared.fabric().handle(switch, id, &message, shared.now());
        }
        buffer.reserve(CHUNK);
    }
    Ok(())
}

async fn write(mut to: OwnedWriteHalf, mut waiting: UnboundedReceiver<Vec<u8>>) -> io::Result<()> {
    while let Some(bytes) = waiting.recv().await {
        to.write_all(&bytes).await?;
    }
    Ok(())
}

async fn tick(shared: Arc<Shared>) {
    let mut clock = interval(TICK);
    loop {
        clock.tick().await;
        shared.fabric().tick(shared.now());
    }
}

async fn send_arp(shared: Arc<Shared>, rate: u32, burst: Option<Duration>) {
    let mut clock = interval(Duration::from_secs(1) / rate);
    clock.set_missed_tick_behavior(MissedTickBehavior::Skip);
    for turn in (0..10).cycle() {
        clock.tick().await;
        let period = burst.and_then(|burst| shared.now().as_nanos().checked_div(burst.as_nanos()));
        if turn == 0 || period.is_none_or(|period| period.is_multiple_of(2)) {
            shared.fabric().send_arp(shared.now());
        }
    }
}

const CHUNK: usize = 16 << 10;
/// Time between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(200);
const TICK: Duration = Duration::from_millis(250);
