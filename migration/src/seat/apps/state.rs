//! Keeps the applications' state in step between the nodes of a switch. See [`crate::apps`].

use super::Apps;
use crate::apps::AppNote;
use crate::apps::chain::Presence;
use crate::apps::replica::{Piece, Replica};
use crate::delivery::Gap;
use crate::gate::Mode;
use crate::ownership::Level;
use crate::seat::cx::Cx;
use crate::seat::{Body, Io};
use crate::{MigrationId, NodeId, Token};
use baton_app::protocol::Input;

/// Ticks for which a target waits for its source's last changes. After the first it asks for a copy.
const MAX_WAIT: u8 = 30;
/// Bytes of changes after which they are published at once.
const PUBLISH_AT: usize = 32 << 10;

impl Apps {
    pub(crate) fn replica(&self) -> &Replica {
        &self.replica
    }

    /// Returns whether this node's changes are the ones that count.
    pub(crate) fn leads(&self) -> bool {
        self.leads
    }

    /// Starts without a state, because no node has one.
    pub(crate) fn admit(&mut self, cx: &mut Cx<'_, impl Io>) {
        self.is_admitted = true;
        if cx.gate.is_open() {
            self.replica.lead(cx.view.log.token);
        }
    }

    /// Returns the first application that keeps this node from serving the switch, and why.
    pub(crate) fn obstacle(&self) -> Option<(usize, Obstacle)> {
        (0..self.names.len()).find_map(|app| Some((app, self.obstacle_of(app)?)))
    }

    /// Returns the same in words, as the reason to decline a migration.
    pub(crate) fn objection(&self) -> Option<String> {
        let (app, obstacle) = self.obstacle()?;
        Some(format!("its application {} {obstacle}", self.names[app]))
    }

    fn obstacle_of(&self, app: usize) -> Option<Obstacle> {
        let reads = match self.chain.presence(app) {
            Presence::Up { manifest, .. } => (manifest.oldest, manifest.version),
            Presence::Idle => return None,
            Presence::Away | Presence::Out => return Some(Obstacle::Down),
        };
        match self.replica.state(&self.names[app]) {
            Some(state) if !state.is_empty() && !(reads.0..=reads.1).contains(&state.version) => {
                Some(Obstacle::Unreadable { found: state.version, reads })
            }
            _ => (!self.is_admitted).then_some(Obstacle::NoState),
        }
    }

    /// Begins or ends this node's changes as the gate does, and asks for the state if it is missing.
    pub(crate) fn follow_gate(&mut self, cx: &mut Cx<'_, impl Io>) -> Result<(), Gap> {
        let (mode, log) = (cx.gate.mode(), &cx.view.log);
        let mut is_stale = false;
        // An owner that has restarted leaves the switch to a standby that has the state.
        let may_lead = self.is_admitted
            || self.replica.version().is_some()
            || log.is_alone
            || log.level < Level::THIRD;
        if mode == Mode::Process && !self.leads && !self.replica.awaits() && may_lead {
            (self.leads, self.owes_entry, self.awaited) = (true, true, None);
            // An owner whose session begins anew has missed nothing.
            is_stale = !self.replica.lead(log.token) && cx.view.stood_by && log.token != Token(1);
        } else if mode == Mode::Discard {
            self.stop_leading(cx);
        }
        let owner = log.owner.filter(|owner| *owner != cx.out.me() && log.is_served);
        self.is_admitted |= self.replica.is_current()
            || log.level < Level::THIRD
            || (owner.is_none() && log.is_alone);
        if self.replica.is_current() || mode != Mode::Discard {
            self.asked = None;
        } else if let Some(owner) = owner.filter(|owner| self.asked.replace(*owner) != Some(*owner))
        {
            send_note(cx, owner, AppNote::Want(self.replica.version()));
        }
        if is_stale { Err(Gap::StaleState) } else { Ok(()) }
    }

    /// Takes in a piece of another node's changes. A source hears the target's first ones before the log ends its own part.
    pub(crate) fn follow_entry(&mut self, cx: &mut Cx<'_, impl Io>, piece: Piece) {
        if self.leads && cx.gate.is_open() {
            return;
        }
        let before = self.replica.version();
        self.replica.take_entry(piece);
        if self.leads && (self.replica.version() != before || !self.replica.is_current()) {
            self.stop_leading(cx);
        }
    }

    /// Tells the applications that the switch is another node's.
    pub(crate) fn stop_leading(&mut self, cx: &mut Cx<'_, impl Io>) {
        if self.awaited.take().is_some() {
            self.replica.want(None);
        }
        if std::mem::take(&mut self.leads) {
            self.restart();
            self.chain.clear();
            self.hurried.clear();
            // Changes that nobody has heard of make this version one of its own.
            if self.replica.unsent_bytes() > 0 {
                self.replica.publish(own_token(cx));
            }
            (0..self.names.len()).for_each(|app| cx.out.ask_app(app, Input::Lost(cx.view.dpid)));
        }
    }

