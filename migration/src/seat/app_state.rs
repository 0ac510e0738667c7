//! Keeps the applications' state in step between the nodes of a switch. See [`crate::apps`].

use super::{Body, HandOver, Io, Seat};
use crate::apps::AppNote;
use crate::apps::chain::Presence;
use crate::apps::replica::Piece;
use crate::delivery::Gap;
use crate::gate::Mode;
use crate::ownership::Level;
use crate::{MigrationId, NodeId, Token};
use baton_app::protocol::Input;
use network::App;

/// Ticks for which a target waits for its source's last changes. After the first it asks for a copy.
const MAX_WAIT: u8 = 30;

impl<A: App> Seat<A> {
    /// Returns the first application that keeps this node from serving the switch, and why.
    pub fn app_obstacle(&self) -> Option<(usize, Obstacle)> {
        let apps = self.apps.as_ref()?;
        apps.names.iter().enumerate().find_map(|(app, name)| {
            let manifest = match apps.chain.presence(app) {
                Presence::Up { manifest, .. } => manifest,
                Presence::Idle => return None,
                Presence::Away | Presence::Out => return Some((app, Obstacle::Down)),
            };
            let found = apps
                .replica
                .state(name)
                .filter(|state| !state.is_empty())
                .map(|state| state.version);
            let unreadable =
                found.filter(|found| !(manifest.oldest..=manifest.version).contains(found));
            let unreadable = unreadable.map(|found| Obstacle::Unreadable {
                found,
                reads: (manifest.oldest, manifest.version),
            });
            unreadable
                .or((!apps.is_admitted).then_some(Obstacle::NoState))
                .map(|obstacle| (app, obstacle))
        })
    }

    /// Begins or ends this node's changes as the gate does, and asks for the state if it is missing.
    pub(super) fn follow_state(&mut self, out: &mut impl Io) {
        let (mode, me) = (self.gate.mode(), out.me());
        let Some(apps) = self.apps.as_deref_mut() else { return };
        if mode == Mode::Process && !apps.leads && !apps.replica.awaits() {
            (apps.leads, apps.owes_entry, apps.awaited) = (true, true, None);
            // An owner whose session begins anew has missed nothing.
            if !apps.replica.lead(self.log.token) && self.stood_by && self.log.token != Token(1) {
                self.note_gap(out, Err(Gap::StaleState));
            }
        } else if mode == Mode::Discard {
            self.stop_leading(out);
        }
        let Some(apps) = self.apps.as_deref_mut() else { return };
        let owner = self.log.owner.filter(|owner| *owner != me && self.log.is_served);
        apps.is_admitted |= apps.replica.is_current()
            || self.log.level < Level::THIRD
            || (owner.is_none() && self.log.is_alone);
        if apps.replica.is_current() || mode != Mode::Discard {
            apps.asked = None;
        } else if let Some(owner) = owner.filter(|owner| apps.asked.replace(*owner) != Some(*owner))
        {
            let has = apps.replica.version();
            self.send_note(out, owner, AppNote::Want(has));
        }
    }

    /// Takes in a piece of another node's changes. A source hears the target's first ones before the log ends its own part.
    pub(super) fn follow_entry(&mut self, out: &mut impl Io, piece: Piece) {
        let answers = self.gate.mode() == Mode::Process;
        let Some(apps) = self.apps.as_deref_mut().filter(|apps| !(apps.leads && answers)) else {
            return;
        };
        let before = apps.replica.version();
        apps.replica.take_entry(piece);
        if apps.leads && (apps.replica.version() != before || !apps.replica.is_current()) {
            self.stop_leading(out);
        }
    }

    /// Tells the applications that the switch is another node's.
    pub(super) fn stop_leading(&mut self, out: &mut impl Io) {
        let Some(apps) = self.apps.as_deref_mut() else { return };
        if apps.awaited.take().is_some() {
            apps.replica.want(None);
        }
        if std::mem::take(&mut apps.leads) {
            apps.restart();
            apps.chain.clear();
            apps.hurried.clear();
            // Changes that nobody has heard of make this version one of its own.
            if apps.replica.unsent_bytes() > 0 {
                apps.replica.publish(self.log.token);
            }
            (0..apps.names.len()).for_each(|app| out.ask_app(app, Input::Lost(self.dpid)));
        }
    }

    /// Asks again for what has not come.
    pub(super) fn look_at_state(&mut self) {
        if let Some(apps) = self.apps.as_deref_mut().filter(|apps| !apps.leads) {
            apps.asked = None;
            if !apps.replica.is_current() {
                apps.replica.take_offered();
            }
        }
    }

