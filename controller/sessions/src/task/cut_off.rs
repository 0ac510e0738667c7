//! Finds an owner that is cut off from its switch, but not from the cluster.
//!
//! ```text
//!   standby                    switch                    owner
//!      |<────── packet-in ───────|───────x                 |   no checkpoint follows
//!      |─────── echo ───────────>|                         |
//!      |<────── reply ───────────|                         |   the switch works
//!      |─────── Unconfirmed ──────────────────────────────>|
//!      |                         |       x──── echo ───────|   after several rounds, it ends its session
//! ```
//!
//! The owner decides, because only it can tell a silent connection from its own backlog. It counts the rounds of each standby
//! apart, and waits longer in a large cluster: there a busy machine can delay its echo, and ended sessions would add to the load.

use super::{End, Session};
use crate::socket::Socket;
use crate::timers::Timer;
use bytes::Bytes;
use migration::{MigrationId, NodeId};
use openflow::{Frame, Message, Xid};
use seat::{Body, HandOver, Unconfirmed};
use std::collections::BTreeMap;
use std::time::Duration;

/// What a standby has seen of its owner.
#[derive(Debug, Default)]
pub(super) struct Watch {
    /// The copies at the start of this series of rounds, and when the next round is due.
    copies: Option<(Unconfirmed, Duration)>,
    rounds: u32,
    has_timer: bool,
    echo: Option<Xid>,
}

/// The reports that an owner has had since it last read from the switch.
#[derive(Debug, Default)]
pub(super) struct Silence {
    /// How many each standby has sent, and when the last came.
    reports: BTreeMap<NodeId, (u32, Duration)>,
    first_at: Option<Duration>,
}

/// The times that decide how long an owner waits.
#[derive(Clone, Copy, Debug)]
struct Times {
    lease: Duration,
    checkpoint_pause: Duration,
    round_trip: Duration,
}

/// Rounds in the time of a lease. An owner gives up after so many reports.
const ROUNDS: u32 = 5;
/// Rounds of one series, and the pause before the next. An owner that is only behind has enough to do.
const SERIES: (u32, Duration) = (ROUNDS + 2, Duration::from_secs(1));
/// How late a checkpoint may be.
const TOLERANCE: Duration = Duration::from_millis(30);

impl Silence {
    /// Takes in a report; returns whether the switch has been silent for enough rounds, and for long enough.
    fn is_over(&mut self, from: NodeId, now: Duration, times: Times) -> bool {
        let Times { lease, checkpoint_pause, round_trip } = times;
        let first_at = *self.first_at.get_or_insert(now);
        let (count, last_at) = self.reports.entry(from).or_insert((1, now));
        // One that follows more closely has waited for this node.
        if now - *last_at < lease / ROUNDS * 2 / 3 {
            return false;
        }
        (*count, *last_at) = (*count + 1, now);
        *count >= ROUNDS && now - first_at >= (lease * 3 / 4).max(checkpoint_pause) + 2 * round_trip
    }
}

impl Session {
    /// As a standby, plans the next round.
    pub(super) fn watch_owner(&mut self) {
        let (watch, now) = (&mut self.watch, self.io.uptime);
        let Some(copies) = self.switch.as_ref().and_then(|it| it.unconfirmed(&self.io)) else {
            return watch.copies = None;
        };
        let is_same = |it: &Unconfirmed| (it.owner, it.first) == (copies.owner, copies.first);
        let due = match watch.copies.filter(|(known, _)| is_same(known)) {
            Some((_, due)) if watch.rounds < SERIES.0 => due,
            Some((known, _)) if known.last == copies.last => return,
            known => {
                let due = now + known.map_or(copies.usual_wait + TOLERANCE, |_| SERIES.1);
                watch.has_timer &= watch.copies.is_some_and(|(_, before)| before <= due);
                (watch.copies, watch.rounds) = (Some((copies, due)), 0);
                due
            }
        };
        if !std::mem::replace(&mut watch.has_timer, true) {
            self.io.timers.set(Timer::Owner, due.saturating_sub(now));
        }
    }

    /// As a standby, begins a round if it is due.
    pub(super) fn handle_owner_timer(&mut self) {
        let (watch, now) = (&mut self.watch, self.io.uptime);
        if let Some((_, due)) = watch.copies.as_mut().filter(|(_, due)| *due <= now) {
            *due = now + self.io.node.log.consensus.timing().lease / ROUNDS;
            if watch.echo.is_none() {
                watch.echo = Some(self.io.send(&Message::EchoRequest(Bytes::new())));
                watch.rounds += 1;
            }
        }
        watch.has_timer = false;
        self.watch_owner();
    }

    /// As a standby, reports to the owner if `frame` ends a round.
    pub(super) fn note_echo(&mut self, frame: &Frame) {
        let is_reply =
            |xid: &mut Xid| *xid == frame.xid && matches!(frame.message, Message::EchoReply(_));
        if self.watch.echo.take_if(is_reply).is_some()
            && let (Some((copies, _)), Some(switch)) = (self.watch.copies, &self.switch)
        {
            let (node, dpid, migration) = (&self.io.node, switch.dpid(), MigrationId::default());
            node.peers.send(
                copies.owner,
                HandOver { dpid, migration, from: node.log.id, body: Body::Unconfirmed },
            );
        }
    }

    /// As the owner, takes in a standby's report.
    pub(super) fn check_silence(
        &mut self,
        from: NodeId,
        stream: &mut impl Socket,
    ) -> Result<(), End> {
        let is_reading = self.queue.is_empty() && stream.unread_bytes() == 0;
        let Some(switch) = self.switch.as_ref().filter(|_| is_reading) else {
            return Ok(());
        };
        if self.silence.reports.is_empty() {
            self.io.send(&Message::EchoRequest(Bytes::new()));
        }
        let lease = self.io.node.log.consensus.timing().lease;
        let times = Times {
            lease,
            checkpoint_pause: switch.checkpoint_pause(),
            round_trip: switch.round_trip(),
        };
        if !self.silence.is_over(from, self.io.uptime, times) {
            return Ok(());
        }
        stream.discard_on_close();
        self.io.node.registry.cut_off.lock().insert(switch.dpid());
        self.io.node.metrics.suspected();
        Err(End::CutOff)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    const NEAR: Times = Times { lease: ms(320), checkpoint_pause: ms(100), round_trip: ms(0) };

    /// Reports at odd times are those of a second standby.
    fn gives_up_at(reports_ms: impl IntoIterator<Item = u64>, times: Times) -> Option<u64> {
        let mut silence = Silence::default();
        reports_ms.into_iter().find(|at| silence.is_over(NodeId(at % 2), ms(*at), times))
    }

    #[test]
    fn an_owner_gives_up_only_after_reports_throughout_its_silence() {
        let steadily = |times| gives_up_at((0..2_000).step_by(64), times);
        assert_eq!(steadily(NEAR), Some(256));
        assert_eq!(steadily(Times { round_trip: ms(300), ..NEAR }), Some(896));
        assert_eq!(steadily(Times { checkpoint_pause: ms(1_000), ..NEAR }), Some(1_024));
        assert_eq!(gives_up_at([0, 900, 900, 901, 901, 902, 903], NEAR), None, "it stood still");
        assert_eq!(gives_up_at([0, 101, 200, 301, 400, 501], NEAR), None, "a slow switch");
    }
}
