//! A whole hand-over as one value, with every move that could come next.
//!
//! ```text
//!   node ──requests──> switch ──replies──> node     each arrow is a FIFO of its own, for each node
//!   node ──words──> node                            FIFO for each pair
//!   nodes ──proposals──> log                        taken up in any order
//!   log ──entries──> nodes                          each reads at its own pace, and may skip to the last
//! ```
//!
//! Processing a packet-in means sending its effect to the switch, so what counts is what the switch accepted.
//! Every move uses something up, so that no run goes on for ever: what holds in every last state is what
//! every run comes to.

use super::log::{Log, node_id, number};
use super::node::{Batch, Node, Outputs, Proposal, Reply, Request, Setting, of_engine};
use super::scenario::{Fault, Scenario};
use super::switch::Switch;
use migration::engine::{Side, Terms, Timer};
use migration::gate::Mode;
use migration::report::Report;
use migration::{AbortReason, State};
use openflow::{GenerationId, Role};
use seat::Body;
use state::Op;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// A source, its candidates, a switch and the log.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct World {
    pub(crate) log: Log,
    pub(crate) nodes: Vec<Arc<Node>>,
    pub(crate) switch: Switch,
    words: Vec<Batch>,
    proposals: BTreeSet<(usize, Proposal)>,
    /// Deaths and lost sessions that the log does not know of.
    unnoticed: BTreeSet<usize>,
    /// Faults that may still happen.
    faults: u8,
    /// Whether nothing has failed yet, so that all must be exact.
    pub(crate) exact: bool,
    /// How many packet-ins the switch had raised when the source had a session again.
    pub(crate) lost_with_source: usize,
    /// Whether the switch has restarted.
    pub(crate) restarted: bool,
    /// Whether the switch has left for good.
    pub(crate) gone: bool,
    /// Whether another controller than ours has been its master.
    pub(crate) usurped: bool,
    /// Whether nothing more can happen.
    pub(crate) ended: bool,
}

/// What happens next.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Move {
    /// The switch raises a packet-in.
    Raise,
    /// The switch takes a node's next request.
    Take(usize),
    /// A node hears the switch's next message.
    Hear(usize),
    /// A slow source answers the oldest packet-in of its backlog.
    Answer,
    /// A node hears that the marker's flow is gone, which is in no order with the rest.
    HearRemoved(usize),
    /// A node hears another's next word.
    Listen {
        /// Whose.
        from: usize,
        /// Who hears it.
        to: usize,
    },
    /// A node reads the log's next entry.
    Read(usize),
    /// A node reads the log's last entry, and none of those before.
    Skip(usize),
    /// The log takes up one of the proposals that are under way.
    TakeUp(usize),
    /// The log learns that a node is dead, or has lost its session.
    Notice(usize),
    /// A node tells the log of a newer election that the switch has heard of.
    Announce(usize),
    /// A node that has lost its session has a new one.
    Reconnect(usize),
    /// A timer runs out.
    Fire(usize, Timer),
    /// An owner gives up waiting for the log to tell of the migration whose marker came.
    Forget(usize),
    /// A node's reconciler has its regular round.
    Look(usize),
    /// Something goes wrong.
    Suffer(Fault),
    /// Nothing more happens.
    End,
}

/// Rounds of timers and looks that change nothing, before a node is given up on.
const MAX_RETRIES: u8 = 5;

