//! Streams host locations, which are not in the log. A client receives all hosts first, then changes.

use crate::operations::hosts::host_of;
use baton_proto::admin as proto;
use network::{Directory, HostRecord, Station};
use openflow::{Dpid, PortNo};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::Receiver;
use tokio::time::{Instant, sleep_until};

/// What one client knows of hosts.
pub(super) struct HostWatcher {
    directory: Receiver<Arc<Directory>>,
    sent: Option<BTreeMap<Station, HostRecord>>,
    /// The earliest time of the next update.
    due: Instant,
}

/// Minimum time between updates: with many hosts, something changes all the time.
const INTERVAL: Duration = Duration::from_millis(500);

impl HostWatcher {
    pub(super) fn new(directory: Receiver<Arc<Directory>>) -> Self {
        Self { directory, sent: None, due: Instant::now() }
    }

    /// Waits for the next change.
    pub(super) async fn next(&mut self) -> proto::HostChange {
        loop {
            sleep_until(self.due).await;
            if self.directory.changed().await.is_err() {
                // The node stops.
                std::future::pending::<()>().await;
            }
            self.due = Instant::now() + INTERVAL;
            let directory = self.directory.borrow_and_update().clone();
            if let Some(change) = self.compare(&directory) {
                return change;
            }
        }
    }

    fn compare(&mut self, directory: &Directory) -> Option<proto::HostChange> {
        let is_present = self.sent.is_none();
        let before = self.sent.take().unwrap_or_default();
        let mut change = proto::HostChange { is_present, ..Default::default() };
        let mut now = BTreeMap::new();
        for host in directory.iter() {
            if before.get(&host.station).map(location) != Some(location(host)) {
                change.hosts.push(host_of(directory, host));
            }
            now.insert(host.station, host.clone());
        }
        let gone = before.into_iter().filter(|(station, _)| !now.contains_key(station));
        // A departed host is reported with its location only.
        let departed = |host: &HostRecord| proto::Host {
            since_s: 0,
            heard_s: 0,
            moves: 0,
            ..host_of(directory, host)
        };
        change.gone = gone.map(|(_, host)| departed(&host)).collect();
        self.sent = Some(now);
        (is_present || !change.hosts.is_empty() || !change.gone.is_empty()).then_some(change)
    }
}

/// Returns where a host is, and the addresses that it uses.
fn location(host: &HostRecord) -> (Dpid, PortNo, &[IpAddr]) {
    (host.dpid, host.port, &host.addresses)
}

#[cfg(test)]
mod tests {
    use super::*;
    use network::Sighting;
    use openflow::MacAddr;

    #[test]
    fn a_client_receives_all_hosts_and_then_changes() {
        let mut directory = Directory::default();
        let see = |directory: &mut Directory, last: u8, port| {
            let station = Station { vlan: 0, address: MacAddr([2, 0, 0, 0, 0, last]) };
            let seen = Sighting { station, port: PortNo(port), address: None, is_router: false };
            directory.observe(Dpid(1), &seen, 1, Duration::ZERO);
            station
        };
        let mut client = HostWatcher::new(tokio::sync::watch::Sender::default().subscribe());
        assert!(client.compare(&directory).unwrap().is_present, "even if there are none");
        see(&mut directory, 1, 1);
        let second = see(&mut directory, 2, 2);
        assert_eq!(client.compare(&directory).unwrap().hosts.len(), 2);
        assert_eq!(client.compare(&directory), None);
        directory.depart(Dpid(1), second, 2);
        let change = client.compare(&directory).unwrap();
        assert_eq!((change.hosts.len(), change.gone.len()), (0, 1));
        assert_eq!(change.gone[0].mac, "02:00:00:00:00:02");
    }
}
