//! What a file for `baton apply` declares.
//!
//! ```yaml
//! switches:
//!   s1:
//!     flows:
//!       - priority=100,tcp,tp_dst=23,actions=drop
//!       - { name: left, flow: "in_port=1,actions=output:2" }
//!     groups:
//!       - group_id=1,type=select,bucket=output:1,bucket=output:2
//!     meters:
//!       - meter=1,kbps,band=type=drop,rate=1000
//!     ports:
//!       - port=1,tag=10
//! rules:
//!   - allow: tcp,nw_src=10.0.0.5,tp_dst=23
//!   - deny: tcp,tp_dst=23
//! gateways:
//!   - { vlan: 10, address: 10.0.10.1/24 }
//! connections:
//!   - hosts: [10.0.0.1, 10.0.0.2]
//! ```

mod footprint;
mod json;
pub mod limits;
mod placement;
mod range_syntax;
mod ranges;
pub(crate) mod rule_flows;
mod rules;
mod scalars;
#[cfg(test)]
mod tests;

pub(crate) use footprint::Footprint;
pub use rule_flows::rules_among;

use super::{Names, read_connection};
use crate::cost;
use baton_proto::admin::{
    Bond, ConnectionChange, Gateway, Placement, Policy, RuleList, StaticRoute,
};
use baton_transport::memory::Reservation;
use network::connection::Pair;
use network::declared::{Spec, Written};
use network::{EVERY_SWITCH, MAX_POLICY_BYTES, Mode};
use openflow::Dpid;
use ranges::Ranges;
use rules::{Keys, Rule};
use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde_norway::Mapping;
use state::{MAX_SWITCHES, ObjectKind};
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use tonic::Status;

/// A file, read and checked.
#[derive(Debug, PartialEq)]
pub(crate) struct File {
    pub(crate) switches: BTreeMap<Dpid, Desired>,
    /// By the text of each object, which saves the plan from parsing it again.
    pub(crate) footprints: HashMap<String, Footprint>,
    /// By name; `None` if the file has no such section.
    pub(crate) connections: Option<Connections>,
    /// Its lists name the switches that the file has rules for.
    pub(crate) policy: Policy,
    /// For each of those switches, the place of its list.
    list_places: HashMap<String, usize>,
    /// Whether it has `*` among its switches only because of a `default: deny` at its top.
    pub(crate) closes_others: bool,
    /// The parts of the policy that the file has a section for.
    pub(crate) replaces: Vec<String>,
    pub(crate) placement: Option<Placement>,
    /// The section of each application.
    pub(crate) apps: Option<BTreeMap<String, serde_json::Value>>,
}

/// The hosts of each connection, and whether it is protected.
pub(crate) type Connections = BTreeMap<String, (Pair, bool)>;

/// The file, as it is written.
#[derive(Debug, Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "the contents of a file: a map with keys such as `switches`"
)]
struct RawFile {
    #[serde(default)]
    switches: Switches,
    /// For every switch of the file, after its own.
    #[serde(default, deserialize_with = "present")]
    rules: Option<Vec<Rule>>,
    default: Option<String>,
    stateful: Option<bool>,
    forwarding: Option<String>,
    #[serde(default, deserialize_with = "present")]
    sets: Option<Mapping>,
    #[serde(default, deserialize_with = "present")]
    gateways: Option<Vec<Gateway>>,
    #[serde(default, deserialize_with = "present")]
    routes: Option<Vec<StaticRoute>>,
    #[serde(default, deserialize_with = "present")]
    expect: Option<Vec<Rule>>,
    connections: Option<Vec<ConnectionChange>>,
    placement: Option<placement::Section>,
    /// Unlike a map of JSON, this refuses a repeated key at any depth.
    #[serde(default, deserialize_with = "present")]
    apps: Option<Mapping>,
}

/// The section `switches`. A plain map would drop the objects of a switch that is listed twice.
#[derive(Debug, Default)]
struct Switches(BTreeMap<String, Option<Objects>>);

