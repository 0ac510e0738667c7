//! Access rules as declared flows of table 0, which is how a cluster below level 3 keeps them, and back.

use super::{Desired, Entry};
use baton_proto::admin::{Declared, RuleList};
use network::declared::{NoSpec, Written};
use network::rules::MAX_RULES;
use state::ObjectKind;
use std::collections::{BTreeMap, BTreeSet};

/// A match, and whether its packets are allowed.
type Rule = (String, bool);

/// The priority above that of the first rule.
const FIRST_RULE: u16 = 60_000;
pub(crate) const AFTER_UPGRADE: &str =
    "some members run an older release; next: finish the upgrade, see baton node list";

/// Adds the flows of a list to a switch's objects; Baton's own flows are in `table`.
pub(crate) fn add(list: &RuleList, table: u32, objects: &mut Desired) -> Result<(), String> {
    if list.default_deny || list.rules.iter().any(|rule| rule.stateful) {
        return Err(format!("`default` and `stateful` cannot be used yet: {AFTER_UPGRADE}"));
    }
    let read = |rule: &baton_proto::admin::Rule| {
        let fields = Written::read_match(&rule.packets).ok();
        // `ovs-ofctl` reads `tcp=22` as `tcp`.
        let has_ports = ["tcp=", "udp=", "sctp="]
            .iter()
            .any(|it| rule.packets.to_ascii_lowercase().contains(it));
        let fields = fields.filter(|_| !has_ports).ok_or_else(|| {
            format!("rules: {:?} must be a plain match for now: {AFTER_UPGRADE}", rule.packets)
        })?;
        Ok((fields, rule.verdict == "allow"))
    };
    let rules: Vec<Rule> = list.rules.iter().map(read).collect::<Result<_, String>>()?;
    if rules.is_empty() {
        return Ok(());
    }
    if table == 0 && rules.iter().any(|(_, allows)| *allows) {
        return Err(format!(
            "rules: `allow` needs `table = 1` in the section [openflow] of every node for now: {AFTER_UPGRADE}"
        ));
    }
    for flow in flows(&rules, table).map_err(|error| error.to_string())? {
        let name = flow.usual_name();
        if objects.insert((ObjectKind::Flow, name.clone()), Entry::plain(flow.text())).is_some() {
            return Err(format!("rules: flow {name:?} has the same match and priority as a rule"));
        }
    }
    Ok(())
}

/// Returns the names of all flows that lists of rules have left among these objects, edited lists included.
pub(crate) fn left_by_rules(objects: &[Declared], table: u32) -> BTreeSet<String> {
    let texts = flow_texts(objects);
    let of_priority =
        |priority| Some(rules_at(&texts, priority, table)).filter(|rules| !rules.is_empty());
    let rules = (0..FIRST_RULE).rev().take(MAX_RULES).map_while(of_priority).flatten();
    rules.map(|(_, name)| name).collect()
}

/// Returns whether this is the flow that a client of release 0.2 declares for the first rule of a list.
pub(crate) fn is_first_rule(name: &str, spec: &str, table: u32) -> bool {
    !rules_at(&BTreeMap::from([(name, spec)]), FIRST_RULE - 1, table).is_empty()
}

/// Returns the name of the flow that leads from table 0 to Baton's own flows, if it is declared.
pub(crate) fn default_flow(objects: &[Declared], table: u32) -> Option<String> {
    let flow = flow(&(String::new(), true), 0, table).ok().filter(|_| table > 0)?;
    Some(flow.usual_name()).filter(|name| flow_texts(objects).get(&**name) == Some(&flow.text()))
}

fn flow_texts(objects: &[Declared]) -> BTreeMap<&str, &str> {
    objects
        .iter()
        .filter(|it| it.kind == "flow" && !it.adopts)
        .map(|it| (&*it.name, &*it.spec))
        .collect()
}

/// Returns the rules whose flows have this priority, with the names of those flows.
fn rules_at(texts: &BTreeMap<&str, &str>, priority: u16, table: u32) -> Vec<(Rule, String)> {
    let place = format!("priority={priority}");
    let named = texts.range(&*place..).map_while(|(name, _)| name.strip_prefix(&place));
    let rules = named.flat_map(|rest| {
        [false, true].map(|allows| (rest.trim_start_matches(',').to_owned(), allows))
    });
    let declared = |rule: Rule| {
        let flow = flow(&rule, priority, table)
            .ok()
            .filter(|flow| texts.get(&*flow.usual_name()) == Some(&flow.text()))?;
        Some((rule, flow.usual_name()))
    };
    rules.filter_map(declared).collect()
}

/// Returns the flows of `rules`, for a switch that has Baton's own flows in `table`.
fn flows(rules: &[Rule], table: u32) -> Result<Vec<Written>, NoSpec> {
    let flows = rules.iter().zip((0..FIRST_RULE).rev());
    let flows = flows.map(|(rule, priority)| flow(rule, priority, table));
    flows.chain((table > 0).then(|| flow(&(String::new(), true), 0, table))).collect()
}

fn flow((fields, allows): &Rule, priority: u16, table: u32) -> Result<Written, NoSpec> {
    let action = if *allows { &format!("goto_table:{table}") } else { "drop" };
    Written::read(ObjectKind::Flow, &format!("priority={priority},{fields},actions={action}"))
}

/// Returns the rules that some of these objects are the flows of, and the names of those flows.
pub fn rules_among(objects: &[Declared], table: u32) -> (Vec<Rule>, BTreeSet<String>) {
    let texts = flow_texts(objects);
    let is_declared = |flow: &Written| texts.get(&*flow.usual_name()) == Some(&flow.text());
    let rule_at =
        |priority| rules_at(&texts, priority, table).into_iter().next().map(|(rule, _)| rule);
    let rules: Vec<_> = (0..FIRST_RULE).rev().take(MAX_RULES).map_while(rule_at).collect();
    match flows(&rules, table) {
        Ok(flows) if !rules.is_empty() && flows.iter().all(is_declared) => {
            (rules, flows.iter().map(Written::usual_name).collect())
        }
        Ok(_) | Err(_) => Default::default(),
    }
}
