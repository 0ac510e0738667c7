//! `baton experiment`, from its file to its results.

use super::common::*;
use super::pages::{blocks, chapter, run};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Output, Stdio};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

const PARTLY: i32 = 7;
/// Other tests share the machine.
const LEASES: &str = "settings: {timing: {lease_ms: 1500, detect_ms: 1800, election_min_ms: 700, election_max_ms: 1000}}";

fn begin(home: &Path, file: &str) -> Child {
    fs::write(home.join("e.yaml"), file).unwrap();
    let mut command = Command::new(beside_this_executable("baton").unwrap());
    command
        .args(["experiment", "run", "e.yaml", "-o", "json"])
        .current_dir(home)
        .process_group(0)
        .kill_on_drop(true);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Waits for the end, and returns the summary of each case and standard error.
async fn end(child: Child, code: i32) -> (Value, String) {
    let Output { status, stdout, stderr } = child.wait_with_output().await.unwrap();
    let stderr = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(code), "{stderr}");
    (serde_json::from_slice::<Value>(&stdout).unwrap_or_default()["cases"].take(), stderr)
}

fn rows(home: &Path, name: &str) -> Vec<BTreeMap<String, String>> {
    table(&home.join("e-results").join(name))
}

fn table(file: &Path) -> Vec<BTreeMap<String, String>> {
    let reader = csv::Reader::from_path(file);
    reader.unwrap().deserialize().map(Result::unwrap).collect()
}

