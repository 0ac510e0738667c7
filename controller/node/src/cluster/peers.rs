//! The service that nodes offer each other, and the hand-over messages, host updates and loads that they send.

mod streams;

use super::guest_calls::GuestCalls;
use crate::cluster::address_change;
use crate::cluster::bootstrap;
use crate::cluster::evidence::Evidence;
use crate::cluster::hosts::{decode, split};
use crate::cluster::membership::{self, Membership};
use crate::cluster::proposal::Requester;
use crate::cluster::releases::{Release, Releases, Stream};
use baton_log::audit::{Audit, Principal};
use baton_metrics::Metrics;
use baton_pki::tls::{Identity, Roster};
use baton_proto::admin::{
    App, AppLogs, AppState, ListAppsReply, ListAppsRequest, ReloadAppRequest, Session,
    ShowAppLogsRequest, ShowAppStateRequest,
};
use baton_proto::peer::peer_server::{Peer, PeerServer};
use baton_proto::peer::{
    Ack, AppCall, AppResponse, DeclaredRequest, DeclaredStates, DiscoveryKey, Envelope,
    FlowRemoval, GuestCall, GuestReply, GuestRequest, GuestResponse, JoinReply, JoinRequest, Loads,
    LoadsRequest, OvsdbReply, OvsdbRequest, SessionRequest, StandingReply, StandingRequest,
    SwitchAnswer, SwitchQuestion,
};
use baton_proto::peer::{Busy, Digests, DigestsRequest};
use baton_registry::{Command, HostEvent, Registry, checked_session, own_loads, own_states};
use baton_sessions::keys::Discovery;
use baton_transport::grpc::Caller;
use baton_transport::security::Security;
use consensus::{Admitted, Consensus, Newcomer};
use migration::NodeId;
use network::HostRecord;
use openflow::Dpid;
use parking_lot::Mutex;
use seat::apps::AppNote;
use seat::{Body, HandOver};
use state::Ownership;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use streams::{Link, Outgoing, Received};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

/// The streams to all other nodes.
pub(crate) struct Peers {
    me: NodeId,
    links: Mutex<BTreeMap<NodeId, Arc<Link>>>,
    received: Mutex<BTreeMap<NodeId, Received>>,
    /// Tells this process from the earlier ones of its node.
    process: u64,
    consensus: Consensus,
    registry: Arc<Registry>,
    metrics: Metrics,
    audit: Audit,
    security: Security,
    roster: Roster,
    discovery: Arc<Discovery>,
    releases: Releases,
    pub(crate) evidence: Evidence,
    /// Why this node founds no cluster.
    pub(crate) objection: OnceLock<String>,
    /// The calls to its guest, and the runtime for them.
    pub(crate) guest_calls: OnceLock<(Arc<GuestCalls>, Handle)>,
    /// Runs the streams, apart from the switch sessions.
    runtime: Handle,
    itself: Weak<Self>,
}

/// Largest message between nodes, in bytes; application state comes in smaller pieces.
const MAX_MESSAGE: usize = 1 << 20;
/// Longest address of a node, in bytes.
pub(super) const MAX_ADDRESS: usize = 300;
/// With more other nodes than these, a node sends each of them less.
const FEW_PEERS: usize = 8;

impl baton_sessions::Peers for Peers {
    fn send(&self, to: NodeId, message: HandOver) {
        self.send(to, message);
    }

    fn recipients(&self) -> Vec<NodeId> {
        self.recipients()
    }

    fn has_ended(&self, node: NodeId) -> bool {
        let boot = self.consensus.read(|state| state.nodes().get(&node).map(|it| it.boot));
        boot.is_none_or(|boot| self.evidence.suspects(Duration::MAX).contains(&(node, boot)))
    }
}

impl Peers {
    pub(crate) fn new(
        me: NodeId,
        consensus: Consensus,
        registry: Arc<Registry>,
        metrics: Metrics,
        audit: Audit,
        security: Security,
        discovery: Arc<Discovery>,
    ) -> Arc<Self> {
        Arc::new_cyclic(|itself| Self {
            me,
            links: Mutex::default(),
            received: Mutex::default(),
            process: RandomState::new().hash_one(me),
            consensus,
            registry,
            metrics,
            audit,
            roster: security.roster(),
            security,
            discovery,
            releases: Releases::default(),
            evidence: Evidence::new(),
            objection: OnceLock::new(),
            guest_calls: OnceLock::new(),
            runtime: Handle::current(),
            itself: Weak::clone(itself),
        })
    }

