//! A multipart request to the switch, and the evaluation of its reply.

use super::entry::{Entry, Observed, Vacancy};
use super::objects::Objects;
use super::spec::{Key, Spec, reported_form, used_by_flow, used_by_group};
use super::{Kind, normal};
use crate::cookie;
use crate::owner::Owner;
use openflow::{
    FlowStats, FlowStatsRequest, GroupDesc, GroupId, MeterConfig, MeterId, MultipartReplyBody,
    MultipartRequestBody, Version,
};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

/// A query that is in flight.
#[derive(Clone, Debug)]
pub(crate) struct Query {
    /// Queries are numbered from 1 on.
    pub(super) number: u32,
    pub(super) scope: Scope,
    pub(super) asked_at: Duration,
    /// Number of objects in the reply.
    pub(super) objects: usize,
    /// Declared flows whose place a foreign flow occupies.
    taken: BTreeSet<Key>,
}

/// What is asked for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Scope {
    Meters,
    Groups,
    /// All flows that have a declared flow's cookie.
    Declared,
    Flows,
    /// The flows with this cookie.
    Of(Key),
    /// The flows with this one's match, and more specific ones.
    At(Key),
}

impl Scope {
    pub(super) fn kind(self) -> Kind {
        match self {
            Scope::Meters => Kind::Meter,
            Scope::Groups => Kind::Group,
            Scope::Declared | Scope::Flows | Scope::Of(_) | Scope::At(_) => Kind::Flow,
        }
    }

    /// Returns whether it shows all that is declared of its kind.
    pub(super) fn is_wide(self) -> bool {
        !matches!(self, Scope::Of(_) | Scope::At(_))
    }

    /// Adapts the scope to the switch's version: OpenFlow 1.0 cannot filter by cookie.
    pub(super) fn in_version(self, objects: &Objects) -> Self {
        let is_in_place = |key| objects.entries.get(key).is_some_and(Entry::awaits_proof_in_place);
        match self {
            scope if objects.version > Version::V1_0 => scope,
            Scope::Of(key) if is_in_place(key) => Scope::At(key),
            Scope::Declared | Scope::Of(_) => Scope::Flows,
            scope => scope,
        }
    }

    pub(super) fn request(self, objects: &Objects) -> MultipartRequestBody {
        let all = FlowStatsRequest::all();
        match self {
            Scope::Meters => MultipartRequestBody::MeterConfig(MeterId::ALL),
            Scope::Groups => MultipartRequestBody::GroupDesc(GroupId::ALL),
            Scope::Flows => MultipartRequestBody::Flow(all),
            Scope::Declared => MultipartRequestBody::Flow(FlowStatsRequest {
                cookie: cookie::FLOW,
                cookie_mask: cookie::MASK,
                ..all
            }),
            Scope::Of(key) => {
                let cookie = key.cookie().unwrap_or(cookie::FLOW);
                let cookie_mask = u64::MAX;
                MultipartRequestBody::Flow(FlowStatsRequest { cookie, cookie_mask, ..all })
            }
            Scope::At(key) => match objects.entries.get(key).map(|entry| &entry.spec) {
                Some(Spec::Flow(flow)) => MultipartRequestBody::Flow(FlowStatsRequest {
                    table_id: flow.table_id,
                    fields: flow.fields.clone(),
                    ..all
                }),
                _ => MultipartRequestBody::Flow(all),
            },
        }
    }

    /// Returns the keys that the reply covers.
    fn keys(self) -> RangeInclusive<Key> {
        match self {
            Scope::Of(key) | Scope::At(key) => key..=key,
            _ => self.kind().keys(),
        }
    }
}

impl Query {
    pub(super) fn new(number: u32, scope: Scope, now: Duration) -> Self {
        let (objects, taken) = (0, BTreeSet::new());
        Self { number, scope, asked_at: now, objects, taken }
    }

    /// Handles one part of the reply; returns whether it has the expected type.
    pub(super) fn learn(&mut self, objects: &mut Objects, part: &MultipartReplyBody) -> bool {
        let version = objects.version;
        match (self.scope.kind(), part) {
            (Kind::Meter, MultipartReplyBody::MeterConfig(meters)) => {
                meters.iter().for_each(|meter| self.learn_meter(objects, meter));
            }
            (Kind::Group, MultipartReplyBody::GroupDesc(groups)) => {
                groups.iter().for_each(|group| self.learn_group(objects, group, version));
            }
            (Kind::Flow, MultipartReplyBody::Flow(flows)) => {
                flows.iter().for_each(|flow| self.learn_flow(objects, flow, version));
            }
            _ => return false,
        }
        true
    }

    fn learn_meter(&mut self, objects: &mut Objects, meter: &MeterConfig) {
        let form = normal::meter(meter.meter_id.0, meter.flags, &meter.bands);
        self.see(objects, Key::Meter(meter.meter_id), Observed { form, age: (0, 0) });
    }

    fn learn_group(&mut self, objects: &mut Objects, group: &GroupDesc, version: Version) {
        let key = Key::Group(group.group_id);
        let form = normal::group(group.group_id.0, group.kind, &group.buckets, version);
        self.see(objects, key, Observed { form, age: (0, 0) });
        // Groups are removed in chain order, so they do not block each other.
        if !objects.removals.deletes(key) {
            objects.removals.see_used(used_by_group(&group.buckets), self.number);
        }
    }

    fn learn_flow(&mut self, objects: &mut Objects, flow: &FlowStats, version: Version) {
        objects.removals.see_used(used_by_flow(&flow.instructions), self.number);
        let owner = Owner::of(flow.cookie);
        if owner == Owner::Declared {
            let form = reported_form(flow, version);
            let key = Key::Flow(flow.cookie);
            self.see(objects, key, Observed { form, age: (flow.duration_sec, flow.duration_nsec) });
            let is_in_place = |key| {
                let entry = objects.entries.get(key);
                entry.is_some_and(|entry| entry.shown().place == form.place)
            };
            if !is_in_place(key) {
                objects.find_stray(flow, form.place, self.number);
            }
        } else if owner == Owner::Foreign {
            let place = normal::place(flow.table_id, flow.priority, &flow.fields);
            self.taken.extend(objects.at(place));
        }
    }

    fn see(&mut self, objects: &mut Objects, key: Key, observed: Observed) {
        self.objects += 1;
        objects.removals.see(key, observed.form, self.number);
        objects.entries.change(key, |entry| entry.see(self.number, observed));
    }

    /// Evaluates the complete reply; returns whether anything changed.
    pub(super) fn conclude(&self, objects: &mut Objects, now: Duration) -> bool {
        let mut has_changed = false;
        objects.entries.change_range(self.scope.keys(), |key, entry| {
            let vacancy = match self.scope {
                Scope::Declared | Scope::Of(_) => Vacancy::Unknown,
                _ if self.taken.contains(&key) => Vacancy::Taken,
                _ => Vacancy::Free,
            };
            let is_open = self.scope == Scope::At(key) && entry.lacks_proof_in_place(self.number);
            has_changed |= is_open || entry.conclude(self.number, vacancy, now);
        });
        objects.knows_flows |= matches!(self.scope, Scope::Declared | Scope::Flows);
        match self.scope {
            Scope::Meters | Scope::Groups => {
                objects.removals.conclude(self.scope.kind(), self.number, now);
            }
            Scope::Flows => {
                objects.keep_used(self.number);
                objects.removals.conclude_users(self.number, now);
            }
            Scope::Declared | Scope::Of(_) | Scope::At(_) => {}
        }
        has_changed
    }
}
