//! Files with one typing slip each.

use super::{File, parse};
use baton_proto::admin::Rule;
use network::rules::Sets;
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// It has both styles of YAML, and its values as a plan has them.
const CLEAN: &str = r#"switches:
  s1:
    ports:
      - port=11,tag=110
      - port=12,trunks=110,120
    flows:
      - priority=100,tcp,tp_dst=23,actions=drop
      - priority=200,udp,in_port=11,actions=output:12
    rules:
      - deny: tcp,nw_src=10.0.7.17,tp_dst=445
    default: deny
sets:
  admins:
    - 10.0.10.5
    - 10.0.10.200
  guests: [10.0.30.15, "fd00:30::15"]
rules:
  - deny: { from: guests, udp: [161, 514] }
  - allow:
      from: admins
      to:
        - 10.0.20.11
        - 10.0.20.99
      tcp: 8080
    rate: 20pps
  - allow: from=admins,tcp=ssh|443
stateful: true
gateways:
  - { vlan: 110, address: 10.0.10.1/24 }
expect:
  - deny: { from: guests, tcp: 8080 }
"#;

/// Returns a file's plan, with a line for each thing that it says.
fn plan(text: &str) -> Result<BTreeSet<String>, String> {
    let file = parse(text)?;
    file.check_sets(&Sets::new())?;
    let File { switches, policy, .. } = &file;
    let mut lines = BTreeSet::new();
    for (dpid, objects) in switches {
        let (switch, list) =
            (format!("s{}", dpid.0), file.list_of(*dpid).cloned().unwrap_or_default());
        lines.extend(objects.values().map(|object| format!("{switch} {}", object.text)));
        lines.extend(
            list.rules.iter().zip(1..).map(|(rule, at)| format!("{switch} {at} {}", meaning(rule))),
        );
        lines.insert(format!("{switch} default {}", list.default_deny));
    }
    lines.extend(policy.sets.iter().map(|set| format!("{set:?}")));
    lines.extend(policy.gateways.iter().map(|gateway| format!("{gateway:?}")));
    lines.extend(policy.expect.iter().map(|rule| format!("expect {}", meaning(rule))));
    Ok(lines)
}

/// Returns a rule without the differences between the spellings that `ovs-ofctl` has.
fn meaning(rule: &Rule) -> String {
    let text = rule.packets.replace('+', "").replace(':', "=");
    let text = text.replace("tp_dst(", "tp_dst=").replace("nw_src(", "nw_src=");
    let words = Vec::from_iter(text.split([',', ' ']).filter(|word| !word.is_empty()));
    format!("{} {} stateful={}", rule.verdict, words.join(","), rule.stateful)
}

/// Checks the file in which `typed` replaces `length` bytes from `at` on.
fn check(at: usize, length: usize, typed: &str) -> Result<(), String> {
    let (before, after) = (&CLEAN[..at], &CLEAN[at + length..]);
    let text = format!("{before}{typed}{after}");
    let line = text.lines().nth(before.matches('\n').count()).unwrap_or_default();
    let slipped = match plan(&text) {
        Err(why) if why.starts_with("line ") || why.contains(" at line ") => return Ok(()),
        Err(why) => return Err(format!("{line:?} is refused without its line: {why}")),
        Ok(slipped) => slipped,
    };
    static PLAN: LazyLock<BTreeSet<String>> = LazyLock::new(|| plan(CLEAN).unwrap());
    let clean = &*PLAN;
    if slipped == *clean {
        return Ok(());
    }
    // A harmless key in place of another character only deletes that character.
    if length == 1
        && !typed.is_empty()
        && plan(&format!("{before}{after}")).as_ref() == Ok(&slipped)
    {
        return check(at, 1, "");
    }
    let lost = Vec::from_iter(clean.difference(&slipped));
    // A comment removes the rest of its line.
    let without_rest = || plan(&format!("{before}{}", &after[after.find('\n').unwrap_or(0)..]));
    if typed == "#" && without_rest().as_ref() == Ok(&slipped) {
        return Ok(());
    }
    // For `ovs-ofctl`, a port alone is an action.
    if before.ends_with("output:1") && typed.trim().is_empty() {
        return Ok(());
    }
    // Anything else must make another value, list or range of the word that it hits, and change only what has that word.
    let is_of_value = |letter: char| letter.is_ascii_alphanumeric() || r".:/,|-_\".contains(letter);
    let start = before.trim_end_matches(char::is_alphanumeric).len();
    let end = CLEAN.len() - after.trim_start_matches(char::is_alphanumeric).len();
    let words = Vec::from_iter(CLEAN[start..end].split(|letter: char| !letter.is_alphanumeric()));
    let has_word = |line: &&String| words.iter().any(|word| line.contains(word));
    if typed.chars().chain(CLEAN[at..at + length].trim_matches(' ').chars()).all(is_of_value)
        && lost.iter().all(has_word)
    {
        return Ok(());
    }
    Err(format!("{line:?} turns {lost:?} into {:?}", Vec::from_iter(slipped.difference(clean))))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases.max(2_000)))]

    #[test]
    fn a_slip_is_harmless_or_refused_with_its_line_or_says_what_it_does(
        at in 0..CLEAN.len() - 1,
        kind in 0..8,
        key in "[ -/:-@\\[-`{-~\t\n]|[ !#&*,-]|[0-9a-z]",
    ) {
        let (this, next) = (&CLEAN[at..=at], &CLEAN[at + 1..at + 2]);
        let checked = match kind {
            0 => check(at, 1, ""),
            1 => check(at, 0, this),
            2 => check(at, 2, &format!("{next}{this}")),
            3 => check(at, 1, &key),
            4 => check(at, 0, " "),
            _ => check(at, 0, &key),
        };
        prop_assert_eq!(checked, Ok(()));
    }
}
