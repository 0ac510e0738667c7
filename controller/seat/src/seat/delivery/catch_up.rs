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
//! The node asks all standbys at once, because one of them may be far away or frozen. It also gets in step once the owner has answered up to `c`,
//! but an overloaded owner needs seconds for that.

use super::Checkpoints;
use crate::apps::replica::{Assembly, Piece};
use crate::seat::cx::Cx;
use crate::seat::requests::Request;
use crate::seat::{Body, Io};
use crate::stream::Excerpt;
use crate::stream::buffer::Run;
use migration::delivery::Name;
use migration::gate::Mode;
use migration::{MigrationId, NodeId, Token};
use openflow::{Frame, Message, Version};
use serde::{Deserialize, Serialize};
use state::Op;
use std::collections::{BTreeMap, BTreeSet};

/// What a node that lacks copies and a standby tell each other.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum CopiesNote {
    /// To the standby: my copies begin at this checkpoint, if I have seen one.
    Want(Option<Name>),
    /// The answer: a piece of the copies before it.
    Piece(Piece),
    /// The answer of a standby that does not know what is answered.
    NotInStep,
    /// From a take-over: send all that you have before my checkpoint.
    Gather(Name),
    /// The answer: a piece of the offer for this checkpoint, or that there is none.
    Offer(Name, Option<Piece>),
    /// From a source, to a candidate that may win before it has seen that the switch carries out bundles.
    TakesBundles,
}

/// Whether a session follows the switch's packet-ins.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Feed {
    /// It does not ask for them.
    Off,
    /// It has asked. What comes before the barrier reply may be from an earlier time of following.
    /// Its own checkpoints from this one on follow that barrier.
    Opening(Name),
    /// It follows them.
    On,
}

