//! Questions that people ask a switch, and the answers, which may come in many parts.

use crate::registry::{Answer, Question};
use migration::seat::Outside;
use openflow::{Frame, Message, MultipartReplyBody, MultipartRequest, Xid};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::oneshot;

/// The questions of one session that are not answered yet.
#[derive(Debug, Default)]
pub(super) struct Questions(BTreeMap<Xid, Open>);

#[derive(Debug)]
struct Open {
    tell: oneshot::Sender<Answer>,
    parts: Vec<MultipartReplyBody>,
    asked_at: Duration,
}

/// Questions that may wait at once for one switch.
const MAX_OPEN: usize = 16;
/// Parts of one answer, each of up to 64 KiB.
const MAX_PARTS: usize = 4_096;
/// Time after which a question no longer takes a place.
const PATIENCE: Duration = Duration::from_secs(30);

impl Questions {
    /// Asks the switch, unless too many questions wait.
    pub(super) fn ask(&mut self, out: &mut impl Outside, question: Question) {
        let now = out.now();
        // Whoever has asked may have gone.
        self.0.retain(|_, open| !open.tell.is_closed() && now < open.asked_at + PATIENCE);
        let Question { body, tell } = question;
        if self.0.len() >= MAX_OPEN {
            let why = format!("{MAX_OPEN} questions wait for the switch already");
            return drop(tell.send(Err(why)));
        }
        let xid = out.send(&Message::MultipartRequest(MultipartRequest::new(body)));
        self.0.insert(xid, Open { tell, parts: Vec::new(), asked_at: now });
    }

    /// Takes in a message if it is an answer; returns whether it is.
    pub(super) fn hear(&mut self, frame: &Frame) -> bool {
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
            Message::Error(error) => Err(format!("the switch refuses to tell: {}", error.code)),
            _ => return false,
        };
        let Some(open) = self.0.remove(&frame.xid) else { return false };
        drop(open.tell.send(answer));
        true
    }
}
