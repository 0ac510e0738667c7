//! A seat: everything that one node decides at one switch.
//!
//! ```text
//!             messages of the switch, the log, the lease, timers, words of other nodes
//!                                              │
//!                  ┌───────────────────────────v───────────────────────────┐
//!                  │ packets    gate, application, fence                   │
//!   Seat           │ hand_over  joins a migration, obeys its engine        │  ──> Outside
//!                  │ roles      has the switch agree with the log          │
//!                  │ flows      the flow and the meter that Baton needs    │
//!                  │ declared   flows, groups and meters that users want   │
//!                  │ replay     answers what a crashed owner has not       │
//!                  │ apps       users' applications, and their state       │
//!                  │ guest      another controller answers packet-ins      │
//!                  └───────────────────────────────────────────────────────┘
//! ```
//!
//! The log decides, and the switch is brought in line with it. Outside of hand-overs the reconciler claims `MASTER` or `SLAVE`.
//! During one, the [`Party`] decides, and the reconciler does nothing.
//!
//! A seat knows no socket and no clock: it acts through [`Io`]. A node's session, the simulator and the model checker all
//! run this code, with any [`App`].

mod app_replies;
mod app_state;
mod apps;
mod backup;
mod bundle;
mod checkpoints;
mod declared;
mod exit;
mod fence;
mod flows;
mod guarantees;
mod guest;
mod hand_over;
mod io;
mod marker;
mod masks;
mod meter;
mod metering;
mod miss_flow;
mod objections;
mod packets;
mod party;
mod refused;
mod replay;
mod rest;
mod roles;
mod state_key;
mod view;
mod wire;

pub use crate::compat::seat::*;
pub use app_state::Obstacle;
pub use fence::Right;
pub use guarantees::{Guarantee, Guarantees};
pub use guest::{GuestConfiguration, GuestNote, GuestPacket, Writer};
pub use io::{Disposition, Excess, Forger, Io, Refused, SeatEvent, SwitchStatus, Timer};
pub use marker::{Marker, Reading};
pub use meter::MeterChange;
pub use party::Party;
pub use state_key::StateKey;
pub use wire::{Account, Body, HandOver, WireError};

use crate::delivery::{Delivery, Name, Stamp};
use crate::engine::{self, SwitchEvent};
use crate::gate::{Gate, Limit, Mode, Order};
use crate::ownership::Ownership;
use crate::reconcile::{self, Reconciler, Wanted};
use crate::{MigrationId, Token};
use checkpoints::Checkpoints;
use exit::Exit;
use masks::masks;
use meter::Meter;
use network::{App, Directory, Keyring, PortTable, Topology};
use openflow::channel::SwitchInfo;
use openflow::{
    Dpid, ErrorMessage, Frame, GenerationId, Message, PacketIn, Role, TableId, Version, Xid,
};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use view::LogView;

