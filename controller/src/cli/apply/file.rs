//! What a file declares.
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

use super::rules::{self, Keys, Rule};
use super::{json, limits};
use crate::cli::exit::{Exit, Failure};
use baton_node::config;
use baton_proto::admin::{
    ConnectionChange, Declaration, Declared, Gateway, Placement, Policy, RuleList, StaticRoute,
};
use baton_server::read_connection;
use migration::ownership::{MAX_SWITCHES, ObjectKind};
use network::connection::Pair;
use network::declared::{Spec, Written};
use network::{MAX_POLICY_BYTES, Mode};
use openflow::Dpid;
use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde_norway::Mapping;
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::path::Path;

/// A file, read and checked.
#[derive(Debug, PartialEq)]
pub(super) struct File {
    pub(super) switches: BTreeMap<Dpid, Desired>,
    /// By name; `None` if the file has no such section.
    pub(super) connections: Option<Connections>,
    /// Its lists name the switches that the file has rules for.
    pub(super) policy: Policy,
    /// The parts of the policy that the file has a section for.
    pub(super) replaces: Vec<String>,
    pub(super) placement: Option<Placement>,
    /// The section of each application.
    pub(super) apps: Option<BTreeMap<String, serde_json::Value>>,
}

/// The hosts of each connection, and whether it is protected.
pub(super) type Connections = BTreeMap<String, (Pair, bool)>;

/// The file, as it is written.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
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
    placement: Option<Placement>,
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
    rules: Option<Vec<Rule>>,
    default: Option<String>,
    stateful: Option<bool>,
}

macro_rules! named_or_not {
    ($($name:ident: $key:ident),*) => {$(
        /// A name, which may be empty, a text and options. The file has the text alone, or a map.
        #[derive(Debug, Default)]
        struct $name(String, String, Options);

        impl $name {
            fn parts(self) -> (String, String, Options) {
                (self.0, self.1, self.2)
            }
        }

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
                Ok(Self(String::new(), text.to_owned(), Options::default()))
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
                Ok(Self(name, $key, Options { adopt, permanent }))
            }
        }
    )*};
}

named_or_not!(Flow: flow, Group: group, Meter: meter);

/// How an object is declared, besides its text.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Options {
    adopt: bool,
    permanent: bool,
}

/// Texts by kind and name.
pub(super) type Texts = BTreeMap<(ObjectKind, String), String>;

/// The desired state of one switch.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Desired {
    pub(super) texts: Texts,
    /// By kind and name, for the objects that have any.
    options: BTreeMap<(String, String), Options>,
}

pub(super) fn read(file: &Path) -> Result<File, Failure> {
    let wrong = |why: String| {
        let what = format!("{}", file.display());
        Failure::new(Exit::Usage, what, why).hint("nothing has changed")
    };
    let text = limits::read(file).and_then(|bytes| config::text::decode(&bytes));
    text.and_then(|text| parse(&text)).map_err(wrong)
}

impl Desired {
    /// Clears the text of each declared object that lacks an option of the file, so that it counts as changed.
    pub(super) fn mark_lacking_options(&self, known: &mut [Declared]) {
        for object in known {
            let Options { adopt, permanent } = self.options_of(&object.kind, &object.name);
            if adopt && !object.adopts || permanent && !object.permanent {
                object.spec.clear();
            }
        }
    }

    /// Gives changes the options that the file has for their objects.
    pub(super) fn add_options(&self, changes: &mut [Declaration]) {
        for change in changes {
            let Options { adopt, permanent } = self.options_of(&change.kind, &change.name);
            (change.adopts, change.permanent) = (adopt, permanent);
        }
    }

    fn options_of(&self, kind: &str, name: &str) -> Options {
        self.options.get(&(kind.to_owned(), name.to_owned())).copied().unwrap_or_default()
    }
}

/// Reads a section whose key is there: without items it is empty, not absent.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    section: D,
) -> Result<Option<T>, D::Error> {
    Option::<T>::deserialize(section).map(|it| Some(it.unwrap_or_default()))
}

