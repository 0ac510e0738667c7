use super::*;
use crate::discovery::topology::mix;
use crate::policy::rules::selector::Variant;
use crate::policy::rules::tests::list;
use crate::tests::link;
use crate::{Gateway, Mode, PolicyChange};

/// Hosts 1 and 2 at switch 1, and host 3 at switch 2, each with 10.0.N.N.
struct Bench {
    policy: Policy,
    entries: Entries,
    ports: &'static [&'static str],
    /// The flows of each switch that has any.
    flows: BTreeMap<u64, Vec<String>>,
    /// The flows of connections at switch 1.
    managed: &'static [&'static str],
    topology: Topology,
    hosts: Vec<Host>,
    has_apps: bool,
}

fn bench(rules: &[&str], expectations: &[&str]) -> Bench {
    let change = PolicyChange {
        mode: Some(Mode::Switched),
        lists: vec![([Dpid(1), Dpid(2)].into(), list(rules))],
        expectations: Some(list(expectations).rules),
        ..PolicyChange::default()
    };
    let host = |n: u8| Host {
        mac: MacAddr([2, 0, 0, 0, 0, n]),
        addresses: vec![[10, 0, n, n].into()],
        place: (Dpid(u64::from(n).div_ceil(2)), PortNo(n.into())),
        tag: None,
    };
    let (policy, topology) =
        (Policy::default().after(change), Topology::with_segments([link(1, 9, 2, 9)], []));
    policy.check(&mut |_| true).unwrap();
    Bench {
        entries: Entries::default(),
        policy,
        ports: &[],
        flows: BTreeMap::new(),
        managed: &[],
        topology,
        hosts: (1..=3).map(host).collect(),
        has_apps: false,
    }
}

/// Returns leaves 1 and up with 25 hosts each, and spines 1001 and up. Host N of leaf L has 10.1.L.N, at port N.
fn fabric(leaves: u8, spines: u32) -> Bench {
    let cables = (1..=leaves).flat_map(|leaf| {
        (1..=spines).map(move |it| link(leaf.into(), 100 + it, 1_000 + u64::from(it), leaf.into()))
    });
    let hosts = (1..=leaves).flat_map(|leaf| (1..=25).map(move |n| host_at(leaf, n))).collect();
    Bench { topology: Topology::with_segments(cables, []), hosts, ..bench(&[], &[]) }
}

fn host_at(dpid: u8, n: u8) -> Host {
    Host {
        mac: MacAddr([2, 0, 0, 0, dpid, n]),
        addresses: vec![[10, 1, dpid, n].into()],
        place: (Dpid(dpid.into()), PortNo(n.into())),
        tag: None,
    }
}

impl Bench {
    fn site(&self) -> Site<'_> {
        let switch = |dpid: Dpid| {
            let flows = self.flows.get(&dpid.0).into_iter().flatten();
            let flows = flows.map(|it| crate::declared::parse_flow(it, &()).unwrap()).collect();
            let managed = self.managed.iter().filter(|_| dpid == Dpid(1));
            let managed = managed.map(|it| ofctl::parse_flow(it, &()).unwrap()).collect();
            let vlans = Vlans::new(self.ports.iter().map(|it| it.parse().unwrap()));
            let tables = Tables {
                flows,
                is_shared: self.has_apps,
                is_reactive: self.policy.mode == Mode::Reactive,
                managed,
                ..Tables::default()
            };
            (dpid, Switch::new(vlans, Rc::new(()), &tables))
        };
        let [fabric, _] = self.topology.fabrics();
        let switches = fabric.switches().iter().copied().map(switch).collect();
        Site::new(&self.policy, &self.entries, &self.topology, switches, &self.hosts)
    }

    /// Gives both switches these flows.
    fn declare(&mut self, flows: &[&str]) {
        self.flows =
            [1, 2].map(|dpid| (dpid, flows.iter().map(|it| it.to_string()).collect())).into();
    }

    fn change(&mut self, change: PolicyChange) {
        self.policy = self.policy.after(change);
        self.policy.check(&mut |_| true).unwrap();
        self.topology = self.policy.steer(self.topology.clone());
    }

    fn assign(&mut self, switches: impl IntoIterator<Item = u64>, rules: &[&str]) {
        let lists = vec![(switches.into_iter().map(Dpid).collect(), list(rules))];
        self.change(PolicyChange { lists, ..PolicyChange::default() });
    }

    fn expect(&mut self, expectation: &str) {
        let expectations = Some(list(&[expectation]).rules);
        self.change(PolicyChange { expectations, ..PolicyChange::default() });
    }

    fn outcome(&self) -> String {
        match &self.site().check().next().unwrap() {
            Outcome::Broken(Broken { packet, fate }) => format!("{packet}: {fate}"),
            outcome => format!("{outcome:?}"),
        }
    }
}

