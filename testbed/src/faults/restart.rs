//! A rolling restart: each node in turn is asked to stop, and started again, while switches raise packet-ins.

use crate::harness::{Cluster, Failure, LONG, Report, VirtualSwitch};
use futures_util::future::{join_all, try_join_all};
use serde::Serialize;
use std::time::Instant;

/// The result of a rolling restart.
#[derive(Clone, Debug, Serialize)]
pub struct Restarted {
    /// The oracle's verdict.
    #[serde(flatten)]
    pub report: Report,
    /// Hand-overs that were done on the way.
    pub migrations: u64,
    /// How long each node took to end after it was asked to, in milliseconds.
    pub stop_ms: Vec<u64>,
}

/// Restarts each node of `cluster` in turn, while `switches` raise `rate` packet-ins a second together.
pub(crate) async fn rolling(
    cluster: &mut Cluster,
    switches: &[VirtualSwitch],
    rate: u64,
) -> Result<Restarted, Failure> {
    let each = (rate / switches.len().max(1) as u64).max(1);
    switches.iter().for_each(|switch| switch.set_rate(each));
    let answers = |more| try_join_all(switches.iter().map(move |switch| switch.answers(more)));
    answers(each).await?;
    let mut stop_ms = vec![];
    for node in cluster.ids() {
        let asked = Instant::now();
        cluster.stop(node).await?;
        stop_ms.push(u64::try_from(asked.elapsed().as_millis()).unwrap_or(u64::MAX));
        answers(each / 2).await?;
        cluster.run(node)?;
        cluster.healthy().await?;
        try_join_all(switches.iter().map(|switch| cluster.connected(switch.dpid()))).await?;
        answers(each / 2).await?;
    }
    join_all(switches.iter().map(|switch| switch.quiesce(LONG))).await;
    let list = cluster.call(&["migration", "list"]).await?;
    let all = list["migrations"].as_array().cloned().unwrap_or_default();
    let done = all.iter().filter(|one| one["state"] == "done").count() as u64;
    Ok(Restarted { report: VirtualSwitch::verdict(switches), migrations: done, stop_ms })
}