impl World {
    /// Returns the world after the migration was opened, of which nobody knows yet.
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let log = Log::new(scenario);
        let nodes = (0..=scenario.candidates).map(|node| Arc::new(Node::new(node_id(node))));
        let mut world = Self {
            log,
            nodes: nodes.collect(),
            switch: Switch::new(scenario.candidates + 1),
            words: Vec::new(),
            proposals: BTreeSet::new(),
            unnoticed: BTreeSet::new(),
            faults: scenario.faults,
            exact: true,
            lost_with_source: 0,
            restarted: false,
            gone: false,
            usurped: false,
            ended: false,
        };
        world.begin(scenario);
        world
    }

    /// Has every node connect, and the switch agree with the log as it was before.
    fn begin(&mut self, scenario: &Scenario) {
        // The owner claims last: nobody else is master meanwhile.
        for n in (0..self.nodes.len()).rev() {
            self.happen(n, scenario, |node, setting| node.connect(None, setting));
            while let Some(request) = self.node(n).kept.requests.pop_front() {
                for (to, reply) in self.switch.take(n, request) {
                    if to == n {
                        self.happen(n, scenario, |node, setting| node.hear(reply, setting));
                    }
                }
            }
        }
        if scenario.backlog.is_some() {
            self.happen(0, scenario, Node::answer);
        }
        if scenario.table().starts == Side::Source {
            // Until it is invited, a candidate does nothing about an open migration.
            for n in 1..self.nodes.len() {
                self.read(n, 1, scenario);
            }
        }
        self.sum_up();
    }

    /// Appends every move that could be next.
    pub(crate) fn moves(&self, scenario: &Scenario, moves: &mut Vec<Move>) {
        if self.ended {
            return;
        }
        self.usual_moves(scenario, moves);
        if self.restarted {
            // A switch that has come back answers before anything else happens, or there would be too many worlds: the
            // simulator visits the others.
            let is_quick = |next: &Move| matches!(next, Move::Take(_) | Move::Hear(_));
            if let Some(first) = moves.iter().copied().find(is_quick) {
                *moves = vec![first];
                return;
            }
        }
        // What is detected may be detected sooner or later than a timer runs out.
        let stuck = moves.iter().all(|next| matches!(next, Move::Notice(_)));
        if self.switch.raised.len() < usize::from(scenario.packets) {
            moves.push(Move::Raise);
        }
        self.timers(stuck, moves);
        if stuck && moves.is_empty() && !self.exact {
            let looks = (0..self.nodes.len()).filter(|&node| self.would_look(node, scenario));
            moves.extend(looks.map(Move::Look));
        }
        let over = moves.is_empty();
        if self.faults > 0 {
            let mishaps = scenario.mishaps.iter().filter(|fault| self.may_suffer(**fault));
            moves.extend(mishaps.map(|&fault| Move::Suffer(fault)));
        }
        if over {
            moves.push(Move::End);
        }
    }

    fn usual_moves(&self, scenario: &Scenario, moves: &mut Vec<Move>) {
        let entries = self.log.entries().len();
        for (n, node) in self.nodes.iter().enumerate() {
            let reads = node.alive && !self.is_retired(n) && self.may_begin(n, scenario);
            let possible = [
                (Move::Take(n), !node.kept.requests.is_empty()),
                (Move::Hear(n), !node.replies.is_empty()),
                (Move::HearRemoved(n), node.removed),
                (Move::Read(n), reads && node.read < entries),
                (Move::Skip(n), reads && node.read + 1 < entries),
                (Move::Announce(n), self.election(n, scenario).is_some()),
                (Move::Reconnect(n), node.alive && !node.is_connected() && self.may_reconnect(n)),
            ];
            moves.extend(possible.into_iter().filter(|(_, could)| *could).map(|(next, _)| next));
        }
        moves.extend(self.would_answer(scenario).then_some(Move::Answer));
        let mut invited = false;
        for (place, word) in self.words.iter().enumerate() {
            let channel = (word.from, word.to);
            let first =
                self.words[..place].iter().all(|before| (before.from, before.to) != channel);
            let starts = word.invites();
            // Equal candidates are invited in their order.
            if first && !(starts && invited && scenario.is_symmetric()) {
                moves.push(Move::Listen { from: word.from, to: word.to });
            }
            invited |= starts;
        }
        moves.extend((0..self.proposals.len()).map(Move::TakeUp));
        // Detection takes longer than what a node has written takes to arrive: a lease and a margin.
        let silent = |n: &&usize| self.nodes[**n].kept.requests.is_empty();
        if !self.log.state().is_final() {
            moves.extend(self.unnoticed.iter().filter(silent).map(|&n| Move::Notice(n)));
        }
    }

    /// Returns whether nothing that a node still hears or reads can matter: its part is over, and nothing can
    /// fail any more that would give it another.
    fn is_retired(&self, n: usize) -> bool {
        let discards = self.nodes[n].mode() == Mode::Discard;
        self.nodes[n].kept.over && discards && self.exact && self.faults == 0
    }

    /// Equal candidates that start by themselves do so in their order.
    fn may_begin(&self, n: usize, scenario: &Scenario) -> bool {
        let begun = |before: usize| self.nodes[before].read > 0;
        n == 0 || begun(n) || !scenario.is_symmetric() || (1..n).all(begun)
    }

    /// A session that was lost comes back at once or not at all; a switch that restarts is found again. To read what was in
    /// the log before takes less time than that.
    fn may_reconnect(&self, node: usize) -> bool {
        !self.gone
            && self.nodes[node].read > 0
            && (self.unnoticed.contains(&node) || self.restarted)
    }

    /// A driver waits longer than anything takes that has not failed.
    fn timers(&self, stuck: bool, moves: &mut Vec<Move>) {
        for (n, node) in self.nodes.iter().enumerate() {
            let may_fire = |timer: &&Timer| match timer {
                Timer::Poll => true,
                // The second time takes far longer than any detection.
                Timer::Forward if node.waited => stuck && self.unnoticed.is_empty(),
                Timer::Answer | Timer::Forward => stuck,
                Timer::Proposal | Timer::Claim => stuck && node.retries < MAX_RETRIES,
            };
            if stuck && node.waits_for_log() {
                moves.push(Move::Forget(n));
            }
            let timers = node.kept.timers.iter().filter_map(|timer| of_engine(*timer));
            moves.extend(timers.filter(|timer| may_fire(&timer)).map(|timer| Move::Fire(n, timer)));
        }
    }

    /// Returns whether the source has a backlog, and may answer it.
    fn would_answer(&self, scenario: &Scenario) -> bool {
        let source = &*self.nodes[0];
        source.has_backlog() && {
            let mut after = source.clone();
            after.answer(setting(&self.log, scenario, source.read));
            after.sum_up();
            after != *source
        }
    }

    /// Returns whether the reconciler would find something to do.
    fn would_look(&self, n: usize, scenario: &Scenario) -> bool {
        let node = &self.nodes[n];
        let Some(role) = self.switch.roles[n] else { return false };
        if !node.alive || !node.is_connected() || node.retries >= MAX_RETRIES {
            return false;
        }
        let mut after = Node::clone(node);
        let setting = setting(&self.log, scenario, node.read);
        let outputs = after.look(role, self.switch.generation, setting);
        after.retries = node.retries;
        after.sum_up();
        after != **node || !outputs.words.is_empty() || !outputs.proposals.is_empty()
    }

    /// Returns an election that the switch has told a node of, and the log does not know.
    fn election(&self, n: usize, scenario: &Scenario) -> Option<GenerationId> {
        self.nodes[n].election(setting(&self.log, scenario, self.nodes[n].read))
    }

    fn may_suffer(&self, fault: Fault) -> bool {
        let running = !self.log.state().is_final();
        let node = |n: usize| &self.nodes[n];
        let serves = |n: usize| node(n).alive && node(n).is_connected();
        match fault {
            Fault::Killed(n) | Fault::PowerCut(n) => running && node(n).alive,
            Fault::SessionLost(n) => running && serves(n),
            Fault::SwitchRestarted => running && !self.restarted,
            Fault::WordsLost { from, to } => {
                let is_kept = |word: &Batch| (word.from, word.to) == (from, to) && !word.is_gap();
                node(from).alive && self.words.iter().any(is_kept)
            }
            Fault::ProposalsLost => !self.proposals.is_empty(),
            Fault::Cancelled => running,
            Fault::Declined(n) | Fault::Diverged(n) => n > 0 && serves(n) && node(n).is_new(),
            Fault::Overflow(n) => {
                node(n).side().is_some() && matches!(node(n).mode(), Mode::Buffer | Mode::Shadow)
            }
            Fault::Hasty(n, timer) => node(n).kept.timers.contains(&seat::Timer::Engine(timer)),
            Fault::BarrierRefused(n) => {
                node(n).kept.requests.iter().any(|it| matches!(it, Request::Barrier { .. }))
            }
            Fault::Usurped | Fault::SwitchGone => running && !self.restarted && !self.gone,
        }
    }

    /// Makes `next` happen.
    pub(crate) fn take(&mut self, next: Move, scenario: &Scenario) {
        match next {
            Move::Raise => {
                let sent = self.switch.raise();
                self.deliver(sent, scenario);
            }
            Move::Take(n) => {
                let request = self.node(n).kept.requests.pop_front();
                let sent = self.switch.take(n, request.expect("the move was offered"));
                self.deliver(sent, scenario);
            }
            Move::Hear(n) => {
                let reply = self.node(n).replies.pop_front().expect("the move was offered");
                if let Reply::PacketIn(packet) = reply
                    && self.nodes[n].is_concerned()
                {
                    self.switch.raised[usize::from(packet) - 1] |= 1 << n;
                }
                self.happen(n, scenario, |node, setting| node.hear(reply, setting));
            }
            Move::Answer => self.happen(0, scenario, Node::answer),
            Move::HearRemoved(n) => {
                self.node(n).removed = false;
                self.happen(n, scenario, |node, setting| node.hear(Reply::FlowRemoved, setting));
            }
            Move::Listen { from, to } => self.listen(from, to, scenario),
            Move::Read(n) => self.read(n, self.nodes[n].read + 1, scenario),
            Move::Skip(n) => self.read(n, self.log.entries().len(), scenario),
            Move::TakeUp(place) => self.take_up(place),
            Move::Notice(n) => self.notice(n),
            Move::Announce(n) => {
                if let Some(newest) = self.election(n, scenario) {
                    self.log.session_up(n, newest);
                }
            }
            Move::Reconnect(n) => self.reconnect(n, scenario),
            Move::Fire(n, timer) => {
                self.node(n).retries += u8::from(matches!(timer, Timer::Proposal | Timer::Claim));
                self.node(n).waited |= timer == Timer::Forward;
                self.fire(n, timer, scenario);
            }
            Move::Forget(n) => {
                self.happen(n, scenario, |node, setting| node.fire(seat::Timer::Early, setting));
            }
            Move::Look(n) => {
                let role = self.switch.roles[n].expect("the move was offered");
                let generation = self.switch.generation;
                self.happen(n, scenario, |node, setting| node.look(role, generation, setting));
            }
            Move::Suffer(fault) => self.suffer(fault, scenario),
            Move::End => self.ended = true,
        }
        self.close_drained_channels();
        self.sum_up();
    }

    fn node(&mut self, n: usize) -> &mut Node {
        let node = Arc::make_mut(&mut self.nodes[n]);
        node.digest = None;
        node
    }

    /// Computes what nodes are compared by, of those that have changed.
    fn sum_up(&mut self) {
        for node in self.nodes.iter_mut().filter(|node| node.digest.is_none()) {
            Arc::make_mut(node).sum_up();
        }
    }

    fn deliver(&mut self, sent: Vec<(usize, Reply)>, scenario: &Scenario) {
        let log = self.log.clone();
        let setting = setting(&log, scenario, 0);
        for (n, reply) in sent {
            let hears = self.nodes[n].alive && self.nodes[n].is_connected();
            if !hears || self.is_retired(n) || !setting.concerns(node_id(n), reply) {
                continue;
            }
            match reply {
                Reply::FlowRemoved => self.node(n).removed = true,
                reply => self.node(n).replies.push_back(reply),
            }
        }
    }

    fn happen(
        &mut self,
        n: usize,
        scenario: &Scenario,
        what: impl FnOnce(&mut Node, Setting<'_>) -> Outputs,
    ) {
        // One count up keeps the record in reach while the node changes.
        let log = self.log.clone();
        let setting = setting(&log, scenario, self.nodes[n].read);
        let outputs = what(self.node(n), setting);
        self.proposals.extend(outputs.proposals.into_iter().map(|proposal| (n, proposal)));
        self.forget_void_proposals();
        let heard = outputs.words.into_iter().filter(|word| self.nodes[word.to].alive);
        self.words.extend(heard);
        let (source, aborted) = (&self.nodes[0], matches!(self.log.state(), State::Aborted(_)));
        let source_answers = !aborted || !source.broke || !source.alive;
        if n > 0
            && source_answers
            && !self.has_backups(scenario)
            && self.nodes[n].kept.over
            && self.nodes[n].mode() == Mode::Discard
        {
            // A loser is told to forget what it has heard: another answers.
            self.forget_what_was_heard(n);
        }
        if self.is_retired(n) {
            let node = self.node(n);
            node.replies.clear();
            node.removed = false;
        }
    }

    fn listen(&mut self, from: usize, to: usize, scenario: &Scenario) {
        let first = self.words.iter().position(|word| (word.from, word.to) == (from, to));
        let word = self.words.remove(first.expect("the move was offered"));
        if self.nodes[to].is_connected() {
            self.happen(to, scenario, |node, setting| node.listen(word, setting));
        } else if word.invites() {
            let said = vec![Body::Refuse(String::new())];
            self.words.push(Batch { from: to, to: from, said });
        }
    }

    fn read(&mut self, n: usize, number: usize, scenario: &Scenario) {
        self.node(n).read = number;
        self.happen(n, scenario, |node, setting| node.read(number, setting));
    }

    fn fire(&mut self, n: usize, timer: Timer, scenario: &Scenario) {
        self.happen(n, scenario, |node, setting| node.fire(seat::Timer::Engine(timer), setting));
    }

    fn take_up(&mut self, place: usize) {
        let taken = self.proposals.iter().nth(place).cloned();
        let (n, proposal) = taken.expect("the move was offered");
        self.proposals.remove(&(n, proposal.clone()));
        let Log { id, reserved: token, .. } = self.log;
        self.log.apply(match proposal {
            Proposal::Commit { winner } => Op::Commit { id, token, winner },
            Proposal::Abort(reason) => Op::Abort { id, reason },
            Proposal::GiveBack => Op::GiveBack { id, winner: node_id(n) },
            Proposal::Finish => Op::Finish { id, winner: node_id(n), report: Report::default() },
        });
        self.forget_void_proposals();
    }

    /// Forgets what the log would only refuse, now and for ever.
    fn forget_void_proposals(&mut self) {
        let state = self.log.state();
        let (open, over) = (*state == State::Open, state.is_final());
        self.proposals.retain(|(_, proposal)| match proposal {
            Proposal::Commit { .. } | Proposal::Abort(_) => open,
            Proposal::Finish | Proposal::GiveBack => !over,
        });
    }

    fn notice(&mut self, n: usize) {
        self.unnoticed.remove(&n);
        if self.nodes[n].alive {
            self.log.session_down(n);
        } else {
            self.log.node_down(n);
        }
        self.forget_void_proposals();
    }

    fn reconnect(&mut self, n: usize, scenario: &Scenario) {
        if n == 0 {
            // A source that is back in time goes on, and nobody knows what its lost session held.
            self.lost_with_source = self.switch.raised.len();
        }
        self.switch.roles[n] = Some(Role::Equal);
        let generation = self.switch.generation;
        if !self.unnoticed.remove(&n) {
            let seen = self.switch.generation.map_or(GenerationId::UNDEFINED, GenerationId::from);
            self.log.session_up(n, seen);
        }
        self.happen(n, scenario, |node, setting| node.connect(generation, setting));
    }

    fn suffer(&mut self, fault: Fault, scenario: &Scenario) {
        self.faults -= 1;
        self.exact &= !fault.is_failure();
        match fault {
            Fault::Killed(n) => self.die(n),
            Fault::PowerCut(n) => {
                self.die(n);
                self.node(n).kept.requests.clear();
                self.words.retain(|word| word.from != n);
            }
            Fault::SessionLost(n) => self.lose_session(n),
            Fault::SwitchRestarted => {
                self.switch.restart();
                self.restarted = true;
                self.lose_every_session();
            }
            Fault::WordsLost { from, to } => {
                self.words.retain(|word| (word.from, word.to) != (from, to));
                self.words.push(Batch::gap(from, to));
                self.happen(from, scenario, |node, setting| node.lose_peer(to, setting));
            }
            Fault::ProposalsLost => self.proposals.clear(),
            Fault::Cancelled => {
                let reason = AbortReason::Cancelled(String::new());
                self.log.apply(Op::Abort { id: self.log.id, reason });
            }
            Fault::Diverged(n) => {
                // A source that has lost its role has not heard everything since, and the model has no copies.
                let table = scenario.table();
                self.exact &= !table.needs_role_status() && !table.exchange.target_is_equal;
                self.node(n).kept.diverges = true;
            }
            Fault::Declined(n) => self.node(n).kept.declines = true,
            Fault::Overflow(n) => {
                self.happen(n, scenario, Node::overflow);
            }
            Fault::Hasty(n, timer) => self.fire(n, timer, scenario),
            Fault::BarrierRefused(n) => {
                for request in &mut self.node(n).kept.requests {
                    if let Request::Barrier { refused, .. } = request {
                        *refused = true;
                    }
                }
            }
            Fault::Usurped => {
                self.usurped = true;
                let sent = self.switch.connect_foreign_master();
                self.deliver(sent, scenario);
            }
            Fault::SwitchGone => {
                self.gone = true;
                self.lose_every_session();
            }
        }
    }

    fn die(&mut self, n: usize) {
        let node = self.node(n);
        node.alive = false;
        node.forget();
        self.unnoticed.insert(n);
        self.words.retain(|word| word.to != n);
        self.forget_what_was_heard(n);
    }

    fn lose_session(&mut self, n: usize) {
        self.node(n).lose_session();
        self.switch.roles[n] = None;
        self.unnoticed.insert(n);
        self.forget_what_was_heard(n);
    }

    fn lose_every_session(&mut self) {
        for n in 0..self.nodes.len() {
            if self.nodes[n].alive && self.nodes[n].is_connected() {
                self.lose_session(n);
            }
            self.node(n).kept.requests.clear();
        }
    }

    /// Returns whether the source of a race died before its commit, so that every candidate owes what it has received.
    pub(crate) fn has_backups(&self, scenario: &Scenario) -> bool {
        let has_winner = matches!(self.log.state(), State::Committed | State::Done);
        let is_race = scenario.candidates > 1;
        is_race && !self.nodes[0].alive && has_winner && self.log.skipped_commit()
    }

    fn forget_what_was_heard(&mut self, n: usize) {
        for heard_by in &mut self.switch.raised {
            *heard_by &= !(1 << n);
        }
    }

    /// The switch sees the end of a dead node's stream once it has taken what was written.
    fn close_drained_channels(&mut self) {
        for n in 0..self.nodes.len() {
            if !self.nodes[n].alive && self.nodes[n].kept.requests.is_empty() {
                self.switch.roles[n] = None;
            }
        }
    }

    /// Returns the number of the node that the log names owner.
    pub(crate) fn owner(&self) -> Option<usize> {
        self.log.owner().map(number)
    }
}

