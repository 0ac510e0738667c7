//! Discovery at one switch: frames that it sends to find links, and what comes in of others'.
//!
//! An LLDP frame finds the other end of a cable, a [`Beacon`] the other ports of a segment. Nodes of the first level know of no
//! segments: while one of them is in the cluster, no beacons are sent.
//!
//! A link is told to the cluster only once both its ends take part in flooding: a tree that used it before would lead into
//! a port that drops everything. Who sends an LLDP frame does not say since when it probes, but both ends of a cable come up
//! together, so that the other end is ready [`HOLD_DOWN`] after it was first heard.

use super::beacon::Beacon;
use super::keyring::{Doubt, Reach, Signed, WINDOW};
use super::lldp::{self, Lldp};
use super::neighbours::{Neighbours, News};
use super::ports::Watched;
use super::stats::DropReason;
use super::{Context, Finding, Out};
use crate::link::Link;
use bytes::Bytes;
use openflow::{Action, Message, PacketOut, PortNo};
use std::collections::BTreeMap;
use std::time::Duration;

/// What one switch has sent and heard.
#[derive(Clone, Debug, Default)]
pub(super) struct Probes {
    /// When frames last left a port, and whether it took part in flooding then.
    announced: BTreeMap<PortNo, (Duration, bool)>,
    /// Frames whose keys are not known yet: the last of each kind by each port.
    unproven: BTreeMap<(PortNo, Reach), Unproven>,
    neighbours: Neighbours,
}

#[derive(Clone, Copy, Debug)]
struct Unproven {
    frame: Beacon,
    /// Since when one waits there.
    since: Duration,
}

/// How long a port is probed before it takes part in flooding and learning.
pub(super) const HOLD_DOWN: Duration = Duration::from_millis(500);
/// Life of a link that no frame crosses: three of them may be lost.
pub(super) const LINK_AGE: Duration = Duration::from_secs(9);
/// Time between discovery frames by a port that is held down.
const PROBE_EVERY: Duration = Duration::from_millis(100);
/// Time between discovery frames otherwise.
const ANNOUNCE_EVERY: Duration = Duration::from_secs(3);

impl Probes {
    /// Sends frames out of ports that are due: all of them every now and then and when they are ready, and those that may
    /// still hide a loop at every opportunity. `is_settled` tells that of a port by since when it is up.
    pub(super) fn announce(
        &mut self,
        cx: &Context<'_>,
        is_settled: impl Fn(Duration) -> bool,
        out: &mut dyn Out,
    ) {
        for (watched, up_since) in cx.ports.up().filter(|(watched, _)| watched.may_link()) {
            let port = &watched.port;
            let last = self.announced.get(&port.port_no).filter(|(last, _)| *last >= up_since);
            let ready = is_settled(up_since);
            let every = if ready { ANNOUNCE_EVERY } else { PROBE_EVERY };
            if last.is_some_and(|&(last, was_ready)| was_ready == ready && cx.now < last + every) {
                continue;
            }
            let mut send = |frame: Vec<u8>| {
                let probe = PacketOut::new([Action::output(port.port_no)], Bytes::from(frame));
                out.send(&Message::PacketOut(probe));
            };
            let signed = cx.keys.sign(cx, port.port_no, Reach::Cable);
            send(lldp::encode(&signed, port.hw_addr, LINK_AGE.as_secs() as u16));
            if cx.topology.has_segments() {
                let signed = cx.keys.sign(cx, port.port_no, Reach::Segment);
                send(Beacon { ready, signed }.encode());
            }
            self.announced.insert(port.port_no, (cx.now, ready));
        }
    }

    /// Returns whether no port is held down, and nothing waits to be proven or told.
    pub(super) fn is_calm(&self) -> bool {
        self.unproven.is_empty()
            && !self.neighbours.has_news()
            && self.announced.values().all(|(_, ready)| *ready)
    }

    /// Sends frames out of every port at the next opportunity.
    pub(super) fn announce_anew(&mut self) {
        self.announced.clear();
    }

    /// Takes in an LLDP frame.
    pub(super) fn lldp(
        &mut self,
        cx: &Context<'_>,
        in_port: PortNo,
        frame: &[u8],
    ) -> Result<Found, DropReason> {
        match lldp::decode(frame) {
            Lldp::Ours(signed) => {
                self.hear(cx, in_port, Reach::Cable, Beacon { ready: true, signed })
            }
            Lldp::Unsigned => Err(DropReason::Unsigned),
            Lldp::Foreign => Err(DropReason::Reserved),
            Lldp::Malformed => Err(DropReason::Malformed),
        }
    }

    /// Takes in a frame of the ethertype that beacons have.
    pub(super) fn beacon(
        &mut self,
        cx: &Context<'_>,
        in_port: PortNo,
        frame: &[u8],
    ) -> Result<Found, DropReason> {
        let beacon = Beacon::decode(frame).filter(|_| cx.topology.has_segments());
        self.hear(cx, in_port, Reach::Segment, beacon.ok_or(DropReason::Reserved)?)
    }

    fn hear(
        &mut self,
        cx: &Context<'_>,
        in_port: PortNo,
        reach: Reach,
        frame: Beacon,
    ) -> Result<Found, DropReason> {
        let waiting = self.unproven.get(&(in_port, reach));
        let since = waiting.map_or(cx.now, |waiting| waiting.since);
        self.judge(cx, in_port, reach, Unproven { frame, since })
    }

