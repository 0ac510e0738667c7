//! Nodes whose packet-ins another controller answers.

mod hub;

use super::{ALONE, LONG, Lab, answers, master_but, patient};
use hub::{FLOWS, Hub, Mood};
use openflow::Version;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use testbed::cluster::{Cluster, Options, Seen};
use testbed::switches::{self, Barriers, VirtualSwitch};
use testbed::wait::wait_until;
use vswitch::Habits;

type Hubs = BTreeMap<u64, Hub>;

/// For tests in which no guest hangs.
const PATIENT_MS: u64 = 5_000;

async fn hubs(nodes: u64, version: Version, mood: Mood) -> Hubs {
    let mut hubs = Hubs::new();
    for node in 1..=nodes {
        hubs.insert(node, Hub::start(version, mood).await);
    }
    hubs
}

impl Lab {
    /// Starts a node for each hub, and one switch that speaks every version.
    async fn hosting(hubs: &Hubs, options: Options, timeout_ms: u64) -> Self {
        let alone = ALONE.lock().await;
        let options = Options { nodes: hubs.len() as u64, ..options };
        let mut cluster = Cluster::prepare(options).await.unwrap();
        for (&node, Hub { address, .. }) in hubs {
            let path = cluster.configuration(node);
            let guest = format!("\n[guest]\naddress = '{address}'\ntimeout_ms = {timeout_ms}\n");
            fs::write(&path, fs::read_to_string(&path).unwrap() + &guest).unwrap();
        }
        cluster.form().await.unwrap();
        let switch = switches::Options::new(1, cluster.controllers());
        let switch =
            VirtualSwitch::start(switches::Options { versions: Version::ALL.into(), ..switch });
        Self { switches: vec![switch], cluster, _alone: alone }
    }

    /// Waits until `baton status` shows something.
    async fn shows(&self, what: &str, is_there: impl Fn(&Value) -> bool) {
        wait_until(what, LONG, async || {
            let status = self.cluster.baton(&["status"]).await.unwrap();
            if is_there(&status.json) { Ok(()) } else { Err(status.to_string()) }
        })
        .await
        .unwrap();
    }
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    wait_until(what, LONG, async || holds().then_some(()).ok_or_else(String::new)).await.unwrap();
}

fn guest(status: &Value, node: u64) -> &Value {
    &status["guests"][node as usize - 1]
}

