//! Experiments with a whole cluster and many switches: what it costs at rest, drains, and who decides where switches are.

pub mod drain;
pub mod idle;
pub mod policy;
pub mod ranking;

use crate::cluster::{self, Cluster};
use crate::oracle::Report;
use crate::output::Form;
use crate::switches::{self, VirtualSwitch};
use crate::wait::{Failure, wait_until};
use futures_util::future::{join_all, try_join_all};
use std::path::PathBuf;
use std::time::Duration;

/// Options of each of these experiments.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Common {
    /// The `baton` executable [default: the one beside this executable]
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// How output looks
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// A cluster whose switches all have an owner, and a session with every node.
struct Fleet {
    // Switches go first, so that nodes do not log their loss.
    switches: Vec<VirtualSwitch>,
    cluster: Cluster,
}

impl Fleet {
    async fn start(
        baton: Option<PathBuf>,
        nodes: u64,
        switches: u64,
        extra: String,
    ) -> Result<Self, Failure> {
        let extra = format!("{extra}\n[limits]\nsessions = {}\n", switches + AT_ONCE as u64);
        let cluster =
            Cluster::start(cluster::Options { nodes, baton, extra, ..Default::default() }).await?;
        let mut fleet = Self { switches: Vec::new(), cluster };
        for dpids in (1..=switches).collect::<Vec<_>>().chunks(AT_ONCE) {
            let start = |&dpid| {
                VirtualSwitch::start(switches::Options::new(dpid, fleet.cluster.controllers()))
            };
            fleet.switches.extend(dpids.iter().map(start));
            wait_until("every switch at every node", LIMIT, async || {
                let seen = fleet.cluster.switches().await.map_err(|error| error.to_string())?;
                let whole = seen.iter().filter(|it| it.connected.len() as u64 == nodes).count();
                if whole == fleet.switches.len() { Ok(()) } else { Err(format!("{whole}")) }
            })
            .await?;
        }
        try_join_all(fleet.switches.iter().map(|switch| switch.ready(LIMIT))).await?;
        Ok(fleet)
    }

    /// Stops the traffic, and returns what the oracle has counted.
    async fn verdict(&self) -> Report {
        join_all(self.switches.iter().map(|switch| switch.calm_down(SILENCE))).await;
        VirtualSwitch::verdict(&self.switches)
    }
}

/// Switches that connect at the same time.
const AT_ONCE: usize = 100;
const LIMIT: Duration = Duration::from_secs(60);
/// Time without an answer after which a packet-in is lost.
const SILENCE: Duration = Duration::from_secs(5);
