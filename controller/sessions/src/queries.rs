//! Matches operators' multipart requests with the switch's replies.
//!
//! A switch has a few requests at once, and never two equal ones. Other readers wait, and those with equal requests share one
//! reply. It is requested after all of them have arrived, so nobody gets a reply that is older than their request.

use baton_registry::{Query, QueryResult, refused_with};
use baton_transport::memory::Reservation;
use openflow::{Frame, Message, MultipartReplyBody, MultipartRequest, Version, Xid, encode};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tonic::Status;

/// The requests of one session.
#[derive(Debug)]
pub(crate) struct Queries {
    version: Version,
    open: BTreeMap<Xid, Request>,
    waiting: VecDeque<Request>,
}

/// A request, its readers, and its reply so far.
#[derive(Debug)]
struct Request {
    message: Message,
    readers: Vec<Query>,
    parts: Vec<MultipartReplyBody>,
    bytes: usize,
    memory: Reservation,
}

impl Queries {
    /// Returns no requests, for a switch that speaks `version`.
    pub(crate) fn new(version: Version) -> Self {
        Self { version, open: BTreeMap::new(), waiting: VecDeque::new() }
    }

    /// Queues a request for [`Self::advance`].
    pub(crate) fn add(&mut self, query: Query) {
        let message = Message::MultipartRequest(MultipartRequest::new(query.body.clone()));
        if let Err(error) = encode(self.version, Xid(0), &message, &mut Vec::new()) {
            let why = format!("the switch cannot be asked this: {error}");
            return drop(query.reply_to.send(Err(Status::failed_precondition(why))));
        }
        if self.waiting.iter().map(|it| it.readers.len()).sum::<usize>() >= MAX_WAITING {
            let why = format!("{MAX_WAITING} readers already wait for the switch; next: try again");
            return drop(query.reply_to.send(Err(Status::unavailable(why))));
        }
        match self.waiting.iter_mut().find(|it| it.message == message) {
            Some(equal) => equal.readers.push(query),
            None => self.waiting.push_back(Request {
                message,
                readers: vec![query],
                parts: Vec::new(),
                bytes: 0,
                memory: Reservation::default(),
            }),
        }
    }

    /// Forgets requests whose readers are gone, and sends those whose turn has come.
    pub(crate) fn advance(&mut self, mut send: impl FnMut(&Message) -> Xid) {
        self.open.retain(|_, request| request.is_wanted());
        for mut request in std::mem::take(&mut self.waiting) {
            if !request.is_wanted() {
                continue;
            }
            if self.open.len() < MAX_OPEN
                && self.open.values().all(|it| it.message != request.message)
            {
                self.open.insert(send(&request.message), request);
            } else {
                self.waiting.push_back(request);
            }
        }
    }

    /// Consumes a message if it is a reply to a request; returns whether it is.
    pub(crate) fn handle_frame(&mut self, frame: &Frame) -> bool {
        if self.open.is_empty() {
            return false;
        }
        let answer = match &frame.message {
            Message::MultipartReply(reply) => {
                // A switch answers in order, so any reply is progress for all readers.
                let readers = self.open.values().chain(&self.waiting).flat_map(|it| &it.readers);
                readers.for_each(|reader| reader.has_progress.store(true, Ordering::Relaxed));
                let Some(open) = self.open.get_mut(&frame.xid) else { return false };
                open.parts.push(reply.body.clone());
                open.bytes += size_of_part(frame);
                let room = open.memory.grow_to(open.bytes.saturating_mul(MEMORY_PER_BYTE));
                match reply.has_more() {
                    true if room.is_err() => Err(Status::failed_precondition(
                        "the switch's reply takes more memory than the node can spare; next: try again, or give the node more memory",
                    )),
                    true if open.bytes < MAX_REPLY_BYTES => return true,
                    true => Err(Status::failed_precondition(format!(
                        "the switch's reply has more than {MAX_REPLY_BYTES} bytes"
                    ))),
                    false => Ok(Arc::new(std::mem::take(&mut open.parts))),
                }
            }
            Message::Error(error) => Err(refused_with(error.code)),
            _ => return false,
        };
        let Some(open) = self.open.remove(&frame.xid) else { return false };
        open.finish(&answer);
        true
    }
}

