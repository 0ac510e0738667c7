//! The pipeline's first installation, its new owners, and changes of its rules.

use super::*;
use network::AppEvent;
use openflow::{ErrorCode, TableId, key};
use worlds::sim::pipeline::{dump, forwards, takes_probes};

#[test]
fn a_new_switch_gets_every_stage_and_forwards_only_behind_its_rules() {
    for version in [Version::V1_3, Version::V1_4, Version::V1_5] {
        let mut cluster = cluster(version);
        cluster.change_policy(switched([DPID], denying(&[23])));
        cluster.connect();
        cluster.run_for(SECOND);
        let flows = cluster.switch.flows();
        assert!(flows.iter().all(|flow| Stage::of(flow.cookie).is_some()), "{flows:#?}");
        for stage in [
            Stage::Entry,
            Stage::Vlan,
            Stage::Mark,
            Stage::Track,
            Stage::Select,
            Stage::Rules,
            Stage::Port,
            Stage::Source,
            Stage::Destination,
            Stage::Flood,
            Stage::Outputs,
            Stage::Copy,
            Stage::Tag,
            Stage::Egress,
        ] {
            assert_ne!(of_stage(flows, stage).count(), 0, "{version}: {stage:?}");
        }
        let denies =
            |flow: &Flow| flow.fields.get(key::TCP_DST) == Some(23) && flow.instructions.is_empty();
        assert!(of_stage(flows, Stage::Rules).any(denies), "{version}");
        assert!(forwards(flows));
        assert_eq!(cluster.switch.meters().len(), 2, "those of copies and of floods");

        let rules = Installation::of(DPID, version, denying(&[23]));
        for write in cluster.take_writes() {
            assert!(!write.is_refused, "{:?}", write.message);
            assert!(
                rules.is_in_force(&write.flows) || !forwards(&write.flows),
                "{:?}",
                write.message
            );
        }
        assert!(cluster.take_events().contains(&AppEvent::Switching(true)));
    }
}

#[test]
fn no_packet_enters_before_the_switch_has_confirmed_the_stages() {
    let mut cluster = cluster(Version::V1_3);
    cluster.change_policy(switched([DPID], denying(&[23])));
    cluster.hold_barriers();
    cluster.connect();
    cluster.run_for(SECOND);
    assert!(!cluster.take_writes().is_empty());
    assert!(cluster.switch.flows().iter().all(|flow| flow.table_id != TableId(0)));
    cluster.release_barriers();
    cluster.run_for(SECOND);
    assert_eq!(dump(&cluster.switch), installation(denying(&[23])).objects);
}

#[test]
fn an_idle_owner_writes_nothing() {
    let mut cluster = installed(denying(&[23]));
    cluster.run_for(2 * LONG);
    assert_eq!(cluster.take_writes().len(), 0);
}

#[test]
fn a_new_owner_rewrites_no_flow() {
    for change_owner in [Scripted::migrate, Scripted::fail_over] {
        let mut cluster = installed(denying(&[23, 25]));
        let (owner, flows) = (cluster.owner(), cluster.switch.flows().to_vec());
        change_owner(&mut cluster);
        cluster.run_for(LONG);
        assert!(cluster.owner().is_some() && cluster.owner() != owner);
        let writes = cluster.take_writes();
        assert_eq!(additions(&writes), [""; 0]);
        assert!(writes.iter().all(|write| write.flows == flows), "a flow was deleted or modified");

        cluster.change_policy(switched([DPID], denying(&[80])));
        cluster.run_for(SECOND);
        assert_eq!(dump(&cluster.switch), installation(denying(&[80])).objects, "it keeps them");
    }
}

#[test]
fn an_owner_that_returns_reads_what_others_have_added_meanwhile() {
    let mut cluster = installed(RuleList::default());
    let first = cluster.owner();
    cluster.migrate();
    cluster.run_for(SECOND);
    cluster.change_policy(switched([DPID], denying(&[80])));
    cluster.run_for(SECOND);
    cluster.take_writes();
    let has_returned = (0..2).any(|_| {
        cluster.migrate();
        cluster.run_for(SECOND);
        cluster.owner() == first
    });
    assert!(has_returned);
    assert_eq!(additions(&cluster.take_writes()), [""; 0]);
}