#[test]
fn a_broken_expectation_shows_its_packet() {
    let (ssh, no_ssh) = ("allow from=10.0.1.1,to=10.0.3.3,tcp=ssh", "deny to=10.0.3.3,tcp=1-1023");
    for (rules, expectation, outcome) in [
        (&[][..], ssh, "Holds"),
        (
            &["deny tcp=20-30"],
            ssh,
            "nw_dst=10.0.3.3,tp_src=49152,tp_dst=22: rule 1 of switch 0000000000000001 (deny tcp=20-30)",
        ),
        (&["allow tcp=22", "deny all"], ssh, "it arrives, but not its reply: rule 2"),
        (&["stateful tcp=22", "deny all"], ssh, "Holds"),
        (&["deny tcp=1-1023"], no_ssh, "Holds"),
        (
            &["allow from=10.0.2.2,tcp=443", "deny all"],
            no_ssh,
            "nw_src=10.0.2.2,nw_dst=10.0.3.3,tp_dst=443: it arrives",
        ),
        (&["allow from=10.7.7.7", "deny all"], no_ssh, "nw_src=10.7.7.7"),
        (&["deny in_port=1", "deny in_port=2"], no_ssh, "Holds"),
        (&["deny in_port=1"], "deny from=10.9.9.9", "UnknownHosts"),
    ] {
        let said = bench(rules, &[expectation]).outcome();
        assert!(said.contains(outcome), "{rules:?} {expectation}: {said}");
    }
}

#[test]
fn vlans_gateways_and_flows_count() {
    let mut bench = bench(&[], &["allow from=10.0.1.1,to=10.0.3.3,proto=icmp"]);
    bench.ports = &["port=1,tag=10", "port=3,tag=30"];
    assert!(
        bench.outcome().ends_with("no gateway routes from VLAN 10 to VLAN 30"),
        "{}",
        bench.outcome()
    );
    let gateways = [("10.0.1.254/24", 10), ("10.0.3.254/24", 30)]
        .map(|(it, vlan)| Gateway::read(it, vlan).unwrap());
    bench.policy.routing.gateways = gateways.into();
    assert_eq!(bench.outcome(), "Holds");
    bench.declare(&[
        "priority=9,icmp,nw_src=10.0.2.2,actions=output:1",
        "priority=8,icmp,actions=drop",
    ]);
    assert!(
        bench.outcome().contains("the flow priority=8,icmp actions=drop"),
        "{}",
        bench.outcome()
    );
}

#[test]
fn a_change_lists_the_pairs_that_gain_or_lose() {
    let (before, after) = (
        bench(&["deny from=10.0.1.1,to=10.0.2.2"], &[]),
        bench(&["deny from=10.0.3.3,to=10.0.1.1,udp=69"], &[]),
    );
    let changes = before.site().changes_to(&after.site());
    let pairs: Vec<_> =
        changes.pairs.iter().map(|it| format!("{} {} {}", it.from, it.to, it.is_gain)).collect();
    assert_eq!(
        (pairs, changes.is_cut),
        (["10.0.1.1 10.0.2.2 true", "10.0.3.3 10.0.1.1 false"].map(String::from).into(), false)
    );
    assert_eq!(changes.pairs[1].packet, "udp,nw_src=10.0.3.3,nw_dst=10.0.1.1,tp_dst=69");
    assert_eq!(after.site().changes_to(&after.site()), AccessChanges::default());
}

