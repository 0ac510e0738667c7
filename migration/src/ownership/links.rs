//! The links between switches, and the cables that are down.
//!
//! ```text
//!              both directions are lost
//!   up ───────────────────────────────────> down ──one direction is heard──> up
//!    │                                       ^ each port has gone down
//!    └──it fails while its ports are up──> closed ──both directions are heard──> up
//! ```

use super::apply::{Entry, Outcome};
use super::{Done, Level, Link, MAX_LINKS, Ownership, Refusal};
use network::Outage;
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Links that were found or lost since the last such change.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct LinkChange {
    /// Links that a discovery frame crossed.
    pub up: Vec<Link>,
    /// Links that are gone.
    pub down: Vec<Link>,
}

impl Ownership {
    /// Returns the cables that are down, until they return or are forgotten.
    pub fn outages(&self) -> &BTreeMap<Link, Outage> {
        &self.later.outages
    }

    /// Returns the links that lead to a closed port.
    pub fn closed_links(&self) -> impl Iterator<Item = Link> {
        self.outages().iter().flat_map(|(cable, outage)| outage.closed(*cable))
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
            match self.state.outages().get(&link.cable()).filter(|it| it.is_closed != [false; 2]) {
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
        self.end_outages(&found);
        found.into_iter().for_each(|link| self.changes.links |= self.state.links.insert(link));
        Ok(Done::Applied)
    }

    pub(super) fn paths(&mut self, change: &LinkChange) -> Outcome {
        check_room(&self.state.later.paths, change)?;
        for link in &change.down {
            self.changes.links |= self.state.later.paths.remove(link);
        }
        // Beacons cross a cable too, and one may come before its LLDP frame.
        let is_closed = |link: &Link| {
            self.state.outages().get(&link.cable()).is_some_and(|it| it.is_closed != [false; 2])
        };
        let found = Vec::from_iter(
            change.up.iter().copied().filter(|it| self.is_attended(*it) && !is_closed(it)),
        );
        self.end_outages(&found);
        found
            .into_iter()
            .for_each(|link| self.changes.links |= self.state.later.paths.insert(link));
        Ok(Done::Applied)
    }

    pub(super) fn fail_links(&mut self, links: &[Link]) -> Outcome {
        for link in links {
            if self.state.links.remove(link) | self.state.links.remove(&link.reversed()) {
                self.state.later.paths.retain(|path| path.cable() != link.cable());
                self.begin_outage(*link, true);
                self.changes.links = true;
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
        self.changes.links |= self.state.later.paths.extract_if(.., is_own).count() > 0;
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
        } else if self.state.links.remove(&link) {
            self.changes.links = true;
            if !self.state.links.contains(&link.reversed()) {
                self.begin_outage(link, false);
            }
        }
    }

    fn begin_outage(&mut self, link: Link, is_closed: bool) {
        if self.state.level() >= Level::FIFTH && self.state.outages().len() < MAX_LINKS {
            let outage =
                Outage { at_ms: self.at_ms, is_closed: [is_closed; 2], ..Outage::default() };
            self.state.later.outages.insert(link.cable(), outage);
        }
    }

    /// Ends the outages at the ports of these links. A port may have another neighbour than before.
    fn end_outages(&mut self, found: &[Link]) {
        let ports = BTreeSet::from_iter(found.iter().flat_map(|link| link.ends()));
        let ended = self
            .state
            .later
            .outages
            .extract_if(.., |cable, _| cable.ends().iter().any(|it| ports.contains(it)));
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
