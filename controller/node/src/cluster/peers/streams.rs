//! Carries the messages of a [link](migration::link) over one gRPC stream for each direction.

use super::{FEW_PEERS, Peers};
use crate::cluster::hosts::{encode, split};
use crate::cluster::releases::Release;
use baton_proto::connector;
use baton_proto::peer::peer_client::PeerClient;
use baton_proto::peer::{Ack, Busy, Envelope};
use baton_registry::Command;
use baton_sessions::keys::ANNOUNCE_INTERVAL;
use baton_transport::grpc::Caller;
use migration::link::{Arrival, Inbox, Lost, Outbox};
use migration::{Migration, NodeId};
use network::HostRecord;
use parking_lot::Mutex;
use seat::{Body, HandOver};
use state::Ownership;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::{Channel, Endpoint};
use tonic::{Status, Streaming};

/// The way to one node.
#[derive(Default)]
pub(super) struct Link {
    outbox: Mutex<Outbox<Outgoing>>,
    has_news: Notify,
    was_lost: Notify,
    /// Takes the reports that an owner seems cut off from its switch, while the stream is blocked. If the owner's link loses large
    /// packets, one large message blocks the stream, and these small ones still pass on a connection of their own.
    bypass: Mutex<Option<mpsc::Sender<Envelope>>>,
}

#[derive(Clone)]
pub(super) enum Outgoing {
    HandOver(Arc<HandOver>),
    Hosts(Arc<[Arc<HostRecord>]>),
    Busy(Busy),
    /// It only asks for an acknowledgement.
    Probe,
    /// Messages were dropped during a move.
    Loss,
}

/// What has come from one process of a node, on all of its streams.
pub(super) type Received = (u64, Arc<Mutex<Inbox>>);
type Failure = Box<dyn std::error::Error + Send + Sync>;

/// The header in which the receiver of a stream names its process.
pub(super) const PROCESS: &str = "baton-process";
/// The wait for an acknowledgement after which a near node is lost.
const PATIENCE: Duration = Duration::from_millis(3_500);
/// One acknowledgement covers the messages of this time, so it does not compete with those of a move.
const ACK_DELAY: Duration = Duration::from_millis(25);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between pings on an idle stream, for each [`FEW_PEERS`] other nodes; and the time for the answer.
const KEEP_ALIVE: Duration = Duration::from_secs(2);
const RETRY_AFTER: Duration = Duration::from_millis(200);
const LARGE_PAYLOAD: usize = 16 << 10;
const MAX_SENDERS: usize = 1_024;

impl Peers {
    /// Sends `message` to node `to`, after all that was sent to it before.
    pub(super) fn push(&self, to: NodeId, message: Outgoing) {
        let link = self.link(to);
        if let Outgoing::HandOver(report) = &message
            && matches!(report.body, Body::Unconfirmed)
            && link.outbox.lock().is_blocked()
            && let Some(bypass) = &*link.bypass.lock()
        {
            // The standby repeats its report, and the owner ignores a copy.
            drop(bypass.try_send(Envelope { payload: report.encode(), ..Envelope::default() }));
        }
        let pushed = link.outbox.lock().push(message);
        link.has_news.notify_one();
        if let Err(lost) = pushed {
            self.give_up(to, &link, &lost);
        }
    }

    /// Gives up the nodes that acknowledge nothing. It must be called once in each `interval`.
    pub(crate) fn tick(&self, interval: Duration) {
        let patience = PATIENCE + 2 * self.consensus.worst_delays().commit();
        let (links, sources) = (self.links.lock().clone(), self.sources());
        for (node, link) in links {
            let ticked = link.outbox.lock().tick(patience.div_duration_f32(interval) as u32);
            if let Err(lost) = ticked {
                self.give_up(node, &link, &lost);
            }
            // A winner may have nothing to say while it waits, and a lost node must see the gap.
            let outbox = link.outbox.lock();
            if outbox.is_empty() && (outbox.is_lost() || sources.contains(&node)) {
                drop(outbox);
                self.push(node, Outgoing::Probe);
            }
        }
    }

    pub(super) fn link(&self, to: NodeId) -> Arc<Link> {
        let mut links = self.links.lock();
        let link = links.entry(to).or_insert_with(|| {
            let link = Arc::default();
            if let Some(peers) = self.itself.upgrade() {
                let task = outbound(peers, to, Arc::clone(&link));
                self.runtime
                    .spawn(self.consensus.tasks().named(&format!("messages to node {to}"), task));
            }
            link
        });
        Arc::clone(link)
    }

