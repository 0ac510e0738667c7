//! The cluster's nodes, as all OVSDB connections of this node see them.

use crate::cluster::query::{Peer, ask_each, peer_of};
use baton_metrics::clock::next_round;
use baton_pki::tls::Identity;
use baton_proto::peer::{OvsdbReply, OvsdbRequest};
use baton_sessions::Dependencies;
use migration::NodeId;
use openflow::Dpid;
use ovsdb::{Address, Cluster, Database, Sessions, Settings};
use state::Ownership;
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Mutex, watch};

pub(super) struct Pool {
    pub(super) node: Arc<Dependencies>,
    pub(super) settings: Settings,
    /// The OVSDB address, or its absence, that each node has reported, by node and boot. The log does not hold these.
    managers: parking_lot::Mutex<BTreeMap<(NodeId, u64), Option<String>>>,
    /// Signals a change of the nodes or their addresses.
    pub(super) changed: watch::Sender<()>,
    /// When the last linearizable read began, and whether it succeeded.
    last_read: Mutex<(Instant, bool)>,
}

impl Pool {
    pub(super) fn new(node: Arc<Dependencies>, settings: Settings) -> Self {
        let (changed, last_read) = (watch::Sender::new(()), Mutex::new((Instant::now(), false)));
        Self { node, settings, managers: Default::default(), changed, last_read }
    }

    /// Follows the nodes until the log stops.
    pub(super) async fn follow(self: Arc<Self>) {
        let mut feed = self.node.log.feed.only(|it| !it.nodes.is_empty());
        loop {
            let knows_all = self.ask_for_addresses().await;
            tokio::select! {
                change = feed.next() => match change {
                    Some(_) => self.changed.send_replace(()),
                    None => return,
                },
                () = next_round(ASK_INTERVAL), if !knows_all => {}
            }
        }
    }

    /// Asks the living nodes whose addresses are unknown, and returns whether there were none.
    async fn ask_for_addresses(&self) -> bool {
        let Dependencies { log, security, registry, .. } = &*self.node;
        let (boots, peers) = log.consensus.read(|state| {
            let mut known = self.managers.lock();
            let nodes = state.nodes();
            known.retain(|(id, boot), _| nodes.get(id).is_some_and(|node| node.boot == *boot));
            let up = nodes.iter().filter(|(_, node)| node.is_up());
            let runs = up.map(|(&id, node)| (id, node.boot));
            let boots = BTreeMap::from_iter(runs.filter(|run| !known.contains_key(run)));
            let peers = boots.keys().filter_map(|&id| peer_of(state, id)).collect();
            (boots, peers)
        });
        let own = || ready(Ok(OvsdbReply { address: registry.databases.address.get().cloned() }));
        let ask = |mut peer: Peer| async move { peer.show_ovsdb(OvsdbRequest {}).await };
        for (id, reply) in ask_each(log.id, security, peers, own, ask).await {
            if let Ok(OvsdbReply { address }) = reply {
                self.managers.lock().insert((id, boots[&id]), address);
                self.changed.send_replace(());
            }
        }
        boots.is_empty()
    }

    /// Waits until this node knows all that any node knew before the call. Returns false without a majority.
    ///
    /// Connections that wait at the same time share one read.
    pub(super) async fn catch_up(&self) -> bool {
        let (called, log) = (Instant::now(), &self.node.log);
        let mut last = self.last_read.lock().await;
        if last.0 <= called {
            let began = Instant::now();
            *last =
                (began, log.lease.is_valid() && log.consensus.read_linearizable().await.is_ok());
        }
        last.1
    }

    /// Returns the cluster, with the switches of `database` that the `holder` of the certificate may be.
    pub(super) fn cluster(&self, database: &Database, holder: Option<&Identity>) -> Cluster {
        let consensus = &self.node.log.consensus;
        let (id, has_tls) = (consensus.cluster(), self.node.security.switches().is_some());
        let mut cluster = Cluster { id, has_tls, ..Cluster::default() };
        consensus.read(|state| {
            cluster.ancestors.clone_from(&state.lineage().ancestors);
            let managers = self.managers.lock();
            for (&id, node) in state.nodes() {
                cluster.controllers.insert(id, Address::Known(node.addresses.openflow.clone()));
                let manager = match managers.get(&(id, node.boot)) {
                    Some(reported) => reported.clone().map(Address::Known),
                    None => Some(Address::Unknown),
                };
                cluster.managers.extend(manager.map(|address| (id, address)));
            }
            let dpids = database.bridges().filter_map(|bridge| bridge.dpid);
            for dpid in dpids.filter(|&dpid| may_be(state, holder, dpid)) {
                let Some(switch) = state.switches().get(&dpid) else { continue };
                let connected = switch.connected.keys().copied().collect();
                cluster.switches.insert(dpid, Sessions { owner: switch.owner, connected });
            }
        });
        cluster
    }
}

/// Returns whether the OpenFlow port would accept this datapath id with this certificate.
fn may_be(state: &Ownership, holder: Option<&Identity>, dpid: Dpid) -> bool {
    let is_holder =
        |pinned| matches!(holder, Some(Identity::Switch { name, .. }) if name == pinned);
    holder.is_none_or(|holder| holder.may_be(dpid)) && state.pins().get(&dpid).is_none_or(is_holder)
}

const ASK_INTERVAL: Duration = Duration::from_millis(500);