impl<'de> Deserialize<'de> for Switches {
    fn deserialize<D: Deserializer<'de>>(section: D) -> Result<Self, D::Error> {
        section.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Switches {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(switch) = map.next_key::<String>()? {
            if self.0.contains_key(&switch) {
                return Err(de::Error::custom(format!("{switch} is listed twice")));
            }
            if self.0.len() == MAX_SWITCHES {
                return Err(de::Error::custom(format!(
                    "more than {MAX_SWITCHES} switches, which is the maximum"
                )));
            }
            self.0.insert(switch, map.next_value()?);
        }
        Ok(self)
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Objects {
    flows: Vec<Flow>,
    groups: Vec<Group>,
    meters: Vec<Meter>,
    ports: Vec<String>,
    #[serde(deserialize_with = "present")]
    bonds: Option<Vec<Vec<serde_norway::Value>>>,
    #[serde(deserialize_with = "present")]
    rules: Option<Vec<Rule>>,
    default: Option<String>,
    stateful: Option<bool>,
}

macro_rules! named_or_not {
    ($($name:ident: $key:ident),*) => {$(
        /// A name, which may be empty, and an object. The file has the text alone, or a map.
        #[derive(Debug, Default)]
        struct $name(String, Entry);

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(object: D) -> Result<Self, D::Error> {
                object.deserialize_any(Self::default())
            }
        }

        impl<'de> Visitor<'de> for $name {
            type Value = Self;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "a text, or a map with `name` and `{}`", stringify!($key))
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Self, E> {
                Ok(Self(String::new(), Entry::plain(text)))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self, A::Error> {
                #[derive(Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Named {
                    #[serde(default)]
                    name: String,
                    $key: String,
                    #[serde(default)]
                    adopt: bool,
                    #[serde(default)]
                    permanent: bool,
                }
                let Named { name, $key, adopt, permanent } = Named::deserialize(MapAccessDeserializer::new(map))?;
                Ok(Self(name, Entry { text: $key, adopt, permanent }))
            }
        }
    )*};
}

named_or_not!(Flow: flow, Group: group, Meter: meter);

/// The objects of one switch, by kind and name.
pub(crate) type Desired = BTreeMap<(ObjectKind, String), Entry>;

/// The text of an object, and its options.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Entry {
    pub(crate) text: String,
    pub(crate) adopt: bool,
    pub(crate) permanent: bool,
}

impl Entry {
    fn plain(text: &str) -> Self {
        Self { text: text.to_owned(), ..Self::default() }
    }
}

impl File {
    /// Returns the rules that the file has for a switch.
    pub(crate) fn list_of(&self, dpid: Dpid) -> Option<&RuleList> {
        self.policy.lists.get(*self.list_places.get(&dpid.to_string())?)
    }

    /// Returns whether it has a section that concerns more than its switches.
    pub(crate) fn concerns_cluster(&self) -> bool {
        let has_policy = !self.replaces.is_empty() || !self.policy.forwarding.is_empty();
        has_policy || self.connections.is_some() || self.placement.is_some() || self.apps.is_some()
    }
}

/// Reads a section whose key is there: without items it is empty, not absent.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    section: D,
) -> Result<Option<T>, D::Error> {
    Option::<T>::deserialize(section).map(|it| Some(it.unwrap_or_default()))
}

/// Reads a file. Each step first reserves its `memory`, which must last as long as the file and its plan.
///
/// If it `may_close` other switches, a `default: deny` at its top counts as naming `*`.
pub(crate) fn parse_within(
    text: &str,
    names: &Names,
    may_close: bool,
    memory: &mut Reservation,
) -> Result<File, Status> {
    limits::check_length(text.len()).map_err(Status::invalid_argument)?;
    let written = cost::of_yaml(text.as_bytes());
    memory.grow_to(written)?;
    let text = &json::as_yaml(text).unwrap_or_else(|| {
        let text = baton_config::text::tidy(text);
        json::as_yaml(&text).unwrap_or(text)
    });
    let bytes = written.max(limits::alias_cost(text).map_err(Status::invalid_argument)?);
    memory.grow_to(bytes)?;
    let mut ranges = Ranges::new(memory, bytes);
    read(text, names, may_close, &mut ranges)
        .map_err(|why| ranges.shortage.unwrap_or_else(|| Status::invalid_argument(why)))
}

#[cfg(test)]
pub(crate) fn parse(text: &str) -> Result<File, String> {
    parse_within(text, &Names::default(), false, &mut Reservation::default())
        .map_err(|status| status.message().to_owned())
}

