//! The VLAN ids that chains take. Each step has two: an even one for requests, and the next for replies.

use baton_app::Outcome;
use baton_app::service::{Network, Plan, digest};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The steps that have tags, by a digest of their meaning.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Tags {
    /// The pair that was given last. Pairs are given in turn, so a frame on its way never meets a new meaning.
    last: u16,
    pairs: BTreeMap<String, u16>,
    #[serde(skip)]
    before: BTreeMap<String, u16>,
}

const FIRST: u16 = baton_app::service::entries::FIRST_TAG;
const PAIRS: u16 = 511;
/// The VLAN that release 0.3 gave the ports of middleboxes.
const ISOLATED: u16 = 4_094;
const KEY: &str = "tags";

impl Tags {
    pub(crate) fn of(plan: &Plan) -> Outcome<Self> {
        let Self { last, pairs, .. } = plan.get(KEY)?.unwrap_or_default();
        Ok(Self { last, pairs: BTreeMap::new(), before: pairs })
    }

    /// Returns how many VLANs leave half of the tags for the next change, and keep the classifier below 16,000 cases.
    pub(crate) fn room(&self, section: &crate::Section) -> usize {
        let chains = BTreeSet::from_iter(section.classes.iter().map(|it| &it.through));
        let free = usize::from(PAIRS).saturating_sub(self.before.len()).min(usize::from(PAIRS / 2));
        (free / chains.into_iter().flatten().count().max(1))
            .min(16_000 / section.classes.len().max(1))
    }

    /// Returns the tag of a step's requests.
    pub(crate) fn take(&mut self, meaning: &str) -> Outcome<u16> {
        let key = format!("{:x}", digest(meaning));
        let pair = match self.pairs.get(&key).or(self.before.get(&key)) {
            Some(pair) => *pair,
            None => {
                let is_free = |pair: &u16| {
                    self.pairs.values().chain(self.before.values()).all(|taken| taken != pair)
                };
                let free = (1..=PAIRS).map(|ahead| (self.last + ahead) % PAIRS).find(is_free);
                self.last = free.ok_or(format!("the old and the new chains have more than {PAIRS} steps in all VLANs; change fewer at once"))?;
                self.last
            }
        };
        self.pairs.insert(key, pair);
        Ok(FIRST + 2 * pair)
    }

    pub(crate) fn store(&self, plan: &mut Plan) -> Outcome {
        plan.state.remove(KEY);
        if self.pairs.is_empty() { Ok(()) } else { plan.set(KEY, self) }
    }
}

/// Returns the VLANs that ports name or hosts are in, with 0 for frames without one.
pub(crate) fn vlans_in_use(network: &Network, room: usize, plan: &mut Plan) -> BTreeSet<u16> {
    let named: BTreeSet<u16> = network
        .switches
        .values()
        .flat_map(|view| view.named_vlans())
        .filter(|vlan| *vlan != ISOLATED)
        .collect();
    if let Some(vlan) = named.range(FIRST..).next() {
        plan.fails(format!("a port is in VLAN {vlan}, and chains need the ids from {FIRST} on"));
    }
    // A host on a port without settings can invent VLANs, and must not use up the tags.
    let seen: BTreeSet<u16> =
        network.hosts.iter().map(|host| host.vlan).filter(|vlan| *vlan < FIRST).collect();
    let sure = named.range(..FIRST).chain(seen.iter().take(MIN_SEEN)).chain(&[0]);
    let mut vlans: BTreeSet<u16> = sure.copied().collect();
    let mut others = (&seen - &vlans).into_iter();
    vlans.extend(others.by_ref().take(room.saturating_sub(vlans.len())));
    if let Some(vlan) = others.next() {
        plan.lacks(format!("too many VLANs: from {vlan} on, those that no port names drop matching traffic; next: baton port add"));
    }
    vlans
}

/// VLANs of hosts that get tags even without room.
const MIN_SEEN: usize = 16;
