//! Files: what is checked before the first change, who may apply them, and two at once.

use super::rest::call;
use super::*;
use crate::operations::{Attributed, Operations};
use baton_app::Outcome;
use baton_app::service::{Network, Plan, Service};
use baton_pki::issuer::Subject;
use baton_pki::issuer::fixtures::{issue, node, pki};
use baton_pki::tls::{ClientMaterial, Identity, Role};
use baton_proto::{APPLY_FAILURE, MAX_BULK_REQUEST};
use network::{Directory, Sighting, Station};
use openflow::{MacAddr, Port, PortConfig, PortNo, PortReason, PortState, PortStatus};
use serde_json::json;
use state::{AppWrite, Ownership};
use std::sync::Mutex;
use tonic::Status;

const FLOWS: &str = "switches: {a: {flows: ['tcp,actions=drop'], rules: [{deny: udp}]}}\n";

fn request(text: &str) -> proto::ApplyRequest {
    proto::ApplyRequest { text: text.to_owned(), wait_ms: Some(0), ..Default::default() }
}

async fn apply(bench: &Bench, text: &str) -> Result<proto::ApplyReply, Status> {
    bench.client().await.apply(request(text)).await.map(tonic::Response::into_inner)
}

/// Applies a file without a port, for a caller that waits for `time_limit`.
async fn apply_at(
    operations: &Operations,
    text: &str,
    time_limit: Option<Duration>,
) -> Result<proto::ApplyReply, Status> {
    let call = Attributed::of(tonic::Request::new(request(text)));
    operations.apply(call, false, time_limit, |_| Ok(())).await
}

/// Writes the key of the lock, as another node would.
async fn set_lock(bench: &Bench, token: Option<&str>) {
    let (app, key, value) = ("baton-apply".into(), "lock".into(), token.map(Into::into));
    let write = AppWrite { app, key, value, expects: None };
    bench.propose(Op::SetApp { write, reason: String::new() }).await;
}

/// Returns a bench whose node has a service, and whose switch can carry out plans.
async fn with_service(name: &str, service: Arc<dyn Service>) -> Bench {
    let (mut bench, mut registry) = (Bench::with_switch().await, Registry::default());
    registry.apps.extensions.services.push((name.to_owned(), service));
    bench.restart_port(Node { registry: Arc::new(registry), ..bench.node.clone() }).await;
    bench.propose(Op::Switching { dpid: DPID, is_switching: true }).await;
    bench
}

/// Returns all that a file can change.
fn contents(bench: &Bench) -> String {
    bench.node.consensus.read(|it: &Ownership| {
        format!("{:?}", (it.declared(), it.policy(), it.connections(), it.constraints(), it.apps()))
    })
}

#[tokio::test]
async fn a_fault_in_any_section_changes_nothing() {
    let bench = Bench::with_switch().await;
    let before = contents(&bench);
    // Each section alone fits into the state of applications.
    let large: BTreeMap<_, _> = (0..6).map(|n| (format!("a{n}"), "x".repeat(900 << 10))).collect();
    for (rest, code, why) in [
        ("apps: {'no name': 1}".to_owned(), Code::FailedPrecondition, "the section no name"),
        (format!("apps: {}", json!(large)), Code::FailedPrecondition, "all applications together"),
        ("placement: {nodes: [{id: 9}]}".to_owned(), Code::NotFound, "the placement"),
        (
            "gateways: [{vlan: 1, address: 10.0.0.1/24}]".to_owned(),
            Code::FailedPrecondition,
            "switched",
        ),
        ("gateways: [{vlan: ten}]".to_owned(), Code::InvalidArgument, "gateways[0].vlan"),
        ("routes: []\nrule: []".to_owned(), Code::InvalidArgument, "at line 4 column 1"),
        (format!("expect: [{{deny: {}}}]", "é".repeat(50_000)), Code::InvalidArgument, "…"),
    ] {
        let text = format!("{FLOWS}connections: [{{hosts: [10.0.0.1, 10.0.0.2]}}]\n{rest}");
        let error = apply(&bench, &text).await.unwrap_err();
        assert!(error.code() == code && error.message().contains(why), "{why}: {error}");
        assert_eq!(contents(&bench), before, "{why}");
    }
}

