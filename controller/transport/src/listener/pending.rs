//! Unauthenticated connections, and which one is closed at the limit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};
use tokio::sync::oneshot;

/// A bounded set of connections that have not identified themselves yet.
///
/// At the limit, the source with the most connections loses its oldest. A flood from one address thus evicts its own connections; if
/// legitimate clients share that address, the newest have the most time left. All operations take logarithmic time.
#[derive(Debug, Default)]
pub(super) struct PendingConnections {
    bound: usize,
    next: ConnectionId,
    connections: BTreeMap<ConnectionId, (Source, oneshot::Sender<()>)>,
    sources: BTreeMap<Source, BTreeSet<ConnectionId>>,
    /// Sources by number of connections; among equals, the one with the oldest connection is last.
    ranks: BTreeSet<(usize, Reverse<ConnectionId>, Source)>,
}

/// Increases with each connection.
pub(super) type ConnectionId = u64;

/// An IPv4 address, or the /64 from which one IPv6 host may choose its addresses.
pub(super) type Source = IpAddr;

impl PendingConnections {
    pub(super) fn new(bound: usize) -> Self {
        Self { bound: bound.max(1), ..Self::default() }
    }

    /// Adds a connection, and returns its eviction signal. [`Self::remove`] closes the channel without a signal.
    pub(super) fn insert(&mut self, address: IpAddr) -> (ConnectionId, oneshot::Receiver<()>) {
        if self.connections.len() >= self.bound {
            self.evict_one();
        }
        let (id, source) = (self.next, source_of(address));
        let (evict, evicted) = oneshot::channel();
        self.next += 1;
        self.connections.insert(id, (source, evict));
        self.change(source, |ids| {
            ids.insert(id);
        });
        (id, evicted)
    }

    /// Removes a connection, and returns whether it was still pending.
    pub(super) fn remove(&mut self, id: ConnectionId) -> bool {
        let Some((source, _)) = self.connections.remove(&id) else { return false };
        self.change(source, |ids| {
            ids.remove(&id);
        });
        true
    }

    fn evict_one(&mut self) {
        let Some(&(_, Reverse(oldest), source)) = self.ranks.last() else { return };
        let Some((_, evict)) = self.connections.remove(&oldest) else { return };
        // The receiver is gone if the connection is closing already.
        let _ = evict.send(());
        self.change(source, |ids| {
            ids.remove(&oldest);
        });
    }

    /// Changes the connections of a source, and updates its rank.
    fn change(&mut self, source: Source, f: impl FnOnce(&mut BTreeSet<ConnectionId>)) {
        let ids = self.sources.entry(source).or_default();
        let rank = |ids: &BTreeSet<ConnectionId>| {
            ids.first().map(|oldest| (ids.len(), Reverse(*oldest), source))
        };
        if let Some(before) = rank(ids) {
            self.ranks.remove(&before);
        }
        f(ids);
        match rank(ids) {
            Some(after) => drop(self.ranks.insert(after)),
            None => drop(self.sources.remove(&source)),
        }
    }
}

pub(super) fn source_of(address: IpAddr) -> Source {
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => {
            Ipv6Addr::from_bits(address.to_bits() >> HOST_BITS << HOST_BITS).into()
        }
    }
}

/// Length of an IPv6 interface identifier (RFC 4291 §2.5.1).
const HOST_BITS: u32 = 64;

#[cfg(test)]
mod tests {
    use super::*;

    fn v4(last: u8) -> IpAddr {
        [192, 0, 2, last].into()
    }

    /// Adds connections from these addresses, and returns the indices of the evicted ones.
    fn evictions(bound: usize, from: &[IpAddr]) -> Vec<usize> {
        let mut pending = PendingConnections::new(bound);
        let mut connections: Vec<_> = from.iter().map(|from| pending.insert(*from)).collect();
        let indices = connections
            .iter_mut()
            .enumerate()
            .filter_map(|(n, (_, evicted))| evicted.try_recv().is_ok().then_some(n));
        indices.collect()
    }

    #[test]
    fn the_oldest_of_a_source_is_evicted() {
        assert_eq!(evictions(2, &[v4(1); 2]), [0; 0]);
        assert_eq!(evictions(2, &[v4(1); 5]), [0, 1, 2]);
    }

    #[test]
    fn a_flood_evicts_its_own_connections() {
        let from: Vec<_> = [v4(1), v4(2)].into_iter().chain([v4(9); 100]).collect();
        assert_eq!(evictions(10, &from), (2..94).collect::<Vec<_>>(), "1 and 2 stay");
        let late: Vec<_> = [v4(9); 10].into_iter().chain([v4(1), v4(2)]).collect();
        assert_eq!(evictions(10, &late), [0, 1], "and they would be let in later, too");
    }

    #[test]
    fn among_equal_sources_the_oldest_is_evicted() {
        assert_eq!(evictions(3, &[v4(1), v4(2), v4(3), v4(4), v4(5)]), [0, 1]);
    }

    #[test]
    fn removal_frees_a_slot() {
        let mut pending = PendingConnections::new(1);
        let (first, mut evicted) = pending.insert(v4(1));
        assert!(pending.remove(first));
        assert!(!pending.remove(first), "only once");
        assert_eq!(evicted.try_recv(), Err(oneshot::error::TryRecvError::Closed));
        let (second, mut evicted) = pending.insert(v4(1));
        assert_eq!(evicted.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        assert!(pending.remove(second));
        assert!(pending.sources.is_empty() && pending.ranks.is_empty(), "nothing is left behind");
    }

    #[test]
    fn one_host_has_one_source_by_whichever_address() {
        let source = |address: &str| source_of(address.parse().unwrap());
        assert_eq!(source("2001:db8:1:2::1"), source("2001:db8:1:2:ffff::9"));
        assert_ne!(source("2001:db8:1:2::1"), source("2001:db8:1:3::1"));
        assert_eq!(source("::ffff:192.0.2.1"), v4(1));
    }
}
