//! Turns the balancer on when a node starts (`cluster.balance`), so that a node from an autoscaler gets switches.

use balance::{Balancer, Settings};
use baton_log::Log;
use state::Op;
use std::time::Duration;

/// Returns once the balancer is on. It keeps the settings of one that is on already.
pub(crate) async fn turn_on(log: Log) {
    loop {
        if log.lease.is_valid() && log.consensus.read_linearizable().await.is_ok() {
            let settings = Some(Settings { idle_load: Balancer::IDLE_LOAD, ..Settings::default() });
            let op = Op::Balance { settings, reason: "cluster.balance is set".to_owned() };
            if log.consensus.read(|state| state.balancer().is_some())
                || log.propose(op).await.is_ok_and(|reply| reply.result.is_ok())
            {
                return;
            }
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
