//! The pairs of known hosts that gain or lose access by a change.

use super::expectations::PAIR_COST;
use super::{End, Fate, Site, between, example};
use crate::policy::rules::search::{Search, Stop};
use std::net::IpAddr;
use std::ops::ControlFlow;

/// What a change does to the known hosts.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AccessChanges {
    /// The changes, by sender and receiver.
    pub pairs: Vec<AccessChange>,
    /// Whether there are more pairs than could be compared or listed.
    pub is_cut: bool,
}

/// Packets from one host to another that begin or cease to arrive.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AccessChange {
    /// The sender.
    pub from: IpAddr,
    /// The receiver.
    pub to: IpAddr,
    /// Whether they begin to arrive.
    pub is_gain: bool,
    /// One of them, as `baton why` takes it.
    pub packet: String,
}

/// A few seconds.
const MAX_COMPARISONS: u64 = 200_000_000;
const MAX_PAIRS: usize = 10_000;

impl Site<'_> {
    /// Returns what changes if this site becomes `after`, which has the same hosts.
    pub fn changes_to(&self, after: &Site<'_>) -> AccessChanges {
        let (search, ends, mut pairs) = (Search::new(MAX_COMPARISONS), self.ends(), Vec::new());
        let all = ends.iter().flat_map(|from| ends.iter().map(move |to| (*from, *to)));
        for (from, to) in
            all.filter(|(from, to)| from.0 != to.0 && from.1.is_ipv4() == to.1.is_ipv4())
        {
            for (passes, stops, is_gain) in [(after, self, true), (self, after, false)] {
                match passes.find_stopped_by(stops, &search, from, to) {
                    ControlFlow::Continue(()) => {}
                    ControlFlow::Break(Stop::Found(packets)) if pairs.len() < MAX_PAIRS => {
                        pairs.push(AccessChange {
                            from: from.1,
                            to: to.1,
                            is_gain,
                            packet: example(&packets),
                        });
                    }
                    ControlFlow::Break(_) => return AccessChanges { pairs, is_cut: true },
                }
            }
        }
        AccessChanges { pairs, is_cut: false }
    }

    /// Searches for packets that arrive here, and not at `other`.
    fn find_stopped_by(
        &self,
        other: &Site<'_>,
        search: &Search,
        from: End<'_>,
        to: End<'_>,
    ) -> ControlFlow<Stop> {
        search.spend(PAIR_COST)?;
        let (ours, theirs) = (self.ways(from, to), other.ways(from, to));
        let [ordinary, _] = search.by_control(between(from.1, to.1));
        for (ours, theirs) in
            ours.iter().flat_map(|ours| theirs.iter().map(move |theirs| (ours, theirs)))
        {
            for packets in &ordinary {
                self.follow(search, packets.clone(), ours, &mut |packets, fate| match fate {
                    Fate::Stopped(_) => ControlFlow::Continue(()),
                    Fate::Passed(_) => {
                        other.follow(search, packets, theirs, &mut |packets, fate| match fate {
                            Fate::Stopped(_) => ControlFlow::Break(Stop::Found(packets)),
                            Fate::Passed(_) => ControlFlow::Continue(()),
                        })
                    }
                })?;
            }
        }
        ControlFlow::Continue(())
    }
}
