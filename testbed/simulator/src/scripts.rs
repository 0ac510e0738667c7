//! Fixed scenarios that judge timing. On real processes, each would need the machine alone.

mod apps;
mod outages;
mod sources;
mod stops;

use crate::cluster::{HTTP_PORT, OPENFLOW_PORT, PEER_PORT};
use crate::engine::{self, Damage, Loss, MachineId, now};
use crate::lab::{Lab, Setup, Stuck, leader, node_at, wait};
use crate::steps::stall;
use baton_lab::harness::switches::What;
use baton_lab::harness::{LONG, VirtualSwitch, cluster, ensure};
use baton_proto::admin::{
    DrainNodeRequest, ListSwitchesRequest, MigrateRequest, Migration, SetAppStateRequest,
    ShowNodeRequest,
};
use openflow::Role;
use outages::{deaf_standbys, late_verdict, moves_after_reconnect, short_outages, split_holders};
use platform::net::TcpStream;
use sources::{cut_off_source, deaf_source, dropped_invitation, lost_invitation, silent_source};
use std::error::Error;
use std::io::ErrorKind;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;
use vswitch::seeded::Seeded;

#[derive(Clone, Copy, clap::ValueEnum)]
pub(crate) enum Script {
    /// A flood is shed and counted, and another switch is answered
    Flood,
    /// A flooding switch moves, and nothing is lost without being counted
    MovedFlood,
    /// An isolated owner falls silent within its lease, and takes nothing back
    IsolatedOwner,
    /// After the leader has frozen, the other nodes answer again as soon as the election is over
    FrozenLeader,
    /// A killed leader's switch is answered again after the messages of an election, also if one voter notices late
    KilledLeader,
    /// A move whose commit has gone to a frozen leader continues as soon as the election is over
    FrozenCommit,
    /// After all nodes have restarted, a switch that cannot reach its owner is served within 5 s
    ColdStart,
    /// Standbys that have seen no checkpoint yet notice that the owner is cut off from its switch
    NewStandbys,
    /// They notice it too if a large message to the owner is lost again and again
    BlockedReports,
    /// Packet-ins that wait for the probes of the ports outlast a lapse of the lease
    LapseInProbes,
    /// Packet-ins that wait for the probes of the ports outlast a slow move
    MoveInProbes,
    /// A backlog that moves just after the switch has returned waits for the probes of the ports
    MoveAfterOutage,
    /// A follower keeps its lease while entries come faster than it can renew
    BusyLog,
    /// A connection that is reset before its process looks at it does not count as refused
    EarlyReset,
    /// A connection whose first packets are lost opens soon after the link has healed
    LostSyn,
    /// A node keeps a switch that it gets just after a firewall has refused its connections
    BriefFirewall,
    /// Moves and drains avoid a node that stalls
    StallingNode,
    /// A move that would hold back too much is aborted, and loses nothing
    FullGate,
    /// A reset between the parties of a move delays the answers only by the new connection and one round trip
    ResetMove,
    /// A `direct` move whose invitation is lost answers each packet-in once
    LostInvitation,
    /// A winner that has just restarted learns that its source has dropped the invitation
    DroppedInvitation,
    /// A switch is answered within 5 s if the link from a source to its winner fails after the commit
    CutOffSource,
    /// A winner does not wait long for a source that is cut off from the switch after the marker
    SilentSource,
    /// A drain among 300 switches shares entries of the log, and loses nothing
    LargeDrain,
    /// One guest answers each packet-in once in 100 moves with resets, and a standby succeeds it
    OneGuest,
    /// Outages of a second or two do not lengthen the detection
    ShortOutages,
    /// A switch that has reconnected forwards all frames although it moves without a pause
    MovesAfterReconnect,
    /// An application's state outlasts a split that leaves all its holders in the minority
    SplitHolders,
    /// Nodes that the log dismisses after a reconnect keep their copies until they have successors
    DismissedHolders,
    /// An owner that reconnects gets the copies of a slow node whose session the log does not list yet
    UnlistedHolder,
    /// A crash loses no frame of a port that came up a second before it
    YoungPort,
    /// A switch whose standbys are cut off from it promises no delivery
    DeafStandbys,
    /// A move reports the packet-ins that its overloaded source drops meanwhile
    SheddingMove,
    /// A node that has just taken over a backlog loses the next race to an idle one
    FreshBacklog,
    /// A node gets leases again after a verdict against it has committed late
    LateVerdict,
    /// A node that was cut off reports a session only once the switch has answered in it
    SilentSession,
    /// A source that has become a slave without copies ends its move, although the switch sends it nothing more
    DeafSource,
    /// The leadership leaves a node whose links have become slow, and then stays
    SlowLeader,
    /// An application's newest state outlasts an orderly stop of all nodes
    StoppedCluster,
    /// Work and events of the cluster that end instances fail alone, and a failed `gained` is repeated
    FragileApplication,
    /// A candidate whose messages to the switch are held up loses the race of `erc-checkpoint`
    MuteCandidate,
    /// Under random troubles, a node may stop exactly if that is harmless, and the tolerance is the true one
    AllowedStops,
}

