//! A switch after its handshake: its [`Dispatcher`], and the driver's state.

use crate::driver::{Driver, DriverState};
use crate::guest::Link;
use crate::queries::Queries;
use crate::switch_io::SwitchIo;
use baton_metrics::clock::unix_ms;
use baton_proto::peer::DeclaredRequest;
use baton_registry::{Ceiling, DemandMeter, Query, Replies, Sample, SharedState, Smoother, Usage};
use migration::engine::Side;
use migration::gate::Mode;
use network::declared::{PortNames, Status};
use network::{App, Forwarding};
use openflow::channel::SwitchInfo;
use openflow::framing::Frames;
use openflow::{Dpid, FlowMod, Frame, Message, RoleRequest, RoleStatus};
use seat::{HandOver, Seat, Settings, Timer, Unconfirmed};
use session_core::{Dispatcher, GuestSession, GuestSettings, GuestTimer, LinkEvent, WrongVersion};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// One switch, as this node's session with it sees it.
pub(crate) struct Switch {
    dispatcher: Dispatcher<Forwarding>,
    state: DriverState,
    queries: Queries,
    /// The reconciler's change count at the last check.
    checked: u64,
    /// Who waits until the switch has a revision of its declarations.
    awaiting: Vec<(DeclaredRequest, StatesSender)>,
}

type StatesSender = oneshot::Sender<(u64, Vec<Status>)>;

impl Switch {
    /// Takes over a connection once its switch is known.
    pub(crate) fn new(io: &mut SwitchIo, info: SwitchInfo, shared: Arc<SharedState>) -> Self {
        let config = &io.node.config;
        let guest = config.guest.address.map(|_| {
            let (timeouts, gets_copies) = (config.guest.patience, config.guest.gets_copies);
            let settings = GuestSettings { version: info.version, timeouts, gets_copies };
            GuestSession::new(settings, unix_ms() * 1_000)
        });
        let settings = Settings {
            held: config.limits.held,
            table: config.flow_tables.of(info.dpid),
            may_meter: config.admission.meters,
            has_guest: guest.is_some(),
        };
        let app = Forwarding::new(RandomState::new().hash_one(info.dpid))
            .with_link_timeout(config.link_timeout);
        let mut app = if config.answer_arp { app } else { app.without_answers() };
        let (known, at) = io.node.registry.knowledge.take(info.dpid);
        let result = app.import_knowledge(&known, at);
        debug_assert!(result.is_ok(), "this process has written it: {result:?}");
        let names = PortNames::of(&info.ports);
        baton_config::Named(info.dpid)
            .learn(names.name_of(openflow::PortNo::LOCAL).unwrap_or_default());
        *shared.port_names.lock() = Arc::new(names);
        let mut state = DriverState::new(info.dpid, shared, &io.node);
        let queries = Queries::new(info.version);
        let mut driver = Driver { io, state: &mut state };
        let mut seat = Seat::new(&mut driver, info, app, settings);
        driver.start_apps(&mut seat);
        Self {
            dispatcher: Dispatcher::new(seat, guest),
            state,
            queries,
            checked: 0,
            awaiting: Vec::new(),
        }
    }

    pub(crate) fn dpid(&self) -> Dpid {
        self.dispatcher.seat.dpid()
    }

    /// Returns how many packet-ins have come in this session.
    pub(crate) fn packet_ins(&self) -> u64 {
        self.dispatcher.seat.packet_ins()
    }

    /// Returns the copies that the owner has not confirmed to this standby.
    pub(crate) fn unconfirmed(&self, io: &SwitchIo) -> Option<Unconfirmed> {
        let copies = self.dispatcher.seat.unconfirmed(io.node.log.id)?;
        let echoes =
            if self.dispatcher.guest().is_some() { guest::TICK_EVERY } else { Duration::ZERO };
        Some(Unconfirmed { usual_wait: copies.usual_wait.max(echoes), ..copies })
    }

