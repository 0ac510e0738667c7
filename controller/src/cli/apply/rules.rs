//! Access rules as the flows of table 0 that the cluster keeps, and back.

use baton_proto::admin::Declared;
use migration::ownership::ObjectKind;
use network::declared::{NoSpec, Written};
use std::collections::{BTreeMap, BTreeSet};

/// A match, and whether its packets are allowed.
pub(in crate::cli) type Rule = (String, bool);

/// The priority above that of the first rule.
const FIRST_RULE: u16 = 60_000;
/// Maximum rules per switch, which leaves lower priorities free for other flows.
pub(super) const MAX_RULES: usize = 20_000;

/// Returns the flows of `rules`, for a switch that has Baton's own flows in `table`.
pub(super) fn flows(rules: &[Rule], table: u32) -> Result<Vec<Written>, NoSpec> {
    let flows = rules.iter().zip((0..FIRST_RULE).rev());
    let flows = flows.map(|(rule, priority)| flow(rule, priority, table));
    flows.chain((table > 0).then(|| flow(&(String::new(), true), 0, table))).collect()
}

fn flow((fields, allows): &Rule, priority: u16, table: u32) -> Result<Written, NoSpec> {
    let action = if *allows { &format!("goto_table:{table}") } else { "drop" };
    Written::read(ObjectKind::Flow, &format!("priority={priority},{fields},actions={action}"))
}

/// Returns the rules that some of these objects are the flows of, and the names of those flows.
pub(in crate::cli) fn rules_among(
    objects: &[Declared],
    table: u32,
) -> (Vec<Rule>, BTreeSet<String>) {
    let plain = objects.iter().filter(|it| it.kind == "flow" && !it.adopts);
    let texts: BTreeMap<&str, &str> = plain.map(|it| (&*it.name, &*it.spec)).collect();
    let is_declared = |flow: &Written| texts.get(&*flow.usual_name()) == Some(&flow.text());
    let rule_at = |priority: u16| {
        let place = format!("priority={priority}");
        let named = texts.range(&*place..).map_while(|(name, _)| name.strip_prefix(&place));
        let mut rules = named.flat_map(|rest| {
            [false, true].map(|allows| (rest.trim_start_matches(',').to_owned(), allows))
        });
        rules.find(|rule| flow(rule, priority, table).is_ok_and(|flow| is_declared(&flow)))
    };
    let rules: Vec<_> = (0..FIRST_RULE).rev().take(MAX_RULES).map_while(rule_at).collect();
    match flows(&rules, table) {
        Ok(flows) if !rules.is_empty() && flows.iter().all(is_declared) => {
            (rules, flows.iter().map(Written::usual_name).collect())
        }
        Ok(_) | Err(_) => Default::default(),
    }
}
