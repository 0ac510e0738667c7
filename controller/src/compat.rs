//! The paths that public items had in earlier releases.

#[doc(hidden)]
pub use {
    baton_node::{alarms, audit, cluster, config, disk, health, metrics, registry, session},
    baton_proto as proto, baton_server as api,
};

#[doc(hidden)]
pub mod entrance {
    pub use baton_node::transport::security;
    pub use baton_pki::{certificate, issuer as pki, tls};
}

#[doc(hidden)]
pub mod node {
    pub use baton_node::node::{RunError, Source, Threads};
    use baton_node::{cluster::joining::Join, config::Config};

    pub async fn run(
        config: Config,
        source: Option<Source>,
        join: Option<Join>,
        threads: &Threads,
    ) -> Result<(), RunError> {
        let api = std::sync::Arc::new(baton_server::Server::default());
        baton_node::node::run(config, source, join, threads, api).await
    }
}
