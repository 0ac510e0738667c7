//! Flows as people write them, with timeouts, cookies and names of ports; and their export.

use super::common::*;
use super::rest::curl_text;
use serde_json::{Value, json};

/// Returns the priority and the hard timeout of each declared flow that a switch has.
fn at_switch(switch: &VirtualSwitch) -> Vec<(u16, u16)> {
    let mut flows: Vec<_> = switch.look(|switch| {
        let flows = switch.flows().iter();
        let declared = flows.filter(|flow| network::declared::cookie::is_declared(flow.cookie));
        declared.map(|flow| (flow.priority, flow.hard_timeout)).collect()
    });
    flows.sort_unstable();
    flows
}

async fn until_priorities(switch: &VirtualSwitch, wanted: &[u16]) -> Vec<(u16, u16)> {
    until("the flows at the switch", async || {
        let flows = at_switch(switch);
        ensure(flows.iter().map(|it| it.0).eq(wanted.iter().copied()), &flows).map(|()| flows)
    })
    .await
}

fn objects(list: &Value) -> impl Iterator<Item = &Value> {
    items(&list["switches"]).flat_map(|switch| items(&switch["objects"]))
}

async fn until_names(cluster: &Cluster, names: &[&str]) -> Value {
    let has_names = |list: &Value| objects(list).map(|it| &it["name"]).eq(names.iter());
    until_json(cluster, "flow list", "the declared flows", has_names).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn flows_with_timeouts_expire_with_their_declarations() {
    let lab = start(1).await;
    let file = "switches:
      s1:
        flows:
          - priority=1,tcp,idle_timeout=1,actions=drop
          - { name: kept, flow: 'priority=2,tcp,hard_timeout=1,actions=drop', permanent: true }
      s9: { flows: ['tcp,hard_timeout=1,actions=drop'] }";
    apply(&lab.cluster, file, &[], DONE).await;
    expect(&lab.cluster, "flow add s1 priority=3,tcp,hard_timeout=2,actions=drop", DONE).await;
    until_names(&lab.cluster, &["kept"]).await;
    until_priorities(&lab.switches[0], &[2]).await;
}

/// Returns what `baton export` prints without options.
async fn export(cluster: &Cluster) -> String {
    let mut command = tokio::process::Command::new(beside_this_executable("baton").unwrap());
    let done = command.args(["export", "--admin", &cluster.admin()]).output().await.unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

/// Returns all that a cluster has declared, by other commands than `export`.
async fn state(cluster: &Cluster) -> Vec<String> {
    let mut state = vec![];
    for kind in ["flow", "group", "meter", "port"] {
        let list = cluster.call(&[kind, "list"]).await.unwrap();
        for switch in items(&list["switches"]) {
            let keys = ["kind", "name", "spec", "adopts", "permanent"];
            let object = |it: &Value| format!("{} {:?}", switch["dpid"], keys.map(|key| &it[key]));
            state.extend(items(&switch["objects"]).map(object));
        }
    }
    let connections = cluster.call(&["connection", "list"]).await.unwrap();
    let connection = |it: &Value| format!("{:?}", ["name", "hosts", "vlan"].map(|key| &it[key]));
    state.extend(items(&connections["connections"]).map(connection));
    state
        .extend(items(&cluster.call(&["placement"]).await.unwrap()["rules"]).map(Value::to_string));
    state
}

const EVERYTHING: &str = r#"
switches:
  s1:
    flows:
      - cookie=7,hard_timeout=900,priority=5,tcp,actions=meter:1,group:1
      - { name: "no: #1 \"ü\"", flow: "in_port=s1-eth1,actions=output:s1-eth2", adopt: true }
      - { name: "0x10", flow: "idle_timeout=9,udp,actions=drop", permanent: true }
      - priority=59990,icmp,actions=drop
    groups: [{ name: both, group: "group_id=1,type=all,bucket=output:1,bucket=output:s1-eth2" }]
    meters: ["meter=1,kbps,burst,band=type=drop,rate=10,burst_size=5,type=dscp_remark,rate=5,burst_size=5,prec_level=1"]
    ports: ["port=1,tag=10", "port=4,trunks=10,20"]
    rules: [{ deny: in_port=s1-eth3 }]
  "0000001000000e10":
rules:
  - allow: tcp,nw_src=10.0.0.5
  - deny: tcp
connections:
  - { hosts: [10.0.0.1, "02:00:00:00:00:02"] }
  - { name: blue, hosts: [10.0.0.3, 10.0.0.4], vlan: 10 }
placement:
  nodes: [{ id: 1, region: east, max_switches: 9, max_packet_ins: 5000 }]
  rules:
    - { switches: [s1, s2], node: 1, regions: [east], keep: together }
    - { switches: [s3], keep: apart }
    - { tenant: blue, max_per_node: 2 }
"#;

#[tokio::test(flavor = "multi_thread")]
async fn an_export_changes_nothing_in_its_cluster_and_gives_an_empty_one_the_same_state() {
    let options = || Options { nodes: 1, ..configured("[openflow]\ntable = 1\n") };
    let cluster = start_cluster(options()).await;
    apply(&cluster, &export(&cluster).await, &[], DONE).await;
    apply(&cluster, EVERYTHING, &[], DONE).await;
    let (file, declared) = (export(&cluster).await, state(&cluster).await);
    assert!(
        file.contains("- allow: tcp,nw_src=10.0.0.5\n") && !file.contains("goto_table"),
        "{file}"
    );
    let json = cluster.call(&["export"]).await.unwrap().to_string();
    for text in [&file, &json] {
        let done = apply(&cluster, text, &["--prune"], DONE).await;
        let is_same =
            |part: &Value| ["added", "changed", "removed"].iter().all(|it| part[it] == json!([]));
        assert!(items(&done.json).count() == 7 && items(&done.json).all(is_same), "{done}");
    }
    drop(cluster);

    let empty = start_cluster(options()).await;
    apply(&empty, &file, &[], DONE).await;
    assert_eq!(state(&empty).await, declared);
    drop(empty);

    let lab = start(1).await;
    let saved = export(&lab.cluster).await;
    // Such a flow may be a rule of release 0.2, and is exported as one only where no list applies.
    let flow = "flows: ['priority=59999,udp,actions=drop']";
    for (more, flows) in
        [("s8: ", 0), ("s8: {default: deny, FLOW}", 1), ("'*': {default: deny}", 2)]
    {
        let file = format!("switches: {{s1: {{FLOW}}, {more}}}").replace("FLOW", flow);
        apply(&lab.cluster, &file, &[], DONE).await;
        assert_eq!(export(&lab.cluster).await.matches("59999").count(), flows, "{file}");
    }
    let later = "switches: {s8: }\nsets: {a: [10.0.0.1]}\napps: {x: 1}";
    apply(&lab.cluster, later, &["--prune"], DONE).await;
    apply(&lab.cluster, &saved, &["--prune"], DONE).await;
    assert_eq!(export(&lab.cluster).await, saved);
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: needs curl"]
    async fn timeouts_run_on_through_a_move_a_restart_of_the_switch_and_a_failover() {
        let mut lab = start(1).await;
        let script =
            json!({ "dpid": 1, "priority": 1, "hard_timeout": 600, "match": { "in_port": 4 } });
        let short =
            json!({ "dpid": 1, "priority": 2, "hard_timeout": 2, "match": { "in_port": 4 } });
        for body in [script, short] {
            let added =
                curl_text(&lab, 1, "/stats/flowentry/add", &["-d", &body.to_string()]).await;
            assert_eq!(added.0, 200, "{added:?}");
        }
        let next = lab.another(lab.owner(&lab.switches[0]).await.unwrap());
        place(&lab, &lab.switches[0], next).await;
        let long = ["ofctl_rest priority=1,in_port=4"];
        until_names(&lab.cluster, &long).await;

        lab.switches[0].restart();
        let [(_, rest)] = until_priorities(&lab.switches[0], &[1]).await[..] else {
            unreachable!()
        };
        assert!((1..=598).contains(&rest), "{rest} s remain of 600, after the other flow's 2");
        lab.settled().await.unwrap();

        let change = |spec: &str| json!({ "kind": "flow", "spec": spec });
        let flows = [
            "priority=3,tcp,idle_timeout=2,actions=drop",
            "priority=4,tcp,hard_timeout=2,actions=drop",
        ];
        let body = json!({ "changes": flows.map(change) }).to_string();
        let arguments = ["-H", "content-type: application/json", "-d", &body];
        let added = curl_text(&lab, 1, "/v1/switches/1/declared", &arguments).await;
        assert_eq!(added.0, 200, "{added:?}");
        lab.cluster.kill(lab.owner(&lab.switches[0]).await.unwrap()).await.unwrap();
        until_names(&lab.cluster, &long).await;
        assert_eq!(until_priorities(&lab.switches[0], &[1]).await, [(1, rest)]);
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn a_flow_that_release_0_2_stored_keeps_coming_back() {
        let data = crate::old_data::Release(2).unpack("interrupted.tar.gz");
        let lab = crate::old_data::serves(data.lone_node().await).await;
        let stored = "priority=1,tcp,hard_timeout=1,actions=drop";

        apply(&lab.cluster, &format!("switches: {{ s1: {{ flows: ['{stored}'] }} }}"), &[], DONE)
            .await;
        expect(&lab.cluster, "flow add s1 priority=2,tcp,hard_timeout=2,actions=drop", DONE).await;
        until_names(&lab.cluster, &["priority=1,tcp"]).await;
        until_priorities(&lab.switches[0], &[1]).await;
        assert!(export(&lab.cluster).await.contains("permanent: true"));
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn cookies_port_names_and_catch_alls_are_accepted_and_a_mistake_is_marked() {
        let lab = start(1).await;
        for (flow, warning) in [
            (
                "priority=1,cookie=0x2a,arp,nw_proto=1,actions=flood",
                "the switch shows one of Baton's",
            ),
            ("priority=2,in_port=v1-eth1,actions=output:\"v1-eth2\"", ""),
            ("priority=3,actions=normal", "discovery of hosts stop"),
        ] {
            let said = expect(&lab.cluster, &format!("flow add s1 {flow}"), DONE).await.stderr;
            assert!(
                said.contains(warning) && said.is_empty() == warning.is_empty(),
                "{flow}: {said}"
            );
        }
        until_priorities(&lab.switches[0], &[1, 2, 3]).await;
        let named = openflow::ofctl::parse_flow("in_port=1,actions=output:2", &()).unwrap();
        assert!(lab.switches[0].look(|switch| {
            switch
                .flows()
                .iter()
                .any(|it| it.fields == named.fields && it.instructions == named.instructions)
        }));
        until_status(&lab.cluster, "a note", |it| it["notes"].to_string().contains("every packet"))
            .await;
        expect(&lab.cluster, "flow delete s1 in_port=v1-eth1,priority=2", DONE).await;
        until_priorities(&lab.switches[0], &[1, 3]).await;

        for (flow, marks, why) in [
            ("tcp,tp_dts=1,actions=drop", "    ^^^^^^", "did you mean tp_dst?"),
            ("ip,actions=output:v1-eth99", "                  ^^^^^^^^", "has v1-eth1, v1-eth2"),
        ] {
            let said = expect(&lab.cluster, &format!("flow add s1 {flow}"), USAGE).await.stderr;
            assert!(
                said.contains(why) && said.contains(&format!("\n  {flow}\n  {marks}\n")),
                "{said}"
            );
        }
    }
}
