//! Finds cables that carry nothing although their ports are up, such as a tunnel to a dead machine.
//!
//! ```text
//!   owner                          its switch              the neighbour
//!     |── echo request, each second ──>|───────────────────────>|   a flow returns it, also without a controller
//!     |<─────────── packet-in ─────────|<─────────x─────────────|
//!     |── the same, with each tick ───>|                        |
//!     |<─ the port's received packets ─|                        |   the count stands still: the cable is suspected
//! ```
//!
//! A missing echo only raises a doubt, because a full link, a busy node and a hand-over can all lose or delay it. The port's counter
//! decides. Each owner so judges the direction towards its own switch, and either verdict concerns the whole cable.
//!
//! A *suspected* cable stays in use while it is the only path. It has *failed* once the count has stood still for much longer.
//! Only the switch's replies advance these times, so a slow switch loses no link.
//!
//! The way through a segment to one other port is watched like a cable. Hosts keep the counter going there, so the echoes decide.

use super::probes::{ANNOUNCE_EVERY, LINK_AGE, echo_request};
use crate::discovery::keyring::Reach;
use crate::{AppEvent, Context, Link, Out, PortEntry};
use openflow::{
    Message, MultipartReplyBody, MultipartRequest, MultipartRequestBody, PortNo, PortState, Xid,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// The cables of one switch, during one term of its owner.
#[derive(Clone, Debug, Default)]
pub(super) struct Liveness {
    timeout: Timeout,
    cables: BTreeMap<PortNo, Cable>,
    /// Whether the switch has marked a port as live. Open vSwitch clears that mark when BFD or CFM finds a fault.
    shows_live: bool,
    /// The doubts and missing echoes of this node's last term. A switch that keeps moving would otherwise never be watched for long enough.
    former: BTreeMap<PortNo, Doubt>,
    /// Whether that term was shorter than [`SHORT_TERM`], and when this node last sent the requests that were due.
    follows_short_term: bool,
    watched_at: Duration,
    false_faults: Vec<PortNo>,
}

/// Time without any packet after which a cable is suspected; zero for never.
#[derive(Clone, Copy, Debug)]
struct Timeout(Duration);

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Verdict {
    Suspected,
    Failed,
    /// The log may forget that the port is closed.
    Gone,
}

#[derive(Clone, Copy, Debug)]
struct Cable {
    /// The direction towards this switch.
    link: Link,
    reach: Reach,
    /// Whether the log has it as failed.
    has_failed: bool,
    /// Whether its port takes no hosts for that reason.
    is_closed: bool,
    /// Whether it is known only from before this term.
    is_inherited: bool,
    /// When the last discovery frame came.
    heard_at: Duration,
    /// When the last echo request left, and whether its echo has come.
    asked_at: Option<Duration>,
    has_echo: bool,
    doubt: Option<Doubt>,
    /// For how long only echoes have come. They pass before users' flows, and other frames do not.
    only_echoes: Duration,
    /// How often it has proved to work since its port was last live.
    proofs: u8,
    reported: Option<(Verdict, Duration)>,
}

/// What the port's counter has shown since an echo was missed.
#[derive(Clone, Copy, Debug, Default)]
struct Doubt {
    request: Option<(Xid, Duration)>,
    /// The last count of received packets, and its time.
    count: Option<(u64, Duration)>,
    /// For how long it has been watched without a packet, and without a discovery frame.
    idle: Duration,
    unheard: Duration,
}

/// The usual silence after which a link is suspected.
pub const LINK_TIMEOUT: Duration = Duration::from_secs(1);
/// How much longer a suspected cable is silent before it has failed.
const FAILS_AFTER: Duration = Duration::from_secs(5);
/// What the timeout grows by if the other switch has no controller. Nobody reads the counter there, so the echoes decide.
const FOR_UNATTENDED: Duration = Duration::from_millis(300);
/// A neighbour in reactive mode returns no echo. Its discovery frames are overdue after this time, and the timeout grows by so much.
const MAX_QUIET: Duration = Duration::from_millis(4_100);
const FOR_REACTIVE: Duration = Duration::from_secs(2);
/// More proofs than come before BFD notices that a link is back.
const MAX_PROOFS: u8 = 6;
/// The most that one reading adds to these times: this node or its switch may have stood still.
const MAX_STEP: Duration = Duration::from_millis(250);
const REPEAT_AFTER: Duration = Duration::from_secs(2);
/// A shorter term may have no tick.
const SHORT_TERM: Duration = Duration::from_millis(200);
/// A former term's reading counts for so long. After that, the counter must be read again.
const MAX_PAUSE: Duration = Duration::from_secs(1);

impl Liveness {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout: Timeout(timeout), ..Self::default() }
    }

    /// Adopts the cables of the topology. They are inherited at the beginning of a term.
    pub(super) fn follow(&mut self, cx: &Context<'_>, is_inherited: bool) {
        let before = std::mem::take(&mut self.cables);
        let (topology, dpid) = (cx.topology, cx.dpid);
        // A port that has lost only a part of its segment watches the rest.
        let all = (topology.screened(dpid).map(|it| (it, Reach::Segment, true)))
            .chain(topology.bridged(dpid).map(|it| (it, Reach::Segment, false)))
            .chain(topology.cables(dpid).map(|it| (it, Reach::Cable, false)))
            .chain(topology.closed(dpid).map(|it| (it, Reach::Cable, true)));
        for ((to_port, (from, from_port)), reach, has_failed) in all {
            let link = Link { from, from_port, to: cx.dpid, to_port };
            let is_closed = topology.is_closed(dpid, to_port);
            let known = before.get(&to_port).filter(|it| (it.link, it.reach) == (link, reach));
            // A new owner does not know whether a flow has caused the failure.
            let unknown = if has_failed { self.timeout.link_age() } else { Duration::ZERO };
            let new = Cable {
                link,
                reach,
                has_failed,
                is_closed,
                is_inherited,
                heard_at: cx.now,
                asked_at: None,
                has_echo: has_failed || !self.former.contains_key(&to_port),
                doubt: None,
                only_echoes: known.map_or(unknown, |cable| cable.only_echoes),
                proofs: known.map_or(0, |cable| cable.proofs),
                reported: None,
            };
            let cable =
                known.copied().filter(|cable| cable.has_failed == has_failed).unwrap_or(new);
            self.cables.insert(to_port, Cable { is_closed, ..cable });
        }
    }

    /// Returns what the next term of this node begins with, after one of this `length`.
    pub(super) fn for_next_term(&self, length: Duration) -> Self {
        let missed = self.cables.iter().filter(|(_, it)| !it.has_echo || it.doubt.is_some());
        Self {
            former: missed.map(|(port, it)| (*port, it.doubt.unwrap_or_default())).collect(),
            follows_short_term: length < SHORT_TERM && !self.cables.is_empty(),
            watched_at: self.watched_at,
            ..Self::new(self.timeout.0)
        }
    }

    /// Returns, once in a term, whether requests are due that must not wait for a tick.
    pub(super) fn take_overdue(&mut self, now: Duration) -> bool {
        std::mem::take(&mut self.follows_short_term)
            && (!self.former.is_empty() || now >= self.watched_at + LINK_TIMEOUT)
    }

    #[inline]
    pub(super) fn is_closed(&self, port: PortNo) -> bool {
        !self.cables.is_empty() && self.cables.get(&port).is_some_and(|cable| cable.is_closed)
    }

    pub(super) fn has_failed(&self, port: PortNo) -> bool {
        self.cables.get(&port).is_some_and(|cable| cable.has_failed)
    }

    /// Returns whether a link that frames have crossed may be reported as up. BFD cannot keep the only path out of use.
    pub(super) fn is_usable(&self, cx: &Context<'_>, link: Link) -> bool {
        let port = link.to_port;
        let is_needed =
            !cx.topology.is_link(cx.dpid, port) && !cx.topology.surely_joins(link.from, link.to);
        (is_needed || !self.is_marked_faulty(cx, port))
            && self.cables.get(&port).is_none_or(|cable| cable.fault(cx, self.timeout).is_none())
    }

    /// Returns for how long no frame may cross a link before it expires; `usual` is that time with the usual timeout.
    pub(super) fn lifetime(&self, cx: &Context<'_>, link: Link, usual: Duration) -> Duration {
        let cable = self.cables.get(&link.to_port).filter(|it| it.link == link && !it.has_failed);
        // Open vSwitch answers every request for a counter, so the time in which it has not done so does not count.
        let is_early = |cable: &Cable| {
            let before =
                if cable.has_echoes(cx, self.timeout) { Duration::ZERO } else { MAX_QUIET };
            cable.doubt.is_none_or(|doubt| before + doubt.unheard < self.timeout.link_age())
        };
        if cx.setup.has_pipeline && cable.is_some_and(is_early) {
            return Duration::MAX;
        }
        usual + (self.timeout.link_age() - LINK_AGE)
    }

    pub(super) fn is_calm(&self) -> bool {
        self.cables.values().all(|cable| cable.has_echo && cable.doubt.is_none())
    }

    /// Returns the link that is watched at a port.
    pub(super) fn watched(&self, port: PortNo) -> Option<(Link, Reach)> {
        self.cables.get(&port).map(|cable| (cable.link, cable.reach))
    }

    /// Records that a discovery frame has crossed `link`. For an echo, `asked_ms` is the time of its request.
    pub(super) fn hear(&mut self, link: Link, asked_ms: Option<u64>, now: Duration) {
        if let Some(cable) = self.cables.get_mut(&link.to_port).filter(|it| it.link == link) {
            let step = now.saturating_sub(cable.heard_at).min(ANNOUNCE_EVERY);
            // A link that loses echoes loses other frames too, without any flow.
            let is_prompt_echo = asked_ms.is_some() && cable.doubt.is_none();
            cable.only_echoes =
                if is_prompt_echo { cable.only_echoes + step } else { Duration::ZERO };
            if asked_ms.is_some() || cable.asked_at.is_none() {
                cable.proofs = cable.proofs.saturating_add(1);
            }
            (cable.heard_at, cable.is_inherited) = (now, false);
            cable.doubt.iter_mut().for_each(|it| (it.idle, it.unheard) = Default::default());
            // After a late echo through a segment the requests go on, so a growing queue causes no long gap.
            cable.has_echo |= asked_ms.is_some() && cable.reach == Reach::Cable
                || asked_ms.map(u128::from) == cable.asked_at.map(|at| at.as_millis());
        }
    }

    /// Sends the requests that are due.
    pub(super) fn ask(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.watched_at = cx.now;
        for (&port, cable) in &mut self.cables {
            // More requests would only slow down a switch that has not answered the last.
            let request = cable.doubt.and_then(|doubt| doubt.request);
            if request.is_some_and(|(_, at)| cx.now < at + REPEAT_AFTER) {
                continue;
            }
            let has_echoes = cable.has_echoes(cx, self.timeout);
            let is_missed =
                if has_echoes { !cable.has_echo } else { cx.now > cable.heard_at + MAX_QUIET };
            let is_in_doubt = is_missed && !cable.has_failed;
            if has_echoes
                && (is_in_doubt
                    || cable.asked_at.is_none_or(|at| cx.now >= at + self.timeout.ask_every()))
            {
                out.send(&echo_request(cx, port));
                (cable.asked_at, cable.has_echo) = (Some(cx.now), cable.has_failed);
            }
            cable.has_echo |= !has_echoes;
            let former = || self.former.remove(&port).map(|doubt| doubt.resumed(cx.now));
            cable.doubt = is_in_doubt.then(|| cable.doubt.or_else(former).unwrap_or_default());
            if let Some(doubt) = &mut cable.doubt {
                let request = MultipartRequest::new(MultipartRequestBody::PortStats(port));
                doubt.request =
                    out.request(&Message::MultipartRequest(request)).map(|xid| (xid, cx.now));
            }
        }
    }

    /// Takes in a message of the switch; returns whether it answers a request for a counter.
    pub(super) fn count(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        let mut doubts = self.cables.values_mut().filter_map(|cable| cable.doubt.as_mut());
        let Some(doubt) = doubts.find(|it| it.request.is_some_and(|(asked, _)| asked == xid))
        else {
            return false;
        };
        let Message::MultipartReply(reply) = message else {
            return matches!(message, Message::Error(_));
        };
        if let MultipartReplyBody::PortStats(ports) = &reply.body
            && let [port] = &ports[..]
        {
            doubt.request = None;
            if let Some((count, at)) = doubt.count.replace((port.rx_packets, now)) {
                let step = now.saturating_sub(at).min(MAX_STEP);
                doubt.idle =
                    if count == port.rx_packets { doubt.idle + step } else { Duration::ZERO };
                doubt.unheard += step;
            }
        }
        true
    }

    /// Reports the cables with a fault, and the closed ports that may open. A switch that `is_new` may have other cables than the log knows.
    pub(super) fn judge(&mut self, cx: &Context<'_>, is_new: bool, out: &mut dyn Out) {
        self.shows_live = self.shows_live || cx.setup.has_pipeline && cx.ports.iter().any(is_live);
        let mut cables = std::mem::take(&mut self.cables);
        for (&port, cable) in &mut cables {
            let is_up = cx.ports.up_since(port).is_some();
            let is_stale = is_new && cable.is_inherited;
            let is_faulty = is_up && self.is_marked_faulty(cx, port);
            if !is_faulty {
                cable.proofs = 0;
            }
            let verdict = if cable.has_failed {
                (!is_up || is_stale).then_some(Verdict::Gone)
            } else {
                let fault = cable.fault(cx, self.timeout).filter(|_| is_up);
                fault.or(is_faulty.then_some(Verdict::Suspected))
            };
            if let Some(verdict) = verdict {
                cable.report(cx, verdict, is_stale, out);
            }
        }
        self.cables = cables;
        let working = self.cables.iter().filter(|(_, cable)| cable.proofs >= MAX_PROOFS);
        let false_faults: Vec<_> = working.map(|(port, _)| *port).collect();
        if false_faults != self.false_faults {
            self.false_faults.clone_from(&false_faults);
            out.tell(AppEvent::FalseFaults(false_faults));
        }
    }

    fn is_marked_faulty(&self, cx: &Context<'_>, port: PortNo) -> bool {
        self.shows_live && !cx.ports.get(port).is_some_and(is_live)
    }
}

