//! What people do on their first day: files saved by other programs, names as they see them, a node on its own.

use super::process::{NodeProcess, configuration};
use super::{Cluster, NAMED, SWITCH, baton, outcome, reserve_port, run};
use migration::NodeId;
use openflow::{Dpid, GenerationId};
use rustix::process::{Pid, Signal, kill_process};
use state::Op;
use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;
use tempfile::TempDir;

/// Returns what `config check` says of a file with these bytes: its exit code, and both outputs.
fn checked(bytes: &[u8]) -> (i32, String, String) {
    let dir = TempDir::new().unwrap();
    let file = dir.path().join("node.toml");
    std::fs::write(&file, bytes).unwrap();
    let (code, stdout, stderr) = run(&["config", "check", file.to_str().unwrap()]);
    (code, stdout, stderr.replace(file.to_str().unwrap(), "node.toml"))
}

#[test]
fn a_file_is_read_as_other_programs_save_it() {
    let (_, example, _) = run(&["config", "example"]);
    let (_, expected, _) = checked(example.as_bytes());
    let utf16: Vec<u8> =
        format!("\u{feff}{example}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (what, bytes) in [
        ("a mark of byte order", format!("\u{feff}{example}").into_bytes()),
        ("UTF-16", utf16),
        ("lines of Windows", example.replace('\n', "\r\n").into_bytes()),
        ("other spaces", example.replace(" = ", "\u{a0}=\u{a0}").into_bytes()),
        ("a code block", format!("```toml\n{example}```\n").into_bytes()),
    ] {
        assert_eq!(checked(&bytes), (0, expected.clone(), String::new()), "{what}");
    }
}

#[test]
fn a_mistake_is_reported_with_its_line_and_what_to_write() {
    let file = "[node]\nid = 1\ndata_dir = \"d\"\n[listen]\nadmin = \"127.0.0.1:6655\"\n";
    for (right, wrong, printed) in [
        ("id = 1", "id = \"1\"", "line 2: node.id: must not be in quotes: write id = 1"),
        (
            "\"d\"",
            "“d”",
            "line 3: the quotes are typographic, as word processors make them: write data_dir = \"d\"",
        ),
        (
            "\"127.0.0.1:6655\"",
            "127.0.0.1:6655",
            "line 5: text needs quotes: write admin = \"127.0.0.1:6655\"",
        ),
    ] {
        let expected = format!("error: configuration: node.toml: {printed}\n");
        let answer = checked(file.replace(right, wrong).as_bytes());
        assert_eq!(answer, (2, String::new(), expected));
    }
}

#[test]
fn a_level_that_would_silence_the_log_is_refused() {
    let node = "[node]\nid = 1\ndata_dir = \"d\"\n[log]\n";
    for level in ["warning", "WARN", "err", "info,openraft=debug"] {
        assert_eq!(checked(format!("{node}level = \"{level}\"\n").as_bytes()).0, 0, "{level}");
    }
    for level in ["", "info.", "loud"] {
        let dir = TempDir::new().unwrap();
        let file = dir.path().join("node.toml");
        std::fs::write(&file, format!("{node}level = \"{level}\"\n")).unwrap();
        let path = file.to_str().unwrap();
        for arguments in [&["config", "check", path][..], &["run", "--config", path]] {
            let (code, _, stderr) = run(arguments);
            let printed =
                "line 5: log.level: expected error, warn, info, debug, trace, off, or module=level";
            assert!(code == 2 && stderr.contains(printed), "{stderr}");
        }
    }
}

#[test]
fn a_tilde_is_the_home_directory_in_files_and_options() {
    let home = TempDir::new().unwrap();
    let at_home = |arguments: &[&str]| {
        let mut command = baton(arguments);
        outcome(command.env("HOME", home.path()).current_dir(home.path()).output().unwrap())
    };
    let text = "[node]\nid = 1\ndata_dir = \"~/data\"\n[tls]\ndir = \"~\"\n";
    std::fs::write(home.path().join("node.toml"), text).unwrap();
    let (code, stdout, stderr) = at_home(&["config", "check", "~/node.toml"]);
    assert_eq!(code, 0, "{stderr}");
    let file: toml::Table = stdout.parse().unwrap();
    let home_dir = home.path().to_str().unwrap();
    assert_eq!(file["node"]["data_dir"].as_str(), Some(&*format!("{home_dir}/data")));
    assert_eq!(file["tls"]["dir"].as_str(), Some(home_dir));
    assert_eq!(at_home(&["pki", "init", "~/pki"]).0, 0);
    assert_eq!(at_home(&["pki", "issue", "node", "1", "--host", "a", "--dir=~/pki"]).0, 0);
    assert!(home.path().join("pki/node-1").exists() && !home.path().join("~").exists());
}

