//! Telling a client where hosts are. They are no part of the log: the client hears of all at first, and of changes then.

use super::super::hosts::host_of;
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
pub(super) struct Places {
    directory: Receiver<Arc<Directory>>,
    told: Option<BTreeMap<Station, HostRecord>>,
    /// When the client may hear again.
    due: Instant,
}

/// Time between two answers: with many hosts, something changes all the time.
const EVERY: Duration = Duration::from_millis(500);

impl Places {
    pub(super) fn new(directory: Receiver<Arc<Directory>>) -> Self {
        Self { directory, told: None, due: Instant::now() }
    }

    /// Waits for something that the client does not know, and returns it.
    pub(super) async fn next(&mut self) -> proto::HostChange {
        loop {
            sleep_until(self.due).await;
            if self.directory.changed().await.is_err() {
                // The node stops.
                std::future::pending::<()>().await;
            }
            self.due = Instant::now() + EVERY;
            let directory = self.directory.borrow_and_update().clone();
            if let Some(news) = self.compare(&directory) {
                return news;
            }
        }
    }

    fn compare(&mut self, directory: &Directory) -> Option<proto::HostChange> {
        let is_present = self.told.is_none();
        let before = self.told.take().unwrap_or_default();
        let mut told = proto::HostChange { is_present, ..Default::default() };
        let mut now = BTreeMap::new();
        for host in directory.iter() {
            if before.get(&host.station).map(place) != Some(place(host)) {
                told.hosts.push(host_of(host));
            }
            now.insert(host.station, host.clone());
        }
        let gone = before.into_iter().filter(|(station, _)| !now.contains_key(station));
        // Only its place is told of a host that is gone.
        let departed =
            |host: &HostRecord| proto::Host { since_s: 0, heard_s: 0, moves: 0, ..host_of(host) };
        told.gone = gone.map(|(_, host)| departed(&host)).collect();
        self.told = Some(now);
        (is_present || !told.hosts.is_empty() || !told.gone.is_empty()).then_some(told)
    }
}

/// Returns where a host is, and the addresses that it uses.
fn place(host: &HostRecord) -> (Dpid, PortNo, &[IpAddr]) {
    (host.dpid, host.port, &host.addresses)
}

#[cfg(test)]
mod tests {
    use super::*;
    use network::Sighting;
    use openflow::MacAddr;

    #[test]
    fn a_client_hears_of_all_hosts_once_and_then_of_changes() {
        let mut directory = Directory::default();
        let see = |directory: &mut Directory, last: u8, port| {
            let station = Station { vlan: 0, address: MacAddr([2, 0, 0, 0, 0, last]) };
            let seen = Sighting { station, port: PortNo(port), address: None, is_router: false };
            directory.observe(Dpid(1), &seen, 1, Duration::ZERO);
            station
        };
        let mut client = Places::new(tokio::sync::watch::Sender::default().subscribe());
        assert!(client.compare(&directory).unwrap().is_present, "even if there are none");
        see(&mut directory, 1, 1);
        let second = see(&mut directory, 2, 2);
        assert_eq!(client.compare(&directory).unwrap().hosts.len(), 2);
        assert_eq!(client.compare(&directory), None);
        directory.depart(Dpid(1), second, 2);
        let news = client.compare(&directory).unwrap();
        assert_eq!((news.hosts.len(), news.gone.len()), (0, 1));
        assert_eq!(news.gone[0].mac, "02:00:00:00:00:02");
    }
}
