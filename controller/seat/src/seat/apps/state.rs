//! Keeps the applications' state in step between the nodes of a switch. See [`crate::apps`].

use super::Apps;
use crate::apps::chain::Presence;
use crate::apps::replica::{Assembly, Piece, Replica, Version};
use crate::apps::{AppNote, digest};
use crate::seat::cx::Cx;
use crate::seat::rest::TICK_EVERY;
use crate::seat::view::is_absent;
use crate::seat::{Body, Io, SeatEvent};
use baton_app::protocol::Input;
use migration::delivery::{Delivery, Gap};
use migration::gate::Mode;
use migration::{MigrationId, NodeId, Token};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What a seat knows of the state at other nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Peers {
    /// The nodes that have asked for the state since the last look. The log may not show here yet that they follow.
    askers: BTreeSet<NodeId>,
    /// Those that have asked before this node had the state itself.
    early: BTreeSet<NodeId>,
    /// The target of this node's last hand-over, and until when it may ask for the last changes.
    target: Option<(NodeId, Duration)>,
    /// Whether the owner has said that it runs no application.
    owner_has_none: bool,
    search: Option<Search>,
    /// When a take-over has got the state with another node's copies.
    gathered_at: Option<Duration>,
    /// Whether a copy has gone out since the last entry, and the digest of the entry after it.
    has_copied: bool,
    pub(super) pinning: Option<u64>,
}

/// An owner's search for the state. After the loss of all its connections, or a restart of all nodes, a switch may first
/// return to a node that has none, or an old one.
#[derive(Clone, Debug, Default)]
struct Search {
    /// The nodes that may have it, and have not answered.
    nodes: Vec<NodeId>,
    /// The holders among them that were declared dead.
    absent: Vec<NodeId>,
    /// The answers that are not whole yet, each with the age of the search at its last piece.
    answers: BTreeMap<NodeId, (Assembly, u32)>,
    /// Whether any node has begun to send it.
    is_found: bool,
    /// Ticks since it began.
    age: u32,
    /// Those that count. They stop at [`MAX_WAIT`] while a holder is absent.
    ticks: u8,
}

/// Ticks for which a target waits for its source's last changes. After the first it asks for a copy. A search takes as long.
const MAX_WAIT: u8 = 30;
/// Ticks after which the wait for absent holders is reported. A holder that is back has as long to answer.
const MAX_ABSENCE: u8 = 100;
/// Ticks between the questions to absent holders. Each may get a whole copy as its answer.
const ASK_ABSENT_EVERY: u32 = 10;
/// Bytes of changes after which they are published at once.
const PUBLISH_AT: usize = 32 << 10;

impl Peers {
    pub(super) fn is_searching(&self) -> bool {
        self.search.is_some()
    }
}

impl Search {
    /// Asks the nodes that have not answered. One without a session may stay silent.
    fn ask(&self, cx: &mut Cx<'_, impl Io>) {
        let is_due = |node: &&NodeId| {
            !self.absent.contains(node) || self.age.is_multiple_of(ASK_ABSENT_EVERY)
        };
        self.nodes.iter().filter(is_due).for_each(|node| send_note(cx, *node, AppNote::Search));
    }

    /// Takes in a piece of a node's state. The first answer ends the wait for others, except for parked states.
    fn take_piece(&mut self, from: NodeId, piece: Piece, replica: &mut Replica) {
        if self.nodes.contains(&from) {
            let may_be_newer = |node: &NodeId| *node != from && !self.absent.contains(node);
            self.nodes.retain(|node| replica.is_parked() && may_be_newer(node));
            self.answers.insert(from, Default::default());
            self.is_found = true;
        }
        if let Some((answer, heard_at)) = self.answers.get_mut(&from) {
            *heard_at = self.age;
            if replica.take_found(answer, piece) {
                self.answers.remove(&from);
            }
        }
    }

    fn goes_on(&self) -> bool {
        let limit = |node| if self.absent.contains(node) { MAX_ABSENCE } else { MAX_WAIT };
        self.nodes.iter().any(|node| self.ticks < limit(node))
            || self.answers.values().any(|(_, heard_at)| self.age - heard_at < MAX_WAIT.into())
    }
}

impl Apps {
    /// Returns whether this node could take over with the owner's state.
    pub(crate) fn has_state(&self) -> bool {
        (self.replica.is_current() || self.peers.owner_has_none) && self.obstacle().is_none()
    }