#[tokio::test]
async fn a_deny_does_not_rest_on_a_flow_that_a_new_connection_hides() {
    let (bench, mut directory) = (Bench::with_switch().await, Directory::default());
    for n in 1..=3 {
        let station = Station { vlan: 0, address: MacAddr([2, 0, 0, 0, 0, n]) };
        let address = Some([10, 0, 0, n].into());
        let seen = Sighting { station, port: PortNo(n.into()), address, is_router: false };
        directory.observe(DPID, &seen, 0, Duration::ZERO);
    }
    bench.node.registry.hosts.publish(&directory);
    let file = |to: u8| {
        format!(
            "switches: {{a: {{flows: ['priority=15,udp,actions=drop']}}}}
connections: [{{hosts: [10.0.0.1, 10.0.0.2]}}]
expect: [deny: {{from: 10.0.0.1, to: 10.0.0.{to}, udp: 7}}]"
        )
    };
    let error = apply(&bench, &file(2)).await.unwrap_err();
    assert!(error.message().contains("it arrives"), "{error}");
    apply(&bench, &file(3)).await.unwrap();
}

#[tokio::test]
async fn a_bond_refuses_a_name_that_two_ports_have() {
    let (bench, shared) = (Bench::with_switch().await, session());
    for number in [11, 12] {
        let port = Port {
            port_no: PortNo(number),
            hw_addr: MacAddr([2; 6]),
            name: "patch-to-tenant".into(),
            config: PortConfig::empty(),
            state: PortState::LIVE,
            properties: Vec::new(),
        };
        shared.note_port_name(&PortStatus { reason: PortReason::ADD, port });
    }
    let _registration = bench.node.registry.register(DPID, shared).unwrap();
    let file = "forwarding: switched\nswitches: {a: {bonds: [[patch-to-tenant, 2]]}}";
    let error = apply(&bench, file).await.unwrap_err();
    assert!(error.message().contains("the ports 11, 12"), "{error}");
}

#[tokio::test]
async fn a_list_replaces_rules_that_are_stored_as_flows() {
    let bench = Bench::with_switch().await;
    let stored = "switches: {a: {flows: ['tcp,actions=drop', 'priority=59999,udp,actions=drop']}}";
    let rule = "flow priority=59999,udp";
    assert_eq!(apply(&bench, stored).await.unwrap().differences[0].added, [rule, "flow tcp"]);
    let upgraded = apply(&bench, FLOWS).await.unwrap().differences.remove(0);
    assert_eq!([upgraded.added, upgraded.removed], [["rule deny udp"], [rule]]);
}

#[tokio::test]
async fn the_quota_counts_the_result_whichever_switch_frees_the_room() {
    let mut bench = Bench::with_switch().await;
    bench.restart_port(Node { declared_bytes: 1_000, ..bench.node.clone() }).await;
    let flows = Vec::from_iter((1..=10).map(|port| format!("udp,tp_dst={port},actions=drop")));
    for (s1, s2, fits) in [(10, 0, true), (0, 10, true), (10, 0, true), (10, 10, false)] {
        let file =
            json!({"switches": {"s1": {"flows": flows[..s1]}, "s2": {"flows": flows[..s2]}}});
        let pruning = proto::ApplyRequest { prune: true, ..request(&file.to_string()) };
        let reply = bench.client().await.apply(pruning).await;
        assert_eq!(reply.is_ok(), fits, "{s1} and {s2} flows: {reply:?}");
    }
}

#[tokio::test]
async fn objects_that_do_not_fit_the_declared_ones_give_a_warning() {
    let bench = Bench::with_switch().await;
    for (objects, expected) in [
        ("flows: [{name: b, flow: 'tcp,actions=group:1'}]", &["flow \"b\" uses group 1"][..]),
        ("groups: [{name: g, group: 'group_id=1,type=all'}]", &[]),
        ("flows: [{name: a, flow: 'tcp,actions=meter:2,1'}]", &["\"a\" and \"b\"", "meter 2"]),
    ] {
        let reply = apply(&bench, &format!("switches: {{a: {{{objects}}}}}")).await.unwrap();
        assert_eq!(reply.warnings.len(), expected.len(), "{reply:?}");
        for (warning, part) in reply.warnings.iter().zip(expected) {
            assert!(warning.contains(part), "{warning}");
        }
    }
}

/// A service that cannot work with gateways.
struct NoGateways;

impl Service for NoGateways {
    fn plan(&self, network: &Network, _: &mut Plan) -> Outcome {
        if network.has_gateways { Err("there are gateways".into()) } else { Ok(()) }
    }
}

