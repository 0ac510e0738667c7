//! A switch, as a handler sees it during one event.

use crate::protocol::{Command, Reply};
use crate::{Change, Outcome, Port, Question, Shared, State, Verdict};
use bytes::Bytes;
use openflow::ofctl::Ports;
use openflow::{Dpid, PortNo};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The state of a switch, and the commands for it. Nothing takes effect before the handler has returned.
#[derive(Debug)]
pub struct Switch<'a> {
    /// Its datapath id.
    pub dpid: Dpid,
    /// The time of the event, in milliseconds since 1970.
    pub unix_ms: u64,
    /// Its ports.
    pub ports: &'a [Port],
    /// The cluster's state, links and hosts.
    pub shared: &'a Shared,
    pub(crate) state: &'a State,
    /// The packet of the event, if it has one.
    pub(crate) frame: &'a [u8],
    /// None until the first change: even an empty map takes time to drop.
    pub(crate) changes: Option<BTreeMap<String, Option<Arc<[u8]>>>>,
    pub(crate) commands: Vec<Command>,
}

impl Switch<'_> {
    /// Returns the value of a key of the switch's state, which is kept as JSON.
    pub fn get<T: DeserializeOwned>(&self, key: &str) -> Outcome<Option<T>> {
        Ok(self.get_bytes(key).map(serde_json::from_slice).transpose()?)
    }

    /// Returns the value of a key as it is kept.
    pub fn get_bytes(&self, key: &str) -> Option<&[u8]> {
        let changed = self.changes.as_ref().and_then(|changes| changes.get(key));
        changed.map_or_else(|| self.state.get(key), Option::as_ref).map(|value| &**value)
    }

    /// Sets the value of a key to bytes that need not be JSON.
    pub fn set_bytes(&mut self, key: &str, value: &[u8]) {
        self.changes.get_or_insert_default().insert(key.to_owned(), Some(value.into()));
    }

    /// Sets the value of a key.
    pub fn set<T: Serialize + ?Sized>(&mut self, key: &str, value: &T) -> Outcome {
        self.changes
            .get_or_insert_default()
            .insert(key.to_owned(), Some(serde_json::to_vec(value)?.into()));
        Ok(())
    }

    /// Deletes a key.
    pub fn delete(&mut self, key: &str) {
        self.changes.get_or_insert_default().insert(key.to_owned(), None);
    }

    /// Returns all keys.
    pub fn keys(&self) -> BTreeSet<String> {
        let changed = self.changes.iter().flatten().map(|(key, _)| &**key);
        let all = self.state.iter().map(|(key, _)| key).chain(changed);
        all.filter(|key| self.get_bytes(key).is_some()).map(str::to_owned).collect()
    }

    /// Adds a flow, written as for `ovs-ofctl`. With `delete` or `modify` in front, it changes flows of this application.
    pub fn flow(&mut self, flow: &str) -> Outcome {
        self.commands.push(Command::Flow(Command::read_flow(flow, self)?));
        Ok(())
    }

    /// Sends the packet of this event on, with actions such as `output:2` or `flood`.
    pub fn forward(&mut self, actions: &str) -> Outcome {
        self.commands.push(Command::Send {
            actions: Command::read_actions(actions, self.frame, self)?,
            data: None,
        });
        Ok(())
    }

    /// Sends a new packet.
    pub fn send(&mut self, actions: &str, data: impl Into<Bytes>) -> Outcome {
        self.commands.push(new_packet(actions, data.into(), self)?);
        Ok(())
    }

    /// Adds or replaces a group, written as for `ovs-ofctl`. With `delete` in front, it deletes one.
    pub fn group(&mut self, group: &str) -> Outcome {
        self.commands.push(Command::read_group(group, self)?);
        Ok(())
    }

    /// The same for a meter.
    pub fn meter(&mut self, meter: &str) -> Outcome {
        self.commands.push(Command::read_meter(meter)?);
        Ok(())
    }

    /// Changes a port as `ovs-ofctl mod-port` does, with an action such as `down` or `no-forward`.
    pub fn port(&mut self, port: PortNo, action: &str) -> Outcome {
        self.commands.push(Command::read_port(port, action)?);
        Ok(())
    }

    /// Asks the cluster to move the switch to a node. A refusal becomes an error event.
    pub fn move_to(&mut self, node: u64) {
        self.commands.push(Command::Move { to: node });
    }

    /// Asks the switch. [`Application::result`](crate::Application::result) gets the answer under `name`.
    pub fn ask(&mut self, name: &str, question: Question) {
        self.commands.push(Command::Ask(name.to_owned(), question));
    }

    /// Returns the way to any switch. The later commands of this event wait until that switch has carried these out.
    pub fn at(&mut self, dpid: Dpid) -> Remote<'_> {
        Remote { dpid, commands: &mut self.commands }
    }

    /// Sets a timer, in place of one with this name. It follows the switch.
    pub fn after(&mut self, time: Duration, name: &str) {
        self.set_timer(name, Some(time), false);
    }

    /// Sets a timer that repeats, unless it does so already.
    pub fn every(&mut self, interval: Duration, name: &str) {
        self.set_timer(name, Some(interval), true);
    }

    /// Cancels a timer.
    pub fn cancel(&mut self, name: &str) {
        self.set_timer(name, None, false);
    }

    fn set_timer(&mut self, name: &str, after: Option<Duration>, repeats: bool) {
        let after_ms = after.map(|after| u64::try_from(after.as_millis()).unwrap_or(u64::MAX));
        self.commands.push(Command::Timer { name: name.to_owned(), after_ms, repeats });
    }

    /// Has [`Application::work`](crate::Application::work) run on another thread. Its result comes under the same name.
    pub fn background<T: Serialize + ?Sized>(&mut self, name: &str, argument: &T) -> Outcome {
        self.commands
            .push(Command::Work { name: name.to_owned(), json: serde_json::to_string(argument)? });
        Ok(())
    }

    /// Asks for a [tick](crate::Application::tick) in a tenth of a second. A move of the switch forgets that.
    pub fn tick_soon(&mut self) {
        self.commands.push(Command::TickSoon);
    }

    /// Declares a flow at any switch, or takes it back. The log keeps it, and the switch's owner installs it.
    pub fn declare(&mut self, dpid: Dpid, name: &str, flow: Option<&str>) -> Outcome {
        let flow = flow.map(|flow| Command::read_flow(flow, &())).transpose()?;
        self.commands.push(Command::Declare { dpid, name: name.to_owned(), flow });
        Ok(())
    }

    /// Returns the value of a key of the cluster's state, as far as this node knows it.
    pub fn cluster_get<T: DeserializeOwned>(&self, key: &str) -> Outcome<Option<T>> {
        Ok(self
            .shared
            .cluster
            .get(key)
            .map(|item| serde_json::from_str(&item.value))
            .transpose()?)
    }

    /// Sets or deletes a key of the cluster's state. If somebody has changed it since this node's copy, nothing of the event takes
    /// effect, and the handler runs again.
    pub fn compare_and_set<T: Serialize + ?Sized>(
        &mut self,
        key: &str,
        value: Option<&T>,
    ) -> Outcome {
        let expects = self.shared.cluster.get(key).map_or(0, |item| item.revision);
        let value = value.map(serde_json::to_string).transpose()?;
        self.commands.push(Command::Set { key: key.to_owned(), value, expects });
        Ok(())
    }

    pub(crate) fn into_reply(self, number: u64, verdict: Verdict) -> Reply {
        let is_new = |change: &Change| self.state.get(&change.key) != change.value.as_ref();
        let changes = self
            .changes
            .into_iter()
            .flatten()
            .map(|(key, value)| Change { key, value })
            .filter(is_new)
            .collect();
        Reply { number, verdict, commands: self.commands, changes, error: None }
    }
}

