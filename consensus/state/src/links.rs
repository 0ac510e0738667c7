//! The links between switches, and those that are down.
//!
//! ```text
//!              both directions are lost
//!   up ───────────────────────────────────> down ──one direction is heard──> up
//!    │                                       ^ each port has gone down
//!    └──it fails while its ports are up──> closed ──both directions are heard──> up
//! ```
//!
//! A suspected link is closed only if there is a detour. Otherwise it loses one direction, and the other keeps it in use.
//!
//! A path through a segment returns as soon as one direction is heard, because its ports go on flooding for the hosts there.

use super::apply::{Entry, Outcome};
use super::{Done, Level, Link, MAX_LINKS, Ownership, Refusal};
use network::Outage;
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

type End = (Dpid, PortNo);

/// Links that were found or lost since the last such change.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct LinkChange {
    /// Links that a discovery frame crossed.
    pub up: Vec<Link>,
    /// Links that are gone.
    pub down: Vec<Link>,
}

impl Ownership {
    /// Returns the links that are down, until they return or are forgotten.
    pub fn outages(&self) -> &BTreeMap<Link, Outage> {
        &self.later.outages
    }

    /// Returns the directions of cables that lead to a closed port.
    pub fn closed_links(&self) -> impl Iterator<Item = Link> {
        self.closed(false)
    }

    /// Returns the same of paths through segments.
    pub fn closed_paths(&self) -> impl Iterator<Item = Link> {
        self.closed(true)
    }

    fn closed(&self, is_bridged: bool) -> impl Iterator<Item = Link> {
        let of_kind = self.outages().iter().filter(move |(_, it)| it.is_bridged == is_bridged);
        of_kind.flat_map(|(link, outage)| outage.closed(*link))
    }

    /// Returns the outage of a cable that has a closed port.
    fn closed_cable(&self, link: Link) -> Option<&Outage> {
        self.outages().get(&link.cable()).filter(|it| !it.is_bridged && it.is_closed != [false; 2])
    }

    /// Returns a port, and the ports that paths join to it.
    fn around(&self, end: End) -> BTreeSet<End> {
        self.paths()
            .iter()
            .map(|path| path.ends())
            .filter(|ends| ends.contains(&end))
            .flatten()
            .chain([end])
            .collect()
    }

    /// Returns whether both ends of a path are in one segment. Every port has a path from the lowest other one.
    fn is_in_segment(&self, path: Link) -> bool {
        let [near, far] = path.ends().map(|end| self.around(end));
        !near.is_disjoint(&far)
    }

    /// Returns the paths through a segment that begin at a port which hears no other port.
    pub fn one_way_paths(&self) -> BTreeSet<Link> {
        if self.paths().is_empty() || self.level() < Level::FIFTH {
            return BTreeSet::new();
        }
        let hearing =
            BTreeSet::from_iter(self.paths().iter().chain(&self.links).map(|link| link.ends()[1]));
        self.paths().iter().copied().filter(|path| !hearing.contains(&path.ends()[0])).collect()
    }

    /// Returns whether the state has it already that this direction of a cable is up, or is gone.
    pub fn knows_link(&self, link: Link, is_up: bool) -> bool {
        match self.outages().get(&link.cable()) {
            Some(outage) if is_up => outage.has_heard[end_of(link)] && !self.returns(link, outage),
            Some(outage) => !outage.is_closed[end_of(link)],
            None => self.links.contains(&link) == is_up,
        }
    }

    /// Returns whether a suspicion of this link would change nothing.
    pub fn knows_suspicion(&self, link: Link) -> bool {
        self.outages().contains_key(&link.cable()) || !self.is_whole(link) && !self.has_detour(link)
    }

    fn is_whole(&self, link: Link) -> bool {
        self.links.contains(&link) && self.links.contains(&link.reversed())
    }

    fn has_detour(&self, link: Link) -> bool {
        network::has_detour(link, &self.links, self.paths())
    }

    /// Returns whether an outage ends when `link` is heard. From a switch without a controller, only an echo is, which proves both directions.
    fn returns(&self, link: Link, outage: &Outage) -> bool {
        outage.is_closed == [false; 2]
            || outage.has_heard[end_of(link.reversed())]
            || !self.has_session(link.from)
    }

    fn has_session(&self, dpid: Dpid) -> bool {
        self.switches.get(&dpid).is_some_and(|switch| !switch.connected.is_empty())
    }
}

