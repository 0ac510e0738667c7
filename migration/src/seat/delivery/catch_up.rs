//! Brings a node in step that has not followed the switch: a next standby, or the candidate of a move.
//!
//! ```text
//!   node                      switch                owner       standby
//!     |── masks, barrier ───────>|                    |            |
//!     |<─ barrier reply ─────────|                    |            |      the stream has no hole from here on
//!     |── WantCheckpoint ────────────────────────────>|            |
//!     |<─ checkpoint c ──────────|<───────────────────|            |
//!     |── Want(c) ────────────────────────────────────────────────>|
//!     |<─ the unanswered packet-ins before c ──────────────────────|      then it proposes `Op::InStep`
//! ```
//!
//! The node also gets in step once the owner has answered up to `c`, but an overloaded owner needs seconds for that.

use super::{Checkpoints, Packed};
use crate::apps::replica::{Assembly, Piece};
use crate::delivery::{Excerpt, Name};
use crate::gate::Mode;
use crate::ownership::Op;
use crate::seat::cx::Cx;
use crate::seat::packets::PACKET_OVERHEAD;
use crate::seat::requests::Request;
use crate::seat::{Body, Io};
use crate::{MigrationId, NodeId, Token};
use openflow::{Frame, Message, Xid};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a node that catches up and a standby tell each other.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum CopiesNote {
    /// To the standby: my copies begin at this checkpoint, if I have seen one.
    Want(Option<Name>),
    /// The answer: a piece of the copies before it.
    Piece(Piece),
    /// The answer of a standby that does not know what is answered.
    NotInStep,
}

/// Whether a session follows the switch's packet-ins.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Feed {
    /// It does not ask for them.
    Off,
    /// It has asked. What comes before the barrier reply may be from an earlier time of following.
    Opening,
    /// It follows them.
    On,
}

/// What a node keeps while it catches up.
#[derive(Clone, Debug, Default)]
pub(super) struct CatchUp {
    /// The standby that was last asked, and for what.
    asked: Option<(NodeId, Option<Name>)>,
    /// The standbys that are not in step themselves.
    lacking: BTreeSet<NodeId>,
    pieces: Assembly,
    /// Copies that end at a checkpoint which has not come here yet.
    early: Option<Excerpt<Packed>>,
    /// The token under which this node has told the log that it is in step.
    reported: Option<Token>,
}

/// The nodes that wait for this standby's copies up to a checkpoint.
pub(super) type Askers = BTreeMap<NodeId, Name>;

impl Checkpoints {
    /// Returns whether this node has all that the switch sends from now on.
    pub(crate) fn has_feed(&self) -> bool {
        self.feed == Feed::On
    }

    /// Begins or ends to follow the switch, as the log says.
    pub(super) fn follow_feed(&mut self, cx: &mut Cx<'_, impl Io>) {
        if !cx.view.log.is_catching_up {
            self.catch_up = CatchUp::default();
        }
        if cx.view.log.follows == (self.feed != Feed::Off) {
            return;
        }
        self.feed = if cx.view.log.follows { Feed::Opening } else { Feed::Off };
        self.forget_stream(cx);
        if self.feed == Feed::Opening {
            cx.request(Request::Feed, &Message::BarrierRequest);
        }
    }

    /// Takes in that the switch has set the masks.
    pub(crate) fn open_feed(&mut self, cx: &mut Cx<'_, impl Io>) {
        if self.feed == Feed::Opening {
            self.feed = Feed::On;
            self.ask_owner(cx);
        }
    }

    /// Has the next step repeat its question or its report, which may have been lost.
    pub(crate) fn repeat_catch_up(&mut self) {
        (self.catch_up.asked, self.catch_up.reported) = (None, None);
    }

    /// Takes the next step of catching up. `has_state` says whether the applications have their state.
    pub(crate) fn catch_up(&mut self, cx: &mut Cx<'_, impl Io>, has_state: bool) {
        if !self.has_feed() {
            return;
        }
        let (is_on, log, progress) = (self.is_on(), &cx.view.log, &mut self.catch_up);
        // The stamps of what a gate holds must keep their numbers.
        let fits = |excerpt: &mut Excerpt<_>| {
            cx.gate.mode() == Mode::Discard && self.copies.continues(excerpt)
        };
        if let Some(excerpt) = progress.early.take_if(fits) {
            self.copies.prepend(excerpt, |packet| {
                packet.map_or(0, |packet| packet.unpack().data.len()) + PACKET_OVERHEAD
            });
        }
        // If no standby is in step either, waiting would protect nothing.
        let standby = log.standbys.iter().find(|node| !progress.lacking.contains(node));
        if let Some(&standby) = standby.filter(|_| is_on && !self.copies.is_in_step()) {
            let first = self.copies.first_checkpoint();
            if progress.asked.replace((standby, first)) != Some((standby, first)) {
                send_note(cx, standby, CopiesNote::Want(first));
            }
        } else if has_state && progress.reported.replace(log.token) != Some(log.token) {
            cx.out.propose(Op::InStep { dpid: cx.view.dpid, token: log.token, node: cx.out.me() });
        }
    }

    /// Takes in what another node says about copies.
    pub(crate) fn handle_note(&mut self, cx: &mut Cx<'_, impl Io>, from: NodeId, note: CopiesNote) {
        let progress = &mut self.catch_up;
        match note {
            CopiesNote::Want(_) if !self.copies.is_in_step() => {
                send_note(cx, from, CopiesNote::NotInStep);
            }
            CopiesNote::Want(first) => {
                self.askers.extend(first.map(|name| (from, name)));
                self.share_copies(cx);
            }
            _ if progress.asked.is_none_or(|(standby, _)| standby != from) => {}
            CopiesNote::NotInStep => _ = progress.lacking.insert(from),
            CopiesNote::Piece(piece) => {
                if let Some(excerpt) = progress.pieces.add::<Excerpt<Vec<u8>>>(piece) {
                    progress.early = excerpt.try_map(decode);
                }
            }
        }
    }

    /// Sends the copies to the nodes whose first checkpoint has come here too.
    pub(super) fn share_copies(&mut self, cx: &mut Cx<'_, impl Io>) {
        let version = cx.exit.version;
        let encode = |packet: &Packed| {
            let (message, mut bytes) = (Message::PacketIn(packet.unpack()), Vec::new());
            openflow::encode(version, Xid(0), &message, &mut bytes).ok().map(|_| bytes)
        };
        self.askers.retain(|&node, &mut first| {
            let Some(excerpt) = self.copies.excerpt(first) else {
                return !cx.view.log.standbys.contains(&node)
                    && cx.view.log.followers.contains(&node);
            };
            for piece in excerpt.try_map(encode).iter().flat_map(Piece::of) {
                send_note(cx, node, CopiesNote::Piece(piece));
            }
            false
        });
    }
}

fn decode(bytes: Vec<u8>) -> Option<Packed> {
    let Message::PacketIn(packet) = Frame::decode(&bytes.into()).ok()?.message else { return None };
    Some(Packed::of(&packet))
}

fn send_note(cx: &mut Cx<'_, impl Io>, to: NodeId, note: CopiesNote) {
    cx.tell(to, MigrationId::default(), Body::Copies(note));
}