    /// Returns whether a target follows the changes that the switch has confirmed. If it `has_refused` answers of the source, the
    /// source's last version is not among those.
    pub(crate) fn has_confirmed_state(&self, has_refused: bool) -> bool {
        self.replica.has_missed_nothing() && (self.replica.awaits() || !has_refused)
    }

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

    /// Begins or ends this node's changes as the gate does, and asks for the state if it is missing and the changes
    /// after it will come (`has_feed`).
    pub(crate) fn follow_gate(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        has_feed: bool,
    ) -> Result<(), Gap> {
        let (mode, log) = (cx.gate.mode(), &cx.view.log);
        let mut is_stale = false;
        // An owner that has restarted leaves the switch to a standby that has the state.
        let may_lead = self.is_admitted || self.replica.version().is_some() || log.is_alone;
        mark!(restarted_owner_lacks_state, mode == Mode::Process && !may_lead && !cx.view.stood_by);
        // The winner of a race may get the state after its cut, and then gives the switch up.
        let is_unreadable = || matches!(self.obstacle(), Some((_, Obstacle::Unreadable { .. })));
        if mode == Mode::Process
            && !self.leads
            && !self.replica.awaits()
            && may_lead
            && (log.is_alone || !is_unreadable())
            && !self.is_outdated(cx)
            && !self.searches(cx)
        {
            let is_borrowed = self.peers.search.take().is_some_and(|it| it.is_found)
                || self.peers.gathered_at.is_some()
                || self.replica.is_before(log.owned_since);
            (self.leads, self.owes_entry, self.awaited) = (true, true, None);
            if !self.replica.is_current() && !cx.view.stood_by {
                mark!(returning_owner_counts_versions_anew);
                self.replica.count_from(cx.out.unix_us());
            }
            // An owner whose session begins anew has missed nothing, unless it goes on from another node's position or state.
            let (is_lost, was_current) =
                (self.replica.version().is_none(), self.replica.lead(log.token));
            is_stale = !was_current
                && (is_borrowed
                    || cx.view.has_continued
                    || (cx.view.stood_by && log.token != Token(1)));
            mark!(
                new_session_has_state_of_a_standby,
                is_stale && !cx.view.stood_by && !cx.view.has_continued
            );
            self.open_desks(cx);
            self.open_ledger(
                cx,
                was_current && cx.view.status.delivery != Delivery::BestEffort,
                is_lost,
            );
            for node in std::mem::take(&mut self.peers.early) {
                self.send_copy(cx, node, None);
            }
        } else if mode == Mode::Discard {
            self.peers.search = None;
            self.stop_leading(cx);
            if !log.follows {
                self.stop_following(cx);
            }
        }
        let owner = log.owner.filter(|owner| *owner != cx.out.me() && log.is_served);
        self.is_admitted |= self.replica.is_current() || (owner.is_none() && log.is_alone);
        // A candidate is a standby too, until its source names the last version.
        let stands_by = mode == Mode::Discard || (mode == Mode::Buffer && !self.replica.awaits());
        if self.replica.is_current() || !stands_by || !has_feed || !log.follows {
            self.asked = None;
        } else if let Some(owner) = owner.filter(|owner| self.asked.replace(*owner) != Some(*owner))
        {
            mark!(candidate_asks_for_state, mode == Mode::Buffer);
            self.desks.iter_mut().for_each(|desk| desk.journal.unpin());
            send_note(cx, owner, AppNote::Want(self.replica.version()));
        }
        if is_stale { Err(Gap::StaleState) } else { Ok(()) }
    }

    /// Returns whether a gathered state is that of a later owner than the log here knows. Changes to it would count as that one's.
    fn is_outdated(&self, cx: &Cx<'_, impl Io>) -> bool {
        let is_recent = |at| cx.out.now() < at + TICK_EVERY * MAX_WAIT.into();
        self.peers.gathered_at.is_some_and(is_recent) && self.replica.is_after(cx.view.log.token)
    }

