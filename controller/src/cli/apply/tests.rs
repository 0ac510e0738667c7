//! Files, and what they change.

use super::*;
use baton_proto::admin::Declared;

fn parse(text: &str) -> Result<BTreeMap<Dpid, Desired>, String> {
    file::parse(text).map(|file| file.switches)
}

const FILE: &str = "
switches:
  s1:
    flows:
      - priority=100,tcp,tp_dst=23,actions=drop
      - { name: left, flow: \"in_port=1,actions=output:2\" }
    groups: [\"group_id=1,type=all,bucket=output:1\"]
";

#[test]
fn yaml_and_json_declare_the_same() {
    let json = r#"{"switches": {"0000000000000001": {
            "flows": ["priority=100,tcp,tp_dst=23 actions=drop",
                      {"name": "left", "flow": "in_port=1 actions=output:2"}],
            "groups": ["group_id=1,type=all,bucket=actions=output:1"]}}}"#;
    let wanted = parse(FILE).unwrap();
    assert_eq!(parse(json).unwrap(), wanted);
    let names: Vec<_> = wanted[&Dpid(1)]
        .texts(0)
        .unwrap()
        .keys()
        .map(|(kind, name)| format!("{kind} {name}"))
        .collect();
    assert_eq!(names, ["group 1", "flow left", "flow priority=100,tcp,tp_dst=23"]);
}

#[test]
fn json_escapes_and_yaml_aliases_are_read() {
    let json = r#"{"switches": {"s1": {"flows": [{"name": "\u00e9\ud83d\ude00", "flow": "tcp,actions=drop"}]}}}"#;
    let yaml = "switches: {s2: &all {flows: [{name: \u{e9}\u{1f600}, flow: 'tcp,actions=drop'}]}, s1: *all}";
    assert_eq!(parse(json).unwrap()[&Dpid(1)], parse(yaml).unwrap()[&Dpid(1)]);
}

#[test]
fn errors_name_the_place_and_what_is_wrong() {
    for (text, part) in [
        ("switches: {s1: {flow: []}}", "unknown field `flow`"),
        ("switches: {x1: {flows: []}}", "\"x1\" is not a switch"),
        ("switches: {s1: {flows: ['tcp,tp_dts=1,actions=drop']}}", "did you mean tp_dst?"),
        ("switches: {s1: {flows: ['tcp,actions=drop', 'tcp,actions=flood']}}", "twice"),
        ("connections: [{hosts: [10.0.0.1]}]", "two different hosts"),
        ("connections: [{hosts: [h1, h2]}]", "expected an address"),
        ("connections: [{host: [10.0.0.1, 10.0.0.2]}]", "unknown field `host`"),
        (
            "switches: {s1: {flows: [{name: a, flow: 'tcp,actions=drop', table: 1}]}}",
            "unknown field `table`",
        ),
        ("switches: {s1: {groups: [{name: a, flow: b}]}}", "unknown field `flow`"),
        ("switches: {s1: {flows: []}, s1: {}}", "s1 is listed twice"),
        (
            "switches: {s1: {rules: [{deny: tcp}]}, '1': {rules: [{deny: udp}]}}",
            "rules are listed twice",
        ),
        (&"[".repeat(200_000), "levels of nesting"),
        ("rules: [{deny: tcp}]", "names none"),
        ("", "declares nothing"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn only_differences_are_applied_and_only_prune_deletes() {
    let wanted = parse(FILE).unwrap().remove(&Dpid(1)).unwrap().texts(0).unwrap();
    let object = |kind: &str, name: &str, spec: &str| Declared {
        kind: kind.to_owned(),
        name: name.to_owned(),
        spec: spec.to_owned(),
        ..Declared::default()
    };
    let left = &wanted[&(ObjectKind::Flow, "left".to_owned())];
    let objects = vec![
        object("flow", "left", left),
        object("flow", "connection/web/there", "actions=drop"),
        object("flow", "old", "actions=drop"),
        object("group", "1", "another"),
    ];
    let known = ListDeclaredReply { objects, ..ListDeclaredReply::default() };
    let (kept, changes) = objects_to_change(&wanted, &known, false);
    assert_eq!((kept.same, changes.len()), (1, 2));
    assert_eq!(kept.added, ["flow priority=100,tcp,tp_dst=23"]);
    assert_eq!(kept.changed, ["group 1"]);
    let (pruned, changes) = objects_to_change(&wanted, &known, true);
    assert_eq!((pruned.removed, changes.len()), (vec!["flow old".to_owned()], 3));
}

#[test]
fn rules_become_ordered_flows_with_a_default_goto() {
    let file = "
switches: { s1: { rules: [{ deny: 'in_port=7' }] }, s2: }
rules:
  - allow: tcp,nw_src=10.0.0.5,tp_dst=23
  - deny: tcp,tp_dst=23
";
    let wanted = parse(file).unwrap();
    let texts = |dpid, table| wanted[&Dpid(dpid)].texts(table);
    let flows: Vec<_> = texts(1, 1).unwrap().into_values().collect();
    assert_eq!(
        flows,
        [
            "priority=0 actions=goto_table:1",
            "priority=59997,tcp,tp_dst=23 actions=drop",
            "priority=59998,tcp,nw_src=10.0.0.5,tp_dst=23 actions=goto_table:1",
            "priority=59999,in_port=7 actions=drop",
        ]
    );
    assert_eq!(texts(2, 1).unwrap().len(), 3);
    assert!(texts(2, 0).unwrap_err().contains("table of their own"));
    for (rule, why) in [
        ("{ allow: tcp, deny: tcp }", "either allow or deny"),
        ("{ deny: 'tcp,tp_dts=1' }", "did you mean tp_dst?"),
        ("{ deny: 'tcp,idle_timeout=1' }", "expected a match"),
    ] {
        let error = parse(&format!("switches: {{}}\nrules: [{rule}]")).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn the_files_in_the_manual_are_read() {
    let page = include_str!("../../../../docs/flows.md");
    let files = page.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    let files: Vec<_> = files.map(|file| parse(file).unwrap()).collect();
    assert_eq!(files.len(), 2);
    let texts = files.iter().flat_map(BTreeMap::values).map(|wanted| wanted.texts(1).unwrap());
    assert_eq!(texts.map(|texts| texts.len()).collect::<Vec<_>>(), [3, 1, 3, 3]);
}