fn read(
    text: &str,
    names: &Names,
    may_close: bool,
    ranges: &mut Ranges<'_>,
) -> Result<File, String> {
    let written: RawFile = limits::read(&scalars::protect(text)?)?;
    let (mut policy, replaces) = policy(&written, ranges)?;
    let mut switches = written.switches.0;
    let for_all =
        Keys { rules: written.rules, default: written.default, stateful: written.stateful };
    let shared = for_all.list(&Keys::default(), ranges)?;
    if switches.is_empty() && shared != RuleList::default() {
        return Err("rules: they apply to the switches of the file, and it names none; next: list them, as in switches: {s1: , s2: }, or all, as in switches: {'*': }".to_owned());
    }
    let closes_others = shared.default_deny && may_close && !switches.contains_key("*");
    switches.extend(closes_others.then(|| ("*".to_owned(), None)));
    let mut own = BTreeMap::<Dpid, Keys>::new();
    let mut wanted = BTreeMap::<Dpid, Desired>::new();
    let mut footprints = HashMap::new();
    for (switch, objects) in switches {
        let dpid = match switch.as_str() {
            "*" => EVERY_SWITCH,
            name => names.switch(name).map_err(|why| format!("switches: {why}"))?,
        };
        let Objects { flows, groups, meters, ports, bonds, rules, default, stateful } =
            objects.unwrap_or_default();
        let mut ports =
            ranges.ports(ports).map_err(|why| format!("switch {switch}: ports: {why}"))?;
        if dpid == EVERY_SWITCH
            && (flows.len() + groups.len() + meters.len() + ports.len() > 0 || bonds.is_some())
        {
            return Err("switch *: it takes only rules, default and stateful".to_owned());
        }
        let vlans = if bonds.is_some() { vlans_by_port(&ports) } else { BTreeMap::new() };
        for members in bonds.into_iter().flat_map(|all| all.into_iter().chain([Vec::new()])) {
            let members = members.iter().map(rules::word).collect::<Result<Vec<_>, _>>();
            let members = members.and_then(|it| share_vlans(&it, &vlans, &mut ports).map(|()| it));
            policy.bonds.push(Bond {
                dpid: dpid.to_string(),
                ports: members.map_err(|why| format!("switch {switch}: bonds: {why}"))?,
            });
        }
        let flows = flows.into_iter().map(|it| (ObjectKind::Flow, it.0, it.1));
        let groups = groups.into_iter().map(|it| (ObjectKind::Group, it.0, it.1));
        let meters = meters.into_iter().map(|it| (ObjectKind::Meter, it.0, it.1));
        let ports = ports.iter().map(|it| (ObjectKind::Port, String::new(), Entry::plain(it)));
        let all = wanted.entry(dpid).or_default();
        // The same switch may appear under two spellings.
        let (keys, known) = (Keys { rules, default, stateful }, own.entry(dpid).or_default());
        if *known == Keys::default() {
            *known = keys;
        } else if keys != Keys::default() {
            return Err(format!("switch {switch}: its rules are listed twice"));
        }
        for (kind, name, entry) in flows.chain(groups).chain(meters).chain(ports) {
            let Entry { text, adopt, mut permanent } = entry;
            let spec = Written::read(kind, &text).map_err(|error| {
                format!("switch {switch}: {kind} {text:?}: {}", error.explain(&text))
            })?;
            let footprint =
                footprints.entry(spec.text().to_owned()).or_insert_with(|| Footprint::of(&spec));
            let name = if name.is_empty() { footprint.place.clone() } else { name };
            permanent &=
                matches!(spec.spec(), Spec::Flow(it) if it.idle_timeout > 0 || it.hard_timeout > 0);
            let entry = Entry { text: spec.text().to_owned(), adopt, permanent };
            if all.insert((kind, name.clone()), entry).is_some() {
                return Err(format!("switch {switch}: {kind} {name:?} is listed twice"));
            }
        }
    }

    policy.lists = lists(own, &for_all, ranges)?;
    let list_places = policy
        .lists
        .iter()
        .enumerate()
        .flat_map(|(place, list)| list.switches.iter().map(move |dpid| (dpid.clone(), place)));
    let file = File {
        list_places: list_places.collect(),
        closes_others,
        switches: wanted,
        footprints,
        policy,
        replaces,
        connections: written.connections.map(connections).transpose()?,
        placement: written
            .placement
            .map(|section| section.resolve(names))
            .transpose()
            .map_err(|why| format!("placement: {why}"))?,
        apps: written
            .apps
            .map(|apps| serde_json::to_value(apps).and_then(serde_json::from_value))
            .transpose()
            .map_err(|error| format!("apps: {error}"))?,
    };
    if file.switches.is_empty() && !file.concerns_cluster() {
        let expected = "switches, gateways, expect, connections, placement or apps";
        return Err(format!("it declares nothing; expected {expected}"));
    }
    Ok(file)
}

