//! A session's access to the directory of hosts.
//!
//! A seat keeps a snapshot, so that a packet-in takes no lock. Each old snapshot keeps its own copy of all that has changed since, though.
//! While the directory changes, a seat therefore holds one only for the duration of a call.

use network::Directory;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Gives one seat its snapshots.
pub(crate) struct Snapshots {
    directory: watch::Receiver<Arc<Directory>>,
    /// The newest revision that the seat has had, and since when.
    newest: (u64, Duration),
    /// Whether the seat holds a snapshot that is likely to be outdated soon.
    is_fleeting: bool,
}

/// Time without a change after which a seat keeps its snapshot.
const STEADY_AFTER: Duration = Duration::from_secs(1);

impl Snapshots {
    pub(crate) fn new(directory: watch::Receiver<Arc<Directory>>) -> Self {
        Self { directory, newest: Default::default(), is_fleeting: false }
    }

    /// Returns a snapshot, unless the seat has the newest. That is the usual case, which costs one load.
    #[inline]
    pub(crate) fn next(&mut self, now: Duration) -> Option<Arc<Directory>> {
        self.directory.has_changed().unwrap_or(false).then(|| self.take(now))
    }

    /// Returns whether the seat must let go of its snapshot. One that `is_idle` would never replace it.
    pub(crate) fn recall(&mut self, is_idle: bool) -> bool {
        let recalls = std::mem::take(&mut self.is_fleeting) || is_idle;
        if recalls {
            self.directory.mark_changed();
        }
        recalls
    }

    fn take(&mut self, now: Duration) -> Arc<Directory> {
        let snapshot = self.directory.borrow_and_update().clone();
        if snapshot.revision() != self.newest.0 {
            self.newest = (snapshot.revision(), now);
        }
        self.is_fleeting = now < self.newest.1 + STEADY_AFTER;
        snapshot
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use network::{Sighting, Station};
    use openflow::{Dpid, MacAddr, PortNo};

    #[test]
    fn only_an_owner_keeps_a_snapshot_and_only_of_a_steady_directory() {
        let (mut directory, now) = (Directory::default(), Duration::from_secs(60));
        let (sender, receiver) = watch::channel(Arc::default());
        let mut snapshots = Snapshots::new(receiver);
        let station = Station { vlan: 0, address: MacAddr([2; 6]) };
        let seen = Sighting { station, port: PortNo(1), address: None, is_router: false };
        directory.observe(Dpid(1), &seen, 0, now);
        sender.send_replace(Arc::new(directory));
        let mut call = |now, is_idle| (snapshots.next(now).is_some(), snapshots.recall(is_idle));
        assert_eq!([call(now, false), call(now, false)], [(true, true); 2]);
        let later = now + STEADY_AFTER;
        assert_eq!([call(later, false), call(later, false)], [(true, false), (false, false)]);
        assert_eq!([call(later, true), call(later, false)], [(false, true), (true, false)]);
    }
}