/// One node's place at one switch, for as long as a session lasts.
#[derive(Clone, Debug)]
pub struct Seat<A> {
    dpid: Dpid,
    /// Whether a meter may be set at the switch.
    may_meter: bool,
    status: SwitchStatus,
    gate: Gate<Held>,
    checkpoints: Checkpoints,
    /// What to do with the gate once the lease is back, or a replay can begin: this node may process, but for that.
    suspended: Option<Order>,
    party: Option<Party>,
    /// The migration that was running when this session began: an earlier session may have taken part in it.
    began_in: Option<MigrationId>,
    /// The last marker that came so long before the log told of its migration that this node has answered past it.
    passed_marker: Option<Marker>,
    /// Whether this node has deleted the pipeline at a switch that may not run it, since it began to answer.
    has_removed_pipeline: bool,
    /// Whether this node was not the owner at some time since this session began. An owner whose session begins anew
    /// may face a switch that has restarted.
    stood_by: bool,
    /// What parties of migrations said that this node is no party of yet.
    words: Vec<HandOver>,
    /// What this node is to answer before its cut, once the lease is back.
    overdue: VecDeque<Held>,
    /// What a source asks of the switch once it has answered that, and a marker that waits for the lease.
    postponed: Vec<engine::Action>,
    /// What the switch had refused another party, to be sent before what is released once the lease is back.
    unsent: Vec<Message>,
    /// In what capacity the application's commands are sent.
    right: Right,
    reconciler: Reconciler,
    /// Whether the switch tells controllers of each other: it has done so.
    tells_controllers: bool,
    /// Whether the switch tells a controller that it has lost its role: it has done so, or is known for it.
    tells_role_status: bool,
    /// The last request for a role outside of hand-overs.
    role_request: Option<Xid>,
    /// The last request of a hand-over for a role, and which one that was.
    party_role: Option<(Xid, Role)>,
    /// The last messages that were to make the switch send a marker.
    markers: [Option<Xid>; 2],
    app: A,
    apps: Option<Box<apps::Apps>>,
    /// Packet-ins for the guest, which the driver takes after every call.
    heard: Vec<GuestPacket>,
    ports: PortTable,
    topology: Arc<Topology>,
    /// Where hosts are, if nodes tell each other.
    directory: Option<Arc<Directory>>,
    /// Keys for discovery frames, as of the last tick.
    keys: Arc<Keyring>,
    /// Packet-ins that came in this session.
    packet_ins: u64,
    /// Whether the next tick is a late one.
    rests: bool,
    /// `packet_ins` at the last tick.
    ticked_after: u64,
    /// Counts the looks from a start that differs by switch, so that the routine ones of a large cluster are spread.
    looks: u32,
    /// What the log said of the switch, when last looked at.
    log: LogView,
    /// When this node learnt that the switch is its own, until the switch agrees.
    claimed_at: Option<Duration>,
    exit: Exit,
    declared: network::declared::Reconciler,
    /// The meter of a flood, and since which token what is known of it holds.
    meter: Meter,
    metered_since: Option<Token>,
}

/// What differs from node to node, or from switch to switch.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Bounds of what may be held back.
    pub held: Limit,
    /// The table of Baton's own flows.
    pub table: TableId,
    /// Whether a meter may be set at a switch that goes on flooding.
    pub may_meter: bool,
    /// Whether a guest answers packet-ins in place of the application.
    pub has_guest: bool,
}

/// What is held back, in the switch's order.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
enum Held {
    /// A packet-in, with its place in the stream if standbys keep copies.
    Packet(PacketIn, Option<Stamp>),
    /// A packet-in that the last owner has not answered.
    Copy(PacketIn, Stamp),
    /// A marker whose time has not come: of a migration that is not in this node's log yet, or without a lease.
    /// What comes after it may be another's.
    Marker(Marker),
}

impl Held {
    /// Returns the message by which a packet-in is handed to another node.
    fn message(&self) -> Option<Message> {
        self.packet().cloned().map(Message::PacketIn)
    }

    fn packet(&self) -> Option<&PacketIn> {
        match self {
            Self::Packet(packet, _) | Self::Copy(packet, _) => Some(packet),
            Self::Marker(_) => None,
        }
    }

    fn stamp(&self) -> Option<Stamp> {
        match *self {
            Self::Packet(_, stamp) => stamp,
            Self::Copy(_, stamp) => Some(stamp),
            Self::Marker(_) => None,
        }
    }
}

/// Time between looks at the role that the switch gives this node.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// Time between the application's regular rounds.
const TICK_EVERY: Duration = Duration::from_millis(100);

