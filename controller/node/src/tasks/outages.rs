//! The leader's alarms about links that have failed, and about a network that is split.

use baton_config::Named;
use baton_log::Log;
use baton_log::alarms::Alarms;
use state::{AlarmKind, Ownership, Subject};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::sleep;

const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// Rounds in which a cause must be seen. Switches that connect together need one to find their links again, and beacons come every 3 s.
const ROUNDS: u32 = 2;
const ROUNDS_OF_SEGMENT: u32 = 6;

/// Keeps the alarms up to date, until the log ends.
pub(crate) async fn run(log: Log, alarms: Alarms) {
    let (mut feed, mut rounds) = (log.feed.only(|it| it.links), BTreeMap::new());
    let is_ours =
        |_: &Subject, kind| matches!(kind, AlarmKind::LinkFailed | AlarmKind::NetworkSplit);
    loop {
        let leads = log.consensus.leader().borrow().is_me;
        let (now, is_whole) = log.consensus.read(|state| {
            let is_whole = state.outages().is_empty() && state.one_way_paths().is_empty();
            (if leads && !is_whole { causes(state) } else { BTreeMap::new() }, is_whole)
        });
        rounds =
            now.keys().map(|alarm| (alarm.clone(), rounds.get(alarm).unwrap_or(&0) + 1)).collect();
        let lasting = now.into_iter().filter(|(alarm, (_, needed))| rounds[alarm] >= *needed);
        alarms.replace(is_ours, lasting.map(|(alarm, (text, _))| (alarm, text)));
        if !is_whole {
            sleep(ROUND_INTERVAL).await;
        } else if feed.next().await.is_none() {
            return;
        }
    }
}

/// Returns the text of each alarm, and the rounds that it needs.
fn causes(state: &Ownership) -> BTreeMap<(Subject, AlarmKind), (String, u32)> {
    let is_connected =
        |dpid: &_| state.switches().get(dpid).is_some_and(|it| !it.connected.is_empty());
    let closed = state
        .outages()
        .iter()
        .filter_map(|(cable, outage)| outage.closed(*cable).find(|link| is_connected(&link.to)));
    let failed = closed.map(|link| {
        let other_cause = if is_connected(&link.from) { "a declared flow drops its frames" } else { "that switch has become a plain bridge" };
        let text = format!(
            "its link with port {} of switch {} has failed in one direction or both, although the port is up, or {other_cause}; next: check that switch and \
             the way there; if the link is gone for good: baton link forget {} {}",
            link.from_port, Named(link.from), link.to, link.to_port
        );
        ((Subject::Port(link.to, link.to_port), AlarmKind::LinkFailed), (text, ROUNDS))
    });
    let (switches, up) = (
        state.switches().keys().copied().filter(is_connected),
        state.links().iter().chain(state.paths()),
    );
    let split = network::cut_off(switches, up.copied(), state.outages().keys().copied()).into_iter().map(|part| {
        let who = if part.len() == 1 { "it has".to_owned() } else { format!("it and {} more have", part.len() - 1) };
        let text = format!("the network is split: {who} no path to the other switches; next: repair or forget the links that are down: baton link list");
        ((Subject::Switch(part[0]), AlarmKind::NetworkSplit), (text, ROUNDS))
    });
    let one_way = state.one_way_paths().into_iter().filter(|path| is_connected(&path.to));
    let one_way = one_way.map(|path| {
        let text = format!(
            "its frames reach port {} of switch {} through other bridges, and none come back; next: check those bridges and their cables",
            path.to_port, Named(path.to)
        );
        ((Subject::Port(path.from, path.from_port), AlarmKind::LinkFailed), (text, ROUNDS_OF_SEGMENT))
    });
    failed.chain(one_way).chain(split).collect()
}