    fn give_up(&self, to: NodeId, link: &Link, Lost(messages): &Lost<Outgoing>) {
        let dropped =
            messages.iter().filter(|it| !matches!(it, Outgoing::Probe | Outgoing::Loss)).count();
        if dropped > 0 {
            tracing::warn!(%to, dropped, "hand-over messages dropped: the node cannot be reached");
            (0..dropped).for_each(|_| self.metrics.peer_dropped());
        }
        link.was_lost.notify_waiters();
        if self.note_loss(to) {
            self.push(to, Outgoing::Loss);
        }
    }

    /// Returns the source of each running move that this node may win.
    fn sources(&self) -> Vec<NodeId> {
        self.consensus.read(|state| {
            let running = state.migrations().values().filter(|it| !it.state.is_final());
            running.filter(|it| may_win(it, self.me)).map(|it| it.source).collect()
        })
    }

    /// Tells the sessions whose switches are moving between this node and `node`, and returns whether there are any.
    fn note_loss(&self, node: NodeId) -> bool {
        let moving: Vec<_> = self.consensus.read(|state| {
            let running = state.migrations().values().filter(|it| !it.state.is_final());
            let shared = running.filter(|it| {
                (it.source == node && may_win(it, self.me))
                    || (it.source == self.me && may_win(it, node))
            });
            shared.map(|it| it.dpid).collect()
        });
        for &dpid in &moving {
            drop(self.registry.post(dpid, Command::PeerLost(node)));
        }
        !moving.is_empty()
    }

    fn inbox_of(&self, node: NodeId, process: u64) -> Arc<Mutex<Inbox>> {
        let mut all = self.received.lock();
        let known = all.remove(&node).filter(|(known, _)| *known == process);
        let (_, inbox) = known.unwrap_or_default();
        // The lowest numbers are those of former members.
        if all.len() == MAX_SENDERS {
            all.pop_first();
        }
        all.insert(node, (process, Arc::clone(&inbox)));
        inbox
    }
}

fn may_win(migration: &Migration, node: NodeId) -> bool {
    migration.candidates.contains(&node) || migration.winner == Some(node)
}

/// Reads the stream of another node, and acknowledges its messages.
pub(super) async fn inbound(
    peers: Arc<Peers>,
    caller: Option<Caller>,
    mut envelopes: Streaming<Envelope>,
    acks: mpsc::Sender<Result<Ack, Status>>,
) {
    let stream = peers.releases.stream();
    let (mut from, mut inbox, mut ack_at) = (NodeId(0), Arc::<Mutex<Inbox>>::default(), None);
    loop {
        let envelope = tokio::select! {
            biased;
            () = sleep_until(ack_at.unwrap_or_else(Instant::now)), if ack_at.is_some() => {
                let is_lost = peers.links.lock().get(&from).is_some_and(|it| it.outbox.lock().is_lost());
                let sent = acks.try_send(Ok(Ack { number: inbox.lock().last(), is_lost }));
                ack_at = sent.is_err().then(|| Instant::now() + ACK_DELAY);
                continue;
            }
            envelope = envelopes.next() => envelope,
        };
        let Some(Ok(envelope)) = envelope else { return };
        if envelope.number > 0 {
            ack_at.get_or_insert_with(|| Instant::now() + ACK_DELAY);
            let arrival = inbox.lock().receive(envelope.number);
            match arrival {
                Arrival::Repeat => continue,
                Arrival::Next if !envelope.follows_loss => {}
                Arrival::Next | Arrival::AfterLoss => {
                    mark!(new_process_learns_of_loss, arrival == Arrival::Next);
                    peers.note_loss(from);
                }
            }
        }
        if let Some(node) = peers.receive(caller.as_ref(), &stream, &envelope) {
            (from, inbox) = (node, peers.inbox_of(node, envelope.process));
        }
        yield_after(&envelope.payload).await;
    }
}

/// Keeps a stream to one node open and feeds it.
async fn outbound(peers: Arc<Peers>, to: NodeId, link: Arc<Link>) {
    let mut process = None;
    // A node that was removed never comes back.
    while !peers.consensus.read(|state| state.retired().contains_key(&to)) {
        let address = peers
            .consensus
            .read(|state| state.nodes().get(&to).map(|node| node.addresses.peer.clone()));
        let member =
            || peers.consensus.status().members.get(&to).map(|member| member.address.clone());
        let began = Instant::now();
        if let Some(address) = address.or_else(member) {
            match stream_to(&peers, to, &address, &link, &mut process).await {
                Ok(()) => {
                    tracing::debug!(%to, "stream to a node ended");
                    // A move may wait for the next stream, so that does not wait for this check.
                    let check = check_port(Arc::clone(&peers), to, address);
                    peers.runtime.spawn(peers.consensus.tasks().named("check of a port", check));
                }
                Err(error) => {
                    let why = connector::why(&*error);
                    tracing::debug!(%to, %why, "no stream to a node");
                }
            }
        }
        sleep(RETRY_AFTER.saturating_sub(began.elapsed())).await;
    }
    peers.links.lock().remove(&to);
}

