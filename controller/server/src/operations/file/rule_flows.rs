//! Recognises the access rules that release 0.2 stored as declared flows of table 0.

use baton_proto::admin::Declared;
use network::declared::{NoSpec, Written};
use network::rules::MAX_RULES;
use state::ObjectKind;
use std::collections::{BTreeMap, BTreeSet};

/// A match, and whether its packets are allowed.
type Rule = (String, bool);

/// The priority above that of the first rule.
const FIRST_RULE: u16 = 60_000;

/// Returns the names of all flows that lists of rules have left among these objects, edited lists included.
pub(crate) fn left_by_rules(objects: &[Declared], table: u32) -> BTreeSet<String> {
    let texts = flow_texts(objects);
    let of_priority =
        |priority| Some(rules_at(&texts, priority, table)).filter(|rules| !rules.is_empty());
    let rules = (0..FIRST_RULE).rev().take(MAX_RULES).map_while(of_priority).flatten();
    rules.map(|(_, name)| name).collect()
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
