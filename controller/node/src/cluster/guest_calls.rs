//! The REST calls of the deciding guest. Those that change something are kept in the log, and repeated to every other guest.

use super::log::Log;
use crate::registry::Registry;
use baton_app::limits::{MAX_CLUSTER_STATE, MAX_CLUSTER_VALUE};
use baton_common::log_target;
use baton_proto::peer::{GuestCall, GuestResponse, HttpHeader};
use migration::ownership::{AppWrite, Decider, Op, Ownership};
use std::net::SocketAddr;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

/// The calls to this node's guest.
pub(crate) struct GuestCalls {
    log: Log,
    registry: Arc<Registry>,
    address: Option<SocketAddr>,
    /// The number of the last kept call that the guest has had.
    last: AtomicU64,
    /// That of the last call that it has had first. It is ahead of `last` if the guest was replaced during the call.
    own: AtomicU64,
    /// Held during a call that changes something. It has the uptime at which the guest's youngest known connection began.
    turn: Mutex<Duration>,
}

const PREFIX: &str = "call/";
/// Ryu's `ofctl_rest` takes a filter for these by `POST`.
const QUERIES: [&str; 3] = ["/stats/flow/", "/stats/flowdesc/", "/stats/aggregateflow/"];
/// Bytes of all kept calls. The rest of the applications' state stays free, so that another guest can be named.
const MAX_KEPT: usize = MAX_CLUSTER_STATE / 4 * 3;
const MAX_RESPONSE: usize = 64 << 20;
const CALL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long repeated calls wait for the switches that they may concern.
const PATIENCE: Duration = Duration::from_secs(10);
const ROUND_INTERVAL: Duration = Duration::from_millis(100);

impl GuestCalls {
    pub(crate) fn new(log: Log, registry: Arc<Registry>, address: Option<SocketAddr>) -> Self {
        Self {
            log,
            registry,
            address,
            last: AtomicU64::new(0),
            own: AtomicU64::new(0),
            turn: Mutex::default(),
        }
    }

    /// Returns whether the guest lacks a kept call.
    pub(crate) fn is_behind(&self) -> bool {
        self.next_kept().is_some()
    }

