//! Completes a switch's declared objects with its setup, and with the flows of its rules if it cannot run the pipeline.

use crate::declared::unless_unchanged;
use crate::dependencies::Dependencies;
use consensus::Tasks;
use migration::Token;
use network::Policy;
use network::declared::{
    Former, Kind, Leftovers, PortNames, Setup, State, Status, Target, UserFlows,
};
use network::pipeline::flat::{self, ENTRIES_STATE, RULE_FLOWS};
use openflow::{Dpid, TableId, Version};
use platform::spawn_blocking;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// The target that a session has built last.
#[derive(Debug, Default)]
pub(crate) struct Builder {
    /// The declared objects that it was built from.
    declared: Arc<Target>,
    target: Arc<Target>,
    /// The switch's token at that time.
    token: Option<Token>,
    /// The revision of the policy that another thread prepares.
    preparing: Option<u64>,
}

/// Rules that a session parses by itself.
const FEW_RULES: usize = 100;
/// Changes of gateways and VLANs that a setup remembers.
const MAX_FORMER: usize = 8;
/// Most switches share their list, so one thread at a time is enough.
static PREPARING: Mutex<()> = Mutex::const_new(());

/// What a setup depends on, besides the declared objects.
pub(crate) struct Inputs {
    pub(crate) dpid: Dpid,
    pub(crate) version: Version,
    pub(crate) is_open_vswitch: bool,
    pub(crate) lacks_port_translation: bool,
    pub(crate) has_guest: bool,
    pub(crate) has_apps: bool,
    pub(crate) table: TableId,
    pub(crate) port_names: Arc<PortNames>,

    /// Whether the cluster was restored from a snapshot.
    pub(crate) is_restored: bool,
    pub(crate) policy: Arc<Policy>,
    pub(crate) entries: Arc<network::entries::Entries>,
    pub(crate) now: Duration,
}

impl Builder {
    /// Returns the last target while another thread parses a long list of rules, so that the session goes on serving.
    ///
    /// A new token ends that wait: the former owner may have installed the list already.
    pub(crate) fn while_preparing(
        &mut self,
        policy: &Arc<Policy>,
        dpid: Dpid,
        token: Option<Token>,
        node: &Dependencies,
    ) -> Option<Arc<Target>> {
        let is_same_term = std::mem::replace(&mut self.token, token) == token && token.is_some();
        let is_known = policy.revision == self.target.setup.policy.revision;
        if !is_same_term || is_known || policy.unprepared(dpid) <= FEW_RULES {
            return None;
        }
        if self.preparing.replace(policy.revision) != Some(policy.revision) {
            let (policy, registry) = (Arc::clone(policy), Arc::clone(&node.registry));
            node.log.spawn("parsing of rules", async move {
                let _turn = PREPARING.lock().await;
                Tasks::join(spawn_blocking(move || policy.prepare(dpid))).await;
                registry.nudge(dpid);
            });
        }
        Some(Arc::clone(&self.target))
    }

    /// Returns all that the switch should have. It is the last target, unless something has changed.
    pub(crate) fn build(&mut self, declared: Arc<Target>, inputs: Inputs) -> Arc<Target> {
        let Inputs {
            dpid,
            version,
            is_open_vswitch,
            lacks_port_translation,
            has_guest,
            has_apps,
            table,
            port_names,
            is_restored,
            policy,
            entries,
            now,
        } = inputs;
        let known = &self.target.setup;
        let is_same = known.revision > 0
            && (known.policy.revision, known.is_open_vswitch) == (policy.revision, is_open_vswitch)
            && known.leftovers.removes_flows == is_restored
            && known.entries.revision == entries.revision
            && Arc::ptr_eq(&known.port_names, &port_names);
        if is_same && Arc::ptr_eq(&declared, &self.declared) {
            return Arc::clone(&self.target);
        }
        let (mut flows, has_new_vlans) = (
            UserFlows::of(&declared.flows),
            declared.vlans.digest() != self.declared.vlans.digest(),
        );
        flows.continues |= has_apps;
        let has_pipeline = flat::Switch::has_pipeline(is_open_vswitch, version, has_guest);
        let setup = match is_same && !has_new_vlans && flows == known.flows {
            true => Arc::clone(known),
            false => Arc::new(Setup {
                revision: known.revision + 1,
                former: self
                    .former(has_new_vlans || policy.interfaces != known.policy.interfaces, now),
                has_pipeline,
                leftovers: Leftovers {
                    keeps_rules: policy.list_of(dpid).is_none(),
                    removes_flows: is_restored,
                },
                has_standard_copy: version >= Version::V1_5,
                vlans_changed_at: (has_new_vlans && known.revision > 0)
                    .then_some(now)
                    .or(known.vlans_changed_at),
                policy,
                entries,
                is_open_vswitch,

                lacks_port_translation,
                table,
                port_names,
                flows,
            }),
        };
        let mut target = Target {
            ports_revision: self.target.ports_revision + 1,
            setup,
            ..Target::clone(&declared)
        };
        if !target.setup.has_pipeline && target.setup.policy.list_of(dpid).is_some() {
            self.add_rules(&mut target, dpid, version);
        }
        (self.declared, self.target) = (declared, Arc::new(target));
        Arc::clone(&self.target)
    }

    /// Returns the former states for the next setup, the newest first.
    fn former(&self, has_changed: bool, until: Duration) -> Vec<Arc<Former>> {
        let (known, vlans) = (&self.target.setup, Arc::clone(&self.declared.vlans));
        let last = has_changed.then(|| {
            Arc::new(Former { until, gateways: known.policy.interfaces.vlans.clone(), vlans })
        });
        last.into_iter().chain(known.former.iter().cloned()).take(MAX_FORMER).collect()
    }

    fn add_rules(&self, target: &mut Target, dpid: Dpid, version: Version) {
        let (rules, lacks) =
            flat::Switch { dpid, version, setup: &target.setup, vlans: &target.vlans }.rules();
        let rules = rules.into_iter().map(|flow| unless_unchanged(flow, &self.target.flows, true));
        let mut flows: Vec<_> = target.flows.iter().cloned().chain(rules).collect();
        flows.sort_by(|one, other| one.name.cmp(&other.name));
        let refused = lacks.map(|_| Status {
            kind: Kind::Flow,
            name: format!("{RULE_FLOWS}all").into(),
            state: State::Unsupported,
        });
        target.unresolved = target.unresolved.iter().cloned().chain(refused).collect();
        (target.flows, target.revision) = (flows.into(), target.revision.max(1));
    }
}

/// Adds the state of the switch's rules to those of its objects. `is_installed` says whether the pipeline is up to date.
pub(crate) fn add_rule_state(states: &mut Vec<Status>, setup: &Setup, is_installed: bool) {
    let mut state = State::Installed;
    if setup.has_pipeline && !is_installed {
        state = State::Pending;
        let ports =
            states.iter_mut().filter(|it| it.kind == Kind::Port && it.state == State::Installed);
        ports.for_each(|port| port.state = State::Pending);
    }
    let rules = states.iter().filter(|it| it.kind == Kind::Flow && it.name.starts_with(RULE_FLOWS));
    let lacking = rules
        .map(|it| &it.state)
        .find(|it| !matches!(it, State::Installed | State::Rewritten | State::Removed));
    let entries = Status {
        kind: Kind::Flow,
        name: format!("{ENTRIES_STATE}{}", setup.entries.revision).into(),
        state: state.clone(),
    };
    let (name, state) = (flat::state_name(&setup.policy).into(), lacking.cloned().unwrap_or(state));
    states.extend([Status { kind: Kind::Flow, name, state }, entries]);
}
