//! Keeps a guest's answers to its own packet-ins apart from its answers to copies.
//!
//! ```text
//!   Off ──this node decides──> Draining ──an echo without answers──> On ──another decides──> Relieved ──LINGER──> Off
//!    ^                                                                                          │ this node decides again,
//!    └──────────────────────── Returning <──────────────────────────────────────────────────────┘ and copies wait
//! ```
//!
//! A packet-out that carries a known packet is judged by that packet, however late it comes. Other answers do not name their
//! packet-in, so a pause separates the two kinds. The pause before copies is long, because a mistake there loses an answer. The
//! pause before the guest's own packet-ins is short, because hosts wait. If it ends early, the reply to its echo request still
//! tells which writes answer copies.

use super::{Relay, STALE_AFTER};
use crate::liveness::Liveness;
use crate::{Count, Host, TICK_EVERY, signature};
use bytes::Bytes;
use openflow::{Action, BufferId, Message, NiciraMessage, PacketIn, PortNo, Xid};
use seat::{GuestPacket, Writer};
use std::time::Duration;

/// Which packet-ins the guest is answering.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Duty {
    /// Copies.
    Off,
    /// The last copies; all packet-ins wait.
    Draining(Pause),
    /// Its own. It decided at this time, and no other guest is known to decide since.
    On(Duration),
    /// The last of its own; copies wait. Another guest decides since this time.
    Relieved(Duration),
    /// The last of its own, before copies that precede further ones of its own; all packet-ins wait.
    Returning(Pause),
}

/// A wait for the guest's last answers of one kind.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Pause {
    since: Duration,
    /// Whether no answer has come since the last echo reply.
    is_quiet: bool,
}

/// An echo request that separates answers, and awaits its reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct Separator {
    /// When it was sent, or the guest last answered a packet-in before it.
    since: Duration,
    /// Whether the answers before its reply are to copies.
    pub(super) follows_copies: bool,
}

/// Whether the network needs a packet that the guest sends.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Need {
    /// No other guest sends it.
    Needed,
    /// It answers a copy.
    Needless,
    /// It counts as any other write.
    Unknown,
}

/// The transaction id of separators.
pub(super) const DRAIN_XID: Xid = Xid(1);
/// That of the echo requests which show how far the guest has read.
pub(super) const WINDOW_XID: Xid = Xid(2);
/// Time without a packet-out after which a pause ends anyway.
pub(super) const DRAIN_WITHIN: Duration = Duration::from_millis(200);
/// Least time for which a former owner's answers are forwarded.
const LINGER: Duration = Duration::from_millis(300);
/// Time without a forwarded change after which a sequence of them counts as complete.
const SEQUENCE_GAP: Duration = Duration::from_millis(100);
/// Packet-ins that may wait for the end of a pause.
const MAX_DELAYED: usize = 16_384;
/// Copies that an owner's guest gets between two pauses. Its answers show whether it is still fast enough for the rest.
const COPIES_AT_ONCE: usize = 64;

impl Relay {
    /// Takes in a packet-in that the seat has decided about.
    pub fn handle_heard(&mut self, host: &mut impl Host, mut heard: GuestPacket) {
        let count = if matches!(heard, GuestPacket::Own(_)) { Count::Given } else { Count::Copied };
        let (GuestPacket::Own(packet) | GuestPacket::Copy(packet)) = &mut heard;
        match signature::remove(packet) {
            Some(node) if host.signer().is_some_and(|me| me != node) => return,
            // A pause would count as the delay of the link.
            Some(_) if !self.opening.is_writing() => return self.give(host, packet.clone(), count),
            Some(_) | None => {}
        }
        if matches!(heard, GuestPacket::Copy(_)) && !host.wants_copies() {
            return;
        }
        if self.delayed.len() < MAX_DELAYED {
            if matches!(heard, GuestPacket::Own(_)) {
                self.window.take();
            }
            self.delayed.push_back(heard);
        } else {
            host.count(Count::Dropped);
        }
        self.follow_tenure(host);
        self.release(host);
    }

