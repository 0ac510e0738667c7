//! Questions to the switches of this node's sessions, and what else people want of them.

use super::{Letter, Registry};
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

/// One question, and who waits for the answer.
#[derive(Debug)]
pub struct Question {
    pub(crate) body: MultipartRequestBody,
    pub(crate) tell: oneshot::Sender<Answer>,
}

/// Flows to delete, and who waits to hear whether the switch was asked to.
#[derive(Debug)]
pub struct Removal {
    pub(crate) flows: Vec<FlowMod>,
    pub(crate) tell: oneshot::Sender<bool>,
}

/// All parts of an answer, or why there is none.
pub type Answer = Result<Vec<MultipartReplyBody>, String>;

/// Asks a switch over this node's own session with it.
pub async fn ask_own(
    registry: &Registry,
    dpid: Dpid,
    body: MultipartRequestBody,
) -> Result<Vec<MultipartReplyBody>, Status> {
    let (tell, told) = oneshot::channel();
    let none = || Status::unavailable("no session with the switch");
    registry.post(dpid, Letter::Ask(Box::new(Question { body, tell }))).map_err(|_| none())?;
    let answer = timeout(ANSWER_WITHIN, told).await;
    let answer = answer.map_err(|_| Status::deadline_exceeded("the switch does not answer"))?;
    answer.map_err(|_| none())?.map_err(Status::failed_precondition)
}

/// Returns requests to delete these flows and no others, as another node reads them.
pub fn deletions(flows: &[FlowStats]) -> Vec<Vec<u8>> {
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
    let (tell, told) = oneshot::channel();
    let no_owner =
        || Status::unavailable(format!("the owner of switch {dpid} changes now; next: try again"));
    registry.post(dpid, Letter::Remove(Removal { flows, tell })).map_err(|_| no_owner())?;
    let is_sent = timeout(ANSWER_WITHIN, told).await;
    if matches!(is_sent, Ok(Ok(true))) { Ok(()) } else { Err(no_owner()) }
}

/// Returns a question as another node reads it.
pub fn question(body: MultipartRequestBody) -> Vec<u8> {
    bytes(Message::MultipartRequest(MultipartRequest::new(body)))
}

/// Answers another node's question.
pub async fn answer(
    registry: &Registry,
    dpid: Dpid,
    question: Vec<u8>,
) -> Result<SwitchAnswer, Status> {
    let no_question = || Status::invalid_argument("expected a multipart request");
    let frame = Frame::decode(&Bytes::from(question)).map_err(|_| no_question())?;
    let Message::MultipartRequest(request) = frame.message else { return Err(no_question()) };
    let parts = ask_own(registry, dpid, request.body).await?.into_iter();
    let reply = |body| MultipartReply { flags: MultipartFlags::empty(), body };
    Ok(SwitchAnswer {
        parts: parts.map(|body| bytes(Message::MultipartReply(reply(body)))).collect(),
    })
}

/// Reads the answer of another node.
pub fn parts(answer: SwitchAnswer) -> Result<Vec<MultipartReplyBody>, Status> {
    let part = |bytes| match Frame::decode(&Bytes::from(bytes)).map(|frame| frame.message) {
        Ok(Message::MultipartReply(reply)) => Ok(reply.body),
        Ok(_) | Err(_) => Err(Status::internal("an answer that cannot be read")),
    };
    answer.parts.into_iter().map(part).collect()
}

/// Between nodes all has the form of one version, whatever the switch speaks.
fn bytes(message: Message) -> Vec<u8> {
    let mut bytes = Vec::new();
    // What this version cannot say is not asked, and an empty answer is no message.
    let _ = encode(Version::V1_4, Xid(0), &message, &mut bytes);
    bytes
}

/// How long a switch has for all parts of its answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(4);
