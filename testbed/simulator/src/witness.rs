//! The real API of a node, which also shows the checks each state that the node applies.

use crate::engine::{self, MachineId};
use crate::journal::violate;
use crate::plan::SWITCHES;
use crate::programs::{self, Fragile, Seeker, Tickets};
use crate::verdicts::Verdicts;
use baton_config::Config;
use baton_metrics::Metrics;
use baton_node::node::{Api, Handles, Serving};
use baton_registry::Extensions;
use baton_server::Server;
use consensus::{Revision, StateChange};
use parking_lot::Mutex;
use platform::net;
use state::{Change, Ownership};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

/// What all nodes of a run have applied.
#[derive(Default)]
pub(crate) struct Applied {
    /// By index of the log.
    digests: BTreeMap<u64, (MachineId, u64)>,
    /// By switch and token.
    pub(crate) owners: BTreeMap<(u64, u64), NewOwner>,
    verdicts: Verdicts,
}

pub(crate) struct NewOwner {
    pub(crate) change: Change,
    pub(crate) machine: MachineId,
    pub(crate) at: Duration,
}

pub(crate) struct Witness {
    server: Server,
    applied: Arc<Mutex<Applied>>,
}

impl Witness {
    pub(crate) fn new(applied: Arc<Mutex<Applied>>) -> Self {
        let services = vec![(Seeker::NAME.to_owned(), Arc::new(Seeker) as _)];
        Self { server: Server::with_apps(Vec::new(), Extensions { services }), applied }
    }
}

impl Applied {
    /// Takes in that a restored cluster will use some indexes again.
    pub(crate) fn forget_digests(&mut self) {
        self.digests.clear();
        self.verdicts = Verdicts::default();
    }

    fn compare(&mut self, state: &Ownership, index: u64) {
        let (machine, digest) = (MachineId::current(), consensus::digest(state));
        let (first, expected) = *self.digests.entry(index).or_insert((machine, digest));
        if digest != expected {
            violate("replicas", format!("{machine} and {first} differ at entry {index}"));
        }
    }

    fn note_owners(&mut self, state: &Ownership) {
        for (dpid, switch) in state.switches().iter().filter(|(dpid, _)| dpid.0 <= SWITCHES) {
            let Some(change) = switch.history.back() else { continue };
            // A recovered cluster has forgotten its former members.
            let Some(node) = state.nodes().get(&change.to) else { continue };
            self.owners.entry((dpid.0, change.token.0)).or_insert_with(|| {
                let address = node.addresses.peer.parse();
                let machine = MachineId::at(address.expect("nodes have no host names"));
                NewOwner { change: change.clone(), machine, at: engine::now() }
            });
        }
    }
}

impl Api for Witness {
    fn observe(&self, state: &Ownership, change: &StateChange, revision: Revision) {
        let mut applied = self.applied.lock();
        if revision.index.is_multiple_of(COMPARED_EVERY) {
            applied.compare(state, revision.index);
        }
        applied.note_owners(state);
        applied.verdicts.follow(state, revision.index);
        self.server.observe(state, change, revision);
    }

    fn extensions(&self) -> Extensions {
        self.server.extensions()
    }

    fn serve_admin(
        &self,
        port: net::TcpListener,
        node: Handles,
        stop: oneshot::Receiver<()>,
    ) -> Serving {
        if node.registry.apps.names().any(|name| name == Tickets::NAME) {
            tokio::spawn(programs::run(Tickets::NAME, Tickets, Arc::clone(&node.registry)));
        }
        if node.registry.apps.names().any(|name| name == Fragile::NAME) {
            tokio::spawn(programs::run(Fragile::NAME, Fragile, Arc::clone(&node.registry)));
        }
        self.server.serve_admin(port, node, stop)
    }

    fn serve_http(&self, port: net::TcpListener, node: Handles) -> Serving {
        self.server.serve_http(port, node)
    }

    fn serve_waiting(&self, port: TcpListener, config: &Config, metrics: Metrics) -> Serving {
        self.server.serve_waiting(port, config, metrics)
    }
}

/// A digest reads the whole state.
const COMPARED_EVERY: u64 = 4;
