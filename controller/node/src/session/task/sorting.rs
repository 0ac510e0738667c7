//! The way of what a session reads that has a ceiling: control messages pass, packet-ins wait their turn.
//!
//! Only outside of hand-overs, and only by the node that answers: a marker's place among the packet-ins *is* the cut, so a
//! marker lets all go that waits before it, and what a gate holds or discards goes there in the switch's order.

use super::{End, FAIR_SHARE, Session};
use crate::admission::{Glance, LOOK_EVERY, QUANTUM};
use crate::session::switch::Switch;
use crate::session::timers::Timer;
use bytes::{Bytes, BytesMut};
use migration::seat::{Marker, Reading};
use openflow::framing::{self, Frames};
use openflow::{Frame, Message};
use std::time::{Duration, Instant};

impl Session {
    /// Deals with all whole messages of `inbox`, or has some of them wait.
    pub(super) fn read(&mut self, inbox: &mut BytesMut) -> Result<(), End> {
        if !self.sorts() {
            return self.read_frames(framing::take_frames(inbox));
        }
        let all = framing::take_whole(inbox);
        self.sort(&all)?;
        self.work_off()?;
        self.queue.rest(all.len(), all.len() >= FAIR_SHARE, self.now());
        Ok(())
    }

    /// Returns whether others have their turn after every little thing that this session does.
    pub(super) fn is_held_back(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Returns whether a packet-in waits that may go on.
    pub(super) fn has_turn(&mut self, now: Instant) -> bool {
        !self.queue.is_empty() && (self.queue.has_turn(self.clock(now)) || self.keeps_order())
    }

    /// Returns whether more may be read: what is shed is not free either.
    pub(super) fn may_read(&mut self, now: Instant) -> bool {
        let now = self.clock(now);
        let may = self.queue.may_read(now);
        if !may {
            self.io.timers.set(Timer::Intake, LOOK_EVERY);
        }
        may
    }

    /// Deals with a turn's worth of what waits, and sheds what is too much.
    pub(super) fn work_off(&mut self) -> Result<(), End> {
        if self.keeps_order() {
            return self.let_all_go();
        }
        let mut left = QUANTUM;
        while left > 0 {
            let (run, packets) = self.queue.take(left, self.now());
            if packets == 0 {
                break;
            }
            left -= packets;
            self.read_frames(Frames::of(run))?;
        }
        // What may go on does so before more is read.
        if !self.queue.has_turn(self.now()) {
            let (shed, cause) = self.queue.shed();
            self.tell_shed(shed, cause.name());
        }
        if !self.queue.is_empty() {
            self.io.timers.set(Timer::Intake, LOOK_EVERY);
        }
        Ok(())
    }

    /// Sheds all that waits: the session is over.
    pub(super) fn give_up(&mut self) {
        let left = self.queue.clear();
        self.tell_shed(left, "session");
        if let Some(switch) = &mut self.switch {
            switch.leave(&mut self.io);
        }
    }

    /// Returns whether what is read now may have to wait.
    fn sorts(&mut self) -> bool {
        let Some(ceiling) = self.switch.as_ref().map(Switch::ceiling) else { return false };
        let now = self.now();
        !self.queue.is_open(ceiling, now)
    }

    /// Deals with what is no packet-in, and has the packet-ins between wait.
    fn sort(&mut self, all: &Bytes) -> Result<(), End> {
        if self.keeps_order() {
            return self.go_on_in_order(all.clone());
        }
        let (mut start, mut at, mut packets) = (0, 0, 0);
        while let Ok(Some(length)) = framing::first_length(&all[at..]) {
            let message = at..at + length;
            let glance = Glance::at(&all[message.clone()]);
            if self.waits(glance, || all.slice(message.clone())) {
                (at, packets) = (message.end, packets + 1);
                continue;
            }
            self.queue.push(all.slice(start..at), packets);
            if glance == Glance::Marker {
                self.let_all_go()?;
            }
            self.read_frames(Frames::of(all.slice(message.clone())))?;
            (start, at, packets) = (message.end, message.end, 0);
            // It may have begun a hand-over.
            if self.keeps_order() {
                return self.go_on_in_order(all.slice(at..));
            }
        }
        self.queue.push(all.slice(start..at), packets);
        // Nothing, or where the framing is lost.
        self.read_frames(Frames::of(all.slice(at..)))
    }

    fn waits(&mut self, glance: Glance, message: impl FnOnce() -> Bytes) -> bool {
        match glance {
            Glance::PacketIn => true,
            Glance::Discovery => {
                let now = self.now();
                !self.queue.lets_discovery_pass(now)
            }
            // A host may use the same ethertype.
            Glance::Marker => !is_marker(&message()),
            Glance::Control => false,
        }
    }

    fn go_on_in_order(&mut self, rest: Bytes) -> Result<(), End> {
        self.let_all_go()?;
        self.read_frames(Frames::of(rest))
    }

    fn let_all_go(&mut self) -> Result<(), End> {
        while !self.queue.is_empty() {
            let run = self.queue.take_all();
            self.read_frames(Frames::of(run))?;
        }
        Ok(())
    }

    fn keeps_order(&self) -> bool {
        self.switch.as_ref().is_none_or(Switch::keeps_order)
    }

    fn tell_shed(&mut self, packets: usize, reason: &'static str) {
        if let Some(switch) = self.switch.as_mut().filter(|_| packets > 0) {
            switch.shed(&self.io, packets, reason);
        }
    }

    fn now(&self) -> Duration {
        self.io.uptime
    }

    fn clock(&self, at: Instant) -> Duration {
        self.io.node.clock.at(at)
    }
}

fn is_marker(message: &Bytes) -> bool {
    let Ok(Frame { message: Message::PacketIn(packet), .. }) = Frame::decode(message) else {
        return false;
    };
    matches!(Marker::read(&packet), Reading::Marker(_))
}
