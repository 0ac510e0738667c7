//! Who stands at a door, and who must go when there is no room.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};
use tokio::sync::oneshot;

/// Guests who have not shown yet who they are, at most so many.
///
/// The sources share the room: whoever must go is the oldest guest of the source that has the most of them. So a storm from one
/// address pushes out its own connections, and in a storm from where honest guests come from, too, the newest have the longest
/// time left. Everything takes logarithmic time.
#[derive(Debug)]
pub(super) struct Doorstep {
    bound: usize,
    next: Ticket,
    guests: BTreeMap<Ticket, (Source, oneshot::Sender<()>)>,
    sources: BTreeMap<Source, BTreeSet<Ticket>>,
    /// The sources by how many guests they have; of equals, last the one that has been here longest.
    ranks: BTreeSet<(usize, Reverse<Ticket>, Source)>,
}

/// Number of a guest: later ones have greater numbers.
pub(super) type Ticket = u64;

/// Whom a connection is put down to: an address, or the network of 64 bits that one IPv6 host may choose its addresses from.
pub(super) type Source = IpAddr;

impl Doorstep {
    pub(super) fn new(bound: usize) -> Self {
        Self {
            bound: bound.max(1),
            next: 0,
            guests: BTreeMap::new(),
            sources: BTreeMap::new(),
            ranks: BTreeSet::new(),
        }
    }

    /// Takes a newcomer in, and returns what tells it to go; it is dropped if the guest leaves by itself.
    pub(super) fn enter(&mut self, address: IpAddr) -> (Ticket, oneshot::Receiver<()>) {
        if self.guests.len() >= self.bound {
            self.send_one_away();
        }
        let (ticket, source) = (self.next, source_of(address));
        let (call, called) = oneshot::channel();
        self.next += 1;
        self.guests.insert(ticket, (source, call));
        self.change(source, |tickets| {
            tickets.insert(ticket);
        });
        (ticket, called)
    }

    /// Lets a guest go, in or away, and returns whether it was still here.
    pub(super) fn leave(&mut self, ticket: Ticket) -> bool {
        let Some((source, _)) = self.guests.remove(&ticket) else { return false };
        self.change(source, |tickets| {
            tickets.remove(&ticket);
        });
        true
    }

    fn send_one_away(&mut self) {
        let Some(&(_, Reverse(oldest), source)) = self.ranks.last() else { return };
        let Some((_, call)) = self.guests.remove(&oldest) else { return };
        // Nobody listens if the guest is about to leave by itself.
        let _ = call.send(());
        self.change(source, |tickets| {
            tickets.remove(&oldest);
        });
    }

    /// Changes the tickets of a source, and ranks it anew.
    fn change(&mut self, source: Source, f: impl FnOnce(&mut BTreeSet<Ticket>)) {
        let tickets = self.sources.entry(source).or_default();
        let rank = |tickets: &BTreeSet<Ticket>| {
            tickets.first().map(|oldest| (tickets.len(), Reverse(*oldest), source))
        };
        if let Some(before) = rank(tickets) {
            self.ranks.remove(&before);
        }
        f(tickets);
        match rank(tickets) {
            Some(after) => drop(self.ranks.insert(after)),
            None => drop(self.sources.remove(&source)),
        }
    }
}

/// Returns whom connections from `address` are put down to.
pub(super) fn source_of(address: IpAddr) -> Source {
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => {
            Ipv6Addr::from_bits(address.to_bits() >> HOST_BITS << HOST_BITS).into()
        }
    }
}

/// Bits of an IPv6 address that are the host's own (RFC 4291 §2.5.1).
const HOST_BITS: u32 = 64;

#[cfg(test)]
mod tests {
    use super::*;

    fn v4(last: u8) -> IpAddr {
        [192, 0, 2, last].into()
    }

    /// Enters guests from these addresses, and returns those who were told to go, by the order of their coming.
    fn sent_away(bound: usize, from: &[IpAddr]) -> Vec<usize> {
        let mut doorstep = Doorstep::new(bound);
        let mut guests: Vec<_> = from.iter().map(|from| doorstep.enter(*from)).collect();
        let told = guests
            .iter_mut()
            .enumerate()
            .filter_map(|(n, (_, called))| called.try_recv().is_ok().then_some(n));
        told.collect()
    }

    #[test]
    fn of_one_source_the_oldest_goes() {
        assert_eq!(sent_away(2, &[v4(1); 2]), [0; 0]);
        assert_eq!(sent_away(2, &[v4(1); 5]), [0, 1, 2]);
    }

    #[test]
    fn a_storm_pushes_out_its_own() {
        let from: Vec<_> = [v4(1), v4(2)].into_iter().chain([v4(9); 100]).collect();
        assert_eq!(sent_away(10, &from), (2..94).collect::<Vec<_>>(), "1 and 2 stay");
        let late: Vec<_> = [v4(9); 10].into_iter().chain([v4(1), v4(2)]).collect();
        assert_eq!(sent_away(10, &late), [0, 1], "and they would be let in later, too");
    }

    #[test]
    fn among_sources_with_as_many_the_oldest_goes() {
        assert_eq!(sent_away(3, &[v4(1), v4(2), v4(3), v4(4), v4(5)]), [0, 1]);
    }

    #[test]
    fn who_leaves_makes_room() {
        let mut doorstep = Doorstep::new(1);
        let (first, mut called) = doorstep.enter(v4(1));
        assert!(doorstep.leave(first));
        assert!(!doorstep.leave(first), "only once");
        assert_eq!(called.try_recv(), Err(oneshot::error::TryRecvError::Closed));
        let (second, mut called) = doorstep.enter(v4(1));
        assert_eq!(called.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        assert!(doorstep.leave(second));
        assert!(doorstep.sources.is_empty() && doorstep.ranks.is_empty(), "nothing is left behind");
    }

    #[test]
    fn one_host_has_one_source_by_whichever_address() {
        let source = |address: &str| source_of(address.parse().unwrap());
        assert_eq!(source("2001:db8:1:2::1"), source("2001:db8:1:2:ffff::9"));
        assert_ne!(source("2001:db8:1:2::1"), source("2001:db8:1:3::1"));
        assert_eq!(source("::ffff:192.0.2.1"), v4(1));
    }
}
