//! Matches operators' multipart requests with the switch's replies.

use crate::registry::{Query, QueryResult};
use migration::seat::Io;
use openflow::{Frame, Message, MultipartReplyBody, MultipartRequest, Xid};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::oneshot;

/// The outstanding requests of one session.
#[derive(Debug, Default)]
pub(super) struct Queries(BTreeMap<Xid, Open>);

#[derive(Debug)]
struct Open {
    reply_to: oneshot::Sender<QueryResult>,
    parts: Vec<MultipartReplyBody>,
    sent_at: Duration,
}

/// Maximum outstanding requests per switch.
const MAX_OPEN: usize = 16;
/// Parts of one answer, each of up to 64 KiB.
const MAX_PARTS: usize = 4_096;
/// Time after which a request no longer counts as outstanding.
const TIMEOUT: Duration = Duration::from_secs(30);

impl Queries {
    /// Sends a request, unless too many are outstanding.
    pub(super) fn send(&mut self, out: &mut impl Io, query: Query) {
        let now = out.now();
        // The requester may be gone.
        self.0.retain(|_, open| !open.reply_to.is_closed() && now < open.sent_at + TIMEOUT);
        let Query { body, reply_to } = query;
        if self.0.len() >= MAX_OPEN {
            let why = format!("{MAX_OPEN} requests to the switch are already outstanding");
            return drop(reply_to.send(Err(why)));
        }
        let xid = out.send(&Message::MultipartRequest(MultipartRequest::new(body)));
        self.0.insert(xid, Open { reply_to, parts: Vec::new(), sent_at: now });
    }

    /// Consumes a message if it is a reply to a request; returns whether it is.
    pub(super) fn handle_frame(&mut self, frame: &Frame) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let answer = match &frame.message {
            Message::MultipartReply(reply) => {
                let Some(open) = self.0.get_mut(&frame.xid) else { return false };
                open.parts.push(reply.body.clone());
                match reply.has_more() {
                    true if open.parts.len() < MAX_PARTS => return true,
                    true => Err(format!("the answer has more than {MAX_PARTS} parts")),
                    false => Ok(std::mem::take(&mut open.parts)),
                }
            }
            Message::Error(error) => Err(format!("the switch refused the request: {}", error.code)),
            _ => return false,
        };
        let Some(open) = self.0.remove(&frame.xid) else { return false };
        drop(open.reply_to.send(answer));
        true
    }
}