#[tokio::test(flavor = "multi_thread")]
async fn moves_lose_no_packet_no_buffer_and_no_part_of_a_reply() {
    let hubs = hubs(3, Version::V1_3, Mood::Prompt).await;
    let lab = Lab::hosting(&hubs, patient(), PATIENT_MS).await;
    let switch = &lab.switches[0];
    lab.settled().await;
    switch.set_rate(400);
    for buffers in [0, 4_096] {
        switch.set_habits(Habits { buffers, ..Habits::default() });
        for protocol in ["erc", "direct", "erc", "elasticon"].repeat(3) {
            answers(switch, 20).await;
            let target = lab.another(lab.owner(switch).await).to_string();
            let how = ["--to", &target, "--protocol", protocol];
            lab.cluster.migrate_by(switch.dpid(), &how).await.unwrap();
        }
    }
    for hub in hubs.values() {
        // A hub asks again only after a whole answer.
        let before = hub.books().dumps.len();
        until("another dump", || hub.books().dumps.len() > before).await;
    }
    switch.settle(LONG).await.unwrap();
    let report = VirtualSwitch::verdict([switch]);
    assert!(report.is_exactly_once() && report.by.len() == 3, "{report:?}");
    for hub in hubs.values() {
        until("every guest to see every packet", || hub.books().packet_ins >= report.raised).await;
        let books = hub.books();
        assert!(books.buffered > 0 && books.surprises == 0, "{books:?}");
        assert!(books.dumps.iter().all(|flows| *flows == FLOWS), "{books:?}");
    }
    lab.shows("writes suppressed, and none replayed", |status| {
        (1..=3)
            .map(|node| guest(status, node))
            .all(|it| it["suppressed"] != 0 && it["replayed"] == 0)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_answers_reach_the_switch_through_the_new_owner() {
    let hubs = hubs(2, Version::V1_3, Mood::Prompt).await;
    let lab = Lab::hosting(&hubs, patient(), PATIENT_MS).await;
    let switch = &lab.switches[0];
    lab.settled().await;
    lab.shows("the second level", |status| status["level"].as_u64() >= Some(2)).await;
    let source = lab.owner(switch).await;
    hubs[&source].set(Mood::Hung);
    switch.set_rate(400);
    until("unanswered packet-ins", || switch.waiting() >= 20).await;
    lab.given(switch, lab.another(source)).await;
    hubs[&source].set(Mood::Prompt);
    switch.settle(LONG).await.unwrap();
    let report = VirtualSwitch::verdict([switch]);
    assert!(report.is_exactly_once() && switch.deeds(source).answers == 0, "{report:?}");
    lab.shows("forwarded writes", |status| guest(status, source)["forwarded"].as_u64() >= Some(20))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_guest_fails_hands_over_and_takes_nothing_until_it_is_back() {
    let hubs = hubs(2, Version::V1_3, Mood::Prompt).await;
    let lab = Lab::hosting(&hubs, patient(), 1_000).await;
    let switch = &lab.switches[0];
    lab.settled().await;
    lab.cluster.baton(&["flow", "add", "s1", "tcp,actions=drop"]).await.unwrap().done().unwrap();
    until("the declared flow", || switch.look(|it| it.flows().len()) == FLOWS + 1).await;
    let flow_mods = || switch.deeds(1).flow_mods + switch.deeds(2).flow_mods;
    let before = flow_mods();
    switch.set_rate(200);
    for (mood, state) in [(Mood::Dead, "down"), (Mood::Hung, "behind")] {
        let owner = lab.owner(switch).await;
        hubs[&owner].set(mood);
        master_but(switch, owner).await;
        answers(switch, 20).await;
        lab.shows("the failure", |status| {
            guest(status, owner)["state"] == state && status["alarms"][0]["kind"] == "guest-away"
        })
        .await;
        let shown = lab.cluster.baton(&["switch", "show", "s1"]).await.unwrap().json;
        assert_eq!(shown["seats"][owner as usize - 1]["session"]["guest"]["state"], state);
        let refusal = lab.cluster.migrate(switch.dpid(), owner).await.unwrap_err().to_string();
        assert!(refusal.contains(&format!("the guest of node {owner}")), "{refusal}");

        hubs[&owner].set(Mood::Prompt);
        lab.given(switch, owner).await;
        answers(switch, 20).await;
    }
    assert_eq!(flow_mods(), before, "the guest's restart has changed the switch");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_ends_at_the_other_party_if_a_guest_dies_in_the_midst_of_it() {
    let hubs = hubs(2, Version::V1_3, Mood::Prompt).await;
    let lab = Lab::hosting(&hubs, patient(), PATIENT_MS).await;
    let switch = &lab.switches[0];
    for (is_committed, source_dies) in [(false, false), (false, true), (true, false), (true, true)]
    {
        lab.settled().await;
        switch.set_rate(100);
        let source = lab.owner(switch).await;
        let target = lab.another(source);
        let (victim, survivor) = if source_dies { (source, target) } else { (target, source) };
        // The source commits at the marker, and ends at the reply to its barrier.
        switch.mute(source, !is_committed);
        switch.set_barriers(Barriers::Late);
        let open = ["migrate", "s1", "--to", &target.to_string(), "--no-wait"];
        lab.cluster.baton(&open).await.unwrap().done().unwrap();
        let state = if is_committed { "committed" } else { "open" };
        lab.shows("the move", |status| status["migrations"][0]["state"] == state).await;
        hubs[&victim].set(Mood::Dead);
        let is_known = |seen: &Seen| seen.connected == [survivor];
        lab.cluster.wait_for_switch(switch.dpid(), "the loss", LONG, is_known).await.unwrap();
        switch.mute(source, false);
        switch.set_barriers(Barriers::Answered);
        lab.shows("the end of the move", |status| status["migrations"] == json!([])).await;
        assert_eq!(master_but(switch, victim).await, survivor);
        answers(switch, 20).await;
        hubs[&victim].set(Mood::Prompt);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guest_of_an_isolated_owner_writes_nothing() {
    let hubs = hubs(3, Version::V1_3, Mood::Prompt).await;
    let lab =
        Lab::hosting(&hubs, Options { proxied: true, ..Options::default() }, PATIENT_MS).await;
    let switch = &lab.switches[0];
    lab.settled().await;
    let owner = lab.owner(switch).await;
    hubs[&owner].set(Mood::Slow);
    switch.set_rate(200);
    until("unanswered packet-ins", || switch.waiting() >= 20).await;
    lab.cluster.isolate(owner).unwrap();
    master_but(switch, owner).await;
    let before = switch.deeds(owner);
    hubs[&owner].set(Mood::Prompt);
    wait_until("the answers to be given up", LONG, async || {
        let (_, metrics) = lab.cluster.http(owner, "/metrics").await.unwrap();
        let count = metrics
            .lines()
            .find_map(|it| it.strip_prefix("baton_guest_messages_total{kind=\"suppressed\"} "));
        if count.unwrap().parse::<u64>().unwrap() >= 20 {
            Ok(())
        } else {
            Err(format!("{count:?}"))
        }
    })
    .await
    .unwrap();
    // The switch would refuse a slave's writes, so an attempt shows as an error.
    let after = switch.deeds(owner);
    assert_eq!((after.last_write, after.errors), (before.last_write, before.errors));
    answers(switch, 20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_session_changes_to_the_version_of_a_guest_that_starts_late() {
    let hubs = hubs(1, Version::V1_0, Mood::Dead).await;
    let lab = Lab::hosting(&hubs, patient(), PATIENT_MS).await;
    let version = || lab.switches[0].look(|it| it.version(vswitch::ConnectionId(1)));
    lab.shows("a guest that is down", |status| guest(status, 1)["state"] == "down").await;
    assert_eq!(version(), Some(Version::V1_5));
    hubs[&1].set(Mood::Prompt);
    lab.cluster.settled(&lab.switches[0]).await.unwrap();
    assert_eq!(version(), Some(Version::V1_0));
}
