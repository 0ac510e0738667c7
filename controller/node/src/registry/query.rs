//! Multipart requests and flow deletions over this node's sessions, and their encoding between nodes.

use super::{Command, Registry};
use baton_proto::peer::SwitchAnswer;
use bytes::Bytes;
use openflow::{
    Dpid, FlowMod, FlowModCommand, FlowStats, Frame, Message, MultipartFlags, MultipartReply,
    MultipartReplyBody, MultipartRequest, MultipartRequestBody, Version, Xid, encode,
};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::Status;

/// A multipart request, and the channel for its reply.
#[derive(Debug)]
pub(crate) struct Query {
    pub(crate) body: MultipartRequestBody,
    pub(crate) reply_to: oneshot::Sender<QueryResult>,
}

/// Flows to delete, and a channel that reports whether the deletions were sent.
#[derive(Debug)]
pub(crate) struct Removal {
    pub(crate) flows: Vec<FlowMod>,
    pub(crate) reply_to: oneshot::Sender<bool>,
}

/// All parts of a reply, or the error.
pub(crate) type QueryResult = Result<Vec<MultipartReplyBody>, String>;

/// Sends a multipart request over this node's session, and returns the reply's parts.
pub async fn query_switch(
    registry: &Registry,
    dpid: Dpid,
    body: MultipartRequestBody,
) -> Result<Vec<MultipartReplyBody>, Status> {
    let (reply_to, receiver) = oneshot::channel();
    let none = || Status::unavailable("no session with the switch");
    registry.post(dpid, Command::Query(Box::new(Query { body, reply_to }))).map_err(|_| none())?;
    let answer = timeout(REPLY_TIMEOUT, receiver).await;
    let answer = answer.map_err(|_| Status::deadline_exceeded("the switch does not answer"))?;
    answer.map_err(|_| none())?.map_err(Status::failed_precondition)
}

/// Encodes strict deletions of these flows for another node.
pub fn encode_deletions(flows: &[FlowStats]) -> Vec<Vec<u8>> {
    let deletion = |flow: &FlowStats| {
        let place = FlowMod::delete_strict().with_table(flow.table_id).with_priority(flow.priority);
        place.with_match(flow.fields.clone()).with_cookie_filter(flow.cookie, u64::MAX)
    };
    flows.iter().map(|flow| bytes(Message::FlowMod(deletion(flow)))).collect()
}

/// Deletes flows over this node's session, as the switch's owner.
pub async fn remove(registry: &Registry, dpid: Dpid, flows: Vec<Vec<u8>>) -> Result<(), Status> {
    let read = |flow| match Frame::decode(&Bytes::from(flow)).map(|frame| frame.message) {
        Ok(Message::FlowMod(flow)) if flow.command == FlowModCommand::DeleteStrict => Ok(flow),
        Ok(_) | Err(_) => Err(Status::invalid_argument("expected strict deletions of flows")),
    };
    let flows = flows.into_iter().map(read).collect::<Result<_, Status>>()?;
    let (reply_to, receiver) = oneshot::channel();
    let no_owner =
        || Status::unavailable(format!("the owner of switch {dpid} is changing; next: try again"));
    registry.post(dpid, Command::Remove(Removal { flows, reply_to })).map_err(|_| no_owner())?;
    let is_sent = timeout(REPLY_TIMEOUT, receiver).await;
    if matches!(is_sent, Ok(Ok(true))) { Ok(()) } else { Err(no_owner()) }
}

/// Encodes a multipart request for another node.
pub fn encode_query(body: MultipartRequestBody) -> Vec<u8> {
    bytes(Message::MultipartRequest(MultipartRequest::new(body)))
}

/// Runs an encoded multipart request, and encodes the reply.
pub async fn run_query(
    registry: &Registry,
    dpid: Dpid,
    question: Vec<u8>,
) -> Result<SwitchAnswer, Status> {
    let invalid = || Status::invalid_argument("expected a multipart request");
    let frame = Frame::decode(&Bytes::from(question)).map_err(|_| invalid())?;
    let Message::MultipartRequest(request) = frame.message else { return Err(invalid()) };
    let parts = query_switch(registry, dpid, request.body).await?.into_iter();
    let reply = |body| MultipartReply { flags: MultipartFlags::empty(), body };
    Ok(SwitchAnswer {
        parts: parts.map(|body| bytes(Message::MultipartReply(reply(body)))).collect(),
    })
}

/// Decodes the reply from another node.
pub fn decode_reply(answer: SwitchAnswer) -> Result<Vec<MultipartReplyBody>, Status> {
    let part = |bytes| match Frame::decode(&Bytes::from(bytes)).map(|frame| frame.message) {
        Ok(Message::MultipartReply(reply)) => Ok(reply.body),
        Ok(_) | Err(_) => Err(Status::internal("cannot decode the reply")),
    };
    answer.parts.into_iter().map(part).collect()
}

/// Encodes in the one version used between nodes, whatever the switch's version is.
fn bytes(message: Message) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Callers request nothing that this version cannot encode, and empty bytes fail to decode.
    let _ = encode(Version::V1_4, Xid(0), &message, &mut bytes);
    bytes
}

/// How long a switch has for all parts of its answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(4);
