//! The pairs of known hosts that gain or lose access by a change.

use super::journeys::Target;
use super::{End, Fate, Site, between, example};
use crate::policy::cube::Cube;
use crate::policy::rules::search::{Search, Stop};
use std::collections::BTreeSet;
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
        let served = BTreeSet::from_iter(
            [self, after].into_iter().flat_map(|it| it.entries.addresses()).map(|(_, it)| it.ip),
        );
        let targets = Vec::from_iter(
            ends.iter().map(|it| (Some(it.0), it.1)).chain(served.into_iter().map(|it| (None, it))),
        );
        let all = ends.iter().flat_map(|from| targets.iter().map(move |to| (*from, *to)));
        for (from, to) in
            all.filter(|(from, to)| Some(from.0) != to.0 && from.1.is_ipv4() == to.1.is_ipv4())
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
        to: Target<'_>,
    ) -> ControlFlow<Stop> {
        let [ordinary, _] = search.by_control(between(from.1, to.1));
        let theirs = other.journeys(search, from, to, &between(from.1, to.1))?;
        let compare = |packets: Cube| {
            let theirs = Vec::from_iter(theirs.iter().filter(|it| it.packets.overlaps(&packets)));
            if theirs.is_empty() {
                return ControlFlow::Break(Stop::Found(packets));
            }
            theirs.iter().flat_map(|it| it.ways.iter().map(move |way| (it, way))).try_for_each(
                |(it, way)| {
                    other.follow(
                        search,
                        packets.clone().and(&it.packets),
                        way,
                        &mut |packets, fate| match fate {
                            Fate::Stopped(_) => {
                                ControlFlow::Break(Stop::Found(packets.and(&it.packets)))
                            }
                            Fate::Passed(_) => ControlFlow::Continue(()),
                        },
                    )
                },
            )
        };
        for journey in self.journeys(search, from, to, &between(from.1, to.1))? {
            for packets in ordinary.iter().filter_map(|it| it.intersect(&journey.packets)) {
                for way in &journey.ways {
                    self.follow(search, packets.clone(), way, &mut |part, fate| match fate {
                        Fate::Stopped(_) => ControlFlow::Continue(()),
                        Fate::Passed(_) => compare(part.and(&packets)),
                    })?;
                }
            }
        }
        ControlFlow::Continue(())
    }
}