#[test]
fn a_deny_between_unknown_hosts_may_rest_on_vlans_unless_they_are_routed() {
    let outcome = |rules: &[&str], gateways: &[(&str, u32)]| {
        let mut bench = bench(rules, &["deny from=10.8.0.9,to=10.9.0.0/24,tcp=ssh"]);
        bench.ports = &["port=1,tag=10", "port=3,tag=30"];
        let gateways = gateways.iter().map(|&(it, vlan)| Gateway::read(it, vlan).unwrap());
        bench.policy.routing.gateways = gateways.collect();
        bench.outcome()
    };
    let both = [("10.8.0.1/24", 10), ("10.9.0.1/24", 30)];
    assert_eq!(outcome(&[], &[]), "UnknownHosts");
    assert_eq!(outcome(&[], &both[..1]), "UnknownHosts");
    assert_eq!(outcome(&["deny tcp=22"], &[]), "Holds");
    assert_eq!(outcome(&["deny tcp=22"], &both), "Holds");
    assert!(outcome(&["deny tcp=23"], &both).ends_with("no rule denies it"));
}

#[test]
fn an_allow_between_unknown_hosts_is_not_settled_if_a_flow_may_drop_it() {
    let mut bench = bench(&[], &["allow udp=53"]);
    bench.hosts.clear();
    bench.declare(&["tcp,actions=drop"]);
    assert_eq!(bench.outcome(), "Holds");
    bench.declare(&["udp,actions=drop"]);
    assert_eq!(bench.outcome(), "UnknownHosts");
}

#[test]
fn a_deny_at_one_spine_does_not_hold_whichever_spine_floods_take() {
    let (open, closed) = (
        ["stateful udp=1-65535", "deny all"],
        ["deny udp=7000", "stateful udp=1-65535", "deny all"],
    );
    for (from, to) in [(1, 2), (1, 3), (1, 4), (2, 3), (2, 4), (3, 4)] {
        let outcome = |spines: &[u64], verdict: &str, port: u16| {
            let mut bench = fabric(4, 2);
            bench.assign([1_001, 1_002], &open);
            bench.assign(spines.iter().copied(), &closed);
            bench.expect(&format!("{verdict} from=10.1.{from}.1,to=10.1.{to}.1,udp={port}"));
            bench.outcome()
        };
        assert_eq!(outcome(&[1_001, 1_002], "deny", 7_000), "Holds");
        assert_eq!(outcome(&[1_002], "allow", 7_001), "Holds");
        assert!(outcome(&[1_002], "deny", 7_000).contains("it arrives"), "{from} to {to}");
        assert!(outcome(&[1_001], "allow", 7_000).contains("denies it"), "{from} to {to}");
    }
}

#[test]
fn a_deny_between_unknown_hosts_is_settled_only_if_every_switch_has_it() {
    let mut bench = fabric(2, 2);
    bench.hosts.clear();
    bench.expect("deny from=10.1.1.1,to=10.1.2.1,udp=7");
    bench.assign([1_001], &["deny udp=7"]);
    assert_eq!(bench.outcome(), "UnknownHosts");
    bench.assign([1, 2, 1_002], &["deny udp"]);
    assert_eq!(bench.outcome(), "Holds");
}

#[test]
fn a_flood_takes_the_long_way_round_a_ring() {
    let mut bench = bench(&[], &["deny from=10.1.2.1,to=10.1.3.1,udp=7"]);
    let ring = [link(1, 8, 2, 9), link(2, 8, 3, 9), link(3, 8, 1, 9)];
    (bench.topology, bench.hosts) = (Topology::new(ring), vec![host_at(2, 1), host_at(3, 1)]);
    bench.assign([3], &["deny in_port=9,udp=7"]);
    assert!(bench.outcome().ends_with("it arrives when it is flooded to a silent host"));
}

#[test]
fn the_last_of_many_paths_counts() {
    let mut bench = fabric(2, 70);
    bench.expect("deny from=10.1.1.1,to=10.1.2.1,udp=7");
    bench.assign(1_001..1_070, &["deny udp=7"]);
    assert!(bench.outcome().ends_with("it arrives"));
    assert_eq!(bench.site().changes_to(&bench.site()), AccessChanges::default());
    bench.assign([1_070], &["deny udp=7"]);
    assert_eq!(bench.outcome(), "Holds");
}

