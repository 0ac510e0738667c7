//! The leader's alarms about links that have failed, and about a network that is split.

use crate::alarms::Alarms;
use crate::cluster::log::Log;
use crate::config::Named;
use consensus::StateChange;
use migration::ownership::{AlarmKind, Ownership, Subject};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::sleep;

/// How long a cause must last. Switches that connect together need this time to find their links again.
const PATIENCE: Duration = Duration::from_secs(1);

/// Keeps the alarms up to date, until the log ends.
pub(crate) async fn run(log: Log, alarms: Alarms) {
    let (mut feed, mut before) = (log.feed.clone(), BTreeMap::new());
    let concerns = |change: &StateChange| !matches!(change, StateChange::Applied(it) if !it.links);
    let is_ours =
        |_: &Subject, kind| matches!(kind, AlarmKind::LinkFailed | AlarmKind::NetworkSplit);
    loop {
        let leads = log.consensus.leader().borrow().is_me;
        let (mut now, is_whole) = log.consensus.read(|state| {
            let is_whole = state.outages().is_empty();
            (if leads && !is_whole { causes(state) } else { BTreeMap::new() }, is_whole)
        });
        let earlier = std::mem::replace(&mut before, now.clone());
        now.retain(|alarm, _| earlier.contains_key(alarm));
        alarms.replace(is_ours, now);
        if !is_whole {
            sleep(PATIENCE).await;
        } else if feed.next_that(concerns).await.is_none() {
            return;
        }
    }
}

fn causes(state: &Ownership) -> BTreeMap<(Subject, AlarmKind), String> {
    let is_connected =
        |dpid: &_| state.switches().get(dpid).is_some_and(|it| !it.connected.is_empty());
    let closed = state
        .outages()
        .iter()
        .filter_map(|(cable, outage)| outage.closed(*cable).find(|link| is_connected(&link.to)));
    let failed = closed.map(|link| {
        let text = format!(
            "its link with port {} of switch {} has failed in one direction or both, although the port is up; next: check that switch and \
             the way there; if the link is gone for good: baton link forget {} {}",
            link.from_port, Named(link.from), link.to, link.to_port
        );
        ((Subject::Port(link.to, link.to_port), AlarmKind::LinkFailed), text)
    });
    let (switches, up) = (
        state.switches().keys().copied().filter(is_connected),
        state.links().iter().chain(state.paths()),
    );
    let split = network::cut_off(switches, up.copied(), state.outages().keys().copied()).into_iter().map(|part| {
        let who = if part.len() == 1 { "it has".to_owned() } else { format!("it and {} more have", part.len() - 1) };
        let text = format!("the network is split: {who} no path to the other switches; next: repair or forget the links that are down: baton link list");
        ((Subject::Switch(part[0]), AlarmKind::NetworkSplit), text)
    });
    failed.chain(split).collect()
}
