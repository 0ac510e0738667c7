//! Connections between hosts, by name. People declare the pairs, and the leader of the log gives each its route.
//!
//! The flows of a route are declared flows like any others, under names that people cannot use. One entry changes them at all
//! switches of the old and the new route.

use super::apply::{Entry, Outcome};
use super::{Declaration, Done, Note, ObjectKind, Ownership, Refusal};
use network::connection::{Pair, Route};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// One connection.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Connection {
    /// Its hosts.
    pub pair: Pair,
    /// Who declared it, when and why.
    pub note: Note,
    /// Its flows, once both hosts are known.
    pub route: Option<Arc<Route>>,
}

/// How the names of the flows of connections begin.
pub const CONNECTION_FLOWS: &str = "connection/";
/// Connections that the cluster keeps; one more is refused.
pub const MAX_CONNECTIONS: usize = 10_000;
/// Bytes of the name of a connection.
pub const MAX_CONNECTION_NAME: usize = 128;

impl Connection {
    /// Returns the names of the two flows that a connection has at each of its switches.
    pub fn flow_names(name: &str) -> [String; 2] {
        ["there", "back"].map(|way| format!("{CONNECTION_FLOWS}{name}/{way}"))
    }
}

impl Ownership {
    /// Returns the connections, by name.
    pub fn connections(&self) -> &BTreeMap<String, Connection> {
        &self.later.connections
    }

    /// Returns whether these changes could be made, and if not, why not: what `--dry-run` asks.
    pub fn check_connect(&self, changes: &[(String, Option<Pair>)]) -> Result<(), Refusal> {
        let mut count = self.connections().len();
        for (name, pair) in changes {
            if name.is_empty()
                || name.len() > MAX_CONNECTION_NAME
                || name.contains(char::is_control)
            {
                return Err(Refusal::BadConnectionName);
            }
            match (self.connections().contains_key(name), pair) {
                (false, None) => return Err(Refusal::UnknownConnection(name.clone())),
                (false, Some(_)) => count += 1,
                (true, _) => {}
            }
        }
        if count > MAX_CONNECTIONS { Err(Refusal::TooManyConnections) } else { Ok(()) }
    }
}

impl Entry<'_> {
    /// Declares connections, and takes back those without a pair.
    pub(super) fn connect(
        &mut self,
        changes: Vec<(String, Option<Pair>)>,
        reason: &str,
    ) -> Outcome {
        self.state.check_connect(&changes)?;
        for (name, pair) in changes {
            if self.state.connections().get(&name).map(|known| known.pair) == pair {
                continue;
            }
            self.lay(&name, None);
            let note = self.note(reason.to_owned());
            let connections = &mut self.state.later.connections;
            match pair {
                Some(pair) => connections.insert(name, Connection { pair, note, route: None }),
                None => connections.remove(&name),
            };
            self.changes.connections = true;
        }
        Ok(Done::Applied)
    }

    /// Gives a connection another route, unless it has other hosts by now.
    pub(super) fn route(&mut self, name: String, pair: Pair, route: Option<Arc<Route>>) -> Outcome {
        let Some(known) = self.state.connections().get(&name).filter(|it| it.pair == pair) else {
            return Err(Refusal::UnknownConnection(name));
        };
        self.actor.clone_from(&known.note.actor);
        self.lay(&name, route);
        Ok(Done::Applied)
    }

    /// Declares the flows of `route` in the place of those that the connection has.
    fn lay(&mut self, name: &str, route: Option<Arc<Route>>) {
        let Some(connection) = self.state.later.connections.get_mut(name) else { return };
        let before = std::mem::replace(&mut connection.route, route.clone());
        let gone =
            before.iter().flat_map(|it| &it.legs).map(|leg| (leg.transit.dpid, [None, None]));
        let mut flows: BTreeMap<Dpid, [Option<String>; 2]> = gone.collect();
        let legs = route.iter().flat_map(|it| &it.legs);
        flows.extend(legs.map(|leg| (leg.transit.dpid, leg.flows.clone().map(Some))));
        for (dpid, specs) in flows {
            let flow =
                |(name, spec)| Declaration { kind: ObjectKind::Flow, name, spec, adopts: false };
            let changes = Connection::flow_names(name).into_iter().zip(specs).map(flow);
            self.put_declared(dpid, changes.collect());
        }
    }
}
