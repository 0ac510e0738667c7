//! Puts the plans of [services](baton_app::service) into force. Runs on the leader.
//!
//! All progress is in the log, so a new leader plans again and goes on. Each write expects the revision that its plan has read.

use super::view;
use crate::cluster::member::Member;
use crate::cluster::owners::Owners;
use baton_app::service::{Network, Plan, STATUS, Service, Status};
use baton_app::{Item, SECTION};
use baton_config::Named;
use baton_log::feed::Feed;
use baton_proto::admin as proto;
use baton_proto::peer::{DeclaredRequest, DeclaredState, DeclaredStates};
use baton_registry::Extensions;
use consensus::MAX_COMMAND_BYTES;
use network::entries::Entry;
use network::pipeline::flat::ENTRIES_STATE;
use openflow::Dpid;
use state::{
    AppWrite, Declaration, Declarations, Done, EntriesChange, ObjectKind, Op, Ownership,
    SERVICE_OBJECTS, is_managed, service_actor,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tokio_stream::StreamExt;

/// One service at one node.
struct Planner {
    name: String,
    service: Arc<dyn Service>,
    member: Member,
    /// The last revision of its entries that all switches have confirmed.
    confirmed: AtomicU64,
}

/// All that a plan and its changes depend on.
#[derive(Clone)]
struct Inputs {
    network: Network,
    unfit: BTreeMap<Dpid, String>,
    items: Arc<BTreeMap<String, Item>>,
    declared: BTreeMap<Dpid, Arc<Declarations>>,
}

/// Why a round has ended early.
enum Stop {
    /// The log has changed, or does not answer.
    Stale,
    /// The operator must know of this.
    Failed(String),
}

type Changes = BTreeMap<Dpid, Vec<Declaration>>;

/// Least time between two rounds with the same section.
const PAUSE: Duration = Duration::from_millis(20);
/// Time after which a round that has failed is repeated.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Time for which objects outlast their plan, for packets that are on their way.
const LINGER: Duration = Duration::from_millis(300);
/// Time that a switch has to install the objects of a stage.
const INSTALL_WITHIN: Duration = Duration::from_secs(30);
/// After all nodes were down, the time in which switches reconnect, and the time from then on in which their hosts answer.
const RECONNECT_WITHIN: Duration = Duration::from_secs(20);
const ANSWER_WITHIN: Duration = Duration::from_secs(4);
/// Notes that a status holds, and bytes of each.
const MAX_NOTES: (usize, usize) = (20, 500);
const MAX_FAULTS: usize = 5;

/// Starts a task for each service. It sleeps until the service has a section.
pub(crate) fn start(member: &Member) {
    let tasks = member.log.consensus.tasks();
    for (name, service) in member.registry.apps.extensions.services.clone() {
        let planner =
            Planner { name, service, member: member.clone(), confirmed: AtomicU64::new(0) };
        tasks.spawn(&format!("service {}", planner.name), planner.run());
    }
}

/// Returns the services that are on.
pub fn list(state: &Ownership, extensions: &Extensions) -> Vec<proto::Service> {
    let service = |(name, _): &(String, _)| {
        let items = state.apps().get(name)?;
        let status: Option<Status> =
            items.get(STATUS).and_then(|it| serde_json::from_str(&it.value).ok());
        let revision = items.get(SECTION).map_or(0, |it| it.revision);
        let Status { objects, notes, error, faults, .. } = status.clone().unwrap_or_default();
        let is_current = status.is_some_and(|it| it.revision == revision);
        let (is_in_force, error) =
            (is_current && error.is_none(), error.filter(|_| is_current).unwrap_or_default());
        Some(proto::Service {
            name: name.clone(),
            is_in_force,
            objects: objects as u64,
            notes,
            faults,
            error,
        })
    };
    extensions.services.iter().filter_map(service).collect()
}

/// Calls a service. A panic counts as an error.
pub async fn plan(
    service: Arc<dyn Service>,
    network: Network,
    items: &BTreeMap<String, Item>,
    section: Option<String>,
) -> Result<Plan, String> {
    let state = items
        .iter()
        .filter(|(key, _)| *key != SECTION)
        .map(|(key, it)| (key.clone(), it.value.clone()))
        .collect();
    let planned = platform::spawn_blocking(move || {
        Plan::despite_faults(&*service, &network, state, section.as_deref())
    })
    .await;
    planned.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
}

impl Planner {
    async fn run(self) {
        let Member { log, registry, .. } = &self.member;
        let (mut leadership, mut feed, mut hosts) =
            (log.consensus.leader(), log.feed.clone(), registry.hosts.watch());
        let mut settled: Option<(Inputs, Option<Instant>)> = None;
        let mut sections = feed.only(|it| it.apps);
        // No node stores the hosts, so the first leader after a restart of all knows none.
        let _ = leadership.wait_for(|leader| leader.is_me).await;
        let knows_none = registry.hosts.directory().iter().next().is_none();
        let mut relearns_until = knows_none.then(|| Instant::now() + RECONNECT_WITHIN);
        while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
            feed.take();
            sections.take();
            hosts.mark_unchanged();
            let mut inputs = log.consensus.read(|state| self.inputs(state));
            inputs.iter_mut().for_each(|it| view::add_hosts(&mut it.network, registry));
            let is_on = inputs.is_some();
            let section = inputs.as_ref().and_then(|it| Some(it.items.get(SECTION)?.revision));
            let is_settled = |inputs: &Inputs| {
                settled.as_ref().is_some_and(|(known, due)| {
                    known.is_like(inputs) && due.is_none_or(|due| due > Instant::now())
                })
            };
            if let Some(inputs) = inputs.filter(|inputs| !is_settled(inputs)) {
                let now = Instant::now();
                if !inputs.lacks_ports() {
                    relearns_until = relearns_until.min(Some(now + ANSWER_WITHIN));
                }
                let again = match relearns_until {
                    Some(end) if now < end && self.relearn(&inputs).await => {
                        Some(RETRY_AFTER.min(end - now))
                    }
                    _ => {
                        relearns_until = None;
                        self.round(&inputs).await
                    }
                };
                settled = Some((inputs, again.map(|after| Instant::now() + after)));
                self.pause(&mut sections, section).await;
                continue;
            }
            settled.take_if(|_| !is_on);
            let due = settled.as_ref().and_then(|(_, due)| *due);
            tokio::select! {
                change = if is_on { feed.next() } else { sections.next() } => {
                    if change.is_none() {
                        return;
                    }
                }
                _ = leadership.changed() => settled = None,
                Ok(()) = hosts.changed(), if is_on => {}
                () = tokio::time::sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
            }
            if is_on {
                self.pause(&mut sections, section).await;
            }
        }
    }

    /// Lets changes of the network gather. A user waits for a section, so one with another revision than `known` ends the pause.
    async fn pause(&self, sections: &mut Feed, known: Option<u64>) {
        let revision =
            |state: &Ownership| Some(state.apps().get(&self.name)?.get(SECTION)?.revision);
        let edited = async {
            while self.member.log.consensus.read(revision) == known
                && sections.next().await.is_some()
            {}
        };
        let _ = timeout(PAUSE, edited).await;
    }

    fn inputs(&self, state: &Ownership) -> Option<Inputs> {
        let items = Arc::clone(state.apps().get(&self.name)?);
        let Member { config, registry, .. } = &self.member;
        let (network, unfit) = view::network(state, registry, &config.flow_tables);
        Some(Inputs { network, unfit, items, declared: state.declared().clone() })
    }

    /// Seeks the hosts that the plan in force does not seek. Returns whether one of them or a port is missing, so that the plan must stay.
    async fn relearn(&self, inputs: &Inputs) -> bool {
        if !inputs.items.contains_key(STATUS) {
            return false;
        }
        let (mut revision, known) = inputs.network.entries.of(&self.name);
        let lacks_ports = inputs.lacks_ports();
        let Ok(Plan { entries, faults, .. }) = self.plan(inputs).await else { return lacks_ports };
        let seeks = entries
            .into_iter()
            .filter(|(name, it)| matches!(*it.1, Entry::Seek(..)) && !known.contains_key(name));
        // With names of their own, they remain news until a whole plan removes them.
        let mut seeks = Vec::from_iter(seeks.map(|(name, it)| (format!("re{name}"), Some(it.1))));
        let is_any_missing = !seeks.is_empty() || lacks_ports && !faults.is_empty();
        seeks.retain(|(name, _)| !known.contains_key(name));
        // The next call repeats a change that has failed.
        if !seeks.is_empty() {
            let _ = self.set_entries(inputs, &mut revision, seeks).await;
        }
        is_any_missing
    }

    async fn plan(&self, inputs: &Inputs) -> Result<Plan, String> {
        let section = inputs.items.get(SECTION).map(|it| it.value.clone());
        plan(Arc::clone(&self.service), inputs.network.clone(), &inputs.items, section).await
    }

    /// Returns the time after which the next round is due, even if nothing changes.
    async fn round(&self, inputs: &Inputs) -> Option<Duration> {
        let section = inputs.items.get(SECTION);
        let mut status =
            Status { revision: section.map_or(0, |it| it.revision), ..Status::default() };
        let done = async {
            let plan = self.plan(inputs).await.map_err(Stop::Failed)?;
            let notes =
                inputs.unfit.values().chain(&plan.faults).chain(&plan.notes).take(MAX_NOTES.0);
            status.faults = plan.faults.iter().take(MAX_FAULTS).map(|it| clip(it)).collect();
            (status.objects, status.notes) =
                (plan.objects.len() + plan.entries.len(), notes.map(|note| clip(note)).collect());
            self.put_in_force(inputs, &plan).await.map(|()| plan)
        };
        let (again, is_over) = match done.await {
            Ok(plan) => (
                plan.again_in_ms.map(Duration::from_millis),
                section.is_none()
                    && plan.objects.is_empty()
                    && plan.entries.is_empty()
                    && plan.state.is_empty(),
            ),
            Err(Stop::Stale) => return Some(PAUSE),
            Err(Stop::Failed(why)) => {
                status.error = Some(clip(&why));
                (Some(RETRY_AFTER), false)
            }
        };
        let status = serde_json::to_string(&status).ok().filter(|_| !is_over);
        self.write(inputs, STATUS, status.as_ref()).await.map_or(Some(PAUSE), |()| again)
    }

    async fn put_in_force(&self, inputs: &Inputs, plan: &Plan) -> Result<(), Stop> {
        let (mut revision, known) = inputs.network.entries.of(&self.name);
        let prefix = format!("{SERVICE_OBJECTS}{}/", self.name);
        let mut revisions = inputs.declared.iter().map(|(dpid, it)| (*dpid, it.revision)).collect();
        let mut stages = BTreeMap::<Option<u32>, Changes>::new();
        let mut want = |stage, dpid, kind, name, spec| {
            stages.entry(stage).or_default().entry(dpid).or_default().push(Declaration {
                kind,
                name,
                spec,
                adopts: false,
            })
        };
        for (&(dpid, port), settings) in &plan.ports {
            want(
                None,
                dpid,
                ObjectKind::Port,
                port.to_string(),
                settings.as_ref().map(ToString::to_string),
            );
        }
        for ((dpid, kind, name), object) in &plan.objects {
            want(
                Some(object.stage),
                *dpid,
                *kind,
                format!("{prefix}{name}"),
                Some(object.text.clone()),
            );
        }
        plan.entries.values().for_each(|(stage, _)| _ = stages.entry(Some(*stage)).or_default());
        for (stage, wanted) in &stages {
            self.carry_out(inputs, wanted, &mut revisions).await?;
            let news = plan
                .entries
                .iter()
                .filter(|(name, it)| Some(it.0) == *stage && known.get(*name) != Some(&it.1));
            self.set_entries(
                inputs,
                &mut revision,
                news.map(|(name, it)| (name.clone(), Some(Arc::clone(&it.1)))).collect(),
            )
            .await?;
        }
        let deleted = inputs.items.keys().filter(|key| {
            ![SECTION, STATUS].contains(&key.as_str()) && !plan.state.contains_key(*key)
        });
        for key in plan.state.keys().chain(deleted) {
            self.write(inputs, key, plan.state.get(key)).await?;
        }
        // A switch that is unfit for a moment keeps what it has. Flows of table 0 lead to the others, and go first.
        let keeps = |dpid| inputs.unfit.contains_key(dpid) && inputs.items.contains_key(SECTION);
        let mut stale = BTreeMap::<bool, Changes>::new();
        for (dpid, declared) in inputs.declared.iter().filter(|(dpid, _)| !keeps(dpid)) {
            for ((kind, name), object) in declared.objects.iter() {
                if name
                    .strip_prefix(&prefix)
                    .filter(|_| is_managed(name, &object.actor))
                    .is_some_and(|it| !plan.objects.contains_key(&(*dpid, *kind, it.to_owned())))
                {
                    let is_inner = *kind != ObjectKind::Flow || object.spec.contains("table=");
                    let removal =
                        Declaration { kind: *kind, name: name.clone(), spec: None, adopts: false };
                    stale.entry(is_inner).or_default().entry(*dpid).or_default().push(removal);
                }
            }
        }
        for removals in stale.values() {
            sleep(LINGER).await;
            self.carry_out(inputs, removals, &mut revisions).await?;
        }
        let (slow, quick): (Vec<_>, Vec<_>) = known
            .into_iter()
            .filter(|(name, _)| !plan.entries.contains_key(name))
            .partition(|(_, it)| it.serves_transit());
        for (stale, pause) in
            [(quick, Duration::ZERO), (slow, LINGER)].into_iter().filter(|(it, _)| !it.is_empty())
        {
            sleep(pause).await;
            self.set_entries(
                inputs,
                &mut revision,
                stale.into_iter().map(|(name, _)| (name, None)).collect(),
            )
            .await?;
        }
        Ok(())
    }

    /// Changes the entries of this `revision`, and waits until the switches have all.
    async fn set_entries(
        &self,
        inputs: &Inputs,
        revision: &mut u64,
        changes: Vec<(String, Option<Arc<Entry>>)>,
    ) -> Result<(), Stop> {
        let change = EntriesChange { service: self.name.clone(), expects: *revision, changes };
        let upload = seat::apps::digest(&(self.member.log.id, &self.name, *revision));
        for op in change.ops(upload).into_iter().filter(|_| !change.changes.is_empty()) {
            if let Done::Declared { revision: next } = self.decide(op).await? {
                *revision = next;
            }
        }
        let has_them = |it: &DeclaredState| {
            it.state == "installed"
                && it.name.strip_prefix(ENTRIES_STATE).and_then(|it| it.parse().ok())
                    >= Some(*revision)
        };
        if self.confirmed.load(Relaxed) != *revision {
            let switches = inputs.network.switches.keys().copied().collect();
            let asks = |_| DeclaredRequest { entries: Some(*revision), ..Default::default() };
            self.await_switches(switches, asks, |_, it| Ok(it.states.iter().any(has_them))).await?;
        }
        self.confirmed.store(*revision, Relaxed);
        Ok(())
    }

    /// Declares those changes that are news, and waits until the switches have made all.
    async fn carry_out(
        &self,
        inputs: &Inputs,
        changes: &Changes,
        revisions: &mut BTreeMap<Dpid, u64>,
    ) -> Result<(), Stop> {
        for (&dpid, changes) in changes {
            let known = |it: &Declaration| {
                Some(&inputs.declared.get(&dpid)?.objects.get(&(it.kind, it.name.clone()))?.spec)
            };
            let mut news: Vec<_> =
                changes.iter().filter(|it| known(it) != it.spec.as_ref()).cloned().collect();
            // Flows use groups.
            news.sort_by_key(|it| it.kind != ObjectKind::Group);
            let size =
                |it: &Declaration| it.name.len() + it.spec.as_ref().map_or(0, String::len) + 16;
            for changes in baton_proto::batch::split(news, MAX_COMMAND_BYTES - 1_024, size)
                .into_iter()
                .filter(|it| !it.is_empty())
            {
                let revision = revisions.entry(dpid).or_default();
                match self
                    .decide(Op::Declare {
                        dpid,
                        expects: Some(*revision),
                        changes,
                        reason: service_actor(&self.name),
                    })
                    .await?
                {
                    Done::Declared { revision: next } => *revision = next,
                    _ => return Err(Stop::Stale),
                }
            }
        }
        let asks = |dpid| DeclaredRequest {
            awaits: revisions.get(&dpid).copied(),
            // The pipeline has the settings of ports.
            entries: changes[&dpid].iter().any(|it| it.kind == ObjectKind::Port).then_some(0),
            ..Default::default()
        };
        self.await_switches(changes.keys().copied().collect(), asks, |dpid, answer| {
            let revision = revisions.get(&dpid).copied().unwrap_or(0);
            Ok(answer.revision >= revision && has_made(dpid, answer, &changes[&dpid])?)
        })
        .await
    }

    /// Waits until switches have made some changes. One that no node is connected to makes them when it returns.
    async fn await_switches(
        &self,
        mut waiting: Vec<Dpid>,
        asks: impl Fn(Dpid) -> DeclaredRequest + Send + Copy,
        is_done: impl Fn(Dpid, &DeclaredStates) -> Result<bool, Stop>,
    ) -> Result<(), Stop> {
        let Member { log, security, registry, .. } = &self.member;
        let connect = || Owners::new(log.id, &log.consensus, security, registry);
        let (mut owners, mut deadline) = (connect(), Instant::now() + INSTALL_WITHIN);
        loop {
            let (asked, mut is_any_silent) = (std::mem::take(&mut waiting), false);
            let mut answers = owners.states(asked.clone(), asks);
            for &dpid in &asked {
                let answer = answers.next().await.flatten();
                let is_connected = log.consensus.read(|state| {
                    state.switches().get(&dpid).is_some_and(|it| !it.connected.is_empty())
                });
                is_any_silent |= answer.is_none();
                if is_connected && !answer.map_or(Ok(false), |it| is_done(dpid, &it))? {
                    waiting.push(dpid);
                }
            }
            drop(answers);
            let Some(&first) = waiting.first() else { return Ok(()) };
            if waiting.len() < asked.len() {
                deadline = Instant::now() + INSTALL_WITHIN;
            } else if Instant::now() >= deadline {
                let (switch, seconds) = (Named(first), INSTALL_WITHIN.as_secs());
                let why = format!("switch {switch} has not confirmed its flows for {seconds} s");
                return Err(Stop::Failed(why));
            }
            if is_any_silent {
                owners = connect();
            }
            // An owner answers early only if the switch moves, or if it runs the last release.
            sleep(PAUSE).await;
            if !log.consensus.leader().borrow().is_me {
                return Err(Stop::Stale);
            }
        }
    }

    /// Writes a key of the service's state, if it differs.
    async fn write(&self, inputs: &Inputs, key: &str, value: Option<&String>) -> Result<(), Stop> {
        let known = inputs.items.get(key);
        if known.map(|it| &it.value) == value {
            return Ok(());
        }
        let expects = Some(known.map_or(0, |it| it.revision));
        let write = AppWrite {
            app: self.name.clone(),
            key: key.to_owned(),
            value: value.cloned(),
            expects,
        };
        self.decide(Op::SetApp { write, reason: service_actor(&self.name) }).await.map(drop)
    }

    async fn decide(&self, op: Op) -> Result<Done, Stop> {
        use state::Refusal::{AppKeyChanged, Redeclared, UploadLost};
        match self
            .member
            .log
            .decide_for(service_actor(&self.name), op)
            .await
            .map(|reply| reply.result)
        {
            Ok(Ok(done)) => Ok(done),
            Err(_) | Ok(Err(Redeclared { .. } | AppKeyChanged { .. } | UploadLost)) => {
                Err(Stop::Stale)
            }
            Ok(Err(refusal)) => Err(Stop::Failed(refusal.to_string())),
        }
    }
}

