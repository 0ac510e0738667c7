//! Builds events from the changes of log entries, once for all clients.

use crate::convert::{
    Marks, alarm_of, declared_of, link_of, links_of, node_of, record_of, switch_of,
};
use baton_proto::admin as proto;
use consensus::Revision;
use network::Link;
use openflow::Dpid;
use state::{Alarm, Changes, Details, ObjectKind, Ownership};
use std::collections::{BTreeMap, BTreeSet};

/// The previous alarms and links: the log reports only that they changed, not how.
#[derive(Debug, Default)]
pub(crate) struct EventBuilder {
    alarms: BTreeMap<Alarm, Details>,
    cables: BTreeSet<Link>,
    /// Links that cross unmanaged bridges.
    bridged: BTreeSet<Link>,
}

impl EventBuilder {
    /// Returns a builder for changes after `state`.
    pub(crate) fn new(state: &Ownership) -> Self {
        let (cables, bridged) = (state.links().clone(), state.paths().clone());
        Self { alarms: state.alarms().clone(), cables, bridged }
    }

    /// Returns the event of a log entry, unless it would be empty.
    pub(crate) fn build(
        &mut self,
        state: &Ownership,
        changes: &Changes,
        revision: Revision,
    ) -> Option<proto::WatchReply> {
        let mut reply = proto::WatchReply {
            revision: revision.index,
            at_ms: revision.at_ms,
            links: changes.links.then(|| links_of(state)),
            declared: changes.declared.iter().map(|it| declarations_of(state, it)).collect(),
            ..Default::default()
        };
        if changes.links {
            self.diff_links(state, &mut reply);
        }
        for &id in &changes.nodes {
            match state.nodes().get(&id) {
                Some(node) => reply.nodes.push(node_of(id, Some(node))),
                None => reply.gone_nodes.push(id.0),
            }
        }
        for &dpid in &changes.switches {
            match state.switches().get(&dpid) {
                Some(switch) => reply.switches.push(switch_of(state, dpid, switch)),
                None => reply.gone_switches.push(dpid.to_string()),
            }
        }
        // A missing migration has merely expired from the history.
        let migrations = changes.migrations.iter();
        let known = migrations.filter_map(|id| state.migrations().get_key_value(id));
        reply.migrations =
            known.map(|(&id, it)| record_of(state, id, it, Marks::Without)).collect();
        // A restart of a node clears its alarms.
        if changes.alarms || !changes.nodes.is_empty() {
            self.diff_alarms(state.alarms(), &mut reply);
        }
        let nothing = proto::WatchReply {
            revision: reply.revision,
            at_ms: reply.at_ms,
            ..Default::default()
        };
        (reply != nothing).then_some(reply)
    }

    fn diff_links(&mut self, state: &Ownership, reply: &mut proto::WatchReply) {
        for (now, before, bridged) in
            [(state.links(), &mut self.cables, false), (state.paths(), &mut self.bridged, true)]
        {
            let converted = |links: &mut dyn Iterator<Item = &Link>| {
                links.map(|&link| link_of(link, bridged)).collect::<Vec<_>>()
            };
            reply.new_links.extend(converted(&mut now.difference(before)));
            reply.gone_links.extend(converted(&mut before.difference(now)));
            before.clone_from(now);
        }
    }

    fn diff_alarms(&mut self, now: &BTreeMap<Alarm, Details>, reply: &mut proto::WatchReply) {
        let missing = |all: &BTreeMap<Alarm, Details>, from: &BTreeMap<Alarm, Details>| {
            let missing = all.iter().filter(|(alarm, _)| !from.contains_key(alarm));
            missing.map(alarm_of).collect::<Vec<_>>()
        };
        (reply.raised, reply.cleared) = (missing(now, &self.alarms), missing(&self.alarms, now));
        if !reply.raised.is_empty() || !reply.cleared.is_empty() {
            self.alarms.clone_from(now);
        }
    }
}

/// Returns these objects as they are now.
fn declarations_of(
    state: &Ownership,
    (dpid, keys): (&Dpid, &BTreeSet<(ObjectKind, String)>),
) -> proto::DeclaredChange {
    let mut converted = proto::DeclaredChange { dpid: dpid.to_string(), ..Default::default() };
    let known = state.declared().get(dpid).map(|declared| &declared.objects);
    for key in keys {
        match known.and_then(|objects| objects.get(key)) {
            Some(object) => converted.objects.push(declared_of(key, object)),
            None => {
                let (kind, name) = (key.0.name().to_owned(), key.1.clone());
                converted.gone.push(proto::Declared { kind, name, ..Default::default() });
            }
        }
    }
    converted
}
