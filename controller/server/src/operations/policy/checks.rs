//! Checks a change of the policy against the switches, the known hosts and the expectations.

use super::Proposal;
use crate::operations::declared::{BySwitch, kind_of};
use crate::operations::{Operations, parse};
use baton_node::config::Named;
use baton_proto::admin as proto;
use migration::ownership::{Declarations, Object, ObjectKind};
use network::declared::{PortNames, Setup, Spec, Written};
use network::pipeline::flat;
use network::reach::{self, Broken, Host, Outcome, Site};
use network::rules::Warning;
use network::{Assigned, Policy, Vlans};
use openflow::{Dpid, Version};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use tonic::Status;

/// Warnings about one list.
const MAX_WARNINGS: usize = 20;

impl Operations {
    /// Refuses a change that a switch cannot carry out, or that breaks an expectation. Adds warnings and changes of access to `reply`.
    pub(super) fn check_policy(
        &self,
        Proposal { before, declared: [declared, planned], access, is_tenant, .. }: &Proposal,
        after: &Arc<Policy>,
        listed: &BTreeSet<Dpid>,
        reply: &mut proto::SetPolicyReply,
    ) -> Result<(), Status> {
        for assigned in
            after.lists.iter().filter(|it| it.switches.keys().any(|dpid| listed.contains(dpid)))
        {
            reply.warnings.extend(warnings(after, assigned));
        }
        for &dpid in listed {
            self.check_switch(dpid, after, planned, &mut reply.warnings)?;
        }
        let lists_access =
            *access && !is_tenant && !(reply.changed.is_empty() && declared == planned);
        if after.expectations.is_empty() && !lists_access {
            return Ok(());
        }
        let (topology, hosts) = (self.topology(), self.known_hosts());
        let [now, next] = [(before, declared), (after, planned)].map(|(policy, declared)| Site {
            policy,
            topology: &topology,
            switches: self.switches(declared),
            hosts: &hosts,
        });
        check_expectations(&now, &next, *is_tenant, &mut reply.warnings)?;
        if lists_access {
            let changes = now.changes_to(&next);
            reply.warnings.extend(changes.is_cut.then(|| {
                "there are too many hosts to list every pair that gains or loses access".to_owned()
            }));
            reply.access.extend(changes.pairs.into_iter().map(|it| proto::AccessChange {
                from: it.from.to_string(),
                to: it.to.to_string(),
                change: if it.is_gain { "gains" } else { "loses" }.to_owned(),
                packet: it.packet,
            }));
        }
        Ok(())
    }

    /// Returns the version and the setup of a switch that this node has a session with.
    pub(in crate::operations) fn setup_of(
        &self,
        dpid: Dpid,
        policy: &Arc<Policy>,
    ) -> Option<(Version, Setup)> {
        let (session, port_names) =
            (self.node.registry.session(dpid)?, self.node.registry.port_names(dpid)?);
        let has_pipeline = flat::Switch::has_pipeline(
            session.is_open_vswitch,
            session.version,
            session.guest.is_some(),
        );
        let (policy, table) = (Arc::clone(policy), self.node.flow_tables.of(dpid));
        Some((
            session.version,
            Setup { policy, has_pipeline, table, port_names, ..Setup::default() },
        ))
    }

    /// Returns the VLANs that are declared for a switch.
    pub(in crate::operations) fn vlans_of(&self, dpid: Dpid) -> Vlans {
        vlans(self.node.consensus.read(|state| state.declared().get(&dpid).cloned()).as_ref())
    }

    fn check_switch(
        &self,
        dpid: Dpid,
        policy: &Arc<Policy>,
        declared: &BySwitch,
        warnings: &mut Vec<String>,
    ) -> Result<(), Status> {
        let (Some((version, setup)), name) = (self.setup_of(dpid, policy), Named(dpid)) else {
            return Ok(());
        };
        let missing = policy.rules_of(dpid).and_then(|list| list.missing_port(&*setup.port_names));
        warnings.extend(missing.map(|(index, port)| {
            format!(
                "rule {} of switch {name} names the port {port:?}, which that switch does not have",
                index + 1
            )
        }));
        if setup.has_pipeline {
            return Ok(());
        }
        let switch =
            flat::Switch { dpid, version, setup: &setup, vlans: &vlans(declared.get(&dpid)) };
        let (flows, lacks) = switch.rules();
        let unsuited =
            flows.iter().find_map(|flow| Spec::Flow((*flow.spec).clone()).suits(version).err());
        if let Some(why) = lacks
            .map(|it| it.to_string())
            .or(unsuited.map(|it| format!("OpenFlow {version} cannot express them: {it}")))
        {
            let why = format!(
                "switch {name} cannot have its rules: {why}; that takes Open vSwitch with OpenFlow 1.3 or later, and no guest"
            );
            return Err(Status::failed_precondition(why));
        }
        warnings.extend(switch.allows_slowly().then(|| {
            format!("at switch {name}, every packet that a rule allows passes the controller; `table = 1` in [openflow] ends that, if the switch has several tables")
        }));
        Ok(())
    }

    fn known_hosts(&self) -> Vec<Host> {
        let (directory, mut vlans) = (self.node.registry.hosts.directory(), BTreeMap::new());
        let mut records: Vec<_> = directory.iter().collect();
        records.sort_unstable_by_key(|host| host.station);
        let hosts = records.into_iter().map(|host| {
            let (vlans, vlan) = (
                vlans.entry(host.dpid).or_insert_with(|| self.vlans_of(host.dpid)),
                host.station.vlan,
            );
            let tag = (vlans.enter(host.port, None) != Some(vlan)).then_some(vlan);
            Host {
                mac: host.station.address,
                addresses: directory.addresses_of(host).collect(),
                place: host.place(),
                tag,
            }
        });
        hosts.collect()
    }

