use super::*;
use crate::policy::cube::Cube;
use openflow::ofctl::parse_match;
use proptest::prelude::*;

/// Reads rules like `deny tcp=22`; `stateful` is an allow.
pub(crate) fn list(rules: &[&str]) -> RuleList {
    let rule = |rule: &&str| {
        let (verdict, text) = rule.split_once(' ').unwrap();
        let verdict = match verdict {
            "deny" => Verdict::Deny,
            "allow" => Verdict::Allow,
            _ => Verdict::AllowStateful,
        };
        Rule { verdict, text: text.to_owned() }
    };
    RuleList { rules: rules.iter().map(rule).collect(), denies_by_default: false }
}

fn sets() -> Sets {
    let members = ["10.0.0.5", "10.1.0.0/16", "fd00::5", "02:00:00:00:00:07"].map(String::from);
    [("admins".to_owned(), members.into()), ("nobody".to_owned(), vec![])].into()
}

fn matches(rule: &str, packet: &str) -> bool {
    let blank = "dl_src=00:00:00:00:00:00,vlan_tci=0";
    let packet = Cube::of(&parse_match(&format!("{blank},{packet}"), &()).unwrap()).unwrap();
    parse::selector(rule, &sets()).unwrap().variants.iter().any(|it| it.overlaps(&packet))
}

#[test]
fn a_rule_matches_what_it_says() {
    for (rule, inside, outside) in [
        ("tcp,tp_dst=22", "tcp,tp_dst=22", "tcp6,tp_dst=22"),
        ("TCP=SSH", "tcp6,tp_dst=22", "udp,tp_dst=22"),
        ("tcp,tp_dst=22,23|80", "tcp,tp_dst=80", "tcp,tp_dst=24"),
        ("udp tp_dst=8000-8080", "udp,tp_dst=8080", "udp,tp_dst=8081"),
        ("tcp=22,udp=dns", "udp6,tp_dst=53", "udp,tp_dst=22"),
        ("ip,nw_src=10/8", "ip,nw_src=10.1.2.3", "ip,nw_src=255.1.2.3"),
        ("tcp,nw_src=0/0", "tcp,nw_src=10.1.2.3", "udp,nw_src=10.1.2.3"),
        ("port=53", "udp,tp_dst=53", "sctp,tp_dst=53"),
        ("proto=icmp", "icmp6", "ipv6,nw_proto=1"),
        ("from=admins", "ip,nw_src=10.1.2.3", "ip,nw_src=10.0.0.6"),
        ("from=Admins,proto=udp", "udp6,ipv6_src=fd00::5", "udp6,ipv6_src=fd00::6"),
        (
            "from=admins,to=fd00::/8",
            "ipv6,dl_src=02:00:00:00:00:07,ipv6_src=::1,ipv6_dst=fd00::1",
            "ip,nw_src=10.0.0.5",
        ),
        ("ip,nw_dst=10.0.0.1|10.2.0.0/16", "ip,nw_dst=10.2.0.9", "ip,nw_dst=10.0.0.2"),
        ("vlan=10|0", "dl_vlan=10", "dl_vlan=20"),
        ("proto=tcp,tcp_flags=syn|ack", "tcp6,tcp_flags=syn|ack", "tcp6,tcp_flags=syn"),
    ] {
        assert_eq!([inside, outside].map(|packet| matches(rule, packet)), [true, false], "{rule}");
    }
}

#[test]
fn a_mistake_is_explained() {
    for (rule, why) in [
        ("tcp,tp_dst=22,tp_dst=23", "tp_dst is given twice; write a list as tp_dst=A|B"),
        ("tcp,tp_dst=22,tcp_dst=23", "given twice"),
        ("ip,nw_src=10.0.0.1,ip_src=10.0.0.2", "said twice"),
        ("tcp,udp", "said twice"),
        ("tcp,tp_dts=22", "did you mean tp_dst?"),
        ("tp_dst=22", "needs"),
        ("tcp=30-20", "not a port"),
        ("tcp=shh", "not a port"),
        ("proto=icmp,port=1", "ports need tcp"),
        ("from=admin", "no set"),
        ("from=10.0.0.300", "not a host"),
        ("from=10.0.0.1,to=fd00::1", "exclude each other"),
        ("vlan=4095", "not a VLAN"),
        ("in_port=-1", "unknown port"),
    ] {
        let error = parse::selector(rule, &sets()).unwrap_err().to_string();
        assert!(error.contains(why), "{rule}: {error}");
    }
}

#[test]
fn rules_that_cannot_match_and_open_ipv6_are_named() {
    use Warning::{Empty, LeavesIpv6Open, Shadowed};
    for (rules, expected) in [
        (&["allow tcp=1-100", "allow tcp=101-200", "deny tcp=50-150"][..], &[Shadowed(2, 0)][..]),
        (&["allow tcp=1-100", "deny tcp=50-150"], &[]),
        (&["deny all", "allow tcp", "allow arp"], &[Shadowed(1, 0)]),
        (&["deny in_port=1,proto=ip", "allow tcp", "allow in_port=1,udp"], &[Shadowed(2, 0)]),
        (&["allow from=nobody"], &[Empty(0)]),
        (&["deny udp,tp_dst=69"], &[LeavesIpv6Open(0)]),
        (&["deny icmp,nw_dst=10.0.0.1", "deny icmp6"], &[]),
        (&["deny udp,tp_dst=69", "deny all"], &[]),
    ] {
        assert_eq!(
            list(rules).parse(&sets()).unwrap().warnings(rules.len()),
            expected,
            "{rules:?}"
        );
    }
}

#[test]
fn a_connection_s_mark_changes_only_with_denies_that_concern_it() {
    let mark = |rules: &[&str]| list(rules).parse(&sets()).unwrap().rules.last().unwrap().mark;
    assert_eq!(
        mark(&["stateful tcp=22"]),
        mark(&["deny udp=69", "allow tcp=80", "stateful tcp=22"])
    );
    assert_ne!(mark(&["stateful tcp=22"]), mark(&["deny from=10.0.0.9", "stateful tcp=22"]));
}

proptest! {
    #[test]
    fn the_masks_of_a_range_match_exactly_its_ports(ends: [u16; 2], port: u16) {
        let range = ends[0].min(ends[1])..=ends[0].max(ends[1]);
        let masks = names::masks(range.clone());
        for port in [port, range.start().wrapping_sub(1), *range.start(), *range.end(), range.end().wrapping_add(1)] {
            let count = masks.iter().filter(|(value, mask)| port & mask == *value).count();
            prop_assert_eq!(count, usize::from(range.contains(&port)));
        }
    }

    #[test]
    fn a_text_that_is_a_rule_with_its_sets_is_one_without(
        text in "((from|to|tcp|udp|proto|port|vlan|in_port|tp_dst|nw_src)=(admins|10.0.0.1|fd00::/8|[0-9]{1,5}(-[0-9]{1,5})?|ssh|icmp)[|,]|tcp,|ip,|all,|.){0,5}",
    ) {
        if parse::selector(&text, &sets()).is_ok() {
            prop_assert_eq!(parse::check(&text), Ok(()));
        }
    }
}
