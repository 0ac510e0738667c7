//! Sends the batches of a [`Courier`](super::Courier) to the switch, and tells it what became of them.

use crate::signature;
use crate::xids::renumber;
use migration::NodeId;
use openflow::framing::Frames;
use openflow::{ErrorCode, Frame, Message, Xid};
use seat::{GuestNote, Writer};
use state::Decider;
use std::collections::BTreeMap;
use std::time::Duration;

/// A node's connection with the switch.
pub trait Exit {
    /// Returns which node may change the switch.
    fn writer(&self) -> Writer;

    /// Returns whose guest the log names.
    fn decider(&self) -> Option<Decider>;

    /// Sends a message under `xid` or a new transaction id. Returns that id, or nothing if the fence stops it.
    fn send(&mut self, message: &Message, xid: Option<Xid>) -> Option<Xid>;
}

/// The last batch of each node.
#[derive(Debug, Default)]
pub struct Carrier {
    batches: BTreeMap<NodeId, (u64, State)>,
}

#[derive(Debug)]
enum State {
    /// It waits for the end of a hand-over, or for its term to reach this node.
    Held {
        term: u64,
        requests: Vec<Frame>,
        since: Duration,
    },
    Sent(Sent),
    /// The receipt is kept for a repetition.
    Done {
        done: usize,
        replies: Vec<u8>,
        is_told: bool,
    },
}

#[derive(Debug)]
struct Sent {
    /// The place and the original transaction id of each request.
    requests: BTreeMap<Xid, (usize, Xid)>,
    barrier: Option<Xid>,
    done: usize,
    replies: Vec<u8>,
}

/// Shorter than the time after which a courier takes the batch elsewhere.
const HOLD_FOR: Duration = Duration::from_secs(1);

impl Carrier {
    /// Takes in a [`GuestNote::Carry`].
    pub fn accept(&mut self, from: Decider, id: u64, requests: Vec<u8>, now: Duration) {
        match self.batches.get_mut(&from.node).filter(|(known, _)| *known == id) {
            Some((_, State::Done { is_told, .. })) => *is_told = false,
            Some(_) => {}
            None => {
                let requests = Frames::of(requests.into()).flatten().collect();
                self.batches
                    .insert(from.node, (id, State::Held { term: from.term, requests, since: now }));
            }
        }
    }

    /// Sends the batches that need not wait; returns a receipt that is due, and its receiver.
    pub fn next(&mut self, exit: &mut impl Exit, now: Duration) -> Option<(NodeId, GuestNote)> {
        self.batches.iter_mut().find_map(|(&node, (id, state))| {
            if let State::Held { term, requests, since } = state {
                let (named, only_reads) =
                    (exit.decider(), !requests.iter().any(|it| it.message.changes_switch()));
                let waited = now.saturating_sub(*since);
                let is_late = waited >= HOLD_FOR || named.is_some_and(|it| it.term > *term);
                *state = match exit.writer() {
                    _ if only_reads => State::Sent(Sent::send(exit, requests, waited)),
                    // Without a name, the mode has ended, and these are its last writes.
                    Writer::Ours
                        if !is_late
                            && named.is_none_or(|it| it == Decider { node, term: *term }) =>
                    {
                        State::Sent(Sent::send(exit, requests, waited))
                    }
                    Writer::Ours | Writer::Undecided | Writer::Vacant if !is_late => return None,
                    _ => State::Done { done: 0, replies: Vec::new(), is_told: false },
                };
            }
            let State::Done { done, replies, is_told: is_told @ false } = state else {
                return None;
            };
            *is_told = true;
            Some((
                node,
                GuestNote::Carried { id: *id, done: *done as u32, replies: replies.clone() },
            ))
        })
    }

    /// Takes in a message of the switch; returns whether it answers a batch.
    pub fn handle_switch(&mut self, frame: &Frame) -> bool {
        self.batches.values_mut().any(|(_, state)| {
            let State::Sent(sent) = state else { return false };
            if sent.barrier != Some(frame.xid) {
                return sent.hear(frame);
            }
            *state = State::Done {
                done: sent.done,
                replies: std::mem::take(&mut sent.replies),
                is_told: false,
            };
            true
        })
    }
}

impl Sent {
    fn send(exit: &mut impl Exit, frames: &[Frame], waited: Duration) -> Self {
        let (mut requests, mut last, mut done) = (BTreeMap::new(), None, 0);
        for Frame { xid, message, .. } in frames {
            if waited > signature::MAX_WAIT && signature::is_frequent(message) {
                done += 1;
                continue;
            }
            // The parts of one request share their transaction id.
            let same = last.filter(|(original, _)| original == xid).map(|(_, sent)| sent);
            let Some(sent) = exit.send(message, same) else { break };
            requests.entry(sent).or_insert((done, *xid));
            (last, done) = (Some((*xid, sent)), done + 1);
        }
        Self {
            requests,
            barrier: exit.send(&Message::BarrierRequest, None),
            done,
            replies: Vec::new(),
        }
    }

    fn hear(&mut self, frame: &Frame) -> bool {
        let Some(&(place, xid)) = self.requests.get(&frame.xid) else { return false };
        if matches!(&frame.message, Message::Error(it) if it.code == ErrorCode::BAD_REQUEST_IS_SLAVE)
        {
            self.done = self.done.min(place);
        }
        if place < self.done {
            // The reply was read in this version, so it can be written in it.
            let _ = renumber(frame, xid).encode(&mut self.replies);
        }
        true
    }
}