    /// Returns whether an owner without a state, or with a parked one, still waits for answers. The first call asks all nodes.
    fn searches(&mut self, cx: &mut Cx<'_, impl Io>) -> bool {
        let is_parked = self.replica.is_parked();
        if (self.replica.version().is_some() && !is_parked) || self.peers.owner_has_none {
            return false;
        }
        let search = self.peers.search.get_or_insert_with(|| {
            let has_state = |name: &String| {
                cx.out.read(|state| {
                    state.app_record(cx.view.dpid, name).is_some_and(|it| it.marks.has_state)
                })
            };
            let absent = if self.replica.version().is_none() && self.names.iter().any(has_state) {
                cx.view.absent_holders(cx.out)
            } else {
                Vec::new()
            };
            mark!(owner_awaits_holders_that_are_cut_off, !absent.is_empty());
            let nodes = cx.out.read(|state| {
                let may_exist =
                    (state.chooses_standbys() || is_parked) && cx.view.log.token != Token(1);
                // After a restart of all nodes, some have yet to register.
                let all = state.nodes().iter();
                all.filter(|(_, node)| may_exist && (node.is_up() || is_parked))
                    .map(|(id, _)| *id)
                    .filter(|node| *node != cx.out.me())
                    .chain(absent.clone())
                    .collect()
            });
            let search = Search { nodes, absent, ..Search::default() };
            search.ask(cx);
            search
        });
        search.goes_on()
    }

    /// Has the node keep the state. The new owner may have begun without it.
    pub(crate) fn report_left_state(&self, out: &mut impl Io) {
        for (app, name) in self.names.iter().enumerate() {
            if let Some(state) = self.replica.state(name).filter(|state| !state.is_empty()) {
                mark!(holder_keeps_left_state);
                out.report(SeatEvent::StateLeft(app, state));
            }
        }
    }

    /// Drops the state of a node that is no standby, once others have it.
    fn stop_following(&mut self, cx: &Cx<'_, impl Io>) {
        (self.is_admitted, self.peers.owner_has_none) = (true, false);
        self.replica.stop_following();
        self.peers.target.take_if(|(_, until)| cx.out.now() >= *until);
        let is_needed = self.peers.target.is_some()
            || !cx.view.log.is_served
            || cx.view.log.standbys.is_empty();
        // A state that an application cannot read stays, so that the log does not choose this node again.
        if !is_needed && (self.obstacle().is_none() || self.replica.is_parked()) {
            self.replica = Replica::default();
        }
    }