fn number(row: &BTreeMap<String, String>, column: &str) -> f64 {
    row[column].parse().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn the_tutorial_leads_to_a_figure() {
    let (page, home) = (include_str!("../../../docs/experiments.md"), tempfile::tempdir().unwrap());
    let tutorial = chapter(page, "From a topology to a figure");
    fs::write(home.path().join("mine.yaml"), &blocks(tutorial, "yaml")[0]).unwrap();
    run(tutorial, home.path(), "").await;
    let figure =
        fs::read_to_string(home.path().join("mine-results/figures/migration-time.svg")).unwrap();
    assert!(figure.contains("elasticon") && figure.contains("<polyline"), "{figure}");

    // The two cases have taken turns, and each has the results of a whole run. The one that is behind goes next, perhaps twice.
    let [runs, mut moves, timeline] = ["runs", "migrations", "timeline"]
        .map(|it| table(&home.path().join(format!("mine-results/{it}.csv"))));
    moves.sort_by_key(|it| number(it, "id") as u64);
    assert!(moves.chunk_by(|one, other| one["case"] == other["case"]).count() >= 3, "{moves:?}");
    assert!(
        moves.iter().all(|it| it["protocol"] == it["case"] && number(it, "time_s") < 5.1),
        "{moves:?}"
    );
    assert_eq!(runs[0]["packet_ins"], runs[1]["packet_ins"]);
    assert!(runs.iter().all(|it| it["complete"] == "true" && it["lost"] == "0"), "{runs:?}");
    for run in &runs {
        let own = timeline.iter().filter(|it| it["case"] == run["case"]);
        let late = own
            .filter(|it| number(it, "time_s") >= 2.5)
            .map(|it| number(it, "packet_ins_per_s") * number(it, "period_s"));
        assert!((0.35..0.65).contains(&(late.sum::<f64>() / number(run, "packet_ins"))), "{run:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn switches_with_hosts_move_over_tls_and_narrow_links() {
    let home = tempfile::tempdir().unwrap();
    let file = format!(
        "topology: linear,2\ndelays: [{{delay: 2ms}}]\nlinks: {{jitter: 1ms, bandwidth: 50Mbit}}\n\
         tls: true\nhosts: 150\nduration: 2s\n{LEASES}"
    );
    let (cases, _) = end(begin(home.path(), &file), DONE).await;
    assert!(cases[0]["lost"] == 0 && is_positive(&cases[0]["migrations"]), "{cases}");
    assert!(number(&rows(home.path(), "runs.csv")[0], "peer_bytes_per_s") > 1_000.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn an_existing_cluster_runs_an_experiment_and_stays_as_it_was() {
    let options = Options { tls: Tls::Everywhere, ..long_leases() };
    let (cluster, home) = (start_cluster(options).await, tempfile::tempdir().unwrap());
    let certificate = cluster.switch_certificate("experiment").await.unwrap();
    let addresses = Vec::from_iter(cluster.controllers().iter().rev().map(ToString::to_string));
    let command = format!(
        "experiment run {0}/e.yaml --out {0}/e-results --admin {1} --openflow {2} --switch-tls {3}",
        home.path().display(),
        cluster.admin(),
        addresses.join(","),
        certificate.display()
    );
    let file = "topology: linear,2\nfirst_owners: [3, 1]\nfaults: [{at: 0s, slow: 2, by: 300ms}]\n\
        load: {kind: poisson}\nduration: 2s\ncompare: {protocol: erc-checkpoint, candidates: 2}\n";
    let state = async || {
        let mut all = Vec::new();
        for command in ["export", "switch list", "host list", "cluster show"] {
            let words = Vec::from_iter(command.split(' ').chain(["-o", "table"]));
            let call = cluster.baton(&words).await.unwrap();
            assert_eq!(call.code, DONE, "{call}");
            all.push(call.stdout);
        }
        all
    };
    let before = state().await;
    fs::write(home.path().join("e.yaml"), format!("{file}standbys: 1")).unwrap();
    let refused = expect(&cluster, &command, REFUSED).await;
    assert!(refused.stderr.contains("baton cluster set --standbys 1"), "{refused}");

    fs::write(home.path().join("e.yaml"), file).unwrap();
    let case = expect(&cluster, &command, DONE).await.json["cases"][0].take();
    assert!(
        case["lost"] == 0 && case["repeated"] == 0 && is_positive(&case["packet_ins"]),
        "{case}"
    );
    let moves = rows(home.path(), "migrations.csv");
    assert_eq!(["switch", "source", "winner"].map(|it| &*moves[0][it]), ["s1", "3", "1"]);
    assert_eq!(cluster.call(&["migration", "show", &moves[0]["id"]]).await.unwrap()["winner"], 3);
    assert_eq!(state().await, before);
}

#[tokio::test]
#[ignore = "test-all: runs Python"]
async fn a_folder_repeats_byte_for_byte_after_its_inputs_are_gone() {
    let root = tempfile::tempdir().unwrap();
    let (home, policy) =
        (root.path().join("home"), "from helper import TO\ndef policy(it):\n    return {'s1': TO}");
    fs::create_dir(&home).unwrap();
    let inputs = [
        ("load.csv", "time,s1\n0,100"),
        ("mine.py", policy),
        ("helper.py", "TO = [2, 3]"),
        ("home/two.gml", "graph [ node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 ] ]"),
    ];
    inputs.iter().for_each(|(name, text)| fs::write(root.path().join(name), text).unwrap());
    let file = format!(
        "topology: two.gml\nload: {{kind: trace, file: {}/load.csv}}\nduration: 2s\nrepetitions: 2\ncompare: {{policy: ../mine.py}}",
        root.path().display()
    );
    fs::write(home.join("e.yaml"), file).unwrap();
    let repeat = "baton experiment run e.yaml --virtual-time
        rm e.yaml two.gml ../*.py ../load.csv
        baton experiment run e-results && diff -r -x record.json e-results e-results-2";
    run(&format!("```sh\n{repeat}\n```\n"), &home, "").await;
    let (runs, packet_ins) = (rows(&home, "runs.csv"), rows(&home, "packet_ins/run2.csv"));
    assert_eq!((&*runs[1]["run"], number(&runs[1], "packet_ins")), ("2", packet_ins.len() as f64));
    let mean_us = packet_ins.iter().map(|it| number(it, "response_us")).sum::<f64>()
        / packet_ins.len() as f64;
    assert!((mean_us / 1e3 - number(&runs[1], "response_mean_ms")).abs() < 0.001, "{mean_us}");
    assert!((2.0 * number(&runs[1], "answered_per_s") - packet_ins.len() as f64).abs() < 3.0);
    assert_eq!(rows(&home, "migrations.csv")[0]["candidate_nodes"], "2 3");
    assert!(home.join("e-results/figures/response-time-tail.svg").is_file());
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn protocols_meet_the_same_load_and_take_at_least_their_hops() {
        let home = tempfile::tempdir().unwrap();
        let gml = r#"graph [ node [ id 0 label "=1+1" ] node [ id 1 label "=1+1" ] edge [ source 0 target 1 ] ]"#;
        fs::write(home.path().join("two.gml"), gml).unwrap();
        let file = format!(
            "\u{feff}topology: two.gml\r\ndelays: [{{delay: 5ms}}]\r\nload: {{kind: Poisson, rate: 200}}\r\nduration: 2s\r\n\
             compare: {{protocol: [erc, erc-m2s-e2m]}}\r\n{LEASES}"
        );
        let (cases, _) = end(begin(home.path(), &file), DONE).await;
        assert!(
            cases[0]["packet_ins"].as_u64() > Some(300)
                && cases[0]["packet_ins"] == cases[1]["packet_ins"],
            "{cases}"
        );
        for case in cases.as_array().unwrap() {
            assert!(
                case["lost"] == 0 && case["repeated"] == 0 && is_positive(&case["migrations"]),
                "{case}"
            );
        }
        for row in rows(home.path(), "migrations.csv") {
            let prepares = row["reason"] == "experiment: preparation";
            let protocol = if prepares { "erc-m2e-s2m" } else { &row["case"] };
            assert_eq!((&*row["protocol"], &*row["label"]), (protocol, "'=1+1"));
            // The leader may be the source, whose commit then hides behind the barrier.
            assert!(
                number(&row, "total_us") >= 35_000.0 && number(&row, "predicted_us") >= 35_000.0,
                "{row:?}"
            );
        }
        let timeline = rows(home.path(), "timeline.csv");
        let answered = timeline.iter().filter(|row| !row["response_p50_ms"].is_empty());
        assert!(
            answered.map(|row| number(row, "response_p50_ms")).fold(f64::MAX, f64::min) >= 10.0
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: runs the real program"]
    async fn a_wrong_file_starts_nothing_and_leaves_nothing() {
        let home = tempfile::tempdir().unwrap();
        let (_, said) =
            end(begin(home.path(), "topology: abilene\nnodes: [Denver, Boston]"), USAGE).await;
        assert!(said.contains("\"Boston\"") && said.contains("nothing was started"), "{said}");
        assert_eq!(fs::read_dir(home.path()).unwrap().count(), 1);
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn an_interrupted_experiment_keeps_its_finished_runs() {
        let home = tempfile::tempdir().unwrap();
        let child = begin(
            home.path(),
            &format!("topology: linear,1\nduration: 1s\nrepetitions: 100\n{LEASES}"),
        );
        until("the second run", async || {
            ensure(home.path().join("e-results/logs/run2").exists(), "none")
        })
        .await;
        Process::new(child.id().unwrap()).unwrap().signal(Signal::INT).unwrap();
        let (cases, said) = end(child, PARTLY).await;
        assert!(
            is_positive(&cases[0]["migrations"]) && said.contains("of 100 runs are complete"),
            "{said}"
        );
        assert_eq!(rows(home.path(), "runs.csv")[0]["complete"], "true");
        assert!(
            fs::read_to_string(home.path().join("e-results/report.html")).unwrap().contains("<svg")
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn ctrl_c_at_a_terminal_keeps_the_turns_so_far_and_the_files_agree() {
        let home = tempfile::tempdir().unwrap();
        let file = "topology: linear,3\nduration: 40s\ncompare: {protocol: [erc, direct]}";
        let mut child = begin(home.path(), &format!("{file}\n{LEASES}"));
        let mut said = BufReader::new(child.stderr.take().unwrap()).lines();
        let shows_a_second_turn = |line: &str| {
            line.trim().strip_suffix(" of 40 s").is_some_and(|it| it.parse::<u32>().unwrap() > 2)
        };
        while !shows_a_second_turn(&said.next_line().await.unwrap().unwrap()) {}
        kill_process_group(Pid::from_raw(child.id().unwrap() as i32).unwrap(), Signal::INT)
            .unwrap();
        end(child, PARTLY).await;
        let (runs, moves) = (rows(home.path(), "runs.csv"), rows(home.path(), "migrations.csv"));
        assert_eq!(runs.len(), 2);
        for run in runs {
            let packet_ins = rows(home.path(), &format!("packet_ins/run{}.csv", run["run"]));
            assert_eq!(number(&run, "packet_ins"), packet_ins.len() as f64);
            assert!(!packet_ins.is_empty() && run["lost"] == "0", "{run:?}");
            let mut own = moves.iter().filter(|it| it["case"] == run["case"]);
            assert!(own.all(|it| number(it, "time_s") <= number(&run, "length_s")), "{run:?}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_program_relieves_an_overloaded_node_and_a_freeze_loses_packet_ins() {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join("load.csv"), "Time;s1\r\n0;0\r\n1,5;100\r\n").unwrap();
        let file = format!(
            "topology: linear,1\ndelivery: best-effort\nnodes: [{{capacity: 50}}, {{}}, {{}}]\nload: {{kind: trace, file: load.csv}}\nduration: 6s\n\
             faults: [{{at: 5s, freeze: 2}}]\ncompare: {{policy: [baton migrate s1 --to 1, baton migrate s1 --to 2]}}\n{LEASES}"
        );
        let (cases, _) = end(begin(home.path(), &file), DONE).await;
        let (slow, frozen) = (&cases[0], &cases[1]);
        // At twice its capacity, the last packet-in of 4.5 s waits as long again.
        assert!(slow["response_p99_ms"].as_f64() > Some(2_000.0) && slow["lost"] == 0, "{slow}");
        assert!(
            frozen["response_p99_ms"].as_f64() < Some(2_000.0)
                && frozen["lost"].as_u64() > Some(50),
            "{frozen}"
        );
        assert!(
            rows(home.path(), "faults.csv").iter().all(|row| row["event"] == "node 2 is frozen")
        );
        let (_, said) = end(
            begin(
                home.path(),
                "topology: linear,1\ncompare: {policy: 'sh -c \"echo oops; exit 3\"'}",
            ),
            FAILED,
        )
        .await;
        assert!(
            said.contains("exit status: 3")
                && said.contains("\n  oops")
                && said.contains("e-results-2"),
            "{said}"
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn the_pool_follows_the_load_and_loses_nothing() {
        let home = tempfile::tempdir().unwrap();
        let rates = (1..=8).map(|switch| format!("0,s{switch},25\n7,s{switch},2\n"));
        fs::write(
            home.path().join("load.csv"),
            format!("time,switch,rate\n{}", rates.collect::<String>()),
        )
        .unwrap();
        let file = format!(
            "topology: linear,8\nnodes: 4\nmin_nodes: 3\ncapacity: 60\nload: {{kind: trace, file: load.csv}}\nduration: 16s\n\
             compare: {{policy: built-in}}\n{LEASES}"
        );
        let (cases, _) = end(begin(home.path(), &file), DONE).await;
        assert!(cases[0]["lost"] == 0 && cases[0]["repeated"] == 0, "{cases}");
        let events: Vec<_> =
            rows(home.path(), "faults.csv").iter().map(|row| row["event"].clone()).collect();
        assert_eq!(events, ["node 4 is started", "node 4 is stopped"]);
        let timeline = rows(home.path(), "timeline.csv");
        assert!(
            timeline.iter().any(|row| row["node"] == "4" && number(row, "packet_ins_per_s") > 0.0)
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_function_finds_the_first_owners_and_gets_its_move_and_its_node() {
        let home = tempfile::tempdir().unwrap();
        let policy = "import time\ntime.sleep(2)\ndef policy(cluster):\n    \
            return {it: 1 for it in cluster.switches if it.owner == 3 and it.load > 0}, 4";
        fs::write(home.path().join("mine.py"), policy).unwrap();
        let file = format!(
            "topology: linear,3\nnodes: 4\nmin_nodes: 3\nfirst_owners: [2, 3, 2]\nduration: 5s\npolicy_every: 500ms\n\
             compare: {{policy: mine.py, protocol: elasticon}}\n{LEASES}"
        );
        end(begin(home.path(), &file), DONE).await;
        let column = |file, name| {
            Vec::from_iter(rows(home.path(), file).iter().map(|row| row[name].clone()))
        };
        assert_eq!(column("owners.csv", "owner"), ["2", "3", "2", "1"]);
        assert_eq!(column("migrations.csv", "protocol"), ["elasticon"]);
        assert_eq!(column("faults.csv", "event"), ["node 4 is started"]);
    }
}