/// Any switch, during an event of one. Its commands are those of [`Switch`], with ports by number.
#[derive(Debug)]
pub struct Remote<'a> {
    dpid: Dpid,
    commands: &'a mut Vec<Command>,
}

impl Remote<'_> {
    /// As [`Switch::flow`].
    pub fn flow(&mut self, flow: &str) -> Outcome {
        self.push(Command::Flow(Command::read_flow(flow, &())?));
        Ok(())
    }

    /// As [`Switch::group`].
    pub fn group(&mut self, group: &str) -> Outcome {
        self.push(Command::read_group(group, &())?);
        Ok(())
    }

    /// As [`Switch::meter`].
    pub fn meter(&mut self, meter: &str) -> Outcome {
        self.push(Command::read_meter(meter)?);
        Ok(())
    }

    /// As [`Switch::port`].
    pub fn port(&mut self, port: PortNo, action: &str) -> Outcome {
        self.push(Command::read_port(port, action)?);
        Ok(())
    }

    /// As [`Switch::move_to`].
    pub fn move_to(&mut self, node: u64) {
        self.push(Command::Move { to: node });
    }

    /// As [`Switch::send`].
    pub fn send(&mut self, actions: &str, data: impl Into<Bytes>) -> Outcome {
        self.push(new_packet(actions, data.into(), &())?);
        Ok(())
    }

    /// As [`Switch::ask`]. The result is an event of the switch that has asked.
    pub fn ask(&mut self, name: &str, question: Question) {
        self.push(Command::Ask(name.to_owned(), question));
    }

    fn push(&mut self, command: Command) {
        self.commands.push(Command::At(self.dpid, Box::new(command)));
    }
}

fn new_packet(actions: &str, data: Bytes, ports: &dyn Ports) -> Result<Command, String> {
    Ok(Command::Send { actions: Command::read_actions(actions, &data, ports)?, data: Some(data) })
}

impl Ports for Switch<'_> {
    fn number(&self, name: &str) -> Option<PortNo> {
        self.ports.iter().find(|port| port.name == name).map(|port| port.number)
    }

    fn name(&self, number: PortNo) -> Option<Cow<'_, str>> {
        self.ports.iter().find(|port| port.number == number).map(|port| (&*port.name).into())
    }
}
