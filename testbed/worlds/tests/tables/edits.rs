//! Numbered lists, which are edited in place.

use super::*;
use network::PolicyChange;
use openflow::key;
use worlds::sim::pipeline::dump;

/// Returns a stateful list that allows these ports to a set with so many members.
fn allowing(ports: impl IntoIterator<Item = u16>, members: u8) -> PolicyChange {
    let rule =
        |port| Rule { verdict: Verdict::AllowStateful, text: format!("from=staff,tcp={port}") };
    let list = RuleList { rules: ports.into_iter().map(rule).collect(), denies_by_default: true };
    let staff = ("staff".to_owned(), (1..=members).map(|it| format!("10.0.0.{it}")).collect());
    PolicyChange { sets: Some([staff].into()), ..switched([DPID], list) }
}

fn edit(cluster: &mut Scripted, change: PolicyChange) -> Vec<Write> {
    cluster.edit_policy(change);
    cluster.run_for(SECOND);
    cluster.take_writes()
}

fn numbered() -> Scripted {
    let mut cluster = installed(RuleList::default());
    edit(&mut cluster, allowing(100..120, 5));
    cluster
}

fn assert_atomic(before: &[Flow], writes: &[Write], after: &[Flow]) {
    assert!(
        before != after && writes.iter().all(|write| write.flows == before || write.flows == after)
    );
}

#[test]
fn an_edit_sends_its_difference_and_takes_effect_at_once() {
    let mut cluster = numbered();
    // A new member, a new first rule, and its removal. Two messages open and commit the bundle.
    for (change, flows) in
        [(allowing(100..120, 6), 2), (allowing(99..120, 6), 6), (allowing(100..120, 6), 6)]
    {
        let before = cluster.switch.flows().to_vec();
        let writes = edit(&mut cluster, change);
        assert_eq!(writes.len(), flows + 2);
        assert_atomic(&before, &writes, cluster.switch.flows());
    }
    cluster.migrate();
    cluster.run_for(LONG);
    assert!(
        cluster
            .take_writes()
            .iter()
            .all(|write| is_deletion(write) && write.flows == cluster.switch.flows())
    );
}

#[test]
fn an_edit_that_is_refused_or_cut_short_changes_nothing_until_it_is_whole() {
    let refuse: fn(&mut Scripted) =
        |cluster| cluster.refuses = |flow| flow.fields.get(key::TCP_DST) == Some(120);
    let mut undisturbed = numbered();
    edit(&mut undisturbed, allowing(101..122, 4));
    let stay: fn(&mut Scripted) = |_| {};
    for (hinder, then) in [
        (refuse, stay),
        (refuse, Scripted::migrate),
        (Scripted::hold_barriers, Scripted::fail_over),
        (Scripted::hold_barriers, |it| it.run_for(SOON)),
    ] {
        let mut cluster = numbered();
        let before = cluster.switch.flows().to_vec();
        hinder(&mut cluster);
        assert!(!edit(&mut cluster, allowing(101..122, 4)).is_empty());
        then(&mut cluster);
        assert_eq!(cluster.switch.flows(), before);
        cluster.refuses = |_| false;
        cluster.release_barriers();
        cluster.run_for(LONG);
        assert_eq!(dump(&cluster.switch), dump(&undisturbed.switch));
        assert_atomic(&before, &cluster.take_writes(), cluster.switch.flows());
    }
}

#[test]
fn a_stage_leaves_its_table_and_returns_in_one_step() {
    let mut cluster = numbered();
    let before = dump(&cluster.switch);
    let table = of_stage(cluster.switch.flows(), Stage::Rules).next().unwrap().table_id;
    let mine = only("mine", flow("udp,actions=output:1").with_table(table));
    for target in [mine, Target::new(2, [], [], [])] {
        let rules = of_stage(cluster.switch.flows(), Stage::Rules).count();
        cluster.declare(target);
        cluster.run_for(SOON);
        let writes = cluster.take_writes();
        assert!(writes.len() > rules);
        for Write { flows, message, .. } in writes {
            let own = of_stage(&flows, Stage::Rules).next().unwrap().table_id;
            let counts = [
                flows.iter().filter(|it| it.table_id == own).count(),
                of_stage(&flows, Stage::Rules).count(),
            ];
            assert_eq!(counts, [rules; 2], "{message:?}");
        }
    }
    assert_eq!(dump(&cluster.switch), before);
}