    /// Takes in a piece of another node's changes. A source hears the target's first ones before the log ends its own part.
    pub(super) fn follow_entry(&mut self, cx: &mut Cx<'_, impl Io>, piece: Piece) {
        if (self.leads && cx.gate.is_open()) || !cx.view.log.follows {
            return;
        }
        self.close_version(cx);
        let before = self.replica.version();
        self.replica.take_entry(piece);
        // The question may have come before the owner had its session.
        self.asked.take_if(|_| self.replica.lacks_first_copy());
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
            self.loading.clear();
            self.hurried.clear();
            self.desks.iter_mut().for_each(|desk| desk.agenda = None);
            (self.conditions, self.rests_until) = Default::default();
            self.close_version(cx);
            (0..self.names.len()).for_each(|app| cx.out.ask_app(app, Input::Lost(cx.view.dpid)));
        }
    }

    /// Gives changes that nobody has heard of a version of their own, which no entry of another node continues.
    fn close_version(&mut self, cx: &Cx<'_, impl Io>) {
        if self.replica.unsent_bytes() > 0 {
            self.replica.publish(own_token(cx));
        }
    }

    /// Takes in that this node's stream has had a hole, or that the switch has refused its last changes.
    pub(crate) fn doubt_state(&mut self) {
        if !self.leads {
            self.replica.doubt();
        }
    }

    /// Asks again for what has not come.
    pub(crate) fn look_at_state(&mut self) {
        self.peers.askers.clear();
        self.peers.early.clear();
        if !self.leads {
            self.asked = None;
            if !self.replica.is_current() {
                self.replica.take_offered();
            }
        }
    }

    /// Counts a tick in which the state, or the source's last changes, are missing.
    pub(super) fn wait_for_state(&mut self, cx: &mut Cx<'_, impl Io>) {
        if let Some(search) = &mut self.peers.search {
            (search.age, search.ticks) = (search.age + 1, search.ticks.saturating_add(1));
            let mut holders = search.absent.iter().filter(|node| search.nodes.contains(node));
            if let Some(&holder) = holders.find(|node| is_absent(cx.out, **node)) {
                search.ticks = search.ticks.min(MAX_WAIT);
                if search.age == u32::from(MAX_ABSENCE) {
                    cx.out.report(SeatEvent::StateAwaited(holder));
                }
            }
            search.ask(cx);
        }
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

    /// Takes the state that belongs to another node's copies, if that has sent one. This node's own may have changes of
    /// answers that the switch never got.
    pub(crate) fn adopt_state(&mut self, cx: &mut Cx<'_, impl Io>, copy: Vec<Piece>) {
        if let Some(replica) = Replica::resume(copy, cx.out.unix_us()) {
            self.stop_leading(cx);
            (self.replica, self.peers.gathered_at) = (replica, Some(cx.out.now()));
        }
    }

    /// Has a take-over start from the state that the switch has confirmed, which is stale if the last checkpoint never came.
    pub(crate) fn replay_state(&mut self, is_stale: bool) {
        if !self.leads {
            self.replica.want(None);
            if is_stale {
                self.replica.doubt();
            } else {
                self.replica.revert();
            }
        }
    }

    pub(crate) fn abandon_replay(&mut self) {
        mark!(session_ends_in_a_replay);
        self.replica.lacks_replay = true;
    }

    pub(crate) fn keep_undo(&mut self) {
        self.replica.keep_undo();
    }

    pub(crate) fn confirm_undo(&mut self, piece: &[u8]) {
        Piece::decode(piece).into_iter().for_each(|piece| self.replica.confirm_undo(piece));
    }

    pub(crate) fn end_undo(&mut self, are_refused: bool) {
        self.replica.end_undo(are_refused);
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
        let entry = self.replica.publish(own_token(cx));
        if std::mem::take(&mut self.peers.has_copied) {
            self.peers.pinning = entry.first().map(digest);
        }
        entry
    }

    /// Sends the next entry straight to the other nodes. Without checkpoints nothing else carries it.
    pub(crate) fn broadcast_entry(&mut self, cx: &mut Cx<'_, impl Io>) {
        let (entry, me) = (self.take_entry(cx), cx.out.me());
        let followers = &cx.view.log.followers;
        let askers = self.peers.askers.iter().filter(|node| !followers.contains(node));
        for node in followers.iter().chain(askers).filter(|node| **node != me) {
            entry.iter().for_each(|piece| send_note(cx, *node, AppNote::Changes(piece.clone())));
        }
    }

    /// Tells the target of a hand-over which version it must have. The caller has published the changes.
    pub(crate) fn tell_version(&mut self, cx: &mut Cx<'_, impl Io>, to: NodeId) {
        if let Some(version) = self.replica.version().filter(|_| self.leads) {
            self.peers.target = Some((to, cx.out.now() + TICK_EVERY * MAX_WAIT.into()));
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
        let has_handed_over = !self.leads
            && self.peers.target.is_some_and(|(node, _)| node == from)
            && cx.view.log.owner != Some(cx.out.me());
        match note {
            AppNote::Done(done) => self.handle_done(cx.out, done),
            AppNote::Errand(_) => {}
            AppNote::Search if self.replica.version().is_none() => {
                send_note(cx, from, AppNote::Nothing)
            }
            AppNote::Search => self.send_copy(cx, from, None),
            AppNote::Nothing if let Some(search) = &mut self.peers.search => {
                search.nodes.retain(|node| *node != from)
            }
            AppNote::Copy(piece) if let Some(search) = &mut self.peers.search => {
                search.take_piece(from, piece, &mut self.replica)
            }
            AppNote::Want(has) if self.replica.is_current() || has_handed_over => {
                self.send_copy(cx, from, has)
            }
            AppNote::Nothing => {
                self.is_admitted = true;
                self.peers.owner_has_none |= self.asked == Some(from);
            }
            AppNote::Want(_) => _ = self.peers.early.insert(from),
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

    /// Sends the state, unless the node `has` this version. An entry follows, which proves the copy.
    fn send_copy(&mut self, cx: &mut Cx<'_, impl Io>, to: NodeId, has: Option<Version>) {
        (self.owes_entry, self.peers.has_copied) = (true, true);
        self.peers.askers.insert(to);
        for piece in self.replica.copy(has) {
            send_note(cx, to, AppNote::Copy(piece));
        }
    }

    /// Answers a note at a seat that has no applications.
    pub(crate) fn decline_note(cx: &mut Cx<'_, impl Io>, from: NodeId, note: &AppNote) {
        if let AppNote::Want(_) | AppNote::Search = note {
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
    cx.tell(to, MigrationId::default(), Body::App(note));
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