#[test]
fn declared_flows_are_followed_through_their_tables() {
    let far = (0..100).map(|table| format!("table={table},actions=resubmit(,{})", table + 1));
    let far = far.chain(["table=100,actions=normal".into()]).collect::<Vec<_>>().join("; ");
    for (flows, outcome) in [
        ("icmp,actions=goto_table:1; table=1,icmp,actions=drop", "the flow table=1"),
        ("icmp,actions=goto_table:1; table=1,tcp,actions=normal", "no declared flow in table 1"),
        ("icmp,actions=goto_table:1; table=1,icmp,actions=normal", "Holds"),
        ("table=1,actions=drop", "Holds"),
        ("actions=resubmit(,1),resubmit(,2); table=2,actions=normal", "Holds"),
        ("actions=write_actions(normal),goto_table:1; table=1,actions=drop", "Holds"),
        ("actions=write_actions(normal),goto_table:1; table=1,actions=clear_actions", "drops it"),
        ("reg0=0,actions=load:1->reg0[],resubmit(,0); reg0=2,actions=drop", "Holds"),
        ("reg0=0,actions=load:1->reg0[],resubmit(,0); reg0=1,icmp,actions=drop", "drops it"),
        ("actions=write_metadata:1,goto_table:1; table=1,metadata=1,actions=normal", "Holds"),
        (
            "icmp,actions=mod_nw_dst:10.9.9.9,goto_table:1; table=1,ip,nw_dst=10.9.9.9,actions=drop",
            "nw_dst=10.0.3.3,icmp_type=8: the flow table=1",
        ),
        ("udp,actions=conjunction(1,1/2); conj_id=1,actions=drop", "Holds"),
        ("icmp,actions=resubmit(,0)", "resubmits it too often"),
        (&far, "Holds"),
    ] {
        let mut bench = bench(&[], &["allow from=10.0.1.1,to=10.0.3.3,proto=icmp"]);
        bench.declare(&Vec::from_iter(flows.split("; ")));
        assert!(bench.outcome().contains(outcome), "{flows}: {}", bench.outcome());
    }
}

/// Returns which expectation holds for datagrams from host 1 to another: `allow`, `deny` or `neither`.
fn holding(bench: &mut Bench, to: u8) -> &'static str {
    let holding = ["allow", "deny"].into_iter().filter(|verdict| {
        bench.expect(&format!("{verdict} from=10.0.1.1,to=10.0.{to}.{to},udp=7"));
        bench.outcome() == "Holds"
    });
    match Vec::from_iter(holding)[..] {
        [] => "neither",
        [one] => one,
        _ => "both",
    }
}

#[test]
fn an_expectation_holds_only_if_the_check_can_follow_its_packets() {
    // The actions are those of switch 1. Switch 2 has the rules. Port 8 leads to switch 4.
    for (actions, rules, to, holds) in [
        ("continue", "", 3, "allow"),
        ("meter:1,set_queue:1,continue", "deny udp=7", 3, "deny"),
        ("mod_nw_tos:32,continue", "", 3, "allow"),
        ("mod_nw_tos:32,continue", "deny udp,ip_dscp=8", 3, "deny"),
        ("mod_nw_tos:32,continue", "deny udp,ip_dscp=0", 3, "allow"),
        ("output:2,continue", "", 3, "allow"),
        ("output:2,continue", "deny udp=7", 3, "deny"),
        ("output:8,continue", "", 3, "allow"),
        ("output:8,continue", "deny udp=7", 3, "neither"),
        ("normal", "", 3, "allow"),
        ("normal", "deny udp=7", 3, "deny"),
        ("output:2", "", 2, "allow"),
        ("output:9", "", 3, "allow"),
        ("output:9", "deny udp=7", 3, "deny"),
        ("write_actions(output:9),goto_table:1", "", 3, "allow"),
        ("output:1", "", 2, "deny"),
        ("output:2", "", 3, "deny"),
        ("output:77", "", 3, "deny"),
        ("output:8", "", 3, "neither"),
        ("mod_nw_src:10.0.0.99,output:9", "deny from=10.0.1.1", 3, "neither"),
        ("mod_nw_src:10.0.0.99,continue", "deny from=10.0.1.1", 3, "neither"),
        ("mod_dl_dst:02:00:00:00:00:09,output:2", "", 2, "neither"),
        ("ct(table=1)", "", 3, "neither"),
        ("group:1", "", 3, "neither"),
        ("controller", "", 3, "neither"),
        ("exit,output:9", "", 3, "neither"),
        ("conjunction(1,1/2)", "", 3, "neither"),
        ("resubmit(9,1)", "", 3, "neither"),
    ] {
        let mut bench = bench(&[], &[]);
        bench.topology = Topology::new([link(1, 9, 2, 9), link(1, 8, 4, 9)]);
        bench.assign([2], &Vec::from_iter(rules.split_terminator(';')));
        bench.flows.insert(1, vec![format!("udp,actions={actions}"), "tcp,actions=group:2".into()]);
        assert_eq!(holding(&mut bench, to), holds, "{actions} and {rules:?}: {}", bench.outcome());
        assert!(holds != "neither" || bench.outcome().contains("the flow udp actions="));
    }
}