async fn check_port(peers: Arc<Peers>, node: NodeId, address: String) {
    let boot = |state: &Ownership| Some(state.nodes().get(&node).filter(|it| it.is_up())?.boot);
    if let Some(boot) = peers.consensus.read(boot) {
        peers.evidence.check(node, boot, &address, || peers.releases.of(node).is_some()).await;
    }
}

/// Fails if no stream opens, and otherwise returns at its end. `process` has received the last stream.
async fn stream_to(
    peers: &Peers,
    to: NodeId,
    address: &str,
    link: &Link,
    process: &mut Option<AsciiMetadataValue>,
) -> Result<(), Failure> {
    let slowness = peers.links.lock().len().div_ceil(FEW_PEERS).max(1) as u32;
    let endpoint = Endpoint::from_shared(format!("http://{address}"))?
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEP_ALIVE * slowness)
        .keep_alive_timeout(KEEP_ALIVE)
        .keep_alive_while_idle(true);
    let security = peers.security.clone();
    let tls = move || security.dial(Some(to));
    let channel = connector::connect(&endpoint, tls.clone()).await?;
    let (sender, receiver) = mpsc::channel(64);
    let mut acks = PeerClient::new(channel).hand_over(ReceiverStream::new(receiver)).await?;
    if std::mem::replace(process, acks.metadata().get(PROCESS).cloned()) != *process {
        link.outbox.lock().forget_sent();
    }
    link.outbox.lock().rewind();
    // A new process can tell a gap only after its first message.
    peers.push(to, Outgoing::Probe);
    for part in split(peers.own_hosts()) {
        peers.push(to, Outgoing::Hosts(part.into()));
    }

    let read_acks = async {
        while let Some(Ok(ack)) = acks.get_mut().next().await {
            link.outbox.lock().acknowledge(ack.number);
            if ack.is_lost {
                peers.note_loss(to);
            }
        }
    };
    tokio::select! {
        _ = feed(peers, link, sender) => {}
        () = read_acks => {}
        () = bypass(link, || connector::connect_lazy(&endpoint, tls)) => {}
        () = link.was_lost.notified() => {}
    }
    Ok(())
}

/// Opens the link's bypass when it is first needed, and keeps it open. It never returns.
async fn bypass(link: &Link, connect: impl FnOnce() -> Channel) {
    let (sender, mut reports) = mpsc::channel(64);
    *link.bypass.lock() = Some(sender);
    let first = reports.recv().await;
    let reports = tokio_stream::iter(first).chain(ReceiverStream::new(reports));
    let _stream = PeerClient::new(connect()).hand_over(reports).await;
    std::future::pending().await
}

async fn feed(peers: &Peers, link: &Link, sender: mpsc::Sender<Envelope>) -> Result<(), Failure> {
    let mut key_due = tokio::time::interval(ANNOUNCE_INTERVAL);
    key_due.reset();
    let key = || Envelope {
        discovery_key: Some(peers.discovery.announcement()),
        release: Some(Release::own().into()),
        process: peers.process,
        ..Envelope::default()
    };
    // It names the sender, and a hand-over may depend on a discovered link.
    sender.send(key()).await?;
    loop {
        let (number, message) = tokio::select! {
            biased;
            _ = key_due.tick() => {
                sender.send(key()).await?;
                continue;
            }
            next = link.next() => next,
        };

        let mut envelope = Envelope { number, ..Envelope::default() };
        match message {
            Outgoing::HandOver(message) => envelope.payload = message.encode(),
            Outgoing::Hosts(records) => {
                envelope.hosts = records.iter().map(|it| encode(it)).collect()
            }
            Outgoing::Busy(busy) => envelope.busy = Some(busy),

            Outgoing::Probe => {}
            Outgoing::Loss => envelope.follows_loss = true,
        }
        yield_after(&envelope.payload).await;
        sender.send(envelope).await?;
    }
}

impl Link {
    async fn next(&self) -> (u64, Outgoing) {
        loop {
            if let Some((number, message)) = self.outbox.lock().send() {
                return (number, message.clone());
            }
            self.has_news.notified().await;
        }
    }
}

/// Lets heartbeats pass between the many large messages of a state or a backlog. They share the log's thread.
async fn yield_after(payload: &[u8]) {
    if payload.len() >= LARGE_PAYLOAD {
        tokio::task::yield_now().await;
    }
}
