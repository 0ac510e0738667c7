//! Gives an application a large state piece by piece. A candidate does so before its cut, while the source still answers.
//!
//! Each piece waits for the reply to the one before, so the application shows progress, and serves its other switches in between.
//! What the owner changes meanwhile follows at once.

use super::Apps;
use crate::apps::chain::Presence;
use crate::seat::Io;
use crate::seat::cx::Cx;
use baton_app::protocol::{Input, Reply};
use baton_app::{Change, State};

/// How far an application has the state.
#[derive(Clone, Debug)]
pub(super) struct Loading {
    /// The last key that was sent, while others follow.
    after: Option<String>,
    /// The piece that has no reply yet.
    awaited: Option<u64>,
}

/// Keys and bytes of a state that Python loads in about a millisecond. It comes in one piece, with the first event.
const SMALL: (usize, usize) = (256, 64 << 10);
/// Keys and bytes after which a piece ends.
const PIECE: (usize, usize) = (4_096, 512 << 10);

impl Loading {
    fn is_done(&self) -> bool {
        self.after.is_none() && self.awaited.is_none()
    }

    fn next_piece(&mut self, state: &State) -> Vec<Change> {
        let (mut piece, mut bytes) = (Vec::new(), 0);
        for change in self.after.take().iter().flat_map(|key| state.after(key)) {
            if piece.len() == PIECE.0 || bytes >= PIECE.1 {
                self.after = piece.last().map(|last: &Change| last.key.clone());
                break;
            }
            bytes += change.bytes();
            piece.push(change);
        }
        piece
    }
}

impl Apps {
    /// Returns whether this node has the state, and another one would get and load it in no time.
    pub(crate) fn has_small_state(&self) -> bool {
        self.replica.version().is_some() && !(0..self.names.len()).any(|app| self.is_large(app))
    }

    fn is_large(&self, app: usize) -> bool {
        self.replica
            .state(&self.names[app])
            .is_some_and(|state| state.iter().len() > SMALL.0 || state.bytes() > SMALL.1)
    }

    /// Returns whether an application is to get its state in pieces, and has not got all of them.
    pub(crate) fn needs_loading(&self) -> bool {
        self.is_loading() || (0..self.names.len()).any(|app| self.is_due(app))
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.loading.values().any(|it| !it.is_done())
    }

    /// Returns whether this node has begun to load for a switch that it has yet to get.
    pub(crate) fn loads_ahead(&self) -> bool {
        !self.leads && !self.loading.is_empty()
    }

    fn is_due(&self, app: usize) -> bool {
        !self.chain.is_loaded(app)
            && !self.loading.contains_key(&app)
            && matches!(self.chain.presence(app), Presence::Up { .. })
            && self.desks[app].options.takes_updates
            && self.is_large(app)
    }

    /// Returns the application and the number of a piece that has no reply.
    pub(super) fn awaited_piece(&self) -> Option<(usize, u64)> {
        self.loading.iter().find_map(|(app, it)| Some((*app, it.awaited?)))
    }

    pub(super) fn confirm_piece(&mut self, app: usize, replies: &[Reply]) {
        if let Some(loading) = self.loading.get_mut(&app) {
            loading.awaited.take_if(|number| replies.iter().any(|it| it.number == *number));
        }
    }

    /// Sends what is due, if this node has the switch or may win it. A loser takes the state back.
    pub(crate) fn load(&mut self, cx: &mut Cx<'_, impl Io>) {
        let (log, dpid, me) = (&cx.view.log, cx.view.dpid, cx.out.me());
        let may_win = log
            .running
            .as_ref()
            .is_some_and(|(_, it)| it.winner.is_none() && it.candidates.contains(&me));
        let is_wanted = may_win || log.owner == Some(me) || self.leads;
        let changed = self.replica.take_changed().filter(|_| is_wanted);
        let mut clear = |app| {
            cx.out.ask_app(app, Input::Load { dpid, state: State::default(), ports: Vec::new() })
        };
        if changed.is_none() {
            std::mem::take(&mut self.loading).into_keys().for_each(&mut clear);
        }
        for app in 0..self.names.len() {
            if is_wanted && self.is_due(app) {
                clear(app);
                self.loading.insert(app, Loading { after: Some(String::new()), awaited: None });
            }
        }
        let mut changed = changed.unwrap_or_default();
        for (&app, loading) in &mut self.loading {
            let name = &self.names[app];
            let (mut number, mut changes) = (0, changed.remove(name).unwrap_or_default());
            mark!(state_changes_while_it_loads, !changes.is_empty());
            let empty = State::default();
            let state = self.replica.state(name).unwrap_or(&empty);
            if loading.awaited.is_none() && !loading.is_done() {
                changes.extend(loading.next_piece(state));
                number = *loading.awaited.insert(self.chain.next_number());
            }
            if number > 0 || !changes.is_empty() {
                let (version, ports) = (state.version, Vec::new());
                cx.out.ask_app(app, Input::Update { dpid, number, version, changes, ports });
            }
            self.replica.watch();
        }
    }
}
