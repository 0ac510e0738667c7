//! What parties tell each other: the engine's messages, with the state and the packet-ins that they carry.

use super::{HandOvers, Party, restart};
use crate::seat::cx::Cx;
use crate::seat::{Account, Body, Cut, Ending, HandOver, Io, SeatEvent};
use crate::stream::buffer::{Origin, Run};
use migration::delivery::{Delivery, Name, Position};
use migration::engine::{PeerMessage, Side, Timer};
use migration::protocol::Fact;
use migration::report::{Message as Kind, What};
use migration::{MigrationId, NodeId};
use network::{App, ImportError};
use openflow::{Frame, Message, PacketIn, Version, Xid};
use std::time::Duration;

/// Bytes of application state, or of what was kept, in one message between nodes.
const CHUNK: usize = 256 << 10;
/// By so much the answers of equally near candidates may differ.
const JITTER_US: u64 = 3_000;

impl HandOvers {
    /// Takes in what another party says, apart from an invitation. State that has come in goes to `app`. Returns the message for the
    /// engine, and with a last word the packet-ins that the party could not finish.
    pub(crate) fn handle_peer(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        message: HandOver,
        app: &mut impl App,
    ) -> Option<(PeerMessage, Option<Vec<Run>>)> {
        let (id, from) = (message.migration, message.from);
        let Some(party) = self.party.as_mut().filter(|party| party.id() == id) else {
            self.keep_early(cx, message);
            return None;
        };
        let is_last = matches!(message.body, Body::Last { .. });
        let message = match message.body {
            Body::Refuse(reason) => Some(PeerMessage::Refuse(reason)),
            Body::Ready { load } => {
                let probe_us = party.probe_us(from, cx.out.leader_us());
                party.poll = party.poll.min(poll(probe_us, load));
                Some(PeerMessage::Ready { score: score(probe_us, load) })
            }
            Body::LocalState { piece, last } => {
                party.take_state(&piece);
                if last {
                    let result = app.import(&party.finish_state(), now(cx.out));
                    report_import(cx.out, id, result);
                }
                last.then_some(PeerMessage::LocalState)
            }
            Body::Changes { piece, last } => {
                party.take_state(&piece);
                if last && !party.engine.has_all() {
                    let result = app.import_changes(&party.finish_state(), now(cx.out));
                    report_import(cx.out, id, result);
                }
                None
            }
            Body::Taken => Some(PeerMessage::Taken),
            Body::Nothing => {
                mark!(source_without_cut_leaves_refused_answers, !party.kept.is_empty());
                party.take_kept();
                Some(PeerMessage::Nothing)
            }
            Body::Collect => Some(PeerMessage::Collect),
            Body::Kept(frames) => {
                party.kept.extend(decode(cx.out, id, frames));
                None
            }
            Body::Backlog { first, packets } => {
                // It is sent again from the start if the winner asks.
                if first == 0 {
                    party.backlog = Default::default();
                }
                let is_next = first == party.backlog.count();
                for (frame, position) in packets.into_iter().filter(|_| is_next) {
                    for packet in packets_of(cx.out, id, vec![frame]) {
                        let packet = packet.with_origin(Origin::Handed(position));
                        party.backlog.push(packet, cx.gate.max_intake());
                    }
                }
                // Otherwise a long backlog would use up the wait for the source.
                if !party.engine.lacks_marker() {
                    extend_wait(cx.out, party);
                }
                None
            }
            Body::Progress => {
                extend_wait(cx.out, party);
                None
            }
            // A part was lost, or an heir will collect all of it.
            Body::Ending(it)
                if it.backlog != party.backlog.count()
                    || (!it.is_rest && party.engine.side() == Side::Heir) =>
            {
                None
            }
            Body::Ending(ending) | Body::Last { ending, .. } => {
                let Ending { account, is_rest, cut, waited_ms, backlog: _ } = ending;
                if party.backlog.shed() > 0 && !party.engine.has_all() {
                    cx.out.report(SeatEvent::Shed(party.backlog.shed()));
                    party.note_shed(party.backlog.shed());
                }
                let backlog = std::mem::take(&mut party.backlog)
                    .into_packets(cx.out.now(), Duration::from_millis(waited_ms));
                party.cut_of_source.get_or_insert(cut);
                let message = if is_rest {
                    PeerMessage::Rest
                } else if is_last {
                    PeerMessage::Last
                } else {
                    PeerMessage::End
                };
                return Some((message, Some(party.take_over(account, backlog))));
            }
            // The seat routes all else to other parts.
            _ => None,
        };
        Some((message?, None))
    }

