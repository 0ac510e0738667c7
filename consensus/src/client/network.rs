//! openraft's requests to the other nodes.

use super::Confirmations;
use super::peers::{self, Lane, Peer, Peers};
use super::revocable::revocable;
use super::stream::{RequestStream, Topic};
use crate::clock::Instant;
use crate::proto::{Envelope, Payload};
use crate::raft_wire::{self, Replicated};
use crate::types::{Snapshot, TypeConfig, Vote};
use crate::wire::{self, SnapshotHead};
use migration::NodeId;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{
    NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::network::{
    RPCOption, RPCTypes, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential,
};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{BasicNode, OptionalSend};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::future::Future;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::timeout;
use tokio_stream::{Stream, StreamExt};
use tonic::{Code, Response, Status};

type RpcError = RPCError<TypeConfig>;
/// Answers to requests to append, in the order of the requests.
type Appended<'a> = BoxStream<'a, Result<AppendResult<TypeConfig>, RpcError>>;

/// Makes the clients that openraft asks for.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    node: NodeId,
    peers: Peers,
    confirmations: Confirmations,
}

impl Network {
    pub(crate) fn new(node: NodeId, peers: Peers, confirmations: Confirmations) -> Self {
        Self { node, peers, confirmations }
    }

    fn client(&self, target: u64, node: &BasicNode, lane: Lane) -> Client {
        let (peers, address) = (self.peers.clone(), node.addr.clone());
        Client {
            from: self.node,
            target: NodeId(target),
            address,
            lane,
            peers,
            confirmations: self.confirmations.clone(),
            stream: Mutex::default(),
            beat_at: None,
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> Client {
        self.client(target, node, Lane::Log)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &BasicNode) -> Client {
        self.client(target, node, Lane::Urgent)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &BasicNode) -> Client {
        self.client(target, node, Lane::Snapshot)
    }
}

/// openraft's client for one node.
#[derive(Debug)]
pub(crate) struct Client {
    from: NodeId,
    target: NodeId,
    address: String,
    lane: Lane,
    peers: Peers,
    confirmations: Confirmations,
    /// For heartbeats. The mutex is never locked: it only makes the client `Sync`, as openraft requires.
    stream: Mutex<Option<RequestStream>>,
    /// When the last heartbeat was sent.
    beat_at: Option<Instant>,
}

impl Client {
    fn peer(&self, lane: Lane) -> Result<Peer, RpcError> {
        let moved = self.peers.address_of(self.target);
        let address = moved.as_deref().unwrap_or(&self.address);
        self.peers.to(self.target, address, lane).map_err(|status| rpc_error(&status))
    }

    fn prepare(&self, request: &impl Serialize) -> Result<(Peer, Envelope), RpcError> {
        let peer = self.peer(Lane::Urgent)?;
        let sealed = peer.seal(request).map_err(|status| rpc_error(&status))?;
        Ok((peer, sealed))
    }

    /// Waits for a reply of `peer` within the timeout of `option`.
    async fn within<T: DeserializeOwned>(
        &self,
        peer: &Peer,
        action: RPCTypes,
        option: RPCOption,
        call: impl Future<Output = Result<Response<Payload>, Status>>,
    ) -> Result<T, RpcError> {
        match timeout(option.hard_ttl(), call).await {
            Ok(reply) => {
                let reply = reply.and_then(peers::open);
                peer.note(reply.as_ref());
                reply.map_err(|status| rpc_error(&status))
            }
            Err(_) => {
                peer.note::<()>(Err(&Status::deadline_exceeded("no answer in time")));
                Err(self.timed_out(action, &option))
            }
        }
    }

    fn timed_out(&self, action: RPCTypes, option: &RPCOption) -> RpcError {
        Timeout { action, id: self.from.0, target: self.target.0, timeout: option.hard_ttl() }
            .into()
    }
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = Vec<u8>;

    /// Sends a heartbeat. openraft sends no other until this one has ended.
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RpcError> {
        if let Some(pause) = self.beat_at.and_then(|at| NON_VOTER_BEAT.checked_sub(at.elapsed())) {
            let _ = timeout(pause, self.peers.until_voter(self.target)).await;
        }
        let peer = self.peer(self.lane)?;
        let kept = self.stream.get_mut().unwrap_or_else(PoisonError::into_inner);
        let sent = *self.beat_at.insert(Instant::now());
        let asked = RequestStream::ask(kept.take(), peer, Topic::Heartbeats, &request);
        let Ok(answered) = timeout(option.hard_ttl(), asked).await else {
            return Err(self.timed_out(RPCTypes::AppendEntries, &option));
        };
        let (answer, stream) = answered.map_err(|status| rpc_error(&status))?;
        let answer = replicated(&answer).map_err(|status| rpc_error(&status))?;
        if !matches!(answer, Err(AppendError::HigherVote(_))) {
            self.confirmations.record(self.target.0, request.vote.leader_id, sent);
        }
        // The other node ends the stream after a refusal.
        *kept = answer.is_ok().then_some(stream);
        Ok(answer)
    }

    /// Pipelines entries, so that a new commit index does not queue behind the follower's disk writes.
    ///
    /// Answers may take as long as that disk does. A peer that is gone is found by the connection's keep-alive.
    fn stream_append<'s, S>(
        &'s mut self,
        mut requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<Appended<'s>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        if self.lane == Lane::Urgent {
            return stream_append_sequential(self, requests, option);
        }
        Box::pin(async move {
            // A stream is opened only when there is something to send.
            let Some(first) = requests.next().await else {
                return Ok(Box::pin(tokio_stream::empty()) as Appended<'s>);
            };
            let mut peer = self.peer(self.lane)?;
            let sender = peer.clone();
            let (guard, requests) = revocable(requests);
            // An encoding error ends the stream, and openraft retries with backoff.
            let sealed = tokio_stream::once(first)
                .chain(requests)
                .map_while(move |request| sender.seal(&request).ok());
            let opened = peer.client.replicate(sealed).await;
            peer.note(opened.as_ref());
            let answers = opened.map_err(|status| rpc_error(&status))?.into_inner();
            let opened = answers.map(move |answer| {
                let _keep_alive = &guard;
                let answer = answer.and_then(|answer| replicated(&answer));
                answer.map_err(|status| rpc_error(&status))
            });
            Ok(Box::pin(opened) as Appended<'s>)
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let (peer, sealed) = self.prepare(&raft_wire::VoteRequest::from(request))?;
        self.within(&peer, RPCTypes::Vote, option, peer.client.clone().vote(sealed)).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let mut peer = self.peer(Lane::Snapshot)?;
        let Snapshot { meta, snapshot } = snapshot;
        let head = SnapshotHead { vote, meta, len: snapshot.len() as u64 };
        let head = wire::encode(&head).map_err(|status| rpc_error(&status))?;
        let sender = peer.clone();
        let chunk =
            move |n: usize| snapshot.chunks(SNAPSHOT_CHUNK_BYTES).nth(n).map(<[u8]>::to_vec);
        let chunks = std::iter::once(head).chain((0..).map_while(chunk));
        let stream = tokio_stream::iter(chunks.map(move |bytes| sender.envelope(bytes)));
        let noted = peer.clone();
        let sent = peer.client.snapshot(stream);
        tokio::select! {
            closed = cancel => Err(closed.into()),
            reply = self.within(&noted, RPCTypes::InstallSnapshot, option, sent) => Ok(reply?),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let (peer, sealed) = self.prepare(&request)?;
        self.within(&peer, RPCTypes::TransferLeader, option, peer.client.clone().transfer(sealed))
            .await
    }
}

fn replicated(answer: &Payload) -> Result<AppendResult<TypeConfig>, Status> {
    Ok(wire::decode::<Replicated>(&answer.payload)?.map_err(AppendError::from))
}

/// Tells openraft whether to try again at once or to back off.
fn rpc_error(status: &Status) -> RpcError {
    match status.code() {
        Code::Unavailable
        | Code::FailedPrecondition
        | Code::InvalidArgument
        | Code::Unimplemented
        | Code::PermissionDenied => Unreachable::from_string(status).into(),
        _ => NetworkError::from_string(status).into(),
    }
}

/// Time between heartbeats to a member without a vote, which has no election timeout.
const NON_VOTER_BEAT: Duration = Duration::from_millis(500);
const SNAPSHOT_CHUNK_BYTES: usize = 256 << 10;
