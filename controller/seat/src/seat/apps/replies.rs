//! Lets the replies of users' applications take effect.

use super::{Apps, LOG_WRITES};
use crate::apps::chain::{Job, Presence};
use crate::apps::effects::{Arrival, Effects};
use crate::apps::priorities::Priorities;
use crate::seat::cx::Cx;
use crate::seat::{Io, Right, SeatEvent};
use baton_app::protocol::{Command, Event, Reply};
use baton_app::{State, Verdict, limits};
use network::declared::{self, Kind, Reconciler};
use network::rules::ParsedList;
use openflow::{Action, FlowModCommand, Instruction, Message, PacketIn, PortNo, Version, ofctl};

/// The mark of an agenda that holds its [`Priorities`], once the application has written flows.
pub(super) const PRIORITIES: &str = "priorities";

/// What the replies to one event are checked against, and sent with.
#[derive(Clone, Copy)]
pub(crate) struct Occasion<'a> {
    /// The packet-in that is the event, if it is one.
    pub(crate) packet: Option<&'a PacketIn>,
    /// The ports by which its flood could close a loop.
    pub(crate) loops: &'a [PortNo],
    /// The rules of the switch.
    pub(crate) rules: Option<&'a ParsedList>,
    /// Knows the declared objects.
    pub(crate) tables: &'a Reconciler,
    pub(crate) right: Right,
}

impl Apps {
    /// Lets the replies to one event take effect; returns the last verdict on its packet. The caller has checked the lease.
    pub(crate) fn carry_out(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        job: Job,
        occasion: Occasion<'_>,
    ) -> Verdict {
        let (mut verdict, unix_ms) = (Verdict::Pass, job.unix_ms.unwrap_or_default());
        self.use_grant(cx);
        if let Some((app, source)) = job.source {
            self.finish(app, source, unix_ms);
            if let Event::Error(why) = &job.event {
                cx.out.report(SeatEvent::AppFailed(app, why));
            }
        }
        let mut replies = job.replies.into_iter();
        while let Some((app, mut reply)) = replies.next() {
            verdict = reply.verdict;
            let Presence::Up { manifest, .. } = self.chain.presence(app) else { continue };
            match self.prepare(cx, app, &mut reply, &job.event, occasion) {
                Ok(mut effects) => {
                    self.complete(cx, app, &mut effects.messages);
                    let desk = &mut self.desks[app];
                    if !desk.marks[0].has_state
                        && reply.changes.iter().any(|it| !desk.options.is_durable(&it.key))
                    {
                        desk.marks[0].has_state = true;
                        self.propose_marks(cx);
                    }
                    self.replica.change(&self.names[app], manifest.version, reply.changes);
                    let is_first = job.event == Event::Gained;
                    self.conditions.unaligned.extend(is_first.then_some(app));
                    if !matches!(job.event, Event::Packet(_)) {
                        self.note_guards(app, &effects.messages, is_first, cx.exit.version);
                    }
                    self.apply(cx, app, effects, unix_ms, occasion);
                }
                Err(why) => {
                    cx.out.report(SeatEvent::AppFailed(app, &why));
                    if job.event == Event::Gained {
                        self.chain.fail_gain(app);
                        self.restore_guard(cx, app);
                    }
                    // Later replies rest on changes that have not been made.
                    if !reply.changes.is_empty()
                        || replies.any(|(_, later)| !later.changes.is_empty())
                    {
                        self.start_over();
                    }
                    return Verdict::Consume;
                }
            }
        }
        if self.has_missed_flows() { Verdict::Consume } else { verdict }
    }