#[test]
fn flows_and_mirrors_get_past_rules_and_vlans() {
    let apart: &[&str] = &["port=1,tag=10", "port=2,tag=20"];
    for (flow, rule, ports, holds) in [
        ("in_port=1,actions=output:2", "allow all", apart, "neither"),
        ("actions=normal", "allow all", apart, "allow"),
        ("ip,actions=mod_nw_tos:32,continue", "allow all", apart, "deny"),
        ("tcp,actions=drop", "deny udp=7,mirror=2", &[], "allow"),
        ("tcp,actions=drop", "deny udp=7,mirror=5", &[], "deny"),
        ("udp,actions=drop", "allow udp=7,mirror=2", &[], "allow"),
        ("priority=39000,udp,actions=normal", "deny udp=7", &[], "deny"),
        ("priority=60000,udp,actions=normal", "deny udp=7", &[], "allow"),
        ("priority=60000,udp,actions=continue", "deny udp=7", &[], "deny"),
        ("priority=60000,udp,actions=output:2,continue", "deny udp=7", &[], "allow"),
        ("priority=60000,udp,actions=mod_nw_tos:32,continue", "deny udp,ip_dscp=0", &[], "allow"),
        ("priority=60000,udp,actions=mod_tp_dst:8,continue", "deny udp=7", &[], "neither"),
    ] {
        let mut bench = Bench { ports, ..bench(&[rule], &[]) };
        bench.declare(&[flow]);
        assert_eq!(holding(&mut bench, 2), holds, "{flow} and {rule}: {}", bench.outcome());
    }
}

#[test]
fn no_expectation_rests_on_a_flow_that_batons_own_may_hide() {
    let connection: &[&str] = &["priority=20,in_port=1,dl_dst=02:00:00:00:00:03,actions=group:7"];
    for (priority, mode, managed, holds) in [
        (15, Mode::Reactive, &[][..], "deny"),
        (15, Mode::Switched, connection, "allow"),
        (21, Mode::Switched, connection, "deny"),
        (5, Mode::Reactive, &[], "neither"),
        (5, Mode::Switched, &[], "deny"),
    ] {
        let mut bench = Bench { managed, ..bench(&[], &[]) };
        bench.policy.mode = mode;
        bench.flows.insert(1, vec![format!("priority={priority},udp,actions=drop")]);
        assert_eq!(holding(&mut bench, 3), holds, "{priority} in {mode} mode");
    }
}

#[test]
fn no_expectation_rests_on_a_table_that_an_application_may_fill() {
    let mut bench = bench(&[], &["deny from=10.0.1.1,to=10.0.3.3,tcp=22"]);
    bench.declare(&["tcp,actions=goto_table:1"]);
    assert_eq!(bench.outcome(), "Holds");
    bench.has_apps = true;
    assert!(bench.outcome().contains("table 1 of switch 0000000000000001 may have flows of"));
    bench.declare(&["tcp,actions=goto_table:1", "table=1,actions=drop"]);
    assert_eq!(bench.outcome(), "Holds");
    bench.declare(&["tcp,actions=goto_table:1"]);
    bench.expect("allow from=10.0.1.1,to=10.0.3.3,tcp=22");
    assert!(bench.outcome().contains("table 1 of switch 0000000000000001 may have flows of"));
}

