//! Keeps the directory of hosts: takes in what sessions and other nodes tell, and passes on what is new.

use crate::clock::Clock;
use crate::cluster::peers::Peers;
use crate::registry::{HostNews, Registry};
use network::{Directory, HostRecord, Merged, Station};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

/// What one batch of news comes to.
#[derive(Default)]
struct Batch {
    /// What the other nodes are to hear.
    told: Vec<Arc<HostRecord>>,
    /// Hosts that are at another place than before.
    displaced: Vec<Station>,
}

/// News that are taken in at once: sessions get a new directory after each batch.
const MAX_BATCH: usize = 1_024;
/// Time between looks for hosts that nobody tells of any more.
const EXPIRE_EVERY: Duration = Duration::from_secs(60);
/// Least time between two calls to all sessions, however often hosts move.
const WAKE_EVERY: Duration = Duration::from_millis(100);

/// Keeps the directory until the node stops.
pub(crate) async fn keep(registry: Arc<Registry>, peers: Arc<Peers>, clock: Clock) {
    let Some(mut unread) = registry.hosts.unread() else { return };
    let mut directory = Directory::new(RandomState::new().hash_one(0));
    let (mut news, mut expiry) = (Vec::new(), tokio::time::interval(EXPIRE_EVERY));
    loop {
        tokio::select! {
            count = unread.recv_many(&mut news, MAX_BATCH) => if count == 0 { return },
            _ = expiry.tick() => directory.expire(clock.unix_ms() / 1_000),
        }
        let mut batch = Batch::default();
        for news in news.drain(..) {
            batch.take_in(&mut directory, news, clock);
        }
        registry.hosts.publish(&directory);
        if !batch.displaced.is_empty() {
            registry.unplugged.tell(&batch.displaced);
        }
        peers.tell_hosts(batch.told);
    }
}

/// Wakes resting sessions when hosts were unplugged, so that they forget them.
pub(crate) async fn wake_sessions(registry: Arc<Registry>) {
    loop {
        registry.unplugged.changed().await;
        registry.nudge_all();
        tokio::time::sleep(WAKE_EVERY).await;
    }
}

impl Batch {
    fn take_in(&mut self, directory: &mut Directory, news: HostNews, clock: Clock) {
        let (now, now_s) = (clock.elapsed(), clock.unix_ms() / 1_000);
        match news {
            HostNews::Seen(dpid, seen) => {
                let (merged, record) = directory.observe(dpid, &seen, now_s, now);
                self.note(merged, seen.station);
                self.told.extend(record);
            }
            HostNews::Left(dpid, stations) => {
                let left = stations.into_iter();
                self.told.extend(left.filter_map(|it| directory.depart(dpid, it, now_s)));
            }
            HostNews::Told(records) => {
                for record in records {
                    self.note(directory.merge(&record, now), record.station);
                }
            }
        }
    }

    fn note(&mut self, merged: Merged, station: Station) {
        if merged == Merged::Displaced {
            self.displaced.push(station);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use network::Sighting;
    use openflow::{Dpid, MacAddr, PortNo};

    #[test]
    fn what_is_new_is_passed_on_and_what_others_told_is_not() {
        let (mut ours, mut theirs) = (Directory::default(), Directory::default());
        let station = Station { vlan: 0, address: MacAddr([2; 6]) };
        let seen = Sighting { station, port: PortNo(1), address: None, is_router: false };
        let take_in = |directory: &mut Directory, news| {
            let mut batch = Batch::default();
            batch.take_in(directory, news, Clock::start());
            (batch.told, batch.displaced)
        };
        let (told, displaced) = take_in(&mut ours, HostNews::Seen(Dpid(1), seen));
        assert_eq!((told.len(), displaced), (1, vec![]));
        assert_eq!(take_in(&mut theirs, HostNews::Told(told)), (vec![], vec![]));
        let (told, displaced) = take_in(&mut theirs, HostNews::Seen(Dpid(2), seen));
        assert_eq!((told.len(), displaced), (1, vec![station]));
        assert_eq!(take_in(&mut ours, HostNews::Told(told)), (vec![], vec![station]));
        assert_eq!(take_in(&mut ours, HostNews::Left(Dpid(1), vec![station])).0, []);
        assert_eq!(take_in(&mut theirs, HostNews::Left(Dpid(2), vec![station])).0.len(), 1);
    }
}
