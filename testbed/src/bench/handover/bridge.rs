//! Open vSwitch with the user-space datapath as the switch.
//!
//! ```text
//!   this process -- PACKET_OUT(in_port 1, output TABLE) --> bridge: table miss --> PACKET_IN --> controllers
//! ```
//!
//! The load comes over the bridge's management socket, at which a client is just one more controller; packets
//! take the way of any that came in by the port. Needs root, and is not under the oracle.

use super::runner::DPID;
use crate::harness::open_vswitch::{self, OpenVswitch, append, vsctl};
use crate::harness::{Context, Failure};
use bytes::{Bytes, BytesMut};
use openflow::{Action, AsyncConfig, Message, PacketOut, PortNo};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::net::unix::WriteHalf;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, timeout};
use worlds::numbered::Numbered;

/// A bridge; dropping it deletes it.
#[derive(Debug)]
pub(super) struct Bridge {
    rate: Arc<AtomicU64>,
    _tasks: JoinSet<()>,
    _open_vswitch: OpenVswitch,
}

impl Bridge {
    /// Makes a bridge with one port, connected to `controllers`, and starts Open vSwitch where it does not run.
    ///
    /// In TLS with the certificates in `tls`, a switch's folder; they are Open vSwitch's until its next bridge.
    pub(super) async fn start(
        controllers: &[SocketAddr],
        tls: Option<&Path>,
    ) -> Result<Self, Failure> {
        let mut open_vswitch = OpenVswitch::start().await?;
        if let Some(folder) = tls {
            let files = ["key.pem", "cert.pem", "ca.pem"].map(|name| folder.join(name));
            let [key, certificate, authority] = files.each_ref().map(|file| file.to_string_lossy());
            vsctl(&["set-ssl", &key, &certificate, &authority]).await?;
        }
        let dpid = format!("other-config:datapath-id={DPID}");
        let port = ["--", "--may-exist", "add-port", NAME, PORT, "--", "set", "interface", PORT];
        let protocol = if tls.is_some() { "ssl" } else { "tcp" };
        let targets: Vec<String> =
            controllers.iter().map(|at| format!("{protocol}:{at}")).collect();
        let mut more = [&port[..], &["type=internal", "ofport_request=1"]].concat();
        more.extend(["--", "set-controller", NAME]);
        more.extend(targets.iter().map(String::as_str));
        // The fail mode is secure.
        open_vswitch.add_bridge(NAME, &["protocols=OpenFlow13,OpenFlow14", &dpid], &more).await?;
        let (rate, mut tasks) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
        tasks.spawn(load(connect().await?, rate.clone()));
        Ok(Self { rate, _tasks: tasks, _open_vswitch: open_vswitch })
    }

    pub(super) fn set_rate(&self, per_second: u64) {
        self.rate.store(per_second, Ordering::Relaxed);
    }

    /// Measures this many barriers, each sent when the one before is answered.
    pub(super) async fn round_trips(&self, count: u32) -> Result<Duration, Failure> {
        let measured = timeout(START_LIMIT, measure(connect().await?, count)).await;
        let measured = measured.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        measured.context("measure the bridge's round trips")
    }
}

/// Connects to the bridge, and asks for no asynchronous messages at all.
async fn connect() -> Result<UnixStream, Failure> {
    open_vswitch::connect(NAME, &[Message::SetAsync(AsyncConfig::default())]).await
}

/// Measures this many round trips on a connection of its own, after one that is not counted.
async fn measure(mut stream: UnixStream, count: u32) -> io::Result<Duration> {
    let mut inbox = BytesMut::new();
    round_trip(&mut stream, &mut inbox).await?;
    let start = Instant::now();
    for _ in 0..count {
        round_trip(&mut stream, &mut inbox).await?;
    }
    Ok(start.elapsed())
}

async fn round_trip(stream: &mut UnixStream, inbox: &mut BytesMut) -> io::Result<()> {
    let mut barrier = vec![];
    append(Message::BarrierRequest, &mut barrier);
    stream.write_all(&barrier).await?;
    while !open_vswitch::messages(inbox).any(|message| matches!(message, Message::BarrierReply)) {
        if stream.read_buf(inbox).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(())
}

/// Raises packet-ins until the bridge is gone.
async fn load(mut stream: UnixStream, rate: Arc<AtomicU64>) {
    let (mut from, to) = stream.split();
    let read = async {
        let mut ignored = [0; 4096];
        while from.read(&mut ignored).await? > 0 {}
        Err(io::ErrorKind::UnexpectedEof.into())
    };
    // Only an error ends it, and all errors mean the same: there is no bridge any more.
    let _: io::Result<((), ())> = tokio::try_join!(raise(to, &rate), read);
}

/// Raises packet-ins at the rate that is set, for ever.
async fn raise(mut to: WriteHalf<'_>, rate: &AtomicU64) -> io::Result<()> {
    let mut bytes = Vec::new();
    let mut clock = interval(Duration::from_millis(1));
    let (mut since, mut last, mut raised, mut number) = (Instant::now(), 0, 0, 0);
    loop {
        clock.tick().await;
        let per_second = rate.load(Ordering::Relaxed);
        if per_second != last {
            (since, last, raised) = (Instant::now(), per_second, 0);
        }
        let due = since.elapsed().as_micros() as u64 * per_second / 1_000_000;
        bytes.clear();
        for _ in raised..due {
            append(packet(number), &mut bytes);
            number += 1;
        }
        raised = due;
        to.write_all(&bytes).await?;
    }
}

fn packet(number: u64) -> Message {
    let data = Bytes::from(Numbered { source: 1, number }.encode());
    let to_table = vec![Action::output(PortNo::TABLE)];
    Message::PacketOut(PacketOut { in_port: PortNo(1), ..PacketOut::new(to_table, data) })
}

const NAME: &str = "batonbench";
const PORT: &str = "batonbench1";
const START_LIMIT: Duration = Duration::from_secs(10);
