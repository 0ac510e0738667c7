//! A switch that has greeted: this node's [`Seat`] there, and what that needs of the node.

use super::desk::{Desk, Post};
use super::guest_desk::Seated;
use super::hosting::Hosting;
use super::questions::Questions;
use super::task::Io;
use crate::guest::Link;
use crate::registry::Card;
use crate::registry::{Ceiling, Question, Smoother, Usage};
use migration::gate::Mode;
use migration::seat::{Body, HandOver, Seat, Settings, Timer};
use network::Forwarding;
use network::declared::Status;
use openflow::channel::SwitchInfo;
use openflow::{Dpid, FlowMod, Frame, Message};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// One switch, as this node's session with it sees it.
pub(crate) struct Switch {
    seat: Seat<Forwarding>,
    post: Post,
    questions: Questions,
    guest: Option<Box<Hosting>>,
    /// The last change of what has become of declared objects that was looked at.
    judged: u64,
}

impl Switch {
    /// Takes over a connection once its switch is known.
    pub(crate) fn new(io: &mut Io, info: SwitchInfo, card: Arc<Card>) -> Self {
        let config = &io.node.config;
        let guest = config.guest.address.map(|address| Box::new(Hosting::new(address)));
        let settings = Settings {
            held: config.limits.held,
            table: config.flow_tables.of(info.dpid),
            may_meter: config.admission.meters,
            has_guest: guest.is_some(),
        };
        let app = Forwarding::new(RandomState::new().hash_one(info.dpid));
        let app = if config.answer_arp { app } else { app.without_answers() };
        let mut post = Post::new(info.dpid, card, &io.node);
        let seat = Seat::new(&mut Desk { io, post: &mut post }, info, app, settings);
        Self { seat, post, questions: Questions::default(), guest, judged: 0 }
    }

    pub(crate) fn dpid(&self) -> Dpid {
        self.seat.dpid()
    }

    /// Looks at what the log says now, and follows.
    pub(crate) fn follow_log(&mut self, io: &mut Io) {
        self.seat.follow_log(&mut Desk { io, post: &mut self.post });
        self.with_guest(io, Hosting::follow_log);
        self.with_guest(io, Hosting::follow_seat);
    }

    /// Takes in one message from the switch.
    pub(crate) fn handle_frame(&mut self, io: &mut Io, frame: &Frame) {
        io.tally.received(&io.node.metrics, frame.message.type_name());
        if let Message::PortStatus(status) = &frame.message {
            self.post.card.note_port(&status.port);
            io.node.registry.touch(self.post.dpid);
        }
        if self.questions.hear(frame) {
            return;
        }
        if self.with_guest(io, |guest, at| guest.handle_frame(at, frame)) == Some(true) {
            return;
        }
        self.seat.handle_frame(&mut Desk { io, post: &mut self.post }, frame);
        self.with_guest(io, Hosting::follow_seat);
        self.show_packet_ins();
    }

    /// Takes in what a timer waited for.
    pub(crate) fn handle_timer(&mut self, io: &mut Io, timer: Timer) {
        if timer == Timer::Tick {
            self.post.tell_suspicions(self.seat.app().stats(), &io.node);
        }
        self.seat.handle_timer(&mut Desk { io, post: &mut self.post }, timer);
        self.with_guest(io, Hosting::follow_seat);
        if timer == Timer::Tick {
            self.judge_declared(io);
            self.show_usage(io);
        }
    }

    /// Looks whether the switch takes what is declared for it, if that may have changed.
    fn judge_declared(&mut self, io: &mut Io) {
        let keeper = self.seat.keeper();
        let changes = keeper.changes();
        if keeper.is_owner() && std::mem::replace(&mut self.judged, changes) != changes {
            let states = keeper.states();
            Desk { io, post: &mut self.post }.judge_declared(&states);
        }
    }

    /// Takes in what another party of a migration says.
    pub(crate) fn handle_peer(&mut self, io: &mut Io, message: HandOver) {
        if let Body::Late(bytes) = message.body {
            self.with_guest(io, |guest, at| guest.handle_late(at, bytes));
            return;
        }
        self.seat.handle_peer(&mut Desk { io, post: &mut self.post }, message);
        self.with_guest(io, Hosting::follow_seat);
    }

    /// Acts for the node's guest, if there is one.
    pub(super) fn with_guest<T>(
        &mut self,
        io: &mut Io,
        act: impl FnOnce(&mut Hosting, &mut Seated<'_>) -> T,
    ) -> Option<T> {
        let guest = self.guest.as_mut()?;
        let desk = Desk { io, post: &mut self.post };
        Some(act(guest, &mut Seated { seat: &mut self.seat, desk }))
    }

    pub(super) fn guest_link(&mut self) -> Option<&mut Link> {
        Some(&mut self.guest.as_mut()?.link)
    }

    /// Asks the switch something for somebody.
    pub(crate) fn ask(&mut self, io: &mut Io, question: Question) {
        self.questions.ask(&mut Desk { io, post: &mut self.post }, question);
    }

    /// Has the switch delete flows; returns whether this node may.
    pub(crate) fn delete_flows(&mut self, io: &mut Io, flows: &[FlowMod]) -> bool {
        self.seat.delete_flows(&mut Desk { io, post: &mut self.post }, flows)
    }

    /// Returns what has become of each object that is declared for the switch.
    pub(crate) fn declared_states(&self) -> Vec<Status> {
        self.seat.keeper().states()
    }

    /// Ends the session: nothing is known of the switch any more.
    pub(crate) fn leave(&mut self, io: &mut Io) {
        self.seat.leave_switch(&mut Desk { io, post: &mut self.post });
    }

    /// Returns how many packet-ins a second may be answered.
    pub(crate) fn ceiling(&self) -> Ceiling {
        self.post.card.ceiling.look()
    }

    /// Returns whether each message has to be dealt with in its place.
    pub(crate) fn keeps_order(&self) -> bool {
        self.seat.keeps_order()
    }

    /// Records packet-ins that nobody answers, and why: they are numbered as if they were answered.
    pub(crate) fn shed(&mut self, io: &Io, packets: usize, reason: &'static str) {
        let packets = packets as u64;
        self.seat.skip(packets);
        self.show_packet_ins();
        self.post.card.shed.fetch_add(packets, Ordering::Relaxed);
        io.node.metrics.packet_ins_shed(reason, packets);
    }

    fn show_usage(&self, io: &Io) {
        let card = &self.post.card;
        if self.seat.mode() == Mode::Discard {
            *card.usage() = Smoother::default();
            return;
        }
        let totals = Usage {
            packet_ins: self.seat.packet_ins() as f64,
            shed: card.shed.load(Ordering::Relaxed) as f64,
            messages: io.tally.all_messages as f64,
            processor: io.tally.busy.as_secs_f64(),
        };
        card.usage().note(totals, io.node.clock.elapsed());
    }

    fn show_packet_ins(&self) {
        self.post.card.packet_ins.store(self.seat.packet_ins(), Ordering::Relaxed);
    }
}