    /// Believes a frame, or says why not; one that may yet be proven waits.
    fn judge(
        &mut self,
        cx: &Context<'_>,
        in_port: PortNo,
        reach: Reach,
        waiting: Unproven,
    ) -> Result<Found, DropReason> {
        let Beacon { ready, signed: signed @ Signed { departure, .. } } = waiting.frame;
        match cx.keys.check(&signed, reach, cx.now) {
            Ok(()) => {}
            Err(Doubt::Forged) => return Err(DropReason::Forged),
            Err(Doubt::Stale) => return Err(DropReason::Stale),
            Err(Doubt::UnknownKey) if cx.now < waiting.since + WINDOW => {
                self.unproven.insert((in_port, reach), waiting);
                return Ok(Found::Later);
            }
            Err(Doubt::UnknownKey) => {
                self.unproven.remove(&(in_port, reach));
                return Err(DropReason::UnknownKey);
            }
        }
        self.unproven.remove(&(in_port, reach));
        let link =
            Link { from: departure.dpid, from_port: departure.port, to: cx.dpid, to_port: in_port };
        let ready = match reach {
            Reach::Cable => Some(cx.now + HOLD_DOWN),
            Reach::Segment => ready.then_some(cx.now),
        };
        let has_room = self.neighbours.hear(link, reach, ready, cx.now);
        Ok(if has_room { Found::Link } else { Found::NoRoom })
    }

    /// Judges anew what could not be proven: the key may have come meanwhile. Returns what came of each.
    pub(super) fn ask_again(&mut self, cx: &Context<'_>) -> Vec<Result<Found, DropReason>> {
        let waiting = std::mem::take(&mut self.unproven).into_iter();
        waiting.map(|((port, reach), frame)| self.judge(cx, port, reach, frame)).collect()
    }

    /// Tells the cluster of links that it does not know and whose ends are ready.
    pub(super) fn tell(
        &mut self,
        cx: &Context<'_>,
        is_settled: impl Fn(Duration) -> bool,
        out: &mut dyn Out,
    ) {
        let may_link = |port: PortNo| cx.ports.get(port).is_some_and(|port| port.may_link());
        let is_ready = |port| may_link(port) && cx.ports.up_since(port).is_some_and(&is_settled);
        for News { link, reach } in self.neighbours.news(cx.dpid, cx.now, is_ready) {
            out.tell(match reach {
                Reach::Cable => Finding::LinkSeen(link),
                Reach::Segment => Finding::PathSeen(link),
            });
        }
    }

    /// Takes in what the cluster knows of links. Ports that are down have none: it was told so too early, or not yet.
    pub(super) fn follow_topology(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.neighbours.follow(cx.topology, cx.dpid, cx.now);
        for port in cx.topology.link_ports(cx.dpid) {
            let may_link = cx.ports.get(port).is_some_and(|port| port.may_link());
            if !may_link || cx.ports.up_since(port).is_none() {
                self.forget_port(cx, port, out);
            }
        }
    }

    /// Tells the cluster of links that nothing has crossed for long.
    pub(super) fn expire(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        for link in self.neighbours.expire(cx.dpid, cx.now, LINK_AGE) {
            if cx.topology.contains(&link) {
                out.tell(Finding::LinkLost(link));
            }
            if cx.topology.contains_path(&link) {
                out.tell(Finding::PathLost(link));
            }
        }
    }

    /// A port is down, or takes part in links no more.
    pub(super) fn forget_port(&mut self, cx: &Context<'_>, port: PortNo, out: &mut dyn Out) {
        self.announced.remove(&port);
        self.unproven.retain(|(at, _), _| *at != port);
        self.neighbours.forget_port(port);
        let links = cx.topology.links_at(cx.dpid, port).map(Finding::LinkLost);
        let paths = cx.topology.paths_at(cx.dpid, port).map(Finding::PathLost);
        links.chain(paths).for_each(|lost| out.tell(lost));
    }

    /// Returns whether discovery frames of a switch have come in by a port.
    pub(super) fn hears_switch(&self, port: PortNo) -> bool {
        self.neighbours.has_any(port)
    }

    /// Returns whether nothing is to be flooded by a port: the cluster may be about to learn that it has a link.
    pub(super) fn holds_back(&self, cx: &Context<'_>, watched: &Watched) -> bool {
        self.neighbours.is_pending(watched.port.port_no, cx.now) || self.refuses(cx, watched)
    }

    /// Returns whether nothing is to be taken from a port: it may have no link, and a switch is behind it. The owner of that
    /// may know of a link before this node does, but nodes that know of no segments do not flood to it either.
    pub(super) fn refuses(&self, cx: &Context<'_>, watched: &Watched) -> bool {
        let port = watched.port.port_no;
        self.neighbours.has_any(port)
            && (!watched.may_link()
                || (!cx.topology.has_segments() && self.neighbours.is_pending(port, cx.now)))
    }
}

/// What came of a discovery frame that may be true.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Found {
    /// It has crossed a link.
    Link,
    /// It has, and there are too many.
    NoRoom,
    /// Its key is not known yet.
    Later,
}
