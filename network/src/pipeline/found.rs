//! What a new owner reads from the pipeline that is at the switch, so that taking over changes no flow that is right.

use super::floods::{BLOCKED, Listeners, MEMBERS, UPLINKS};
use super::hosts::HOST;
use super::ports::{ADMITTED, ECHO};
use super::registers::{ARGUMENT, vlan_in};
use super::{PRIORITY_SHIFT, Stage};
use crate::Station;
use crate::declared::setup::actions_of;
use openflow::nicira::ShortPort;
use openflow::{Action, Dpid, FieldValue, FlowStats, Key, NiciraAction, PortNo, key};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The state that the flows of a switch imply.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Found {
    /// Ports that carry hosts' frames.
    pub(crate) open: BTreeSet<PortNo>,
    /// Ports with another switch behind them.
    pub(crate) links: BTreeSet<PortNo>,
    /// Ports that are blocked for a loop.
    pub(crate) blocked: BTreeSet<PortNo>,
    pub(crate) local: BTreeMap<Station, PortNo>,
    pub(crate) remote: BTreeMap<Station, Dpid>,
    /// Its routers include the tree's links.
    pub(crate) listeners: Listeners,
}

impl Found {
    /// Takes in one flow.
    pub(crate) fn learn(&mut self, flow: &FlowStats) {
        let (port, vlan) = (flow.fields.in_port(), vlan_in(&flow.fields));
        let actions = || actions_of(&flow.instructions);
        match (Stage::of(flow.cookie), flow.priority.saturating_sub(PRIORITY_SHIFT)) {
            (Some(Stage::Port), ECHO) => self.links.extend(port),
            (Some(Stage::Port), priority) if priority & !1 == ADMITTED => {
                self.open.extend(port.filter(|port| *port != PortNo::CONTROLLER));
            }
            (Some(Stage::Flood), BLOCKED) => self.blocked.extend(port),
            (Some(Stage::Destination), HOST) => {
                let Some(address) = flow.fields.get(key::ETH_DST) else { return };
                let station = Station { vlan, address };
                self.local.extend(actions().find_map(chosen_port).map(|port| (station, port)));
                let home = actions().find_map(|action| value_set(action, key::METADATA));
                self.remote.extend(home.map(|home| (station, Dpid(home))));
            }
            (Some(Stage::Flood), MEMBERS) => {
                let of_ipv4 = flow.fields.get(key::IPV4_DST).map(IpAddr::from);
                let group = of_ipv4.or(flow.fields.get(key::IPV6_DST).map(IpAddr::from));
                let ports = actions().filter_map(output).collect();
                self.listeners.members.extend(group.map(|group| ((vlan, group), ports)));
            }
            (Some(Stage::Outputs), UPLINKS) => {
                self.listeners.routers.extend(actions().filter_map(output))
            }
            _ => {}
        }
    }
}

fn value_set<T: FieldValue>(action: &Action, key: Key<T>) -> Option<T> {
    let Action::SetField(field) = action else { return None };
    T::from_octets(field.value()).filter(|_| field.id() == key.id())
}

fn chosen_port(action: &Action) -> Option<PortNo> {
    value_set(action, ARGUMENT).map(|port| ShortPort(port as u16).into())
}

fn output(action: &Action) -> Option<PortNo> {
    match action {
        Action::Output { port, .. } => Some(*port),
        Action::Nicira(action) => match &**action {
            NiciraAction::Clone(actions) => actions.iter().find_map(chosen_port),
            _ => None,
        },
        _ => None,
    }
}