    fn switches(&self, declared: &BySwitch) -> BTreeMap<Dpid, reach::Switch> {
        let mut all: BTreeSet<Dpid> = declared.keys().copied().collect();
        self.node.consensus.read(|state| all.extend(state.switches().keys()));
        let mut switches = BTreeMap::new();
        for dpid in all {
            let names = PortNames::clone(&self.node.registry.port_names(dpid).unwrap_or_default());
            let (mut flows, mut ports) = (Vec::new(), Vec::new());
            for ((kind, _), object) in declared.get(&dpid).iter().flat_map(|it| &it.objects) {
                match Spec::read_with(*kind, &object.spec, &names) {
                    Ok(Spec::Flow(flow)) => flows.push(flow),
                    Ok(Spec::Port(port)) => ports.push(port),
                    // An object that names a missing port is not installed.
                    Ok(_) | Err(_) => {}
                }
            }
            switches.insert(dpid, reach::Switch::new(Vlans::new(ports), Rc::new(names), flows));
        }
        switches
    }
}

fn vlans(declared: Option<&Arc<Declarations>>) -> Vlans {
    let ports = declared.iter().flat_map(|it| it.of_kind(ObjectKind::Port));
    Vlans::new(ports.filter_map(|port| port.spec.parse().ok()))
}

/// Returns the declared objects after the changes that a caller has announced.
pub(super) fn with_planned(
    mut all: BySwitch,
    planned: &[proto::Planned],
) -> Result<BySwitch, Status> {
    for proto::Planned { dpid, changes } in planned {
        let objects = &mut Arc::make_mut(all.entry(parse(dpid)?).or_default()).objects;
        for proto::Declaration { kind, name, spec, .. } in changes {
            let kind = kind_of(kind)?;
            let Some(text) = spec else {
                objects.remove(&(kind, name.clone()));
                continue;
            };
            let written = Written::read(kind, text)
                .map_err(|error| Status::invalid_argument(error.explain(text)))?;
            let name = if name.is_empty() { written.usual_name() } else { name.clone() };
            let object = Object { spec: written.text().to_owned(), ..Object::default() };
            objects.insert((kind, name), Arc::new(object));
        }
    }
    Ok(all)
}

/// Refuses an expectation that would not hold. One that is in force and broken already only gives a warning, so repairs can come in steps.
fn check_expectations(
    now: &Site<'_>,
    next: &Site<'_>,
    is_tenant: bool,
    warnings: &mut Vec<String>,
) -> Result<(), Status> {
    let mut earlier = None;
    for ((rule, outcome), number) in next.policy.expectations.iter().zip(next.check()).zip(1..) {
        let name = format!("expectation {number} ({rule})");
        let warning = match outcome {
            Outcome::Holds => continue,
            Outcome::UnknownHosts => {
                format!("{name} is not checked, because its hosts are not known yet")
            }
            Outcome::TooLarge => {
                format!("{name} is not checked, because it covers too many hosts and rules")
            }
            Outcome::Broken(Broken { packet, fate }) => {
                let mut known =
                    now.policy.expectations.iter().zip(earlier.get_or_insert_with(|| now.check()));
                if !known.any(|(it, outcome)| it == rule && matches!(outcome, Outcome::Broken(_))) {
                    let why = if is_tenant {
                        format!("it breaks expectation {number} of the cluster")
                    } else {
                        format!("it breaks {name} with the packet {packet}: {fate}")
                    };
                    return Err(Status::failed_precondition(why));
                }
                format!("{name} is broken already, by the packet {packet}: {fate}")
            }
        };
        warnings.extend((!is_tenant).then_some(warning));
    }
    Ok(())
}

fn warnings(policy: &Policy, assigned: &Assigned) -> Vec<String> {
    let mut switches = assigned.switches.keys();
    let Some((&first, parsed)) =
        switches.next().and_then(|first| Some((first, policy.rules_of(*first)?)))
    else {
        return Vec::new();
    };
    let others =
        if switches.len() == 0 { String::new() } else { format!(" and {} more", switches.len()) };
    let (rules, place) = (&assigned.list.rules, format!("switch {}{others}", Named(first)));
    let rule = |index: usize| format!("rule {} ({})", index + 1, rules[index]);
    let all = parsed.warnings(rules.len());
    let text = |warning: &Warning| match *warning {
        Warning::Shadowed(index, by) => format!(
            "{place}: {} can never match: earlier rules decide all its packets, such as {}",
            rule(index),
            rule(by)
        ),
        Warning::Empty(index) => {
            format!("{place}: {} can never match: it names an empty set", rule(index))
        }
        Warning::LeavesIpv6Open(index) => format!(
            "{place}: {} is for IPv4, and leaves IPv6 open; words like tcp=23 and proto=udp cover both",
            rule(index)
        ),
        Warning::Unchecked(index) => format!(
            "{place}: the list is too long to tell whether the rules from {} on can match",
            index + 1
        ),
    };
    let more = (all.len() > MAX_WARNINGS)
        .then(|| format!("{place}: {} more warnings", all.len() - MAX_WARNINGS));
    all.iter().take(MAX_WARNINGS).map(text).chain(more).collect()
}