#[tokio::test]
async fn services_are_checked_against_the_network_that_results() {
    let bench = with_service("plain", Arc::new(NoGateways)).await;
    let (service, gateway) =
        ("forwarding: switched\napps: {plain: 1}\n", "gateways: [{vlan: 1, address: 10.0.0.1/24}]");
    let before = contents(&bench);
    let error = apply(&bench, &format!("{service}{gateway}")).await.unwrap_err();
    assert_eq!(error.message(), "the section plain was not changed: there are gateways");
    assert_eq!(contents(&bench), before);

    // The mode and the section come in one file. Nothing here puts plans into force.
    let waits = proto::ApplyRequest { wait_ms: Some(1), ..request(service) };
    let error = bench.client().await.apply(waits).await.unwrap_err();
    assert!(
        error.message().starts_with("the section plain is stored, but not in force"),
        "{error}"
    );
    assert_eq!(error.metadata().get(APPLY_FAILURE).unwrap(), "partly");
    let error = apply(&bench, gateway).await.unwrap_err();
    assert!(
        error.message().ends_with("it breaks the service plain: there are gateways"),
        "{error}"
    );
}

#[tokio::test]
async fn two_files_at_once_give_the_state_of_one() {
    let bench = Bench::with_switch().await;
    // Two ports share nothing but the log, like two nodes.
    let (other, _stop) = port_of(bench.node.clone()).await;
    let apply = async |address: &String, protocol: &str| {
        let flows = json!({ "flows": [format!("{protocol},actions=drop")] });
        let switches: BTreeMap<_, _> = (1..=8).map(|n| (format!("s{n}"), &flows)).collect();
        let text = json!({ "switches": switches }).to_string();
        let mut client = connect(std::slice::from_ref(address), None, TIMEOUT).await.unwrap();
        client.apply(proto::ApplyRequest { prune: true, ..request(&text) }).await.unwrap();
    };
    tokio::join!(apply(&bench.address, "tcp"), apply(&other, "udp"));
    let state = bench.node.consensus.read(Ownership::clone);
    let objects = state.declared().values().flat_map(|it| it.objects.keys());
    let names: Vec<_> = objects.map(|(_, name)| name).collect();
    assert!(names == ["tcp"; 8] || names == ["udp"; 8], "{names:?}");
    assert!(state.apps().is_empty(), "the lock is gone");
}

#[tokio::test]
async fn a_file_whose_caller_has_stopped_waiting_for_its_turn_is_never_applied() {
    let bench = Bench::with_switch().await;
    let operations = Operations::new(bench.node.clone());
    let apply = |text| apply_at(&operations, text, None);
    set_lock(&bench, Some("1")).await;
    assert!(timeout(Duration::from_millis(100), apply(FLOWS)).await.is_err(), "it must wait");
    set_lock(&bench, None).await;
    // A node takes its files in turn, so the first is over when this one is.
    apply("switches: {a: {flows: ['udp,actions=drop']}}").await.unwrap();
    let contents = contents(&bench);
    assert!(contents.contains("udp") && !contents.contains("tcp"), "{contents}");
}

#[tokio::test]
async fn rest_takes_the_file_as_its_body() {
    let bench = Bench::with_switch().await;
    let (before, post) = (contents(&bench), async |query: &str, text: &str| {
        call(&bench, &format!("POST /v1/apply{query}"), text).await
    });
    let (status, planned) = post("?dry_run=true", FLOWS).await;
    assert_eq!(planned["differences"][0]["added"], json!(["flow tcp", "rule deny udp"]));
    assert_eq!((status, contents(&bench)), (200, before));
    let document = json!({ "switches": { "a": { "flows": ["tcp,actions=drop"], "rules": [{ "deny": "udp" }] } } });
    let large = format!("{document}{}", " ".repeat(MAX_BULK_REQUEST));
    assert_eq!(post("", &large).await, (200, planned));
    let (_, pruned) = post("?prune=true", "switches: {a: }").await;
    assert_eq!(pruned["differences"][0]["removed"], json!(["flow tcp", "rule deny udp"]));
    let wrong = "{\n\"switches\": 1}";
    let (status, problem) = post("", wrong).await;
    assert_eq!(problem["detail"], apply(&bench, wrong).await.unwrap_err().message());
    assert!(status == 400 && problem.to_string().contains("line 2"), "{problem}");
}