    /// Returns the releases that the other nodes have announced.
    pub(crate) fn releases(&self) -> Releases {
        self.releases.clone()
    }

    /// Returns the peer service. It builds large replies on the caller's runtime.
    pub(crate) fn service(self: &Arc<Self>) -> PeerServer<Inbound> {
        PeerServer::new(Inbound(Arc::clone(self), Handle::current()))
            .max_decoding_message_size(MAX_MESSAGE)
    }

    /// Sends `message` to node `to`, after all that was sent to it before.
    pub(crate) fn send(&self, to: NodeId, message: HandOver) {
        if to == self.me {
            self.deliver(message);
        } else {
            self.push(to, Outgoing::HandOver(message.into()));
        }
    }

    /// Sends host records to all other nodes, if the cluster's level allows it.
    pub(crate) fn broadcast_hosts(&self, records: Vec<Arc<HostRecord>>) {
        if records.is_empty() {
            return;
        }
        let others = self.recipients();
        for part in split(records).into_iter().map(Arc::<[_]>::from) {
            for to in &others {
                self.push(*to, Outgoing::Hosts(Arc::clone(&part)));
            }
        }
    }

    /// Sends this node's load to all nodes.
    pub(crate) fn broadcast_load(&self, busy: Busy) {
        let busy = Busy { node: self.me.0, ..busy };
        self.registry.busy.note(busy);
        let mut recipients = self.recipients();
        // Where many idle nodes stall, reports from all to all would keep them stalling.
        let stall = Busy { node: busy.node, stall_ms: busy.stall_ms, ..Busy::default() };
        if recipients.len() > FEW_PEERS && busy == stall {
            let leader = self.consensus.leader().borrow().node;
            recipients.retain(|&node| Some(node) == leader);
        }
        for to in recipients {
            self.push(to, Outgoing::Busy(busy));
        }
    }

    /// Returns the other nodes that are up.
    pub(crate) fn recipients(&self) -> Vec<NodeId> {
        self.consensus.read(|state| {
            let others = state.nodes().iter().filter(|(id, node)| **id != self.me && node.is_up());
            others.map(|(id, _)| *id).collect()
        })
    }

    /// Returns the hosts at this node's switches, for a newly connected node.
    fn own_hosts(&self) -> Vec<Arc<HostRecord>> {
        let own: BTreeSet<Dpid> = self.consensus.read(|state| {
            let all = state.switches().iter();
            all.filter(|(_, it)| it.owner == Some(self.me)).map(|(dpid, _)| *dpid).collect()
        });
        self.registry.hosts.directory().records(|dpid| own.contains(&dpid)).collect()
    }

    /// Opens the streams to `nodes` before they are needed.
    pub(crate) fn warm(&self, nodes: impl Iterator<Item = NodeId>) {
        for node in nodes.filter(|&node| node != self.me) {
            drop(self.link(node));
        }
    }

    fn refuse_impostor(&self, caller: &Caller, action: &'static str, object: String, why: &str) {
        self.metrics.impostor_refused();
        self.audit.refused(&Principal::from(caller), action, object, why);
    }

    /// Handles one envelope. Returns the sender if the envelope introduces it.
    fn receive(
        &self,
        caller: Option<&Caller>,
        stream: &Stream,
        envelope: &Envelope,
    ) -> Option<NodeId> {
        if let Some(busy @ Busy { node, .. }) = envelope.busy {
            let is_member = self.consensus.read(|state| state.nodes().contains_key(&NodeId(node)));
            if is_member && !self.is_impostor(caller, NodeId(node), || "its load".to_owned()) {
                self.registry.busy.note(busy);
            }
            return None;
        }
        match &envelope.discovery_key {
            Some(key) if self.receive_key(caller, key) => {
                if stream.record(NodeId(key.node), Release::from_wire(envelope.release.as_ref())) {
                    return Some(NodeId(key.node));
                }
            }
            Some(_) => {}
            None if !envelope.hosts.is_empty() => {
                let records = envelope.hosts.iter().filter_map(decode).map(Arc::new);
                self.registry.hosts.notify(HostEvent::Remote(records.collect()));
            }
            None if envelope.payload.is_empty() => {}
            None => self.receive_message(caller, &envelope.payload),
        }
        None
    }

