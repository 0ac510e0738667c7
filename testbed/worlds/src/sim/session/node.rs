//! Connects a dispatcher to a simulated node: its applications, and the connection to its [`Guest`].

use super::driver::{Driver, encode};
use super::{Effect, Kind, Timer};
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use crate::sim::apps::{NAMES, Process};
use crate::sim::event_queue::Micros;
use crate::sim::guest::{Guest, GuestEvent};
use crate::sim::link::Link;
use crate::sim::workload::Activity;
use bytes::Bytes;
use guest::{Count, Sightings};
use migration::NodeId;
use migration::gate::Mode;
use network::App;
use openflow::{Frame, Message, Refusal, Xid};
use seat::{GuestPacket, Io, Seat};
use session_core::{GuestTimer, LinkEvent, Node};
use std::collections::VecDeque;
use std::time::Duration;

/// A connection to the guest, with its messages that are on their way to the node.
#[derive(Debug)]
pub(super) struct GuestLink {
    pub(super) guest: Guest,
    link: Link,
    rng: Seeded,
    answers: VecDeque<(Micros, Bytes)>,
    pub(super) hangs_until: Micros,
    /// The packet that the guest was sent last.
    last_packet: Option<u64>,
}

impl GuestLink {
    fn next_arrival(&self) -> Option<Micros> {
        self.answers.front().map(|(at, _)| self.hangs_until.max(*at))
    }
}

impl Driver<'_, '_> {
    /// Connects to the guest, unless it is away.
    pub(super) fn dial_guest(&mut self) -> LinkEvent {
        if self.io.guest_away_until > self.io.now {
            return LinkEvent::Failed("it is away".to_owned());
        }
        self.io.out.push(Effect::Guest(GuestEvent::Connected));
        self.kept.guest = Some(GuestLink {
            guest: Guest::new(self.io.me, self.kept.config.version),
            link: Link::new(Link::draw_mean(&mut self.kept.rng)),
            rng: Seeded::new(self.kept.rng.bits()),
            answers: VecDeque::new(),
            hangs_until: 0,
            last_packet: None,
        });
        LinkEvent::Opened
    }

    /// Wakes the session when the guest's next message arrives.
    pub(super) fn await_guest(&mut self) {
        let arrival = self.kept.guest.as_ref().and_then(GuestLink::next_arrival);
        if let Some(at) = arrival.filter(|at| self.kept.timers.get(&Timer::Read) != Some(at)) {
            self.wake_at(Timer::Read, at);
        }
    }
}

impl Node for Driver<'_, '_> {
    fn prepare_seat(&mut self, seat: &mut Seat<impl App>) {
        self.kept.apps = self.io.apps.iter().map(Process::presence).collect();
        for (app, presence) in self.kept.apps.iter().enumerate() {
            let cluster = self.io.log.apps().get(NAMES[app]);
            let revision = cluster.and_then(|all| all.values().map(|key| key.revision).max());
            seat.follow_app(app, *presence);
            seat.describe_app(app, &self.io.apps[app].runner.options(), revision.unwrap_or(0));
        }
        self.share_with_apps();
    }

    fn reserve_xid(&mut self) -> Xid {
        self.kept.last_xid = (self.kept.last_xid + 1) & 0x7fff_ffff;
        Xid(self.kept.last_xid)
    }

    fn send_frame(&mut self, frame: &Frame) {
        self.write_as(frame.xid, &frame.message, Kind::Answer);
    }

    fn other_nodes(&self) -> Vec<NodeId> {
        let others = self.io.log.nodes().iter().filter(|(id, _)| **id != self.io.me);
        others.filter(|(_, record)| record.is_up()).map(|(id, _)| *id).collect()
    }

    fn redial_guest(&mut self, pause: Duration) {
        self.kept.guest = None;
        self.wake_after(Timer::Dial, pause);
    }

    fn next_from_guest(&mut self) -> Result<Option<Bytes>, Refusal> {
        let has_come =
            |link: &&mut GuestLink| link.next_arrival().is_some_and(|at| at <= self.io.now);
        let link = self.kept.guest.as_mut().filter(has_come);
        Ok(link.and_then(|link| link.answers.pop_front()).map(|(_, bytes)| bytes))
    }

    fn send_to_guest(&mut self, frame: &Frame) {
        let is_owner = self.kept.status.is_some_and(|status| status.gate == Mode::Process);
        let is_slow = is_owner && self.io.now < self.kept.config.slow_until;
        let (Some(to), io) = (&mut self.kept.guest, &mut *self.io) else { return };
        match &frame.message {
            Message::PacketIn(packet) => {
                if is_slow {
                    to.link.work(io.now);
                }
                to.last_packet = Numbered::decode(&packet.data).map(|packet| packet.number);
            }
            Message::MultipartReply(reply) if !reply.has_more() => {
                io.out.push(Effect::Count(Activity::GuestRead));
            }
            _ => {}
        }
        match to.guest.handle(frame) {
            Ok(answers) => {
                for answer in answers {
                    to.answers.push_back((to.link.arrival(io.now, &mut to.rng), encode(&answer)));
                }
            }
            Err(what) => {
                io.out.push(Effect::Violation(format!("G4: the guest of node {} {what}", io.me)))
            }
        }
    }

    fn set_guest_timer(&mut self, timer: GuestTimer, after: Duration) {
        self.wake_after(Timer::Guest(timer), after);
    }

    fn clear_guest_timer(&mut self, timer: GuestTimer) {
        self.kept.timers.remove(&Timer::Guest(timer));
    }

    /// The guests get no ARP request, and none decides for all switches, so nothing is remembered.
    fn with_sightings<T>(&self, act: impl FnOnce(&mut Sightings) -> T) -> T {
        act(&mut Sightings::default())
    }

    fn count(&mut self, count: Count) {
        let last_packet = self.kept.guest.as_ref().and_then(|link| link.last_packet);
        self.io.out.extend(match count {
            Count::Given => last_packet.map(GuestEvent::Given).map(Effect::Guest),
            Count::Copied => Some(Effect::Count(Activity::GuestCopied)),
            Count::Suppressed => Some(Effect::Count(Activity::GuestSuppressed)),
            Count::Forwarded => Some(Effect::Count(Activity::GuestForwarded)),
            Count::Replayed => Some(Effect::Count(Activity::GuestReplayed)),
            Count::Dropped | Count::Sent | Count::Refused | Count::Forgotten => None,
        });
    }

    fn report_guest_packet(&mut self, packet: &GuestPacket) {
        if let GuestPacket::Own(packet) = packet
            && let Some(Numbered { number, .. }) = Numbered::decode(&packet.data)
        {
            self.io.out.push(Effect::Guest(GuestEvent::Queued(number)));
        }
    }
}