#[test]
fn a_new_list_is_added_and_confirmed_before_it_is_chosen_and_the_old_one_goes_last() {
    let (old, new) = (installation(denying(&[23, 25])), installation(denying(&[23, 80])));
    let mut cluster = installed(denying(&[23, 25]));
    cluster.hold_barriers();
    cluster.change_policy(switched([DPID], denying(&[23, 80])));
    cluster.run_for(SECOND);
    let unconfirmed = cluster.take_writes();
    let is_rule = |flow: &FlowMod| Stage::of(flow.cookie) == Some(Stage::Rules);
    assert!(unconfirmed.iter().all(|write| added(write).is_some_and(is_rule)), "{unconfirmed:#?}");
    let lacking = new.objects.difference(&dump(&cluster.switch)).count();
    assert_eq!(lacking, 1, "only the flow that chooses the list waits for the barrier");
    assert!(old.is_in_force(cluster.switch.flows()));

    cluster.release_barriers();
    cluster.run_for(SECOND);
    let writes = cluster.take_writes();
    let (choice, rest) = writes.split_first().unwrap();
    assert_eq!(added(choice).map(|flow| Stage::of(flow.cookie)), Some(Some(Stage::Select)));
    assert!(!rest.is_empty() && rest.iter().all(is_deletion), "{rest:#?}");
    assert!(writes.iter().all(|write| new.is_in_force(&write.flows)));
    assert_eq!(dump(&cluster.switch), new.objects);
}

#[test]
fn a_list_of_many_batches_is_chosen_only_once_the_switch_has_taken_all() {
    let mut cluster = installed(denying(&[23]));
    cluster.records_flows = false;
    cluster.refuses = |flow| flow.fields.get(key::TCP_DST) == Some(1_000);
    cluster.change_policy(switched([DPID], denying(&Vec::from_iter(1_000..2_100))));
    cluster.run_for(SECOND);
    assert!(installation(denying(&[23])).is_in_force(cluster.switch.flows()));
    cluster.refuses = |_| false;
    cluster.run_for(SOON);
    let writes = cluster.take_writes();
    let stages: Vec<_> =
        writes.iter().filter_map(added).map(|flow| Stage::of(flow.cookie)).collect();
    let (last, before) = stages.split_last().unwrap();
    assert!(
        *last == Some(Stage::Select) && before.iter().all(|stage| *stage == Some(Stage::Rules))
    );
    let ports = of_stage(cluster.switch.flows(), Stage::Rules)
        .filter_map(|flow| flow.fields.get(key::TCP_DST));
    assert_eq!(Vec::from_iter(ports), Vec::from_iter(1_000..2_100));
}

#[test]
fn a_new_owner_finishes_the_change_that_a_crash_has_cut_short() {
    let (old, new) = (installation(denying(&[23])), installation(denying(&[80])));
    let mut cluster = installed(denying(&[23]));
    cluster.hold_barriers();
    cluster.change_policy(switched([DPID], denying(&[25])));
    cluster.run_for(SECOND);
    assert!(!cluster.take_writes().is_empty());
    cluster.change_policy(switched([DPID], denying(&[80])));
    cluster.fail_over();
    cluster.release_barriers();
    cluster.run_for(SECOND);
    let writes = cluster.take_writes();
    assert!(
        writes.iter().all(|write| old.is_in_force(&write.flows) || new.is_in_force(&write.flows))
    );
    assert_eq!(dump(&cluster.switch), new.objects);
}

#[test]
fn a_refused_rule_leaves_the_old_list_in_force_until_the_switch_takes_it() {
    let old = installation(denying(&[23]));
    let mut cluster = installed(denying(&[23]));
    cluster.refuses = |flow| flow.fields.get(key::TCP_DST) == Some(80);
    cluster.change_policy(switched([DPID], denying(&[25, 80])));
    cluster.run_for(LONG);
    cluster.fail_over();
    cluster.run_for(SOON);
    let writes = cluster.take_writes();
    assert!(writes.iter().all(|write| old.is_in_force(&write.flows) && forwards(&write.flows)));
    let refused = writes.iter().filter(|write| write.is_refused).count();
    assert!((2..200).contains(&refused), "it tries again after pauses, and did so {refused} times");
    let refusal = AppEvent::Refused(Some((Stage::Rules, ErrorCode::FLOW_MOD_TABLE_FULL)));
    assert!(cluster.take_events().contains(&refusal));

    cluster.refuses = |_| false;
    cluster.run_for(LONG);
    assert_eq!(dump(&cluster.switch), installation(denying(&[25, 80])).objects);
    assert!(cluster.take_events().contains(&AppEvent::Refused(None)));
}

