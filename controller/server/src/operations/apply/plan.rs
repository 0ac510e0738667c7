//! The commands that make the cluster like a file, tried on a copy of its state.

use super::difference::{self, compare};
use super::{Job, NOT_APPLIED, conflicts, failed, others};
use crate::convert::declared_of;
use crate::operations::connections::is_protected;
use crate::operations::declared::check_sizes;
use crate::operations::file::{Connections, Desired, rule_flows};
use crate::operations::policy::{Intent, own_lists, read_change};
use crate::operations::quota::{Total, Usage, growth};
use crate::operations::written::Changes;
use crate::operations::{batches, offload, placement};
use baton_app::SECTION;
use baton_config::Named;
use baton_node::cluster::proposal::refused;
use baton_proto::MAX_REPLY;
use baton_proto::admin::{ApplyReply, Bond, Difference, SetPlacementReply};
use network::EVERY_SWITCH;
use network::entries::Entries;
use network::rules::RuleList;
use openflow::Dpid;
use serde_json::Value;
use state::{AppWrite, Command, ObjectKind, Op, Ownership, service_actor};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tonic::Status;

/// What a file changes, checked as a whole.
pub(super) struct Plan {
    /// Each command, with the words for its failure.
    pub(super) steps: Vec<(String, Op)>,
    pub(super) reply: ApplyReply,
    job: Arc<Job>,
    before: Ownership,
    /// The state after the steps so far.
    after: Ownership,
    /// The use of the quota in `after`.
    total: Total,
    changes_ports: bool,
    /// The entries of the services after the steps.
    entries: Arc<Entries>,
}

impl Plan {
    /// Compares a file with the present state, and checks the state that would result.
    pub(super) async fn of(job: &Arc<Job>) -> Result<Self, Status> {
        job.operations.catch_up().await.map_err(failed(NOT_APPLIED))?;
        let before = job.operations.node.consensus.read(Ownership::clone);
        let unknown = |why| super::failure("file", "the file", Status::invalid_argument(why));
        job.file.check_sets(&before.policy().sets).map_err(unknown)?;
        let mut plan = Self {
            steps: Vec::new(),
            reply: ApplyReply::default(),
            job: Arc::clone(job),
            entries: Arc::clone(before.entries()),
            after: before.clone(),
            before,
            total: Total::default(),
            changes_ports: false,
        };
        let mut plan = offload(move || plan.add_network().map(|()| plan)).await??;
        plan.add_apps().await?;
        offload(move || plan.check_reach().map(|()| plan)).await?
    }

    /// Checks the expectations against all that the file changes.
    fn check_reach(&mut self) -> Result<(), Status> {
        let (job, now, next) = (
            &self.job,
            Intent::of(&self.before),
            Intent { entries: Arc::clone(&self.entries), ..Intent::of(&self.after) },
        );
        if now == next && job.file.replaces.is_empty() {
            return Ok(());
        }
        let access = job.operations.check_reach(
            [&now, &next],
            job.dry_run,
            job.is_tenant,
            job.dry_run.then_some(&job.caller),
            &mut self.reply.warnings,
        );
        let access = access.map_err(failed("the change was not made"))?;
        match self.reply.differences.iter_mut().find(|it| it.section == "policy") {
            Some(difference) => difference.access = access,
            None if access.is_empty() => {}
            None => self.report("policy", Difference { access, ..Difference::default() }),
        }
        Ok(())
    }

    /// Lets a service plan for the state after the steps so far.
    async fn try_service(&mut self, write: &AppWrite) -> Result<(), Status> {
        if let Some(entries) = self.job.operations.check_service(write, Some(&self.after)).await? {
            Arc::make_mut(&mut self.entries).services.entry(write.app.clone()).or_default().1 =
                entries;
        }
        Ok(())
    }

