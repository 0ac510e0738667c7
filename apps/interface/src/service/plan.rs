//! What a service wants the switches to have, and its state.

use super::entries::Entry;
use super::{Kind, Network, Place, PortVlans, STATUS, Service};
use crate::{Outcome, SECTION, limits};
use network::declared::{Spec, Written};
use openflow::Dpid;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The result of one call of a service.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// Flows and groups, by switch, kind and name.
    pub objects: BTreeMap<(Dpid, Kind, String), Object>,
    /// Entries of the pipeline by name, each with its stage.
    pub entries: BTreeMap<String, (u32, Arc<Entry>)>,
    /// The parts of the section that [fail](Self::fails).
    pub faults: BTreeSet<String>,
    /// VLAN settings to make or to delete, before all objects. They stay when the section is taken back.
    pub ports: BTreeMap<Place, Option<PortVlans>>,
    /// The service's state of the cluster, as JSON, without its section and its status.
    pub state: BTreeMap<String, String>,
    /// What it [lacks](Self::lacks).
    pub notes: BTreeSet<String>,
    /// Time after which the service is to be called again, even if nothing changes.
    pub again_in_ms: Option<u64>,
    section: Option<String>,
    stage: u32,
}

/// A flow or a group.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Object {
    /// Its stage. The switches have all objects of earlier stages before they get it.
    pub stage: u32,
    /// Its text, as `ovs-ofctl` writes it.
    pub text: String,
}

impl Plan {
    /// Calls a service with its state and its section, which is JSON. A fault counts as an error.
    pub fn of(
        service: &dyn Service,
        network: &Network,
        state: BTreeMap<String, String>,
        section: Option<&str>,
    ) -> Outcome<Self> {
        let mut plan = Self::despite_faults(service, network, state, section)?;
        plan.faults.pop_first().map_or(Ok(plan), |fault| Err(fault.into()))
    }

    /// Calls a service as the leader does.
    pub fn despite_faults(
        service: &dyn Service,
        network: &Network,
        mut state: BTreeMap<String, String>,
        section: Option<&str>,
    ) -> Outcome<Self> {
        state.retain(|key, _| key != SECTION && key != STATUS);
        let mut plan = Self { state, section: section.map(str::to_owned), ..Self::default() };
        service.plan(network, &mut plan)?;
        for (key, value) in &plan.state {
            limits::check_cluster_item(key, Some(value))?;
        }
        Ok(plan)
    }

    /// Reads the section; the default if it is empty or taken back. An error names the key that is wrong.
    pub fn section<T: Default + DeserializeOwned>(&self) -> Outcome<T> {
        let section: serde_json::Value =
            serde_json::from_str(self.section.as_deref().unwrap_or("null"))?;
        Ok(serde_path_to_error::deserialize::<_, Option<T>>(section)?.unwrap_or_default())
    }

    /// Adds a flow, written as for `ovs-ofctl`. It replaces an earlier one with the same table, priority and match.
    pub fn flow(&mut self, dpid: Dpid, flow: &str) -> Outcome {
        self.add(dpid, Kind::Flow, flow)
    }

    /// Adds an entry of the pipeline.
    pub fn entry(&mut self, name: impl Into<String>, entry: Entry) {
        self.entries.insert(name.into(), (self.stage, Arc::new(entry)));
    }

    /// Has the switches ask for the host of an address: in this VLAN, or in all.
    pub fn seek(&mut self, address: std::net::IpAddr, vlan: Option<u16>) {
        self.entry(format!("seek/{address}"), Entry::Seek(address, vlan));
    }

    /// Raises an alarm for a part of the section that cannot be served. The rest of the plan comes into force, and is made again soon.
    pub fn fails(&mut self, why: String) {
        self.faults.insert(why);
        self.again_in(1_000);
    }

    /// Adds a group.
    pub fn group(&mut self, dpid: Dpid, group: &str) -> Outcome {
        self.add(dpid, Kind::Group, group)
    }

    /// Begins the next stage: what follows is installed once all switches have what came before.
    pub fn then(&mut self) {
        self.stage += 1;
    }

    /// Tells the operator of something that the service does without, such as a host that has not been seen.
    pub fn lacks(&mut self, note: String) {
        self.notes.insert(note);
    }

    /// Asks to be called again after this time at the latest.
    pub fn again_in(&mut self, ms: u64) {
        self.again_in_ms = Some(self.again_in_ms.map_or(ms, |earlier| earlier.min(ms)));
    }

    /// Returns the value of a key of the state.
    pub fn get<T: DeserializeOwned>(&self, key: &str) -> Outcome<Option<T>> {
        Ok(self.state.get(key).map(|value| serde_json::from_str(value)).transpose()?)
    }

    /// Sets the value of a key.
    pub fn set<T: Serialize + ?Sized>(&mut self, key: &str, value: &T) -> Outcome {
        self.state.insert(key.to_owned(), serde_json::to_string(value)?);
        Ok(())
    }

    fn add(&mut self, dpid: Dpid, kind: Kind, text: &str) -> Outcome {
        let written =
            Written::read(kind, text).map_err(|error| format!("the {kind} {text:?}: {error}"))?;
        if let Spec::Flow(flow) = written.spec() {
            limits::check_flow(flow)?;
        }
        let object = Object { stage: self.stage, text: written.text().to_owned() };
        self.objects.insert((dpid, kind, written.usual_name()), object);
        Ok(())
    }
}
