//! `baton apply`: changes what differs between a file and the cluster.

mod file;
mod json;
pub(super) mod limits;
mod policy;
mod rule_flows;
mod rules;
#[cfg(test)]
mod tests;

pub(super) use rule_flows::rules_among;

use super::args::{Apply, ChangeOptions, Common, View};
use super::declared::{BATCH_BYTES, Room, declare, list, requests};
use super::exit::{Exit, Failure};
use super::{actor, apps, connection, out, request};
use baton_proto::admin::{
    AccessChange, ConnectionChange, Declaration, DeclareRequest, Declared, GroupMove,
    ListDeclaredReply, Placement, Planned, Policy, SetPlacementReply, SetPlacementRequest,
};
use baton_proto::client::Client;
use file::{Connections, Desired, File, Texts};
use migration::ownership::{MAX_CONNECTIONS, ObjectKind, is_managed};
use network::connection::Pair;
use openflow::Dpid;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// What a file changes at one switch, or in one of its other sections.
#[derive(Debug, Default, Serialize)]
struct Difference {
    section: &'static str,
    dpid: Option<String>,
    added: Vec<String>,
    changed: Vec<String>,
    removed: Vec<String>,
    same: usize,
    /// Switches that move to other nodes for it.
    moves: Vec<GroupMove>,
    /// In a dry run, the pairs of hosts that gain or lose access.
    access: Vec<AccessChange>,
}

/// One pass over a file.
struct Pass<'a> {
    client: Client,
    common: &'a Common,
    options: ChangeOptions,
    prune: bool,
    /// Whether the user has asked for a dry run.
    shows_access: bool,
    /// The changes of objects that the first pass has found.
    planned: Vec<Planned>,
    has_changed: bool,
    room: Room,
}

pub(super) async fn apply(client: Client, common: &Common, args: Apply) -> Result<(), Failure> {
    let file = file::read(&args.file)?;
    // The first pass is a dry run, so that a mistake anywhere in the file changes nothing.
    let options = ChangeOptions { dry_run: true, ..args.options };
    let mut pass = Pass {
        client,
        common,
        options,
        prune: args.prune,
        shows_access: args.options.dry_run,
        planned: Vec::new(),
        has_changed: false,
        room: Room::default(),
    };
    let mut done = pass.over(&file).await?;
    if !args.options.dry_run {
        pass.options.dry_run = false;
        done = pass.over(&file).await.map_err(|failure| pass.partial_failure(failure))?;
        if let Some(sections) = &file.apps {
            let removed = done.iter().filter(|it| it.section == "apps").flat_map(|it| &it.removed);
            apps::await_services(
                &mut pass.client,
                common,
                &Vec::from_iter(sections.keys().chain(removed)),
            )
            .await?;
        }
    }
    out::show(common.output, &done, |done| describe(done, args.options.dry_run))
}