impl<A: App> Seat<A> {
    /// Takes the seat at a switch that has just greeted this node.
    pub fn new(out: &mut impl Io, info: SwitchInfo, app: A, settings: Settings) -> Self {
        let can_look = info.version > Version::V1_0;
        let reconciler = Reconciler::new(info.role);
        let status = SwitchStatus::of(&info);
        let running = |state: &Ownership| state.switches().get(&info.dpid)?.migration;
        let began_in = out.read(running);
        out.look_at_clock();
        let mut seat = Self {
            dpid: info.dpid,
            may_meter: settings.may_meter && !settings.has_guest && info.version >= Version::V1_3,
            status,
            gate: Gate::new(settings.held),
            checkpoints: Checkpoints::new(settings.held, Name::first(out.me(), out.unix_us())),
            suspended: None,
            party: None,
            began_in,
            passed_marker: None,
            has_removed_pipeline: false,
            stood_by: false,
            words: Vec::new(),
            overdue: VecDeque::new(),
            postponed: Vec::new(),
            unsent: Vec::new(),
            right: Right::Owner,
            reconciler: if can_look { reconciler } else { reconciler.without_looks() },
            tells_controllers: false,
            tells_role_status: false,
            role_request: None,
            party_role: None,
            markers: [None; 2],
            app,
            apps: None,
            heard: Vec::new(),
            ports: PortTable::new(info.ports, out.now()),
            topology: out.topology(),
            directory: None,
            keys: out.keys(),
            packet_ins: 0,
            rests: false,
            ticked_after: 0,
            looks: info.dpid.0 as u32,
            log: LogView::default(),
            claimed_at: None,
            exit: Exit::new(info.version, settings.table, settings.has_guest),
            declared: network::declared::Reconciler::new(info.version),
            meter: Meter::default(),
            metered_since: None,
        };
        // A standby hears what a later owner must know: ports, and flows that are gone.
        out.send(&seat.async_masks());
        seat.ask_description(out);
        seat.follow_log(out);
        out.set_timer(Timer::Look, LOOK_EVERY);
        out.set_timer(Timer::Tick, TICK_EVERY);
        seat
    }

    /// Returns the switch.
    pub fn dpid(&self) -> Dpid {
        self.dpid
    }

    /// Returns what others see of the switch.
    pub fn status(&self) -> SwitchStatus {
        self.status
    }

    /// Returns the application.
    pub fn app(&self) -> &A {
        &self.app
    }

    /// Returns the migration that this node is a party of.
    pub fn party(&self) -> Option<&Party> {
        self.party.as_ref()
    }

    /// Returns how many packet-ins have come, those included that were shed.
    pub fn packet_ins(&self) -> u64 {
        self.packet_ins
    }

    /// Returns what becomes of the next packet-in.
    pub fn mode(&self) -> Mode {
        self.gate.mode()
    }

    /// Returns how many packet-ins are held back.
    pub fn held(&self) -> usize {
        self.gate.held()
    }

    /// Returns whether each message has to be dealt with in its place: all that comes belongs to a hand-over, or to
    /// another node.
    pub fn keeps_order(&self) -> bool {
        self.party.is_some() || self.gate.mode() != Mode::Process
    }

    /// Returns whether this node waits for a lease, or owes answers until it has one.
    pub fn is_suspended(&self) -> bool {
        self.suspended.is_some() || !self.overdue.is_empty()
    }

    /// Counts packet-ins that nobody answers, since there were too many.
    pub fn skip(&mut self, packet_ins: u64) {
        self.packet_ins += packet_ins;
    }

    /// Looks at what the log says now, and follows.
    pub fn follow_log(&mut self, out: &mut impl Io) {
        let ours = self.party.as_ref().map(Party::id);
        self.topology = out.topology();
        self.log = out.read(|state| LogView::of(state, self.dpid, out.me(), ours));
        let owns = self.log.owner == Some(out.me());
        self.stood_by |= !owns;
        self.follow_delivery(out);
        self.follow_declared(out);
        out.report(SeatEvent::Owns(owns.then_some(self.log.token)));
        if let Some(migration) = self.log.ours.clone() {
            self.follow_migration(out, &migration);
        }
        if self.party.is_none() {
            self.join_running(out);
        }
        if self.party.is_none() {
            self.follow_owner(out);
        }
        self.hear_waiting(out);
        self.advance_app(out);
        self.show_probed(out);
        self.wake(out);
    }