    /// Returns the longest usual time between checkpoints.
    pub(crate) fn checkpoint_pause(&self) -> Duration {
        self.dispatcher.seat.checkpoint_pause()
    }

    /// Returns the shortest round trip to the switch.
    pub(crate) fn round_trip(&self) -> Duration {
        Duration::from_millis(self.state.shared.round_trip_ms.load(Ordering::Relaxed).into())
    }

    /// Applies the current state of the log.
    pub(crate) fn follow_log(&mut self, io: &mut SwitchIo) {
        self.dispatcher.follow_log(&mut Driver { io, state: &mut self.state });
        Driver { io, state: &mut self.state }.report_bridge();
        self.answer_awaiting();
    }

    /// Handles a packet-in, and those like it that follow in `rest`.
    pub(crate) fn handle_packet_ins(
        &mut self,
        io: &mut SwitchIo,
        frame: &mut Frame,
        rest: &mut Frames,
    ) {
        self.handle_frame(io, frame);
        if self.dispatcher.guest().is_some() {
            return;
        }
        let count = self.dispatcher.seat.handle_packet_ins(
            &mut Driver { io, state: &mut self.state },
            frame,
            rest,
        ) as u64;
        io.tally.received_many(&io.node.metrics, frame.message.type_name(), count);
        self.publish_packet_ins();
    }

    /// Handles one message from the switch.
    pub(crate) fn handle_frame(&mut self, io: &mut SwitchIo, frame: &Frame) {
        io.tally.received(&io.node.metrics, frame.message.type_name());
        if let Some(ms) = self.state.round_trip.received(frame) {
            self.state.shared.round_trip_ms.store(ms, Ordering::Relaxed);
        }
        if let Message::RoleReply(RoleRequest { role, .. })
        | Message::RoleStatus(RoleStatus { role, .. }) = frame.message
        {
            let DriverState { demotions, dpid, is_party, .. } = &mut self.state;
            demotions.count(*dpid, role, *is_party, &io.node.alarms);
        }
        if let Message::PortStatus(status) = &frame.message {
            self.state.shared.note_port(&status.port);
            io.node.registry.touch(self.state.dpid);
            if self.state.shared.note_port_name(status) {
                // Declared objects may name the port.
                io.node.registry.nudge(self.state.dpid);
            }
        }
        if self.queries.handle_frame(frame) {
            return self.queries.advance(|message| io.send(message));
        }
        self.dispatcher.handle_frame(&mut Driver { io, state: &mut self.state }, frame);
        self.publish_packet_ins();
    }

    /// Ends a run of messages from the switch.
    pub(crate) fn flush(&mut self, io: &mut SwitchIo) {
        self.dispatcher.flush(&mut Driver { io, state: &mut self.state });
        self.answer_awaiting();
    }

    /// Takes in replies of a user's application.
    pub(crate) fn handle_replies(&mut self, io: &mut SwitchIo, replies: Replies) {
        let driver = &mut Driver { io, state: &mut self.state };
        driver.take_replies(&mut self.dispatcher.seat, replies);
        self.dispatcher.end_call(driver);
    }

    /// Returns the state of a user's application.
    pub(crate) fn app_state(&self) -> baton_registry::HeldState {
        let seat = &self.dispatcher.seat;
        let replica = seat.app_state().cloned().unwrap_or_default();
        baton_registry::HeldState { dpid: self.dpid(), replica, ports: seat.ports_for_apps() }
    }

    /// Takes in that many packet-ins wait in the socket or for admission.
    pub(crate) fn read_ahead(&mut self) {
        self.dispatcher.seat.read_ahead();
    }

