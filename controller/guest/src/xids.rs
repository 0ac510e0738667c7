//! Transaction ids. The node and its guest share one connection to the switch, so the guest's messages get the node's ids.

use openflow::{Frame, Message, Xid};
use std::collections::VecDeque;

/// The guest's ids of messages that the switch may still answer.
#[derive(Debug, Default)]
pub(crate) struct Xids {
    /// Messages that have a reply. They are apart, so that no flood of writes displaces them.
    requests: VecDeque<Pair>,
    /// Messages that have an error at most.
    writes: VecDeque<Pair>,
    /// The multipart request whose last part has not been sent.
    unfinished: Option<Pair>,
}

#[derive(Clone, Copy, Debug)]
struct Pair {
    /// Nothing for a message that the guest has not sent.
    at_guest: Option<Xid>,
    at_switch: Xid,
}

/// Ids of each kind that are kept; the oldest is forgotten first.
const MAX_KEPT: usize = 65_536;

impl Xids {
    /// Returns the id under which the earlier parts of this message went to the switch.
    pub(crate) fn continued(&self, at_guest: Option<Xid>, message: &Message) -> Option<Xid> {
        let pair = self.unfinished.filter(|_| matches!(message, Message::MultipartRequest(_)))?;
        (pair.at_guest == at_guest).then_some(pair.at_switch)
    }

    /// Records that a message went to the switch.
    pub(crate) fn note(&mut self, at_guest: Option<Xid>, at_switch: Xid, message: &Message) {
        let pair = Pair { at_guest, at_switch };
        let pairs = match message {
            Message::MultipartRequest(request) if request.has_more() => {
                self.unfinished = Some(pair);
                &mut self.writes
            }
            Message::MultipartRequest(_) => {
                self.unfinished.take_if(|first| first.at_switch == at_switch);
                &mut self.requests
            }
            Message::BundleControl(_) => &mut self.requests,
            _ if message.changes_switch() => &mut self.writes,
            _ => &mut self.requests,
        };
        if pairs.len() == MAX_KEPT {
            pairs.pop_front();
        }
        pairs.push_back(pair);
    }

    /// Returns the guest's id of what `answer` is about. The id is kept until the last part of a multipart reply.
    pub(crate) fn resolve(&mut self, answer: &Frame) -> Option<Xid> {
        let is_answered = |pair: &Pair| pair.at_switch == answer.xid;
        let pair = match (self.requests.iter().position(is_answered), &answer.message) {
            (Some(index), Message::MultipartReply(reply)) if reply.has_more() => {
                Some(self.requests[index])
            }
            (Some(index), _) => self.requests.remove(index),
            // An unknown extension counts as a write, and may have a reply.
            (None, Message::Error(_) | Message::Experimenter(_)) => {
                self.writes.iter().copied().rfind(is_answered)
            }
            (None, _) => None,
        };
        pair?.at_guest
    }
}

/// Returns a reply under another transaction id. An error also has the id in the request that it quotes.
pub(crate) fn renumber(reply: &Frame, xid: Xid) -> Frame {
    const XID: std::ops::Range<usize> = 4..8;
    let mut frame = Frame { xid, ..reply.clone() };
    if let Message::Error(error) = &mut frame.message
        && error.data.get(XID) == Some(&reply.xid.0.to_be_bytes())
    {
        let mut quote = error.data.to_vec();
        quote[XID].copy_from_slice(&xid.0.to_be_bytes());
        error.data = quote.into();
    }
    frame
}