/// Returns what a node must know that has read so many entries of the log.
fn setting<'a>(log: &'a Log, scenario: &Scenario, read: usize) -> Setting<'a> {
    Setting {
        state: log.state_after(read),
        terms: Terms { token: log.reserved, ..Terms::of(log.id, log.migration()) },
        table: scenario.table(),
        is_draft: scenario.draft.is_some(),
        flaw: scenario.flaw,
        has_foreign_master: scenario.mishaps.contains(&Fault::Usurped),
        may_lose_source: scenario
            .mishaps
            .iter()
            .any(|fault| matches!(fault, Fault::Killed(0) | Fault::PowerCut(0))),
    }
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = self.log.last();
        write!(f, "log {:?} token {}", last.standing, last.token)?;
        for (n, node) in self.nodes.iter().enumerate() {
            let role = self.switch.roles[n].map_or("-".to_owned(), |role| format!("{role:?}"));
            let side = node.side().map_or("-".to_owned(), |side| format!("{side:?}"));
            let life = if node.alive { "" } else { " dead" };
            write!(f, " | {n}{life} {role} {side} {:?} {}", node.mode(), node.held())?;
        }
        let effects: Vec<_> =
            self.switch.effects.iter().map(|e| format!("{}by{}", e.packet, e.node)).collect();
        write!(f, " | effects {effects:?}")
    }
}
