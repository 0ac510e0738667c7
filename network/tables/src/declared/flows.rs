//! The declared flows of one switch, each under its cookie.

use super::Declared;
use crate::{SharedMap, cookie};
use openflow::FlowMod;
use rpds::RedBlackTreeSetSync;
use std::iter::successors;
use std::sync::Arc;

/// The declared flows of one switch. Copies share them.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Flows {
    by_cookie: SharedMap<u64, Flow>,
    /// The priority and the cookie of each flow.
    priorities: RedBlackTreeSetSync<(u16, u64)>,
}

type Flow = Declared<FlowMod>;

impl Flows {
    /// Returns whether there is none.
    pub fn is_empty(&self) -> bool {
        self.by_cookie.is_empty()
    }

    /// Returns the flows, in the order of their cookies.
    pub fn iter(&self) -> impl Iterator<Item = &Flow> {
        self.by_cookie.values()
    }

    /// Returns the flows that have a priority, in any table.
    pub fn with_priority(&self, priority: u16) -> impl Iterator<Item = &Flow> {
        let found = self.priorities.range((priority, 0)..=(priority, u64::MAX));
        found.map(|(_, cookie)| &self.by_cookie[cookie])
    }

    /// Returns the flow that has a name.
    pub fn named(&self, name: &str) -> Option<&Flow> {
        self.with_cookie(self.cookie_of(name)?)
    }

    pub(super) fn cookie_of(&self, name: &str) -> Option<u64> {
        let mut cookies = self.neighbours(cookie::of_name(name)).into_iter();
        cookies.find(|cookie| &*self.by_cookie[cookie].name == name)
    }

    pub(super) fn with_cookie(&self, cookie: u64) -> Option<&Flow> {
        self.by_cookie.get(&cookie)
    }

    /// Adds a flow. It does not replace one with the same name.
    pub fn insert(&mut self, flow: Flow) {
        self.edit(&Arc::clone(&flow.name), cookie::of_name, |flows| flows.push(flow));
    }

    /// Removes a flow that was inserted.
    pub fn remove(&mut self, flow: &Flow) {
        let is_other = |other: &Flow| !Arc::ptr_eq(&other.spec, &flow.spec);
        self.edit(&flow.name, cookie::of_name, |flows| flows.retain(is_other));
    }

    /// Returns each cookie whose flow may have changed, with its earlier flow and its present one.
    pub fn changes_since<'a>(
        &'a self,
        earlier: &'a Self,
    ) -> impl Iterator<Item = (&'a u64, Option<&'a Flow>, Option<&'a Flow>)> {
        self.by_cookie.changes_since(&earlier.by_cookie)
    }

    /// Changes the flows that compete for the cookie of a name, and gives them their cookies again.
    fn edit(&mut self, name: &str, cookie_of: fn(&str) -> u64, edit: impl FnOnce(&mut Vec<Flow>)) {
        let mut flows = Vec::new();
        for cookie in self.neighbours(cookie_of(name)) {
            let flow = self.by_cookie[&cookie].clone();
            self.priorities.remove_mut(&(flow.spec.priority, cookie));
            self.by_cookie.remove(&cookie);
            flows.push(flow);
        }
        edit(&mut flows);
        flows.sort_by_key(|flow| (Arc::clone(&flow.name), flow.spec.priority));
        let cookies = cookie::without_collisions(flows.iter().map(|flow| cookie_of(&flow.name)));
        for (cookie, flow) in cookies.into_iter().zip(flows) {
            self.priorities.insert_mut((flow.spec.priority, cookie));
            self.by_cookie.insert(cookie, flow);
        }
    }

    /// Returns the consecutive cookies in use that include `cookie`. A collision moves a flow only within such a range.
    fn neighbours(&self, cookie: u64) -> Vec<u64> {
        let in_use = |from, step| {
            successors(Some(from), move |cookie| Some(cookie::step(*cookie, step)))
                .take_while(|cookie| self.by_cookie.contains_key(cookie))
        };
        in_use(in_use(cookie, -1).last().unwrap_or(cookie), 1).collect()
    }
}

impl FromIterator<Flow> for Flows {
    fn from_iter<I: IntoIterator<Item = Flow>>(all: I) -> Self {
        let mut flows = Self::default();
        all.into_iter().for_each(|flow| flows.insert(flow));
        flows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn colliding_names_have_the_same_cookies_after_any_history(
            steps in proptest::collection::vec(0..12_u8, 0..40),
        ) {
            // Twelve names share five cookies, which lie two apart around the place where the numbers wrap.
            let cookie_of = |name: &str| {
                cookie::step(cookie::FLOW, name.parse::<i64>().unwrap() % 5 * 2 - 5)
            };
            let (mut flows, mut names) = (Flows::default(), BTreeSet::new());
            for name in steps.iter().map(u8::to_string) {
                flows.edit(&name, cookie_of, |flows| match names.remove(&name) {
                    true => flows.retain(|flow| *flow.name != name),
                    false => {
                        names.insert(name.clone());
                        flows.push(Declared::new(&name, FlowMod::add().with_priority(7)));
                    }
                });
                let cookies = cookie::without_collisions(names.iter().map(|name| cookie_of(name)));
                let expected: BTreeSet<_> = cookies.iter().zip(names.iter().map(|name| &**name)).collect();
                let found = flows.by_cookie.iter().map(|(cookie, flow)| (cookie, &*flow.name));
                prop_assert_eq!(found.collect::<BTreeSet<_>>(), expected);
                prop_assert_eq!(flows.with_priority(7).count(), names.len());
            }
        }
    }
}
