//! The links by which a switch in switched mode floods nothing.
//!
//! Owners follow a change of the tree each at its own pace, and two trees together have a loop. So a link that joins the tree waits:
//!
//! 1. Each owner closes the links that have left the tree, and tells the log once its switch has confirmed that.
//! 2. When the log shows all of them closed, the owners of the joining link take it off their lists.
//! 3. The link opens when the log shows that too.

use super::view::View;
use crate::time::Time;
use crate::{AppEvent, Context, Out};
use openflow::PortNo;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The spares of one switch.
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(super) struct Spares {
    /// Links of the tree that do not flood yet, each with its earliest time.
    joining: BTreeMap<PortNo, Time>,
    /// The links that were in the tree at the last look.
    tree: BTreeSet<PortNo>,
    /// The list for the log, once the switch has the last plan.
    planned: BTreeSet<PortNo>,
    /// A list that the log does not show yet, and when it is told again.
    told: Option<(BTreeSet<PortNo>, Time)>,
}

/// Time for frames in flight, and for a datapath to drop the flows that it has cached.
const JOIN_AFTER: Duration = Duration::from_millis(150);
const TELL_AGAIN_AFTER: Duration = Duration::from_millis(500);

impl Spares {
    pub(super) fn is_calm(&self) -> bool {
        self.joining.is_empty() && self.told.is_none()
    }

    pub(super) fn is_joining(&self, port: PortNo) -> bool {
        self.joining.contains_key(&port)
    }

    /// Takes the tree as it is. The log lists the links that an earlier owner has kept closed.
    pub(super) fn start_over(&mut self, view: &View) {
        *self = Self { tree: &view.links - &view.silent, ..Self::default() };
    }

    /// Delays the links that have joined the tree.
    pub(super) fn follow_tree(&mut self, cx: &Context<'_>, view: &View, now: Time) {
        let before = std::mem::replace(&mut self.tree, &view.links - &view.silent);
        if cx.setup.is_switched() && (cx.topology.has_spares() || cx.topology.has_open_spares()) {
            self.joining
                .extend(self.tree.difference(&before).map(|port| (*port, now + JOIN_AFTER)));
        }
    }

    /// Decides which links the next plan keeps closed.
    pub(super) fn plan(&mut self, cx: &Context<'_>, view: &View, now: Time) {
        let listed = cx.topology.spares(cx.dpid).cloned().unwrap_or_default();
        let in_tree = |port: &PortNo| view.is_link(*port) && !view.silent.contains(port);
        // An earlier owner may have listed them.
        for port in listed.iter().copied().filter(in_tree) {
            self.joining.entry(port).or_insert(now + JOIN_AFTER);
        }
        self.planned.clone_from(&view.silent);
        self.planned.extend(cx.topology.closed(cx.dpid).map(|(port, _)| port));
        if cx.topology.has_open_spares() {
            self.joining.values_mut().for_each(|from| *from = now + JOIN_AFTER);
            self.planned.extend(self.joining.keys());
        }
        self.joining.retain(|port, from| in_tree(port) && (now < *from || listed.contains(port)));
    }

    /// Tells the log what it lacks. The switch must have confirmed the last plan.
    pub(super) fn report(&mut self, cx: &Context<'_>, now: Time, out: &mut dyn Out) {
        let is_due = |(ports, again): &(_, _)| *ports != self.planned || now >= *again;
        if cx.topology.spares(cx.dpid).is_none_or(|listed| *listed == self.planned) {
            self.told = None;
        } else if self.told.as_ref().is_none_or(is_due) {
            self.told = Some((self.planned.clone(), now + TELL_AGAIN_AFTER));
            out.tell(AppEvent::Spares(self.planned.clone()));
        }
    }
}