impl Pass<'_> {
    async fn over(&mut self, file: &File) -> Result<Vec<Difference>, Failure> {
        let (known, mut policy) = (self.known_policy(file).await?, None);
        // Rules come first, so that no new flow or VLAN lets pass what they deny. A dry run needs the planned objects first.
        if let Some(known) = known.as_ref().filter(|_| !self.options.dry_run) {
            policy = self.policy(file, known).await?;
        }
        let mut done = Vec::new();
        for (&dpid, wanted) in &file.switches {
            let mut tries = 1..MAX_TRIES;
            done.push(loop {
                match self
                    .switch(
                        dpid,
                        wanted,
                        &file.policy,
                        known.as_ref().and_then(|it| it.policy.as_ref()),
                    )
                    .await
                {
                    // Another client changed the declarations: compare again.
                    Err(it)
                        if it.exit == Exit::Refused
                            && !self.options.dry_run
                            && tries.next().is_some() => {}
                    difference => break difference?,
                }
            });
        }
        if let Some(known) = known.as_ref().filter(|_| self.options.dry_run) {
            policy = self.policy(file, known).await?;
        }
        done.extend(policy);
        if let Some(wanted) = &file.connections {
            done.push(self.connections(wanted).await?);
        }
        if let Some(placement) = &file.placement {
            done.push(self.placement(placement.clone()).await?);
        }
        if let Some(wanted) = &file.apps {
            done.push(self.apps(wanted).await?);
        }
        Ok(done)
    }

    /// Gives each application its section.
    async fn apps(
        &mut self,
        wanted: &BTreeMap<String, serde_json::Value>,
    ) -> Result<Difference, Failure> {
        let known = apps::configs(&mut self.client, self.common).await?;
        let mut difference = Difference { section: "apps", ..Difference::default() };
        let pruned = known.keys().filter(|name| self.prune && !wanted.contains_key(*name));
        for name in wanted.keys().chain(pruned).cloned().collect::<Vec<_>>() {
            let names = match (known.get(&name), wanted.get(&name)) {
                (before, after) if before == after => {
                    difference.same += 1;
                    continue;
                }
                (None, _) => &mut difference.added,
                (_, None) => &mut difference.removed,
                (Some(_), Some(_)) => &mut difference.changed,
            };
            apps::configure(
                &mut self.client,
                self.common,
                &name,
                wanted.get(&name),
                self.options.clone(),
            )
            .await?;
            self.has_changed |= !self.options.dry_run;
            names.push(name);
        }
        Ok(difference)
    }

    /// Changes the objects of a switch. Without a `known_policy`, its rules are flows among them.
    async fn switch(
        &mut self,
        dpid: Dpid,
        wanted: &Desired,
        policy: &Policy,
        known_policy: Option<&Policy>,
    ) -> Result<Difference, Failure> {
        let dpid = dpid.to_string();
        let known =
            list(&mut self.client, self.common, None, Some(dpid.clone()), View::default(), false);
        let mut known = known.await?.pop().unwrap_or_default();
        let (rules, mut texts, mut replaced) =
            (policy::list_of(policy, &dpid), wanted.texts.clone(), BTreeSet::new());
        if let Some(rules) = rules {
            replaced = rule_flows::left_by_rules(&known.objects, known.table);
            if known_policy.is_none() {
                let wrong =
                    |why| Failure::new(Exit::Usage, format!("switch {}", out::named(&dpid)), why);
                rule_flows::add(rules, known.table, &mut texts).map_err(wrong)?;
            }
        }
        // Without this flow, and without one that the node adds for a list, forwarding would stop.
        let has_successor = known_policy.is_some_and(|it| {
            rules.is_some_and(|it| !it.rules.is_empty()) || policy::list_of(it, &dpid).is_some()
        });
        match rule_flows::default_flow(&known.objects, known.table)
            .filter(|name| !texts.contains_key(&(ObjectKind::Flow, name.clone())))
        {
            Some(name) if has_successor => drop(replaced.insert(name)),
            Some(name) => known.objects.retain(|it| it.name != name),
            None => {}
        }
        wanted.mark_lacking_options(&mut known.objects);
        let (mut difference, mut changes) =
            objects_to_change(&texts, &known, |name| self.prune || replaced.contains(name));
        if let Some(known) = known_policy.filter(|_| rules.is_some() || self.prune) {
            policy::add_rules(&mut difference, rules, policy::list_of(known, &dpid));
        }
        if self.options.dry_run && !changes.is_empty() {
            self.planned.push(Planned { dpid: dpid.clone(), changes: changes.clone() });
        }
        wanted.add_options(&mut changes);
        // Only what is pruned depends on what others declare.
        let removes = changes.iter().any(|it| it.spec.is_none());
        let mut expects = (!self.options.dry_run && removes).then_some(known.revision);
        for changes in requests(changes, BATCH_BYTES) {
            let (ChangeOptions { reason, dry_run }, dpid) = (self.options.clone(), dpid.clone());
            let asked = DeclareRequest { dpid, changes, expects, actor: actor(), reason, dry_run };
            let reply = declare(&mut self.client, self.common, asked).await?;
            if dry_run {
                self.room.reserve(&reply)?;
            }
            expects = expects.map(|_| reply.revision);
            self.has_changed |= !dry_run;
        }
        Ok(Difference { section: "switches", dpid: Some(dpid), ..difference })
    }

    async fn connections(&mut self, wanted: &Connections) -> Result<Difference, Failure> {
        let known = connection::list(&mut self.client, self.common, View::default()).await?;
        let count = known.connections.len();
        let known =
            known.connections.into_iter().map(|it| (it.name, (it.hosts, it.vlan, it.protect)));
        let to_wire = |(pair, protect): &(Pair, bool)| {
            (pair.hosts.map(|it| it.to_string()).to_vec(), pair.vlan.map(u32::from), *protect)
        };
        let wanted = wanted.iter().map(|(name, pair)| (name.clone(), to_wire(pair)));
        let (difference, changes) = compare(wanted, known.collect(), self.prune, String::clone);
        if count + difference.added.len() > MAX_CONNECTIONS {
            let why = format!(
                "{count} exist, {} are new, and the cluster keeps at most {MAX_CONNECTIONS}",
                difference.added.len()
            );
            return Err(Failure::new(Exit::Refused, "the connections were refused", why)
                .hint("nothing has changed"));
        }
        let changes = changes.into_iter().map(|(name, pair)| {
            let (hosts, vlan, protect) = pair.unwrap_or_default();
            ConnectionChange { name, hosts, vlan, protect }
        });
        // Each request is one entry of the log.
        for changes in requests(changes.collect(), consensus::MAX_COMMAND_BYTES / 4) {
            connection::change(&mut self.client, self.common, changes, &self.options).await?;
            self.has_changed |= !self.options.dry_run;
        }
        Ok(Difference { section: "connections", ..difference })
    }

    async fn placement(&mut self, placement: Placement) -> Result<Difference, Failure> {
        let ChangeOptions { reason, dry_run } = self.options.clone();
        let asked =
            SetPlacementRequest { placement: Some(placement), actor: actor(), reason, dry_run };
        let failed = |status| Failure::from_status("the placement was not changed", &status);
        let reply = self.client.set_placement(request(self.common, asked)).await.map_err(failed)?;
        let SetPlacementReply { added, removed, same, moves } = reply.into_inner();
        Ok(Difference {
            section: "placement",
            added,
            removed,
            same: same as usize,
            moves,
            ..Difference::default()
        })
    }

    fn partial_failure(&self, failure: Failure) -> Failure {
        let (exit, what) = match failure.exit {
            _ if self.has_changed => (Exit::Partly, "only a part of the file is declared"),
            // A request without an answer may have been committed.
            Exit::Failed | Exit::Unhealthy => (failure.exit, "a part of the file may be declared"),
            _ => return failure,
        };
        Failure::new(exit, what, failure.why)
            .hint("apply it again: existing declarations stay unchanged")
    }
}