    /// Sends a message of the engine, after the state of `app` and all else that belongs to it. `earlier` are the
    /// packet-ins that a backup gives the winner, and `cut` is where a source has cut.
    pub(crate) fn tell(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        to: NodeId,
        message: PeerMessage,
        app: &impl App,
        earlier: Vec<PacketIn>,
        cut: Cut,
    ) {
        let Some(party) = &mut self.party else { return };
        let mut peer = Peer { id: party.id(), to, cx };
        let body = match message {
            PeerMessage::Start => Body::Start { terms: *party.engine.terms(), nonce: party.nonce },
            PeerMessage::Ready { .. } => Body::Ready { load: peer.cx.out.load() },
            // Later changes refer to this state. If it was lost, the same is sent again.
            PeerMessage::LocalState if party.engine.knows(Fact::Copying) => {
                let now = now(peer.cx.out);
                return peer
                    .send_pieces(party.copy.get_or_insert_with(|| app.export_copy(now)), state);
            }
            PeerMessage::LocalState => return peer.send_state(party, app),
            PeerMessage::Earlier if earlier.is_empty() => return,
            PeerMessage::Earlier => {
                mark!(backup_sends_earlier_packet_ins);
                return peer.send_frames(earlier.into_iter().map(Message::PacketIn), Body::Earlier);
            }
            PeerMessage::Taken => Body::Taken,
            PeerMessage::End | PeerMessage::Last => {
                peer.send_changes(party, app);
                peer.send_backlog(party, cut, false)
            }
            PeerMessage::Nothing if party.refused.is_empty() => Body::Nothing,
            // The source's copies begin after these answers, and the winner may find no others.
            PeerMessage::Nothing => {
                peer.send_frames(party.refused.iter().cloned(), Body::Kept);
                Body::Nothing
            }
            PeerMessage::Collect => Body::Collect,
            PeerMessage::Rest => {
                peer.send_state(party, app);
                let (gate, is_backlog) = (peer.cx.gate, peer.holds_backlog(party));
                let held =
                    gate.since_cut().take_while(|_| !is_backlog).cloned().map(Message::PacketIn);
                peer.send_frames(party.refused.iter().cloned().chain(held), Body::Kept);
                peer.send_backlog(party, cut, true)
            }
            PeerMessage::Refuse(reason) => Body::Refuse(reason),
        };
        peer.send(body);
    }

    /// Tells the target of the last `checkpoint`. It answers its copies from `after` on, and first those that are `sent` to it.
    pub(crate) fn tell_last(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        app: &impl App,
        checkpoint: Name,
        after: Position,
        sent: Vec<Run>,
    ) {
        let Some(party) = &mut self.party else { return };
        party.note(What::Sent(Kind::CheckpointOut), None, cx.out.leader_us());
        let left = cx.gate.backlog().len().saturating_sub(sent.len()) as u64;
        let mut peer = Peer { id: party.id(), to: party.engine.target_node(), cx };
        peer.send_changes(party, app);
        let ending = peer.send_packets(party, sent.into_iter());
        peer.send(Body::Last { checkpoint, after, left, ending });
    }

    /// Records that this checkpoint has come, and how many packet-ins the source has `left` to the copies.
    pub(crate) fn note_last(&mut self, out: &impl Io, left: u64) {
        if let Some(party) = &mut self.party {
            party.note(What::Got(Kind::CheckpointIn), None, out.leader_us());
            party.left = left;
        }
    }
}

/// The way to another party. What is long takes several messages.
struct Peer<'a, 'b, O> {
    cx: &'a mut Cx<'b, O>,
    to: NodeId,
    id: MigrationId,
}

impl<O: Io> Peer<'_, '_, O> {
    fn send(&mut self, body: Body) {
        self.cx.tell(self.to, self.id, body);
    }

    fn send_state(&mut self, party: &mut Party, app: &impl App) {
        party.state_told = true;
        let bytes = app.export(now(self.cx.out));
        self.send_pieces(&bytes, state);
    }

    fn send_pieces(&mut self, mut rest: &[u8], body: fn(Vec<u8>, bool) -> Body) {
        while rest.len() > CHUNK {
            self.send(body(rest[..CHUNK].to_vec(), false));
            rest = &rest[CHUNK..];
        }
        self.send(body(rest.to_vec(), true));
    }

    fn send_frames(
        &mut self,
        messages: impl Iterator<Item = Message>,
        body: fn(Vec<Vec<u8>>) -> Body,
    ) {
        let version = self.cx.exit.version;
        let frames = messages.filter_map(|it| encode(version, it));
        if self.send_chunks(frames, Vec::len, |_, it| body(it)) == 0 {
            self.send(body(Vec::new()));
        }
    }

    /// Sends `items` in messages of bounded size; returns their number. `body` also gets the number of those that were sent before.
    fn send_chunks<T>(
        &mut self,
        items: impl Iterator<Item = T>,
        size: impl Fn(&T) -> usize,
        body: impl Fn(u64, Vec<T>) -> Body,
    ) -> u64 {
        let (mut items, mut chunk, mut bytes, mut sent) = (items.peekable(), Vec::new(), 0, 0);
        while let Some(item) = items.next() {
            bytes += size(&item);
            chunk.push(item);
            if bytes >= CHUNK || items.peek().is_none() {
                let first = sent;
                (sent, bytes) = (sent + chunk.len() as u64, 0);
                self.send(body(first, std::mem::take(&mut chunk)));
            }
        }
        sent
    }