    /// Stores a key; returns false if the sender is an impostor.
    fn receive_key(&self, caller: Option<&Caller>, key: &DiscoveryKey) -> bool {
        let object = || "a key for discovery frames".to_owned();
        if self.is_impostor(caller, NodeId(key.node), object) {
            return false;
        }
        if let Err(why) = self.discovery.receive(key) {
            tracing::warn!(node = key.node, %why, "dropped a key for discovery frames");
        }
        true
    }

    /// Returns whether `caller` claims to be another node, and counts and audits that.
    fn is_impostor(
        &self,
        caller: Option<&Caller>,
        from: NodeId,
        object: impl FnOnce() -> String,
    ) -> bool {
        let Some(caller @ Caller { identity: Some(owner), .. }) = caller else { return false };
        if self.roster.allows(owner, from) {
            return false;
        }
        tracing::warn!(caller = %owner, %from, "dropped a message in the name of another node");
        let why = format!("it was said in the name of node {from}");
        self.refuse_impostor(caller, "hand-over", object(), &why);
        true
    }

    fn receive_message(&self, caller: Option<&Caller>, bytes: &[u8]) {
        let message = match HandOver::decode(bytes) {
            Ok(message) => message,
            Err(error) => {
                tracing::warn!(%error, "dropped a message from another node");
                return;
            }
        };
        let object = || format!("switch {}", message.dpid);
        if self.is_impostor(caller, message.from, object) {
            return;
        }
        self.deliver(message);
    }

    fn deliver(&self, message: HandOver) {
        match &message.body {
            Body::Unplugged(stations) => return self.registry.unplugged.notify(stations),
            Body::Declined => return self.registry.successions.decline(message.migration),
            _ => {}
        }
        if let Err(Command::HandOver(message)) =
            self.registry.post(message.dpid, Command::HandOver(message))
        {
            self.answer_without_session(message);
        }
    }

    fn answer_without_session(&self, message: HandOver) {
        let HandOver { dpid, migration, from: to, .. } = message;
        if let Some(answer) = message.answer_without_session(self.me) {
            self.send(to, answer);
        } else if let (Body::App(AppNote::Search), Some(peers)) =
            (message.body, self.itself.upgrade())
        {
            // A state may be large.
            platform::spawn_blocking(move || {
                peers.registry.answer_search(dpid, |note| {
                    let body = Body::App(note);
                    peers.send(to, HandOver { dpid, migration, from: peers.me, body });
                });
            });
        }
    }
}

/// The receiving side.
pub(crate) struct Inbound(Arc<Peers>, Handle);

impl Inbound {
    /// Builds a large reply off the log's thread.
    async fn offload<T: Send + 'static, F: Future<Output = Result<T, Status>> + Send + 'static>(
        &self,
        answer: impl FnOnce(Arc<Registry>) -> F,
    ) -> Result<Response<T>, Status> {
        let answer = self.1.spawn(answer(Arc::clone(&self.0.registry))).await;
        answer.map_err(|error| Status::internal(error.to_string()))?.map(Response::new)
    }
}

fn no_guest() -> Status {
    Status::failed_precondition("the deciding node has no guest")
}

#[tonic::async_trait]
impl Peer for Inbound {
    type HandOverStream = ReceiverStream<Result<Ack, Status>>;