impl Inputs {
    /// Returns whether a switch has not connected to this node yet.
    fn lacks_ports(&self) -> bool {
        self.network.switches.values().any(|it| it.ports.is_empty())
    }

    /// Returns whether both are the same but for the time.
    fn is_like(&self, other: &Self) -> bool {
        let revisions = |it: &Self| {
            it.declared.iter().map(|(dpid, it)| (*dpid, it.revision)).collect::<Vec<_>>()
        };
        (&self.unfit, &self.items, revisions(self))
            == (&other.unfit, &other.items, revisions(other))
            && self.network == Network { unix_ms: self.network.unix_ms, ..other.network.clone() }
    }
}

/// Returns whether a switch has made these changes, or that it will not.
fn has_made(dpid: Dpid, answer: &DeclaredStates, changes: &[Declaration]) -> Result<bool, Stop> {
    let states: BTreeMap<_, _> =
        answer.states.iter().map(|it| ((&*it.kind, &*it.name), it)).collect();
    let mut found = changes.iter().filter_map(|it| states.get(&(it.kind.name(), &*it.name)));
    match found.find(|it| {
        !["installed", "rewritten", "removed", "no-port", "on-link"].contains(&&*it.state)
    }) {
        None => Ok(true),
        Some(it) if it.state == "pending" => Ok(false),
        Some(it) => Err(Stop::Failed(format!(
            "switch {} does not take {}: {} {}",
            Named(dpid),
            it.name,
            it.state,
            it.error
        ))),
    }
}

fn clip(text: &str) -> String {
    text[..text.floor_char_boundary(MAX_NOTES.1)].to_owned()
}