impl Cable {
    /// Returns whether it is watched, and both of its switches forward by themselves.
    fn has_echoes(&self, cx: &Context<'_>, timeout: Timeout) -> bool {
        !timeout.0.is_zero()
            && cx.setup.is_switched()
            && cx.topology.spares(self.link.from).is_some()
    }

    fn fault(&self, cx: &Context<'_>, timeout: Timeout) -> Option<Verdict> {
        let is_unattended = cx.topology.unattended().contains(&self.link.from);
        if cx.setup.flows.dropped.contains(&self.link.to_port) {
            return Some(Verdict::Failed);
        }
        let is_dropped = !is_unattended && self.only_echoes >= timeout.link_age();
        let dropped = is_dropped.then_some(Verdict::Suspected);
        // After a long pause, a doubt counts once the counter has been read again.
        let doubt = self.doubt.filter(|doubt| !timeout.0.is_zero() && !doubt.unheard.is_zero());
        let Some(doubt) = doubt else { return dropped };
        let silence = if self.reach == Reach::Segment { doubt.unheard } else { doubt.idle };
        if !self.has_echoes(cx, timeout) {
            (silence >= timeout.0 + FOR_REACTIVE).then_some(Verdict::Failed).or(dropped)
        } else if silence >= timeout.0 + FAILS_AFTER
            || is_unattended && doubt.unheard >= timeout.0 + FOR_UNATTENDED
        {
            Some(Verdict::Failed)
        } else {
            (silence >= timeout.0).then_some(Verdict::Suspected).or(dropped)
        }
    }

