use super::*;
use crate::policy::rules::tests::list;
use crate::tests::link;
use crate::{Gateway, Mode, PolicyChange};

/// Hosts 1 and 2 at switch 1, and host 3 at switch 2, each with 10.0.N.N.
struct Bench {
    policy: Policy,
    entries: Entries,
    ports: &'static [&'static str],
    flows: &'static [&'static str],
    topology: Topology,
    hosts: Vec<Host>,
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
        flows: &[],
        topology,
        hosts: (1..=3).map(host).collect(),
    }
}

impl Bench {
    fn site(&self) -> Site<'_> {
        let switch = || {
            let flows = self.flows.iter().map(|it| ofctl::parse_flow(it, &()).unwrap()).collect();
            Switch::new(
                Vlans::new(self.ports.iter().map(|it| it.parse().unwrap())),
                Rc::new(()),
                flows,
            )
        };
        let switches = [1, 2].map(|dpid| (Dpid(dpid), switch())).into();
        Site {
            entries: &self.entries,
            policy: &self.policy,
            topology: &self.topology,
            switches,
            hosts: &self.hosts,
        }
    }

    fn outcome(&self) -> String {
        match &self.site().check()[0] {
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
    bench.flows =
        &["priority=9,icmp,nw_src=10.0.2.2,actions=output:1", "priority=8,icmp,actions=drop"];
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
    bench.flows = &["tcp,actions=drop"];
    assert_eq!(bench.outcome(), "Holds");
    bench.flows = &["udp,actions=drop"];
    assert_eq!(bench.outcome(), "UnknownHosts");
}
