//! Compares what a file has with what the cluster has.

use crate::operations::file::{Desired, Entry};
use baton_proto::admin::{Declaration, Declared, Difference};
use network::rules::RuleList;
use state::{ObjectKind, is_managed};
use std::collections::BTreeMap;

/// Returns the differences as a summary and as changes. Removals have no value, and come last.
pub(super) fn compare<K: Ord, V: PartialEq>(
    wanted: impl IntoIterator<Item = (K, V)>,
    mut known: BTreeMap<K, V>,
    prune: bool,
    name: impl Fn(&K) -> String,
) -> (Difference, Vec<(K, Option<V>)>) {
    let (mut difference, mut changes) = (Difference::default(), Vec::new());
    for (key, value) in wanted {
        match known.remove(&key) {
            Some(same) if same == value => {
                difference.same += 1;
                continue;
            }
            Some(_) => difference.changed.push(name(&key)),
            None => difference.added.push(name(&key)),
        }
        changes.push((key, Some(value)));
    }
    for key in known.into_keys().filter(|_| prune) {
        difference.removed.push(name(&key));
        changes.push((key, None));
    }
    (difference, changes)
}

/// Compares the objects of a switch, but for those of connections and services. Of the unwanted ones, it removes those that it `may_remove`.
pub(super) fn of_objects(
    wanted: Desired,
    known: Vec<Declared>,
    may_remove: impl Fn(&str) -> bool,
) -> (Difference, Vec<Declaration>) {
    let known = known.into_iter().filter(|it| !is_managed(&it.name, &it.actor)).filter_map(|it| {
        let key = (ObjectKind::ALL.into_iter().find(|kind| kind.name() == it.kind)?, it.name);
        // An option that the file lacks is no difference.
        let (adopt, permanent) = match wanted.get(&key) {
            Some(entry) => (entry.adopt && it.adopts, entry.permanent && it.permanent),
            None => may_remove(&key.1).then_some((false, false))?,
        };
        Some(((key.0.name(), key.1), Entry { text: it.spec, adopt, permanent }))
    });
    let known = known.collect();
    let wanted = wanted.into_iter().map(|((kind, name), entry)| ((kind.name(), name), entry));
    let (difference, changes) =
        compare(wanted, known, true, |(kind, name)| format!("{kind} {name}"));
    let changes = changes.into_iter().map(|((kind, name), entry)| Declaration {
        kind: kind.to_owned(),
        name,
        adopts: entry.as_ref().is_some_and(|it| it.adopt),
        permanent: entry.as_ref().is_some_and(|it| it.permanent),
        spec: entry.map(|it| it.text),
    });
    (difference, changes.collect())
}

/// Adds to a switch's difference how its list changes.
pub(super) fn add_rules(difference: &mut Difference, known: &RuleList, wanted: &RuleList) {
    if known == wanted {
        difference.same += wanted.rules.len() as u64 + u64::from(wanted.denies_by_default);
        return;
    }
    let lines = |list: &RuleList| -> Vec<(String, ())> {
        let default = list.denies_by_default.then(|| "default deny".to_owned());
        list.rules.iter().map(|it| format!("rule {it}")).chain(default).map(|it| (it, ())).collect()
    };
    let (rules, changes) =
        compare(lines(wanted), BTreeMap::from_iter(lines(known)), true, String::clone);
    difference.changed.extend(changes.is_empty().then(|| "order of the rules".to_owned()));
    difference.added.extend(rules.added);
    difference.removed.extend(rules.removed);
    difference.same += rules.same;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operations::file::parse;

    #[test]
    fn only_differences_are_applied_and_only_prune_deletes() {
        let flows = "['tcp,actions=drop', {name: left, flow: 'udp,actions=drop'}]";
        let groups = "['group_id=1,type=all,bucket=output:1']";
        let file = parse(&format!("switches: {{s1: {{flows: {flows}, groups: {groups}}}}}"));
        let (_, wanted) = file.unwrap().switches.pop_first().unwrap();
        let object = |kind: &str, name: &str, spec: &str| Declared {
            kind: kind.to_owned(),
            name: name.to_owned(),
            spec: spec.to_owned(),
            ..Declared::default()
        };
        let known = vec![
            object("flow", "left", &wanted[&(ObjectKind::Flow, "left".to_owned())].text),
            object("flow", "connection/web/there", "actions=drop"),
            object("flow", "old", "actions=drop"),
            object("group", "1", "another"),
        ];
        let (kept, changes) = of_objects(wanted.clone(), known.clone(), |_| false);
        assert_eq!((kept.same, changes.len()), (1, 2));
        assert_eq!(kept.added, ["flow tcp"]);
        assert_eq!(kept.changed, ["group 1"]);
        let (pruned, changes) = of_objects(wanted, known, |_| true);
        assert_eq!((pruned.removed, changes.len()), (vec!["flow old".to_owned()], 3));
    }
}
