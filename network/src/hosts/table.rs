//! The MAC address table of one switch.
//!
//! The same address in two VLANs is two stations: routers that share an address (VRRP, RFC 5798 §7.3) use it in each of
//! their VLANs, and may be at different ports in them.

use crate::Station;
use foldhash::fast::FixedState;
use openflow::PortNo;
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

/// Learnt stations, at most [`MAX_HOSTS`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts {
    /// A fast hash, seeded for each session: provoked collisions slow down only one switch, and the table is bounded.
    by_station: HashMap<Station, Host, FixedState>,
    revision: u64,
    /// The time of the last frames, and how many came then.
    burst: (Duration, usize),
}

/// Where a station was last seen. It is small, so that many fit into the processor's cache.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Host {
    pub(crate) port: PortNo,
    /// When it was last seen, in whole seconds.
    seen_s: u32,
    /// When it was first seen there, in whole hundredths of a second.
    since_cs: u32,
}

impl Host {
    /// Returns a host that appeared behind `port` just now.
    pub(crate) fn new(port: PortNo, now: Duration) -> Self {
        Self { port, seen_s: whole_seconds(now), since_cs: whole_hundredths(now) }
    }

    /// Returns a host that was last `seen` at that time, and has been there at least since it `came`.
    pub(crate) fn inherited(port: PortNo, seen: Duration, came: Duration) -> Self {
        Self { since_cs: whole_hundredths(seen.min(came)), ..Self::new(port, seen) }
    }

    /// Returns how long it has been there.
    pub(crate) fn stay(&self, now: Duration) -> Duration {
        now.saturating_sub(Duration::from_millis(u64::from(self.since_cs) * 10))
    }

    /// Returns how long it has not been seen, to within a second.
    pub(crate) fn silence(&self, now: Duration) -> Duration {
        now.saturating_sub(Duration::from_secs(self.seen_s.into()))
    }
}

fn whole_seconds(time: Duration) -> u32 {
    time.as_secs().try_into().unwrap_or(u32::MAX)
}

fn whole_hundredths(time: Duration) -> u32 {
    (time.as_millis() / 10).try_into().unwrap_or(u32::MAX)
}

/// The most stations of one switch. Further ones are not learnt, and frames to them are flooded.
pub(crate) const MAX_HOSTS: usize = 10_000;
/// Ageing time of a silent station (IEEE 802.1Q §8.8.3).
pub(crate) const HOST_AGE: Duration = Duration::from_secs(300);

/// Frames at one time that promise more.
const LONG_BURST: usize = 8;
/// Stations that are read in order in the time of one frame's cache misses.
const STATIONS_A_MISS: usize = 100;

/// Interval between reports of a station to other nodes, in seconds.
pub(crate) const RENEW_EVERY_S: u32 = 64;

/// The result of learning a station.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Learnt {
    Known,
    /// Known, and seen for the first time in about a minute.
    Renewed,
    New,
    /// From this port.
    Moved(PortNo),
    Refused,
}

impl Hosts {
    /// Returns an empty table; `seed` must be secret from hosts.
    pub(crate) fn new(seed: u64) -> Self {
        Self { by_station: HashMap::with_hasher(FixedState::with_seed(seed)), ..Self::default() }
    }

    /// Returns a number that grows when a station comes, moves, goes, or is renewed.
    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    /// Records that `station` is behind `port`.
    #[inline(always)]
    pub(crate) fn learn(&mut self, station: Station, port: PortNo, now: Duration) -> Learnt {
        self.warm_up(now);
        if let Some(known) = self.by_station.get_mut(&station) {
            if known.port != port {
                let before = std::mem::replace(known, Host::new(port, now));
                self.revision += 1;
                return Learnt::Moved(before.port);
            }
            let before_s = std::mem::replace(&mut known.seen_s, whole_seconds(now));
            let is_long_ago = before_s / RENEW_EVERY_S != known.seen_s / RENEW_EVERY_S;
            self.revision += u64::from(is_long_ago);
            return if is_long_ago { Learnt::Renewed } else { Learnt::Known };
        }
        if self.by_station.len() >= MAX_HOSTS {
            return Learnt::Refused;
        }
        self.by_station.insert(station, Host::new(port, now));
        self.revision += 1;
        Learnt::New
    }

    /// Reads the whole table once in a long burst. Other switches have pushed it out of the processor's cache, and memory is much
    /// faster in order than in the order of the frames.
    #[inline(always)]
    fn warm_up(&mut self, now: Duration) {
        self.burst = (now, if self.burst.0 == now { self.burst.1 + 1 } else { 0 });
        if self.burst.1 == LONG_BURST + self.by_station.len() / STATIONS_A_MISS {
            std::hint::black_box(self.by_station.values().fold(0, |all, host| all ^ host.port.0));
        }
    }