    /// Handles an expired timer.
    pub(crate) fn handle_timer(&mut self, io: &mut SwitchIo, timer: Timer) {
        if timer == Timer::Tick {
            self.dispatcher.seat.set_behind(io.is_behind);
            let DriverState { anomalies, dpid, shared, .. } = &mut self.state;
            anomalies.report(*dpid, shared, self.dispatcher.seat.app().stats(), &io.node);
        }
        self.dispatcher.handle_timer(&mut Driver { io, state: &mut self.state }, timer);
        if timer == Timer::Tick {
            Driver { io, state: &mut self.state }.tick_apps(&self.dispatcher.seat);
            self.check_declared(io);
            self.answer_awaiting();
            self.publish_usage(io);
        }
    }

    /// Updates the alarm for missing declared objects, if their status has changed.
    fn check_declared(&mut self, io: &mut SwitchIo) {
        let reconciler = self.dispatcher.seat.declared();
        let changes = reconciler.changes();
        if reconciler.is_owner() && std::mem::replace(&mut self.checked, changes) != changes {
            let states = reconciler.open_states();
            Driver { io, state: &mut self.state }.check_declared(&states);
        }
    }

    /// Handles a message from another party of a migration.
    pub(crate) fn handle_peer(&mut self, io: &mut SwitchIo, message: HandOver) {
        self.dispatcher.handle_peer(&mut Driver { io, state: &mut self.state }, message);
    }

    pub(crate) fn handle_lost_peer(&mut self, io: &mut SwitchIo, node: migration::NodeId) {
        self.dispatcher.handle_lost_peer(&mut Driver { io, state: &mut self.state }, node);
    }

    pub(crate) fn handle_guest_timer(&mut self, io: &mut SwitchIo, timer: GuestTimer) {
        self.dispatcher.handle_guest_timer(&mut Driver { io, state: &mut self.state }, timer);
    }

    pub(crate) fn handle_guest_link(
        &mut self,
        io: &mut SwitchIo,
        event: LinkEvent,
    ) -> Result<(), WrongVersion> {
        if let (LinkEvent::Opened, Some(guest)) = (&event, &mut self.state.guest) {
            guest.note_opened(io.uptime);
        }
        self.dispatcher.handle_guest_link(&mut Driver { io, state: &mut self.state }, event)
    }

    pub(crate) fn guest_link(&mut self) -> Option<&mut Link> {
        Some(&mut self.state.guest.as_mut()?.link)
    }

    /// Sends a multipart request.
    pub(crate) fn query(&mut self, io: &mut SwitchIo, query: Query) {
        self.queries.add(query);
        self.queries.advance(|message| io.send(message));
    }

    /// Deletes flows; returns whether this node is allowed to.
    pub(crate) fn delete_flows(&mut self, io: &mut SwitchIo, flows: &[FlowMod]) -> bool {
        self.dispatcher.seat.delete_flows(&mut Driver { io, state: &mut self.state }, flows)
    }

    /// Reports the status of declared objects, once the switch has what the request waits for.
    pub(crate) fn await_declared(&mut self, asked: DeclaredRequest, reply_to: StatesSender) {
        self.awaiting.push((asked, reply_to));
        self.answer_awaiting();
    }

    /// A node that does not own the switch answers at once.
    fn answer_awaiting(&mut self) {
        if self.awaiting.is_empty() {
            return;
        }
        let seat = &self.dispatcher.seat;
        let (reconciler, target) = (seat.declared(), seat.declared().target());
        let is_settled = reconciler.is_owner() && reconciler.is_settled();
        let settled = self.state.revision_of(target).filter(|_| is_settled);
        let (setup, is_installed) = (&target.setup, seat.app().has_installed(&target.setup));
        let entries = (is_installed || !setup.has_pipeline).then_some(setup.entries.revision);
        let is_over = |(asked, reply_to): &mut (DeclaredRequest, StatesSender)| {
            let is_done = settled >= asked.awaits && entries >= asked.entries;
            is_done || !reconciler.is_owner() || reply_to.is_closed()
        };
        for (asked, reply_to) in self.awaiting.extract_if(.., is_over) {
            let answer = if let Some(name) = asked.flow {
                (target.revision, reconciler.flow_states(&name))
            } else if asked.awaits.is_some() && asked.entries.is_none() {
                (settled.unwrap_or_default(), reconciler.open_states())
            } else {
                let mut states = seat.declared_states();
                session_core::add_rule_state(&mut states, setup, is_installed);
                (target.revision, states)
            };
            // The requester may be gone.
            let _ = reply_to.send(answer);
        }
    }

