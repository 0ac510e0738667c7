//! `baton doctor` and `baton support-bundle`, with healthy and unhealthy clusters.

use super::process::NodeProcess;
use super::{Cluster, baton, outcome, reserve_port, run};
use migration::NodeId;
use serde_json::Value;
use state::Op;
use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

impl NodeProcess {
    /// Prepares a command in the node's folder, for which this machine has the bridges that `bridges` prints, if any.
    fn command(&self, program: &str, arguments: &[&str], bridges: Option<&str>) -> Command {
        let bin = self.dir.path().join("bin");
        fs::create_dir_all(&bin).unwrap();
        if let Some(script) = bridges {
            fake_bridges(&bin, script);
        }
        let baton = Path::new(env!("CARGO_BIN_EXE_baton")).parent().unwrap().display();
        let mut command = super::baton(&[]);
        if program != "baton" {
            command = Command::new(program);
            command.env("XDG_CONFIG_HOME", self.dir.path());
        }
        command.args(arguments).current_dir(self.dir.path()).env("BATON_ADMIN", &self.admin);
        command.env("PATH", format!("{}:{baton}", bin.display()));
        command
    }

    fn baton(&self, arguments: &[&str], bridges: Option<&str>) -> (i32, String, String) {
        outcome(self.command("baton", arguments, bridges).output().unwrap())
    }
}

/// Installs a fake `ovs-vsctl`, so that the real bridges are not queried.
fn fake_bridges(bin: &Path, script: &str) {
    let file = bin.join("ovs-vsctl");
    // A shell writes it: a child of another test could inherit our descriptor, and an open file cannot be executed (ETXTBSY).
    let write = ["-c", r#"printf '#!/bin/sh\n%s\n' "$0" > "$1""#, script];
    assert!(Command::new("sh").args(write).arg(&file).status().unwrap().success());
    fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
}

const ONE_BRIDGE: &str = r#"case "$*" in
*"list Controller") echo '{"headings":["_uuid","target","is_connected"],"data":[]}' ;;
*"list Bridge") echo '{"headings":["name","datapath_id","fail_mode","controller"],"data":[["s1",["set",[]],["set",[]],["set",[]]]]}' ;;
*) exit 9 ;;
esac"#;

#[test]
fn the_doctor_passes_a_healthy_node_and_reports_an_unconfigured_bridge() {
    let node = NodeProcess::start("");
    let well = "all is well: nodes 1, switches 0\n";
    assert_eq!(node.baton(&["doctor"], None), (0, well.to_owned(), String::new()));
    // Open vSwitch is installed and does not run.
    let (code, stdout, _) = node.baton(&["doctor"], Some("echo 'no database' >&2; exit 1"));
    let expected = format!("- not checked: Open vSwitch of this machine: no database\n{well}");
    assert_eq!((code, stdout), (0, expected));

    let (code, stdout, stderr) = node.baton(&["doctor", "-o", "json"], Some(ONE_BRIDGE));
    assert_eq!((code, &*stderr), (1, "error: not all is well: 2 things need attention\n"));
    let report: Value = serde_json::from_str(&stdout).unwrap();
    let next = report["findings"][0]["next"].as_str().unwrap();
    assert!(next.starts_with("ovs-vsctl set-controller s1 tcp:127.0.0.1:"), "{report}");
    assert_eq!(report["findings"][1]["next"], "ovs-vsctl set-fail-mode s1 secure");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_finding_has_a_next_step() {
    let cluster = Cluster::start().await;
    cluster.propose(Op::NodesDown { nodes: vec![(NodeId(3), 1)] }).await;
    let bin = TempDir::new().unwrap();
    let mut command = baton(&["doctor"]);
    command.env("BATON_ADMIN", cluster.admin()).env("PATH", bin.path());
    let ran = super::spawn(command).await.unwrap();
    let expected = format!(
        "! node 3 has lost its vote, but its removal was broken off: baton node remove 3\n    next: baton node remove 3\n\
         ! node 1 answers at {}, the admin address of node 2\n    next: give node 2 an address ",
        cluster.ports[1].0
    );
    assert!(ran.0 == 1 && ran.1.contains(&expected), "{ran:?}");
    assert!(cluster.baton(&["audit", "verify"]).await.1.starts_with("the audit trail is empty\n"));
}

#[test]
fn without_an_answer_the_doctor_says_where_to_look() {
    let (code, stdout, stderr) = run(&["doctor", "--admin", &reserve_port()]);
    assert_eq!((code, &*stdout), (5, ""));
    assert!(
        stderr.contains("\n  see whether a node runs there, and what its log says"),
        "{stderr}"
    );
}

/// Returns the files of an archive.
fn unpacked(file: &Path) -> BTreeMap<String, String> {
    let mut archive = tar::Archive::new(fs::File::open(file).unwrap());
    let read = |mut entry: tar::Entry<'_, fs::File>| {
        let mut text = String::new();
        entry.read_to_string(&mut text).unwrap();
        let path = entry.path().unwrap().display().to_string();
        (path.strip_prefix("baton-support/").unwrap().to_owned(), text)
    };
    archive.entries().unwrap().map(|entry| read(entry.unwrap())).collect()
}

