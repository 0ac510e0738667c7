//! Generates the storm's connections in a separate thread.

use crate::harness::{Context, Failure};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

/// The kind, source and target of a storm.
#[derive(Clone, Debug)]
pub(super) struct Storm {
    pub(super) kind: Kind,
    pub(super) from: Ipv4Addr,
    pub(super) to: SocketAddr,
    /// The first message of a connection.
    pub(super) hello: Vec<u8>,
}

/// What its connections do.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    /// This many send half a hello and stay. A closed connection is reopened a second later.
    HalfOpen(usize),
    /// This many a second send a hello, wait briefly for a reply, and are reset.
    Connects(u32),
}

/// The connections of a storm.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Made {
    pub(super) made: u64,
    pub(super) unheard: u64,
}

/// A storm that goes on until it is stopped.
pub(super) struct Running {
    progress: Arc<Progress>,
    thread: JoinHandle<()>,
}

#[derive(Debug, Default)]
struct Progress {
    over: AtomicBool,
    made: AtomicU64,
    unheard: AtomicU64,
}

impl Storm {
    pub(super) fn start(self) -> Result<Running, Failure> {
        let progress = Arc::new(Progress::default());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.context("a runtime")?;
        let (storm, seen) = (Arc::new(self), progress.clone());
        let thread = std::thread::spawn(move || {
            runtime.block_on(async {
                match storm.kind {
                    Kind::HalfOpen(n) => storm.half_open(n, &seen).await,
                    Kind::Connects(rate) => storm.connects(rate, &seen).await,
                }
            });
        });
        Ok(Running { progress, thread })
    }

    async fn half_open(self: &Arc<Self>, n: usize, progress: &Arc<Progress>) {
        let mut pace = interval(TICK);
        for begun in 0..n {
            let (storm, progress) = (self.clone(), progress.clone());
            tokio::spawn(async move {
                loop {
                    if let Some(mut stream) = storm.dial(&progress).await {
                        let _ = stream.write_all(&storm.hello[..storm.hello.len() / 2]).await;
                        wait_for_end(&mut stream).await;
                    }
                    sleep(AGAIN).await;
                }
            });
            if begun.is_multiple_of(AT_ONCE) {
                pace.tick().await;
            }
        }
        while !progress.over.load(Ordering::Relaxed) {
            sleep(TICK).await;
        }
    }

    async fn connects(self: &Arc<Self>, rate: u32, progress: &Arc<Progress>) {
        let mut clock = interval(TICK);
        clock.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let started = tokio::time::Instant::now();
        let mut begun = 0;
        while !progress.over.load(Ordering::Relaxed) {
            clock.tick().await;
            let due = (started.elapsed().as_secs_f64() * f64::from(rate)) as u64;
            // What a busy machine could not begin in time is not made up for at once.
            let now = (due - begun).min(u64::from(rate / 20).max(1));
            begun = due;
            for _ in 0..now {
                let (storm, progress) = (self.clone(), progress.clone());
                tokio::spawn(async move {
                    let Some(mut stream) = storm.dial(&progress).await else { return };
                    let _ = stream.write_all(&storm.hello).await;
                    let _ = timeout(REPLY_WAIT, stream.read(&mut [0; 64])).await;
                });
            }
        }
    }

    /// Connects, and counts what comes of it; the connection is reset when it is dropped, so that no port is kept waiting.
    async fn dial(&self, progress: &Progress) -> Option<TcpStream> {
        let dialled = async {
            let socket = TcpSocket::new_v4()?;
            socket.bind(SocketAddr::from((self.from, 0)))?;
            socket.set_zero_linger()?;
            socket.connect(self.to).await
        };
        let stream = timeout(DIAL_LIMIT, dialled).await.ok().and_then(Result::ok);
        let counter = if stream.is_some() { &progress.made } else { &progress.unheard };
        counter.fetch_add(1, Ordering::Relaxed);
        stream
    }
}

impl Running {
    pub(super) fn stop(self) -> Made {
        self.progress.over.store(true, Ordering::Relaxed);
        // It has nothing to return, and a panic of it is on the terminal.
        let _ = self.thread.join();
        Made {
            made: self.progress.made.load(Ordering::Relaxed),
            unheard: self.progress.unheard.load(Ordering::Relaxed),
        }
    }
}

async fn wait_for_end(stream: &mut TcpStream) {
    while let Ok(1..) = stream.read(&mut [0; 64]).await {}
}

const TICK: Duration = Duration::from_millis(5);
/// Connections that are begun at once.
const AT_ONCE: usize = 64;
const AGAIN: Duration = Duration::from_secs(1);
const REPLY_WAIT: Duration = Duration::from_millis(100);
const DIAL_LIMIT: Duration = Duration::from_secs(1);