#[test]
fn an_empty_variable_is_none_and_a_port_may_be_left_out() {
    let (home, unused) = (TempDir::new().unwrap(), reserve_port());
    let with_admin = |variable: &str, arguments: &[&str]| {
        let mut command = baton(arguments);
        command.env("BATON_ADMIN", variable).env("BATON_TLS", "");
        outcome(command.env("XDG_CONFIG_HOME", home.path()).output().unwrap())
    };
    let (_, stdout, _) = with_admin("127.0.0.1", &["context", "add", "a", "-o", "json"]);
    assert!(stdout.contains("127.0.0.1:6655"), "{stdout}");
    assert!(with_admin("", &["status", "--help"]).1.contains("[default: 127.0.0.1:6655]"));
    // A variable that is set would override the context.
    assert_eq!(with_admin(&unused, &["context", "add", "b"]).0, 0);
    let (code, _, stderr) = with_admin("", &["status", "--context", "b"]);
    assert!(code == 5 && stderr.contains(&unused), "{stderr}");
    for wrong in ["http://127.0.0.1:1", "127.0.0.1:port", "a b"] {
        let (code, _, stderr) = run(&["status", "--admin", wrong]);
        assert!(code == 2 && stderr.contains("expected HOST:PORT"), "{stderr}");
    }
    assert_eq!(run(&["status", "--admin", ""]).0, 2);
}

#[test]
fn usage_shows_what_a_command_needs() {
    let (_, _, stderr) = run(&["migrate"]);
    let usage = "Usage: baton migrate [OPTIONS] <DPID> <--to <NODE>|--candidates <NODE,…>|--auto[=<NODES>]>\n";
    assert!(stderr.contains(usage), "{stderr}");
    let mut command = baton(&["switch", "show", "--admin", "127.0.0.1:1"]);
    let (_, _, stderr) = outcome(command.env("BATON_ADMIN", "127.0.0.1:1").output().unwrap());
    assert!(stderr.contains("Usage: baton switch show [OPTIONS] <DPID>\n"), "{stderr}");
}

