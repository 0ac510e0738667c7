//! Converts between the messages of `app.proto` and those of [`baton_app::protocol`].

use baton_app::protocol::{Command, Event, Input, Reply};
use baton_app::{Change, Host, Link, Port, Shared, Verdict};
use baton_proto::app::{self as proto, Empty, command, input::Kind};
use bytes::Bytes;
use openflow::Dpid;
use openflow::ofctl::Ports;

pub(super) fn input(input: Input) -> proto::Input {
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
        Input::Lost(dpid) => (dpid, 0, 0, Kind::Lost(Empty {})),
        Input::Shared(all) => (Dpid(0), 0, 0, Kind::Shared(shared(&all))),
        Input::Event { dpid, number, unix_ms, event } => {
            let kind = match event {
                Event::Gained => Kind::Gained(Empty {}),
                Event::Packet(it) => {
                    Kind::Packet(proto::Packet { in_port: it.in_port.0, data: it.data })
                }
                Event::Port(it) => Kind::Port(port(it)),
                Event::FlowRemoved(fields) => Kind::FlowRemoved(fields),
                Event::Error(why) => Kind::Error(why),
                Event::Tick => Kind::Tick(Empty {}),
                Event::Changed => Kind::Changed(Empty {}),
            };
            (dpid, number, unix_ms, kind)
        }
    };
    proto::Input { dpid: dpid.0, number, unix_ms, kind: Some(kind) }
}

fn port(Port { number, name, is_up }: Port) -> proto::Port {
    proto::Port { number: number.0, name, is_up }
}

fn shared(Shared { cluster, links, hosts }: &Shared) -> proto::Shared {
    let items = cluster.iter().map(|(key, it)| {
        (key.clone(), proto::Item { value: it.value.clone(), revision: it.revision })
    });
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
    match commands.into_iter().map(|it| command(it.kind, ports)).collect() {
        Ok(commands) => Reply { number, verdict, commands, changes, error },
        Err(why) => Reply { number, changes, error: Some(why), ..Reply::default() },
    }
}

fn command(kind: Option<command::Kind>, ports: &dyn Ports) -> Result<Command, String> {
    use command::Kind;
    Ok(match kind.ok_or("a command is of a kind that this node does not know")? {
        Kind::Flow(text) => Command::Flow(Command::read_flow(&text, ports)?),
        Kind::Forward(actions) => {
            Command::Send { actions: Command::read_actions(&actions, ports)?, data: None }
        }
        Kind::Send(proto::Send { actions, data }) => {
            Command::Send { actions: Command::read_actions(&actions, ports)?, data: Some(data) }
        }
        Kind::Set(proto::Set { key, value, expects }) => Command::Set { key, value, expects },
        Kind::Declare(proto::Declare { dpid, name, flow }) => Command::Declare {
            dpid: Dpid(dpid),
            name,
            flow: flow.map(|text| Command::read_flow(&text, &())).transpose()?,
        },
    })
}
