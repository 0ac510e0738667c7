//! Converts between the messages of `app.proto` and those of [`baton_app::protocol`].

use baton_app::protocol::{Command, Event, Input, Reply};
use baton_app::{Change, Host, Item, Link, Port, Shared, Verdict};
use baton_proto::app::{self as proto, Empty, command, input::Kind};
use bytes::Bytes;
use openflow::Dpid;
use openflow::ofctl::Ports;

pub(super) fn input(input: Input) -> proto::Input {
    let mut removal = None;
    let (dpid, number, unix_ms, kind) = match input {
        Input::Load { dpid, state, ports } => {
            let items =
                state.iter().map(|(key, value)| (key.to_owned(), Bytes::copy_from_slice(value)));
            let load = proto::Load {
                state: items.collect(),
                version: state.version,
                ports: ports.into_iter().map(port).collect(),
            };
            (dpid, 0, 0, Kind::Load(load))
        }
        Input::Update { dpid, number, version, changes, ports } => {
            let change =
                |Change { key, value }| proto::Change { key, value: value.map(Bytes::from_owner) };
            let (changes, ports) =
                (changes.into_iter().map(change).collect(), ports.into_iter().map(port).collect());
            (dpid, number, 0, Kind::Update(proto::Update { changes, version, ports }))
        }
        Input::Lost(dpid) => (dpid, 0, 0, Kind::Lost(Empty {})),
        Input::Alone => unreachable!("the inbox takes it out"),
        Input::Shared(all) => (Dpid(0), 0, 0, Kind::Shared(shared(&all))),
        Input::Rewind(items) => {
            let cluster = items
                .iter()
                .map(|(key, it)| (key.clone(), it.as_ref().map(item).unwrap_or_default()))
                .collect();
            (Dpid(0), 0, 0, Kind::Rewind(proto::Shared { cluster, ..Default::default() }))
        }
        Input::Event { dpid, number, unix_ms, event } => {
            let kind = match event {
                Event::Gained => Kind::Gained(Empty {}),
                Event::Packet(it) => Kind::Packet(proto::Packet {
                    in_port: it.in_port.0,
                    data: it.data,
                    table: it.table.into(),
                    cookie: it.cookie,
                    vlan: it.vlan.into(),
                    metadata: it.metadata,
                }),
                Event::Port(it) => Kind::Port(port(it)),
                Event::FlowRemoved(fields) => Kind::FlowRemoved(fields),
                Event::Error(why) => Kind::Error(why),
                Event::Removed(flow) => {
                    removal = Some(proto::Removal {
                        reason: flow.reason.to_owned(),
                        table: flow.table.into(),
                        priority: flow.priority.into(),
                        packets: flow.packets,
                        bytes: flow.bytes,
                        seconds: flow.age.as_secs_f64(),
                    });
                    Kind::FlowRemoved(flow.fields)
                }
                Event::Timer(name) => Kind::Timer(name),
                Event::Result { name, json } => Kind::Result(proto::Named { name, json }),
                Event::Work { name, json } => Kind::Work(proto::Named { name, json }),
                Event::Request(it) => Kind::Request(proto::Request {
                    method: it.method,
                    path: it.path,
                    body: it.body,
                }),
                Event::Tick => Kind::Tick(Empty {}),
                Event::Changed => Kind::Changed(Empty {}),
            };
            (dpid, number, unix_ms, kind)
        }
    };
    proto::Input { dpid: dpid.0, number, unix_ms, kind: Some(kind), removal }
}

fn port(Port { number, name, is_up, speed_kbps, mac }: Port) -> proto::Port {
    proto::Port { number: number.0, name, is_up, speed_kbps, mac: mac.to_string() }
}

fn item(Item { value, revision }: &Item) -> proto::Item {
    proto::Item { value: value.clone(), revision: *revision }
}

fn shared(Shared { cluster, links, hosts }: &Shared) -> proto::Shared {
    let items = cluster.iter().map(|(key, it)| (key.clone(), item(it)));
    let link = |&Link { from, to }| proto::Link {
        from_dpid: from.0.0,
        from_port: from.1.0,
        to_dpid: to.0.0,
        to_port: to.1.0,
    };
    let host = |Host { mac, vlan, at, addresses }: &Host| proto::Host {
        mac: mac.to_string(),
        vlan: (*vlan).into(),
        dpid: at.0.0,
        port: at.1.0,
        addresses: addresses.iter().map(ToString::to_string).collect(),
    };
    proto::Shared {
        cluster: items.collect(),
        links: links.iter().map(link).collect(),
        hosts: hosts.iter().map(host).collect(),
    }
}

/// Returns a reply. A command that cannot be read makes it a failed one.
pub(super) fn reply(reply: proto::Reply, ports: &dyn Ports) -> Reply {
    let proto::Reply { number, passes, commands, changes, error, .. } = reply;
    let verdict = if passes { Verdict::Pass } else { Verdict::Consume };
    let change =
        |proto::Change { key, value }| Change { key, value: value.map(|value| (*value).into()) };
    let changes = changes.into_iter().map(change).collect();
    let read = |it: proto::Command| match it.at {
        Some(at) => Ok(Command::At(Dpid(at), Box::new(command(it.kind, &())?))),
        None => command(it.kind, ports),
    };
    match commands.into_iter().map(read).collect() {
        Ok(commands) => Reply { number, verdict, commands, changes, error },
        Err(why) => Reply { number, changes, error: Some(why), ..Reply::default() },
    }
}

fn command(kind: Option<command::Kind>, ports: &dyn Ports) -> Result<Command, String> {
    use command::Kind;
    Ok(match kind.ok_or("a command is of a kind that this node does not know")? {
        Kind::Flow(text) => Command::Flow(Command::read_flow(&text, ports)?),
        Kind::Forward(actions) => match Command::read_actions(&actions, &[], ports) {
            Ok(actions) => Command::Send { actions, data: None },
            Err(_) => Command::Forward(actions),
        },
        Kind::Group(text) => Command::read_group(&text, ports)?,
        Kind::Meter(text) => Command::read_meter(&text)?,
        Kind::Port(proto::ChangePort { number, action }) => {
            Command::read_port(openflow::PortNo(number), &action)?
        }
        Kind::MoveTo(to) => Command::Move { to },
        Kind::Timer(proto::Timer { name, after_ms, repeats }) => {
            Command::Timer { name, after_ms, repeats }
        }
        Kind::Ask(proto::Ask { name, question }) => Command::Ask(name, question.parse()?),
        Kind::Work(proto::Named { name, json }) => Command::Work { name, json },
        Kind::Respond(proto::Respond { status, json }) => {
            Command::Respond { status: status.try_into().unwrap_or(u16::MAX), json }
        }
        Kind::Send(proto::Send { actions, data }) => Command::Send {
            actions: Command::read_actions(&actions, &data, ports)?,
            data: Some(data),
        },
        Kind::Set(proto::Set { key, value, expects }) => Command::Set { key, value, expects },
        Kind::Declare(proto::Declare { dpid, name, flow }) => Command::Declare {
            dpid: Dpid(dpid),
            name,
            flow: flow.map(|text| Command::read_flow(&text, &())).transpose()?,
        },
    })
}