#[tokio::test]
async fn a_tenant_applies_only_to_its_switches_and_the_trail_has_each_step() {
    let ((dir, pki), mut bench) = (pki(), Bench::with_switch().await);
    let (name, tenant) = ("bob".to_owned(), Some("blue".to_owned()));
    issue(&pki, &node(1));
    issue(&pki, &Subject::new(Identity::Person { name, role: Role::Operator, tenant }, vec![]));
    let label =
        proto::LabelSwitchRequest { dpid: "a".into(), tenant: "blue".into(), ..Default::default() };
    bench.client().await.label_switch(label).await.unwrap();
    bench.secure(dir.path()).await;
    bench.start_audit();
    let tls = ClientMaterial::load(&dir.path().join("person-bob")).unwrap().config;
    let mut bob = connect(&[bench.address.clone()], Some(tls), TIMEOUT).await.unwrap();
    let before = contents(&bench);
    for (text, code) in [
        ("switches: {a: {flows: ['tcp,actions=drop']}, b: }".to_owned(), Code::NotFound),
        (format!("{FLOWS}forwarding: switched"), Code::PermissionDenied),
        (format!("{FLOWS}expect:"), Code::PermissionDenied),
        (format!("{FLOWS}connections: []"), Code::PermissionDenied),
        (format!("{FLOWS}placement: {{}}"), Code::PermissionDenied),
        (format!("{FLOWS}apps:"), Code::PermissionDenied),
    ] {
        let asked = proto::ApplyRequest { dry_run: code != Code::NotFound, ..request(&text) };
        assert_eq!(bob.apply(asked).await.unwrap_err().code(), code, "{text}");
    }
    assert_eq!(contents(&bench), before);
    bench.trail(2).await;
    bob.apply(request(FLOWS)).await.unwrap();
    let trail = bench.trail(4).await;
    let entries = trail[1..].iter().map(|it| (&*it.actor, &*it.action, it.outcome.is_refused()));
    let expected = [("bob", "apply", true), ("bob", "policy", false), ("bob", "declare", false)];
    assert_eq!(Vec::from_iter(entries), expected);
}