#[test]
fn a_stateful_list_that_stays_in_force_keeps_tracking_its_connections() {
    let rule = Rule { verdict: Verdict::AllowStateful, text: "tcp,tp_dst=22".to_owned() };
    let stateful = RuleList { rules: vec![rule], denies_by_default: true };
    let mut cluster = installed(stateful.clone());
    cluster.refuses = |flow| flow.fields.get(key::TCP_DST) == Some(80);
    cluster.change_policy(switched([DPID], denying(&[80])));
    cluster.run_for(SOON);
    assert!(installation(stateful).is_in_force(cluster.switch.flows()));
    cluster.refuses = |_| false;
    cluster.run_for(LONG);
    assert_eq!(dump(&cluster.switch), installation(denying(&[80])).objects);
}

#[test]
fn without_an_old_list_a_refused_rule_lets_no_packet_pass() {
    let mut cluster = cluster(Version::V1_3);
    cluster.refuses = |flow| flow.fields.get(key::TCP_DST) == Some(80);
    cluster.change_policy(switched([DPID], denying(&[25, 80])));
    cluster.connect();
    cluster.run_for(SOON);
    let writes = cluster.take_writes();
    assert!(writes.iter().any(|write| write.is_refused));
    for Write { flows, message, .. } in writes {
        assert_eq!(of_stage(&flows, Stage::Select).count(), 0, "no list is whole");
        let checks =
            of_stage(&flows, Stage::Entry).any(|flow| flow.priority > 0 && !takes_probes(flow));
        assert!(checks || !forwards(&flows), "{message:?}");
    }
}

#[test]
fn removed_rules_leave_only_the_forwarding() {
    let mut cluster = installed(denying(&[23]));
    cluster.change_policy(switched([DPID], RuleList::default()));
    cluster.run_for(SECOND);
    assert_eq!(dump(&cluster.switch), installation(RuleList::default()).objects);
    for Write { flows, message, .. } in cluster.take_writes() {
        let checks =
            of_stage(&flows, Stage::Entry).any(|flow| flow.priority > 0 && !takes_probes(flow));
        assert!(forwards(&flows) && !checks, "the entry of the rules goes first: {message:?}");
    }
}

#[test]
fn foreign_flows_groups_and_meters_are_left_alone() {
    let mut cluster = cluster(Version::V1_3);
    let group = ofctl::parse_group("group_id=9,type=all,bucket=output:1", &()).unwrap();
    let meter = ofctl::parse_meter("meter=9,pktps,band=type=drop,rate=10").unwrap();
    cluster.send_as_outsider(Message::GroupMod(group)).unwrap();
    cluster.send_as_outsider(Message::MeterMod(meter)).unwrap();
    ofctl(&mut cluster, flow("priority=100,tcp,actions=output:1"));
    ofctl(&mut cluster, flow("cookie=0xba,table=7,actions=drop"));
    ofctl(&mut cluster, flow("cookie=0x1234,table=243,priority=9,udp,actions=drop"));
    let foreign = cluster.switch.flows().to_vec();
    let (groups, meters) = (cluster.switch.groups(), cluster.switch.meters());
    cluster.change_policy(switched([DPID], denying(&[23])));
    cluster.connect();
    cluster.run_for(SECOND);
    cluster.change_policy(switched([DPID], denying(&[80])));
    cluster.migrate();
    cluster.run_for(LONG);
    let others = cluster.switch.flows().iter().filter(|flow| Stage::of(flow.cookie).is_none());
    assert_eq!(Vec::from_iter(others.cloned()), foreign);
    assert!(cluster.switch.groups() == groups && cluster.switch.meters().contains(&meters[0]));
    assert!(installation(denying(&[80])).is_in_force(cluster.switch.flows()));
}
