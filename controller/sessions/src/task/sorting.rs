//! Input of a session with a ceiling: control messages pass, packet-ins are queued.
//!
//! Only the serving node reorders, and only outside hand-overs. A marker's position among the packet-ins *is* the cut, so a marker
//! flushes the queue, and a gate that holds or discards gets packet-ins in the switch's order.

use super::{End, FAIR_SHARE, Session};
use crate::admission::{Class, POLL_INTERVAL, QUANTUM};
use crate::switch::Switch;
use crate::timers::Timer;
use bytes::{Bytes, BytesMut};
use openflow::framing::{self, Frames};
use openflow::{Frame, Message};
use seat::{Marker, Reading};
use std::time::{Duration, Instant};

impl Session {
    /// Limits the seat to what the session may hold at this moment.
    pub(crate) fn apply_share(&mut self) {
        let max_bytes = self.share.max_bytes().min(self.io.node.config.limits.held.bytes);
        self.switch.iter_mut().for_each(|switch| switch.set_max_bytes(max_bytes));
    }

    /// Handles or queues all whole messages of `inbox`.
    pub(super) fn read(&mut self, inbox: &mut BytesMut) -> Result<(), End> {
        self.apply_share();
        loop {
            let (whole, has_dropped) = framing::take_from_switch(inbox);
            self.read_whole(whole)?;
            if !has_dropped {
                return Ok(());
            }
            self.io.node.metrics.packet_ins_too_long(1);
        }
    }

    fn read_whole(&mut self, all: Bytes) -> Result<(), End> {
        if all.len() >= FAIR_SHARE {
            self.switch.iter_mut().for_each(Switch::read_ahead);
        }
        if !self.sorts() {
            return self.read_frames(Frames::of(all));
        }
        self.sort(&all)?;
        self.process_queue()?;
        self.queue.record_read(all.len(), all.len() >= FAIR_SHARE, self.now());
        Ok(())
    }

    /// Returns whether the session yields after each step.
    pub(super) fn is_throttled(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Returns whether a queued packet-in may be processed now.
    pub(super) fn is_ready(&mut self, now: Instant) -> bool {
        !self.queue.is_empty() && (self.queue.is_ready(self.clock(now)) || self.keeps_order())
    }

    /// Returns whether more may be read: shedding costs time too.
    pub(super) fn may_read(&mut self, now: Instant) -> bool {
        let now = self.clock(now);
        // A marker must not wait for a turn.
        if now < self.io.pauses_until && !self.keeps_order() {
            self.io.timers.set(Timer::Admission, self.io.pauses_until - now);
            return false;
        }
        let may = self.queue.may_read(now);
        if !may {
            self.io.timers.set(Timer::Admission, POLL_INTERVAL);
        }
        may
    }

    /// Processes one quantum of the queue, and sheds the excess.
    pub(super) fn process_queue(&mut self) -> Result<(), End> {
        if self.keeps_order() {
            return self.flush_queue();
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
        // Packet-ins that have tokens are processed before more is read.
        if !self.queue.is_ready(self.now()) {
            let (shed, cause) = self.queue.shed(self.share.max_bytes());
            self.record_shed(shed, cause.name());
            if shed > 0 {
                self.io.node.load.note_shedding();
            }
        }
        if !self.queue.is_empty() {
            self.io.timers.set(Timer::Admission, POLL_INTERVAL);
        }
        Ok(())
    }

    /// Ends the session, and sheds the whole queue.
    pub(super) fn close(&mut self) {
        let left = self.queue.clear();
        self.record_shed(left, "session");
        if let Some(switch) = &mut self.switch {
            switch.leave(&mut self.io);
        }
    }

    /// Returns whether input must go through the queue.
    fn sorts(&mut self) -> bool {
        let Some(ceiling) = self.switch.as_ref().map(Switch::ceiling) else { return false };
        let now = self.now();
        !self.queue.is_open(ceiling, now)
    }

    /// Handles control messages, and queues the packet-ins between them.
    fn sort(&mut self, all: &Bytes) -> Result<(), End> {
        if self.keeps_order() {
            return self.process_in_order(all.clone());
        }
        let (mut start, mut at) = (0, 0);
        while let Ok(Some(length)) = framing::first_length(&all[at..]) {
            let message = at..at + length;
            let class = Class::peek(&all[message.clone()]);
            if self.waits(class, || all.slice(message.clone())) {
                at = message.end;
                continue;
            }
            self.queue.push(&all[start..at]);
            if class == Class::Marker {
                self.flush_queue()?;
            }
            self.read_frames(Frames::of(all.slice(message.clone())))?;
            (start, at) = (message.end, message.end);
            // It may have begun a hand-over.
            if self.keeps_order() {
                return self.process_in_order(all.slice(at..));
            }
        }
        self.queue.push(&all[start..at]);
        // The rest is empty unless framing is lost.
        self.read_frames(Frames::of(all.slice(at..)))
    }

    fn waits(&mut self, class: Class, message: impl FnOnce() -> Bytes) -> bool {
        match class {
            Class::PacketIn => true,
            Class::Discovery => {
                let now = self.now();
                !self.queue.lets_discovery_pass(now)
            }
            // A host may use the same ethertype.
            Class::Marker => !is_marker(&message()),
            Class::Control => false,
        }
    }

    fn process_in_order(&mut self, rest: Bytes) -> Result<(), End> {
        self.flush_queue()?;
        self.read_frames(Frames::of(rest))
    }

    fn flush_queue(&mut self) -> Result<(), End> {
        while !self.queue.is_empty() {
            self.switch.iter_mut().for_each(Switch::read_ahead);
            let run = self.queue.take_all();
            self.read_frames(Frames::of(run))?;
        }
        Ok(())
    }

    fn keeps_order(&self) -> bool {
        self.switch.as_ref().is_none_or(Switch::keeps_order)
    }

    fn record_shed(&mut self, packets: usize, reason: &'static str) {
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