    /// Checks a reply, and takes its commands.
    pub(super) fn prepare(
        &self,
        cx: &Cx<'_, impl Io>,
        app: usize,
        reply: &mut Reply,
        event: &Event,
        occasion: Occasion<'_>,
    ) -> Result<Effects, String> {
        let (name, empty) = (&self.names[app], State::default());
        let state = self.replica.state(name).unwrap_or(&empty);
        if let Some(error) = reply.error.take() {
            return Err(error);
        }
        let is_older = matches!(self.chain.presence(app), Presence::Up { manifest, .. } if manifest.version != state.version);
        let converts = is_older && !state.is_empty();
        if converts && *event != Event::Gained {
            return Err(format!("it has not converted the state of version {}", state.version));
        }
        let checked = match converts {
            true => limits::check_conversion(reply, state, &self.desks[app].options.durable),
            false => limits::check(reply, state),
        };
        checked.map_err(|error| error.to_string())?;
        let ports = &cx.view.ports;
        let vlans = occasion.tables.target().vlans.wired(&cx.view.topology, cx.view.dpid);
        let packet = occasion.packet.filter(|_| matches!(event, Event::Packet(_)));
        let arrival = packet.map(|packet| Arrival { packet, ports, vlans, loops: occasion.loops });
        let effects =
            Effects::of(name, cx.view.dpid, std::mem::take(&mut reply.commands), arrival)?;
        effects.messages.iter().try_for_each(|message| occasion.check(message, cx.exit.version))?;
        effects.additions.check_room(self.replica.state(&self.desks[app].key).unwrap_or(&empty))?;
        let writes = effects.proposals;
        // A refused event takes no tokens, so it succeeds when it is repeated later.
        if writes > 0 && self.log_writes.clone().look(cx.out.now()) < writes {
            return Err(format!(
                "a switch may cause {} writes to the log in a second",
                LOG_WRITES.0
            ));
        }
        Ok(effects)
    }

    fn apply(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        app: usize,
        effects: Effects,
        unix_ms: u64,
        occasion: Occasion<'_>,
    ) {
        let Effects { mut messages, additions, proposals, ticks_soon, .. } = effects;
        self.screen(cx, app, &mut messages, occasion);
        self.send(cx, occasion.right, messages);
        if let Some(agenda) = self.desks[app].agenda.as_mut().filter(|_| !additions.is_empty()) {
            agenda.add(additions, unix_ms);
            self.save(app);
        }
        if proposals > 0 {
            self.log_writes.take(proposals, cx.out.now());
        }
        self.hurried.extend(ticks_soon.then_some(app));
    }

    pub(super) fn priorities(&self, app: usize) -> Priorities {
        let mark = self.desks[app].agenda.as_ref().and_then(|it| it.mark(PRIORITIES));
        mark.map(|(raised, plain)| Priorities { raised, plain }).unwrap_or_default()
    }

    /// Fills in what only the switch's owner knows: the priorities of flows, and the addresses of ports.
    pub(super) fn complete(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        app: usize,
        messages: &mut Vec<Message>,
    ) {
        let name = &self.names[app];
        let is_older = || cx.out.read(|log| log.is_older_app(name));
        if *self.desks[app].is_older.get_or_insert_with(is_older) {
            crate::apps::cookies::fit_older_flows(name, messages);
        }
        let mut flows = Vec::new();
        for message in messages {
            match message {
                Message::FlowMod(flow) => flows.push(flow),
                Message::PortMod(port) => {
                    port.hw_addr = cx
                        .view
                        .ports
                        .get(port.port_no)
                        .map(|it| it.port.hw_addr)
                        .unwrap_or_default()
                }
                _ => {}
            }
        }
        if flows.is_empty() {
            return;
        }
        let mut priorities = self.priorities(app);
        let agenda = self.desks[app].agenda.as_mut();
        let before = agenda.as_ref().and_then(|it| it.mark(PRIORITIES));

        if let Some(low) = priorities.place(&mut flows) {
            let why = format!(
                "priority {low} is raised above Baton's table-miss flow, and ties with priority {}; use priorities from 1 on",
                low + 1
            );
            cx.out.report(SeatEvent::AppFailed(app, &why));
        }
        let after = (priorities.raised, priorities.plain);
        if let Some(agenda) = agenda.filter(|_| before != Some(after)) {
            agenda.set_mark(PRIORITIES, after);
            self.save(app);
        }
    }