#[test]
fn an_unwritable_data_directory_gets_a_hint() {
    // Every user can reach /tmp, unlike the checkout or a private TMPDIR.
    let dir = TempDir::new_in("/tmp").unwrap();
    std::fs::write(dir.path().join("node.toml"), configuration(&dir).0).unwrap();
    std::fs::create_dir(dir.path().join("state")).unwrap();
    for (name, mode) in [(".", 0o755), ("node.toml", 0o644), ("state", 0o555)] {
        set_permissions(dir.path().join(name), Permissions::from_mode(mode)).unwrap();
    }
    let mut command = baton(&[]);
    if rustix::process::geteuid().is_root() {
        // Root can write anywhere, so the user `nobody` runs a copy of the program.
        let copy = dir.path().join("baton");
        let install = Command::new("install").arg(command.get_program()).arg(&copy).status();
        assert!(install.unwrap().success());
        command = Command::new(copy);
        command.uid(65_534).gid(65_534);
    }
    command.args(["run", "--config", "node.toml"]).current_dir(dir.path());
    let (code, _, stderr) = outcome(command.output().unwrap());
    assert!(code == 1 && stderr.contains("data_dir = \"~/baton/node1\""), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn migrating_to_the_current_owner_changes_nothing() {
    let cluster = Cluster::start().await;
    let expected = format!("switch {NAMED} is at node 1 already: nothing to do\n");
    for dry_run in [&[][..], &["--dry-run"]] {
        let answer = cluster.baton(&[&["migrate", "a", "--to", "1"], dry_run].concat()).await;
        assert_eq!(answer, (0, expected.clone(), String::new()));
    }
    let (code, stdout, _) = cluster.baton(&["migrate", "a", "--to", "1", "-o", "json"]).await;
    let object: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, &object["state"]), (0, &"unchanged".into()));
    assert!(cluster.consensus.read(|state| state.migrations().is_empty()));
    // One that another migration moves is not.
    assert_eq!(cluster.baton(&["migrate", "a", "--to", "2", "--no-wait"]).await.0, 0);
    assert_eq!(cluster.baton(&["migrate", "a", "--to", "1"]).await.0, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ambiguous_switch_number_gets_a_warning() {
    let cluster = Cluster::start().await;
    let up = vec![(Dpid(16), GenerationId::UNDEFINED).into()];
    cluster.propose(Op::Connected { node: NodeId(2), boot: 1, up, down: vec![] }).await;
    let warning = "warning: 10 is read as hexadecimal: switch 0000000000000010 (s16); \
                   for switch 000000000000000a (s10) write s10\n";
    let (_, stdout, stderr) = cluster.baton(&["switch", "show", "10"]).await;
    assert!(stdout.starts_with("switch     0000000000000010 (s16)\n"), "{stdout}");
    assert_eq!(stderr, warning);
    for name in ["s16", "dec:16", "0x10", "of:0000000000000010", "00:00:00:00:00:00:00:10"] {
        let (_, stdout, stderr) = cluster.baton(&["switch", "show", name]).await;
        assert!(stdout.contains("(s16)") && stderr.is_empty(), "{name}: {stderr}");
    }
    assert_eq!(cluster.baton(&["switch", "show", "16"]).await.2.matches("warning").count(), 1);
    let (_, stdout, _) = cluster.baton(&["switch", "list", "-o", "json"]).await;
    let object: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!(object["switches"][0]["name"], format!("s{}", SWITCH.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_trail_names_the_user_of_the_process() {
    let cluster = Cluster::start().await;
    let mut command = baton(&["node", "cordon", "2"]);
    command.env("BATON_ADMIN", cluster.admin()).env_remove("USER").env("LOGNAME", "");
    tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let (_, stdout, _) = cluster.baton(&["audit", "list", "-o", "json"]).await;
    let list: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    let uid = rustix::process::getuid().as_raw();
    let user = platform::user_name().unwrap_or_else(|| format!("uid{uid}"));
    let actor = list["entries"][0]["actor"].as_str().unwrap();
    assert!(actor.starts_with(&format!("{user}@")), "{actor}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_without_members_says_how_to_name_them() {
    let cluster = Cluster::start().await;
    let dir = TempDir::new().unwrap();
    let (file, config) = (dir.path().join("a.snapshot"), dir.path().join("node.toml"));
    let (file, config_path) = (file.to_str().unwrap(), config.to_str().unwrap());
    assert_eq!(cluster.baton(&["snapshot", "save", file]).await.0, 0);
    std::fs::write(&config, format!("[node]\nid = 1\ndata_dir = {:?}\n", dir.path().join("data")))
        .unwrap();
    let restore = ["snapshot", "restore", file, "--config", config_path];
    let (code, _, stderr) = run(&restore);
    let (_, advice) = stderr.split_once("name them: ").unwrap();
    assert_eq!((code, advice), (4, "--members 1=127.0.0.1:6654\n"));
    let typed = [&restore[..], &advice.split_whitespace().collect::<Vec<_>>()].concat();
    assert_eq!(run(&typed).0, 0);
    // The data is also found on a container's volume.
    std::fs::rename(dir.path().join("data"), dir.path().join("baton-data")).unwrap();
    assert_eq!(run(&["snapshot", "save", file, "--data-dir", dir.path().to_str().unwrap()]).0, 0);
}

#[test]
fn advice_finds_authorities_that_are_elsewhere() {
    let dir = TempDir::new().unwrap();
    let pki = dir.path().join("authorities").to_str().unwrap().to_owned();
    assert_eq!(run(&["pki", "init", &pki]).0, 0);
    let issue = ["pki", "issue", "person", "ann", "--role", "viewer", "--dir", &pki];
    assert_eq!(run(&issue).0, 0);
    let (code, _, stderr) = run(&issue);
    let (_, command) = stderr.trim_end().rsplit_once(": baton ").unwrap();
    assert_eq!((code, command), (4, &*format!("pki rotate --dir {pki} person-ann")));
    assert_eq!(run(&command.split(' ').collect::<Vec<_>>()).0, 0);
}

/// The log has no errors, and no lines from libraries.
#[test]
fn a_node_starts_and_stops_with_a_quiet_log() {
    let log = NodeProcess::start("level = 'info'").stop_after("registered with the cluster");
    assert!(!log.contains("ERROR") && !log.contains("openraft"), "{log}");
}

#[test]
fn a_log_filter_with_the_name_of_a_module_selects_exactly_its_lines() {
    for (name, level, expected) in [
        ("baton_node::tasks", "debug", &["::presence"][..]),
        ("baton_node::node", "info", &["", "::shutdown"]),
    ] {
        let node = NodeProcess::start(&format!("format = 'json'\nlevel = '{name}={level}'"));
        let log = node.stop_after(name);
        let prefix = format!("\"target\":\"{name}");
        assert!(log.lines().all(|line| line.contains(&prefix)), "{name}: {log}");
        assert!(expected.iter().all(|it| log.contains(&format!("{prefix}{it}\""))), "{log}");
    }
}

#[test]
fn every_form_of_help_groups_the_commands() {
    for (arguments, expected) in [(&["--help"][..], 0), (&["-h"], 0), (&["help"], 0), (&[], 2)] {
        let (code, stdout, stderr) = run(arguments);
        let help = if expected == 0 { stdout } else { stderr };
        let parts = ["\n\nMonitoring:\n  web", "\n\nOptions:\n", "--admin", "\n\nExit codes:"];
        assert!(code == expected && parts.iter().all(|part| help.contains(part)), "{help}");
    }
}

#[test]
fn a_node_runs_without_a_file_and_says_what_to_type_next() {
    let dir = TempDir::new().unwrap();
    let ports = [reserve_port(), reserve_port(), reserve_port(), reserve_port()];
    let names = ["OPENFLOW", "PEER", "ADMIN", "HTTP"].map(|name| format!("BATON_LISTEN__{name}"));
    let mut command = baton(&["run"]);
    command.envs(names.iter().zip(&ports)).env("XDG_STATE_HOME", dir.path());
    let node = command.stderr(std::process::Stdio::piped()).spawn().unwrap();
    let waited = run(&["wait", "--for", "healthy", "--admin", &ports[2], "--timeout", "30s"]);
    kill_process(Pid::from_child(&node), Signal::TERM).unwrap();
    let (code, _, stderr) = outcome(node.wait_with_output().unwrap());
    assert_eq!((waited, code), ((0, String::new(), String::new()), 0), "{stderr}");
    let data = dir.path().join("baton");
    assert!(data.is_dir());
    assert!(stderr.contains(&format!("with its data in {}\n", data.display())), "{stderr}");
    assert!(stderr.contains(&format!("baton status --admin {}\n", ports[2])), "{stderr}");
}

#[test]
fn the_mininet_plugin_names_the_program_that_prints_it() {
    let (code, plugin, _) = run(&["mininet"]);
    assert_eq!(code, 0);
    let line = format!("\nPRINTED_BY = {:?}\n", env!("CARGO_BIN_EXE_baton"));
    assert!(plugin.contains(&line), "{line}");
}

#[test]
fn a_running_node_logs_by_another_level_and_names_what_needs_a_restart() {
    let node = NodeProcess::start("");
    let ask = |arguments: &[&str]| run(&[arguments, &["--admin", &node.admin]].concat());

    let (code, printed, _) = ask(&["node", "log-level", "1", "warn"]);
    assert_eq!((code, printed.as_str()), (0, "node 1 logs warn\n"));
    let (code, _, stderr) = ask(&["node", "log-level", "1", "loud"]);
    assert!(code == 2 && stderr.contains("expected error, warn, info"), "{code}: {stderr}");

    let file = node.dir.path().join("node.toml");
    let text = std::fs::read_to_string(&file).unwrap() + "level = 'info'\nformat = 'json'\n";
    std::fs::write(file, text).unwrap();
    node.signal(Signal::HUP);
    let printed = node.stop_after("log.format");
    assert!(printed.contains("need a restart of the node"), "{printed}");
    // One is logged before the level is read again, and one after it.
    assert!(
        !printed.contains("SIGHUP") && printed.contains("the level of the log is read again"),
        "{printed}"
    );
}

#[test]
fn the_version_is_a_command_and_a_valid_file_is_called_so() {
    assert_eq!(run(&["version"]), run(&["--version"]));
    assert!(checked(b"[node]\nid = 1\ndata_dir = 'd'").1.ends_with("is valid.\n"));
}