/// A node serves its metrics at a low priority, so they come late on a busy machine.
const PATIENT: &str = "--timeout=60s";

#[test]
fn a_support_bundle_has_what_is_asked_for_and_no_secrets() {
    let node = NodeProcess::start("# our password is swordfish");
    let key = "-----BEGIN PRIVATE KEY----- MHcCAQEE -----END PRIVATE KEY-----";
    let cordon = ["node", "cordon", "1", &format!("--reason={key}")];
    assert_eq!(node.baton(&cordon, None).0, 0);
    let save = ["support-bundle", "a.tar", "--config", "node.toml", PATIENT];
    let (code, stdout, stderr) = node.baton(&save, None);
    assert_eq!((code, &*stdout), (0, "a.tar\n"), "{stderr}");
    let file = node.dir.path().join("a.tar");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let files = unpacked(&file);
    let names = [
        "audit.json",
        "metrics/node-1.txt",
        "migrations.json",
        "node.toml",
        "nodes.json",
        "status.json",
        "switches.json",
        "versions.json",
    ];
    assert_eq!(files.keys().collect::<Vec<_>>(), names);
    assert!(names.iter().all(|name| stderr.contains(name)), "{stderr}");
    assert!(files["metrics/node-1.txt"].contains("\nbaton_lease_valid 1\n"));
    assert!(files["node.toml"].contains("lease_ms = 320"));
    let audit: Value = serde_json::from_str(&files["audit.json"]).unwrap();
    assert_eq!(audit["entries"][0]["reason"], "(a key was cut out)");
    for secret in ["MHcCAQEE", "swordfish"] {
        assert!(!files.values().any(|text| text.contains(secret)), "{secret}");
    }
    let (code, _, stderr) = node.baton(&save, None);
    assert!(code == 4 && stderr.contains("a.tar exists already"), "{stderr}");
}

#[test]
fn a_support_bundle_lists_its_missing_files() {
    let node = NodeProcess::start("");
    let save = ["support-bundle", "--config", "nowhere.toml", "-o", "json", PATIENT];
    let (code, stdout, stderr) = node.baton(&save, None);
    assert_eq!(code, 0, "{stderr}");
    let saved: Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!(saved["missing"][0]["file"], "node.toml");
    let name = saved["file"].as_str().unwrap();
    assert!(name.starts_with("baton-support-20"), "{name}");
    let missing = &unpacked(&node.dir.path().join(name))["missing.json"];
    assert!(missing.contains("nowhere.toml: cannot be read"), "{missing}");
}

/// Every command in the manual succeeds.
#[test]
fn the_doctor_and_the_bundle_work_as_documented() {
    let node = NodeProcess::start("");
    let script = super::several::commands_of(&["Find out what is wrong", "Ask for help"]);
    let mut shell = node.command("/bin/sh", &["-exc", &script], None);
    let ran = outcome(shell.output().unwrap());
    assert_eq!(ran.0, 0, "{ran:?}");
    assert!(ran.1.contains("all is well") && ran.1.contains("problem.tar\n"), "{ran:?}");
}
