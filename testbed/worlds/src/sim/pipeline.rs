//! The lists of rules of a run, and what a switch must have for each.
//!
//! The virtual switch does not run the pipeline. Its flows are therefore compared with those of an undisturbed installation.

use super::Scripted;
use network::declared::{RULES_PRIORITY, cookie};
use network::pipeline::Stage;
use network::rules::{Rule, RuleList, Verdict};
use network::{Mode, PolicyChange};
use openflow::{Dpid, FlowMod, Version, key, ofctl};
use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;
use vswitch::{Flow, Switch};

/// What a switch has for one list of rules, in switched mode.
#[derive(Clone, Debug)]
pub struct Installation {
    /// The pipeline's flows and all meters, as [`dump`] writes them.
    pub objects: BTreeSet<String>,
    /// The cookies of the flows that enforce the rules.
    guards: BTreeSet<u64>,
}

/// Lists that a run chooses from.
pub(super) const LISTS: usize = 4;

/// The installation of each list, at the switches 1 and 2. The zones of connections differ by switch.
static INSTALLATIONS: [LazyLock<[Installation; LISTS]>; 2] =
    [LazyLock::new(|| install_all(Dpid(1))), LazyLock::new(|| install_all(Dpid(2)))];

impl Installation {
    /// Returns what a cluster without faults installs at a new switch.
    pub fn of(dpid: Dpid, version: Version, rules: RuleList) -> Self {
        let switch = Switch::new(dpid, 2).with_versions(&[version]).with_extensions();
        let mut cluster = Scripted::new(switch, version);
        cluster.change_policy(switched([dpid], rules));
        cluster.connect();
        cluster.run_for(Duration::from_secs(1));
        let flows = cluster.switch.flows().iter();
        let guards = flows.filter(|flow| is_guard(flow)).map(|flow| flow.cookie).collect();
        Self { objects: dump(&cluster.switch), guards }
    }

    /// Returns whether these flows send every packet through all of its rules.
    pub fn is_in_force(&self, flows: &[Flow]) -> bool {
        let found = flows.iter().filter(|flow| self.guards.contains(&flow.cookie));
        !self.guards.is_empty() && found.count() == self.guards.len()
    }
}

/// Returns the pipeline's flows and all meters of a switch, in the notation of `ovs-ofctl`.
pub fn dump(switch: &Switch) -> BTreeSet<String> {
    // A declared flow that drops a port's frames adds flows for the probes from that port, whatever the list is.
    let is_of_port =
        |flow: &Flow| flow.table_id.0 == 0 && takes_probes(flow) && flow.fields.in_port().is_some();
    let flows =
        switch.flows().iter().filter(|flow| Stage::of(flow.cookie).is_some() && !is_of_port(flow));
    let meters = switch.meters().into_iter().map(|meter| ofctl::meter_config(&meter).to_string());
    flows.map(text).chain(meters).collect()
}

/// Returns whether these flows may send a host's packet on: the pipeline forwards, or a user's flow is there.
pub fn forwards(flows: &[Flow]) -> bool {
    let is_entry = |flow: &Flow| {
        Stage::of(flow.cookie) == Some(Stage::Entry) && !is_guard(flow) && !takes_probes(flow)
    };
    flows.iter().any(|flow| is_entry(flow) || cookie::is_declared(flow.cookie))
}

/// Returns whether a flow matches only the Ethertype of LLDP, or that of Baton's other probes.
pub fn takes_probes(flow: &Flow) -> bool {
    matches!(flow.fields.get(key::ETH_TYPE), Some(0x88cc | 0x88b5))
}

/// Returns the change of the policy that gives switches a list of rules, in switched mode.
pub fn switched(switches: impl IntoIterator<Item = Dpid>, rules: RuleList) -> PolicyChange {
    let lists = vec![(switches.into_iter().collect(), rules)];
    PolicyChange { mode: Some(Mode::Switched), lists, ..PolicyChange::default() }
}

/// Returns one of the lists of a run. Two are stateful, and one takes a conjunctive match.
pub(super) fn list(number: usize) -> RuleList {
    let (rules, denies_by_default): (&[_], _) = match number {
        0 => (&[(Verdict::Deny, "tcp,tp_dst=23")], false),
        1 => (&[(Verdict::Deny, "tcp,tp_dst=23"), (Verdict::Allow, "udp,tp_dst=53")], true),
        2 => (&[(Verdict::AllowStateful, "tcp,tp_dst=22")], true),
        _ => (
            &[
                (Verdict::Deny, "from=10.0.0.1|10.0.0.3|10.0.0.5,tcp=21|23|25"),
                (Verdict::AllowStateful, "udp"),
            ],
            false,
        ),
    };
    let rule = |&(verdict, text): &(Verdict, &str)| Rule { verdict, text: text.to_owned() };
    RuleList { rules: rules.iter().map(rule).collect(), denies_by_default }
}

/// Returns the installation of each list at the switch with this index.
pub(super) fn installations(switch: usize) -> &'static [Installation; LISTS] {
    &INSTALLATIONS[switch]
}

fn install_all(dpid: Dpid) -> [Installation; LISTS] {
    std::array::from_fn(|number| Installation::of(dpid, Version::V1_3, list(number)))
}

fn is_guard(flow: &Flow) -> bool {
    match Stage::of(flow.cookie) {
        Some(Stage::Entry) => flow.priority == RULES_PRIORITY,
        stage => stage.is_some_and(|stage| stage <= Stage::Rules),
    }
}

fn text(flow: &Flow) -> String {
    let addition = FlowMod::add()
        .with_table(flow.table_id)
        .with_priority(flow.priority)
        .with_match(flow.fields.clone())
        .with_instructions(flow.instructions.iter().cloned())
        .with_cookie(flow.cookie)
        .with_flags(flow.flags);
    ofctl::flow(&addition).to_string()
}