type Verdict<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

impl Script {
    pub(crate) fn run(self, seed: u64) -> Result<(), Stuck> {
        let random = Seeded::new(seed);
        let ended =
            engine::run(self.nodes(), random.fork(1), async move || self.play(random).await);
        ended.ok_or("the script has failed")?.map_err(|error| error.to_string())
    }

    fn nodes(self) -> u8 {
        match self {
            Self::SplitHolders => 7,
            Self::ShortOutages | Self::AllowedStops => 5,
            Self::DismissedHolders => 4,
            _ => 3,
        }
    }

    async fn play(self, mut random: Seeded) -> Verdict {
        let mut start = async |switches, settings: &str| {
            let setup = Setup {
                machines: self.nodes(),
                nodes: self.nodes(),
                switches,
                settings: settings.to_owned(),
                ..Setup::default()
            };
            Lab::start(setup, &mut random).await
        };
        match self {
            Self::Flood => flood(&*start(2, BOUNDED).await?).await,
            Self::MovedFlood => moved_flood(&*start(1, BOUNDED).await?).await,
            Self::IsolatedOwner => isolated_owner(&*start(1, "").await?).await,
            Self::FrozenLeader => frozen_leader(&*start(1, "").await?).await,
            Self::KilledLeader => killed_leader(&*start(1, "").await?).await,
            Self::FrozenCommit => frozen_commit(&*start(1, "").await?).await,
            Self::ColdStart => cold_start(&*start(1, "").await?).await,
            Self::NewStandbys => new_standbys(&*start(1, "").await?).await,
            Self::BlockedReports => outages::blocked_reports(&*start(3, "").await?).await,
            Self::LapseInProbes => lapse_in_probes(&*start(1, "").await?).await,
            Self::MoveInProbes => move_in_probes(&*start(1, "").await?).await,
            Self::MoveAfterOutage => move_after_outage(&*start(1, "").await?).await,
            Self::ShortOutages => short_outages(&*start(1, "").await?).await,
            Self::MovesAfterReconnect => moves_after_reconnect(&*start(1, "").await?).await,
            Self::SplitHolders => {
                split_holders(&*start(1, "apps.chain = ['tickets']").await?).await
            }
            Self::DismissedHolders => {
                outages::dismissed_holders(&*start(1, "apps.chain = ['tickets']").await?).await
            }
            Self::UnlistedHolder => outages::unlisted_holder(&*start(1, "").await?).await,
            Self::YoungPort => young_port(&*start(1, "").await?).await,
            Self::DeafStandbys => deaf_standbys(&*start(1, "").await?).await,
            Self::SheddingMove => {
                shedding_move(&*start(1, "lab.capacity = 100\nlimits.held_packets = 100").await?)
                    .await
            }
            Self::FreshBacklog => fresh_backlog(&*start(2, "lab.capacity = 100").await?).await,
            Self::LateVerdict => late_verdict(&*start(1, "").await?).await,
            Self::SilentSession => outages::silent_session(&*start(1, "").await?).await,
            Self::DeafSource => deaf_source(&*start(1, "").await?).await,
            Self::SlowLeader => outages::slow_leader(&*start(1, "").await?).await,
            Self::StoppedCluster => {
                apps::stopped_cluster(&*start(1, "apps.chain = ['tickets']").await?).await
            }
            Self::FragileApplication => {
                apps::fragile_application(&*start(1, "apps.chain = ['fragile']").await?).await
            }
            Self::AllowedStops => stops::allowed_stops(&*start(1, "").await?, random).await,
            Self::MuteCandidate => sources::mute_candidate(&*start(1, "").await?).await,
            Self::BusyLog => busy_log(&*start(1, "").await?).await,
            Self::EarlyReset => early_reset(&*start(1, "").await?).await,
            Self::LostSyn => lost_syn(&*start(1, "").await?).await,
            Self::BriefFirewall => brief_firewall(&*start(1, "").await?).await,
            Self::StallingNode => stalling_node(&*start(1, "").await?, random).await,
            Self::FullGate => full_gate(&*start(1, "limits.held_packets = 5").await?).await,
            Self::ResetMove => outages::reset_move(&*start(1, "").await?).await,
            Self::LostInvitation => lost_invitation(&*start(1, "").await?).await,
            Self::DroppedInvitation => dropped_invitation(&*start(1, "").await?).await,
            Self::CutOffSource => cut_off_source(&*start(1, "").await?).await,
            Self::SilentSource => silent_source(&*start(1, "").await?).await,
            Self::OneGuest => one_guest(&*start(2, ONE_GUEST).await?, random).await,
            Self::LargeDrain => large_drain(&*start(300, "").await?).await,
        }
    }
}