    pub(super) fn follow_duty(&mut self, host: &mut impl Host) {
        let now = host.now();
        let is_over = |pause: Pause| now >= pause.since + DRAIN_WITHIN;
        let has_caught_up = self.liveness.as_ref().is_some_and(Liveness::is_answered)
            && self.waiting.is_empty()
            && now >= self.forwarded_at + SEQUENCE_GAP;
        self.duty = match (host.say(), self.duty) {
            (_, Duty::Draining(pause)) if is_over(pause) => Duty::On(now),
            (_, Duty::Returning(pause)) if is_over(pause) => Duty::Off,
            (Writer::Ours, duty) => duty,
            (_, Duty::On(at) | Duty::Relieved(at)) if now >= at + STALE_AFTER => Duty::Off,
            (_, Duty::Relieved(at)) if now >= at + LINGER && has_caught_up => Duty::Off,
            (Writer::Theirs(_), Duty::On(_)) => Duty::Relieved(now),
            (_, duty) => duty,
        };
        // A node that has stood still has not read the guest's replies yet.
        let has_stalled = now > std::mem::replace(&mut self.followed_at, now) + 2 * TICK_EVERY;
        if has_stalled || !self.behind().is_zero() {
            mark!(
                node_stalls_while_guest_answers_copies,
                has_stalled && !self.separators.is_empty()
            );
            mark!(guest_hangs_while_it_answers_copies, !has_stalled && !self.separators.is_empty());
            self.separators.iter_mut().for_each(|separator| separator.since = now);
        }
        // A guest that keeps up has answered by then, though perhaps under another transaction id.
        let timeout = self.timeouts.timeout + DRAIN_WITHIN;
        let keeps_up = self.liveness.as_ref().is_none_or(Liveness::is_answered);
        while keeps_up && self.separators.pop_front_if(|it| now >= it.since + timeout).is_some() {}
        self.release(host);
    }

    /// Takes in the reply to a separator. The first of a pause proves nothing, because Ryu answers echoes out of turn.
    pub(super) fn handle_drain_echo(&mut self, host: &mut impl Host) {
        self.separators.pop_front();
        self.waiting.iter_mut().for_each(|waiting| waiting.is_doubtful = false);
        if self.separators.is_empty() {
            match &mut self.duty {
                Duty::Draining(Pause { is_quiet: true, .. }) => self.duty = Duty::On(host.now()),
                Duty::Returning(Pause { is_quiet: true, .. }) => self.duty = Duty::Off,
                Duty::Draining(pause) | Duty::Returning(pause) => {
                    pause.is_quiet = true;
                    self.separate(host);
                }
                Duty::Off | Duty::On(_) | Duty::Relieved(_) => {}
            }
        }
        self.follow(host);
    }

    /// Returns whether an answer that comes now is to a copy.
    pub(super) fn answers_copies(&self) -> bool {
        self.separators.front().map_or(self.duty == Duty::Off, |first| first.follows_copies)
    }

    /// Records that the guest is still answering.
    pub(super) fn prolong_pause(&mut self) {
        if let Duty::Draining(pause) | Duty::Returning(pause) = &mut self.duty {
            pause.is_quiet = false;
        }
    }

    /// Keeps a pause and its separators from running out while the guest works through earlier packet-ins. Later ones would wait
    /// behind those anyway, and a moved backlog has the very packets of which the guest still has copies.
    fn note_progress(&mut self, now: Duration, is_copy: bool) {
        if let (Duty::Draining(pause), true) | (Duty::Returning(pause), false) =
            (&mut self.duty, is_copy)
        {
            pause.since = now;
        }
        if self.separators.front().is_some_and(|first| first.follows_copies == is_copy) {
            self.separators.iter_mut().for_each(|separator| separator.since = now);
        }
    }

