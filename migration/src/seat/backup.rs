//! Packet-ins that a backup gives the winner of a race which lost a party.

use super::hand_over::decode;
use super::{Body, Held, Io, Seat};
use crate::engine::{Event, Standing};
use crate::gate::Mode;
use crate::ownership::{Level, Migration};
use crate::{MigrationId, NodeId};
use network::App;
use openflow::Message;

impl<A: App> Seat<A> {
    /// Tells the engine how far the log says that its migration has come.
    pub(super) fn follow_migration(&mut self, out: &mut impl Io, migration: &Migration) {
        let raced = migration.candidates.len() > 1;
        let lost_a_party = migration.token != migration.reserved;
        // With guests, every node receives every packet-in.
        let uses = raced && lost_a_party && !self.exit.has_guest && self.log.level >= Level::THIRD;
        if let Some(party) = &mut self.party {
            party.engine.use_backups(uses && migration.winner != Some(migration.source));
        }
        self.drive(out, Event::Log(Standing::of(migration)));
    }

    /// Sends `winner` what came before its marker. This node keeps it too, because the winner may die as well.
    pub(super) fn tell_earlier(&mut self, out: &mut impl Io, winner: NodeId, id: MigrationId) {
        let earlier: Vec<_> = self.gate.show_before(winner).filter_map(Held::message).collect();
        if !earlier.is_empty() {
            self.tell_frames(out, winner, id, earlier, Body::Earlier);
        }
    }

    /// Takes in a backup's packet-ins. The winner does not wait for them, so they may come after the hand-over.
    pub(super) fn take_earlier(
        &mut self,
        out: &mut impl Io,
        id: MigrationId,
        frames: Vec<Vec<u8>>,
    ) {
        if Some(id) <= self.checkpoints.replayed_in {
            return;
        }
        let held = |message| match message {
            Message::PacketIn(packet) => Some(Held::Packet(packet, None)),
            _ => None,
        };
        let packets: Vec<Held> = decode(out, id, frames).into_iter().filter_map(held).collect();
        self.packet_ins += packets.len() as u64;
        if self.gate.mode() == Mode::Buffer {
            self.gate.take_over(packets);
        } else {
            self.pass_all(out, packets.into());
        }
    }
}
