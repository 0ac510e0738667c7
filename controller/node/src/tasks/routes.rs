//! Routes connections whenever links, hosts or VLANs change. Runs on the leader.

use crate::cluster::log::Log;
use crate::config::FlowTables;
use crate::registry::Registry;
use consensus::{Consensus, StateChange};
use migration::ownership::{Connection, ObjectKind, Op};
use network::connection::{Map, NoRoute, Route};
use network::{Directory, Names, Topology, Vlans};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// A connection as the log has it, and the route that it should have.
pub struct Routed {
    /// The connection's name.
    pub name: String,
    /// Its state in the log.
    pub connection: Connection,
    /// The route that it should have.
    pub wanted: Result<Route, NoRoute>,
}

/// Keeps the routes right whenever this node leads.
pub(crate) async fn run(
    log: Log,
    registry: Arc<Registry>,
    mut topology: watch::Receiver<Arc<Topology>>,
    tables: FlowTables,
) {
    let (mut leadership, mut feed) = (log.consensus.leader(), log.feed.clone());
    let mut hosts = registry.hosts.watch();
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        let began = Instant::now();
        feed.take();
        let (links, directory) =
            (topology.borrow_and_update().clone(), hosts.borrow_and_update().clone());
        let routes = plan(&log.consensus, &links, &directory, &tables);
        let (has_any, pause) = (!routes.is_empty(), PAUSE.max(began.elapsed() * PAUSE_FACTOR));
        let is_done = decide(&log, routes).await;
        sleep(pause).await;
        if is_done {
            tokio::select! {
                _ = feed.next_that(concerns_routes) => {}
                _ = leadership.changed() => {}
                Ok(()) = topology.changed(), if has_any => {}
                Ok(()) = hosts.changed(), if has_any => {}
            }
        }
    }
}

/// Returns every connection with the route that it should have.
pub fn plan(
    consensus: &Consensus,
    topology: &Topology,
    directory: &Directory,
    tables: &FlowTables,
) -> Vec<Routed> {
    let connections = consensus.read(|state| state.connections().clone());
    if connections.is_empty() {
        return Vec::new();
    }
    let named: BTreeSet<_> = connections.values().flat_map(|it| it.pair.hosts).collect();
    let names = Names::find(directory, |name| named.contains(name));
    let vlans = |dpid| {
        consensus.read(|state| {
            let declared = state.declared().get(&dpid).into_iter();
            let ports = declared.flat_map(|it| it.of_kind(ObjectKind::Port));
            Vlans::new(ports.filter_map(|port| port.spec.parse().ok()))
        })
    };
    let map = Map { topology, names: &names, vlans: &vlans, table: &|dpid| tables.of(dpid) };
    let mut joined = BTreeMap::new();
    let route = |(name, connection): (String, Connection)| {
        let wanted = connection.pair.route(&map, connection.route.as_deref()).and_then(|route| {
            let first =
                joined.entry(BTreeSet::from(route.stations)).or_insert_with(|| name.clone());
            if *first == name { Ok(route) } else { Err(NoRoute::Twice(first.clone())) }
        });
        Routed { name, connection, wanted }
    };
    connections.into_iter().map(route).collect()
}

/// Puts the routes that differ into the log, all at once; returns whether the log has answered for each.
async fn decide(log: &Log, routes: Vec<Routed>) -> bool {
    let mut deciding = JoinSet::new();
    for Routed { name, connection, wanted } in routes {
        if wanted.as_ref().is_err_and(NoRoute::keeps_flows) {
            continue;
        }
        let (log, route) = (log.clone(), wanted.ok().map(Arc::new));
        if route != connection.route {
            let op = Op::Route { name, pair: connection.pair, route };
            deciding.spawn(async move { log.decide(op).await.is_ok() });
        }
    }
    !deciding.join_all().await.contains(&false)
}

fn concerns_routes(change: &StateChange) -> bool {
    let StateChange::Applied(changes) = change else { return true };
    changes.connections || !changes.declared.is_empty()
}

/// Least time between two plans.
const PAUSE: Duration = Duration::from_millis(20);
/// Ratio of pause to planning time, so that flapping hosts cannot keep a processor busy.
const PAUSE_FACTOR: u32 = 4;
