//! Scripts in which no process fails, but the network does.

use super::{Verdict, answered_once, cut, isolate, master, migrate, move_to, others, place};
use crate::cluster::{OPENFLOW_PORT, PEER_PORT};
use crate::engine::{self, Damage, Loss, MachineId, now};
use crate::lab::{Lab, SYNC_TIME, leader, node_at, poll, wait};
use crate::programs::Tickets;
use baton_lab::harness::switches::{Moment, What};
use baton_lab::harness::{VirtualSwitch, ensure};
use baton_proto::admin::{LeadNodeRequest, ShowSwitchRequest, StatusRequest};
use std::time::Duration;
use tokio::time::sleep;

pub(super) async fn short_outages(lab: &Lab) -> Verdict {
    let usual = consensus::Timing::default().detection().as_millis() as u64;
    for seconds in [1, 2].repeat(3) {
        separate(&lab.machines, &lab.machines, Duration::from_secs(seconds)).await;
        sleep(Duration::from_secs(3)).await;
        let timing = lab.whole().await?.timing.unwrap_or_default();
        ensure(timing.detect_ms == usual, timing)?;
    }
    Ok(())
}

pub(super) async fn slow_leader(lab: &Lab) -> Verdict {
    let slow = leader(&lab.whole().await?);
    isolate(lab, slow, Loss::Slowed(Duration::from_millis(100)), Duration::MAX).await;
    sleep(Duration::from_secs(10)).await;
    let after = lab.whole().await?;
    ensure(leader(&after) != slow, "the slow node still leads")?;
    sleep(Duration::from_secs(20)).await;
    Ok(ensure(lab.whole().await?.term == after.term, "the leadership has moved again")?)
}

pub(super) async fn blocked_reports(lab: &Lab) -> Verdict {
    let owner = others(lab, leader(&lab.whole().await?))[0];
    let switch = lab.switches.iter().find(|it| master(it) == Ok(owner)).ok_or("it owns none")?;
    isolate(lab, owner, Loss::LargerThan(1_000), Duration::MAX).await;
    // The standbys tell the owner of these hosts.
    lab.switches.iter().zip(0..).for_each(|(it, at)| it.announce(100 * at..100 * (at + 1)));
    sleep(Duration::from_millis(100)).await;
    let since = now();
    cut(MachineId::OUTSIDE, owner, OPENFLOW_PORT, Duration::MAX).await;
    switch.set_rate(100);
    switch.answers(1).await?;
    Ok(ensure(now() - since < Duration::from_millis(2_500), now() - since)?)
}

pub(super) async fn moves_after_reconnect(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    lab.machines.iter().for_each(|machine| switch.cut(machine.0.into()));
    // In this time the log forgets the sessions, and that the ports were probed.
    sleep(Duration::from_millis(10)).await;
    separate(&[MachineId::OUTSIDE], &lab.machines, Duration::from_millis(900)).await;
    poll(Duration::from_millis(10), "a master", async || master(switch)).await?;
    sleep(Duration::from_millis(100)).await;
    switch.reset_ledger();
    switch.set_rate(100);
    for moves in 0..20 {
        ensure(moves > 2 || switch.answered() == 0, "the ports were probed before the moves")?;
        place(lab, others(lab, master(switch)?)[0]).await?;
        sleep(Duration::from_millis(50)).await;
    }
    ensure(switch.answered() > 0, "the moves keep the switch from forwarding")?;
    answered_once(&lab.switches).await
}