/// What a node keeps while it catches up.
#[derive(Clone, Debug, Default)]
pub(super) struct CatchUp {
    /// The standbys that were asked, and for what.
    asked: BTreeMap<NodeId, Option<Name>>,
    /// The standbys that are not in step themselves, or have more copies than this node has memory for.
    lacking: BTreeSet<NodeId>,
    pieces: BTreeMap<NodeId, Assembly>,
    /// Copies that end at a checkpoint which has not come here yet.
    early: Option<Excerpt<Run>>,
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
        let follows = cx.view.log.follows;
        if follows == (self.feed != Feed::Off) {
            return;
        }
        // The log also dismisses a node that cannot serve for a moment. Its copies may be the only ones until it has a successor.
        if !follows && self.is_on() && cx.out.read(|state| state.lacks_standby(cx.view.dpid)) {
            mark!(dismissed_node_keeps_its_copies, self.copies.kept().packets() > 0);
            return;
        }
        let (feed, request) = match follows {
            true => (Feed::Opening(self.next), Request::Feed),
            false => (Feed::Off, Request::FeedEnd),
        };
        self.feed = feed;
        self.forget_stream(cx);
        cx.request(request, &Message::BarrierRequest);
    }

    /// Takes in that the last copy of an earlier feed has come. A hole follows it, and no take-over could tell where.
    pub(crate) fn end_feed(&mut self, gate: Mode) {
        if !self.has_feed() && gate == Mode::Discard {
            mark!(copies_of_an_earlier_feed_are_dropped, self.copies.kept().packets() > 0);
            self.copies.reset();
        }
    }

    /// Takes in that the switch has set the masks; returns whether this node has waited for that.
    pub(crate) fn open_feed(&mut self, cx: &mut Cx<'_, impl Io>) -> bool {
        let opens = matches!(self.feed, Feed::Opening(_));
        if opens {
            self.feed = Feed::On;
            self.ask_owner(cx);
        }
        opens
    }

    /// Tells the candidates that are not in step what they cannot have seen.
    pub(crate) fn brief_candidates(&self, cx: &mut Cx<'_, impl Io>) {
        let log = &cx.view.log;
        for &node in log.late.iter().filter(|_| self.bundles()) {
            send_note(cx, node, CopiesNote::TakesBundles);
        }
    }

    /// Has the next step repeat its question or its report, which may have been lost.
    pub(super) fn repeat_catch_up(&mut self) {
        (self.catch_up.asked, self.catch_up.reported) = (BTreeMap::new(), None);
    }

    /// Takes the next step of catching up. `has_state` says whether the applications have their state.
    pub(crate) fn catch_up(&mut self, cx: &mut Cx<'_, impl Io>, has_state: bool) {
        if !self.has_feed() {
            return;
        }
        let gets_copies = self.expects_copies();
        let (log, progress) = (&cx.view.log, &mut self.catch_up);
        // The stamps of what a gate holds must keep their numbers.
        let fits = |excerpt: &mut Excerpt<_>| {
            cx.gate.mode() == Mode::Discard
                && !self.copies.is_in_step()
                && self.copies.continues(excerpt)
        };
        if let Some(excerpt) = progress.early.take_if(fits) {
            self.copies.prepend(excerpt);
            // The standby that has sent these may be dismissed before it answers a take-over, so this node answers again.
            let offered_to = self.offered_to.take().filter(|it| self.copies.has_checkpoint(it.1));
            mark!(new_standby_offers_again, offered_to.is_some());
            self.gatherer = self.gatherer.or(offered_to);
        }
        // If no standby is in step either, waiting protects only the copies of one that would be dismissed. No move waits for that.
        let displaces = || {
            !log.late.contains(&cx.out.me())
                && cx.out.read(|state| state.replaces_standby(cx.view.dpid))
        };
        let standbys = log.standbys.iter().filter(|node| !progress.lacking.contains(node));
        if gets_copies
            && !self.copies.is_in_step()
            && (standbys.clone().next().is_some() || displaces())
        {
            mark!(new_standby_finds_none_in_step, standbys.clone().next().is_none());
            let first = self.copies.first_checkpoint();
            for &standby in standbys {
                if progress.asked.insert(standby, first) != Some(first) {
                    send_note(cx, standby, CopiesNote::Want(first));
                }
            }
        } else if has_state && progress.reported.replace(log.token) != Some(log.token) {
            cx.out.propose(Op::InStep { dpid: cx.view.dpid, token: log.token, node: cx.out.me() });
        }
    }

    /// Takes in what another node says about copies; returns whether it was the last thing that a replay needed.
    pub(crate) fn handle_note(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        from: NodeId,
        note: CopiesNote,
    ) -> bool {
        let (is_in_step, is_ahead) = (self.is_in_step(), self.is_ahead());
        let progress = &mut self.catch_up;
        match note {
            CopiesNote::TakesBundles => self.takes_bundles = true,
            CopiesNote::Gather(name) => self.handle_gather(cx, from, name),
            CopiesNote::Offer(name, piece) => return self.handle_offer(cx, from, name, piece),
            CopiesNote::Want(_) if !is_in_step || is_ahead || self.given.is_ahead() => {
                mark!(former_owner_is_asked_for_dropped_copies, is_in_step && is_ahead);
                send_note(cx, from, CopiesNote::NotInStep);
            }
            CopiesNote::Want(first) => {
                self.askers.extend(first.map(|name| (from, name)));
                self.share_copies(cx);
            }
            _ if is_in_step || !progress.asked.contains_key(&from) => {}
            CopiesNote::NotInStep => _ = progress.lacking.insert(from),
            CopiesNote::Piece(piece) if piece.exceeds(cx.gate.max_intake()) => {
                progress.lacking.insert(from);
            }
            CopiesNote::Piece(piece) => {
                let pieces = progress.pieces.entry(from).or_default();
                if let Some(excerpt) = pieces.add::<Excerpt<Vec<u8>>>(piece) {
                    progress.early = excerpt.try_map(decode);
                }
            }
        }
        false
    }

    /// Sends the copies to the nodes whose first checkpoint has come here too.
    pub(super) fn share_copies(&mut self, cx: &mut Cx<'_, impl Io>) {
        if self.is_ahead() {
            return;
        }
        let version = cx.exit.version;
        self.askers.retain(|&node, &mut first| {
            let Some(excerpt) = self.copies.excerpt(first).filter(|_| !self.given.is_ahead())
            else {
                return !cx.view.log.standbys.contains(&node)
                    && cx.view.log.followers.contains(&node);
            };
            for piece in excerpt.try_map(|it| encode(version, &it)).iter().flat_map(Piece::of) {
                send_note(cx, node, CopiesNote::Piece(piece));
            }
            false
        });
    }
}

pub(super) fn encode(version: Version, packet: &Run) -> Option<Vec<u8>> {
    crate::seat::hand_over::encode(version, Message::PacketIn(packet.unpack()))
}

pub(super) fn decode(bytes: Vec<u8>) -> Option<Run> {
    let Message::PacketIn(packet) = Frame::decode(&bytes.into()).ok()?.message else { return None };
    Some(Run::owning(packet, None))
}

pub(super) fn send_note(cx: &mut Cx<'_, impl Io>, to: NodeId, note: CopiesNote) {
    cx.tell(to, MigrationId::default(), Body::Copies(note));
}
