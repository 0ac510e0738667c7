//! A stream to one node that stays open for small, regular questions: a request of its own would cost more than each of them.

use super::peers::Peer;
use super::wire;
use crate::proto::consensus_client::ConsensusClient;
use crate::proto::{Envelope, Payload};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Response, Status, Streaming};

/// An open stream on which no answer is outstanding.
///
/// A question consumes the line, and its answer gives it back. A caller that stops waiting thus closes the stream, and no late
/// answer is taken for that of the next question.
#[derive(Debug)]
pub(crate) struct Line {
    peer: Peer,
    questions: mpsc::Sender<Envelope>,
    answers: Streaming<Payload>,
}

/// What the questions of a line are.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Topic {
    Heartbeats,
    Renewals,
}

impl Line {
    /// Asks `peer` on `line`, or on a new one if there is none, it leads elsewhere, or it has broken. The question may arrive twice.
    pub(crate) async fn ask<T: DeserializeOwned>(
        line: Option<Self>,
        mut peer: Peer,
        topic: Topic,
        question: &impl Serialize,
    ) -> Result<(T, Self), Status> {
        if let Some(line) = line.filter(|line| line.peer.is_at(&peer))
            && line.questions.try_send(peer.seal(question)?).is_ok()
            && let Ok(answered) = line.answer().await
        {
            return Ok(answered);
        }
        let (questions, asked) = mpsc::channel(1);
        questions.try_send(peer.seal(question)?).expect("a new channel has room");
        let opened = topic.open(&mut peer.client, ReceiverStream::new(asked)).await;
        let answers = opened.inspect_err(|status| peer.note::<()>(Err(status)))?.into_inner();
        Self { peer, questions, answers }.answer().await
    }

    async fn answer<T: DeserializeOwned>(mut self) -> Result<(T, Self), Status> {
        let ended = || Status::unavailable("the node ended the stream");
        let answer = self.answers.message().await.and_then(|answer| answer.ok_or_else(ended));
        self.peer.note(answer.as_ref());
        Ok((wire::decode(&answer?.payload)?, self))
    }
}

impl Topic {
    async fn open(
        self,
        client: &mut ConsensusClient<Channel>,
        questions: ReceiverStream<Envelope>,
    ) -> Result<Response<Streaming<Payload>>, Status> {
        match self {
            Self::Heartbeats => client.replicate(questions).await,
            Self::Renewals => client.renew_each(questions).await,
        }
    }
}
