//! Sorts the commands of one event by when and where they take effect.

use super::agenda::{Additions, Request, Step};
use crate::ownership::{AppWrite, Declaration, ObjectKind, Op, Timeouts};
use baton_app::protocol::{Command, tag_of};
use baton_app::{CLUSTER, limits};
use network::declared::{PortNames, cookie};
use network::{PortTable, Vlans};
use openflow::{
    Action, BufferId, Dpid, FlowMod, FlowModCommand, GroupMod, GroupModCommand, Message, MeterMod,
    MeterModCommand, PacketIn, PacketOut, PortConfig, PortNo, Version, Xid, ofctl,
};

/// What the commands of one event come to.
#[derive(Debug, Default)]
pub struct Effects {
    /// For the event's own switch, at once.
    pub(crate) messages: Vec<Message>,
    /// Timers, questions, and all commands from the first one for another switch on.
    pub additions: Additions,
    /// Writes of the cluster's state.
    pub writes: Vec<AppWrite>,
    /// Declared flows.
    pub declarations: Vec<Op>,
    pub(crate) ticks_soon: bool,
    /// The status and the body for a request.
    pub response: Option<(u16, String)>,
}

/// The packet of an event, and the ports that it can leave by.
#[derive(Clone, Copy, Debug)]
pub struct Arrival<'a> {
    pub(crate) packet: &'a PacketIn,
    pub(crate) ports: &'a PortTable,
    pub(crate) vlans: &'a Vlans,
}

/// Bytes of commands after which a further step begins. A step is one message between nodes.
const STEP_BYTES: usize = 256 << 10;

impl Effects {
    /// Returns the effects of an event of `app` at the switch `dpid`.
    pub fn of(
        app: &str,
        dpid: Dpid,
        commands: Vec<Command>,
        arrival: Option<Arrival<'_>>,
    ) -> Result<Self, String> {
        let mut effects = Self::default();
        for command in commands {
            match command {
                Command::At(at, command) => effects.add(app, (dpid, at), *command, None)?,
                command => effects.add(app, (dpid, dpid), command, arrival)?,
            }
        }
        Ok(effects)
    }

    fn add(
        &mut self,
        app: &str,
        way @ (_, at): (Dpid, Dpid),
        command: Command,
        arrival: Option<Arrival<'_>>,
    ) -> Result<(), String> {
        let arrival = || arrival.ok_or("this event has no packet to forward");
        match command {
            Command::Flow(flow) => self.send(way, Message::FlowMod(own_flow(app, *flow)))?,
            Command::Send { actions, data: Some(data) } => {
                self.send(way, Message::PacketOut(PacketOut::new(actions, data)))?
            }
            Command::Send { actions, data: None } => {
                self.send(way, arrival()?.forward(actions)?)?
            }
            Command::Forward(text) => {
                let Arrival { packet, ports, .. } = arrival()?;
                let names =
                    PortNames::of(&Vec::from_iter(ports.iter().map(|entry| entry.port.clone())));
                self.send(
                    way,
                    arrival()?.forward(Command::read_actions_for(&text, &packet.data, &names)?)?,
                )?;
            }
            // A handler may run again, so an object that exists is replaced.
            Command::Group(group) => {
                let again = (group.command == GroupModCommand::Add)
                    .then(|| GroupMod { command: GroupModCommand::Modify, ..(*group).clone() });
                [*group]
                    .into_iter()
                    .chain(again)
                    .try_for_each(|it| self.send(way, Message::GroupMod(it)))?;
            }
            Command::Meter(meter) => {
                let again = (meter.command == MeterModCommand::Add)
                    .then(|| MeterMod { command: MeterModCommand::Modify, ..(*meter).clone() });
                [*meter]
                    .into_iter()
                    .chain(again)
                    .try_for_each(|it| self.send(way, Message::MeterMod(it)))?;
            }
            Command::Ask(..) if at == CLUSTER => return Err(NO_SWITCH.to_owned()),
            Command::Ask(name, question) => self.begin(Request::Question { name, at, question }),
            Command::Work { name, json } => self.begin(Request::Work { name, json }),
            Command::Timer { name, after_ms, repeats } => {
                self.additions.timers.push((name, after_ms, repeats))
            }
            Command::TickSoon => self.ticks_soon = true,
            Command::Set { key, value, expects } => self.writes.push(AppWrite {
                app: app.to_owned(),
                key,
                value,
                expects: Some(expects),
            }),
            Command::Declare { dpid, name, flow } => {
                self.declarations.push(declaration(app, dpid, &name, flow)?)
            }
            Command::Respond { status: status @ 200..600, json } => {
                self.response = Some((status, json))
            }
            Command::Respond { status, .. } => {
                return Err(format!("a response has the status {status}, and may have 200 to 599"));
            }
            Command::At(..) => return Err("a command names two switches".to_owned()),
        }
        Ok(())
    }