#[test]
fn a_chain_steers_packets_past_the_flows_of_their_first_switch() {
    use crate::entries::{Class, Entry, FIRST_TAG, Function, Hop};
    let mut bench = bench(&[], &["deny from=10.0.1.1,to=10.0.3.3,udp=7"]);
    let function = Function { dpid: Dpid(2), ports: [PortNo(20), PortNo(21)], router: None };
    let hop = Hop { tag: FIRST_TAG, vlan: 0, function, next: [None; 2] };
    let tags = Some([(0, vec![FIRST_TAG])].into());
    let class = Class { name: "a".into(), requests: "udp".into(), tags, fault: None };
    let entries = [("a", Entry::Hop(hop)), ("b", Entry::Classes(vec![class]))];
    bench
        .entries
        .change("chains".into(), entries.map(|(name, it)| (name.into(), Some(it.into()))).into());
    for (dpid, flow, holds) in [
        (1, "udp", false),
        (1, "priority=60000,udp", true),
        (2, "udp", true),
        (2, "in_port=9,udp", false),
    ] {
        bench.flows = [(dpid, vec![format!("{flow},actions=drop")])].into();
        assert_eq!(
            bench.outcome() == "Holds",
            holds,
            "{flow} at switch {dpid}: {}",
            bench.outcome()
        );
    }
}

#[test]
fn a_check_ends_with_its_budget_and_with_its_caller() {
    let (before, after) = (bench(&[], &["allow tcp=22"]), bench(&["deny udp"], &[]));
    let (mut site, caller) = (before.site(), std::sync::Arc::new(()));
    site.end_with(std::sync::Arc::downgrade(&caller));
    assert!(site.check().eq([Outcome::Holds]) && !site.changes_to(&after.site()).is_cut);
    let needed = site.search.spent();
    drop(caller);
    assert!(site.check().eq([Outcome::TooLarge]) && site.changes_to(&after.site()).is_cut);
    site.search = Search::new(needed / 10);
    assert!(site.check().eq([Outcome::TooLarge]));
}

#[test]
fn ten_times_the_hosts_and_switches_take_at_most_fifteen_times_the_work() {
    let work = |leaves: u8| {
        let site = |last: &str| {
            let mut bench = fabric(leaves, 4);
            let set = |n| Vec::from_iter((1..=leaves).map(|leaf| format!("10.1.{leaf}.{n}")));
            let sets = [("admins".into(), set(1)), ("servers".into(), [set(3), set(5)].concat())];
            bench.change(PolicyChange { sets: Some(sets.into()), ..PolicyChange::default() });
            let blocked = Vec::from_iter(set(7).iter().map(|it| format!("deny from={it},udp=69")));
            let rules = [last, "allow from=admins,tcp=ssh", "deny to=servers,tcp=ssh"];
            let rules = Vec::from_iter(rules.into_iter().chain(blocked.iter().map(String::as_str)));
            bench.assign(1..=leaves.into(), &rules);
            bench.expect("allow from=10.1.0.0/16,to=10.1.0.0/16,tcp=80");
            bench
        };
        let (before, after) =
            (site("deny udp=9"), site(&format!("deny from=10.1.{leaves}.25,tcp=80")));
        let mut sites = [before.site(), after.site()];
        assert!(sites[0].check().eq([Outcome::Holds]));
        let check = sites[0].search.spent();
        assert!(after.outcome().contains(&format!("10.1.{leaves}.25")));
        let same = site("deny from=10.9.9.9,tcp=80");
        sites[0] = same.site();
        let changes = sites[0].changes_to(&sites[1]);
        assert_eq!((changes.pairs.len(), changes.is_cut), (25 * usize::from(leaves) - 1, false));
        [check, sites.iter().map(|site| site.search.spent()).sum()]
    };
    let (few, many) = (work(20), work(200));
    assert!(many[0] <= 15 * few[0] && many[1] <= 15 * few[1], "{few:?} and {many:?}");
}