async fn flood(lab: &Lab) -> Verdict {
    let (quiet, flooder) = (&lab.switches[0], &lab.switches[1]);
    quiet.set_rate(100);
    flooder.set_rate(FLOOD_RATE);
    shed_more(lab, 2_000).await?;
    quiet.answers(100).await?;
    flooder.answers(200).await?;
    adds_up(lab, flooder).await?;
    answered_once(&lab.switches[..1]).await
}

async fn moved_flood(lab: &Lab) -> Verdict {
    let flooder = &lab.switches[0];
    flooder.set_rate(FLOOD_RATE);
    shed_more(lab, 1_000).await?;
    for _ in 0..2 {
        place(lab, others(lab, master(flooder)?)[0]).await?;
        shed_more(lab, 1_000).await?;
    }
    adds_up(lab, flooder).await?;
    let report = VirtualSwitch::verdict([flooder]);
    Ok(ensure((report.twice, report.reordered) == (0, 0), report)?)
}

async fn shedding_move(lab: &Lab) -> Verdict {
    lab.switches[0].set_rate(5_000);
    shed_more(lab, 100).await?;
    let (to, before) = (others(lab, master(&lab.switches[0])?)[0], shed(lab).await?);
    let reported = migrate(lab, to, move_to(lab, to, "erc").await?).await?.shed;
    Ok(ensure((1..=shed(lab).await? - before).contains(&reported), reported)?)
}

async fn fresh_backlog(lab: &Lab) -> Verdict {
    lab.switches[0].set_rate(300);
    sleep(Duration::from_millis(250)).await;
    lab.switches[0].set_rate(100);
    // In one round, the idle node might win by chance.
    for _ in 0..6 {
        let from = master(&lab.switches[1])?;
        if master(&lab.switches[0])? != from {
            place(lab, from).await?;
        }
        // The former owner's last report expires.
        sleep(Duration::from_millis(400)).await;
        let [busy, idle] = others(lab, from)[..] else { unreachable!("there are three nodes") };
        let candidates = vec![node(lab, busy).await?, node(lab, idle).await?];
        place(lab, busy).await?;
        let race = MigrateRequest { dpid: "2".to_owned(), candidates, ..erc() };
        let moved = migrate(lab, busy, race).await?;
        ensure(master(&lab.switches[1])? == idle, moved)?;
    }
    Ok(())
}

async fn young_port(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    switch.set_port(1, false);
    switch.set_port(1, true);
    sleep(Duration::from_secs(1)).await;
    switch.set_rate(100);
    switch.answers(5).await?;
    lab.cluster.kill(master(switch)?, false).await;
    switch.answers(100).await?;
    switch.quiesce(Duration::from_secs(1)).await;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure(report.lost == 0, report)?)
}

async fn cold_start(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    let owner = master(switch)?;
    for machine in lab.cluster.members() {
        lab.cluster.kill(machine, false).await;
    }
    let since = now();
    cut(MachineId::OUTSIDE, owner, OPENFLOW_PORT, Duration::MAX).await;
    for machine in lab.cluster.members() {
        lab.cluster.start(machine).await;
    }
    served_in_time(switch, since).await
}

async fn new_standbys(lab: &Lab) -> Verdict {
    let switch = &lab.switches[0];
    let (owner, since) = (master(switch)?, now());
    cut(MachineId::OUTSIDE, owner, OPENFLOW_PORT, Duration::MAX).await;
    cut(owner, MachineId::OUTSIDE, OPENFLOW_PORT, Duration::MAX).await;
    others(lab, owner).into_iter().for_each(|machine| switch.cut(machine.0.into()));
    served_in_time(switch, since).await
}

