//! Runs migrations on real nodes, for `baton experiment` and `testbed bench migration`: the switches, and an operator's connection.

mod admin;
mod bridges;
mod switches;

pub use admin::Admin;
pub use switches::Switches;

use crate::harness::{Cluster, Context, Failure, LONG, ensure, wait_until};
use baton_pki::tls::ClientMaterial;
use baton_proto::admin::Switch;
use rustls::ClientConfig;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// A cluster with switches that count their packet-ins.
#[derive(Debug)]
pub struct Runner {
    /// The switches that move.
    pub switches: Switches,
    /// The nodes that they move between.
    pub cluster: Cluster,
    /// The operator's credentials.
    tls: Option<Arc<ClientConfig>>,
}

impl Runner {
    /// Starts a switch for each list of controllers. The switches speak TLS if the cluster does.
    pub async fn start(
        cluster: Cluster,
        controllers: Vec<Vec<SocketAddr>>,
        is_open_vswitch: bool,
    ) -> Result<Self, Failure> {
        let admin = cluster.admins_folder().as_deref().map(ClientMaterial::load).transpose();
        let tls = admin.context("read the administrator's certificate")?.map(|it| it.config);
        let certificates = match tls {
            Some(_) => Some(cluster.switch_certificate("experiment").await?),
            None => None,
        };
        let switches =
            Switches::start(controllers, certificates.as_deref(), is_open_vswitch).await?;
        Ok(Self { switches, cluster, tls })
    }

    /// Returns a connection that gives a node so much time for each answer.
    pub fn admin(&self, limit: Duration) -> Admin {
        let addresses = self.cluster.ids().map(|id| (id, self.cluster.admin_address(id)));
        Admin::new(addresses.collect(), self.tls.clone(), limit)
    }

    /// Waits until every switch has all nodes, `is_placed`, and gets answers. A failure of `check` ends the wait.
    pub async fn await_switches(
        &mut self,
        is_placed: impl Fn(usize, &Switch) -> bool,
        mut check: impl FnMut() -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (nodes, count) = (self.cluster.ids().count(), self.switches.counts().len());
        let mut admin = self.admin(LONG);
        wait_until("every switch to connect to every node", 4 * LONG, async || {
            if let Err(failure) = self.cluster.check_alive().and(check()) {
                return Ok(Err(failure));
            }
            let is_ready = |(at, it): &(usize, &Switch)| {
                it.migration.is_none() && it.connected.len() == nodes && is_placed(*at, it)
            };
            let ready = (0..count).zip(&admin.switches(false).await?).filter(is_ready).count();
            ensure(ready == count, format_args!("{ready} of {count} have")).map(Ok)
        })
        .await??;
        wait_until("an answer to a frame for an unknown host at every switch", LONG, async || {
            let silent: Vec<_> = (0..)
                .zip(self.switches.counts())
                .filter(|(_, (answered, _))| *answered == 0)
                .collect();
            silent.iter().for_each(|(switch, _)| self.switches.raise(*switch));
            ensure(silent.is_empty(), format_args!("{} switches have none", silent.len()))
        })
        .await?;
        self.cluster.healthy().await
    }
}
