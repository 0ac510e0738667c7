//! Lets the replies of users' applications take effect.

use super::{Apps, LOG_WRITES};
use crate::apps::chain::{Job, Presence};
use crate::ownership::{AppWrite, Declaration, Level, ObjectKind, Op};
use crate::seat::cx::Cx;
use crate::seat::{Io, Right, SeatEvent};
use baton_app::protocol::{Command, Event, Reply};
use baton_app::{State, Verdict, limits};
use network::declared::{Reconciler, cookie};
use network::rules::ParsedList;
use openflow::{
    Action, BufferId, FlowModCommand, Message, PacketIn, PacketOut, PortNo, Version, ofctl,
};

/// What the replies to one event are checked against, and sent with.
#[derive(Clone, Copy)]
pub(crate) struct Occasion<'a> {
    /// The packet-in that is the event, if it is one.
    pub(crate) packet: Option<&'a PacketIn>,
    /// The rules of the switch.
    pub(crate) rules: Option<&'a ParsedList>,
    /// Knows the places of declared flows.
    pub(crate) tables: &'a Reconciler,
    pub(crate) right: Right,
}

/// What a command becomes.
enum Effect {
    Switch(Message),
    Log(Op),
    TickSoon,
}

impl Apps {
    /// Lets the replies to one event take effect; returns the last verdict on its packet. The caller has checked the lease.
    pub(crate) fn carry_out(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        job: Job,
        occasion: Occasion<'_>,
    ) -> Verdict {
        let mut verdict = Verdict::Pass;
        let is_first = job.event == Event::Gained;
        for (app, reply) in job.replies {
            verdict = reply.verdict;
            let has_changes = !reply.changes.is_empty();
            if let Err(why) = self.carry_out_reply(cx, app, reply, is_first, occasion) {
                cx.out.report(SeatEvent::AppFailed(app, &why));
                // Later replies rest on changes that have not been made.
                if has_changes || self.names.len() > 1 {
                    self.restart();
                    self.chain.reload();
                }
                return Verdict::Consume;
            }
        }
        verdict
    }

    fn carry_out_reply(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        app: usize,
        reply: Reply,
        is_first: bool,
        Occasion { packet, rules, tables, right }: Occasion<'_>,
    ) -> Result<(), String> {
        let Presence::Up { manifest, .. } = self.chain.presence(app) else { return Ok(()) };
        let (name, empty) = (&self.names[app], State::default());
        let state = self.replica.state(name).unwrap_or(&empty);
        if let Some(error) = reply.error {
            return Err(error);
        }
        if state.version != manifest.version && !state.is_empty() && !is_first {
            return Err(format!("it has not converted the state of version {}", state.version));
        }
        limits::check(&reply, state).map_err(|error| error.to_string())?;
        if let Some(rules) = rules {
            reply.commands.iter().try_for_each(|command| check_rules(rules, command))?;
        }
        let effect = |command| effect(name, command, packet, cx.exit.version);
        let effects: Vec<Effect> =
            reply.commands.into_iter().map(effect).collect::<Result<_, _>>()?;
        let writes = effects.iter().filter(|effect| matches!(effect, Effect::Log(_))).count();
        if writes > 0 && cx.view.log.level < Level::THIRD {
            return Err("the cluster's state needs cluster level 3: finish the upgrade".to_owned());
        }
        // A refused event takes no tokens, so it succeeds when it is repeated later.
        if writes > 0 && self.log_writes.look(cx.out.now()) < writes {
            return Err(format!(
                "a switch may cause {} writes to the log in a second",
                LOG_WRITES.0
            ));
        }
        self.log_writes.take(writes, cx.out.now());
        self.replica.change(name, manifest.version, reply.changes);
        for effect in effects {
            match effect {
                Effect::Switch(Message::FlowMod(flow))
                    if flow.command == FlowModCommand::Add && tables.has_place_of(&flow) =>
                {
                    let why = format!("a declared flow has the place of {}", ofctl::flow(&flow));
                    cx.out.report(SeatEvent::AppFailed(app, &why));
                }
                Effect::Switch(message) => drop(cx.sending(right).command(&message)),
                Effect::Log(op) => cx.out.propose(op),
                Effect::TickSoon => drop(self.hurried.insert(app)),
            }
        }
        Ok(())
    }
}

/// Refuses a new packet that leaves the switch against the rules. One that goes through the flow tables is judged there.
fn check_rules(rules: &ParsedList, command: &Command) -> Result<(), String> {
    let Command::Send { actions, data: Some(data) } = command else { return Ok(()) };
    let leaves = |action: &Action| match action {
        Action::Output { port, .. } => !matches!(*port, PortNo::TABLE | PortNo::CONTROLLER),
        action => matches!(action, Action::Group(_)),
    };
    match actions.iter().any(leaves).then(|| rules.denies(data)).flatten() {
        Some(rule) => Err(format!("rule {rule} of the switch denies a packet that it has made")),
        None => Ok(()),
    }
}

fn effect(
    app: &str,
    command: Command,
    packet: Option<&PacketIn>,
    version: Version,
) -> Result<Effect, String> {
    let reason = format!("application {app}");
    let message = match command {
        Command::Flow(mut flow) => {
            flow.cookie = cookie::of_app(app);
            if flow.command == FlowModCommand::Add {
                // Priority 0 is that of Baton's own table-miss flow.
                (flow.priority, flow.cookie_mask) = (flow.priority.max(1), 0);
            } else if version == Version::V1_0 {
                return Err("OpenFlow 1.0 cannot change the flows of one application alone; give them timeouts".to_owned());
            } else {
                flow.cookie_mask = u64::MAX;
            }
            Message::FlowMod(*flow)
        }
        Command::Send { actions, data: Some(data) } => {
            Message::PacketOut(PacketOut::new(actions, data))
        }
        Command::Send { actions, data: None } => {
            let packet = packet.ok_or("this event has no packet to forward")?;
            let (buffer_id, data) = if packet.is_whole() {
                (BufferId::NO_BUFFER, packet.data.clone())
            } else {
                (packet.buffer_id, Default::default())
            };
            let sent = PacketOut::new(actions, data);
            Message::PacketOut(PacketOut {
                buffer_id,
                in_port: packet.in_port().unwrap_or(sent.in_port),
                ..sent
            })
        }
        Command::TickSoon => return Ok(Effect::TickSoon),
        Command::Set { key, value, expects } => {
            let write = AppWrite { app: app.to_owned(), key, value, expects: Some(expects) };
            return Ok(Effect::Log(Op::SetApp { write, reason }));
        }
        Command::Declare { dpid, name, flow } => {
            if flow.as_ref().is_some_and(|it| {
                it.command != FlowModCommand::Add || it.hard_timeout > 0 || it.idle_timeout > 0
            }) {
                return Err(format!(
                    "the declared flow {name:?} must be one to add, without timeouts"
                ));
            }
            let (name, spec) =
                (format!("{app}/{name}"), flow.map(|flow| ofctl::flow(&flow).to_string()));
            if name.len() + spec.as_ref().map_or(0, String::len) > limits::MAX_CLUSTER_VALUE {
                return Err(format!(
                    "a declared flow may have {} bytes",
                    limits::MAX_CLUSTER_VALUE
                ));
            }
            let changes = vec![Declaration { kind: ObjectKind::Flow, name, spec, adopts: false }];
            return Ok(Effect::Log(Op::Declare { dpid, expects: None, changes, reason }));
        }
    };
    ofctl::can_say(version, &message).map_err(|error| error.to_string())?;
    Ok(Effect::Switch(message))
}
