//! What the owner of a switch keeps in its tables: the pipeline, the table-miss flow, the overload meter and declared objects.
//!
//! The tests look only at what a seat writes, and at what the switch then has. Time is virtual.

#![allow(clippy::unwrap_used)]

mod declared;
mod edits;
mod pipeline;
mod reactive;
mod repairs;

use network::declared::{Declared, Target};
use network::pipeline::Stage;
use network::rules::{Rule, RuleList, Verdict};
use openflow::ofctl::{self, parse_flow};
use openflow::{Dpid, FlowMod, FlowModCommand, Message, Version};
use std::time::Duration;
use vswitch::{Flow, Switch};
use worlds::sim::pipeline::{Installation, switched};
use worlds::sim::{Scripted, Write};

const DPID: Dpid = Dpid(1);
/// Time for an installation, with the probing of ports.
const SECOND: Duration = Duration::from_secs(1);
/// Time in which an owner counts its flows.
const SOON: Duration = Duration::from_secs(15);
/// Time in which an owner reads all its flows, and has tried again whatever the switch had refused.
const LONG: Duration = Duration::from_secs(90);

/// Returns a cluster whose Open vSwitch is not connected yet.
fn cluster(version: Version) -> Scripted {
    Scripted::new(Switch::new(DPID, 2).with_versions(&[version]).with_extensions(), version)
}

/// Returns a cluster whose switch has the pipeline with these rules.
fn installed(rules: RuleList) -> Scripted {
    let mut cluster = cluster(Version::V1_3);
    cluster.change_policy(switched([DPID], rules));
    cluster.connect();
    cluster.run_for(SECOND);
    cluster.take_writes();
    cluster
}

/// Returns what a new switch gets for these rules.
fn installation(rules: RuleList) -> Installation {
    Installation::of(DPID, Version::V1_3, rules)
}

/// Returns the rules that deny these TCP ports.
fn denying(ports: &[u16]) -> RuleList {
    let deny = |port| Rule { verdict: Verdict::Deny, text: format!("tcp,tp_dst={port}") };
    RuleList { rules: ports.iter().map(deny).collect(), denies_by_default: false }
}

fn flow(text: &str) -> FlowMod {
    parse_flow(text, &()).unwrap()
}

/// Returns a first revision that declares only this flow.
fn only(name: &str, flow: FlowMod) -> Target {
    Target::new(1, [Declared::new(name, flow)], [], [])
}

/// Changes flows as `ovs-ofctl` does.
fn ofctl(cluster: &mut Scripted, change: FlowMod) {
    cluster.send_as_outsider(Message::FlowMod(change)).unwrap();
}

/// Returns a flow-mod for the place of a flow, without a cookie and without actions.
fn at_place_of(flow: &Flow, command: FlowModCommand) -> FlowMod {
    let place = FlowMod::add().with_table(flow.table_id).with_priority(flow.priority);
    FlowMod { command, ..place.with_match(flow.fields.clone()) }
}

fn of_stage(flows: &[Flow], stage: Stage) -> impl Iterator<Item = &Flow> {
    flows.iter().filter(move |flow| Stage::of(flow.cookie) == Some(stage))
}

/// Returns the flow that a write adds.
fn added(write: &Write) -> Option<&FlowMod> {
    match &write.message {
        Message::FlowMod(flow) if flow.command == FlowModCommand::Add => Some(flow),
        _ => None,
    }
}

fn is_deletion(write: &Write) -> bool {
    let deletions = [FlowModCommand::Delete, FlowModCommand::DeleteStrict];
    matches!(&write.message, Message::FlowMod(flow) if deletions.contains(&flow.command))
}

/// Returns the flows that were added, as text.
fn additions(writes: &[Write]) -> Vec<String> {
    writes.iter().filter_map(added).map(|flow| ofctl::flow(flow).to_string()).collect()
}