    /// Ends the session: nothing is known of the switch any more.
    pub(crate) fn leave(&mut self, io: &mut SwitchIo) {
        let known = self.dispatcher.seat.app().knowledge(io.uptime);
        io.node.registry.knowledge.keep(self.dpid(), (known, io.uptime));
        let mut driver = Driver { io, state: &mut self.state };
        self.dispatcher.seat.leave_switch(&mut driver);
        driver.leave_apps(&self.dispatcher.seat);
    }

    /// Returns the memory of the packet-ins that wait at the seat.
    pub(crate) fn waiting_bytes(&self) -> usize {
        self.dispatcher.seat.waiting_bytes()
    }

    pub(crate) fn set_max_bytes(&mut self, bytes: usize) {
        self.dispatcher.seat.set_max_bytes(bytes);
    }

    /// Returns how many packet-ins a second may be answered.
    pub(crate) fn ceiling(&self) -> Ceiling {
        self.state.shared.ceiling.get()
    }

    /// Returns whether messages must be handled in arrival order.
    pub(crate) fn keeps_order(&self) -> bool {
        self.dispatcher.seat.keeps_order()
    }

    /// Records shed packet-ins. They take sequence numbers like answered ones.
    pub(crate) fn shed(&mut self, io: &SwitchIo, packets: usize, reason: &'static str) {
        let packets = packets as u64;
        self.dispatcher.seat.skip(packets);
        self.publish_packet_ins();
        self.state.shared.shed.fetch_add(packets, Ordering::Relaxed);
        io.node.metrics.packet_ins_shed(reason, packets);
    }

    fn publish_usage(&self, io: &SwitchIo) {
        let (seat, shared) = (&self.dispatcher.seat, &self.state.shared);
        if seat.mode() == Mode::Discard {
            *shared.usage.lock() = Smoother::default();
            *shared.demand.lock() = DemandMeter::default();
            return;
        }
        let totals = Usage {
            packet_ins: seat.packet_ins() as f64,
            shed: shared.all_shed() as f64,
            messages: io.tally.all_messages as f64,
            processor: (io.tally.busy + io.tally.guest_busy).as_secs_f64(),
        };
        let now = io.node.clock.elapsed();
        shared.usage.lock().note(totals, now);
        let (backlog, threads) = (seat.backlog(now), Handle::current().metrics().num_workers());
        let sample = Sample {
            arrived: seat.packet_ins().saturating_sub(shared.shed.load(Ordering::Relaxed)),
            shed: shared.shed_at_seat.load(Ordering::Relaxed),
            busy: [io.tally.guest_busy, io.tally.busy / threads as u32],
            backlog: backlog.packets as u64,
            waited: backlog.waited,
            unread: io.unread,
            is_moving: seat.party().is_some_and(|party| party.engine().side() != Side::Source)
                || seat.mode() != Mode::Process,
        };
        let mut meter = shared.demand.lock();
        meter.note(sample, now);
        // A switch that waits for its own limit delays no other.
        let is_limited =
            io.node.config.admission.switch_rate.is_some() || self.ceiling() != Ceiling::NONE;
        let wait =
            if is_limited { backlog.waited } else { Duration::from_millis(meter.demand().wait_ms) };
        if io.is_behind {
            io.node.load.note_behind();
        }
        if sample.backlog + sample.unread > 0 {
            io.node.load.note_wait(wait);
        }
    }

    fn publish_packet_ins(&self) {
        self.state.shared.packet_ins.store(self.dispatcher.seat.packet_ins(), Ordering::Relaxed);
    }
}
