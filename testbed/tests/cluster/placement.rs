//! Rules about which node owns which switch, and switches that move as a group.

use super::pages::{blocks, chapter, run};
use super::{LONG, Lab};
use std::fs;
use std::time::Duration;
use testbed::cluster::Call;
use testbed::fleet::ranking::bursts;
use testbed::switches::VirtualSwitch;
use testbed::wait::wait_until;
use worlds::seeded::Seeded;

const PAGE: &str = include_str!("../../../docs/balancing.md");

impl Lab {
    async fn typed(&self, line: &str) -> Call {
        self.cluster.baton(&line.split(' ').collect::<Vec<_>>()).await.unwrap()
    }

    fn masters(&self) -> Vec<u64> {
        self.switches.iter().map(|switch| switch.master().unwrap_or_default()).collect()
    }

    async fn until_masters(&self, are_right: impl Fn(&[u64]) -> bool) {
        let look = async || {
            if are_right(&self.masters()) { Ok(()) } else { Err(format!("{:?}", self.masters())) }
        };
        wait_until("the right masters", LONG, look).await.unwrap();
    }

    async fn until_said(&self, line: &str, part: &str) {
        wait_until(part, LONG, async || {
            let call = self.typed(line).await;
            if call.json.to_string().contains(part) { Ok(()) } else { Err(call.to_string()) }
        })
        .await
        .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_bind_operators_and_failover_and_hold_again_when_a_node_is_back() {
    let mut lab = Lab::patient(4).await;
    lab.typed("migrate s2 s3 s4 --to 3 --atomic").await.done().unwrap();
    let (dir, file) = (tempfile::tempdir().unwrap(), &blocks(PAGE, "yaml")[0]);
    fs::write(dir.path().join("placement.yaml"), file).unwrap();
    run(chapter(PAGE, "Rules"), dir.path(), &lab.cluster.admin()).await;
    let keep_all = |at: &[u64]| at[0] == 3 && at[1] == at[2] && at[1] != 3 && at[3] != 3;
    lab.until_masters(keep_all).await;

    let impossible = dir.path().join("impossible.yaml");
    fs::write(&impossible, format!("{file}    - {{ switches: [s4], node: 3 }}\n")).unwrap();
    for (line, why) in [
        (&*format!("apply -f {}", impossible.display()), "at different nodes"),
        ("migrate s1 --to 1", "is pinned to node 3"),
        ("node drain 3", "is pinned to node 3"),
    ] {
        let call = lab.typed(line).await;
        assert!(
            call.code == 4 && call.stderr.contains(why) && !call.stderr.contains("east"),
            "{call}"
        );
    }

    lab.cluster.kill(3).await.unwrap();
    lab.until_masters(|at| at[0] + at[3] == 3 && at[0] != 3).await;
    lab.until_said("status", "does not hold: switch 0000000000000001 is pinned to node 3").await;
    lab.cluster.run(3).unwrap();
    lab.until_masters(keep_all).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_moves_under_load_and_has_one_way_back() {
    let lab = Lab::patient(6).await;
    for switch in ["s4", "s5", "s6"] {
        lab.typed(&format!("switch label {switch} tenant=blue")).await.done().unwrap();
        lab.typed(&format!("migrate {switch} --to 1")).await.done().unwrap();
    }
    lab.switches.iter().for_each(|switch| switch.set_rate(100));
    run(chapter(PAGE, "Move a group"), &std::env::temp_dir(), &lab.cluster.admin()).await;
    assert_eq!(lab.masters()[1..], [2, 2, 1, 1, 1]);
    lab.until_said("switch history s5", "group 1: closer to them").await;
    for switch in &lab.switches {
        switch.settle(LONG).await.unwrap();
    }
    let verdict = VirtualSwitch::verdict(&lab.switches);
    assert!(verdict.is_exactly_once(), "{verdict:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_leader_takes_a_group_back_whose_target_takes_no_more() {
    let mut lab = Lab::patient(3).await;
    let leader = lab.cluster.leader().await.unwrap();
    let (source, target) = (lab.another(leader), lab.another(lab.another(leader)));
    lab.typed(&format!("migrate s1 s2 s3 --to {source} --atomic")).await.done().unwrap();
    // The second switch does not hear the target, so that the group stays half-way.
    lab.switches[1].mute(target, true);
    lab.typed(&format!("migrate s1 s2 s3 --to {target} --atomic --parallel 1 --no-wait"))
        .await
        .done()
        .unwrap();
    lab.until_masters(|at| at[0] == target).await;
    lab.typed(&format!("node cordon {target}")).await.done().unwrap();
    lab.cluster.kill(leader).await.unwrap();
    lab.switches[1].mute(target, false);
    lab.until_said("migration group 2", "returned").await;
    assert_eq!(lab.masters(), [source; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_stalls_is_no_candidate() {
    let lab = Lab::patient(1).await;
    let leader = lab.cluster.leader().await.unwrap();
    lab.given(&lab.switches[0], leader).await;
    let others: Vec<_> = lab.cluster.ids().filter(|id| *id != leader).collect();
    let stalling = lab.cluster.process(others[0]).unwrap();
    let is_left_out = async || {
        let call =
            lab.cluster.baton_at(leader, &["migrate", "s1", "--auto", "--dry-run"]).await.unwrap();
        match call.json["candidates"].as_array().map(Vec::as_slice) {
            Some([only]) if only["node"] == others[1] => Ok(()),
            _ => Err(call.to_string()),
        }
    };
    tokio::select! {
        left_out = wait_until("one candidate", LONG, is_left_out) => left_out.unwrap(),
        never = bursts(stalling, Duration::from_millis(200), Seeded::new(1)) => match never {},
    }
    stalling.thaw();
    lab.typed(&format!("migrate s1 --to {}", others[0])).await.done().unwrap();
}
