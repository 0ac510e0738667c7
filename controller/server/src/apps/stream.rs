//! The service of `app.proto`.

use super::messages;
use crate::Node;
use crate::grpc::permit;
use baton_app::protocol::Input;
use baton_app::{Manifest, Options};
use baton_proto::MAX_REPLY;
use baton_proto::app::applications_server::{Applications, ApplicationsServer};
use baton_proto::app::{FromApp, Hello, ToApp};
use openflow::Dpid;
use prost::Message;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

/// Connects applications to a node.
pub(crate) struct Service(Node);

/// Time that a new stream has for its hello.
const HELLO_WITHIN: Duration = Duration::from_secs(10);
/// Inputs after which no further waiting batch joins a message.
const BATCH: usize = 256;
/// Bytes after which no further input does.
const BATCH_BYTES: usize = 1 << 20;
/// The longest time that one message may claim to have taken.
const MAX_BUSY: Duration = Duration::from_secs(10);

pub(crate) fn service(node: Node) -> ApplicationsServer<Service> {
    ApplicationsServer::new(Service(node)).max_decoding_message_size(MAX_REPLY)
}

#[tonic::async_trait]
impl Applications for Service {
    type ServeStream = ReceiverStream<Result<ToApp, Status>>;

    async fn serve(
        &self,
        request: Request<Streaming<FromApp>>,
    ) -> Result<Response<Self::ServeStream>, Status> {
        permit(&self.0.audit, request.extensions().get(), "Serve", Default::default)?;
        // A web page could post a message of gRPC, and browsers always say which page does.
        if request.metadata().contains_key("origin") {
            return Err(Status::permission_denied("gRPC is not for web pages"));
        }
        let mut messages = request.into_inner();
        let first = timeout(HELLO_WITHIN, messages.message()).await.unwrap_or(Ok(None))?;
        let Some(Hello {
            name,
            version,
            oldest,
            wants_ticks,
            wants_network,
            guards,
            durable,
            has_cluster_copy,
            takes_updates,
        }) = first.and_then(|it| it.hello)
        else {
            return Err(Status::invalid_argument("the first message must have a hello"));
        };
        let registry = self.0.registry.clone();
        let mut options = Options::default();
        (options.guards, options.durable, options.has_cluster_copy) =
            (guards.unwrap_or(true), durable, has_cluster_copy);
        options.takes_updates = takes_updates;
        let (attachment, mut batches) = registry.attach(
            &name,
            Manifest { version, oldest, wants_ticks, wants_network },
            options,
        )?;
        let (sender, receiver) = mpsc::channel(1);
        let consensus = self.0.consensus.clone();
        let write = async move {
            let mut waiting = VecDeque::new();
            while let Ok(permit) = sender.reserve().await {
                if waiting.is_empty() {
                    let Some(inputs) = batches.recv().await else { return };
                    waiting.extend(inputs);
                }
                while waiting.len() < BATCH
                    && let Some(more) = batches.try_recv()
                {
                    waiting.extend(more);
                }
                let level = consensus.read(|state| state.level().0);
                permit.send(Ok(ToApp { inputs: next_message(&mut waiting), level }));
            }
        };
        let read = async move {
            while let Ok(Some(FromApp { replies, busy_us, is_stopped, .. })) =
                messages.message().await
            {
                attachment.set_stopped(is_stopped);
                let mut ports = None;
                let replies = replies.into_iter().map(|reply| {
                    let dpid = Dpid(reply.dpid);
                    ports.take_if(|(known, _)| *known != dpid);
                    let (_, names) = ports.get_or_insert_with(|| {
                        (dpid, registry.port_names(dpid).unwrap_or_default())
                    });
                    (dpid, messages::reply(reply, &**names))
                });
                attachment.answer(replies, Duration::from_micros(busy_us).min(MAX_BUSY));
            }
        };
        tokio::spawn(async {
            tokio::select! {
                () = write => {}
                () = read => {}
            }
        });
        Ok(Response::new(ReceiverStream::new(receiver)))
    }
}

fn next_message(waiting: &mut VecDeque<Input>) -> Vec<baton_proto::app::Input> {
    let (mut inputs, mut bytes) = (Vec::new(), 0);
    while bytes < BATCH_BYTES
        && let Some(input) = waiting.pop_front().map(messages::input)
    {
        bytes += input.encoded_len();
        inputs.push(input);
    }
    inputs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_states_travel_one_to_a_message() {
        let mut state = baton_app::State::default();
        state.apply(&baton_app::Change {
            key: "big".to_owned(),
            value: Some(vec![0; 6 << 20].into()),
        });
        let load = Input::Load { dpid: Dpid(1), state, ports: Vec::new() };
        let mut waiting = VecDeque::from([Input::Lost(Dpid(2)), load.clone(), load]);
        assert_eq!([(); 3].map(|()| next_message(&mut waiting).len()), [2, 1, 0]);
    }
}