impl Entry<'_> {
    pub(super) fn links(&mut self, change: &LinkChange) -> Outcome {
        check_room(&self.state.links, change)?;
        change.down.iter().for_each(|link| self.lose(*link));
        let mut found = Vec::new();
        for &link in &change.up {
            match self.state.closed_cable(link) {
                Some(outage) if self.state.returns(link, outage) => {
                    found.extend([link, link.reversed()])
                }
                Some(_) => {
                    let outage = self.state.later.outages.entry(link.cable());
                    outage.and_modify(|it| it.has_heard[end_of(link)] = true);
                }
                None => found.extend(self.is_attended(link).then_some(link)),
            }
        }
        self.end_outages(&found, |_| true);
        found.into_iter().for_each(|link| self.changes.links |= self.state.links.insert(link));
        Ok(Done::Applied)
    }

    pub(super) fn paths(&mut self, change: &LinkChange) -> Outcome {
        check_room(&self.state.later.paths, change)?;
        change.down.iter().for_each(|path| self.lose_path(*path));
        let mut found = Vec::new();
        // Beacons cross a cable too, and one may come before its LLDP frame.
        for &path in change.up.iter().filter(|it| self.state.closed_cable(**it).is_none()) {
            if self.is_attended(path) {
                found.push(path);
            } else if self.state.closed_paths().any(|it| it == path) {
                found.extend([path, path.reversed()]);
            }
        }
        self.end_outages(&found, |outage| !outage.is_bridged);
        found
            .into_iter()
            .for_each(|link| self.changes.links |= self.state.later.paths.insert(link));
        let mut outages = std::mem::take(&mut self.state.later.outages);
        outages.retain(|path, outage| !outage.is_bridged || !self.state.is_in_segment(*path));
        self.state.later.outages = outages;
        Ok(Done::Applied)
    }

    pub(super) fn fail_links(&mut self, links: &[Link]) -> Outcome {
        for link in links {
            let remove = |all: &mut BTreeSet<Link>| all.remove(link) | all.remove(&link.reversed());
            let is_cable = remove(&mut self.state.links);
            if remove(&mut self.state.later.paths) || is_cable {
                self.begin_outage(
                    *link,
                    Outage { is_closed: [true; 2], is_bridged: !is_cable, ..Outage::default() },
                );
                self.changes.links = true;
            }
        }
        Ok(Done::Applied)
    }

    pub(super) fn suspect_links(&mut self, links: &[Link]) -> Outcome {
        for &link in links {
            if self.state.has_detour(link) {
                self.fail_links(&[link])?;
            } else if self.state.is_whole(link) {
                self.lose(link);
            }
        }
        Ok(Done::Applied)
    }

    pub(super) fn forget_outage(&mut self, cable: Link) -> Outcome {
        self.changes.links |= self.state.later.outages.remove(&cable).is_some();
        Ok(Done::Applied)
    }

    /// Takes all links of a switch out of use.
    pub(super) fn lose_links(&mut self, dpid: Dpid) {
        let is_own = |link: &Link| link.from == dpid || link.to == dpid;
        Vec::from_iter(self.state.links.iter().copied().filter(is_own))
            .into_iter()
            .for_each(|link| self.lose(link));
        Vec::from_iter(self.state.paths().iter().copied().filter(is_own))
            .into_iter()
            .for_each(|path| self.lose_path(path));
    }

    pub(super) fn forget_links(&mut self, dpid: Dpid) {
        self.lose_links(dpid);
        let own = self
            .state
            .later
            .outages
            .extract_if(.., |cable, _| cable.from == dpid || cable.to == dpid);
        self.changes.links |= own.count() > 0;
    }

    fn lose(&mut self, link: Link) {
        if let Some(outage) = self.state.later.outages.get_mut(&link.cable()) {
            self.changes.links |= std::mem::take(&mut outage.is_closed[end_of(link)]);
            if outage.is_bridged {
                // The port that is down is probed before it opens.
                self.changes.links |= std::mem::take(&mut outage.is_closed).contains(&true);
            }
        } else if self.state.links.remove(&link) {
            self.changes.links = true;
            if !self.state.links.contains(&link.reversed()) {
                self.begin_outage(link, Outage::default());
            }
        }
    }

    fn lose_path(&mut self, path: Link) {
        if self.state.later.paths.remove(&path) {
            self.changes.links = true;
            let is_cable = [path, path.reversed()].iter().any(|it| self.state.links.contains(it));
            if !is_cable && !self.state.is_in_segment(path) {
                self.begin_outage(path, Outage { is_bridged: true, ..Outage::default() });
            }
        }
    }

    fn begin_outage(&mut self, link: Link, outage: Outage) {
        if self.state.level() >= Level::FIFTH && self.state.outages().len() < MAX_LINKS {
            self.state
                .later
                .outages
                .entry(link.cable())
                .or_insert(Outage { at_ms: self.at_ms, ..outage });
        }
    }

    /// Ends the chosen outages at the ports of these links. A port may have another neighbour than before.
    fn end_outages(&mut self, found: &[Link], is_chosen: fn(&Outage) -> bool) {
        let ports = BTreeSet::from_iter(found.iter().flat_map(|link| link.ends()));
        let ended = self.state.later.outages.extract_if(.., |cable, outage| {
            is_chosen(outage) && cable.ends().iter().any(|it| ports.contains(it))
        });
        self.changes.links |= ended.count() > 0;
    }

    /// Both ends of a new link must have a session with some node.
    fn is_attended(&self, link: Link) -> bool {
        self.state.has_session(link.from) && self.state.has_session(link.to)
    }
}

/// Returns the place of the link's `to` in the pairs of an [`Outage`].
fn end_of(link: Link) -> usize {
    usize::from(link == link.cable())
}

fn check_room(links: &BTreeSet<Link>, change: &LinkChange) -> Result<(), Refusal> {
    let new = change.up.iter().filter(|link| !links.contains(link)).count();
    if links.len() + new > MAX_LINKS { Err(Refusal::Full) } else { Ok(()) }
}