    /// Asks again for what has not come.
    pub(crate) fn look_at_state(&mut self) {
        if !self.leads {
            self.asked = None;
            if !self.replica.is_current() {
                self.replica.take_offered();
            }
        }
    }

    /// Counts a tick in which the source's last changes are missing.
    pub(super) fn wait_for_state(&mut self, cx: &mut Cx<'_, impl Io>) {
        let Some((source, ticks)) = self.awaited.as_mut().filter(|_| self.replica.awaits()) else {
            return;
        };
        *ticks = ticks.saturating_add(1);
        if *ticks >= MAX_WAIT {
            self.replica.want(None);
            self.replica.doubt();
        } else if *ticks == 1 {
            send_note(cx, *source, AppNote::Want(self.replica.version()));
        }
    }

    /// Has a take-over start from the state that the switch has confirmed, which is stale if the last checkpoint never came.
    pub(crate) fn replay_state(&mut self, is_stale: bool) {
        if !self.leads {
            self.replica.want(None);
            if is_stale {
                self.replica.doubt();
            }
        }
    }

    /// Returns whether so much has changed that it must be published before the next event.
    pub(crate) fn must_publish(&self) -> bool {
        self.replica.unsent_bytes() >= PUBLISH_AT
    }

    /// Returns whether the other nodes are to get an entry.
    pub(crate) fn is_entry_due(&self, gate: Mode) -> bool {
        let is_asked = self.owes_entry && gate == Mode::Process;
        self.leads && (is_asked || self.replica.unsent_bytes() > 0)
    }

    /// Returns the next entry, if one is due.
    pub(crate) fn take_entry(&mut self, cx: &Cx<'_, impl Io>) -> Vec<Piece> {
        if !self.is_entry_due(cx.gate.mode()) {
            return Vec::new();
        }
        self.owes_entry = false;
        self.replica.publish(own_token(cx))
    }

    /// Sends the next entry straight to the other nodes. Without checkpoints nothing else carries it.
    pub(crate) fn broadcast_entry(&mut self, cx: &mut Cx<'_, impl Io>) {
        let (entry, me) = (self.take_entry(cx), cx.out.me());
        for node in cx.view.log.up.iter().filter(|node| **node != me) {
            entry.iter().for_each(|piece| send_note(cx, *node, AppNote::Changes(piece.clone())));
        }
    }

    /// Tells the target of a hand-over which version it must have. The caller has published the changes.
    pub(crate) fn tell_version(&self, cx: &mut Cx<'_, impl Io>, to: NodeId) {
        if let Some(version) = self.replica.version().filter(|_| self.leads) {
            send_note(cx, to, AppNote::Final(version));
        }
    }

    /// Returns whether `note` asks for a copy that this node can give. The caller must publish the changes first.
    pub(crate) fn will_copy(&self, note: &AppNote) -> bool {
        matches!(note, AppNote::Want(_)) && self.replica.is_current()
    }

    /// Takes in what another node says of the state; returns whether this node now counts ticks until it has all of it.
    pub(crate) fn handle_note(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        from: NodeId,
        note: AppNote,
    ) -> bool {
        match note {
            AppNote::Want(has) if self.replica.is_current() => {
                self.owes_entry = true;
                for piece in self.replica.copy(has) {
                    send_note(cx, from, AppNote::Copy(piece));
                }
            }
            AppNote::Nothing => self.is_admitted = true,
            AppNote::Want(_) => {}
            AppNote::Changes(piece) => self.follow_entry(cx, piece),
            _ if self.leads => {}
            AppNote::Copy(piece) => self.replica.take_copy(piece),
            AppNote::Final(version) => {
                self.replica.want(Some(version));
                self.awaited = Some((from, 0));
                return true;
            }
        }
        false
    }

    /// Answers a note at a seat that has no applications.
    pub(crate) fn decline_note(cx: &mut Cx<'_, impl Io>, from: NodeId, note: &AppNote) {
        if let AppNote::Want(_) = note {
            send_note(cx, from, AppNote::Nothing);
        }
    }
}

/// Returns the token of this node's versions. A source must not make one under the token of its successor, who counts from an earlier one.
fn own_token(cx: &Cx<'_, impl Io>) -> Token {
    let log = &cx.view.log;
    if log.owner == Some(cx.out.me()) { log.token } else { Token::default() }
}

fn send_note(cx: &mut Cx<'_, impl Io>, to: NodeId, note: AppNote) {
    if cx.view.log.level >= Level::THIRD {
        cx.tell(to, MigrationId::default(), Body::App(note));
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
