//! Scripts in which the source of a move loses contact with its winner, or no longer hears its switch.

use super::{
    Verdict, answered_once, cut, erc, master, migrate, move_to, node, others, place, place_with,
};
use crate::cluster::{OPENFLOW_PORT, PEER_PORT};
use crate::engine::{self, Damage, Loss, MachineId, now};
use crate::lab::{Lab, leader};
use baton_lab::harness::{VirtualSwitch, ensure};
use baton_proto::admin::{ChangeSettingsRequest, MigrateRequest};
use std::time::Duration;
use tokio::time::sleep;

pub(super) async fn lost_invitation(lab: &Lab) -> Verdict {
    let (switch, third) = (&lab.switches[0], leader(&lab.whole().await?));
    let [one, other] = others(lab, third)[..] else { unreachable!("there are three nodes") };
    // These moves open the streams between the parties.
    for machine in [one, other, one] {
        place(lab, machine).await?;
    }
    switch.set_rate(1_000);
    for (from, to) in [(one, other), (other, one)].repeat(2) {
        switch.answers(100).await?;
        let request = move_to(lab, to, "direct").await?;
        let lasts = Duration::from_millis(50);
        cut(from, to, PEER_PORT, now() + lasts).await;
        let reset = async {
            sleep(lasts).await;
            assert_eq!(master(switch), Ok(from), "the invitation has arrived");
            engine::with(move |engine| engine.network.reset(to, PEER_PORT)).await;
        };
        assert_eq!(tokio::join!(migrate(lab, third, request), reset).0?.state, "done");
    }
    answered_once(&lab.switches).await
}

/// The first message that the winner's new process gets from the source is the one after the loss.
pub(super) async fn dropped_invitation(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(new_process_learns_of_loss);
    let (switch, third) = (&lab.switches[0], leader(&lab.whole().await?));
    let [from, to] = others(lab, third)[..] else { unreachable!("there are three nodes") };
    place(lab, from).await?;
    let request = move_to(lab, to, "erc").await?;
    switch.set_rate(100);
    switch.answers(50).await?;
    // The source gives up within this time, because its messages wait from the first move on. The winner does not.
    let healed = now() + Duration::from_millis(5_600);
    cut(from, to, PEER_PORT, healed).await;
    let by = |protocol: &str| MigrateRequest { protocol: protocol.to_owned(), ..request.clone() };
    assert_eq!(migrate(lab, third, by("erc-precopy")).await?.state, "aborted");
    lab.cluster.kill(to, false).await;
    lab.cluster.start(to).await;
    sleep(Duration::from_secs(1)).await;
    assert_eq!(migrate(lab, third, by("direct")).await?.state, "done");
    let late = now().checked_sub(healed).ok_or("the move did not wait for the source")?;
    ensure(late < Duration::from_secs(1), format!("it ends {late:?} after the link has healed"))?;
    switch.quiesce(Duration::from_secs(1)).await;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure(report.lost == 0, report)?)
}

pub(super) async fn deaf_source(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    let request =
        ChangeSettingsRequest { delivery: Some("best-effort".into()), ..Default::default() };
    lab.client(master(switch)?).change_settings(request).await?;
    // The source waits for a packet-in after its cut only if they come steadily.
    switch.set_rate(50);
    for _ in 0..4 {
        switch.answers(20).await?;
        let to = others(lab, master(switch)?)[0];
        let moved = migrate(lab, to, move_to(lab, to, "erc-e2s-s2e").await?).await?;
        ensure(moved.window_us.is_some_and(|it| it < 50_000), moved)?;
        place(lab, others(lab, to)[0]).await?;
    }
    answered_once(&lab.switches).await
}

pub(super) async fn cut_off_source(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    fail_at_marker(lab, async |from, to| cut(from, to, PEER_PORT, Duration::MAX).await).await?;
    answered_once(&lab.switches).await?;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure((3_000_000..5_000_000).contains(&report.longest_gap_us), report)?)
}

pub(super) async fn silent_source(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    fail_at_marker(lab, async |from, _| {
        // The source still gets the marker and commits, but its barrier is lost.
        cut(from, MachineId::OUTSIDE, OPENFLOW_PORT, Duration::MAX).await;
        sleep(Duration::from_millis(10)).await;
        cut(MachineId::OUTSIDE, from, OPENFLOW_PORT, Duration::MAX).await;
    })
    .await?;
    switch.answers(50).await?;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure((200_000..2_000_000).contains(&report.longest_gap_us), report)?)
}

/// Moves the first switch between the two followers under traffic, and calls `fault` with source and target at the marker.
async fn fail_at_marker(lab: &Lab, fault: impl AsyncFnOnce(MachineId, MachineId)) -> Verdict {
    let (switch, third) = (&lab.switches[0], leader(&lab.whole().await?));
    let [from, to] = others(lab, third)[..] else { unreachable!("there are three nodes") };
    place(lab, from).await?;
    switch.set_rate(100);
    switch.answers(50).await?;
    place_with(lab, to, fault(from, to)).await
}

/// The other candidate is further from the source, and would lose otherwise.
pub(super) async fn mute_candidate(lab: &Lab) -> Verdict {
    let (switch, source) = (&lab.switches[0], master(&lab.switches[0])?);
    let [mute, heard] = others(lab, source)[..] else { unreachable!("there are three nodes") };
    let candidates = vec![node(lab, mute).await?, node(lab, heard).await?];
    sleep(Duration::from_secs(1)).await;
    let (since, until) = (now(), now() + Duration::from_secs(1));
    let damage = |from, to, port, loses| Damage { from, to, port: Some(port), loses, since, until };
    let damage = vec![
        damage(mute, MachineId::OUTSIDE, OPENFLOW_PORT, Loss::Delayed),
        damage(heard, source, PEER_PORT, Loss::Slowed(Duration::from_millis(20))),
    ];
    engine::with(|engine| engine.network.damage = damage).await;
    let request = MigrateRequest { candidates, protocol: "erc-checkpoint".to_owned(), ..erc() };
    let moved = migrate(lab, source, request).await?;
    Ok(ensure(master(switch)? == heard && now() < until, moved)?)
}
