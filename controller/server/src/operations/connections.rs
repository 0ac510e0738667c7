//! Requests on connections between hosts.

use super::declared::{States, ask_owners, by_object};
use super::hosts::{transit_of, vlan_of};
use super::request::Attributed;
use super::{Operations, batches, parse};
use baton_config::{Named, bridge};
use baton_node::tasks::routes::{Routed, plan};
use baton_proto::admin as proto;
use network::connection::Pair;
use openflow::Dpid;
use state::{Connection, ObjectKind, Op, Ownership};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio_stream::StreamExt;
use tonic::Status;

impl Operations {
    /// Declares or withdraws connections.
    pub(crate) async fn connect(
        &self,
        call: &Attributed<proto::ConnectHostsRequest>,
    ) -> Result<proto::ConnectHostsReply, Status> {
        let requester = self.requester(call)?;
        let changes: Vec<_> = call.request.changes.iter().map(read).collect::<Result<_, _>>()?;
        let names = changes.iter().map(|(name, _)| name.clone()).collect();
        let wanted =
            changes.iter().zip(&call.request.changes).filter(|((_, pair), _)| pair.is_some());
        let protects: BTreeMap<String, bool> =
            wanted.map(|((name, _), change)| (name.clone(), change.protect)).collect();
        let changes = batches::last_of_each(changes, |(name, _)| name.clone());
        self.catch_up_if(protects.values().any(|it| *it)).await?;
        self.lookup(|state| state.check_connect(&changes)).await?;
        let (mut done, all) = (0, changes.len());
        for changes in batches::split(changes).into_iter().filter(|_| !call.request.dry_run) {
            let (count, reason) = (changes.len(), requester.reason.clone());
            let proposed = self.propose(requester.clone(), Op::Connect { changes, reason }).await;
            proposed.map_err(|status| batches::failure(status, done, all))?;
            done += count;
        }
        let differs = |(name, wants): &(String, bool)| {
            self.node.consensus.read(|state| is_protected(state, name)) != *wants
        };
        let protects: Vec<_> =
            protects.into_iter().filter(|it| !call.request.dry_run && differs(it)).collect();
        for changes in batches::split(protects) {
            self.propose(requester.clone(), Op::Protect(changes)).await?;
        }
        Ok(proto::ConnectHostsReply { names })
    }

    /// Returns every connection with its state.
    pub(crate) async fn list_connections(
        &self,
        request: proto::ListConnectionsRequest,
    ) -> Result<proto::ListConnectionsReply, Status> {
        self.catch_up_if(request.linearizable).await?;
        let (node, directory) = (&self.node, self.node.registry.hosts.directory());
        let all = plan(
            &node.consensus,
            Arc::new(self.topology()),
            &directory,
            &node.flow_tables,
            &|dpid| node.registry.port_names(dpid),
        );
        let switches: BTreeSet<Dpid> =
            all.iter().flat_map(objects_of).map(|(dpid, ..)| dpid).collect();
        let owners = ask_owners(node);
        let answers = owners.states(switches.iter().copied().collect(), |_| Default::default());
        let answers: Vec<_> = answers.map(by_object).collect().await;
        let reported = switches.into_iter().zip(answers).collect();
        let connections = all.into_iter().map(|routed| connection_of(routed, &reported)).collect();
        let (answered_by, applied) = self.progress();
        Ok(proto::ListConnectionsReply { answered_by, applied, connections })
    }
}

pub(super) fn is_protected(state: &Ownership, name: &str) -> bool {
    state.protections().get(name).is_some_and(|it| it.is_wanted)
}

/// Returns the name of a connection, and its hosts unless it is withdrawn.
pub(crate) fn read(change: &proto::ConnectionChange) -> Result<(String, Option<Pair>), Status> {
    let proto::ConnectionChange { name, hosts, vlan, .. } = change;
    let hosts: Vec<_> = hosts.iter().map(|host| parse(host)).collect::<Result<_, _>>()?;
    let pair = match hosts[..] {
        [] => return Ok((name.clone(), None)),
        [one, other] if one != other => Pair::new(one, other, vlan_of(*vlan)?),
        _ => return Err(Status::invalid_argument("a connection has two different hosts")),
    };
    Ok((if name.is_empty() { pair.usual_name() } else { name.clone() }, Some(pair)))
}

fn connection_of(routed: Routed, reported: &BTreeMap<Dpid, States>) -> proto::Connection {
    let (state, error) = state_of(&routed, reported);
    let Connection { pair, note, route } = routed.connection;
    proto::Connection {
        name: routed.name,
        hosts: pair.hosts.map(|host| host.to_string()).into(),
        vlan: pair.vlan.map(u32::from),
        state,
        error,
        path: route.iter().flat_map(|it| &it.legs).map(|leg| transit_of(leg.transit)).collect(),
        actor: note.actor,
        at_ms: note.at_ms,
        protect: routed.protection.is_wanted,
        unprotected: routed
            .detours
            .iter()
            .flat_map(|it| &it.unprotected)
            .map(|(dpid, port)| {
                format!("{}:{port}", bridge(*dpid).unwrap_or_else(|| dpid.to_string()))
            })
            .collect(),
    }
}

/// Returns the flows and groups that the log has for a connection.
fn objects_of(routed: &Routed) -> Vec<(Dpid, ObjectKind, String)> {
    let legs = routed.connection.route.iter().flat_map(|route| &route.legs);
    let names = Connection::flow_names(&routed.name);
    let flows =
        legs.flat_map(|leg| names.clone().map(|name| (leg.transit.dpid, ObjectKind::Flow, name)));
    let extras = routed.protection.detours.iter().flat_map(|it| &it.extras).map(|extra| {
        let (kind, name) = Connection::object_of(&routed.name, extra);
        (extra.dpid, kind, name)
    });
    flows.chain(extras).collect()
}

/// Returns the state of a connection, and why it is not installed.
fn state_of(routed: &Routed, reported: &BTreeMap<Dpid, States>) -> (String, String) {
    let pending = ("pending".to_owned(), String::new());
    match &routed.wanted {
        Err(why) => return ("waiting".to_owned(), why.to_string()),
        Ok(_) if !routed.is_current() => return pending,
        Ok(_) => {}
    }
    for (dpid, kind, name) in objects_of(routed) {
        let (state, error) = reported
            .get(&dpid)
            .and_then(|it| it.get(&(kind.to_string(), name)))
            .unwrap_or(&pending);
        if state != "installed" {
            return (state.clone(), format!("{error} at switch {}", Named(dpid)).trim().to_owned());
        }
    }
    ("installed".to_owned(), String::new())
}