    fn add_network(&mut self) -> Result<(), Status> {
        let job = Arc::clone(&self.job);
        let mut changed = Vec::new();
        for (&dpid, wanted) in &job.file.switches {
            changed.extend(self.compare_switch(dpid, wanted.clone())?.map(|read| (dpid, read)));
        }
        // Switches that free room come first, so the quota refuses only a result that exceeds it.
        changed.sort_by_cached_key(|(dpid, read)| {
            growth(self.before.declared(), *dpid, &read.changes, &job.requester.actor) > 0
        });
        if !changed.is_empty() {
            self.total = Usage::default().total(self.before.declared());
        }
        for (dpid, changes) in changed {
            self.add_switch(dpid, changes)?;
        }
        self.add_policy()?;
        self.describe_rules();
        if let Some(wanted) = &job.file.connections {
            self.add_connections(wanted)?;
        }
        if let Some(placement) = &job.file.placement {
            let what = "the placement was not changed";
            let checked = placement::check(&self.after, placement, &job.requester.reason);
            let (op, SetPlacementReply { added, removed, same, moves }) =
                checked.map_err(failed(what))?;
            self.push(what, op)?;
            self.report("placement", Difference { added, removed, same, moves, ..<_>::default() });
        }
        Ok(())
    }

    /// Returns the changes of a switch's objects, if it has any.
    fn compare_switch(&mut self, dpid: Dpid, wanted: Desired) -> Result<Option<Changes>, Status> {
        let job = Arc::clone(&self.job);
        let declared = self.before.declared().get(&dpid).cloned().unwrap_or_default();
        let mut known: Vec<_> =
            declared.objects.iter().map(|(key, object)| declared_of(key, object)).collect();
        // A service that stays on keeps the VLANs that it has given a port, such as those of a moving host.
        let stays =
            |app: &&String| job.file.apps.as_ref().is_none_or(|apps| apps.contains_key(*app));
        let services =
            Vec::from_iter(self.before.apps().keys().filter(stays).map(|it| service_actor(it)));
        known.retain(|it| {
            !services.contains(&it.actor)
                || wanted.contains_key(&(ObjectKind::Port, it.name.clone()))
        });
        let table = job.operations.node.flow_tables.of(dpid).0.into();
        let rules = job.file.list_of(dpid);
        let mut replaced =
            rules.map(|_| rule_flows::left_by_rules(&known, table)).unwrap_or_default();
        // Without this flow, and without one that the node adds for a list, forwarding would stop.
        let has_successor =
            rules.is_some_and(|it| !it.rules.is_empty()) || !list_of(&self.before, dpid).is_empty();
        match rule_flows::default_flow(&known, table)
            .filter(|name| !wanted.contains_key(&(ObjectKind::Flow, name.clone())))
        {
            Some(name) if has_successor => drop(replaced.insert(name)),
            Some(name) => known.retain(|it| it.name != name),
            None => {}
        }
        let (difference, changes) =
            difference::of_objects(wanted, known, |name| job.prune || replaced.contains(name));
        self.report("switches", Difference { dpid: Some(dpid.to_string()), ..difference });
        if changes.is_empty() {
            return Ok(None);
        }
        job.operations.read_changes(dpid, changes).map(Some).map_err(failed(&not_declared(dpid)))
    }

    fn add_switch(&mut self, dpid: Dpid, changes: Changes) -> Result<(), Status> {
        let (job, what) = (Arc::clone(&self.job), &not_declared(dpid));
        let Changes { changes, timeouts, warnings } = changes;
        self.reply.warnings.extend(warnings);
        self.changes_ports |= changes.iter().any(|it| it.kind == ObjectKind::Port);
        let (quota, actor) = (job.operations.node.declared_bytes, &job.requester.actor);
        let room = self.total.add(self.after.declared(), quota, dpid, &changes, actor);
        room.map_err(failed(what))?;
        self.after.check_declare(dpid, None, &changes).map_err(|it| failed(what)(refused(&it)))?;
        check_sizes(&changes).map_err(failed(what))?;
        // Only what is pruned depends on what others declare.
        let removes = changes.iter().any(|it| it.spec.is_none());
        for batch in batches::split(changes) {
            let revision = self.after.declared().get(&dpid).map_or(0, |it| it.revision);
            let (expects, reason) = (removes.then_some(revision), job.requester.reason.clone());
            self.push(what, [Op::declare(dpid, expects, batch, &timeouts, reason)])?;
        }
        if let Some(declared) = self.after.declared().get(&dpid) {
            let named = |warning| format!("switch {}: {warning}", Named(dpid));
            self.reply.warnings.extend(conflicts::warnings(declared, &job.file).map(named));
        }
        Ok(())
    }