/// The owner and its standbys are cut off from a majority, for a moment and for long.
pub(super) async fn split_holders(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(owner_awaits_holders_that_are_cut_off);
    lab.switches[0].set_rate(10);
    lab.switches[0].receive(1, [&Tickets::HEADER[..], &[0; 8]].concat());
    for seconds in [5, 40] {
        let status = lab.whole().await?;
        let has_no_vote =
            |it: &&MachineId| node_at(&status, **it).is_some_and(|node| node.voter == Some(false));
        place(lab, *lab.machines.iter().find(has_no_vote).ok_or("all nodes vote")?).await?;
        // Former holders drop their copies in this time.
        sleep(Duration::from_secs(6)).await;
        let holders = lab.holders();
        let rest = Vec::from_iter(lab.machines.iter().copied().filter(|it| !holders.contains(it)));
        separate(&holders, &rest, Duration::from_secs(seconds)).await;
        lab.whole().await?;
        lab.switches[0].answers(20).await?;
        assert_eq!(lab.tickets_served().await?, 1);
        let file = lab
            .cluster
            .config(holders[0])
            .data_dir
            .join("lost-state/tickets-0000000000000001.json");
        assert!(std::fs::read_to_string(&file)?.contains(r#""served":1"#));
        holders.iter().try_for_each(|it| {
            std::fs::remove_dir_all(lab.cluster.config(*it).data_dir.join("lost-state"))
        })?;
    }
    Ok(())
}

/// The new sessions lack the application's state for a moment, so the log gives the switch to the standby that is frozen.
pub(super) async fn dismissed_holders(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(dismissed_node_keeps_its_copies);
    let switch = &lab.switches[0];
    switch.set_rate(1_000);
    switch.answers(100).await?;
    let (owner, judge) = (master(switch)?, leader(&lab.whole().await?));
    let standby = lab.holders().into_iter().find(|it| ![owner, judge].contains(it));
    let standby = standby.ok_or("only the leader stands by")?;
    engine::freeze(standby).await;
    lab.machines.iter().for_each(|machine| switch.cut(machine.0.into()));
    sleep(Duration::from_millis(10)).await;
    poll(Duration::from_millis(1), "a master", async || master(switch)).await?;
    let since_us = now().as_micros() as u64;
    sleep(Duration::from_secs(2)).await;
    switch.set_rate(0);
    sleep(Duration::from_millis(100)).await;
    engine::thaw(standby).await;
    let ledger = switch.ledger();
    let later = ledger.history().packets().filter(|(_, it)| it.raised_at > since_us);
    let lost = later.filter(|(_, it)| it.first.is_none());
    let lost = Vec::from_iter(lost.map(|(_, it)| it.raised_at));
    Ok(ensure(lost.is_empty(), format!("the packet-ins of {lost:?} µs are lost"))?)
}

/// The holder has the only session for a moment. Its messages to the other nodes wait, but not until it is declared dead.
pub(super) async fn unlisted_holder(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(take_over_awaits_unlisted_node);
    let (switch, owner) = (&lab.switches[0], leader(&lab.whole().await?));
    place(lab, owner).await?;
    let holder = others(lab, owner)[0];
    let keep_away = async |to: MachineId, lasts_ms| {
        let (from, port, since) = (MachineId::OUTSIDE, Some(OPENFLOW_PORT), now());
        let until = since + Duration::from_millis(lasts_ms);
        let delay = Damage { from, to, port, loses: Loss::Delayed, since, until };
        switch.cut(to.0.into());
        sleep(Duration::from_millis(10)).await;
        engine::with(move |engine| engine.network.damage.push(delay)).await;
    };
    // In this time the log forgets the session.
    keep_away(holder, 500).await;
    sleep(Duration::from_millis(480)).await;
    isolate(lab, holder, Loss::Delayed, now() + Duration::from_millis(250)).await;
    for machine in others(lab, holder) {
        keep_away(machine, 100).await;
    }
    sleep(Duration::from_millis(20)).await;
    switch.set_rate(1_000);
    switch.answers(100).await?;
    answered_once(&lab.switches).await
}

pub(super) async fn deaf_standbys(lab: &Lab) -> Verdict {
    let owner = master(&lab.switches[0])?;
    let delivery = async || {
        let request = ShowSwitchRequest { dpid: "1".to_owned(), ..Default::default() };
        let shown = lab.client(owner).show_switch(request).await.map_err(|it| it.to_string())?;
        Ok::<_, String>(shown.into_inner().delivery.unwrap_or_default().in_force)
    };
    let standbys = others(lab, owner);
    // The first time, their sessions end while they ask the switch.
    for (lasts_ms, is_reset) in [(100, true), (2_000, false)] {
        let are_in_step = async || ensure(delivery().await? == "exactly-once", "none is in step");
        wait("standbys", are_in_step).await?;
        let reset = async {
            sleep(Duration::from_millis(50)).await;
            standbys.iter().filter(|_| is_reset).for_each(|it| lab.switches[0].cut(it.0.into()));
        };
        let lasts = Duration::from_millis(lasts_ms);
        let ((), (), shown) =
            tokio::join!(separate(&[MachineId::OUTSIDE], &standbys, lasts), reset, delivery());
        ensure(shown? == "best-effort", "the switch claims to have standbys")?;
    }
    Ok(())
}

/// The only follower that could confirm the verdict has a disk that hangs for longer than the leader waits.
pub(super) async fn late_verdict(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(verdict_has_unknown_outcome);
    let judge = leader(&lab.whole().await?);
    let [absent, slow] = others(lab, judge)[..] else { unreachable!("there are three nodes") };
    engine::with(move |engine| engine.machine(slow).set_sync_time(Duration::MAX)).await;
    separate(
        &[absent],
        &[judge, slow],
        consensus::Timing::default().request + Duration::from_secs(1),
    )
    .await;
    engine::with(move |engine| engine.machine(slow).set_sync_time(SYNC_TIME)).await;
    let node = node_at(&lab.whole().await?, judge).map_or(0, |it| it.id);
    lab.client(judge).lead_node(LeadNodeRequest { node, ..Default::default() }).await?;
    sleep(consensus::Timing::default().detection() * 3).await;
    lab.whole().await?;
    place(lab, absent).await?;
    lab.switches[0].set_rate(100);
    Ok(lab.switches[0].answers(50).await?)
}

pub(super) async fn silent_session(lab: &Lab) -> Verdict {
    let owner = master(&lab.switches[0])?;
    let (absent, second) = (others(lab, owner)[0], Duration::from_secs(1));
    let boot = node_at(&lab.whole().await?, absent).map(|it| it.boot);
    separate(&[absent], &[&others(lab, absent)[..], &[MachineId::OUTSIDE]].concat(), second * 2)
        .await;
    cut(MachineId::OUTSIDE, absent, OPENFLOW_PORT, now() + second * 4).await;
    sleep(second * 3).await;
    let status = lab.client(owner).status(StatusRequest::default()).await?.into_inner();
    let node = node_at(&status, absent).ok_or("the node is missing")?;
    ensure(Some(node.boot) > boot && node.connected == 0, node)?;
    lab.whole().await?;
    place(lab, absent).await
}

pub(super) async fn reset_move(lab: &Lab) -> Verdict {
    /// A reset loses the packets of this time before it.
    const LOSS: Duration = Duration::from_millis(1);
    let switch = &lab.switches[0];
    switch.set_rate(1_000);
    switch.answers(50).await?;
    place(lab, others(lab, master(switch)?)[0]).await?;
    switch.answers(250).await?;
    let usual_us = VirtualSwitch::verdict([switch]).longest_gap_us;
    // Each step comes twice, so that one of its sources is no leader.
    for earlier_steps in (0..10).map(|turn| turn / 2) {
        let source = master(switch)?;
        let (target, mut seen) = (others(lab, source)[0], 0);
        let is_due = move |moment: &Moment| {
            seen += u32::from(matches!(moment.what, What::Role(_) | What::Barrier | What::Marker));
            seen > earlier_steps
        };
        let due = switch.trap(is_due, || {});
        let reset = async {
            due.await.expect("the switch runs");
            isolate(lab, source, Loss::All, now() + LOSS).await;
            sleep(LOSS).await;
            engine::with(move |engine| engine.network.reset(source, PEER_PORT)).await;
        };
        tokio::join!(place(lab, target), reset).0?;
        switch.answers(250).await?;
    }
    // The invitation is sent before the source has a new connection.
    for protocol in ["direct", "erc"] {
        let target = others(lab, master(switch)?)[0];
        let request = move_to(lab, target, protocol).await?;
        engine::with(move |engine| engine.network.reset(target, PEER_PORT)).await;
        sleep(Duration::from_millis(10)).await;
        assert_eq!(migrate(lab, master(switch)?, request).await?.state, "done");
        switch.answers(250).await?;
    }
    let report = VirtualSwitch::verdict([switch]);
    // TCP, HTTP/2 and the stream each take a round trip to open. The timers of this loss and of the new connection each round up by a millisecond.
    let round_trip = engine::with(|engine| 2 * engine.network.max_delay).await;
    let delay = Duration::from_micros(report.longest_gap_us - usual_us);
    crate::journal::say(format_args!(
        "a reset adds {delay:?}, and a round trip takes {round_trip:?}"
    ));
    let bound = LOSS + Duration::from_millis(2) + (3 + 1) * round_trip;
    ensure(delay <= bound, format!("a reset adds {delay:?}"))?;
    answered_once(&lab.switches).await
}

/// Loses all packets between two groups of machines, and returns when that is over.
async fn separate(some: &[MachineId], others: &[MachineId], lasts: Duration) {
    let (since, until) = (now(), now() + lasts);
    let pairs = some
        .iter()
        .flat_map(|&one| others.iter().flat_map(move |&other| [(one, other), (other, one)]));
    let damage = |(from, to)| Damage { from, to, port: None, loses: Loss::All, since, until };
    let cuts = pairs.filter(|(from, to)| from != to).map(damage).collect();
    engine::with(|engine| engine.network.damage = cuts).await;
    sleep(lasts).await;
}