/// Checks that the switch gets an answer soon after an outage that began at `since`.
async fn served_in_time(switch: &VirtualSwitch, since: Duration) -> Verdict {
    switch.set_rate(100);
    switch.answers(1).await?;
    let waited = now() - since;
    Ok(ensure(waited < crate::checks::MAX_OUTAGE, format!("served after {waited:.3?}"))?)
}

async fn lapse_in_probes(lab: &Lab) -> Verdict {
    outlast_probes(lab, async |owner| {
        freeze_others(lab, owner, consensus::Timing::default().lease).await;
        Ok(ensure(lab.switches[0].answered() == 0, "no packet-in has waited for the probes")?)
    })
    .await
}

async fn move_in_probes(lab: &Lab) -> Verdict {
    outlast_probes(lab, async |owner| {
        sleep(Duration::from_millis(100)).await;
        ensure(lab.switches[0].answered() == 0, "no packet-in has waited for the probes")?;
        // The source ticks within this time, and keeps its lease.
        let delay_commit = freeze_others(lab, owner, Duration::from_millis(110));
        place_with(lab, others(lab, owner)[0], delay_commit).await
    })
    .await
}

async fn move_after_outage(lab: &Lab) -> Verdict {
    #[cfg(debug_assertions)]
    cov_mark::check!(moved_backlog_awaits_probes);
    let (switch, members) = (&lab.switches[0], lab.cluster.members());
    outlast_probes(lab, async |_| {
        members.iter().for_each(|machine| switch.cut(machine.0.into()));
        sleep(Duration::from_millis(10)).await;
        // In this time the log forgets the sessions, and that the ports were probed.
        let until = now() + Duration::from_millis(900);
        for &machine in &members {
            cut(MachineId::OUTSIDE, machine, OPENFLOW_PORT, until).await;
        }
        while master(switch).is_err() && now() < until + Duration::from_secs(5) {
            sleep(Duration::from_millis(10)).await;
        }
        switch.reset_ledger();
        sleep(Duration::from_millis(100)).await;
        place(lab, others(lab, master(switch)?)[0]).await
    })
    .await
}

/// Checks that no packet-in is lost if `event` happens while the owner probes the ports.
async fn outlast_probes(lab: &Lab, event: impl AsyncFnOnce(MachineId) -> Verdict) -> Verdict {
    let (switch, owner) = (&lab.switches[0], leader(&lab.whole().await?));
    place(lab, owner).await?;
    switch.set_rate(1_000);
    switch.answers(100).await?;
    lab.cluster.members().into_iter().for_each(|machine| switch.cut(machine.0.into()));
    // The owner reconnects within this time. No node has watched the switch, so the owner probes the ports for half a second.
    sleep(Duration::from_millis(100)).await;
    ensure(master(switch)? == owner, "the switch has another owner")?;
    switch.reset_ledger();
    event(owner).await?;
    switch.answers(100).await?;
    switch.quiesce(Duration::from_secs(1)).await;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure((report.lost, report.twice) == (0, 0), report)?)
}

async fn busy_log(lab: &Lab) -> Verdict {
    let (switch, leader) = (&lab.switches[0], leader(&lab.whole().await?));
    let owner = others(lab, leader)[0];
    place(lab, owner).await?;
    engine::with(|engine| engine.network.max_delay = Duration::from_millis(16)).await;
    switch.set_rate(100);
    let (end, mut writes) = (now() + 2 * consensus::Timing::default().lease, JoinSet::new());
    while now() < end {
        let [app, key, value] = ["busy", "key", "1"].map(str::to_owned);
        let request = SetAppStateRequest { app, key, value: Some(value), ..Default::default() };
        let mut client = lab.client(leader);
        writes.spawn_local(async move { client.set_app_state(request).await.map(drop) });
        sleep(Duration::from_millis(2)).await;
    }
    writes.join_all().await.into_iter().collect::<Result<(), _>>()?;
    answered_once(&lab.switches).await?;
    let report = VirtualSwitch::verdict([switch]);
    Ok(ensure(master(switch)? == owner && report.latency_us.max < 50_000, report)?)
}