    /// Adds a station that another node learnt, unless it is already known.
    pub(crate) fn inherit(&mut self, station: Station, host: Host) {
        if self.by_station.len() < MAX_HOSTS {
            self.by_station.entry(station).or_insert(host);
            self.revision += 1;
        }
    }

    /// Returns the port that leads to `station`.
    pub(crate) fn find(&self, station: Station) -> Option<PortNo> {
        self.get(station).map(|host| host.port)
    }

    /// Returns where `station` is, and since when.
    #[inline(always)]
    pub(crate) fn get(&self, station: Station) -> Option<&Host> {
        self.by_station.get(&station)
    }

    /// Forgets `station`; returns where it was.
    pub(crate) fn forget(&mut self, station: Station) -> Option<PortNo> {
        self.revision += 1;
        self.by_station.remove(&station).map(|host| host.port)
    }

    /// Forgets what is behind `port`, and returns it.
    pub(crate) fn forget_port(&mut self, port: PortNo) -> Vec<Station> {
        self.forget_if(|_, host| host.port == port)
    }

    /// Forgets the stations that `is_gone` selects, and returns them.
    pub(crate) fn forget_if(&mut self, is_gone: impl Fn(Station, &Host) -> bool) -> Vec<Station> {
        let gone = self.by_station.extract_if(|station, host| is_gone(*station, host));
        let gone: Vec<Station> = gone.map(|(station, _)| station).collect();
        self.revision += gone.len() as u64;
        gone
    }

    /// Returns the ports behind which a station appeared at `time` or later.
    pub(crate) fn ports_since(&self, time: Duration) -> BTreeSet<PortNo> {
        let time_cs = whole_hundredths(time);
        let late = self.by_station.values().filter(|host| host.since_cs >= time_cs);
        late.map(|host| host.port).collect()
    }

    /// Forgets stations that have not been seen for [`HOST_AGE`], and returns them.
    pub(crate) fn expire(&mut self, now: Duration) -> Vec<Station> {
        self.forget_if(|_, host| host.silence(now) > HOST_AGE)
    }

    /// Returns every station and where it is, in any order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Station, Host)> {
        self.by_station.iter().map(|(&station, &host)| (station, host))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MacAddr;

    const AT: fn(u64) -> Duration = Duration::from_secs;

    fn station(number: usize) -> Station {
        let [.., a, b, c] = number.to_be_bytes();
        Station { vlan: 0, address: MacAddr([2, 0, 0, a, b, c]) }
    }

    #[test]
    fn the_last_place_counts() {
        let mut hosts = Hosts::default();
        assert_eq!(hosts.learn(station(1), PortNo(1), AT(0)), Learnt::New);
        assert_eq!(hosts.learn(station(1), PortNo(1), AT(1)), Learnt::Known);
        assert_eq!(hosts.learn(station(1), PortNo(2), AT(2)), Learnt::Moved(PortNo(1)));
        assert_eq!(hosts.learn(station(1), PortNo(2), AT(99)), Learnt::Renewed);
        hosts.inherit(station(1), Host::new(PortNo(3), AT(3)));
        assert_eq!(hosts.find(station(1)), Some(PortNo(2)));
        assert!(hosts.forget_port(PortNo(1)).is_empty());
        assert_eq!(hosts.forget_port(PortNo(2)), [station(1)]);
        assert_eq!(hosts.find(station(1)), None);
    }

    #[test]
    fn ports_with_new_hosts_are_listed() {
        let mut hosts = Hosts::default();
        hosts.learn(station(1), PortNo(1), AT(0));
        hosts.learn(station(2), PortNo(2), AT(0));
        hosts.learn(station(1), PortNo(1), AT(9));
        hosts.learn(station(2), PortNo(3), AT(9));
        assert_eq!(hosts.ports_since(AT(5)), BTreeSet::from([PortNo(3)]));
    }

    #[test]
    fn only_silent_stations_expire() {
        let mut hosts = Hosts::default();
        hosts.learn(station(1), PortNo(1), AT(0));
        hosts.learn(station(2), PortNo(1), AT(1));
        assert_eq!(hosts.expire(HOST_AGE), []);
        assert_eq!(hosts.expire(HOST_AGE + AT(1)), [station(1)]);
        assert_eq!(hosts.find(station(2)), Some(PortNo(1)));
    }

    #[test]
    fn one_station_too_many_is_refused() {
        let mut hosts = Hosts::default();
        for number in 0..MAX_HOSTS {
            assert_eq!(hosts.learn(station(number), PortNo(1), AT(0)), Learnt::New);
        }
        assert_eq!(hosts.learn(station(MAX_HOSTS), PortNo(1), AT(0)), Learnt::Refused);
        hosts.inherit(station(MAX_HOSTS), Host::new(PortNo(1), AT(0)));
        assert_eq!(hosts.iter().count(), MAX_HOSTS);
        assert_eq!(
            hosts.learn(station(0), PortNo(2), AT(0)),
            Learnt::Moved(PortNo(1)),
            "known ones may move"
        );
    }
}
