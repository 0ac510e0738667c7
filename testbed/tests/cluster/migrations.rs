use super::common::*;
use futures_util::future::try_join_all;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn sixty_migrations_under_load_lose_nothing_and_double_nothing() {
    let lab = start(3).await;
    lab.set_rate(500);
    let mut shadowed = 0;
    let mut moved = 0;
    for round in 0..20 {
        for switch in &lab.switches {
            switch.answers(20).await.unwrap();
            let owner = lab.owner(switch).await.unwrap();
            let target = (owner + round % 2) % 3 + 1;
            let migrated = lab.cluster.migrate(switch.dpid(), target).await.unwrap();
            assert_eq!((migrated.source, migrated.winner), (owner, Some(target)));
            assert_eq!(lab.owner(switch).await.unwrap(), target);
            lab.agrees().await.unwrap();
            shadowed += migrated.shadowed;
            moved += 1;
        }
    }
    let report = once_and_in_order(&lab).await;
    assert!(moved >= 50 && report.answered > 3_000, "{moved} moves, {report:?}");
    assert!(
        shadowed > 0,
        "no packet-in came inside a window: the load was too light to prove anything"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn switches_move_at_the_same_time() {
    let lab = start(4).await;
    lab.set_rate(300);
    lab.answers(50).await.unwrap();
    for _ in 0..3 {
        let states = lab.cluster.switches().await.unwrap();
        let onward =
            |it: &SwitchState| lab.cluster.migrate(it.dpid, lab.another(it.owner.unwrap()));
        assert_eq!(try_join_all(states.iter().map(onward)).await.unwrap().len(), 4);
    }
    lab.answers(100).await.unwrap();
    exactly_once(&lab).await;
    lab.agrees().await.unwrap();
}