impl Request {
    /// Forgets the readers that are gone; returns whether any is left.
    fn is_wanted(&mut self) -> bool {
        self.readers.retain(|reader| !reader.reply_to.is_closed());
        !self.readers.is_empty()
    }

    fn finish(self, answer: &QueryResult) {
        for reader in self.readers {
            // The reader may be gone.
            drop(reader.reply_to.send(answer.clone()));
        }
    }
}

fn size_of_part(frame: &Frame) -> usize {
    let mut bytes = Vec::new();
    let encoded = frame.encode(&mut bytes).map_or(u16::MAX.into(), |()| bytes.len());
    size_of::<MultipartReplyBody>() + encoded
}

/// Requests that a switch has at once.
const MAX_OPEN: usize = 16;
/// Readers that wait for their turn at one switch.
const MAX_WAITING: usize = 1_024;
/// Bytes of one reply, in any number of parts: some switches send one for each flow.
const MAX_REPLY_BYTES: usize = 256 << 20;
/// The memory that a byte of a reply takes once it is decoded, and written as text.
const MEMORY_PER_BYTE: usize = 12;

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{
        FlowStatsRequest, MultipartFlags, MultipartReply, MultipartRequestBody, PortNo,
    };
    use tokio::sync::oneshot::{self, Receiver};

    struct Session {
        queries: Queries,
        sent: u32,
    }

    impl Session {
        fn new(version: Version) -> Self {
            Self { queries: Queries::new(version), sent: 0 }
        }

        fn ask(&mut self, body: MultipartRequestBody) -> Receiver<QueryResult> {
            let (reply_to, receiver) = oneshot::channel();
            self.queries.add(Query { body, reply_to, has_progress: Arc::default() });
            self.advance();
            receiver
        }

        fn reply(&mut self, xid: u32, flags: MultipartFlags) {
            let body = MultipartReplyBody::PortStats(vec![]);
            let message = Message::MultipartReply(MultipartReply { flags, body });
            assert!(self.queries.handle_frame(&Frame {
                version: Version::V1_3,
                xid: Xid(xid),
                message
            }));
            self.advance();
        }

        fn advance(&mut self) {
            self.queries.advance(|_| {
                self.sent += 1;
                Xid(self.sent)
            });
        }
    }

    fn port(number: u32) -> MultipartRequestBody {
        MultipartRequestBody::PortStats(PortNo(number))
    }

    #[test]
    fn readers_beyond_the_open_requests_wait_their_turn() {
        let mut session = Session::new(Version::V1_3);
        let readers: Vec<_> = (1..=40).map(|number| session.ask(port(number))).collect();
        assert_eq!(session.sent as usize, MAX_OPEN);
        (1..=40).for_each(|xid| session.reply(xid, MultipartFlags::empty()));
        assert!(readers.into_iter().all(|mut it| it.try_recv().unwrap().is_ok()));
    }

    #[test]
    fn equal_requests_share_a_reply_that_is_newer_than_they_are() {
        let mut session = Session::new(Version::V1_3);
        let mut readers: Vec<_> = (0..40).map(|_| session.ask(port(1))).collect();
        session.reply(1, MultipartFlags::empty());
        assert!(readers.remove(0).try_recv().is_ok() && readers[0].try_recv().is_err());
        session.reply(2, MultipartFlags::empty());
        assert!(readers.into_iter().all(|mut it| it.try_recv().unwrap().is_ok()));
        assert_eq!(session.sent, 2);
    }

    #[test]
    fn a_reply_may_have_a_part_for_each_object() {
        let mut session = Session::new(Version::V1_3);
        let mut reader = session.ask(port(1));
        (1..20_000).for_each(|_| session.reply(1, MultipartFlags::MORE));
        session.reply(1, MultipartFlags::empty());
        assert_eq!(reader.try_recv().unwrap().unwrap().len(), 20_000);
    }

    #[test]
    fn a_request_that_the_version_lacks_fails_at_once() {
        let mut session = Session::new(Version::V1_0);
        let mut reader = session.ask(MultipartRequestBody::Flow(FlowStatsRequest {
            cookie_mask: 1,
            ..FlowStatsRequest::all()
        }));
        assert!(reader.try_recv().unwrap().unwrap_err().message().contains("OpenFlow 1.0"));
        assert_eq!(session.sent, 0);
    }
}