    /// Takes note of a packet that the guest sends, and judges it; nothing if the message is no such packet.
    pub(super) fn judge(&mut self, host: &mut impl Host, message: &Message) -> Option<Need> {
        let (buffer_id, data) = packet_of(message)?;
        host.guest_sends(data);
        if let Some(answered) = self.stopwatch.stop(buffer_id, data, host.now()) {
            host.answered(answered);
        }
        self.prolong_pause();
        let is_copy = self.copies.contains(buffer_id, data);
        let is_owed = self.owed.remove(buffer_id, data);
        // A guest that has hung also answers packet-ins that are forgotten here.
        let has_ingress = matches!(message, Message::PacketOut(it) if it.in_port <= PortNo::MAX);
        if is_copy || is_owed || has_ingress {
            self.reload.note_answer(host.now());
        }
        if is_copy || is_owed {
            self.note_progress(host.now(), is_copy);
        }
        Some(if is_owed {
            self.waiting.iter_mut().for_each(|waiting| waiting.is_doubtful = false);
            // Guests answer in order, so no answer to an earlier copy follows.
            if self.is_drained() {
                self.doubts_until = Duration::ZERO;
            }
            Need::Needed
        } else if is_copy {
            for waiting in self.waiting.iter_mut().filter(|waiting| waiting.is_doubtful) {
                waiting.is_standbys = true;
            }
            Need::Needless
        } else if is_probe(message) {
            need_of_probe(host, message)
        } else if self.answers_copies() && !self.copies.is_empty() {
            Need::Needless
        } else {
            Need::Unknown
        })
    }

    /// Returns whether a change may answer a copy although the drain is over. It then waits for one echo: a guest that answers
    /// echoes out of turn gives itself away by the packet-out that follows its flow-mod.
    pub(super) fn doubt(&mut self, host: &mut impl Host) -> bool {
        let is_doubtful =
            host.now() < self.doubts_until && host.say() == Writer::Ours && self.is_drained();
        if is_doubtful && self.separators.is_empty() {
            self.separate(host);
        }
        is_doubtful
    }

    /// Gives the guest the packet-ins that need not wait, and begins the pause that the next one calls for.
    fn release(&mut self, host: &mut impl Host) {
        let is_starting = self.liveness.is_some() && self.opening.is_writing();
        let mut room = if self.is_needed(host) { COPIES_AT_ONCE } else { usize::MAX };
        while let Some(heard) = self.delayed.pop_front() {
            let may_give = !is_starting || self.delayed.len() + 1 >= MAX_DELAYED;
            match (heard, self.duty) {
                (GuestPacket::Own(packet), Duty::On(_)) if may_give => self.give_own(host, packet),
                (GuestPacket::Copy(packet), Duty::Off) if may_give && room > 0 => {
                    room -= usize::from(self.liveness.is_some());
                    self.give_copy(host, packet);
                }
                (heard, duty) => {
                    let is_own = matches!(heard, GuestPacket::Own(_));
                    self.delayed.push_front(heard);
                    match duty {
                        Duty::Off if room == 0 => self.go_on_duty(host),
                        Duty::Off | Duty::Relieved(_) if is_own => self.go_on_duty(host),
                        Duty::On(_) | Duty::Relieved(_) if !is_own && self.is_needed(host) => {
                            if self.skip_copies(host) {
                                continue;
                            }
                            self.duty =
                                Duty::Returning(Pause { since: host.now(), is_quiet: false });
                            return self.separate(host);
                        }
                        Duty::On(_) if is_own && host.say() == Writer::Ours => {
                            return self.go_on_duty(host);
                        }
                        _ => return,
                    }
                }
            }
        }
        if host.say() == Writer::Ours {
            self.go_on_duty(host);
        }
    }

    /// Drops the copies that wait, if they would keep a slow guest from its own packet-ins for long; returns whether it has. They
    /// are mostly the backlog that has left this node a moment ago, and now returns.
    fn skip_copies(&mut self, host: &mut impl Host) -> bool {
        let copies =
            self.delayed.iter().filter(|heard| matches!(heard, GuestPacket::Copy(_))).count();
        let work = self.stopwatch.work(host.now());
        let skips = work.is_some_and(|(_, each)| each * copies as u32 > DRAIN_WITHIN);
        if skips {
            self.delayed.retain(|heard| matches!(heard, GuestPacket::Own(_)));
            (0..copies).for_each(|_| host.count(Count::Dropped));
        }
        skips
    }

