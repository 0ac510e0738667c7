use super::common::*;

/// What a flood is here, so that no machine is too slow for it: more than a switch may have in any case.
const BOUNDED: &str = "[admission]
switch_rate = 400
switch_burst = 50
waiting_packets = 100
";

/// Returns how many packet-ins all nodes have shed.
async fn shed(lab: &Lab) -> u64 {
    lab.cluster.total("baton_packet_ins_shed_total").await.unwrap() as u64
}

/// Waits until this many packet-ins were shed.
async fn shed_at_least(lab: &Lab, least: u64) {
    until("packet-ins to be shed", async || ensure(shed(lab).await >= least, "too few")).await;
}

/// Waits until each packet-in of `flooder` was answered or counted as shed, and none was both.
async fn adds_up(lab: &Lab, flooder: &VirtualSwitch) {
    flooder.set_rate(0);
    until("the flood's account", async || {
        let (tally, shed) = (flooder.tally(), shed(lab).await);
        // What is shed waits for ever.
        let unanswered = tally.waiting + tally.lost;
        ensure(unanswered == shed && tally.twice == 0, format!("{tally:?}, {shed} shed"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: judges timing"]
async fn one_that_floods_is_shed_to_the_packet_in_and_others_are_answered() {
    admit_alone().await;
    let lab = start_with(2, configured(BOUNDED)).await;
    let [quiet, flooder] = &lab.switches[..] else { panic!("two were asked for") };
    quiet.set_rate(100);
    flooder.set_rate(4_000);
    shed_at_least(&lab, 2_000).await;
    quiet.answers(100).await.unwrap();
    flooder.answers(200).await.unwrap();
    quiet.settle(LONG).await.unwrap();
    let report = VirtualSwitch::verdict([quiet]);
    assert!(report.is_exactly_once(), "{report:?}");
    adds_up(&lab, flooder).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: judges timing"]
async fn one_that_floods_is_handed_over_and_nothing_is_lost_uncounted() {
    admit_alone().await;
    let lab = start_with(1, configured(BOUNDED)).await;
    let flooder = &lab.switches[0];
    flooder.set_rate(4_000);
    shed_at_least(&lab, 1_000).await;
    let source = lab.owner(flooder).await.unwrap();
    for _ in 0..2 {
        let before = shed(&lab).await;
        let target = lab.another(lab.owner(flooder).await.unwrap());
        // Markers, roles and barriers do not wait behind what waits.
        place(&lab, flooder, target).await;
        assert_eq!(flooder.master(), Some(target), "from {source}");
        shed_at_least(&lab, before + 1_000).await;
    }
    adds_up(&lab, flooder).await;
    let report = VirtualSwitch::verdict([flooder]);
    assert_eq!((report.twice, report.reordered), (0, 0), "{report:?}");
}
