//! The section `chains` of an `apply` file.

use baton_app::Outcome;
use baton_app::openflow::{Dpid, PortNo, key, ofctl};
use baton_app::service::{Network, Place};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Section {
    functions: BTreeMap<String, Wiring>,
    classes: Vec<Class>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Wiring {
    #[serde(rename = "in")]
    input: String,
    #[serde(rename = "out")]
    output: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Class {
    name: String,
    #[serde(rename = "match")]
    frames: String,
    through: Vec<String>,
}

/// A middlebox between two ports of one switch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Function {
    pub(crate) dpid: Dpid,
    input: PortNo,
    output: PortNo,
}

/// A class, checked.
#[derive(Debug)]
pub(crate) struct Chain {
    pub(crate) name: String,
    pub(crate) matches: Vec<(Direction, String)>,
    pub(crate) through: Vec<Function>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Direction {
    Request,
    Reply,
}

pub(crate) const MAX_CHAINS: usize = 1_000;
/// The fields that a match may have, each with its counterpart in a reply.
const SIDES: [[&str; 2]; 5] = [
    ["dl_src", "dl_dst"],
    ["nw_src", "nw_dst"],
    ["ipv6_src", "ipv6_dst"],
    ["tp_src", "tp_dst"],
    ["nw_proto", "nw_proto"],
];

impl Section {
    pub(crate) fn resolve(self, network: &Network) -> Outcome<(Vec<Function>, Vec<Chain>)> {
        let (mut functions, mut taken) = (BTreeMap::new(), BTreeSet::new());
        for (name, wiring) in self.functions {
            let function =
                Function::of(&wiring, network).map_err(|why| format!("functions.{name}: {why}"))?;
            if let Some(place) = function.places().into_iter().find(|place| !taken.insert(*place)) {
                return Err(
                    format!("functions.{name}: {} is used twice", network.name_of(place)).into()
                );
            }
            functions.insert(name, function);
        }
        if self.classes.len() > MAX_CHAINS {
            return Err(format!("there may be {MAX_CHAINS} classes").into());
        }
        let names_vlans = network
            .switches
            .values()
            .flat_map(|view| &view.rules)
            .any(|rule| rule.contains("vlan"));
        if !functions.is_empty() && (network.has_gateways || names_vlans) {
            return Err("chains change the VLAN of frames on their way, so they work neither with gateways nor with rules for VLANs".into());
        }
        let chain = |class: Class| {
            class.resolve(&functions).map_err(|why| format!("class {}: {why}", class.name))
        };
        let chains = self.classes.into_iter().map(chain).collect::<Result<_, _>>()?;
        Ok((functions.into_values().collect(), chains))
    }
}

impl Function {
    fn of(wiring: &Wiring, network: &Network) -> Outcome<Self> {
        let ((dpid, input), (other, output)) =
            (network.place(&wiring.input)?, network.place(&wiring.output)?);
        if dpid != other {
            return Err("in and out must be ports of one switch".into());
        }
        let places = [(dpid, input), (dpid, output)];
        if let Some(link) = network
            .links
            .iter()
            .find(|link| places.contains(&link.from) && !places.contains(&link.to))
        {
            return Err(format!("{} leads to another switch", network.name_of(link.from)).into());
        }
        Ok(Self { dpid, input, output })
    }

    pub(crate) fn places(&self) -> [Place; 2] {
        [(self.dpid, self.input), (self.dpid, self.output)]
    }

    /// Returns the port that leads frames to it, and the one by which they come back.
    pub(crate) fn ports(&self, direction: Direction) -> (PortNo, PortNo) {
        match direction {
            Direction::Request => (self.input, self.output),
            Direction::Reply => (self.output, self.input),
        }
    }
}

impl Class {
    fn resolve(&self, functions: &BTreeMap<String, Function>) -> Outcome<Chain> {
        if self.through.iter().collect::<BTreeSet<_>>().len() < self.through.len() {
            return Err("it names a function twice".into());
        }
        let function =
            |name| functions.get(name).copied().ok_or(format!("there is no function {name:?}"));
        let through = self.through.iter().map(function).collect::<Result<_, _>>()?;
        ofctl::check_repeats(&self.frames, &())?;
        let fields = ofctl::parse_match(&self.frames, &())?;
        if !matches!(fields.get(key::ETH_TYPE), Some(0x0800 | 0x86dd)) {
            return Err("its match must name IP packets, like tcp,tp_dst=80".into());
        }
        let request: Vec<String> =
            ofctl::fields(&fields).to_string().split(',').map(str::to_owned).collect();
        let reply = request.iter().map(|word| mirrored(word)).collect::<Outcome<_>>()?;
        let mut matches = Vec::new();
        for (direction, words) in [(Direction::Request, request), (Direction::Reply, reply)] {
            matches.push((direction, words.join(",")));
            // Fragments show no ports, and must not pass unseen.
            let portless: Vec<&str> =
                words.iter().map(String::as_str).filter(|word| !word.starts_with("tp_")).collect();
            if portless.len() < words.len() && !self.through.is_empty() {
                matches.push((direction, format!("{},ip_frag=yes", portless.join(","))));
            }
        }
        Ok(Chain { name: self.name.clone(), matches, through })
    }
}

/// Returns a word of a match as a reply has it.
fn mirrored(word: &str) -> Outcome<String> {
    let Some((field, value)) = word.split_once('=') else { return Ok(word.to_owned()) };
    let other = SIDES
        .iter()
        .find_map(|sides| Some(sides[1 - sides.iter().position(|side| *side == field)?]));
    Ok(format!(
        "{}={value}",
        other
            .ok_or(format!("a match may have addresses, a protocol and ports, but not {field}"))?
    ))
}