    async fn hand_over(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::HandOverStream>, Status> {
        let caller = request.extensions().get::<Caller>().cloned();
        let (sender, acks) = mpsc::channel(1);
        tokio::spawn(streams::inbound(Arc::clone(&self.0), caller, request.into_inner(), sender));
        let mut response = Response::new(ReceiverStream::new(acks));
        response.metadata_mut().insert(streams::PROCESS, self.0.process.into());
        Ok(response)
    }

    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinReply>, Status> {
        let (_, extensions, request) = request.into_parts();
        let caller = extensions.get::<Caller>();
        let identity = caller.and_then(|caller| caller.identity.as_ref());
        let JoinRequest { node, address, replaces, remembers, release, .. } = request.clone();
        if node == 0 || address.len() > MAX_ADDRESS || !baton_config::is_host_port(&address) {
            return Err(Status::invalid_argument(
                "a node joins with a number from 1 and HOST:PORT",
            ));
        }
        if let Some((caller, owner)) = caller.zip(identity)
            && !self.0.roster.allows(owner, NodeId(node))
        {
            tracing::warn!(caller = %owner, %node, "refused a join request in the name of another node");
            let why = format!(
                "the certificate of {owner} lets in {owner}, not node {node}; nothing has changed: use the folder of node {node}"
            );
            self.0.refuse_impostor(caller, "node join", format!("node {node}"), &why);
            return Err(Status::permission_denied(why));
        }
        // After a restore, the seeds of a node may be in different clusters.
        if request.name.is_some() && ![0, self.0.consensus.cluster()].contains(&request.cluster) {
            return Err(Status::unavailable("it belongs to another cluster"));
        }
        let level = self.0.consensus.read(Ownership::level);
        Release::from_wire(release.as_ref()).check_joins(node, level)?;
        let name = match identity {
            Some(Identity::NamedNode(name)) => Some(name.as_str()),
            _ => request.name.as_deref(),
        };
        membership::check_name(&self.0.consensus, NodeId(node), name).await?;
        if remembers {
            let is_certified = identity.is_some();
            address_change::check(&self.0.consensus, &self.0.security, is_certified, &request)
                .await?;
        }
        let replaces = match &request.replaced_name {
            Some(name) => membership::find_replaced(&self.0.consensus, NodeId(node), name)?,
            None => replaces.map(NodeId),
        };
        let newcomer = Newcomer {
            node: NodeId(node),
            address: address.clone(),
            replaces,
            remembers: Some(remembers),
            dry_run: !remembers,
        };
        let who = caller.map(Principal::from);
        let origin = who.as_ref().map(|who| who.origin(self.0.me));
        let requester = Requester { actor: format!("node {node}"), origin, ..Requester::default() };
        let before = Membership::of(&self.0.consensus, newcomer.node, &address);
        let admitted = membership::add(&self.0.consensus, newcomer, requester).await?;
        let outcome = before.audit_text(admitted).filter(|_| remembers);
        if let (Some(who), Some(outcome)) = (who, outcome) {
            let object = format!("node {node} at {address}");
            self.0.audit.done(&who, "node join", object, "", outcome);
        }
        let behind = match admitted {
            Admitted::Voter | Admitted::Follower => 0,
            Admitted::CatchingUp { behind } => behind,
        };
        Ok(Response::new(JoinReply { behind }))
    }

    async fn show_session(
        &self,
        request: Request<SessionRequest>,
    ) -> Result<Response<Session>, Status> {
        checked_session(self.0.me, &self.0.registry, dpid_of(&request.get_ref().dpid)?)
            .await
            .map(Response::new)
    }

    async fn show_declared(
        &self,
        request: Request<DeclaredRequest>,
    ) -> Result<Response<DeclaredStates>, Status> {
        let (dpid, asked) = (dpid_of(&request.get_ref().dpid)?, request.into_inner());
        self.offload(|registry| async move { own_states(&registry, dpid, asked).await }).await
    }

    async fn ask_switch(
        &self,
        request: Request<SwitchQuestion>,
    ) -> Result<Response<SwitchAnswer>, Status> {
        let SwitchQuestion { dpid, question } = request.into_inner();
        let dpid = dpid_of(&dpid)?;
        self.offload(|registry| async move {
            baton_registry::run_query(&registry, dpid, question).await
        })
        .await
    }

    async fn remove_flows(&self, request: Request<FlowRemoval>) -> Result<Response<Ack>, Status> {
        let FlowRemoval { dpid, flows } = request.into_inner();
        let dpid = dpid_of(&dpid)?;
        baton_registry::remove(&self.0.registry, dpid, flows)
            .await
            .map(|()| Response::new(Ack::default()))
    }

    async fn show_loads(&self, _: Request<LoadsRequest>) -> Result<Response<Loads>, Status> {
        let me = self.0.me;
        self.offload(|registry| async move { Ok(own_loads(me, &registry)) }).await
    }

    async fn show_digests(&self, _: Request<DigestsRequest>) -> Result<Response<Digests>, Status> {
        let digests = self.0.registry.digests.recent().into_iter().collect();
        Ok(Response::new(Digests { cluster: self.0.consensus.cluster(), digests }))
    }

    async fn show_guest(&self, _: Request<GuestRequest>) -> Result<Response<GuestReply>, Status> {
        Ok(Response::new(GuestReply { guest: self.0.registry.own_guest(self.0.me) }))
    }

    type TunnelGuestStream = ReceiverStream<Result<GuestResponse, Status>>;

    async fn tunnel_guest(
        &self,
        request: Request<Streaming<GuestCall>>,
    ) -> Result<Response<Self::TunnelGuestStream>, Status> {
        let (calls, runtime) = self.0.guest_calls.get().ok_or_else(no_guest)?;
        let (answers, stream) = mpsc::channel(1);
        runtime.spawn(Arc::clone(calls).tunnel(request.into_inner(), answers));
        Ok(Response::new(stream.into()))
    }

    async fn call_guest(
        &self,
        request: Request<GuestCall>,
    ) -> Result<Response<GuestResponse>, Status> {
        let (calls, runtime) = self.0.guest_calls.get().ok_or_else(no_guest)?;
        // A call that the guest has carried out is kept, even if its client has gone.
        let called = runtime.spawn(Arc::clone(calls).call(request.into_inner())).await;
        called.map_err(|error| Status::internal(error.to_string()))?.map(Response::new)
    }

    async fn show_ovsdb(&self, _: Request<OvsdbRequest>) -> Result<Response<OvsdbReply>, Status> {
        Ok(Response::new(OvsdbReply { address: self.0.registry.databases.address.get().cloned() }))
    }

    async fn show_apps(
        &self,
        _: Request<ListAppsRequest>,
    ) -> Result<Response<ListAppsReply>, Status> {
        Ok(Response::new(self.0.registry.apps.list(self.0.me)))
    }

    async fn reload_app(
        &self,
        request: Request<ReloadAppRequest>,
    ) -> Result<Response<App>, Status> {
        self.0.registry.apps.reload(request.get_ref()).await.map(Response::new)
    }

    async fn show_app_logs(
        &self,
        request: Request<ShowAppLogsRequest>,
    ) -> Result<Response<AppLogs>, Status> {
        self.0.registry.apps.logs(self.0.me, &request.get_ref().app).map(Response::new)
    }

    async fn call_app(&self, request: Request<AppCall>) -> Result<Response<AppResponse>, Status> {
        self.0.registry.apps.call(request.into_inner()).await.map(Response::new)
    }

    async fn show_app_state(
        &self,
        request: Request<ShowAppStateRequest>,
    ) -> Result<Response<AppState>, Status> {
        let ShowAppStateRequest { app, dpid } = request.into_inner();
        let dpid = dpid
            .and_then(|it| it.parse().ok())
            .ok_or_else(|| Status::invalid_argument("it names no switch"))?;
        self.0.registry.app_state(dpid, app).await.map(Response::new)
    }

    async fn standing(
        &self,
        request: Request<StandingRequest>,
    ) -> Result<Response<StandingReply>, Status> {
        let node = NodeId(request.into_inner().node);
        let belonging = bootstrap::belonging(&self.0.consensus, node);
        let standing = self.0.consensus.read(|state| StandingReply {
            removed: state.retired().contains_key(&node),
            known: state.nodes().contains_key(&node),
            answered_by: self.0.me.0,
            for_good: Some(state.is_removed_for_good(node)),
            objection: self.0.objection.get().filter(|_| belonging.is_none()).cloned(),
            belonging,
            unix_us: Some(self.0.registry.clock.own_us()),
        });
        Ok(Response::new(standing))
    }
}

/// Returns the switch that another node asks about.
fn dpid_of(dpid: &str) -> Result<Dpid, Status> {
    dpid.parse().map_err(|_| Status::invalid_argument("expected a datapath id"))
}

#[cfg(test)]
mod tests;
