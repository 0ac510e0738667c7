//! Delays the start of a node that is configured by name until it has a number.

use super::{
    MAX_PEER_CONNECTIONS, MAX_PEER_STREAMS, RunError, Threads, not_started, service, traces,
};
use crate::cluster::named::{Enrolled, Search};
use baton_config::{ByName, Config, Port};
use baton_metrics::Metrics;
use baton_transport::grpc;
use baton_transport::listener::{Bounds, Listener};
use baton_transport::security::Security;
use consensus::{Founder, NamedDir};
use platform::net::TcpListener;
use state::Naming;
use std::future::pending;

/// Reads the node's number from its disk, or else founds a cluster or asks one. It serves `peer` meanwhile.
pub(super) async fn obtain(
    config: &Config,
    by_name: &ByName,
    security: &Security,
    peer: &TcpListener,
    threads: &Threads,
) -> Result<Enrolled, RunError> {
    let (name, disk) = (&by_name.name, getrandom::u64().map_err(RunError::NoRandomness)?);
    let mut dir = NamedDir::open(&config.data_dir, Naming { name: name.clone(), disk })
        .map_err(|error| not_started(config, error))?;
    let naming = dir.naming().clone();
    if naming.name != *name {
        return Err(RunError::OtherName { dir: config.data_dir.clone(), stored: naming.name });
    }
    security.check_number(dir.number())?;
    let address = config.advertised.peer.clone();
    if let Some(node) = dir.number() {
        traces::note_founding(by_name);
        let (founders, seeds) = (dir.founders().to_vec(), by_name.seeds.clone());
        return Ok(Enrolled { node, naming, founders, has_founded: false, seeds });
    }

    let failed = |error: String| RunError::Server { what: "the peer server", error };
    let socket = peer.try_clone().map_err(|error| failed(error.to_string()))?;
    let bounds = Bounds::with_capacity(MAX_PEER_CONNECTIONS);
    let listener = Listener::new(Port::Peer, bounds, Metrics::new(), None);
    let certificates = security.clone();
    let others = grpc::incoming(listener, socket, move || certificates.peers(), &threads.doors);
    let search = Search::new(Founder { naming, address }, security.clone());
    // Only a server with a signal closes its connections when it is dropped.
    let server = grpc::server(MAX_PEER_STREAMS)
        .add_routes(baton_transport::memory::streams::limit(search.routes()))
        .serve_with_incoming_shutdown(others, pending());
    // Otherwise the service manager's start timeout would expire.
    service::notify(service::State::Ready);
    let objection = traces::objection(config).or_else(|| traces::former_founding(by_name));
    let (enrolled, cluster) = tokio::select! {
        found = search.run(by_name, objection.as_deref()) => found.map_err(RunError::Unwanted)?,
        Err(error) = server => return Err(failed(error.to_string())),
    };
    dir.assign(enrolled.node, cluster, enrolled.founders.clone())
        .map_err(|error| not_started(config, error))?;
    traces::note_founding(by_name);
    tracing::info!(name, node = %enrolled.node, "this node has its number");
    Ok(enrolled)
}
