//! What an experiment compares: every combination of its policies, protocols, numbers of candidates and guests.

use super::file::within;
use super::programs::check_program;
use super::values::{Value, Word, normal};
use migration::ownership::Protocol;
use migration::protocol::Probe;
use serde::Deserialize;
use std::fmt;
use std::path::Path;

/// One of the things that an experiment compares.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Case {
    /// What sets it apart from the other cases.
    pub name: String,
    /// What moves the switches.
    pub policy: Policy,
    /// The command line of the guest beside each node.
    pub guest: Option<String>,
}

/// What moves the switches.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Policy {
    /// Nothing.
    None,
    /// Each switch moves in turn, by this protocol, to one of this many random candidates.
    RoundRobin(Protocol, usize),
    /// The cluster's balancer.
    BuiltIn,
    /// A shell command, which gets `BATON_ADMIN`.
    Program(String),
}

/// The section `compare`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Compare {
    protocol: Option<Value<Vec<Word>>>,
    candidates: Option<Value<Vec<Word>>>,
    policy: Option<Value<Vec<Word>>>,
    guest: Option<Value<Vec<Word>>>,
}

const MAX_CASES: usize = 200;

impl Policy {
    /// Reads the name of a policy; any other text is a command.
    pub fn of(text: &str) -> Self {
        match normal(text).as_str() {
            "none" => Self::None,
            "round-robin" => Self::RoundRobin(Protocol::default(), 1),
            "built-in" | "builtin" => Self::BuiltIn,
            _ => Self::Program(text.to_owned()),
        }
    }
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::RoundRobin(..) => "round-robin",
            Self::BuiltIn => "built-in",
            Self::Program(command) => command,
        })
    }
}

impl Compare {
    pub(super) fn cases(self, nodes: usize, home: &Path) -> Result<Vec<Case>, String> {
        let sets_moves = self.protocol.is_some() || self.candidates.is_some();
        let policies =
            list("policy", self.policy, "round-robin", |text| policy(text, nodes, home))?;
        if sets_moves && !policies.iter().any(|it| matches!(it, Policy::RoundRobin(..))) {
            return Err(
                "compare: only the policy round-robin uses protocol and candidates".to_owned()
            );
        }
        let protocols = list("protocol", self.protocol, "erc", |text| {
            normal(text).parse::<Protocol>().map_err(|it| it.to_string())
        })?;
        let counts = list("candidates", self.candidates, "1", |text| {
            text.parse::<usize>().map_err(|it| it.to_string())
        })?;
        counts
            .iter()
            .try_for_each(|count| within("compare.candidates", *count, 1..=(nodes - 1).max(1)))?;
        let guests = list("guest", self.guest, "none", |text| guest(text, home))?;
        let mut named = Vec::new();
        for policy in &policies {
            let name = Vec::from_iter((policies.len() > 1).then(|| policy.to_string()));
            if !matches!(policy, Policy::RoundRobin(..)) {
                named.push((name, policy.clone()));
                continue;
            }
            for (&protocol, &count) in
                protocols.iter().flat_map(|it| counts.iter().map(move |count| (it, count)))
            {
                let table = protocol.table();
                if count > 1 && (table.probe == Probe::None || table.exchange.target_was_equal) {
                    return Err(format!(
                        "compare: {protocol} takes one candidate here, not {count}"
                    ));
                }
                let mut name = name.clone();
                name.extend(
                    (protocols.len() > 1 || policies.len() == 1).then(|| protocol.to_string()),
                );
                name.extend(
                    (counts.len() > 1)
                        .then(|| format!("{count} candidate{}", if count == 1 { "" } else { "s" })),
                );
                named.push((name, Policy::RoundRobin(protocol, count)));
            }
        }
        within("the number of cases", named.len() * guests.len(), 1..=MAX_CASES)?;
        let case = |(name, policy): &(Vec<String>, Policy), guest: &Option<String>| {
            let mut name = if name.is_empty() { vec![policy.to_string()] } else { name.clone() };
            name.extend(
                (guests.len() > 1).then(|| guest.clone().unwrap_or_else(|| "no guest".to_owned())),
            );
            Case { name: name.join(", "), policy: policy.clone(), guest: guest.clone() }
        };
        Ok(named.iter().flat_map(|it| guests.iter().map(move |guest| case(it, guest))).collect())
    }
}

fn list<T: PartialEq>(
    key: &str,
    given: Option<Value<Vec<Word>>>,
    usual: &str,
    read: impl Fn(&str) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    let words = given.map_or_else(|| vec![usual.to_owned()], Value::into_words);
    within(&format!("the length of compare.{key}"), words.len(), 0..=MAX_CASES)?;
    let mut all = Vec::new();
    for word in words {
        let value = read(&word).map_err(|why| format!("compare.{key}: {why}"))?;
        if all.contains(&value) {
            return Err(format!("compare.{key} has {word:?} twice"));
        }
        all.push(value);
    }
    if all.is_empty() { Err(format!("compare.{key} is empty")) } else { Ok(all) }
}

fn policy(text: &str, nodes: usize, home: &Path) -> Result<Policy, String> {
    let policy = Policy::of(text);
    match &policy {
        Policy::RoundRobin(..) if nodes == 1 => {
            return Err("a move needs two nodes; choose the policy none".to_owned());
        }
        Policy::Program(command) => {
            check_program(command, home).map_err(|why| {
                format!("{why}; a policy is none, round-robin, built-in or a command")
            })?;
        }
        _ => {}
    }
    Ok(policy)
}

fn guest(text: &str, home: &Path) -> Result<Option<String>, String> {
    match text {
        _ if normal(text) == "none" => Ok(None),
        _ if text.contains("{port}") => check_program(text, home).map(|()| Some(text.to_owned())),
        _ => {
            Err("a guest is none, or a command in quotes with {port} for its OpenFlow port"
                .to_owned())
        }
    }
}
