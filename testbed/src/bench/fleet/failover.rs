//! `testbed bench failover`: how long the last switch of a killed node waits for an answer.

use super::{Common, SILENCE, start};
use crate::harness::{Failure, Report};
use serde::Serialize;

/// What is measured.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Switches of the cluster
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(3..))]
    pub switches: u64,
    /// Kills, of a follower and of the leader in turn
    #[arg(long, default_value_t = 6)]
    pub times: u64,
    /// The rest.
    #[command(flatten)]
    pub common: Common,
}

/// One kill.
#[derive(Clone, Debug, Serialize)]
pub struct Killed {
    /// Whether the node led the log.
    pub led: bool,
    /// Its switches.
    pub owned: usize,
    /// The time until each of them had an answer to a packet-in that it raised at the kill.
    pub took_us: u64,
    /// The oracle's verdict.
    pub report: Report,
}

/// Kills one of three nodes, each time in a new cluster.
pub async fn run(options: &Options) -> Result<Vec<Killed>, Failure> {
    let mut all = Vec::new();
    for led in [false, true].into_iter().cycle().take(options.times as usize) {
        let lab = start(options.common.baton.clone(), 3, options.switches, "").await?;
        lab.switches.iter().for_each(|switch| switch.redial_slowly());
        lab.set_rate(1);
        lab.answers(3).await?;
        let leader = lab.cluster.call(&["status"]).await?["leader"].as_u64().unwrap_or(1);
        let victim = if led { leader } else { leader % 3 + 1 };
        let owned = lab.switches.iter().filter(|switch| switch.master() == Some(victim));
        let owned: Vec<_> = owned.map(|switch| (switch, switch.now())).collect();
        lab.cluster.kill_at_once(victim)?;
        owned.iter().for_each(|(switch, _)| switch.raise());
        let mut took_us = 0;
        for (switch, killed_at) in &owned {
            took_us = took_us.max(switch.recovery_us(*killed_at).await?);
        }
        let (owned, report) = (owned.len(), lab.report(SILENCE).await);
        let who = if led { "the leader" } else { "a follower" };
        options.common.output.say(format!(
            "{owned} switches of {who} in {} ms; {} lost",
            took_us / 1_000,
            report.lost
        ));
        all.push(Killed { led, owned, took_us, report });
    }
    Ok(all)
}
