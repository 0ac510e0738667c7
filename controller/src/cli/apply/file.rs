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
//! connections:
//!   - hosts: [10.0.0.1, 10.0.0.2]
//! ```

use super::rules::{self, MAX_RULES};
use super::{json, limits};
use crate::cli::exit::{Exit, Failure};
use baton_node::config;
use baton_proto::admin::{ConnectionChange, Declaration, Declared, Placement};
use baton_server::read_connection;
use migration::ownership::{MAX_OBJECTS, MAX_SWITCHES, ObjectKind};
use network::connection::Pair;
use network::declared::{Spec, Written};
use openflow::Dpid;
use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, Deserializer, MapAccess, Visitor};
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

/// A file, read and checked.
#[derive(Debug, PartialEq)]
pub(super) struct File {
    pub(super) switches: BTreeMap<Dpid, Desired>,
    /// By name; `None` if the file has no such section.
    pub(super) connections: Option<BTreeMap<String, Pair>>,
    pub(super) placement: Option<Placement>,
}

/// The file, as it is written.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    #[serde(default)]
    switches: Switches,
    /// For every switch of the file, after its own.
    #[serde(default)]
    rules: Vec<Rule>,
    connections: Option<Vec<ConnectionChange>>,
    placement: Option<Placement>,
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

/// An access rule. The first rule that matches a packet decides.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Rule {
    allow: Option<String>,
    deny: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Objects {
    flows: Vec<Flow>,
    groups: Vec<Group>,
    meters: Vec<Meter>,
    ports: Vec<String>,
    rules: Vec<Rule>,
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
    texts: Texts,
    /// By kind and name, for the objects that have any.
    options: BTreeMap<(String, String), Options>,
    /// Matches, and whether each allows its packets.
    rules: Vec<(String, bool)>,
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

    /// Returns all texts, rules as flows of table 0; Baton's own flows are in `table`.
    pub(super) fn texts(&self, table: u32) -> Result<Texts, String> {
        let mut texts = self.texts.clone();
        if self.rules.is_empty() {
            return Ok(texts);
        }
        if table == 0 && self.rules.iter().any(|(_, allows)| *allows) {
            let why = "rules: allowed packets continue to Baton's own flows, which need a table of their own; next: set \
                       `table = 1` in the section [openflow] of every node, and restart them one by one";
            return Err(why.to_owned());
        }
        for flow in rules::flows(&self.rules, table).map_err(|error| error.to_string())? {
            let name = flow.usual_name();
            if texts.insert((ObjectKind::Flow, name.clone()), flow.text().to_owned()).is_some() {
                return Err(format!(
                    "rules: flow {name:?} has the same match and priority as a rule"
                ));
            }
        }
        Ok(texts)
    }
}

/// Returns the match of a rule, and whether it allows its packets.
fn rule(rule: Rule) -> Result<(String, bool), String> {
    let (text, allows) = match rule {
        Rule { allow: Some(text), deny: None } => (text, true),
        Rule { allow: None, deny: Some(text) } => (text, false),
        _ => return Err("rules: expected either allow or deny, each with a match".to_owned()),
    };
    let fields = Written::read_match(&text).map_err(|error| {
        let expected = "expected a match, like tcp,nw_src=10.0.0.0/24,tp_dst=23";
        format!("rules: {text:?}: {expected}: {}", error.explain(&text))
    })?;
    Ok((fields, allows))
}

pub(super) fn parse(text: &str) -> Result<File, String> {
    limits::check_shape(text)?;
    let text = &json::as_yaml(text).unwrap_or_else(|| {
        let text = config::text::tidy(text);
        json::as_yaml(&text).unwrap_or(text)
    });
    limits::check_aliases(text)?;
    let written: RawFile = serde_norway::from_str(text).map_err(|error| error.to_string())?;
    let switches = written.switches.0;
    if switches.is_empty()
        && written.connections.is_none()
        && written.placement.is_none()
        && written.rules.is_empty()
    {
        return Err("it declares nothing; expected switches, connections or placement".to_owned());
    }
    let for_all = written.rules.into_iter().map(rule).collect::<Result<Vec<_>, _>>()?;
    if switches.is_empty() && !for_all.is_empty() {
        return Err("rules: they apply to the switches of the file, and it names none".to_owned());
    }
    if for_all.len() * switches.len() > MAX_OBJECTS {
        let (rules, switches) = (for_all.len(), switches.len());
        return Err(format!(
            "rules: {rules} rules at {switches} switches; a cluster keeps at most {MAX_OBJECTS} objects"
        ));
    }
    let mut wanted = BTreeMap::<Dpid, Desired>::new();
    for (switch, objects) in switches {
        let dpid = config::switch(&switch).ok_or_else(|| {
            format!("switches: {switch:?} is not a switch; expected s1, or a datapath id")
        })?;
        let Objects { flows, groups, meters, ports, rules } = objects.unwrap_or_default();
        let flows = flows.into_iter().map(|it| (ObjectKind::Flow, it.parts()));
        let groups = groups.into_iter().map(|it| (ObjectKind::Group, it.parts()));
        let meters = meters.into_iter().map(|it| (ObjectKind::Meter, it.parts()));
        let ports =
            ports.into_iter().map(|it| (ObjectKind::Port, (String::new(), it, Options::default())));
        let all = wanted.entry(dpid).or_default();
        // The same switch may appear under two spellings.
        if all.rules.len() <= for_all.len() {
            all.rules = rules.into_iter().map(rule).collect::<Result<_, _>>()?;
            all.rules.extend(for_all.iter().cloned());
        } else if !rules.is_empty() {
            return Err(format!("switch {switch}: its rules are listed twice"));
        }
        if all.rules.len() > MAX_RULES {
            return Err(format!(
                "switch {switch}: {} rules; the maximum is {MAX_RULES}",
                all.rules.len()
            ));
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
    Ok(File {
        switches: wanted,
        connections: written.connections.map(connections).transpose()?,
        placement: written.placement,
    })
}

fn connections(written: Vec<ConnectionChange>) -> Result<BTreeMap<String, Pair>, String> {
    let mut all = BTreeMap::new();
    for connection in written {
        let read = read_connection(&connection);
        let (name, pair) = read.map_err(|error| format!("connections: {}", error.message()))?;
        let pair =
            pair.ok_or("connections: each needs its hosts, like hosts: [10.0.0.1, 10.0.0.2]")?;
        if all.insert(name.clone(), pair).is_some() {
            return Err(format!("connections: {name} is listed twice"));
        }
    }
    Ok(all)
}
