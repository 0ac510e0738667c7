//! Routes connections whenever links, hosts or VLANs change. Runs on the leader.

use crate::cluster::member::Member;
use baton_config::FlowTables;
use baton_log::Log;
use consensus::Consensus;
use network::connection::{Detours, Map, NoRoute, Route};
use network::declared::{PortNames, cookie};
use network::{Directory, HostName, Names, Topology, Vlans};
use openflow::Dpid;
use state::{Changes, Connection, ObjectKind, Op, Protection, is_managed};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tables::layout::groups;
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
    /// Its protection in the log.
    pub protection: Protection,
    /// The detours that it should have.
    pub detours: Option<Detours>,
}

type Connections = BTreeMap<String, Connection>;

/// What routes depend on, besides their hosts.
struct Basis {
    topology: Arc<Topology>,
    vlans: BTreeMap<Dpid, Vlans>,
    protections: BTreeMap<String, Protection>,
}

impl Routed {
    /// Returns whether the log has the route and the detours that it should have.
    pub fn is_current(&self) -> bool {
        self.connection.route.as_deref() == self.wanted.as_ref().ok()
            && self.protection.detours.as_deref() == self.detours.as_ref()
    }
}

/// Keeps the routes right whenever this node leads.
pub(crate) async fn run(member: Member, mut topology: watch::Receiver<Arc<Topology>>) {
    let Member { config, log, registry, .. } = member;
    let mut leadership = log.consensus.leader();
    let mut feed = log.feed.only(concerns_routes);
    let mut hosts = registry.hosts.watch();
    let mut planned_for = None;
    while let Ok(term) = leadership.wait_for(|leader| leader.is_me).await.map(|it| it.term) {
        let began = Instant::now();
        feed.take();
        let (links, directory) =
            (topology.borrow_and_update().clone(), hosts.borrow_and_update().clone());
        let ports = |dpid| registry.port_names(dpid);
        let basis = Basis::of(&log.consensus, links, &ports);
        let some = planned_for.take_if(|(in_term, it)| *in_term == term && basis.is_same(it));
        let some = some.and_then(|_| unsettled(&log.consensus, &directory));
        let connections = some.unwrap_or_else(|| log.consensus.read(|it| it.connections().clone()));
        let routes = basis.plan(connections, &directory, &config.flow_tables);
        let pause = PAUSE.max(began.elapsed() * PAUSE_FACTOR);
        let is_done = decide(&log, routes).await;
        planned_for = is_done.then_some((term, basis));
        sleep(pause).await;
        let has_any = log.consensus.read(|state| !state.connections().is_empty());
        if is_done {
            tokio::select! {
                _ = feed.next() => {}
                _ = leadership.changed() => {}
                Ok(()) = topology.changed(), if has_any => {}
                Ok(()) = hosts.changed(), if has_any => {}
            }
        }
    }
}

/// Returns whether connections, their flows or the VLANs of ports have changed.
fn concerns_routes(changes: &Changes) -> bool {
    let mut objects = changes.declared.values().flatten();
    changes.connections
        || objects.any(|(kind, name)| *kind == ObjectKind::Port || is_managed(name, ""))
}

/// Returns every connection with the route that it should have.
pub fn plan(
    consensus: &Consensus,
    topology: Arc<Topology>,
    directory: &Directory,
    tables: &FlowTables,
    ports: &dyn Fn(Dpid) -> Option<Arc<PortNames>>,
) -> Vec<Routed> {
    let connections = consensus.read(|state| state.connections().clone());
    Basis::of(consensus, topology, ports).plan(connections, directory, tables)
}

/// Returns the connections that need a plan although the [`Basis`] is the same, or `None` if all do.
fn unsettled(consensus: &Consensus, directory: &Directory) -> Option<Connections> {
    let names = find_hosts(consensus.read(|state| named(state.connections())), directory);
    consensus.read(|state| {
        let all = state.connections().iter().map(|it| (it, &it.1.pair, it.1.route.as_deref()));
        let some = network::connection::unsettled(all, &names)?;
        // The ids of groups depend on all protected connections.
        let is_plain = some.iter().all(|(name, _)| !state.protections().contains_key(*name));
        is_plain.then(|| some.into_iter().map(|(name, it)| (name.clone(), it.clone())).collect())
    })
}

