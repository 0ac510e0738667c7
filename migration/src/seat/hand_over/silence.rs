//! Tells a slow source from one whose messages do not reach its winner. Nobody answers the switch while the winner waits for either.
//!
//! A source sends heartbeats from its choice until the move ends. The winner waits long only while those arrive. Both count ticks
//! and not time, so a winner that has stood still does not blame its source.

use super::HandOvers;
use crate::engine::Side;
use crate::ownership::Level;
use crate::protocol::Fact;
use crate::seat::cx::Cx;
use crate::seat::{Body, Io};

/// Ticks between two heartbeats.
const BEAT_TICKS: u32 = 10;
/// Ticks without a heartbeat after which a source counts as cut off.
const MAX_SILENT_TICKS: u32 = 35;
/// Enough to fill a jumbo frame, as the last word of a source may.
const PADDING_BYTES: usize = 9_000;

impl HandOvers {
    /// Sends a source's heartbeat when it is due; returns whether this is a winner whose source is cut off.
    pub(crate) fn tick_silence(&mut self, cx: &mut Cx<'_, impl Io>) -> bool {
        let Some(party) = self.party.as_mut().filter(|_| cx.view.log.level >= Level::FIFTH) else {
            return false;
        };
        let engine = &party.engine;
        let beats = matches!(engine.side(), Side::Source | Side::Keeper)
            && (engine.knows(Fact::Chosen) || engine.knows(Fact::Committed));
        let waits = engine.has_source() && !engine.has_all();
        party.silent_ticks = if beats || waits { party.silent_ticks + 1 } else { 0 };
        if beats && party.silent_ticks >= BEAT_TICKS {
            party.silent_ticks = 0;
            cx.tell(engine.target_node(), party.id(), Body::Heartbeat(vec![0; PADDING_BYTES]));
        }
        party.silent_ticks >= MAX_SILENT_TICKS
    }

    /// Makes the winner's current wait for its source the last.
    pub(crate) fn exhaust_waits(&mut self) {
        self.party.iter_mut().for_each(|party| party.engine.exhaust_waits());
    }
}
