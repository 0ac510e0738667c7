//! Decides how long a busy candidate lets the others of a race go first.
//!
//! A marker does not wait behind packet-ins, and would win the switch for a node that answers late. A busy candidate therefore tells
//! its rivals how long packet-ins wait at it, and they reply with their own figure. It starts later by its excess over the
//! shortest wait, so the best candidate starts at once. A candidate that must get in step also tells its figure, because
//! its marker comes late. Idle standbys send nothing unasked.

use crate::seat::cx::Cx;
use crate::seat::{Body, Io, Timer};
use migration::{MigrationId, NodeId, State};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What a candidate knows of the waiting times in its newest race.
#[derive(Clone, Debug, Default)]
pub(in crate::seat) struct Rivals {
    race: MigrationId,
    /// The wait at this node. It is read once, so that all candidates compare the same figures.
    own_ms: u32,
    others_ms: BTreeMap<NodeId, u32>,
    /// The rivals that were sent this node's figure.
    informed: BTreeSet<NodeId>,
    /// When this node could first have started.
    ready_at: Option<Duration>,
}

/// Packet-ins that wait less than this do not delay a candidate.
const SHORT_WAIT: Duration = Duration::from_millis(20);
/// The longest delay of a candidate, well within the time that a source waits for an answer.
const MAX_HESITATION: Duration = Duration::from_millis(500);
/// A rival that has not replied may be far or frozen. It gets the time for a reply, or this fraction of an idle one's lead.
const SILENT_DIVISOR: u32 = 10;

impl Rivals {
    /// Sends the rivals this node's figure, if it is a busy or late candidate of the running race.
    pub(super) fn announce(&mut self, cx: &mut Cx<'_, impl Io>) {
        let Some((id, migration)) = &cx.view.log.running else { return };
        if migration.candidates.contains(&cx.out.me())
            && self.enter(cx.out, *id)
            && (cx.view.log.is_catching_up || !self.delay_behind(0).is_zero())
        {
            for rival in rivals_in(cx, *id).into_iter().flatten() {
                self.inform(cx, rival);
            }
        }
    }

    /// Takes in a rival's figure, and replies if that is busy; returns whether this node may be waiting for it.
    pub(in crate::seat) fn handle_wait(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        id: MigrationId,
        from: NodeId,
        wait_ms: u32,
    ) -> bool {
        if !cx.view.log.may_yet_join(id) || !self.enter(cx.out, id) {
            return false;
        }
        self.others_ms.insert(from, wait_ms);
        if Duration::from_millis(wait_ms.into()) >= SHORT_WAIT {
            self.inform(cx, from);
        }
        self.ready_at.is_some()
    }

    /// Lets no rival wait for this node, which has declined.
    pub(super) fn withdraw(&mut self, cx: &mut Cx<'_, impl Io>, id: MigrationId) {
        if self.enter(cx.out, id) && std::mem::replace(&mut self.own_ms, u32::MAX) != u32::MAX {
            for rival in std::mem::take(&mut self.informed) {
                self.inform(cx, rival);
            }
        }
    }

    /// Returns whether this node must start later. The seat then looks again at that time.
    pub(super) fn hesitates(&mut self, cx: &mut Cx<'_, impl Io>, id: MigrationId) -> bool {
        if !self.enter(cx.out, id) || self.delay_behind(0).is_zero() {
            return false;
        }

        let silent =
            reply_time(cx, id).clamp(self.delay_behind(0) / SILENT_DIVISOR, self.delay_behind(0));
        let behind = |rival| self.others_ms.get(rival).map_or(silent, |ms| self.delay_behind(*ms));
        let delay = match &rivals_in(cx, id) {
            Some(rivals) => rivals.iter().map(behind).max().unwrap_or_default(),
            None => silent,
        };
        cx.out.look_at_clock();
        let now = cx.out.now();
        // A timer cannot wait for less than a microsecond.
        let at =
            *self.ready_at.get_or_insert(now) + Duration::from_micros(delay.as_micros() as u64);
        if now < at {
            cx.out.set_timer(Timer::Race, at - now);
        }
        now < at
    }

    /// Forgets an earlier race; returns whether `id` is the newest.
    fn enter(&mut self, out: &impl Io, id: MigrationId) -> bool {
        if self.race < id {
            let own_ms = u32::try_from(out.waiting().as_millis()).unwrap_or(u32::MAX);
            *self = Self { race: id, own_ms, ..Self::default() };
        }
        self.race == id
    }

    fn delay_behind(&self, rival_ms: u32) -> Duration {
        // A node that has declined has nothing to wait for.
        let own_ms = if self.own_ms == u32::MAX { 0 } else { self.own_ms };
        hesitation(Duration::from_millis(own_ms.saturating_sub(rival_ms).into()))
    }

    fn inform(&mut self, cx: &mut Cx<'_, impl Io>, rival: NodeId) {
        if self.informed.insert(rival) {
            cx.tell(rival, self.race, Body::Waiting { wait_ms: self.own_ms });
        }
    }
}

/// Returns about one round trip between nodes: half the time in which the request has come here through the log.
fn reply_time(cx: &Cx<'_, impl Io>, id: MigrationId) -> Duration {
    let running = cx.view.log.running.as_ref().filter(|(running, _)| *running == id);
    running.map_or(Duration::ZERO, |(_, migration)| {
        let read_at = Duration::from_micros(cx.view.running_since_us);
        read_at.saturating_sub(Duration::from_millis(migration.started_at_ms)) / 2
    })
}

/// Returns the other candidates that can still win, or `None` if this node has yet to read of the migration.
fn rivals_in(cx: &Cx<'_, impl Io>, id: MigrationId) -> Option<Vec<NodeId>> {
    let log = &cx.view.log;
    let Some((_, migration)) = log.running.as_ref().filter(|(running, _)| *running == id) else {
        return (!log.may_yet_join(id)).then(Vec::new);
    };
    let can_win = |node: &NodeId| {
        migration.state == State::Open
            && *node != cx.out.me()
            && (log.standbys.contains(node) || log.late.contains(node))
    };
    Some(migration.candidates.iter().copied().filter(can_win).collect())
}

/// Returns the delay of a candidate whose packet-ins are `waiting` so much longer than the best candidate's: about that time while
/// it is short, and always more for a longer one.
pub fn hesitation(waiting: Duration) -> Duration {
    if waiting < SHORT_WAIT {
        return Duration::ZERO;
    }
    MAX_HESITATION.mul_f64(waiting.div_duration_f64(waiting + MAX_HESITATION))
}