pub(super) fn parse(text: &str) -> Result<File, String> {
    limits::check_shape(text)?;
    let text = &json::as_yaml(text).unwrap_or_else(|| {
        let text = config::text::tidy(text);
        json::as_yaml(&text).unwrap_or(text)
    });
    limits::check_aliases(text)?;
    let written: RawFile = serde_norway::from_str(text).map_err(|error| error.to_string())?;
    let (mut policy, replaces) = policy(&written)?;
    let switches = written.switches.0;
    let for_all =
        Keys { rules: written.rules, default: written.default, stateful: written.stateful };
    let has_any = !for_all.list(&Keys::default()).map(|it| it == RuleList::default())?;
    if switches.is_empty() && has_any {
        return Err("rules: they apply to the switches of the file, and it names none; next: list them, as in switches: {s1: , s2: }".to_owned());
    }
    let has_policy = !replaces.is_empty() || !policy.forwarding.is_empty();
    if switches.is_empty()
        && written.connections.is_none()
        && written.placement.is_none()
        && written.apps.is_none()
        && !has_policy
    {
        return Err(
            "it declares nothing; expected switches, gateways, expect, connections, placement or apps"
                .to_owned(),
        );
    }
    let mut own = BTreeMap::<Dpid, Keys>::new();
    let mut wanted = BTreeMap::<Dpid, Desired>::new();
    for (switch, objects) in switches {
        let dpid = config::switch(&switch).ok_or_else(|| {
            format!("switches: {switch:?} is not a switch; expected s1, or a datapath id")
        })?;
        let Objects { flows, groups, meters, ports, rules, default, stateful } =
            objects.unwrap_or_default();
        let flows = flows.into_iter().map(|it| (ObjectKind::Flow, it.parts()));
        let groups = groups.into_iter().map(|it| (ObjectKind::Group, it.parts()));
        let meters = meters.into_iter().map(|it| (ObjectKind::Meter, it.parts()));
        let ports =
            ports.into_iter().map(|it| (ObjectKind::Port, (String::new(), it, Options::default())));
        let all = wanted.entry(dpid).or_default();
        // The same switch may appear under two spellings.
        let (keys, known) = (Keys { rules, default, stateful }, own.entry(dpid).or_default());
        if *known == Keys::default() {
            *known = keys;
        } else if keys != Keys::default() {
            return Err(format!("switch {switch}: its rules are listed twice"));
        }
        for (kind, (name, text, mut options)) in flows.chain(groups).chain(meters).chain(ports) {
            let spec = Written::read(kind, &text).map_err(|error| {
                format!("switch {switch}: {kind} {text:?}: {}", error.explain(&text))
            })?;
            let name = if name.is_empty() { spec.usual_name() } else { name };
            options.permanent &=
                matches!(spec.spec(), Spec::Flow(it) if it.idle_timeout > 0 || it.hard_timeout > 0);
            if options != Options::default() {
                all.options.insert((kind.to_string(), name.clone()), options);
            }
            if all.texts.insert((kind, name.clone()), spec.text().to_owned()).is_some() {
                return Err(format!("switch {switch}: {kind} {name:?} is listed twice"));
            }
        }
    }
    policy.lists = lists(own, &for_all)?;
    Ok(File {
        switches: wanted,
        policy,
        replaces,
        connections: written.connections.map(connections).transpose()?,
        placement: written.placement,
        apps: written
            .apps
            .map(|apps| serde_json::to_value(apps).and_then(serde_json::from_value))
            .transpose()
            .map_err(|error| format!("apps: {error}"))?,
    })
}

/// Returns the sections about the whole network, and the names of those that the file has.
fn policy(file: &RawFile) -> Result<(Policy, Vec<String>), String> {
    let mode = file
        .forwarding
        .as_deref()
        .map(str::parse::<Mode>)
        .transpose()
        .map_err(|why| format!("forwarding: {why}"))?;
    let expect = file
        .expect
        .iter()
        .flatten()
        .map(|it| it.read(false).map_err(|why| format!("expect: {why}")));
    let policy = Policy {
        forwarding: mode.map(|it| it.to_string()).unwrap_or_default(),
        sets: file.sets.as_ref().map(rules::sets).transpose()?.unwrap_or_default(),
        lists: Vec::new(),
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
fn lists(own: BTreeMap<Dpid, Keys>, for_all: &Keys) -> Result<Vec<RuleList>, String> {
    let (mut lists, mut places, mut bytes) = (Vec::<RuleList>::new(), HashMap::new(), 0);
    for (dpid, keys) in own.iter().filter(|(_, keys)| keys.has_list() || for_all.has_list()) {
        let place = *places.entry(keys).or_insert(lists.len());
        if place == lists.len() {
            lists.push(
                keys.list(for_all)
                    .map_err(|why| format!("switch {}: {why}", config::Named(*dpid)))?,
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
