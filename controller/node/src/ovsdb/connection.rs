//! The task of one OVSDB connection.

use super::pool::Pool;
use baton_pki::tls::Identity;
use baton_proto::admin::{Bridge, Remedy};
use baton_transport::listener::{Connection, Eviction, Refused, Transport};
use baton_transport::memory::Reservation;
use ovsdb::{Client, Cluster, Event, Finding, Plan};
use prost::Message;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep_until, timeout};

/// Serves one connection until it ends. `memory` has a permit for each byte that connections may still take.
pub(super) async fn run(
    mut transport: Transport,
    connection: Connection,
    mut eviction: Eviction,
    pool: Arc<Pool>,
    memory: Arc<Semaphore>,
) {
    let mut task = Task {
        connection,
        holder: None,
        pool,
        client: Client::start(),
        is_up: false,
        changes: String::new(),
        refusal: None,
        review_at: Instant::now(),
        pause: MIN_PAUSE,
        report_bytes: 0,
    };
    let serving = async {
        transport.reregister()?;
        match transport {
            Transport::Plain(stream) => task.serve(stream, &memory).await,
            Transport::Secured(stream, holder) => {
                task.holder = Some(holder);
                task.serve(stream, &memory).await
            }
        }
    };
    match eviction.or(serving).await {
        Err(why) | Ok(Err(End::Refused(why))) => task.connection.refuse(&why),
        Ok(Err(end)) if task.is_up => {
            tracing::info!(peer = %task.connection.address(), reason = %end, "OVSDB connection ended");
        }
        Ok(Err(End::Closed)) => task.connection.refuse(&Refused::Gone),
        Ok(Err(end)) => task.connection.refuse(&Refused::Greeting(format!("OVSDB: {end}"))),
    }
}