    /// Repeats the kept calls, until the log ends.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut feed = self.log.feed.clone();
        while !matches!(timeout(ROUND_INTERVAL, feed.next()).await, Ok(None)) {
            self.catch_up(&mut *self.turn.lock().await).await;
            let is_repeating = &self.registry.shared_guest.is_repeating;
            if is_repeating.load(Ordering::Relaxed) {
                // The guest's writes may come after its response.
                sleep(ROUND_INTERVAL).await;
                is_repeating.store(self.is_behind(), Ordering::Relaxed);
            }
        }
    }

    /// Passes a call to the guest. The code `FailedPrecondition` means that the guest has not got it, and that another may soon decide.
    pub(crate) async fn call(self: Arc<Self>, call: GuestCall) -> Result<GuestResponse, Status> {
        let mut turn = self.turn.lock().await;
        let is_current = self.log.consensus.read_linearizable().await.is_ok();
        if !(is_current && self.decides() && self.catch_up(&mut turn).await) {
            return Err(Status::failed_precondition("no guest decides at the moment"));
        }
        if ["GET", "HEAD", "OPTIONS"].contains(&&*call.method)
            || call.method == "POST" && QUERIES.iter().any(|it| call.target.starts_with(it))
        {
            drop(turn);
            return self.send(call).await;
        }
        self.log.consensus.read(|state| record(state, &call))?;
        let response = self.send(call.clone()).await?;
        if response.status < 400 {
            let unsure = || {
                Status::unavailable(
                    "the guest has carried the call out, but the cluster has changed meanwhile",
                )
            };
            let (number, write) =
                self.log.consensus.read(|state| record(state, &call)).map_err(|_| unsure())?;
            self.own.store(number, Ordering::Relaxed);
            let kept = self
                .log
                .propose(Op::SetApp { write, reason: "a REST call of the guest".to_owned() })
                .await;
            if !kept.is_ok_and(|reply| reply.result.is_ok()) || !self.decides() {
                return Err(unsure());
            }
        }
        Ok(response)
    }

    /// Repeats the calls that the guest lacks; returns whether it is connected, and has had them all.
    async fn catch_up(&self, youngest: &mut Duration) -> bool {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let connections = self.registry.guest_connections();
            let (Some(first), Some(last)) = (connections.iter().min(), connections.iter().max())
            else {
                return false;
            };
            // A guest that has lost all of its switches has restarted, or has forgotten them as Ryu's programs do. If it decides,
            // only a restart is a reason to write its whole history to the switches again.
            if *first > std::mem::replace(youngest, *last.max(youngest))
                && (self.registry.shared_guest.has_hung_up.swap(false, Ordering::Relaxed)
                    || !self.decides())
            {
                self.own.store(0, Ordering::Relaxed);
                self.last.store(0, Ordering::Relaxed);
            }
            let Some((number, call)) = self.next_kept() else { return true };
            let (is_new, is_late) =
                (self.last.load(Ordering::Relaxed) == 0, Instant::now() >= deadline);
            let lacks_switches = self.log.consensus.read(|state| {
                let mut awaited = state.switches().iter().filter(|(_, it)| {
                    !it.connected.is_empty()
                        || is_new && state.decider().is_none_or(|it| it.node == self.log.id)
                });
                awaited.any(|(dpid, _)| !state.can_serve(self.log.id, *dpid))
            });
            if number == self.own.load(Ordering::Relaxed)
                || (is_late || !lacks_switches) && self.repeat(number, call, is_late).await
            {
                self.last.store(number, Ordering::Relaxed);
            } else {
                sleep(ROUND_INTERVAL).await;
            }
        }
    }

    /// Returns whether the call is over.
    async fn repeat(&self, number: u64, call: GuestCall, is_last_try: bool) -> bool {
        self.registry.shared_guest.is_repeating.store(true, Ordering::Relaxed);
        let why = match self.send(call).await {
            Ok(response) if response.status < 400 => return true,
            Ok(response) => format!("status {}", response.status),
            Err(error) if error.code() == tonic::Code::FailedPrecondition && !is_last_try => {
                return false;
            }
            Err(error) => error.message().to_owned(),
        };
        tracing::warn!(target: log_target::HOSTING, call = key(number), why, "the guest has not taken a REST call that the deciding guest took");
        true
    }

    async fn send(&self, call: GuestCall) -> Result<GuestResponse, Status> {
        let node = self.log.id;
        let address = self
            .address
            .ok_or_else(|| {
                Status::failed_precondition(format!("node {node} has no guest.rest_address"))
            })?
            .to_string();
        let sent =
            timeout(CALL_TIMEOUT, baton_proto::http::call_guest(&address, call, MAX_RESPONSE))
                .await;
        sent.unwrap_or_else(|late| Err(late.into())).map_err(|error| {
            let text = format!("the guest of node {node} does not answer at {address}: {error}");
            match error.kind() {
                std::io::ErrorKind::ConnectionRefused => Status::failed_precondition(text),
                _ => Status::unavailable(text),
            }
        })
    }

    fn decides(&self) -> bool {
        self.log.consensus.read(Ownership::decider).is_some_and(|it| it.node == self.log.id)
    }

    fn next_kept(&self) -> Option<(u64, GuestCall)> {
        let after = (Excluded(key(self.last.load(Ordering::Relaxed))), Unbounded);
        self.log.consensus.read(|state| {
            state.apps().get(Decider::APP)?.range(after).find_map(|(key, item)| {
                let [method, target, kind, body]: [String; 4] =
                    serde_json::from_str(&item.value).ok()?;
                let header = HttpHeader { name: "content-type".to_owned(), value: kind.into() };
                let headers = Vec::from_iter((!header.value.is_empty()).then_some(header));
                Some((number_of(key)?, GuestCall { method, target, headers, body: body.into() }))
            })
        })
    }
}

/// Returns the number of a call, and the write that keeps it. Its other headers may hold secrets, which stay out of the log.
fn record(state: &Ownership, call: &GuestCall) -> Result<(u64, AppWrite), Status> {
    let kind = call
        .headers
        .iter()
        .find(|it| it.name == "content-type")
        .map(|it| String::from_utf8_lossy(&it.value));
    let body = str::from_utf8(&call.body)
        .map_err(|_| Status::invalid_argument("a body that changes something must be UTF-8"))?;
    let value =
        serde_json::json!([call.method, call.target, kind.unwrap_or_default(), body]).to_string();
    if value.len() > MAX_CLUSTER_VALUE {
        return Err(Status::invalid_argument(format!(
            "a call that changes something may have {MAX_CLUSTER_VALUE} bytes"
        )));
    }
    let kept = state.apps().get(Decider::APP).into_iter().flat_map(|map| map.iter());
    if kept.map(|(key, item)| Decider::APP.len() + key.len() + item.value.len()).sum::<usize>()
        > MAX_KEPT
    {
        let app = Decider::APP;
        return Err(Status::resource_exhausted(format!(
            "the kept calls have {MAX_KEPT} bytes; delete needless ones: baton app state {app}, baton app unset {app} KEY"
        )));
    }
    // It is above the numbers of deleted calls too.
    let number = state.apps_revision() + 1;
    Ok((
        number,
        AppWrite {
            app: Decider::APP.to_owned(),
            key: key(number),
            value: Some(value),
            expects: Some(0),
        },
    ))
}

fn key(number: u64) -> String {
    format!("{PREFIX}{number:012}")
}

fn number_of(text: &str) -> Option<u64> {
    text.strip_prefix(PREFIX)?.parse().ok().filter(|number| key(*number) == text)
}