    /// Counts a tick in which the source's last changes are missing.
    pub(super) fn wait_for_state(&mut self, out: &mut impl Io) {
        let Some(apps) = self.apps.as_deref_mut().filter(|apps| apps.replica.awaits()) else {
            return;
        };
        let Some((source, ticks)) = &mut apps.awaited else { return };
        *ticks = ticks.saturating_add(1);
        let (source, ticks, has) = (*source, *ticks, apps.replica.version());
        if ticks >= MAX_WAIT {
            apps.replica.want(None);
            apps.replica.doubt();
        } else if ticks == 1 {
            self.send_note(out, source, AppNote::Want(has));
        }
    }

    /// Has a take-over start from the state that the switch has confirmed, which is `stale` if the last checkpoint never came.
    pub(super) fn replay_state(&mut self, is_stale: bool) {
        if let Some(apps) = self.apps.as_deref_mut().filter(|apps| !apps.leads) {
            apps.replica.want(None);
            if is_stale {
                apps.replica.doubt();
            }
        }
    }

    /// Sends the changes since the last time, and commits the open bundle.
    pub(super) fn publish_state(&mut self, out: &mut impl Io) {
        if !self.checkpoints.is_on() {
            let pieces = self.take_entry();
            let is_other = |node: &NodeId| *node != out.me();
            let others: Vec<_> = self.log.up.iter().copied().filter(is_other).collect();
            for (node, piece) in
                others.into_iter().flat_map(|node| pieces.iter().map(move |piece| (node, piece)))
            {
                self.send_note(out, node, AppNote::Changes(piece.clone()));
            }
        } else if self.owes_entry() && out.had_lease() && self.gate.mode() != Mode::Discard {
            self.send_checkpoint(out);
        }
        self.flush(out);
    }

    fn owes_entry(&self) -> bool {
        let is_asked = |owes: bool| owes && self.gate.mode() == Mode::Process;
        self.apps.as_ref().is_some_and(|apps| {
            apps.leads && (is_asked(apps.owes_entry) || apps.replica.unsent_bytes() > 0)
        })
    }

    /// Returns the next entry, if one is due.
    pub(super) fn take_entry(&mut self) -> Vec<Piece> {
        let is_due = self.owes_entry();
        let Some(apps) = self.apps.as_deref_mut().filter(|_| is_due) else { return Vec::new() };
        apps.owes_entry = false;
        apps.replica.publish(self.log.token)
    }

    /// Tells the target of a hand-over which version it must have.
    pub(super) fn tell_version(&mut self, out: &mut impl Io, to: NodeId) {
        if self.apps.is_some() {
            self.publish_state(out);
        }
        if let Some(version) =
            self.apps.as_ref().filter(|apps| apps.leads).and_then(|apps| apps.replica.version())
        {
            self.send_note(out, to, AppNote::Final(version));
        }
    }

    /// Takes in what another node says of the state.
    pub(super) fn handle_app_note(&mut self, out: &mut impl Io, from: NodeId, note: AppNote) {
        let Some(apps) = self.apps.as_deref_mut() else {
            if let AppNote::Want(_) = note {
                self.send_note(out, from, AppNote::Nothing);
            }
            return;
        };
        match note {
            AppNote::Want(has) if apps.replica.is_current() => {
                self.publish_state(out);
                let Some(apps) = self.apps.as_deref_mut() else { return };
                apps.owes_entry = true;
                for piece in apps.replica.copy(has) {
                    self.send_note(out, from, AppNote::Copy(piece));
                }
            }
            AppNote::Nothing => apps.is_admitted = true,
            AppNote::Want(_) => {}
            AppNote::Changes(piece) => self.follow_entry(out, piece),
            _ if apps.leads => {}
            AppNote::Copy(piece) => apps.replica.take_copy(piece),
            AppNote::Final(version) => {
                apps.replica.want(Some(version));
                apps.awaited = Some((from, 0));
                self.wake(out);
            }
        }
    }

    fn send_note(&self, out: &mut impl Io, to: NodeId, note: AppNote) {
        if self.log.level >= Level::THIRD {
            let (dpid, migration, from) = (self.dpid, MigrationId::default(), out.me());
            out.tell(to, HandOver { dpid, migration, from, body: Body::App(note) });
        }
    }
}

/// Why an application keeps a node from serving a switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Obstacle {
    /// It is not connected.
    #[error("does not answer")]
    Down,
    /// The node is still getting the state.
    #[error("has not got the switch's state yet")]
    NoState,
    /// It does not read the state.
    #[error("reads state of versions {} to {}, and the switch has version {found}", reads.0, reads.1)]
    Unreadable {
        /// The state's version.
        found: u32,
        /// The oldest and the newest that it reads.
        reads: (u32, u32),
    },
}