fn vlans_by_port(ports: &[String]) -> BTreeMap<String, String> {
    let read = ports.iter().filter_map(|text| Written::read(ObjectKind::Port, text).ok());
    read.filter_map(|port| Some((port.usual_name(), port.text().split_once(',')?.1.to_owned())))
        .collect()
}

/// Gives all members of a bond the `vlans` that one of them has, and adds those to `ports`.
fn share_vlans(
    members: &[String],
    vlans: &BTreeMap<String, String>,
    ports: &mut Vec<String>,
) -> Result<(), String> {
    let mut known = members.iter().filter_map(|member| vlans.get(member));
    let Some(first) = known.next() else { return Ok(()) };
    if known.any(|other| other != first) {
        return Err(format!("the ports {} have different VLANs", members.join(", ")));
    }
    let others = members.iter().filter(|member| !vlans.contains_key(*member));
    ports.extend(others.map(|member| format!("port={member},{first}")));
    Ok(())
}

/// Returns the sections about the whole network, and the names of those that the file has.
fn policy(file: &RawFile, ranges: &mut Ranges<'_>) -> Result<(Policy, Vec<String>), String> {
    let mode = file
        .forwarding
        .as_deref()
        .map(str::parse::<Mode>)
        .transpose()
        .map_err(|why| format!("forwarding: {why}"))?;
    let sets = file.sets.as_ref().map(|section| rules::sets(section, ranges)).transpose()?;
    let expect = file
        .expect
        .iter()
        .flatten()
        .map(|it| it.read(false, ranges).map_err(|why| format!("expect: {why}")));
    let policy = Policy {
        forwarding: mode.map(|it| it.to_string()).unwrap_or_default(),
        sets: sets.unwrap_or_default(),
        lists: Vec::new(),
        bonds: Vec::new(),
        gateways: file.gateways.clone().unwrap_or_default(),
        routes: file.routes.clone().unwrap_or_default(),
        expect: expect.collect::<Result<_, _>>()?,
    };
    let sections = [
        ("sets", file.sets.is_some()),
        ("gateways", file.gateways.is_some()),
        ("routes", file.routes.is_some()),
        ("expect", file.expect.is_some()),
    ];
    Ok((
        policy,
        sections
            .into_iter()
            .filter(|(_, is_there)| *is_there)
            .map(|(name, _)| name.to_owned())
            .collect(),
    ))
}

/// Returns the lists of the switches that have any; those with the same keys share one.
fn lists(
    own: BTreeMap<Dpid, Keys>,
    for_all: &Keys,
    ranges: &mut Ranges<'_>,
) -> Result<Vec<RuleList>, String> {
    let (mut lists, mut places, mut bytes) = (Vec::<RuleList>::new(), HashMap::new(), 0);
    for (dpid, keys) in own.iter().filter(|(_, keys)| keys.has_list() || for_all.has_list()) {
        let place = *places.entry(keys).or_insert(lists.len());
        if place == lists.len() {
            lists.push(
                keys.list(for_all, ranges)
                    .map_err(|why| format!("switch {}: {why}", baton_config::Named(*dpid)))?,
            );
            bytes += lists[place].rules.iter().map(|rule| rule.packets.len() + 2).sum::<usize>();
        }
        if bytes > MAX_POLICY_BYTES {
            return Err(format!(
                "rules: they take more than {MAX_POLICY_BYTES} bytes, which is the maximum; next: let switches share a list"
            ));
        }
        lists[place].switches.push(dpid.to_string());
    }
    Ok(lists)
}

fn connections(written: Vec<ConnectionChange>) -> Result<Connections, String> {
    let mut all = BTreeMap::new();
    for connection in written {
        let read = read_connection(&connection);
        let (name, pair) = read.map_err(|error| format!("connections: {}", error.message()))?;
        let pair =
            pair.ok_or("connections: each needs its hosts, like hosts: [10.0.0.1, 10.0.0.2]")?;
        if all.insert(name.clone(), (pair, connection.protect)).is_some() {
            return Err(format!("connections: {name} is listed twice"));
        }
    }
    Ok(all)
}