    /// Plans the mode, rules, bonds, gateways and expectations.
    fn add_policy(&mut self) -> Result<(), Status> {
        let (job, what) = (Arc::clone(&self.job), "the change was not made");
        let file = &job.file;
        let (before, mut policy) = (Arc::clone(self.before.policy()), file.policy.clone());
        policy.bonds.extend(
            file.switches
                .keys()
                .filter(|_| job.prune)
                .map(|it| Bond { dpid: it.to_string(), ports: Vec::new() }),
        );
        let mut change = read_change(&policy, &file.replaces, &before).map_err(failed(what))?;
        if job.prune {
            let unlisted = file.switches.keys().copied().filter(|&dpid| {
                !list_of(&self.before, dpid).is_empty() && file.list_of(dpid).is_none()
            });
            let unlisted = Some(BTreeSet::from_iter(unlisted)).filter(|it| !it.is_empty());
            change.lists.extend(unlisted.map(|switches| (switches, RuleList::default())));
        } else if let Some(sets) = &mut change.sets {
            *sets = before.sets.clone().into_iter().chain(std::mem::take(sets)).collect();
        }
        let opens = !job.is_tenant && others::open_again(&self.before, file, job.prune);
        change.lists.extend(opens.then(|| ([EVERY_SWITCH].into(), RuleList::default())));
        let sections = file.replaces.len()
            + usize::from(change.mode.is_some())
            + usize::from(!file.policy.bonds.is_empty());
        if sections == 0 && change.lists.is_empty() && change.interfaces.is_none() {
            return Ok(());
        }
        let listed = |dpid| change.lists.iter().any(|(switches, _)| switches.contains(&dpid));
        let checked = job.operations.policy_ops(
            &before,
            &change,
            self.after.declared(),
            &job.requester.reason,
        );
        let (ops, mut reply) = checked.map_err(failed(what))?;
        // Rules come first, so that no new flow or VLAN lets pass what they deny.
        let count = ops.len();
        self.push(what, ops)?;
        self.steps.rotate_right(count);
        if opens || listed(EVERY_SWITCH) {
            let is_same = list_of(&self.before, EVERY_SWITCH) == list_of(&self.after, EVERY_SWITCH);
            self.push(what, others::record(&self.before, file, is_same, &job.requester.reason))?;
        }
        let is_closed = |dpid: &&Dpid| {
            let own = list_of(&self.after, **dpid);
            listed(**dpid) && own.is_empty() && list_of(&self.after, EVERY_SWITCH).denies_by_default
        };
        reply.warnings.extend(file.switches.keys().find(is_closed).map(|dpid| {
            format!(
                "switch {} has no rules of its own, so it has the default deny of \"*\"",
                Named(*dpid)
            )
        }));
        self.reply.warnings.extend(reply.warnings);
        // Each switch shows its own rules.
        reply.changed.retain(|part| !part.starts_with("rules"));
        let changed = reply.changed;
        let removed =
            Vec::from_iter(opens.then(|| "default deny at the other switches".to_owned()));
        if sections > 0 || !changed.is_empty() || opens {
            let same = sections.saturating_sub(changed.len()) as u64;
            self.report("policy", Difference { changed, removed, same, ..Difference::default() });
        }
        Ok(())
    }

    /// Adds the rules to the difference of each switch. Thousands of switches may share a long list, so the lines have a limit.
    fn describe_rules(&mut self) {
        let (file, mut bytes, empty) = (&self.job.file, 0, Arc::default());
        let lists = [&self.before, &self.after].map(|state| own_lists(state.policy()));
        for (&dpid, difference) in file.switches.keys().zip(&mut self.reply.differences) {
            if bytes <= MAX_LISTED_BYTES && (self.job.prune || file.list_of(dpid).is_some()) {
                let [known, wanted] =
                    lists.each_ref().map(|all| all.get(&dpid).copied().unwrap_or(&empty));
                difference::add_rules(difference, known, wanted);
            }
            for names in [&mut difference.added, &mut difference.changed, &mut difference.removed] {
                names.retain(|name| {
                    bytes += name.len() + 4;
                    bytes <= MAX_LISTED_BYTES
                });
            }
        }
        let warning = "the file changes too much to list it all";
        self.reply.warnings.extend((bytes > MAX_LISTED_BYTES).then(|| warning.to_owned()));
    }