struct Task {
    connection: Connection,
    /// The identity in the switch's certificate.
    holder: Option<Identity>,
    pool: Arc<Pool>,
    client: Client,
    /// Whether the database has arrived.
    is_up: bool,
    /// What the open transaction changes.
    changes: String,
    /// Why the switch refuses the changes that are due.
    refusal: Option<String>,
    review_at: Instant,
    /// Time between reviews. It doubles while nothing changes: a bridge's sessions follow soon after its rows.
    pause: Duration,
    report_bytes: usize,
}

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
enum End {
    #[error("the switch closed the connection")]
    Closed,
    #[error("the connection broke: {0}")]
    Broken(#[from] io::Error),
    #[error("the switch has not responded for {} s", SILENCE_TIMEOUT.as_secs())]
    Silent,
    #[error("the node's memory for OVSDB is used up")]
    NoMemory,
    #[error(transparent)]
    Protocol(#[from] ovsdb::Error),
    #[error(transparent)]
    Refused(#[from] Refused),
}

impl Task {
    async fn serve(
        &mut self,
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        memory: &Semaphore,
    ) -> Result<Infallible, End> {
        let (mut pool_changed, mut received_at) = (self.pool.changed.subscribe(), Instant::now());
        let (mut buffer, mut reserved) = (vec![0; READ_BYTES], None::<SemaphorePermit<'_>>);
        let mut parsing = Reservation::default();
        loop {
            match self.client.parsing_bytes() {
                0 => parsing = Reservation::default(),
                bytes => parsing.grow_to(self.client.bytes() + bytes).map_err(|_| End::NoMemory)?,
            }
            drop(reserved);
            let bytes = u32::try_from(self.client.bytes() + self.report_bytes).unwrap_or(u32::MAX);
            reserved = Some(memory.try_acquire_many(bytes).map_err(|_| End::NoMemory)?);
            let send = async {
                stream.write_all(&self.client.take_output()).await?;
                stream.flush().await
            };
            timeout(SILENCE_TIMEOUT, send).await.map_err(|_| End::Silent)??;
            tokio::select! {
                read = stream.read(&mut buffer) => {
                    received_at = Instant::now();
                    self.receive(&buffer[..read?])?;
                }
                Ok(()) = pool_changed.changed() => self.review_soon(),
                () = sleep_until(self.review_at) => {
                    match received_at.elapsed() {
                        silence if silence > SILENCE_TIMEOUT => return Err(End::Silent),
                        silence if silence > PROBE_AFTER => self.client.probe(),
                        _ => {}
                    }
                    self.review().await;
                    self.pause = (self.pause * 2).min(MAX_PAUSE);
                    self.review_at = Instant::now() + self.pause;
                }
            }
        }
    }

    fn receive(&mut self, bytes: &[u8]) -> Result<(), End> {
        if bytes.is_empty() {
            return Err(End::Closed);
        }
        let peer = self.connection.address();
        for event in self.client.handle(bytes)? {
            let changes = &self.changes;
            match event {
                Event::Changed => {
                    self.connection.admit()?;
                    if !std::mem::replace(&mut self.is_up, true) {
                        tracing::info!(%peer, "OVSDB connection opened");
                    }
                    self.review_soon();
                }
                Event::Committed => {
                    tracing::info!(%peer, changes, "changed the switch's database");
                }
                Event::Outdated => {
                    tracing::debug!(%peer, changes, "another writer was first");
                }
                Event::Refused(why) => {
                    if self.refusal.is_none() {
                        tracing::warn!(%peer, changes, why, "the switch refuses a change of its database; nothing has changed");
                    }
                    self.refusal = Some(why);
                }
            }
        }
        Ok(())
    }

    fn review_soon(&mut self) {
        self.pause = MIN_PAUSE;
        self.review_at = self.review_at.min(Instant::now() + MIN_PAUSE);
    }

    /// Compares the database with the cluster, reports the findings, and starts the transaction that is due.
    async fn review(&mut self) {
        let cluster = self.cluster();
        let is_due = self.plan(&cluster).is_some();
        self.refusal.take_if(|_| !is_due);
        self.report(&cluster);
        // The database is not updated during the wait, so the cluster is then the newer of the two.
        if is_due
            && !self.client.is_transacting()
            && self.pool.catch_up().await
            && let Some(plan) = self.plan(&self.cluster())
        {
            self.changes = plan.changes().join(", ");
            self.client.transact(&plan);
        }
    }

    fn cluster(&self) -> Cluster {
        self.pool.cluster(self.client.database(), self.holder.as_ref())
    }

    fn plan(&self, cluster: &Cluster) -> Option<Plan> {
        Plan::next(self.pool.node.log.id, self.client.database(), cluster, self.pool.settings)
    }

    fn report(&mut self, cluster: &Cluster) {
        let (database, peer) = (self.client.database(), self.connection.address());
        let refusal = self.refusal.as_ref().map(|why| Finding {
            what: format!("does not follow the nodes, because its database refuses changes: {why}"),
            next: "let the managers of its ovsdb-server write".to_owned(),
        });
        let describe = |bridge: &ovsdb::Bridge| {
            let dpid = bridge.dpid.filter(|dpid| cluster.switches.contains_key(dpid))?;
            let findings =
                ovsdb::check(database, bridge, cluster).into_iter().chain(refusal.clone());
            Some(Bridge {
                dpid: dpid.to_string(),
                name: bridge.name.clone(),
                host: peer.ip().to_string(),
                findings: findings.map(|Finding { what, next }| Remedy { what, next }).collect(),
            })
        };
        let bridges = Vec::from_iter(database.bridges().filter_map(describe));
        self.report_bytes =
            bridges.iter().map(|bridge| size_of::<Bridge>() + bridge.encoded_len()).sum();
        self.pool.node.registry.databases.bridges.lock().insert(peer, bridges);
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.pool.node.registry.databases.bridges.lock().remove(&self.connection.address());
    }
}

const READ_BYTES: usize = 4 << 10;
const MIN_PAUSE: Duration = Duration::from_millis(25);
const MAX_PAUSE: Duration = Duration::from_secs(5);
const PROBE_AFTER: Duration = Duration::from_secs(10);
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