    /// Returns whether what a deposed source holds back belongs to its backlog. The winner's checkpoints need the positions.
    fn holds_backlog(&self, party: &Party) -> bool {
        party.engine.side() == Side::Source && self.cx.view.status.delivery == Delivery::AtLeastOnce
    }

    /// Sends what the target lacks of the state, and the answers that the switch has refused because another controller had taken it.
    fn send_changes(&mut self, party: &mut Party, app: &impl App) {
        if let Some(copy) = &party.copy {
            let bytes = app.export_changes(copy, now(self.cx.out));
            self.send_pieces(&bytes, |piece, last| Body::Changes { piece, last });
        } else if !party.state_told || !party.refused.is_empty() {
            self.send_state(party, app);
        }
        if !party.refused.is_empty() {
            self.send_frames(party.refused.iter().cloned(), Body::Kept);
        }
    }

    /// Sends the source's backlog; returns its last word.
    fn send_backlog(&mut self, party: &Party, cut: Cut, is_rest: bool) -> Body {
        let (gate, with_held) = (self.cx.gate, is_rest && self.holds_backlog(party));
        mark!(deposed_source_hands_over_positions, with_held && gate.held() > 0);
        let packets = gate.backlog().iter().chain(gate.kept().take_while(|_| with_held).cloned());
        Body::Ending(Ending { is_rest, cut, ..self.send_packets(party, packets) })
    }

    fn send_packets(&mut self, party: &Party, packets: impl Iterator<Item = Run>) -> Ending {
        let version = self.cx.exit.version;
        let packets = packets.filter_map(|held| {
            let frame = encode(version, Message::PacketIn(held.packet()?.clone()))?;
            Some((frame, held.stamp().map(|stamp| stamp.position)))
        });
        let body = |first, packets| Body::Backlog { first, packets };
        let backlog = self.send_chunks(packets, |(frame, _)| frame.len(), body);
        let waited_ms =
            self.cx.gate.backlog().describe(self.cx.out.now()).waited.as_millis() as u64;
        Ending {
            account: self.account(party),
            is_rest: false,
            backlog,
            waited_ms,
            cut: Cut::default(),
        }
    }

    fn account(&self, party: &Party) -> Account {
        Account { marks: party.report.marks.clone(), shadowed: self.cx.gate.held() as u64 }
    }
}

/// Gives a source that makes progress more time for its last word.
fn extend_wait(out: &mut impl Io, party: &Party) {
    if party.engine.knows(Fact::Committed) && !party.engine.has_all() {
        restart(out, Timer::Forward);
    }
}

pub(crate) fn encode(version: Version, message: Message) -> Option<Vec<u8>> {
    let mut encoded = Vec::new();
    Frame { version, xid: Xid(0), message }.encode(&mut encoded).ok().map(|_| encoded)
}

fn now(out: &mut impl Io) -> Duration {
    out.look_at_clock();
    out.now()
}

fn state(piece: Vec<u8>, last: bool) -> Body {
    Body::LocalState { piece, last }
}

/// Addresses are learnt again from traffic, so a hand-over does not fail for want of them.
fn report_import(out: &mut impl Io, id: MigrationId, result: Result<(), ImportError>) {
    if let Err(error) = result {
        out.report(SeatEvent::Unreadable(id, &error));
    }
}

/// Returns the packet-ins that another node has sent.
pub(crate) fn packets_of(out: &mut impl Io, id: MigrationId, frames: Vec<Vec<u8>>) -> Vec<Run> {
    let packet =
        |message| if let Message::PacketIn(packet) = message { Some(packet) } else { None };
    decode(out, id, frames).filter_map(packet).map(|it| Run::owning(it, None)).collect()
}

/// Returns the messages that another party has handed over, and reports those that cannot be read.
fn decode(
    out: &mut impl Io,
    id: MigrationId,
    frames: Vec<Vec<u8>>,
) -> impl Iterator<Item = Message> {
    let read = move |bytes: Vec<u8>| {
        let frame = Frame::decode(&bytes.into());
        frame.inspect_err(|refusal| out.report(SeatEvent::Unreadable(id, refusal))).ok()
    };
    frames.into_iter().filter_map(read).map(|frame| frame.message)
}

/// How long a node with this probe and load would take, as in a queue that is so busy; less is better.
fn score(probe_us: u64, load: u32) -> u64 {
    let idle = 1_001 - u64::from(load.min(1_000));
    probe_us.saturating_mul(1_000) / idle
}

/// Returns how long a better answer than this one is waited for. No score is below its probe, so nobody can beat an idle node that
/// answers first. A probe is less than half of a move, so the limit is a small part of the move.
fn poll(probe_us: u64, load: u32) -> Duration {
    let beatable_us = score(probe_us, load).saturating_sub(probe_us);
    Duration::from_micros(beatable_us.min(probe_us / 3 + JITTER_US))
}

#[cfg(test)]
mod tests {
    use super::score;

    #[test]
    fn a_busy_node_scores_as_if_it_were_further_away() {
        assert!(score(1_000, 0) < score(1_100, 0));
        assert!(score(1_000, 500) > score(1_900, 0));
        assert!(score(1_000, u32::MAX) < u64::MAX);
    }
}