    /// Brings the switch's view of this node in line with who owns it.
    fn follow_owner(&mut self, out: &mut impl Io) {
        let me = out.me();
        let owns = self.log.owner == Some(me);
        let (token, equal) = (self.log.token, self.log.equals.contains(&me));
        if owns {
            // Until the switch agrees, it may send packet-ins that nobody else will answer.
            if self.gate.mode() == Mode::Discard {
                out.look_at_clock();
                self.claimed_at = Some(out.now());
                self.order(out, Order::Buffer);
            }
            // A log that is behind may name an owner of long ago, and a switch that has restarted believes any
            // token: the claim waits until this node knows what was decided without it.
            if self.has_lease(out) && !self.is_undecided(me) {
                self.want(out, if equal { Wanted::Equal(token) } else { Wanted::Master(token) });
            }
        } else {
            self.claimed_at = None;
            if self.gate.mode() != Mode::Discard {
                self.disown(out);
            }
            self.overdue.clear();
            self.unsent.clear();
            self.order(out, Order::Drop);
            self.want(out, if equal { Wanted::Equal(token) } else { Wanted::Slave(token) });
        }
    }

    /// Another node answers for the switch from now on.
    fn disown(&mut self, out: &mut impl Io) {
        self.app.disowned();
        self.stop_leading(out);
        self.checkpoints.given = [None; 2];
        out.report(SeatEvent::Disowned);
    }

    /// Takes in one message from the switch. [`Self::flush`] must follow each run of them.
    pub fn handle_frame(&mut self, out: &mut impl Io, frame: &Frame) {
        if self.apps.is_none() || !self.enqueue(out, frame) {
            self.handle_now(out, frame);
        }
    }

    #[inline]
    fn handle_now(&mut self, out: &mut impl Io, frame: &Frame) {
        if let Message::PacketIn(packet) = &frame.message {
            return self.handle_packet_in(out, packet);
        }
        if let Message::BundleControl(_) = frame.message
            && self.exit.bundles.settle(frame.xid).is_some()
        {
            return;
        }
        self.flush(out);
        match &frame.message {
            message if self.app.reply(frame.xid, message, out.now()) => self.advance_app(out),
            Message::RoleReply(reply) => {
                self.handle_role(out, frame.xid, reply.role, reply.generation_id);
            }
            Message::Error(error) => self.handle_error(out, frame.xid, error),
            // It stands for the answer to a role request where there are no roles.
            Message::BarrierReply if self.grant_party(out, frame.xid) => {}
            Message::BarrierReply => {
                let waited = self.party.as_ref().and_then(|party| party.barrier);
                if let Some((_, barrier)) = waited.filter(|(xid, _)| *xid == frame.xid) {
                    self.drive(out, engine::Event::Switch(SwitchEvent::BarrierReply(barrier)));
                } else {
                    self.handle_declared_barrier(out, frame.xid);
                }
            }
            Message::RoleStatus(status) => {
                self.show(out, |shown| shown.role = status.role);
                self.learn_role_status(out);
                if self.party.is_some() {
                    self.drive(out, engine::Event::Switch(SwitchEvent::RoleStatus));
                } else {
                    self.reconcile(out, reconcile::Event::Changed);
                }
            }
            Message::ControllerStatus(status) => self.handle_controller_status(out, status),
            Message::FlowRemoved(removed) => {
                self.handle_own_flow_removed(out, removed);
                self.handle_declared_removed(out, removed);
                self.handle_flow_removed(out, removed);
            }
            Message::PortStatus(status) => {
                self.ports.update(status, out.now());
                let n_ports = self.ports.len();
                self.show(out, |status| status.n_ports = n_ports);
                if self.gate.mode() == Mode::Process {
                    self.with_app(out, |app, cx, commands| app.port_status(cx, status, commands));
                    self.advance_app(out);
                }
            }
            Message::MultipartReply(reply) => self.handle_multipart(out, frame.xid, reply),
            // Nothing here depends on the rest.
            _ => {}
        }
        self.report_to_apps(&frame.message);
        out.look_at_clock();
        if !self.is_calm(out) {
            self.wake(out);
        }
    }

