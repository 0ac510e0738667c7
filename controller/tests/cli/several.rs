//! `baton migrate` of several switches.

use super::{Cluster, SWITCH};
use migration::{MigrationId, NodeId, Token};
use openflow::{Dpid, GenerationId};
use serde_json::Value;
use state::{Op, Ownership};
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// Returns a cluster with switches a, b and c of node 1, which all nodes are connected to, and d, which only node 1 is.
async fn with_four() -> Cluster {
    let cluster = Cluster::start().await;
    for dpid in (1..=3).map(|it| Dpid(SWITCH.0 + it)) {
        let connect = |node| {
            let up = vec![(dpid, GenerationId::UNDEFINED).into()];
            cluster.propose(Op::Connected { node: NodeId(node), boot: 1, up, down: vec![] })
        };
        connect(1).await;
        cluster.propose(Op::Assign { dpid, token: Token::default() }).await;
        if dpid != Dpid(0xd) {
            connect(2).await;
            connect(3).await;
        }
    }
    assert!(
        cluster.consensus.read(|it| it.switches().values().all(|it| it.owner == Some(NodeId(1))))
    );
    cluster
}

fn opened(count: usize) -> impl Fn(&Ownership) -> bool {
    move |state| state.migrations().len() == count
}

fn objects(stdout: &str) -> Vec<Value> {
    stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn several_switches_move_at_once_and_end_in_one_table() {
    let cluster = with_four().await;
    let migrating = cluster.spawn(&["migrate", "a", "s11", "c", "a", "--to", "2"]);
    cluster.until(opened(3)).await;
    for id in [2, 3, 1] {
        cluster.hand_over(MigrationId(id), NodeId(2)).await;
    }
    let (code, stdout, stderr) = migrating.await.unwrap();
    let expected = "\
SWITCH  FROM  TO  STATE  TOOK    WINDOW  DPID
s10     1     2   done   800 us  0 us    000000000000000a
s11     1     2   done   800 us  0 us    000000000000000b
s12     1     2   done   800 us  0 us    000000000000000c
";
    assert_eq!((code, stdout.as_str()), (0, expected), "{stderr}");
    assert_eq!(stderr.lines().count(), 3, "{stderr}");
    for (line, number) in stderr.lines().zip(1..) {
        assert!(line.starts_with(&format!("{number} of 3: switch ")), "{stderr}");
        assert!(line.ends_with(" moved from node 1 to 2"), "{stderr}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_more_switches_move_at_once_than_allowed() {
    let cluster = with_four().await;
    let migrating =
        cluster.spawn(&["migrate", "a", "b", "c", "--to", "2", "--parallel", "2", "-o", "json"]);
    cluster.until(opened(2)).await;
    // Another whole command is answered, and there are still two.
    assert_eq!(cluster.baton(&["migration", "list"]).await.0, 0);
    assert!(cluster.consensus.read(opened(2)));
    cluster.hand_over(MigrationId(2), NodeId(2)).await;
    cluster.until(opened(3)).await;
    cluster.hand_over(MigrationId(1), NodeId(2)).await;
    cluster.hand_over(MigrationId(3), NodeId(2)).await;
    let (code, stdout, stderr) = migrating.await.unwrap();
    assert_eq!(code, 0, "{stderr}");
    let objects = objects(&stdout);
    assert_eq!(objects.len(), 3);
    for (object, id) in objects.iter().zip(1..) {
        assert_eq!((&object["id"], &object["winner"]), (&id.into(), &2.into()));
        assert!(object["waited_us"].as_u64() > Some(0) && object["error"].is_null(), "{object}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_or_a_tenant_names_its_switches() {
    let cluster = with_four().await;
    for switch in ["b", "d"] {
        assert_eq!(cluster.baton(&["switch", "label", switch, "tenant=blue"]).await.0, 0);
    }
    for (which, expected) in [
        (&["--from", "1"][..], &["a", "b", "c", "d"][..]),
        (&["--tenant", "blue"], &["b", "d"]),
        (&["--tenant", "blue", "--from", "1"], &["b", "d"]),
        (&["--tenant", "blue", "--from", "2"], &[]),
        (&["--from", "2"], &[]),
    ] {
        let args = [&["migrate", "--dry-run", "-o", "json", "--candidates", "1"], which].concat();
        let (code, stdout, stderr) = cluster.baton(&args).await;
        let objects = objects(&stdout);
        let dpids = objects.iter().map(|it| it["dpid"].as_str().unwrap().trim_start_matches('0'));
        assert_eq!((code, dpids.collect::<Vec<_>>()), (0, expected.to_vec()), "{stderr}");
    }
    let (code, _, stderr) = cluster.baton(&["migrate", "--tenant", "red", "--to", "2"]).await;
    assert!(code == 3 && stderr.contains("tenant red has none"), "{stderr}");
    assert_eq!(cluster.baton(&["migrate", "--from", "9", "--to", "2"]).await.0, 3);
    for wrong in [&["a", "--from", "1"][..], &["a", "--tenant", "blue"], &[]] {
        assert_eq!(cluster.baton(&[&["migrate", "--to", "2"], wrong].concat()).await.0, 2);
    }
    assert!(cluster.consensus.read(opened(0)));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_exit_code_tells_whether_all_some_or_none_have_moved() {
    let cluster = with_four().await;
    // Node 2 is not connected to d, and there is no e.
    let (code, stdout, stderr) =
        cluster.baton(&["migrate", "a", "d", "--to", "2", "--dry-run"]).await;
    assert_eq!(code, 7, "{stderr}");
    let rows: Vec<&str> = stdout.lines().collect();
    assert!(rows[1].contains("planned") && rows[2].contains("refused"), "{stdout}");
    assert!(
        stderr.contains("\nerror: 1 of 2 switches could move: switch 000000000000000d"),
        "{stderr}"
    );
    for (switches, expected) in [(["d", "e"], 4), (["e", "d"], 3)] {
        let args = [&["migrate", "--to", "2", "-o", "json"], &switches[..]].concat();
        let (code, stdout, stderr) = cluster.baton(&args).await;
        assert_eq!(code, expected, "{stderr}");
        assert!(objects(&stdout).iter().all(|it| it["error"].is_string()), "{stdout}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_switch_has_a_target_of_its_own() {
    let cluster = with_four().await;
    let args = ["migrate", "a", "b", "c", "--auto=1", "--no-wait", "-o", "json"];
    let (code, stdout, stderr) = cluster.baton(&args).await;
    assert_eq!(code, 0, "{stderr}");
    let targets: Vec<Value> =
        objects(&stdout).iter().map(|it| it["candidates"][0]["node"].clone()).collect();
    assert_eq!(targets, [2, 3, 2]);
}

/// Returns the commands of some chapters of the operator's document.
pub(super) fn commands_of(chapters: &[&str]) -> String {
    let document = concat!(
        include_str!("../../../docs/cli.md"),
        include_str!("../../../docs/maintenance.md"),
        include_str!("../../../docs/troubleshooting.md"),
    );
    let chapter = |title: &&str| {
        let (_, text) = document.split_once(&format!("\n## {title}\n")).unwrap();
        text.split("\n## ").next().unwrap()
    };
    let blocks = chapters.iter().flat_map(|title| chapter(title).split("```sh\n").skip(1));
    let commands: String = blocks.map(|block| block.split("```").next().unwrap()).collect();
    assert!(commands.lines().count() > 1, "{chapters:?}");
    commands
}

/// Returns a shell that runs commands in a folder, and stops at the first that fails.
pub(super) fn shell(script: &str, dir: &Path) -> Command {
    let baton = Path::new(env!("CARGO_BIN_EXE_baton")).parent().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-exc", script]).current_dir(dir).env("XDG_CONFIG_HOME", dir);
    shell.env("PATH", format!("{}:{}", baton.display(), std::env::var("PATH").unwrap()));
    for variable in ["BATON_ADMIN", "BATON_TLS", "BATON_CONTEXT"] {
        shell.env_remove(variable);
    }
    shell
}

/// Every command in the manual succeeds.
#[tokio::test(flavor = "multi_thread")]
async fn several_switches_move_as_documented() {
    let cluster = Cluster::start().await;
    for node in [1, 2, 3].map(NodeId) {
        let up = (1..=3).map(|it| (Dpid(it), GenerationId::UNDEFINED).into()).collect();
        cluster.propose(Op::Connected { node, boot: 1, up, down: vec![] }).await;
    }
    assert_eq!(cluster.baton(&["switch", "label", "s1", "tenant=blue"]).await.0, 0);
    let dir = TempDir::new().unwrap();
    let mut shell = shell(&commands_of(&["Move several switches"]), dir.path());
    shell.env("BATON_ADMIN", cluster.admin());
    let ran = super::spawn(shell);
    let hand_over = async {
        let mut ticks = tokio::time::interval(std::time::Duration::from_millis(5));
        loop {
            let next = |state: &Ownership| {
                let mut all = state.migrations().iter();
                let (id, open) = all.find(|(_, migration)| !migration.state.is_final())?;
                Some((*id, open.candidates[0]))
            };
            match cluster.consensus.read(next) {
                Some((id, winner)) => cluster.hand_over(id, winner).await,
                None => drop(ticks.tick().await),
            }
        }
    };
    let ran = tokio::select! {
        ran = ran => ran.unwrap(),
        () = hand_over => unreachable!("it never ends"),
    };
    assert_eq!(ran.0, 0, "{ran:?}");
    assert!(cluster.consensus.read(|state| state.migrations().len() > 3), "{ran:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_number_after_auto_is_refused_unless_it_is_the_only_switch() {
    let cluster = with_four().await;
    let (code, _, stderr) = cluster.baton(&["migrate", "a", "--auto", "2"]).await;
    assert!(code == 2 && stderr.contains("write --auto=2"), "{stderr}");
    assert!(cluster.consensus.read(opened(0)));
    assert_eq!(cluster.baton(&["migrate", "--auto", "2"]).await.0, 3);
    assert_eq!(cluster.baton(&["migrate", "--auto", "s10", "s11", "--dry-run"]).await.0, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_move_says_what_has_moved() {
    let cluster = with_four().await;
    let migrating = cluster.spawn(&["migrate", "a", "s99", "--to", "2"]);
    cluster.until(opened(1)).await;
    cluster.hand_over(MigrationId(1), NodeId(2)).await;
    let (code, _, stderr) = migrating.await.unwrap();
    assert!(code == 7 && stderr.contains("\n  s10 is now at node 2\n"), "{stderr}");
    assert!(!stderr.contains("nothing has changed"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_latest_migrations_can_be_shown_alone() {
    let cluster = with_four().await;
    assert_eq!(cluster.baton(&["migration", "show", "last"]).await.0, 3);
    cluster.baton(&["migrate", "a", "b", "c", "--to", "2", "--no-wait"]).await;
    for id in 1..=3 {
        cluster.hand_over(MigrationId(id), NodeId(2)).await;
    }
    assert!(cluster.baton(&["migration", "show", "last"]).await.1.starts_with("migration  3 "));
    for (since, done) in [("1", Some(2)), ("1h", Some(3)), ("0s", None)] {
        let (_, stdout, _) =
            cluster.baton(&["migration", "stats", "--since", since, "-o", "json"]).await;
        assert_eq!(objects(&stdout)[0]["stats"][0]["done"].as_u64(), done, "{since}");
    }
}
