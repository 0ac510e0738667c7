//! Clusters whose nodes run different releases, and the data that earlier releases have left.

use super::common::*;
use serde_json::Value;
use state::Level;
use std::cmp::Ordering;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A past release.
#[derive(Clone, Copy)]
struct Release {
    version: &'static str,
    commit: &'static str,
    /// The highest cluster level that it supports.
    level: u64,
    /// Switches in its fixture.
    switches: usize,
}

const V0_1: Release = Release { version: "0.1", commit: released::FIRST, level: 1, switches: 12 };
const V0_2: Release = Release { version: "0.2", commit: released::SECOND, level: 2, switches: 8 };
const V0_3: Release = Release { version: "0.3", commit: released::THIRD, level: 3, switches: 8 };
const V0_4: Release = Release { version: "0.4", commit: released::FOURTH, level: 4, switches: 9 };
const V0_5: Release = Release { version: "0.5", commit: released::FIFTH, level: 5, switches: 9 };

/// Makes one test for each of these releases from each of these functions.
macro_rules! for_releases {
    (@tests $test:ident [$($name:ident: $release:ident),*] $tier:tt) => {
        mod $test { $(for_releases!(@test $test $name $release $tier);)* }
    };
    (@test $test:ident $name:ident $release:ident [$($tier:meta)?]) => {
        #[tokio::test(flavor = "multi_thread")]
        $(#[$tier])?
        async fn $name() { super::$test(super::$release).await }
    };
    ($releases:tt $($(#[$tier:meta])? $test:ident,)*) => {
        $(for_releases!(@tests $test $releases [$($tier)?]);)*
    };
}

for_releases! {
    [from_0_1: V0_1, from_0_2: V0_2, from_0_3: V0_3, from_0_4: V0_4, from_0_5: V0_5]
    data_opens_whole,
    a_snapshot_founds_a_cluster,
}

for_releases! {
    [from_0_5: V0_5]
    #[ignore = "test-all: needs released programs"]
    nodes_are_upgraded_one_by_one_under_load_and_nothing_is_lost,
    #[ignore = "test-all: needs released programs"]
    an_upgrade_is_abandoned_half_way_and_survives_the_death_of_a_leader,
    #[ignore = "test-all: needs released programs"]
    a_cluster_that_was_stopped_as_a_whole_goes_on_with_all_that_it_had,
}

fn fixture(release: Release, file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(format!("tests/data/releases/{}/{file}", release.version))
}

/// Starts nodes of `release`. Returns them, their program and this build's program.
async fn start_release(release: Release, switches: u64) -> (Lab, PathBuf, PathBuf) {
    let old = released::baton(release.commit).await.unwrap();
    let new = beside_this_executable("baton").unwrap();
    let lab = start_with(switches, Options { baton: Some(old.clone()), ..long_leases() }).await;
    until_level(&lab.cluster, &new, release.level).await;
    (lab, old, new)
}

/// Stops `node` in order, and starts it again with another program.
async fn replace(lab: &mut Lab, node: u64, baton: &Path) {
    lab.cluster.stop(node).await.unwrap();
    lab.cluster.install(node, baton).unwrap();
    lab.cluster.run(node).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.connected().await.unwrap();
}

/// Moves a switch from each node to each other one.
async fn moves_between_all(lab: &Lab) {
    let switch = &lab.switches[0];
    for to in [1, 2, 1, 3, 2, 3, 1] {
        place(lab, switch, to).await;
        lab.agrees().await.unwrap();
        switch.answers(10).await.unwrap();
    }
}

async fn level(cluster: &Cluster, new: &Path) -> Value {
    let call = cluster.baton_by(new, &["upgrade", "check"]).await.unwrap();
    call.json["level"].clone()
}

async fn until_level(cluster: &Cluster, new: &Path, wanted: u64) {
    until("the cluster level", async || ensure(level(cluster, new).await == wanted, wanted)).await;
}

/// Asks for what came with the second level, and expects to be told `why` there is no such thing yet.
async fn refuses_second_level(lab: &Lab, new: &Path, code: i32, why: &str) {
    let dpid = lab.switches[0].dpid().to_string();
    let refused = lab.cluster.baton_by(new, &["switch", "forget", &dpid]).await.unwrap();
    assert!(refused.code == code && refused.stderr.contains(why), "{refused}");
}

async fn nodes_are_upgraded_one_by_one_under_load_and_nothing_is_lost(release: Release) {
    let (mut lab, old, new) = start_release(release, 5).await;
    if release.level == 1 {
        refuses_second_level(&lab, &new, 1, "runs an older release").await;
    }
    lab.set_rate(200);
    for node in lab.cluster.ids() {
        assert_eq!(
            level(&lab.cluster, &new).await,
            release.level,
            "before node {node} is upgraded"
        );
        let check = lab.cluster.baton_by(&new, &["upgrade", "check"]).await.unwrap();
        assert_eq!(check.code, 0, "{check}");
        replace(&mut lab, node, &new).await;
        moves_between_all(&lab).await;
        same_digest(&lab.cluster).await;
        if node == 1 && release.level == 1 {
            refuses_second_level(&lab, &new, 4, "needs cluster level 2").await;
        }
    }
    until_level(&lab.cluster, &new, Level::NEWEST.0.into()).await;
    moves_between_all(&lab).await;
    same_digest(&lab.cluster).await;
    assert!(nothing_lost(&lab).await.answered > 1_000);

    // The older client works with the upgraded cluster.
    let to = lab.another(lab.owner(&lab.switches[0]).await.unwrap());
    let migrate = format!("migrate 1 --to {to}");
    for line in ["status", &migrate, "migration list", "switch show 1", "node list", "audit verify"]
    {
        let words: Vec<_> = line.split(' ').collect();
        lab.cluster.baton_by(&old, &words).await.unwrap().done().unwrap();
    }
    assert_eq!(lab.switches[0].master(), Some(to));

    // An older release refuses data of a later level, and changes nothing.
    lab.cluster.stop(3).await.unwrap();
    lab.cluster.install(3, &old).unwrap();
    lab.cluster.run(3).unwrap();
    assert!(!lab.cluster.ended(3).await.unwrap());
    let why = if release.level == 1 { "unknown version" } else { env!("CARGO_PKG_VERSION") };
    assert!(lab.cluster.log_tail(3).contains(why), "{}", lab.cluster.log_tail(3));
    lab.cluster.install(3, &new).unwrap();
    lab.cluster.run(3).unwrap();
    lab.cluster.healthy().await.unwrap();
}

async fn an_upgrade_is_abandoned_half_way_and_survives_the_death_of_a_leader(release: Release) {
    let (mut lab, old, new) = start_release(release, 4).await;
    lab.set_rate(250);
    for node in [1, 2] {
        replace(&mut lab, node, &new).await;
    }
    // The leader is drained first, so its death loses no packet-in.
    let leader = lab.cluster.leader().await.unwrap();
    let node = leader.to_string();
    lab.cluster.call(&["node", "drain", &node]).await.unwrap();
    lab.cluster.kill(leader).await.unwrap();
    lab.cluster.run(leader).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.cluster.call(&["node", "uncordon", &node]).await.unwrap();
    lab.settled().await.unwrap();
    moves_between_all(&lab).await;
    for node in [2, 1] {
        replace(&mut lab, node, &old).await;
        moves_between_all(&lab).await;
    }
    same_digest(&lab.cluster).await;
    assert!(nothing_lost(&lab).await.answered > 1_000);
}

async fn a_cluster_that_was_stopped_as_a_whole_goes_on_with_all_that_it_had(release: Release) {
    let (mut lab, _, new) = start_release(release, 40).await;
    for call in [
        &["switch", "label", "1", "tenant=blue"][..],
        &["node", "cordon", "3", "--reason", "new disk"],
    ] {
        lab.cluster.baton(call).await.unwrap().done().unwrap();
    }
    for round in 0..5 {
        for switch in &lab.switches {
            let to = (switch.dpid().0 + round) % 2 + 1;
            place(&lab, switch, to).await;
        }
    }
    let parts = [
        &["migration", "list"][..],
        &["audit", "list"],
        &["switch", "list"],
        &["node", "show", "3"],
    ];
    let mut before = vec![];
    for call in parts {
        before.push(lab.cluster.baton(call).await.unwrap().done().unwrap());
    }
    let [migrations, audit, switches, node] = &before[..] else { unreachable!("four were asked") };
    let list = |answer: &Value, part: &str| answer[part].as_array().unwrap().clone();
    assert!(list(migrations, "migrations").len() >= 150);

    lab.cluster.kill_all().await.unwrap();
    for node in lab.cluster.ids() {
        lab.cluster.install(node, &new).unwrap();
    }
    lab.cluster.run_all().unwrap();
    lab.cluster.healthy().await.unwrap();
    until_level(&lab.cluster, &new, Level::NEWEST.0.into()).await;
    lab.settled().await.unwrap();
    let mut after = vec![];
    for call in parts {
        after.push(lab.cluster.baton(call).await.unwrap().done().unwrap());
    }
    let moves = lab.cluster.baton_by(&new, parts[0]).await.unwrap().done().unwrap();
    assert!(holds(&moves["migrations"], &migrations["migrations"]), "{moves} was {migrations}");
    assert_eq!(list(&after[0], "migrations").len(), list(migrations, "migrations").len());
    let trail = list(&after[1], "entries");
    assert!(trail.starts_with(&list(audit, "entries")));
    assert_eq!(after[3]["cordon"], node["cordon"]);
    for (was, is) in list(switches, "switches").iter().zip(list(&after[2], "switches")) {
        for same in ["dpid", "tenant"] {
            assert_eq!(was[same], is[same]);
        }
        assert!(is["token"].as_u64() >= was["token"].as_u64(), "{was} {is}");
    }
    lab.cluster.baton_by(&new, &["audit", "verify"]).await.unwrap().done().unwrap();
}

/// This build reports the same of a release's data as the release did.
async fn data_opens_whole(release: Release) {
    let mut cluster = prepare_cluster(long_leases()).await;
    let unpacked = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(fixture(release, "data.tar.gz")).current_dir(&unpacked);
    assert!(tar.status().unwrap().success());
    let printed = std::fs::read(unpacked.path().join("answers.json")).unwrap();
    let printed: Value = serde_json::from_slice(&printed).unwrap();
    for node in 1..=3 {
        let data = unpacked.path().join(format!("node{node}/data"));
        std::fs::rename(data, cluster.data(node)).unwrap();
    }
    // Alone it is no majority, and changes nothing: it tells what it has.
    cluster.run(1).unwrap();
    let first = [
        ("switches", "switch list"),
        ("migrations", "migration list"),
        ("audit", "audit list"),
        ("history", "switch history 1"),
    ];
    let second = [
        ("flows", "flow list"),
        ("groups", "group list"),
        ("meters", "meter list"),
        ("ports", "port list"),
        ("connections", "connection list"),
    ];
    let third = [("settings", "cluster show"), ("export", "export")];
    // What later levels add is in the settings and the export.
    let levels = [&first[..], &second, &third, &[], &[]];
    for (part, line) in levels[..release.level as usize].concat() {
        assert!(printed[part].is_object(), "{part}");
        let what = format!("{part} as before: {}", printed[part]);
        until_json(&cluster, &format!("{line} --stale"), &what, |it| holds(it, &printed[part]))
            .await;
    }
}

/// Returns whether an answer has all that an earlier release said; fields may have been added since.
fn holds(found: &Value, wanted: &Value) -> bool {
    match (found, wanted) {
        (Value::Object(found), Value::Object(wanted)) => {
            // These two depend on when and where the question was asked.
            let mut lasting =
                wanted.iter().filter(|(key, _)| *key != "answered_by" && *key != "applied");
            let is_race = wanted.get("candidates").is_some_and(|it| items(it).count() > 1);
            lasting.all(|(key, value)| match (key.as_str(), found.get(key)) {
                (_, None) => false,
                // From release 0.5 on, the phases of a migration are as they are today.
                (_, Some(time)) if wanted.contains_key("open_us") => time == value,
                // Earlier releases left out the time before the invitation, a winner's wait after its first proposal, and the
                // messages of losers.
                ("take_over_us", Some(took)) => took.as_u64() >= value.as_u64(),
                ("total_us", Some(total)) => {
                    let us = |time: &Value| time.as_i64().unwrap();
                    let waited = us(&found["take_over_us"]) - us(&wanted["take_over_us"]);
                    let whole =
                        us(value) + us(&found["open_us"]) + us(&found["prepare_us"]) + waited;
                    // They also counted the difference of two clocks as transit. That now lies between 0 and the winner's own run,
                    // which spans the drain.
                    match us(total).cmp(&whole) {
                        Ordering::Equal => true,
                        Ordering::Greater => found["transit_us"] == 0,
                        Ordering::Less => us(&found["transit_us"]) >= us(&wanted["drain_us"]),
                    }
                }
                ("messages", Some(counts)) if is_race => value
                    .as_object()
                    .unwrap()
                    .iter()
                    .all(|(kind, count)| counts[kind].as_u64() >= count.as_u64()),
                (_, Some(it)) => holds(it, value),
            })
        }
        (Value::Array(found), Value::Array(wanted)) => {
            found.len() == wanted.len() && found.iter().zip(wanted).all(|(a, b)| holds(a, b))
        }
        _ => found == wanted,
    }
}

async fn a_snapshot_founds_a_cluster(release: Release) {
    let file = fixture(release, "cluster.snapshot");
    let mut cluster = prepare_cluster(long_leases()).await;
    for node in cluster.ids() {
        let config = cluster.configuration(node);
        let [file, config] = [&file, &config].map(|path| path.to_str().unwrap());
        let restore = ["snapshot", "restore", file, "--config", config];
        cluster.call(&restore).await.unwrap();
    }
    cluster.run_all().unwrap();
    let is_whole = |list: &Value| items(&list["switches"]).count() == release.switches;
    until_json(&cluster, "switch list", "a quorum", is_whole).await;
    if release.level > 1 {
        until_json(&cluster, "placement", "its rules", |it| items(&it["rules"]).count() == 4).await;
    }
    if release.level > 2 {
        let is_kept = |it: &Value| items(&it["items"]).any(|item| item["value"] == "\"grüß\"");
        until_json(&cluster, "app state scans", "an application's state", is_kept).await;
    }
    if release.level > 3 {
        until_json(&cluster, "cluster show", "its limit", |it| it["standbys"] == "1").await;
    }
    cluster.call(&["audit", "verify"]).await.unwrap();
}

mod long {
    use super::*;

    for_releases! {
        [from_0_1: V0_1, from_0_2: V0_2, from_0_3: V0_3, from_0_4: V0_4]
        #[ignore = "long: needs released programs"]
        nodes_are_upgraded_one_by_one_under_load_and_nothing_is_lost,
        #[ignore = "long: needs released programs"]
        an_upgrade_is_abandoned_half_way_and_survives_the_death_of_a_leader,
        #[ignore = "long: needs released programs"]
        a_cluster_that_was_stopped_as_a_whole_goes_on_with_all_that_it_had,
    }
}
