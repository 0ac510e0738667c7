//! Multipart requests and flow deletions over this node's sessions, and their encoding between nodes.

use super::{Command, Registry};
use baton_proto::peer::SwitchAnswer;
use bytes::Bytes;
use openflow::{
    Dpid, EncodeError, ErrorCode, FlowMod, FlowModCommand, FlowStats, Frame, Message,
    MultipartFlags, MultipartReply, MultipartReplyBody, MultipartRequest, MultipartRequestBody,
    Version, Xid, encode,
};
use platform::spawn_blocking;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::Status;

/// A multipart request, and the channel for its reply.
#[derive(Debug)]
pub struct Query {
    /// What the switch is asked.
    pub body: MultipartRequestBody,
    /// Who waits for the reply.
    pub reply_to: oneshot::Sender<QueryResult>,
    /// Set whenever the switch sends a part of a reply.
    pub has_progress: Arc<AtomicBool>,
}

/// Flows to delete, and a channel that reports whether the deletions were sent.
#[derive(Debug)]
pub struct Removal {
    /// The strict deletions.
    pub flows: Vec<FlowMod>,
    /// Who waits for the outcome.
    pub reply_to: oneshot::Sender<bool>,
}

/// All parts of a reply, or the error.
pub type QueryResult = Result<Arc<Vec<MultipartReplyBody>>, Status>;

/// Sends a multipart request over this node's session, and returns the reply's parts.
pub async fn query_switch(
    registry: &Registry,
    dpid: Dpid,
    body: MultipartRequestBody,
) -> Result<Vec<MultipartReplyBody>, Status> {
    let ((reply_to, mut receiver), has_progress) =
        (oneshot::channel(), Arc::<AtomicBool>::default());
    let query = Query { body, reply_to, has_progress: Arc::clone(&has_progress) };
    let none = || Status::unavailable("no session with the switch, or it is busy");
    registry.post(dpid, Command::Query(Box::new(query))).map_err(|_| none())?;
    let answer = async {
        loop {
            match timeout(REPLY_TIMEOUT, &mut receiver).await {
                Ok(answer) => return answer.map_err(|_| none())?,
                Err(_) if has_progress.swap(false, Ordering::Relaxed) => {}
                Err(_) => return Err(Status::deadline_exceeded("the switch does not answer")),
            }
        }
    };
    let late = |_| {
        Status::deadline_exceeded(format!("the switch's reply takes more than {QUERY_TIMEOUT:?}"))
    };
    timeout(QUERY_TIMEOUT, answer).await.map_err(late)?.map(Arc::unwrap_or_clone)
}

/// Returns the error for a request that the switch has refused.
pub fn refused_with(code: ErrorCode) -> Status {
    Status::failed_precondition(format!("the switch refused the request: {code}"))
}

/// Returns whether a request has failed because the switch sent this error. Nodes of all releases report it in the same words.
pub fn is_refused_with(status: &Status, code: ErrorCode) -> bool {
    status.message() == refused_with(code).message()
}

