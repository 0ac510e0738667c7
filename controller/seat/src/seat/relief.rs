//! Remembers that the source of a migration is overloaded. A candidate may hear that before it is a party.

use super::Room;
use migration::MigrationId;

/// The newest migration whose source is overloaded.
#[derive(Clone, Debug, Default)]
pub(super) struct Relief {
    /// That migration, and the room of its source's backlog.
    newest: Option<(MigrationId, Room)>,
    has_gap: bool,
    /// Whether the switch sends this node more than it reads.
    pub(super) is_behind: bool,
}

impl Relief {
    /// Takes in that the source of migration `id` is overloaded; returns whether that is news.
    pub(super) fn begin(&mut self, id: MigrationId, room: Room) -> bool {
        let is_news = self.newest.is_none_or(|(known, _)| known < id);
        if is_news {
            (self.newest, self.has_gap) = (Some((id, room)), false);
        }
        is_news
    }

    /// Returns the room of the source's backlog, if the source of migration `id` is overloaded.
    pub(super) fn room(&self, id: Option<MigrationId>) -> Option<Room> {
        self.newest.filter(|(known, _)| Some(*known) == id).map(|(_, room)| room)
    }

    /// Takes in that the cuts differ; returns whether that is news.
    pub(super) fn note_gap(&mut self) -> bool {
        !std::mem::replace(&mut self.has_gap, true)
    }
}
