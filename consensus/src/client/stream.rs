//! A long-lived stream to one node for small periodic requests, which is cheaper than one RPC each.

use super::peers::Peer;
use crate::proto::consensus_client::ConsensusClient;
use crate::proto::{Envelope, Payload};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Response, Status, Streaming};

/// An open stream on which no answer is outstanding.
///
/// A request consumes the stream, and its answer returns it. A cancelled call thus closes the stream, so a late answer is never
/// matched to the next request.
#[derive(Debug)]
pub(crate) struct RequestStream {
    peer: Peer,
    requests: mpsc::Sender<Envelope>,
    answers: Streaming<Payload>,
}

/// The kind of requests on a stream.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Topic {
    Heartbeats,
    Renewals,
}

impl RequestStream {
    /// Sends a request on `stream`, or on a new one if it is absent, broken or leads elsewhere. The request may arrive twice.
    pub(crate) async fn ask(
        stream: Option<Self>,
        mut peer: Peer,
        topic: Topic,
        request: &impl Serialize,
    ) -> Result<(Payload, Self), Status> {
        if let Some(stream) = stream.filter(|stream| stream.peer.is_at(&peer))
            && stream.requests.try_send(peer.seal(request)?).is_ok()
            && let Ok(answered) = stream.answer().await
        {
            return Ok(answered);
        }
        let (requests, asked) = mpsc::channel(1);
        requests.try_send(peer.seal(request)?).expect("a new channel has room");
        let opened = topic.open(&mut peer.client, ReceiverStream::new(asked)).await;
        let answers = opened.inspect_err(|status| peer.note::<()>(Err(status)))?.into_inner();
        Self { peer, requests, answers }.answer().await
    }

    /// Waits until the stream breaks.
    pub(crate) async fn closed(&mut self) {
        while let Ok(Some(_)) = self.answers.message().await {}
    }

    async fn answer(mut self) -> Result<(Payload, Self), Status> {
        let ended = || Status::unavailable("the node ended the stream");
        let answer = self.answers.message().await.and_then(|answer| answer.ok_or_else(ended));
        self.peer.note(answer.as_ref());
        Ok((answer?, self))
    }
}

impl Topic {
    async fn open(
        self,
        client: &mut ConsensusClient<Channel>,
        requests: ReceiverStream<Envelope>,
    ) -> Result<Response<Streaming<Payload>>, Status> {
        match self {
            Self::Heartbeats => client.replicate(requests).await,
            Self::Renewals => client.renew_each(requests).await,
        }
    }
}
