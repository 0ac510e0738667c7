//! Lists that say when they are cut, the files that keep every migration, and CSV.

use super::common::*;
use baton_proto::admin::MigrateRequest;
use state::KEPT_MIGRATIONS;
use std::fs;

#[tokio::test(flavor = "multi_thread")]
async fn every_list_is_a_table_in_csv_and_gone_switches_are_forgotten_together() {
    let mut lab = start_with(3, Options { nodes: 2, ..long_leases() }).await;
    let (cluster, target) = (&lab.cluster, lab.another(lab.owner(&lab.switches[0]).await.unwrap()));
    expect(cluster, &format!("migrate s1 --to {target} --reason =HYPERLINK(\"x\",1)"), DONE).await;
    expect(cluster, "flow add s1 tcp,actions=drop", DONE).await;
    for (list, column, count) in [
        ("node list", "state", 2),
        ("switch list", "owner", 3),
        ("switch history s1", "at_ms", 2),
        ("switch dump s1 ports", "counters_rx_bytes", 4),
        ("migration list", "total_us", 1),
        ("migration list --running", "window_us", 0),
        ("migration stats", "p99_us", 9),
        ("flow list", "spec", 1),
        ("group list", "dpid", 0),
        ("meter list", "dpid", 0),
        ("port list", "dpid", 0),
        ("rule list", "number", 0),
        ("link list", "from_port", 0),
        ("connection list", "name", 0),
        ("placement", "holds", 0),
        ("top -n 2 --every 1ms", "packet_ins_per_s", 6),
    ] {
        let printed = expect(cluster, &format!("{list} -o csv"), DONE).await.stdout;
        let mut reader = csv::Reader::from_reader(printed.as_bytes());
        assert!(reader.headers().unwrap().iter().any(|name| name == column), "{list}: {printed}");
        assert_eq!(reader.records().map(Result::unwrap).count(), count, "{list}: {printed}");
    }
    for list in ["migration list", "switch history s1", "audit list"] {
        let printed = expect(cluster, &format!("{list} -o csv"), DONE).await.stdout;
        assert!(printed.contains(",\"'=HYPERLINK(\"\"x\"\",1)\""), "{list}: {printed}");
    }

    lab.switches.truncate(1);
    until_status(&lab.cluster, "two switches to be gone", |it| {
        it["unreachable"].as_array().is_some_and(|it| it.len() == 2)
    })
    .await;
    assert!(
        expect(&lab.cluster, "status", DONE).await.stdout.contains("baton switch forget --gone")
    );
    for (line, count) in [("--gone --dry-run", 2), ("--gone", 2), ("--gone", 0)] {
        let forgotten = expect(&lab.cluster, &format!("switch forget {line}"), DONE).await;
        assert_eq!(forgotten.json["forgotten"].as_array().unwrap().len(), count, "{forgotten}");
    }
    until_status(&lab.cluster, "health", |it| it["verdict"] == "healthy" && it["switches"] == 1)
        .await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: a thousand migrations"]
    async fn the_history_has_every_migration_once_although_the_lists_are_cut() {
        let all = KEPT_MIGRATIONS + 5;
        let dir = tempfile::tempdir().unwrap();
        let history = format!("[history]\ndir = {:?}\n", dir.path());
        let mut lab = start_with(1, Options { nodes: 2, ..configured(&history) }).await;
        assert_eq!(expect(&lab.cluster, "switch history s1", DONE).await.stderr, "");
        let listed = expect(&lab.cluster, "migration list", DONE).await;
        assert!(listed.json["omitted"] == 0 && !listed.stderr.contains("are missing"), "{listed}");
        let addresses = [lab.cluster.admin_address(1).to_string()];
        let mut client = baton_proto::client::connect(&addresses, None, LONG).await.unwrap();
        for _ in 0..all {
            let (dpid, protocol, rule) = ("1".to_owned(), "erc".to_owned(), "first".to_owned());
            let request = MigrateRequest {
                dpid,
                protocol,
                rule,
                auto: 1,
                deadline_ms: 30_000,
                ..Default::default()
            };
            let mut updates = client.migrate(request).await.unwrap().into_inner();
            while updates.message().await.unwrap().is_some() {}
        }
        let listed = expect(&lab.cluster, "migration list", DONE).await;
        let is_told = listed.stderr.contains("5 older ones are missing");
        assert!(listed.json["omitted"] == 5 && is_told, "{}", listed.stderr);
        let changes = expect(&lab.cluster, "switch history s1", DONE).await;
        assert!(
            changes.json["is_cut"] == true && changes.stderr.contains("last 64"),
            "{}",
            changes.stderr
        );

        lab.cluster.kill(2).await.unwrap();
        lab.cluster.form().await.unwrap();
        lab.settled().await.unwrap();
        place(&lab, &lab.switches[0], lab.another(lab.owner(&lab.switches[0]).await.unwrap()))
            .await;
        until("every migration in the files of both nodes", async || {
            let files = fs::read_dir(dir.path()).unwrap().flatten();
            let lines: usize =
                files.map(|file| fs::read_to_string(file.path()).unwrap().lines().count()).sum();
            ensure(lines == 2 * (all + 1), lines)
        })
        .await;
        let stats =
            expect(&lab.cluster, &format!("migration stats --from {}", dir.path().display()), DONE)
                .await;
        assert!(
            stats.json["stats"][0]["done"] == all + 1
                && stats.json["stats"][0]["p50_us"].as_u64() > Some(0),
            "{stats}"
        );
    }
}