    fn add_connections(&mut self, wanted: &Connections) -> Result<(), Status> {
        let (what, reason) = ("no connection was changed", self.job.requester.reason.clone());
        let known = self.before.connections().iter();
        let known =
            known.map(|(name, it)| (name.clone(), (it.pair, is_protected(&self.before, name))));
        let (difference, changes) =
            compare(wanted.clone(), known.collect(), self.job.prune, String::clone);
        let pairs = changes.into_iter().map(|(name, it)| (name, it.map(|(pair, _)| pair)));
        let connect = |changes| Op::Connect { changes, reason: reason.clone() };
        self.push(what, batches::split(pairs.collect()).into_iter().map(connect))?;
        let mut protects: Vec<_> = wanted.iter().map(|(name, it)| (name.clone(), it.1)).collect();
        protects.retain(|(name, wants)| is_protected(&self.after, name) != *wants);
        self.push(what, batches::split(protects).into_iter().map(Op::Protect))?;
        self.report("connections", difference);
        Ok(())
    }

    /// Gives each application its section. Services must be able to plan theirs for the network that results.
    async fn add_apps(&mut self) -> Result<(), Status> {
        let job = Arc::clone(&self.job);
        let mut kept: BTreeMap<String, Value> = BTreeMap::new();
        for (app, items) in self.before.apps() {
            let section = items.get(SECTION).and_then(|it| serde_json::from_str(&it.value).ok());
            kept.extend(section.map(|section| (app.clone(), section)));
        }
        let write = |app, section: Option<Value>| {
            let (key, value) = (SECTION.to_owned(), section.map(|it| it.to_string()));
            AppWrite { app, key, value, expects: None }
        };
        if let Some(wanted) = job.file.apps.clone() {
            let (difference, changes) = compare(wanted, kept.clone(), job.prune, String::clone);
            self.report("apps", difference);
            for (app, section) in changes {
                kept.remove(&app);
                let what = &format!("the section {app} was not changed");
                let write = write(app, section);
                self.after.check_app_write(&write).map_err(|it| failed(what)(refused(&it)))?;
                self.try_service(&write).await.map_err(failed(what))?;
                let (upload, reason) = (job.operations.upload_id(), job.requester.reason.clone());
                self.push(what, Op::set_app(write, upload, reason))?;
            }
        }
        if !self.changes_ports && self.before.policy() == self.after.policy() {
            return Ok(());
        }
        // A service that fails already does not hold back other changes.
        for write in kept.into_iter().map(|(app, section)| write(app, Some(section))) {
            if let Err(status) = self.try_service(&write).await
                && job.operations.check_service(&write, Some(&self.before)).await.is_ok()
            {
                let why = match job.is_tenant {
                    true => "it breaks a service of the cluster".to_owned(),
                    false => format!("it breaks the service {}: {}", write.app, status.message()),
                };
                return Err(failed(NOT_APPLIED)(Status::failed_precondition(why)));
            }
        }
        Ok(())
    }

    /// Adds steps, unless the log would refuse one after the earlier ones.
    fn push(&mut self, what: &str, ops: impl IntoIterator<Item = Op>) -> Result<(), Status> {
        for op in ops {
            let actor = self.job.requester.actor.clone();
            let applied =
                self.after.apply(Command { actor, at_ms: 0, origin: None, op: op.clone() });
            applied.result.map_err(|refusal| failed(what)(refused(&refusal)))?;
            self.steps.push((what.to_owned(), op));
        }
        Ok(())
    }

    fn report(&mut self, section: &str, difference: Difference) {
        self.reply.differences.push(Difference { section: section.to_owned(), ..difference });
    }
}

fn not_declared(dpid: Dpid) -> String {
    format!("nothing was declared for switch {}", Named(dpid))
}

fn list_of(state: &Ownership, dpid: Dpid) -> Arc<RuleList> {
    state.policy().own_list_of(dpid).map(|it| Arc::clone(&it.list)).unwrap_or_default()
}

/// Bytes of the objects and rules that a reply names.
const MAX_LISTED_BYTES: usize = MAX_REPLY / 4 * 3;
