//! The switches that forward by themselves, and the links by which they flood nothing.

use super::apply::{Entry, Outcome};
use super::{Done, Level, Ownership, Refusal};
use openflow::{Dpid, PortNo};
use std::collections::{BTreeMap, BTreeSet};

impl Ownership {
    /// Returns the switches that forward by themselves, as their last owners have said.
    pub fn switching(&self) -> &BTreeSet<Dpid> {
        &self.later.switching
    }

    /// Returns those of them that no node has a session with. Their links stay until a neighbour finds them dead.
    pub fn unattended(&self) -> BTreeSet<Dpid> {
        let is_alone =
            |dpid: &&Dpid| self.switches.get(dpid).is_some_and(|it| it.connected.is_empty());
        self.later.switching.iter().filter(is_alone).copied().collect()
    }

    /// Returns the confirmed spares of each switch that forwards by itself. Nodes of earlier releases confirm none.
    pub fn spares(&self) -> BTreeMap<Dpid, BTreeSet<PortNo>> {
        let all = self.later.switching.iter().filter(|_| self.level() >= Level::FOURTH);
        all.map(|dpid| (*dpid, self.later.spares.get(dpid).cloned().unwrap_or_default())).collect()
    }
}

impl Entry<'_> {
    pub(super) fn note_switching(&mut self, dpid: Dpid, is_switching: bool) -> Outcome {
        let switch = self.state.switches.get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
        if switch.connected.is_empty() {
            return Err(Refusal::NoOwner(dpid));
        }
        let all = &mut self.state.later.switching;
        if if is_switching { all.insert(dpid) } else { all.remove(&dpid) } {
            self.changes.switches.insert(dpid);
            self.state.later.spares.remove(&dpid);
            self.changes.links = true;
        }
        Ok(Done::Applied)
    }

    pub(super) fn note_spares(&mut self, dpid: Dpid, ports: BTreeSet<PortNo>) -> Outcome {
        if self.state.later.switching.contains(&dpid) {
            self.state.later.spares.insert(dpid, ports);
            self.changes.links = true;
        }
        Ok(Done::Applied)
    }
}
