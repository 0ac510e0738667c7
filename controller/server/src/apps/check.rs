//! Checks a reply as a node does, for the test kits of other languages.

use super::messages;
use baton_app::protocol::Command;
use baton_app::{State, limits};
use baton_proto::app::{Input, Reply, input::Kind};
use openflow::ofctl::Ports;
use openflow::{Dpid, PortNo};
use prost::Message;
use seat::apps::effects::Effects;
use std::borrow::Cow;

/// The ports of a kit: `eth1`, `eth2` and so on.
struct KitPorts;

/// Returns why a node would refuse a `reply` to an `event`. Both are encoded messages of `app.proto`.
pub fn check_reply(event: &[u8], reply: &[u8]) -> Result<(), String> {
    let malformed = |error: prost::DecodeError| error.to_string();
    let event = Input::decode(event).map_err(malformed)?;
    let mut reply = messages::reply(Reply::decode(reply).map_err(malformed)?, &KitPorts);
    reply.error.take().map_or(Ok(()), Err)?;
    limits::check(&reply, &State::default()).map_err(|error| error.to_string())?;
    if let Some(Kind::Packet(packet)) = event.kind {
        for command in &mut reply.commands {
            if let Command::Forward(text) = command {
                *command = Command::Send {
                    actions: Command::read_actions(text, &packet.data, &KitPorts)?,
                    data: None,
                };
            }
            if let Command::Send { data, .. } = command {
                data.get_or_insert_with(|| packet.data.clone());
            }
        }
    }
    Effects::of("", Dpid(event.dpid), reply.commands, None).map(drop)
}

impl Ports for KitPorts {
    fn number(&self, name: &str) -> Option<PortNo> {
        name.rsplit_once("eth")?.1.parse().ok().map(PortNo)
    }

    fn name(&self, number: PortNo) -> Option<Cow<'_, str>> {
        Some(format!("eth{}", number.0).into())
    }
}