    fn is_drained(&self) -> bool {
        !self.separators.iter().any(|it| it.follows_copies)
    }

    fn is_needed(&self, host: &impl Host) -> bool {
        host.say() == Writer::Ours || matches!(self.delayed.back(), Some(GuestPacket::Own(_)))
    }

    fn go_on_duty(&mut self, host: &mut impl Host) {
        let now = host.now();
        match self.duty {
            Duty::Off if !self.copies.is_empty() => {
                self.duty = Duty::Draining(Pause { since: now, is_quiet: false });
                self.doubts_until = now + STALE_AFTER;
                self.separate(host);
            }
            Duty::Draining(_) | Duty::Returning(_) => {}
            Duty::Off | Duty::On(_) | Duty::Relieved(_) => self.duty = Duty::On(now),
        }
    }

    fn separate(&mut self, host: &mut impl Host) {
        let follows_copies = matches!(self.duty, Duty::Draining(_));
        self.separators.push_back(Separator { since: host.now(), follows_copies });
        self.tell(host, DRAIN_XID, Message::EchoRequest(Bytes::new()));
    }

    fn give_own(&mut self, host: &mut impl Host, packet: PacketIn) {
        // A host may repeat a frame, and a second answer is better than none.
        self.copies.remove(packet.buffer_id, &packet.data);
        self.owed.insert(&packet);
        self.last_was_copy = false;
        self.give(host, packet, Count::Given);
        self.window.give();
        self.probe_window(host);
    }

    /// Asks how far the guest has read, if that is due.
    pub(super) fn probe_window(&mut self, host: &mut impl Host) {
        if self.liveness.is_some() && self.window.wants_echo() {
            self.window.note_request(host.now());
            self.tell(host, WINDOW_XID, Message::EchoRequest(Bytes::new()));
        }
    }

    fn give_copy(&mut self, host: &mut impl Host, packet: PacketIn) {
        if self.liveness.is_some() {
            self.copies.insert(&packet);
            self.last_was_copy = true;
            self.give(host, packet, Count::Copied);
        }
    }
}

/// Returns whether a message sends a packet that may be that of a packet-in.
pub(super) fn sends_packet(message: &Message) -> bool {
    packet_of(message).is_some() && !is_probe(message)
}

/// Returns the packet that a message makes the switch send or resume.
fn packet_of(message: &Message) -> Option<(BufferId, &[u8])> {
    match message {
        Message::PacketOut(out) => Some((out.buffer_id, &out.data)),
        Message::Nicira(message) => match &**message {
            NiciraMessage::Resume(packet) => Some((BufferId::NO_BUFFER, packet.packet()?)),
            _ => None,
        },
        _ => None,
    }
}

/// Returns whether a message sends the guest's own LLDP frame or ARP request. Floodlight finds links, and POX's load balancer its
/// servers, only by the frames of their own process.
pub(super) fn is_probe(message: &Message) -> bool {
    let Message::PacketOut(out) = message else { return false };
    (signature::is_lldp(&out.data) || is_arp_request(&out.data)) && !out.in_port.is_ordinary()
}

pub(super) fn is_arp_request(frame: &[u8]) -> bool {
    matches!(frame.get(12..), Some([0x08, 0x06, _, _, _, _, _, _, 0, 1, ..]))
}

/// Many guests relay a host's ARP request to single ports of other switches. That is an answer, which one guest gives.
fn need_of_probe(host: &impl Host, probe: &Message) -> Need {
    let Message::PacketOut(out) = probe else { return Need::Unknown };
    let floods =
        |it: &Action| matches!(it, Action::Output { port: PortNo::FLOOD | PortNo::ALL, .. });
    let is_needed = match host.has_one_guest() {
        _ if signature::is_lldp(&out.data) => true,
        // Ryu's router asks for the gateway of a new route once, and a standby has had the first reply too early.
        true if matches!(host.say(), Writer::Theirs(_)) => host.is_repeating(),
        true => true,
        false => out.actions.iter().any(floods) || host.guest_has_heard(&out.data) != Some(false),
    };
    if is_needed { Need::Needed } else { Need::Needless }
}