fn named(connections: &Connections) -> BTreeSet<HostName> {
    connections.values().flat_map(|it| it.pair.hosts).collect()
}

fn find_hosts(named: BTreeSet<HostName>, directory: &Directory) -> Names<'_> {
    Names::find(directory, |name| named.contains(name))
}

impl Basis {
    fn of(
        consensus: &Consensus,
        topology: Arc<Topology>,
        ports: &dyn Fn(Dpid) -> Option<Arc<PortNames>>,
    ) -> Self {
        let (declared, protections) = consensus.read(|state| {
            let declared = (!state.connections().is_empty()).then(|| state.declared().clone());
            (declared.unwrap_or_default(), state.protections().clone())
        });
        let vlans = declared
            .into_iter()
            .map(|(dpid, it)| (dpid, it.vlans(&*ports(dpid).unwrap_or_default())));
        Self { topology, vlans: vlans.collect(), protections }
    }

    fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.topology, &other.topology)
            && (&self.vlans, &self.protections) == (&other.vlans, &other.protections)
    }

    fn plan(
        &self,
        connections: Connections,
        directory: &Directory,
        tables: &FlowTables,
    ) -> Vec<Routed> {
        if connections.is_empty() {
            return Vec::new();
        }
        let (Self { topology, vlans, protections }, names) =
            (self, find_hosts(named(&connections), directory));
        let map = Map { topology, names: &names, vlans, table: &|dpid| tables.of(dpid) };
        let (mut joined, mut groups) = (BTreeMap::new(), BTreeSet::new());
        let route = |(name, connection): (String, Connection)| {
            let mut wanted =
                connection.pair.route(&map, connection.route.as_deref()).and_then(|route| {
                    let first = joined
                        .entry(BTreeSet::from(route.stations))
                        .or_insert_with(|| name.clone());
                    if *first == name { Ok(route) } else { Err(NoRoute::Twice(first.clone())) }
                });
            let protection = protections.get(&name).cloned().unwrap_or_default();
            let protected = wanted.as_mut().ok().filter(|_| protection.is_wanted);
            let detours =
                protected.map(|route| route.protect(&map, first_group(&name, &mut groups)));
            Routed { name, connection, wanted, protection, detours }
        };
        connections.into_iter().map(route).collect()
    }
}

/// Returns the first of a connection's two group ids, which follow from its name unless they are `taken`.
fn first_group(name: &str, taken: &mut BTreeSet<u32>) -> u32 {
    let mut id = FIRST_GROUP | (cookie::of_name(name) as u32) << 1 & GROUP_BITS;
    while !taken.insert(id) {
        id += 2;
    }
    id
}

/// Puts the routes that differ into the log, all at once; returns whether the log has answered for each.
async fn decide(log: &Log, routes: Vec<Routed>) -> bool {
    let mut deciding = JoinSet::new();
    for Routed { name, connection, wanted, detours, .. } in
        routes.into_iter().filter(|it| !it.is_current())
    {
        if wanted.as_ref().is_err_and(NoRoute::keeps_flows) {
            continue;
        }
        let (log, pair) = (log.clone(), connection.pair);
        let op = match (wanted.ok().map(Arc::new), detours.map(Arc::new)) {
            (Some(route), Some(detours)) => Op::Detour { name, pair, route, detours },
            (route, _) => Op::Route { name, pair, route },
        };
        deciding.spawn(async move { log.decide(op).await.is_ok() });
    }
    !deciding.join_all().await.contains(&false)
}

/// The groups of protected connections have ids from here on, which differ in these bits.
const FIRST_GROUP: u32 = groups::CONNECTIONS.first;
const GROUP_BITS: u32 = groups::CONNECTIONS.last - FIRST_GROUP;
/// Least time between two plans.
const PAUSE: Duration = Duration::from_millis(20);
/// Ratio of pause to planning time, so that flapping hosts cannot keep a processor busy.
const PAUSE_FACTOR: u32 = 4;