    fn send(&mut self, (own, at): (Dpid, Dpid), message: Message) -> Result<(), String> {
        if at == CLUSTER {
            return Err(NO_SWITCH.to_owned());
        }
        // Groups and meters are not bundled, so a deletion would overtake the flows that stop using them.
        let deletes = matches!(
            message,
            Message::GroupMod(GroupMod { command: GroupModCommand::Delete, .. })
                | Message::MeterMod(MeterMod { command: MeterModCommand::Delete, .. })
        );
        let steps = &mut self.additions.steps;
        if steps.is_empty() && at == own && (!deletes || self.messages.is_empty()) {
            self.messages.push(message);
            return Ok(());
        }
        if steps.is_empty() && own != CLUSTER {
            // No other switch may show an event that its own switch has not confirmed.
            steps.push(Step::Commands(own, Vec::new()));
        }
        let bytes = encode(&message, Version::V1_4).or_else(|_| encode(&message, Version::V1_5))?;
        match steps.last_mut() {
            Some(Step::Commands(last, all))
                if *last == at && !deletes && all.len() < STEP_BYTES =>
            {
                all.extend(bytes)
            }
            _ => steps.push(Step::Commands(at, bytes)),
        }
        Ok(())
    }

    fn begin(&mut self, request: Request) {
        let Additions { requests, steps, .. } = &mut self.additions;
        if steps.is_empty() { requests.push(request) } else { steps.push(Step::Begin(request)) }
    }
}

const NO_SWITCH: &str = "the copy for the cluster is no switch; name one, as in copy.at(1).flow(…)";

fn encode(message: &Message, version: Version) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    openflow::encode(version, Xid(0), message, &mut bytes).map_err(|error| error.to_string())?;
    Ok(bytes)
}

fn own_flow(app: &str, flow: FlowMod) -> FlowMod {
    let cookie = cookie::of_app(app);
    match flow.command {
        // Priority 0 is that of Baton's own table-miss flow.
        FlowModCommand::Add => {
            FlowMod { cookie, cookie_mask: 0, priority: flow.priority.max(1), ..flow }
        }
        _ => FlowMod { cookie, cookie_mask: u64::MAX, ..flow },
    }
}

fn declaration(
    app: &str,
    dpid: Dpid,
    name: &str,
    flow: Option<Box<FlowMod>>,
) -> Result<Op, String> {
    if flow.as_ref().is_some_and(|it| it.command != FlowModCommand::Add) {
        return Err(format!("the declared flow {name:?} must be one to add"));
    }
    let (name, spec) =
        (format!("{app}/{name}"), flow.as_ref().map(|flow| ofctl::flow(flow).to_string()));
    if name.len() + spec.as_ref().map_or(0, String::len) > limits::MAX_CLUSTER_VALUE {
        return Err(format!("a declared flow may have {} bytes", limits::MAX_CLUSTER_VALUE));
    }
    let expiring = flow.into_iter().filter(|flow| flow.idle_timeout > 0 || flow.hard_timeout > 0);
    let timeouts = expiring
        .map(|it| (name.clone(), Timeouts { idle_s: it.idle_timeout, hard_s: it.hard_timeout }))
        .collect();
    let changes = vec![Declaration { kind: ObjectKind::Flow, name, spec, adopts: false }];
    Ok(Op::declare(dpid, None, changes, &timeouts, format!("application {app}")))
}

impl Arrival<'_> {
    fn forward(self, actions: Vec<Action>) -> Result<Message, String> {
        let (packet, in_port) = (self.packet, self.packet.in_port().unwrap_or(PortNo::CONTROLLER));
        let (buffer_id, data) = match packet.is_whole() {
            true => (BufferId::NO_BUFFER, packet.data.clone()),
            false => (packet.buffer_id, Default::default()),
        };
        let has_vlans = self.vlans.ports().next().is_some() && in_port.is_ordinary();
        let actions = if has_vlans { self.within_vlan(in_port, actions)? } else { actions };
        Ok(Message::PacketOut(PacketOut { buffer_id, in_port, ..PacketOut::new(actions, data) }))
    }

    /// Keeps a packet that is only switched in its VLAN. One that is rewritten may be routed on purpose.
    fn within_vlan(self, in_port: PortNo, actions: Vec<Action>) -> Result<Vec<Action>, String> {
        let port_of = |action: &Action| match *action {
            Action::Output { port, .. }
                if port.is_ordinary() || [PortNo::FLOOD, PortNo::ALL].contains(&port) =>
            {
                Some(port)
            }
            _ => None,
        };
        let Some(mut ports) = actions.iter().map(port_of).collect::<Option<Vec<_>>>() else {
            return Ok(actions);
        };
        let tag = tag_of(&self.packet.data);
        let Some(vlan) = self.vlans.enter(in_port, tag) else { return Ok(Vec::new()) };
        if let Some(port) = ports.iter().find(|port| self.vlans.leave(**port, vlan).is_none()) {
            return Err(format!(
                "it forwards a packet of VLAN {vlan} to port {port}, which is not in that VLAN; look at packet.vlan"
            ));
        }
        if ports.iter().any(|port| !port.is_ordinary()) {
            let open =
                self.ports.iter().filter(|entry| !entry.port.config.contains(PortConfig::NO_FWD));
            ports = open.map(|entry| entry.port.port_no).filter(|port| *port != in_port).collect();
        }
        Ok(self.vlans.outputs(vlan, tag, ports))
    }
}