    /// Leaves out the flows that would replace declared ones, and reports those that tie with them.
    pub(super) fn screen(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        app: usize,
        messages: &mut Vec<Message>,
        occasion: Occasion<'_>,
    ) {
        messages.retain(|message| {
            match message {
                Message::FlowMod(flow)
                    if flow.command == FlowModCommand::Add
                        && occasion.tables.has_place_of(flow) =>
                {
                    let why = format!("a declared flow has the place of {}", ofctl::flow(flow));
                    cx.out.report(SeatEvent::AppFailed(app, &why));
                    return false;
                }
                Message::FlowMod(flow)
                    if flow.command == FlowModCommand::Add
                        && self.priorities(app).written(flow.priority) < flow.priority =>
                {
                    let mut declared = occasion.tables.target().flows.with_priority(flow.priority);
                    if let Some(other) = declared.find(|it| it.spec.table_id == flow.table_id) {
                        let why = format!(
                            "priority {} is raised, and ties with the declared flow {}; use priorities from 1 on",
                            flow.priority - 1,
                            other.name
                        );
                        cx.out.report(SeatEvent::AppFailed(app, &why));
                    }
                }
                Message::GroupMod(_) | Message::MeterMod(_) | Message::PortMod(_) => {
                    self.last_numbered = Some(app)
                }
                _ => {}
            }
            true
        });
    }
}

impl Occasion<'_> {
    /// Checks that an application may send this to the switch.
    pub(super) fn check(&self, message: &Message, version: Version) -> Result<(), String> {
        let target = self.tables.target();
        match message {
            Message::FlowMod(flow) if flow.command != FlowModCommand::Add && version == Version::V1_0 => {
                Err("OpenFlow 1.0 cannot change the flows of one application alone; give them timeouts".to_owned())
            }
            Message::FlowMod(flow) if target.setup.cannot_continue(flow) => {
                Err("continue needs Open vSwitch with OpenFlow 1.3 or later".to_owned())
            }
            Message::GroupMod(group) if target.groups.iter().any(|it| it.spec.group_id == group.group_id) => {
                Err(format!("group {} is a declared one; take another number", group.group_id.0))
            }
            Message::MeterMod(meter) if target.meters.iter().any(|it| it.spec.meter_id == meter.meter_id) => {
                Err(format!("meter {} is a declared one; take another number", meter.meter_id.0))
            }
            // One that goes through the flow tables is judged there.
            Message::PacketOut(new)
                if new.in_port == PortNo::CONTROLLER
                    && let Some(rules) = self.rules.filter(|_| new.actions.iter().any(leaves))
                    && let Some(rule) = rules.denies(&new.data) =>
            {
                Err(format!("rule {rule} of the switch denies a packet that it has made"))
            }
            _ => ofctl::can_say(version, message).map_err(|error| error.to_string()),
        }
    }

    /// Returns whether a reply may use a declared group or meter that is not installed yet.
    #[inline]
    pub(super) fn awaits_declared(&self, reply: &Reply) -> bool {
        let has_group =
            |actions: &[Action]| actions.iter().any(|action| matches!(action, Action::Group(_)));
        let uses = |command: &Command| match command {
            Command::Send { actions, .. } => has_group(actions),
            Command::Flow(flow) => flow.instructions.iter().any(|instruction| match instruction {
                Instruction::ApplyActions(actions) | Instruction::WriteActions(actions) => {
                    has_group(actions)
                }
                other => matches!(other, Instruction::Meter(_)),
            }),
            _ => false,
        };
        let is_pending = |it: &declared::Status| {
            matches!(it.kind, Kind::Group | Kind::Meter) && it.state == declared::State::Pending
        };
        let target = self.tables.target();
        self.right == Right::Owner
            && !(target.groups.is_empty() && target.meters.is_empty())
            && reply.commands.iter().any(uses)
            && self.tables.open_states().iter().any(is_pending)
    }
}

fn leaves(action: &Action) -> bool {
    match action {
        Action::Output { port, .. } => !matches!(*port, PortNo::TABLE | PortNo::CONTROLLER),
        action => matches!(action, Action::Group(_)),
    }
}