/// Returns the differences at a switch, ignoring the objects of connections and services. Of the objects that are not wanted, it removes those that it `may_remove`.
fn objects_to_change(
    wanted: &Texts,
    known: &ListDeclaredReply,
    may_remove: impl Fn(&str) -> bool,
) -> (Difference, Vec<Declaration>) {
    let is_wanted = |it: &Declared| {
        ObjectKind::ALL
            .into_iter()
            .any(|kind| kind.name() == it.kind && wanted.contains_key(&(kind, it.name.clone())))
    };
    let known = known
        .objects
        .iter()
        .filter(|it| !is_managed(&it.name, &it.actor) && (may_remove(&it.name) || is_wanted(it)));
    let known = known.map(|it| ((it.kind.as_str(), &it.name), &it.spec));
    let wanted = wanted.iter().map(|((kind, name), spec)| ((ObjectKind::name(*kind), name), spec));
    let (difference, changes) =
        compare(wanted, known.collect(), true, |(kind, name)| format!("{kind} {name}"));
    let changes = changes.into_iter().map(|((kind, name), spec)| Declaration {
        kind: kind.to_owned(),
        name: name.clone(),
        spec: spec.cloned(),
        ..Declaration::default()
    });
    (difference, changes.collect())
}

/// Returns the differences as a summary and as changes. Removals have no value, and come last.
fn compare<K: Ord, V: PartialEq>(
    wanted: impl Iterator<Item = (K, V)>,
    mut known: BTreeMap<K, V>,
    prune: bool,
    name: impl Fn(&K) -> String,
) -> (Difference, Vec<(K, Option<V>)>) {
    let (mut difference, mut changes) = (Difference::default(), Vec::new());
    for (key, value) in wanted {
        match known.remove(&key) {
            Some(same) if same == value => {
                difference.same += 1;
                continue;
            }
            Some(_) => difference.changed.push(name(&key)),
            None => difference.added.push(name(&key)),
        }
        changes.push((key, Some(value)));
    }
    for key in known.into_keys().filter(|_| prune) {
        difference.removed.push(name(&key));
        changes.push((key, None));
    }
    (difference, changes)
}

fn describe(done: &[Difference], dry_run: bool) -> String {
    let mut text = String::new();
    for Difference { section, dpid, added, changed, removed, same, moves, access } in done {
        let switch = dpid.as_ref().map(|dpid| format!("switch {}", out::named(dpid)));
        text += &format!("{}: {same} unchanged\n", switch.as_deref().unwrap_or(section));
        for (sign, names) in [("+", added), ("~", changed), ("-", removed)] {
            text.extend(names.iter().map(|name| format!("  {sign} {name}\n")));
        }
        for AccessChange { from, to, change, packet } in access {
            text += &format!("  {from} {change} access to {to}, as for {packet}\n");
        }
        for GroupMove { dpid, to, .. } in moves {
            text += &format!("  switch {} moves to node {to}\n", out::named(dpid));
        }
    }
    if dry_run { text + "nothing was changed\n" } else { text }
}

/// Maximum number of comparisons when other clients make concurrent changes.
const MAX_TRIES: u32 = 10;