#[tokio::test]
async fn a_viewer_makes_dry_runs_and_no_change() {
    let (bench, log_in) = secured::with_users().await;
    let mut viewer = log_in(Role::Viewer).await;
    let before = contents(&bench);
    let planned = viewer.apply(proto::ApplyRequest { dry_run: true, ..request(FLOWS) }).await;
    assert_eq!(planned.unwrap().get_ref().differences[0].added, ["flow tcp", "rule deny udp"]);
    for text in [FLOWS, "{ not parsed"] {
        assert_eq!(viewer.apply(request(text)).await.unwrap_err().code(), Code::PermissionDenied);
    }
    // The role is checked before the size is known.
    let large =
        proto::DeclareRequest { reason: " ".repeat(MAX_BULK_REQUEST), ..Default::default() };
    assert_eq!(viewer.declare(large).await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(contents(&bench), before);
}

/// A service whose first plan lets the test act between the lock and the first step.
struct Pause(Mutex<Option<(oneshot::Sender<()>, std::sync::mpsc::Receiver<()>)>>);

impl Service for Pause {
    fn plan(&self, _: &Network, _: &mut Plan) -> Outcome {
        if let Some((reached, resume)) = self.0.lock().unwrap().take() {
            reached.send(()).unwrap();
            resume.recv().unwrap();
        }
        Ok(())
    }
}

#[tokio::test]
async fn an_apply_that_has_lost_its_lock_changes_nothing() {
    let (reached, resume) = (oneshot::channel(), std::sync::mpsc::channel());
    let pause = Pause(Mutex::new(Some((reached.0, resume.1))));
    let bench = with_service("pause", Arc::new(pause)).await;
    let take_lock = async {
        reached.1.await.unwrap();
        set_lock(&bench, Some("7")).await;
        let taken = contents(&bench);
        resume.0.send(()).unwrap();
        taken
    };
    let text = format!("{FLOWS}forwarding: switched\napps: {{pause: 1}}");
    let (outcome, taken) = tokio::join!(apply(&bench, &text), take_lock);
    assert!(outcome.unwrap_err().message().ends_with("another apply has begun"));
    assert_eq!(contents(&bench), taken);
}

#[tokio::test]
async fn a_lock_is_free_once_its_process_has_ended() {
    let bench = Bench::with_switch().await;
    let operations = Operations::new(bench.node.clone());
    let try_after = async |token: &str| {
        set_lock(&bench, Some(token)).await;
        apply_at(&operations, FLOWS, Some(Duration::ZERO)).await
    };
    let of_node_2 = "95899345930000000007";
    for token in [of_node_2, "9000000000000000007", "18000000000000000007"] {
        let error = try_after(token).await.unwrap_err();
        assert!(error.message().starts_with("the file was not applied: another apply"), "{error}");
    }
    bench.propose(Op::Register { node: TARGET, boot: 2, addresses: Addresses::default() }).await;
    try_after(of_node_2).await.unwrap();
}

#[test]
fn a_full_state_has_room_for_the_lock_alone() {
    let mut state = Ownership::default();
    let mut accepts = |op| {
        let command = Command { actor: String::new(), at_ms: 0, origin: None, op };
        state.apply(command).result.is_ok()
    };
    let set = |app: &str, key: &str, value: &str| Op::SetApp {
        write: AppWrite {
            app: app.into(),
            key: key.into(),
            value: Some(value.into()),
            expects: None,
        },
        reason: String::new(),
    };
    assert!(accepts(Op::Raise(Level::FOURTH)));
    let value = "1".repeat((16 << 10) - 4);
    assert!((0..256).all(|key| accepts(set("a", &format!("{key:03}"), &value))));
    assert!(!accepts(set("baton-apply", "lock", "7")), "release 0.4 refuses it");
    assert!(accepts(Op::Raise(Level::FIFTH)) && accepts(set("baton-apply", "lock", "7")));
    assert!(accepts(set("a", "000", &value)), "the lock takes no room from a file");
    assert!(!accepts(set("a", "b", "1")) && !accepts(set("baton-apply", "lock", &value)));
}

#[tokio::test]
async fn a_default_deny_closes_later_switches_until_the_file_drops_it() {
    let bench = Bench::with_switch().await;
    let later = || {
        let policy = bench.node.consensus.read(|it| Arc::clone(it.policy()));
        let list = policy.list_of(Dpid(77)).map(|it| Arc::clone(&it.list)).unwrap_or_default();
        (list.rules.len(), list.denies_by_default)
    };
    apply(&bench, "switches: {a: {default: deny}}").await.unwrap();
    assert_eq!(later(), (0, false), "the key of one switch concerns only that");
    let open = "switches: {a: , b: }\nrules: [{allow: icmp}]";
    let closed = format!("{open}\ndefault: deny");
    let pruned = proto::ApplyRequest { prune: true, ..request("switches: {a: , b: }") };
    let moved = request("switches: {a: {default: deny}, b: {default: deny}}");
    for opening in [request(open), pruned.clone(), moved.clone()] {
        apply(&bench, &closed).await.unwrap();
        assert_eq!(later(), (1, true));
        apply(&bench, "switches: {a: {default: allow}}").await.unwrap();
        assert_eq!(later(), (1, true), "an exception for one switch opens no other");
        let reply = bench.client().await.apply(opening).await.unwrap().into_inner();
        let last = reply.differences.last().unwrap();
        assert_eq!((later(), last.removed.len()), ((0, false), 1), "{reply:?}");
    }
    // The record of these switches takes two keys, and only the last switch shares its list with `*`.
    let many = String::from_iter((100..1_100).map(|n| format!("s{n}: {{rules: [allow: tcp]}}, ")));
    apply(&bench, &format!("switches: {{{many} s2000: }}\ndefault: deny")).await.unwrap();
    for (named, stays) in [("s2000: ", true), (&*many, true), (&*format!("{many} s2000: "), false)]
    {
        apply(&bench, &format!("switches: {{{named}}}\nrules: []")).await.unwrap();
        assert_eq!(later(), (0, stays), "only a file with all those switches opens the others");
    }
    let exported = "switches: {'*': {rules: [allow: icmp], default: deny}}";
    for (file, rules) in
        [(&*closed, 1), (exported, 1), (open, 1), ("switches: {a: }\ndefault: deny", 0)]
    {
        apply(&bench, file).await.unwrap();
        assert_eq!(later(), (rules, true), "{file}");
    }
    apply(&bench, &closed).await.unwrap();
    apply(&bench, "switches: {'*': , a: , b: }\ndefault: deny").await.unwrap();
    for other in [request(open), request(&closed), moved, pruned] {
        bench.client().await.apply(other).await.unwrap();
        assert_eq!(later(), (0, true), "what was written for * stays");
    }
}