async fn early_reset(lab: &Lab) -> Verdict {
    let server = lab.machines[0];
    for (port, expected) in
        [(HTTP_PORT, ErrorKind::ConnectionReset), (1, ErrorKind::ConnectionRefused)]
    {
        let mut connecting = pin!(TcpStream::connect(server.port(port)));
        assert!(connecting.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        sleep(Duration::from_millis(10)).await;
        engine::with(move |engine| engine.network.reset(server, port)).await;
        assert_eq!(connecting.await.err().map(|error| error.kind()), Some(expected));
    }
    Ok(())
}

async fn lost_syn(lab: &Lab) -> Verdict {
    let (from, to) = (MachineId::OUTSIDE, lab.machines[0]);
    let uri = format!("http://{}", to.port(HTTP_PORT)).parse()?;
    for lasts in [10, 250, 650].map(Duration::from_millis) {
        let (since, until) = (now(), now() + lasts);
        cut(from, to, HTTP_PORT, until).await;
        baton_proto::connector::reach(&uri, None).await?;
        let in_time = until..until + Duration::from_millis(200);
        ensure(in_time.contains(&now()), format!("{:.3?} for a cut of {lasts:?}", now() - since))?;
    }
    Ok(())
}

async fn brief_firewall(lab: &Lab) -> Verdict {
    let (switch, source) = (&lab.switches[0], leader(&lab.whole().await?));
    place(lab, source).await?;
    switch.set_rate(200);
    switch.answers(100).await?;
    let (suspect, lasts) = (others(lab, source)[0], Duration::from_millis(20));
    isolate(lab, suspect, Loss::Rejected, now() + lasts).await;
    engine::with(move |engine| engine.network.reset(suspect, PEER_PORT)).await;
    sleep(lasts).await;
    place(lab, suspect).await?;
    sleep(consensus::Timing::default().detection()).await;
    Ok(ensure(master(switch)? == suspect, "the node has lost its new switch")?)
}

async fn frozen_leader(lab: &Lab) -> Verdict {
    let (switch, frozen) = (&lab.switches[0], leader(&lab.whole().await?));
    place(lab, others(lab, frozen)[0]).await?;
    switch.set_rate(500);
    switch.answers(250).await?;
    engine::freeze(frozen).await;
    let timing = consensus::Timing::default();
    let since = now();
    let read = async {
        let newest = ListSwitchesRequest { linearizable: true, ..Default::default() };
        lab.client(others(lab, frozen)[0]).list_switches(newest).await.map(|_| now() - since)
    };
    let (read, recovery_us) = tokio::join!(read, switch.recovery_us(since + timing.lease));
    let (read, waited) = (read?, timing.lease + Duration::from_micros(recovery_us?));
    ensure(read < timing.election_max, format!("a read took {read:.3?}"))?;
    // The election and the first renewals take only their messages.
    let limit = timing.election_min + Duration::from_millis(15);
    Ok(ensure(waited < limit, format!("answered again after {waited:.3?}"))?)
}

async fn killed_leader(lab: &Lab) -> Verdict {
    let (switch, killed) = (&lab.switches[0], leader(&lab.whole().await?));
    place(lab, killed).await?;
    switch.set_rate(1_000);
    switch.answers(500).await?;
    // Only the next leader is then a standby, and its request for the switch is the first of its term.
    let late = others(lab, killed)[1];
    switch.redial_slowly();
    switch.cut(late.0.into());
    switch.answers(500).await?;
    let since = now();
    engine::freeze(late).await;
    lab.cluster.kill(killed, false).await;
    sleep(Duration::from_millis(3)).await;
    engine::thaw(late).await;
    let waited = Duration::from_micros(switch.recovery_us(since).await?);
    // Messages and disks take about 25 ms, and each needless pause would add 10 or more.
    let limit = Duration::from_millis(32);
    Ok(ensure(waited < limit, format!("answered again after {waited:.3?}"))?)
}

async fn frozen_commit(lab: &Lab) -> Verdict {
    let (switch, frozen) = (&lab.switches[0], leader(&lab.whole().await?));
    let [source, target] = others(lab, frozen)[..] else { unreachable!("there are three nodes") };
    place(lab, source).await?;
    switch.set_rate(500);
    switch.answers(250).await?;
    place_with(lab, target, engine::freeze(frozen)).await?;
    answered_once(&lab.switches).await?;
    let pause = Duration::from_micros(VirtualSwitch::verdict([switch]).longest_gap_us);
    let timing = consensus::Timing::default();
    let election = timing.election_min - timing.heartbeat..timing.election_max;
    Ok(ensure(election.contains(&pause), format!("the switch paused for {pause:.3?}"))?)
}

async fn isolated_owner(lab: &Lab) -> Verdict {
    let (switch, status) = (&lab.switches[0], lab.whole().await?);
    let owner = master(switch)?;
    switch.set_rate(500);
    switch.answers(250).await?;
    let counters = || switch.counters(owner.0.into());
    let (generation, claims, since) =
        (switch.look(|it| it.generation()), counters().masters, now());

    isolate(lab, owner, Loss::All, Duration::MAX).await;
    let replaced = async || master(switch).and_then(|it| ensure(it != owner, it).map(|()| it));
    let successor = wait("a successor", replaced).await?;
    let first_seen = now();
    switch.answers(500).await?;
    let last_write = counters().last_write;
    // A millisecond is for its last bytes to arrive.
    let limit = since + consensus::Timing::default().lease + Duration::from_millis(1);
    assert!(last_write.is_some_and(|at| at <= limit), "cut at {since:?}, wrote at {last_write:?}");
    assert_eq!(switch.role(owner.0.into()), Some(Role::Slave));
    assert!(last_write < Some(first_seen), "two writers");
    let knows_successor = async |machine| -> Verdict {
        let seen = lab.client(machine).list_switches(ListSwitchesRequest::default()).await?;
        assert_eq!(seen.get_ref().switches[0].owner, node_at(&status, successor).map(|it| it.id));
        Ok(())
    };
    knows_successor(successor).await?;

    engine::with(|engine| engine.network.damage.clear()).await;
    lab.whole().await?;
    switch.answers(500).await?;
    knows_successor(owner).await?;
    knows_successor(successor).await?;
    assert_eq!((counters().masters, counters().last_write), (claims, last_write));
    assert!(switch.look(|it| it.generation()) > generation);
    Ok(())
}

async fn stalling_node(lab: &Lab, random: Seeded) -> Verdict {
    let source = leader(&lab.whole().await?);
    place(lab, source).await?;
    // Of two equal nodes, the one with the lower number would be taken.
    let (stalling, sound) = (others(lab, source)[0], others(lab, source)[1]);
    let (node, sound_node) = (node(lab, source).await?, node(lab, sound).await?);
    assert!(self::node(lab, stalling).await? < sound_node);
    let stalls = tokio::task::spawn_local(stall(stalling, Duration::from_secs(5), random));
    sleep(Duration::from_secs(4)).await;

    let planned = migrate(lab, source, MigrateRequest { auto: 2, dry_run: true, ..erc() }).await?;
    assert_eq!(Vec::from_iter(planned.candidates.iter().map(|it| it.node)), [sound_node]);
    let dry_run = DrainNodeRequest { dry_run: true, ..drain_request(node) };
    assert_eq!(lab.client(source).drain_node(dry_run).await?.get_ref().moves[0].to, sound_node);
    drain(lab, source, node).await?;
    assert_eq!(master(&lab.switches[0])?, sound);
    stalls.await?;
    place(lab, stalling).await
}

async fn full_gate(lab: &Lab) -> Verdict {
    // ElastiCon's target then gets dozens of packet-ins between its `EQUAL` and the commit.
    engine::with(|engine| engine.network.max_delay = Duration::from_millis(8)).await;
    let (switch, source) = (&lab.switches[0], master(&lab.switches[0])?);
    let request = move_to(lab, others(lab, source)[0], "elasticon").await?;
    switch.set_rate(1_000);
    switch.answers(200).await?;
    assert_eq!(migrate(lab, source, request).await?.state, "aborted");
    switch.answers(200).await?;
    assert_eq!(master(switch)?, source);
    answered_once(&lab.switches).await
}

async fn large_drain(lab: &Lab) -> Verdict {
    let (drained, node) = (lab.machines[0], node(lab, lab.machines[0]).await?);
    lab.switches.iter().for_each(|switch| switch.set_rate(1));
    // Each switch has raised a packet-in by then, and raises the next during the drain.
    sleep(Duration::from_millis(1_950)).await;
    let before = lab.whole().await?.applied;
    let moved = drain(lab, drained, node).await?;
    let entries = lab.whole().await?.applied - before;
    assert!(moved >= 90 && entries < 2 * moved, "{entries} entries for {moved} moves");
    answered_once(&lab.switches).await
}

async fn one_guest(lab: &Lab, mut random: Seeded) -> Verdict {
    let (switch, first) = (&lab.switches[0], deciding(lab).await?);
    lab.switches.iter().for_each(|it| it.set_rate(100));
    let (mut moves, mut resets) = (0, 0);
    while moves < 100 {
        let target = others(lab, master(switch)?)[random.below(2)];
        let protocol = ["erc", "elasticon", "direct"][random.below(3)];
        let moved = migrate(lab, target, move_to(lab, target, protocol).await?).await?;
        // A reset can cost a later move its invitation.
        if moved.state == "done" {
            moves += 1;
        } else {
            resets -= 1;
        }
        ensure(resets >= 0, moved)?;
        if random.one_in(20) {
            resets += 1;
            engine::with(move |engine| engine.network.reset(target, PEER_PORT)).await;
            lab.whole().await?;
        }
        switch.answers(2).await?;
    }
    answered_once(&lab.switches).await?;
    assert_eq!(deciding(lab).await?, first);

    // The first victim owns the switch, and the second has the deciding guest.
    let [owner, spared] = others(lab, first)[..] else { unreachable!("there are three nodes") };
    for (victim, keeper) in [(owner, owner), (first, spared)] {
        if master(switch)? != keeper {
            place(lab, keeper).await?;
        }
        lab.switches.iter().for_each(|it| it.set_rate(100));
        switch.answers(random.between(10, 50)).await?;
        lab.cluster.kill(victim, random.one_in(2)).await;
        switch.answers(200).await?;
        lab.cluster.start(victim).await;
        assert_eq!(deciding(lab).await? == first, victim != first);
        lab.switches.iter().for_each(|it| it.set_rate(0));
        switch.settle(LONG).await?;
        // Each switch has at most one packet-in with the guest, or one answer with the owner.
        let report = VirtualSwitch::verdict(&lab.switches);
        ensure(report.lost == 0 && report.twice <= 2, report)?;
    }

    let (drained, before) = (deciding(lab).await?, VirtualSwitch::verdict(&lab.switches));
    lab.switches.iter().for_each(|it| it.set_rate(500));
    drain(lab, drained, node(lab, drained).await?).await?;
    switch.answers(1_500).await?;
    lab.switches.iter().for_each(|it| it.set_rate(0));
    switch.settle(LONG).await?;
    assert_ne!(deciding(lab).await?, drained);
    let report = VirtualSwitch::verdict(&lab.switches);
    Ok(ensure((report.lost, report.twice) == (before.lost, before.twice), report)?)
}

async fn freeze_others(lab: &Lab, spared: MachineId, lasts: Duration) {
    for machine in others(lab, spared) {
        engine::freeze(machine).await;
    }
    sleep(lasts).await;
    for machine in others(lab, spared) {
        engine::thaw(machine).await;
    }
}

/// Drops the packets of one service in one direction.
async fn cut(from: MachineId, to: MachineId, port: u16, until: Duration) {
    let damage = Damage { from, to, port: Some(port), loses: Loss::All, since: now(), until };
    engine::with(move |engine| engine.network.damage.push(damage)).await;
}

/// Damages the links between one node and all others.
async fn isolate(lab: &Lab, machine: MachineId, loses: Loss, until: Duration) {
    let cut = |(from, to)| Damage { from, to, port: Some(PEER_PORT), loses, since: now(), until };
    let links = others(lab, machine).into_iter().flat_map(|it| [(machine, it), (it, machine)]);
    let cuts = links.map(cut).collect();
    engine::with(|engine| engine.network.damage = cuts).await;
}

/// Returns the machine whose guest decides.
async fn deciding(lab: &Lab) -> Verdict<MachineId> {
    let named = async || {
        let status = lab.whole().await?;
        let guest = status.guests.iter().find(|it| it.decides == Some(true)).ok_or("none")?;
        Ok(MachineId::at(guest.address.parse().map_err(|_| "no address")?))
    };
    Ok(wait("a deciding guest", named).await?)
}

fn master(switch: &VirtualSwitch) -> Result<MachineId, Stuck> {
    Ok(MachineId(switch.master().ok_or("the switch has no master")? as u8))
}

fn others(lab: &Lab, machine: MachineId) -> Vec<MachineId> {
    lab.machines.iter().copied().filter(|it| *it != machine).collect()
}

async fn node(lab: &Lab, machine: MachineId) -> Verdict<u64> {
    let status = lab.client(machine).status(baton_proto::admin::StatusRequest::default()).await?;
    Ok(status.get_ref().answered_by)
}

fn erc() -> MigrateRequest {
    let [dpid, protocol, rule] = ["1", "erc", "first"].map(str::to_owned);
    MigrateRequest { dpid, protocol, rule, deadline_ms: 2_000, ..Default::default() }
}

/// Returns the request that moves the first switch to one machine.
async fn move_to(lab: &Lab, to: MachineId, protocol: &str) -> Verdict<MigrateRequest> {
    let (candidates, protocol) = (vec![node(lab, to).await?], protocol.to_owned());
    Ok(MigrateRequest { candidates, protocol, ..erc() })
}

/// Returns the last news of a move.
async fn migrate(lab: &Lab, asked: MachineId, request: MigrateRequest) -> Verdict<Migration> {
    let (mut news, mut last) = (lab.client(asked).migrate(request).await?.into_inner(), None);
    while let Some(migration) = news.message().await? {
        last = Some(migration);
    }
    Ok(last.ok_or("a move has no news")?)
}

/// Moves the first switch.
async fn place(lab: &Lab, to: MachineId) -> Verdict {
    let moved = migrate(lab, to, move_to(lab, to, "erc").await?).await?;
    Ok(ensure(master(&lab.switches[0])? == to, moved)?)
}

/// Does the same, and awaits `fault` from the move's marker on.
async fn place_with(lab: &Lab, to: MachineId, fault: impl Future<Output = ()>) -> Verdict {
    let marker = lab.switches[0].trap(|moment| moment.what == What::Marker, || {});
    let fault = async {
        marker.await.expect("the switch runs");
        fault.await;
    };
    tokio::join!(place(lab, to), fault).0
}

fn drain_request(node: u64) -> DrainNodeRequest {
    DrainNodeRequest { node, parallel: 64, deadline_ms: 2_000, ..Default::default() }
}

/// Returns how many switches have moved, none of them at a second attempt.
async fn drain(lab: &Lab, machine: MachineId, node: u64) -> Verdict<u64> {
    lab.client(machine).drain_node(drain_request(node)).await?;
    let ended = async || {
        let shown = lab.client(machine).show_node(ShowNodeRequest { node }).await;
        let drain = shown.map_err(|it| it.to_string())?.into_inner().node.and_then(|it| it.drain);
        drain.filter(|it| it.state != "running").ok_or_else(|| "it runs".to_owned())
    };
    let drain = wait("a drain", ended).await?;
    ensure(drain.state == "done" && drain.failed == 0, &drain)?;
    Ok(drain.moved)
}

async fn answered_once(switches: &[VirtualSwitch]) -> Verdict {
    switches.iter().for_each(|switch| switch.set_rate(0));
    // This waits for half a second of silence, in which the others get their answers too.
    switches[0].settle(LONG).await?;
    let report = VirtualSwitch::verdict(switches);
    Ok(ensure(report.is_exactly_once(), report)?)
}

/// Returns how many packet-ins all nodes have shed.
async fn shed(lab: &Lab) -> Result<u64, Stuck> {
    let mut total = 0.0;
    for machine in &lab.machines {
        let address = machine.port(HTTP_PORT).to_string();
        let page = baton_proto::http::get(&address, "/metrics", usize::MAX).await;
        total += cluster::http::sum(
            page.map_err(|it| it.to_string())?.body(),
            "baton_packet_ins_shed_total",
        );
    }
    Ok(total as u64)
}

async fn shed_more(lab: &Lab, more: u64) -> Result<(), Stuck> {
    let least = shed(lab).await? + more;
    wait("packet-ins to be shed", async || ensure(shed(lab).await? >= least, "too few")).await
}

/// Waits until each packet-in was answered or counted as shed, and none was both.
async fn adds_up(lab: &Lab, flooder: &VirtualSwitch) -> Result<(), Stuck> {
    flooder.set_rate(0);
    wait("the flood's account", async || {
        let (tally, shed) = (flooder.tally(), shed(lab).await?);
        ensure(tally.waiting + tally.lost == shed && tally.twice == 0, (tally, shed))
    })
    .await
}

const BOUNDED: &str = "admission = { switch_rate = 400, switch_burst = 50, waiting_packets = 100 }";
const FLOOD_RATE: u64 = 4_000;
const ONE_GUEST: &str = "guest = { address = '$IP:6633', plain = true }";
