//! The section `chains` of an `apply` file.

use baton_app::Outcome;
use baton_app::openflow::{key, ofctl};
use baton_app::service::entries::Function;
use baton_app::service::{Network, Place};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Section {
    pub(crate) functions: BTreeMap<String, Wiring>,
    pub(crate) classes: Vec<Class>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Wiring {
    #[serde(rename = "in")]
    input: String,
    #[serde(rename = "out")]
    output: String,
    /// Its addresses at these ports, if it routes.
    pub(crate) router: Option<[IpAddr; 2]>,
    pub(crate) spare: Option<String>,
    pub(crate) check: Option<bool>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Class {
    pub(crate) name: String,
    #[serde(rename = "match")]
    pub(crate) frames: String,
    pub(crate) through: Vec<String>,
}

const MAX_CLASSES: usize = 1_000;
/// The fields that a match may have: those with a counterpart in a reply.
const FIELDS: [&str; 9] = [
    "dl_src", "dl_dst", "nw_src", "nw_dst", "ipv6_src", "ipv6_dst", "tp_src", "tp_dst", "nw_proto",
];

impl Section {
    /// Checks what does not depend on the network.
    pub(crate) fn check(&self) -> Outcome {
        if self.classes.len() > MAX_CLASSES {
            return Err(format!("there may be {MAX_CLASSES} classes").into());
        }
        for (name, wiring) in &self.functions {
            if wiring
                .spare
                .as_ref()
                .is_some_and(|spare| spare == name || !self.functions.contains_key(spare))
            {
                return Err(format!("functions.{name}: its spare must be another function").into());
            }
        }
        self.classes.iter().try_for_each(|it| {
            it.check(self).map_err(|why| format!("class {}: {why}", it.name).into())
        })
    }
}

impl Wiring {
    /// Finds its ports, and adds them to those that are `taken`.
    pub(crate) fn resolve(
        &self,
        name: &str,
        network: &Network,
        taken: &mut BTreeSet<Place>,
    ) -> Outcome<Function> {
        // A leader without a session knows no names, and keeps the ports that the function has.
        let is_unseen =
            |it: &Function| network.switches.get(&it.dpid).is_none_or(|view| view.ports.is_empty());
        let kept = network.entries.functions().find(|([_, entry], it)| {
            entry.strip_prefix("function/") == Some(name) && is_unseen(it)
        });
        let place = |text, side: usize| {
            network
                .place(text)
                .or_else(|why| kept.map(|(_, it)| (it.dpid, it.ports[side])).ok_or(why))
        };
        let places @ [(dpid, input), (other, output)] =
            [place(&self.input, 0)?, place(&self.output, 1)?];
        if dpid != other {
            return Err("in and out must be ports of one switch".into());
        }
        if let Some(link) = network
            .links
            .iter()
            .find(|link| places.contains(&link.from) && !places.contains(&link.to))
        {
            return Err(format!("{} leads to another switch", network.name_of(link.from)).into());
        }
        if let Some(place) = places.into_iter().find(|place| !taken.insert(*place)) {
            return Err(format!("{} is used twice", network.name_of(place)).into());
        }
        Ok(Function { dpid, ports: [input, output], router: None })
    }
}

impl Class {
    fn check(&self, section: &Section) -> Outcome {
        if self.through.iter().collect::<BTreeSet<_>>().len() < self.through.len() {
            return Err("it names a function twice".into());
        }
        if let Some(name) = self.through.iter().find(|name| !section.functions.contains_key(*name))
        {
            return Err(format!("there is no function {name:?}").into());
        }
        ofctl::check_repeats(&self.frames, &())?;
        let fields = ofctl::parse_match(&self.frames, &())?;
        if !matches!(fields.get(key::ETH_TYPE), Some(0x0800 | 0x86dd)) {
            return Err("its match must name IP packets, like tcp,tp_dst=80".into());
        }
        let text = ofctl::fields(&fields).to_string();
        match text
            .split(',')
            .filter_map(|word| word.split_once('='))
            .find(|(field, _)| !FIELDS.contains(field))
        {
            Some((field, _)) => {
                Err(format!("a match may have addresses, a protocol and ports, but not {field}")
                    .into())
            }
            None => Ok(()),
        }
    }
}
