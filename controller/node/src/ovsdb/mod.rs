//! The OVSDB manager: switches dial it, and it keeps their controllers and managers equal to the cluster's nodes.
//!
//! The crate `ovsdb` decides what to change. The port shares the certificates and the metrics of the OpenFlow port.

mod connection;
mod pool;

use baton_config::{Config, Ovsdb, Port};
use baton_registry::Registry;
use baton_sessions::Dependencies;
use baton_transport::listener::{self, Bounds, Connection, Eviction, Listener};
use ovsdb::Settings;
use platform::net::TcpListener;
use pool::Pool;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Opens the port if the node has one, and records its address for other nodes.
pub(crate) fn bind(
    config: &Config,
    registry: &Registry,
) -> Result<Option<(TcpListener, Settings)>, (SocketAddr, io::Error)> {
    let Some(Ovsdb { listen, settings }) = config.ovsdb else { return Ok(None) };
    let socket = listener::bind(listen).map_err(|error| (listen, error))?;
    registry.databases.address.get_or_init(|| match config.advertised.openflow.rsplit_once(':') {
        Some((host, _)) if listen.ip().is_unspecified() => format!("{host}:{}", listen.port()),
        _ => listen.to_string(),
    });
    Ok(Some((socket, settings)))
}

/// Accepts switches on `handshakes`, and serves them on the current runtime.
pub(crate) fn start(
    socket: TcpListener,
    settings: Settings,
    node: Arc<Dependencies>,
    handshakes: &Handle,
) {
    let tasks = node.log.consensus.tasks().clone();
    let bounds = Bounds { capacity: node.config.limits.sessions, ..Bounds::with_capacity(0) };
    let listener =
        Listener::new(Port::Openflow, bounds, node.metrics.clone(), Some(node.audit.clone()));
    let pool = Arc::new(Pool::new(node, settings));
    tasks.spawn("OVSDB addresses", Arc::clone(&pool).follow());
    let (runtime, memory) = (Handle::current(), Arc::new(Semaphore::new(MAX_BYTES)));
    let accept = move |stream, connection: Connection, mut eviction: Eviction| {
        let (pool, runtime, memory) = (Arc::clone(&pool), runtime.clone(), Arc::clone(&memory));
        async move {
            let tls = pool.node.security.switches();
            // In plain text the node speaks first.
            match connection.handshake(stream, &mut eviction, tls, Duration::ZERO).await {
                Ok(transport) => {
                    runtime.spawn(connection::run(transport, connection, eviction, pool, memory));
                }
                Err(why) => connection.refuse(&why),
            }
        }
    };
    handshakes.spawn(tasks.named("OVSDB listener", listener.open(socket, accept)));
}

/// Rows, findings and unfinished messages of all connections together.
const MAX_BYTES: usize = 512 << 20;
