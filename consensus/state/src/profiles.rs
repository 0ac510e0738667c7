//! The settings of each node that must be the same at all.

use super::apply::{Entry, Outcome};
use super::{Done, Ownership, Refusal};
use migration::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a node has said of its configuration. A node that has said nothing has the default.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Profile {
    /// The names in `apps.chain`.
    pub chain: Vec<String>,
    /// Those of them that are guards.
    pub guards: BTreeSet<String>,
    /// Whether `guest.mode` is "one", if the node has a guest.
    pub has_one_guest: Option<bool>,
    /// Further keys with their values, unless those are the default.
    pub others: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) struct Profiles {
    nodes: BTreeMap<NodeId, Profile>,
    /// The members that have come from below level 5, and have not named their applications since.
    pub(super) upgraded: BTreeSet<NodeId>,
    /// The applications that they have named then, while some node runs them.
    older_apps: BTreeSet<String>,
}

impl Profile {
    fn values(&self) -> BTreeMap<&str, String> {
        let mut all: BTreeMap<_, _> =
            self.others.iter().map(|(key, value)| (&**key, value.clone())).collect();
        all.extend(
            (!self.chain.is_empty())
                .then(|| ("apps.chain", format!("[{}]", self.chain.join(", ")))),
        );
        all.extend(
            self.has_one_guest
                .map(|is_one| ("guest.mode", if is_one { "one" } else { "each" }.to_owned())),
        );
        all
    }
}

impl Ownership {
    /// Returns what a node has said last.
    pub fn profile(&self, node: NodeId) -> Profile {
        self.later.profiles.nodes.get(&node).cloned().unwrap_or_default()
    }

    /// Returns whether a node with this profile has nothing to tell.
    pub fn knows_profile(&self, node: NodeId, profile: &Profile) -> bool {
        self.profile(node) == *profile && !self.later.profiles.upgraded.contains(&node)
    }

    /// Returns each key that differs between the nodes that are up, with the nodes of each value.
    pub fn differing_settings(&self) -> BTreeMap<&str, BTreeMap<Option<String>, Vec<NodeId>>> {
        let up = self.nodes.iter().filter(|(_, node)| node.is_up()).map(|(id, _)| *id);
        let values =
            |id| self.later.profiles.nodes.get(&id).map(Profile::values).unwrap_or_default();
        let nodes: Vec<_> = up.map(|id| (id, values(id))).collect();
        let mut all = BTreeMap::<_, BTreeMap<_, Vec<_>>>::new();
        for key in BTreeSet::from_iter(nodes.iter().flat_map(|(_, values)| values.keys())) {
            for (id, values) in &nodes {
                all.entry(*key).or_default().entry(values.get(key).cloned()).or_default().push(*id);
            }
        }
        all.retain(|_, values| values.len() > 1);
        all
    }

    /// Returns a guard that another member runs, and that the `chain` of `node` lacks. That member may be down, or removed.
    ///
    /// While a guard is replaced node by node, the one that has served counts, and its nodes keep the switches.
    pub fn missing_guard(&self, node: NodeId, chain: &[String]) -> Option<&String> {
        let all = &self.later.profiles.nodes;
        let has_served = |guard: &&String| {
            self.recorded_apps().any(|(dpid, app)| app == *guard && dpid != baton_app::CLUSTER)
        };
        let is_barred = |profile: &Profile| {
            let guards = all.values().flat_map(|other| &other.guards);
            guards.filter(|guard| !profile.chain.contains(guard)).any(|guard| has_served(&guard))
        };
        let others = all.iter().filter(|(id, _)| **id != node);
        others.map(|(_, profile)| profile).find_map(|profile| {
            let mut lacking = profile.guards.iter().filter(|guard| !chain.contains(guard));
            lacking.find(|guard| has_served(guard) || !is_barred(profile))
        })
    }

    /// Returns whether most members want one guest to decide, if any has named its mode. So all change the mode with one entry.
    pub fn wants_one_guest(&self) -> Option<bool> {
        let modes = || self.profiles().filter_map(|(_, profile)| profile.has_one_guest);
        modes().next().map(|_| 2 * modes().filter(|is_one| *is_one).count() > modes().count())
    }

    /// Returns whether an application may have flows from below level 5, which have no cookie of their own and no raised priority.
    pub fn is_older_app(&self, app: &str) -> bool {
        let Profiles { upgraded, older_apps, .. } = &self.later.profiles;
        older_apps.contains(app) || upgraded.iter().any(|node| self.nodes.contains_key(node))
    }

    fn profiles(&self) -> impl Iterator<Item = (&NodeId, &Profile)> {
        self.later.profiles.nodes.iter().filter(|(id, _)| self.nodes.contains_key(id))
    }
}

impl Entry<'_> {
    pub(super) fn set_profile(&mut self, node: NodeId, profile: Profile) -> Outcome {
        let members = &self.state.nodes;
        members.get(&node).ok_or(Refusal::UnknownNode(node))?;
        let Profiles { nodes, upgraded, older_apps } = &mut self.state.later.profiles;
        if !upgraded.is_empty() {
            older_apps.extend(profile.chain.iter().cloned());
        }
        upgraded.retain(|id| *id != node && members.contains_key(id));
        nodes.insert(node, profile);
        let running = nodes.iter().filter(|(id, _)| members.contains_key(id));
        let running = BTreeSet::from_iter(running.flat_map(|(_, profile)| profile.chain.clone()));
        // The removal of its last node does not end a guard.
        nodes.retain(|id, profile| {
            members.contains_key(id) && *profile != Profile::default()
                || !profile.guards.is_subset(&running)
        });
        older_apps.retain(|app| running.contains(app));
        self.changes.nodes.insert(node);
        Ok(Done::Applied)
    }
}