/// Returns switches with 25 hosts each. A tenth of them form a ring, and each other one has links to two of those.
fn campus(switches: u8, own: &str, flow: Option<&str>) -> Bench {
    let (all, spines) = (u64::from(switches), u64::from(switches / 10));
    let ring = (1..=spines).map(|it| link(it, 30, it % spines + 1, 31));
    let uplinks = (spines + 1..=all).flat_map(|leaf| {
        [0, 1].map(|n| link(leaf, 30 + n as u32, (leaf + n) % spines + 1, 100 + leaf as u32))
    });
    let hosts = (1..=switches).flat_map(|it| (1..=25).map(move |n| host_at(it, n))).collect();
    let mut bench =
        Bench { topology: Topology::new(ring.chain(uplinks)), hosts, ..bench(&[], &[]) };
    let sets = [
        ("admins", Vec::from_iter((3..=all).step_by(4).map(|it| format!("10.1.{it}.1")))),
        ("web", Vec::from_iter((4..8).map(|it| format!("10.1.{it}.2")))),
        ("db", Vec::from_iter((8..10).map(|it| format!("10.1.{it}.3")))),
        ("guests", Vec::from_iter((all - 3..=all).map(|it| format!("10.1.{it}.0/24")))),
        ("staff", vec!["10.1.0.0/16".to_owned()]),
    ];
    let expectations = list(&[
        "allow from=staff,to=web,tcp=443",
        "deny from=guests,to=staff,tcp=22",
        "deny from=guests,to=db",
        "deny from=staff,to=staff,tcp=23",
    ]);
    let (sets, expectations) =
        (Some(sets.map(|(name, it)| (name.into(), it)).into()), Some(expectations.rules));
    let shared = "deny tcp=23|3306-3999; deny from=guests,to=db; deny from=guests,tcp=22; allow to=web,tcp=80|443; \
        allow from=web,proto=tcp,src_port=80|443; deny from=guests,to=staff; allow from=admins,tcp=22; deny to=db";
    let single = (1..=16).map(|n| {
        format!("allow from=10.1.{n}.0/24,to=10.1.{}.{},tcp={}", 1 + n % 5, 10 + n % 7, 8_000 + n)
    });
    let shared = Vec::from_iter(
        shared.split("; ").map(String::from).chain(single).chain(["deny all".into()]),
    );
    let lists = (1..=all).map(|dpid| {
        let first = (own == "rule").then(|| format!("deny in_port=1-25,from=10.1.{dpid}.128/25"));
        (
            [Dpid(dpid)].into(),
            list(&Vec::from_iter(first.iter().chain(&shared).map(String::as_str))),
        )
    });
    bench.change(PolicyChange {
        sets,
        expectations,
        lists: lists.collect(),
        ..PolicyChange::default()
    });
    for dpid in (1..=all).filter(|_| own == "flow") {
        bench.flows.insert(dpid, vec![format!("udp,nw_src=10.1.{dpid}.9,tp_dst=69,actions=drop")]);
    }
    bench.flows.entry(5).or_default().extend(flow.map(String::from));
    bench
}

#[test]
fn ten_times_the_switches_with_rules_or_flows_of_their_own_take_at_most_fifteen_times_the_work() {
    for own in ["nothing", "rule", "flow"] {
        let work = |switches| {
            let before = campus(switches, own, None);
            let after = campus(switches, own, Some("tcp,tp_dst=3999,actions=drop"));
            let (sites, mut check) = ([before.site(), after.site()], 0);
            for outcome in sites[1].check() {
                assert_eq!(outcome, Outcome::Holds);
                check += sites[1].search.spent();
            }
            assert_eq!(sites[0].changes_to(&sites[1]), AccessChanges::default());
            [check, check + sites.iter().map(|site| site.search.spent()).sum::<u64>()]
        };
        let (few, many) = (work(20), work(200));
        assert!(many[0] <= 15 * few[0] && many[1] <= 15 * few[1], "{own}: {few:?} and {many:?}");
    }
}