    fn report(&mut self, cx: &Context<'_>, verdict: Verdict, is_stale: bool, out: &mut dyn Out) {
        if self.reported.is_some_and(|(last, at)| last == verdict && cx.now < at + REPEAT_AFTER) {
            return;
        }
        self.reported = Some((verdict, cx.now));
        let link = self.link;
        let lost = if self.reach == Reach::Cable { AppEvent::LinkLost } else { AppEvent::PathLost };
        match verdict {
            Verdict::Gone => out.tell(AppEvent::LinkLost(link)),
            _ if is_stale => {
                [link, link.reversed()].into_iter().for_each(|way| out.tell(lost(way)))
            }
            Verdict::Suspected => out.tell(AppEvent::LinkSuspected(link)),
            Verdict::Failed => out.tell(AppEvent::LinkFailed(link)),
        }
    }
}

impl Doubt {
    fn resumed(self, now: Duration) -> Self {
        let is_recent = self.count.is_some_and(|(_, at)| now < at + MAX_PAUSE);
        Self { unheard: if is_recent { self.unheard } else { Duration::ZERO }, ..self }
    }
}

impl Timeout {
    /// With the usual timeout, this is a little less than the time between the ticks of a calm switch.
    fn ask_every(self) -> Duration {
        self.0 * 9 / 10
    }

    /// A link must not expire before it has failed.
    fn link_age(self) -> Duration {
        LINK_AGE + self.0.saturating_sub(LINK_TIMEOUT)
    }
}

impl Default for Timeout {
    fn default() -> Self {
        Self(LINK_TIMEOUT)
    }
}

fn is_live(entry: &PortEntry) -> bool {
    entry.port.state.contains(PortState::LIVE)
}