/// Encodes strict deletions of these flows for another node.
pub fn encode_deletions(flows: &[FlowStats]) -> Vec<Vec<u8>> {
    let deletion = |flow: &FlowStats| {
        let place = FlowMod::delete_strict().with_table(flow.table_id).with_priority(flow.priority);
        // With a filter by cookie, Open vSwitch searches all flows that have it, for each deletion.
        place.with_match(flow.fields.clone())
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
    let session = registry.session(dpid);
    let version = session.ok_or_else(|| Status::unavailable("no session with the switch"))?.version;
    let reply = query_switch(registry, dpid, request.body).await?;
    let encoded = spawn_blocking(move || {
        let mut parts = Vec::new();
        // Another version may be unable to say what the switch has said.
        reply.into_iter().try_for_each(|body| encode_part(version, body, &mut parts))?;
        Ok(SwitchAnswer { parts })
    });
    let encoded = encoded.await.map_err(|error| Status::internal(error.to_string()))?;
    encoded.map_err(|error: EncodeError| {
        Status::internal(format!("the switch's reply cannot be passed on: {error}"))
    })
}

/// Appends a part of a reply, as several messages if it has grown too long for one.
fn encode_part(
    version: Version,
    body: MultipartReplyBody,
    parts: &mut Vec<Vec<u8>>,
) -> Result<(), EncodeError> {
    let message = Message::MultipartReply(MultipartReply { flags: MultipartFlags::empty(), body });
    let mut bytes = Vec::new();
    match (encode(version, Xid(0), &message, &mut bytes), message) {
        (Err(error @ EncodeError::TooLong { .. }), Message::MultipartReply(reply)) => {
            let halves = halves(reply.body).ok_or(error)?;
            halves.into_iter().try_for_each(|half| encode_part(version, half, parts))
        }
        (encoded, _) => encoded.map(|()| parts.push(bytes)),
    }
}

/// Splits a list of several objects.
fn halves(body: MultipartReplyBody) -> Option<[MultipartReplyBody; 2]> {
    use MultipartReplyBody as Body;
    fn split<T>(mut list: Vec<T>, body: fn(Vec<T>) -> Body) -> Option<[Body; 2]> {
        let second = list.split_off(list.len() / 2);
        (!list.is_empty()).then(|| [body(list), body(second)])
    }
    match body {
        Body::Flow(list) => split(list, Body::Flow),
        Body::Table(list) => split(list, Body::Table),
        Body::TableFeatures(list) => split(list, Body::TableFeatures),
        Body::PortStats(list) => split(list, Body::PortStats),
        Body::PortDesc(list) => split(list, Body::PortDesc),
        Body::Queue(list) => split(list, Body::Queue),
        Body::Group(list) => split(list, Body::Group),
        Body::GroupDesc(list) => split(list, Body::GroupDesc),
        Body::Meter(list) => split(list, Body::Meter),
        Body::MeterConfig(list) => split(list, Body::MeterConfig),
        _ => None,
    }
}

/// Decodes the reply from another node.
pub fn decode_reply(answer: SwitchAnswer) -> Result<Vec<MultipartReplyBody>, Status> {
    let part = |bytes| match Frame::decode(&Bytes::from(bytes)).map(|frame| frame.message) {
        Ok(Message::MultipartReply(reply)) => Ok(reply.body),
        Ok(_) | Err(_) => Err(Status::internal(
            "another node could not pass on the switch's reply; next: upgrade it, see baton node list",
        )),
    };
    answer.parts.into_iter().map(part).collect()
}

/// Encodes a request in the one version used between nodes, whatever the switch's version is.
fn bytes(message: Message) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Callers request nothing that this version cannot encode, and empty bytes fail to decode.
    let _ = encode(Version::V1_4, Xid(0), &message, &mut bytes);
    bytes
}

/// How long a switch has for all parts of its reply.
pub const QUERY_TIMEOUT: Duration = Duration::from_secs(25);
/// How long a switch may be silent before or within its reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(4);

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::PortStats;

    #[test]
    fn a_part_that_outgrows_its_message_is_split() {
        let port = Bytes::from([&[4, 19, 0, 128, 0, 0, 0, 0, 0, 4][..], &[0; 118]].concat());
        let [MultipartReplyBody::PortStats(one)] =
            &decode_reply(SwitchAnswer { parts: vec![port.into()] }).unwrap()[..]
        else {
            panic!("expected the counters of one port")
        };
        let all: Vec<PortStats> = vec![one[0].clone(); 2_000];
        let mut parts = Vec::new();
        encode_part(Version::V1_3, MultipartReplyBody::PortStats(all.clone()), &mut parts).unwrap();
        let ports =
            |part| if let MultipartReplyBody::PortStats(ports) = part { ports } else { vec![] };
        let decoded = decode_reply(SwitchAnswer { parts }).unwrap();
        assert_eq!(decoded.into_iter().flat_map(ports).collect::<Vec<_>>(), all);
    }
}