/// Returns 12 hosts at up to 6 switches, with links, rules and flows that follow from a seed. Sites of one `seed / 2` have the same hosts.
fn random_site(seed: u64) -> Bench {
    let counter = std::cell::Cell::new(0);
    let number =
        |seed: u64, below: u64| mix(mix(seed) + counter.replace(counter.get() + 1)) % below;
    let (shared, own) = (|below| number(!(seed / 2), below), |below| number(seed, below));
    let mut bench = if shared(2) == 0 { fabric(6, 2) } else { fabric(1, 0) };
    if bench.hosts.len() == 25 {
        let cable = |n: u32| link(u64::from(n % 6 + 1), 100 + n, 1 + shared(6), 120 + n);
        bench.topology = Topology::new((0..8).map(cable).filter(|it| it.from != it.to));
    }
    bench.hosts = (1..=12).map(|n| host_at(1 + shared(6) as u8, n)).collect();
    let hosts = bench.hosts.clone();
    let host = || &hosts[own(12) as usize];
    let rule = |_| {
        let packets = match own(7) {
            0 => format!("from={}", host().addresses[0]),
            1 => format!("to={}|{}", host().addresses[0], host().mac),
            2 => format!("from={},to=10.1.{}.0/24", host().mac, 1 + own(6)),
            3 => format!("in_port={}", host().place.1),
            4 => format!("in_port={}", 101 + own(3)),
            5 => format!("from={},to={}", host().addresses[0], host().addresses[0]),
            _ => "to=10.1.0.0/16".to_owned(),
        };
        let port = [22, 22, 22, 23][own(4) as usize];
        format!("{} {packets},tcp={port}", ["deny", "deny", "allow", "stateful"][own(4) as usize])
    };
    for _ in 0..own(3) {
        let rules = Vec::from_iter((0..=own(3)).map(rule));
        let switches = [1..=6, 1..=3, 4..=4, 1_001..=1_001, 1_001..=1_002][own(5) as usize].clone();
        bench.assign(switches, &Vec::from_iter(rules.iter().map(String::as_str)));
    }
    let flows = [
        format!("priority=9,tcp,in_port={},actions=goto_table:1", host().place.1),
        format!("table=1,tcp,nw_dst={},actions=normal", host().addresses[0]),
    ];
    bench.flows.insert(1 + own(20), flows.into());
    let port = [host().place.1.0, 101 + own(3) as u32][own(2) as usize];
    let actions = ["drop".into(), format!("output:{port}"), format!("output:{port},continue")];
    let flow = format!("tcp,nw_dst={},actions={}", host().addresses[0], actions[own(3) as usize]);
    for dpid in [1..=6, 1..=1, 0..=0][own(3) as usize].clone() {
        bench.flows.entry(dpid).or_default().push(flow.clone());
    }
    bench
}

#[test]
fn groups_give_the_same_answers_as_all_pairs() {
    let (mut changed, mut broken) = (0, 0);
    let all = [Variant::of(Cube::any())];
    for seed in 0..20 {
        let (before, mut after) = (random_site(2 * seed), random_site(2 * seed + 1));
        let (hosts, mut expected) = (before.hosts.clone(), Vec::new());
        let pairs = hosts.iter().flat_map(|a| hosts.iter().map(move |b| (a, b)));
        let pairs = Vec::from_iter(pairs.filter(|(a, b)| a != b));
        let (ours, theirs) = (before.site(), after.site());
        for (a, b) in &pairs {
            let (from, to) = (a.addresses[0], b.addresses[0]);
            let found =
                ours.compare(&theirs, &all, (a, from), (Some(b), to)).continue_value().unwrap();
            let found = found.iter().zip([false, true]).filter(|(it, _)| it.is_some());
            expected.extend(found.map(|(_, is_loss)| (from, to, is_loss)));
        }
        expected.sort_unstable();
        let listed = ours.changes_to(&theirs).pairs.into_iter();
        assert!(listed.map(|it| (it.from, it.to, !it.is_gain)).eq(expected.clone()), "seed {seed}");
        changed += usize::from(!expected.is_empty());

        let network = format!("10.1.{}.0/24", 1 + seed % 6);
        after.expect(&format!("allow from=10.1.0.0/16,to={network},tcp=22"));
        if seed % 3 == 1 {
            after.expect(&format!("allow from={network},to=10.1.0.0/16,tcp=22"));
        }
        let is_broken =
            |bench: &Bench| matches!(bench.site().check().next(), Some(Outcome::Broken(_)));
        let grouped = is_broken(&after);
        let single = pairs.iter().any(|(a, b)| {
            after.hosts = vec![(*a).clone(), (*b).clone()];
            is_broken(&after)
        });
        assert_eq!(grouped, single, "seed {seed}");
        broken += usize::from(grouped);
    }
    assert!(changed > 8 && (3..18).contains(&broken), "{changed} and {broken}");
}
