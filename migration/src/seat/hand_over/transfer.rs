//! What parties tell each other: the engine's messages, with the state and the packet-ins that they carry.

use super::{Action, HandOvers, Party};
use crate::engine::{Event, PeerMessage};
use crate::protocol::Fact;
use crate::seat::cx::Cx;
use crate::seat::{Account, Body, HandOver, Io, SeatEvent};
use crate::{MigrationId, NodeId};
use network::{App, ImportError};
use openflow::{Frame, Message, PacketIn, Xid};

/// Bytes of application state, or of what was kept, in one message between nodes.
const CHUNK: usize = 256 << 10;

impl HandOvers {
    /// Takes in what another party says, apart from an invitation. State that has come in goes to `app`.
    pub(crate) fn handle_peer(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        message: HandOver,
        app: &mut impl App,
    ) -> Vec<Action> {
        let (id, from) = (message.migration, message.from);
        let Some(party) = self.party.as_mut().filter(|party| party.id() == id) else {
            self.keep_early(cx, message);
            return vec![];
        };
        let drive = |message| Action::Drive(Event::Peer { from, message });
        let message = match message.body {
            // These go to other handlers.
            Body::Start { .. }
            | Body::Unplugged(_)
            | Body::Late(_)
            | Body::Guest(_)
            | Body::WantCheckpoint
            | Body::Copies(_)
            | Body::App(_)
            | Body::Earlier(_) => None,
            Body::Refuse(reason) => Some(PeerMessage::Refuse(reason)),
            Body::Ready { load } => {
                let probe_us = party.probe_us(from, cx.out.unix_us());
                Some(PeerMessage::Ready { score: score(probe_us, load) })
            }
            Body::LocalState { piece, last } => {
                party.take_state(&piece);
                if last {
                    report_import(cx.out, id, app.import(&party.finish_state()));
                }
                last.then_some(PeerMessage::LocalState)
            }
            Body::Changes { piece, last } => {
                party.take_state(&piece);
                if last && !party.engine.has_all() {
                    report_import(cx.out, id, app.import_changes(&party.finish_state()));
                }
                None
            }
            Body::Taken => Some(PeerMessage::Taken),
            Body::Nothing => Some(PeerMessage::Nothing),
            Body::Collect => Some(PeerMessage::Collect),
            Body::Kept(frames) => {
                decode(cx.out, id, frames).for_each(|message| party.keep(message));
                None
            }
            Body::End(account) => {
                party.take_over(account);
                Some(PeerMessage::End)
            }
            Body::Rest(account) => {
                return vec![Action::TakeOver(party.take_over(account)), drive(PeerMessage::Rest)];
            }
        };
        message.map(drive).into_iter().collect()
    }

    /// Sends a message of the engine, after the state of `app` and all else that belongs to it. `earlier` are the
    /// packet-ins that a backup gives the winner.
    pub(crate) fn tell(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        to: NodeId,
        message: PeerMessage,
        app: &impl App,
        earlier: Vec<PacketIn>,
    ) {
        let Some(party) = &mut self.party else { return };
        let mut peer = Peer { id: party.id(), to, cx };
        let body = match message {
            PeerMessage::Start => Body::Start { terms: *party.engine.terms(), nonce: party.nonce },
            PeerMessage::Ready { .. } => Body::Ready { load: peer.cx.out.load() },
            // Later changes refer to this state. If it was lost, the same is sent again.
            PeerMessage::LocalState if party.engine.knows(Fact::Copying) => {
                return peer.send_pieces(party.copy.get_or_insert_with(|| app.export()), state);
            }
            PeerMessage::LocalState => return peer.send_state(party, app),
            PeerMessage::Earlier if earlier.is_empty() => return,
            PeerMessage::Earlier => {
                return peer.send_frames(earlier.into_iter().map(Message::PacketIn), Body::Earlier);
            }
            PeerMessage::Taken => Body::Taken,
            PeerMessage::End => {
                if let Some(copy) = &party.copy {
                    let changes = |piece, last| Body::Changes { piece, last };
                    peer.send_pieces(&app.export_changes(copy), changes);
                } else if !party.state_told || !party.refused.is_empty() {
                    peer.send_state(party, app);
                }
                // Another controller may have taken the switch before all answers were there: the target sends them again.
                if !party.refused.is_empty() {
                    peer.send_frames(party.refused.iter().cloned(), Body::Kept);
                }
                Body::End(peer.account(party))
            }
            PeerMessage::Nothing => Body::Nothing,
            PeerMessage::Collect => Body::Collect,
            PeerMessage::Rest => {
                peer.send_state(party, app);
                let held = peer.cx.gate.unanswered().cloned().map(Message::PacketIn);
                peer.send_frames(party.refused.iter().cloned().chain(held), Body::Kept);
                Body::Rest(peer.account(party))
            }
            PeerMessage::Refuse(reason) => Body::Refuse(reason),
        };
        peer.send(body);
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
        self.send_pieces(&app.export(), state);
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
        let (mut frames, mut bytes) = (Vec::new(), 0);
        for message in messages {
            let frame = Frame { version: self.cx.exit.version, xid: Xid(0), message };
            let mut encoded = Vec::new();
            if frame.encode(&mut encoded).is_err() {
                continue;
            }
            bytes += encoded.len();
            frames.push(encoded);
            if bytes >= CHUNK {
                self.send(body(std::mem::take(&mut frames)));
                bytes = 0;
            }
        }
        self.send(body(frames));
    }

    /// Returns the source's part of the report.
    fn account(&self, party: &Party) -> Account {
        Account { marks: party.report.marks.clone(), shadowed: self.cx.gate.held() as u64 }
    }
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

/// Returns the packet-ins that a backup has sent.
pub(crate) fn earlier_packets(
    out: &mut impl Io,
    id: MigrationId,
    frames: Vec<Vec<u8>>,
) -> Vec<PacketIn> {
    let packet =
        |message| if let Message::PacketIn(packet) = message { Some(packet) } else { None };
    decode(out, id, frames).filter_map(packet).collect()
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