    fn handle_error(&mut self, out: &mut impl Io, xid: Xid, error: &ErrorMessage) {
        let code = error.code;
        if self.handle_commit_refused(out, xid, code)
            || self.hear_cursor(out, xid, &[])
            || self.is_refused_barrier(out, xid, code)
            || self.handle_role_refused(out, xid, code)
            || self.handle_marker_refused(out, xid, code)
            || self.exit.miss_flow.is_question(xid)
            || self.is_declared_refused(out, xid, error)
        {
            return;
        }
        let Some(command) = out.take_back(xid).map(bundle::unwrap) else {
            return out.report(SeatEvent::Refused(Refused::Other, code));
        };
        self.report_refused(out, &command, code);
        if self.handle_flow_refused(out, &command, code) {
            return;
        }
        out.report(SeatEvent::Refused(Refused::Command, code));
        if let Some(party) = &mut self.party {
            party.refused.push(command);
        } else if let Some(answer) = refused::without_flow(command) {
            // A full table is no reason to leave the packet where it is.
            self.write(out, &answer, Right::Owner);
        }
    }

    /// Takes in that a timer has run out.
    pub fn handle_timer(&mut self, out: &mut impl Io, timer: Timer) {
        match timer {
            Timer::Engine(timer) => self.drive(out, engine::Event::Timeout(timer)),
            Timer::Lease => self.resume(out),
            Timer::Early => self.forget_early(out),
            Timer::Look => {
                self.check_role(out);
                self.ask_for_checkpoint(out);
                self.look_at_state();
                if self.party.is_none() {
                    out.forget_commands();
                    // What it told another node or the log of a migration may have been lost.
                    self.join_running(out);
                }
                out.set_timer(Timer::Look, LOOK_EVERY);
            }
            Timer::Tick => {
                self.tick(out);
                if self.apps.is_some() {
                    self.tick_apps(out);
                }
                self.plan_tick(out);
            }
        }
    }

    fn tick(&mut self, out: &mut impl Io) {
        self.keys = out.keys();
        let unplugged = out.unplugged();
        if self.gate.mode() != Mode::Process {
            self.forget_meter(out);
            self.forget_flows(out);
        } else if out.has_lease() {
            self.flush(out);
            self.tick_checkpoints(out);
            for stations in unplugged {
                self.with_app(out, |app, cx, commands| app.unplugged(cx, &stations, commands));
            }
            self.with_app(out, |app, cx, commands| app.tick(cx, commands));
            self.show_probed(out);
            self.look_at_meter(out);
            self.look_after_flows(out);
            self.look_after_declared(out);
        } else {
            self.suspend(out);
        }
    }

    /// Ends the seat: nothing is known of the switch any more.
    pub fn leave_switch(&mut self, out: &mut impl Io) {
        self.forget_meter(out);
        self.forget_flows(out);
        self.stop_leading(out);
    }

    /// Shows whether the application has probed the ports: the log keeps it for the next owner.
    fn show_probed(&mut self, out: &mut impl Io) {
        let probed = self.app.has_probed();
        self.show(out, |status| status.probed = probed);
    }

    fn show(&mut self, out: &mut impl Io, change: impl FnOnce(&mut SwitchStatus)) {
        let before = self.status;
        change(&mut self.status);
        if self.status != before {
            out.show(&self.status);
        }
    }
}

impl SwitchStatus {
    /// Returns what a switch shows when it greets.
    pub fn of(info: &SwitchInfo) -> Self {
        Self {
            role: info.role,
            generation: info.generation_id.unwrap_or(GenerationId::UNDEFINED),
            gate: Mode::Discard,
            n_ports: info.ports.len(),
            probed: false,
            is_open_vswitch: false,
            delivery: Delivery::BestEffort,
            limitation: None,
            is_in_step: false,
            guarantees: Guarantees {
                roles: true,
                generations: info.version > Version::V1_0,
                role_status: false,
            },
        }
    }
}
