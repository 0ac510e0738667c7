//! The shape of the workspace: allowed imports, what pure code may not name, how long a file may be.
//!
//! Each rule is a function from text to complaints, so that every rule is also shown to find a planted error.

#![allow(clippy::unwrap_used)]

use migration::Protocol;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// The only dependencies of each crate, ours first. A new one is a decision: change it here and say why.
#[rustfmt::skip]
const DEPENDENCIES: &[(&str, &str)] = &[
    // `hex` reads and writes bytes as text, here and in other crates.
    // `serde` is optional, and prints messages for `baton decode`.
    ("openflow", "bitflags bytes hex serde smallvec thiserror"),
    // `uzers` reads the user database, which rustix does not.
    ("controller/platform", "rustix tokio uzers"),
    ("consensus/names", "serde"),
    // The only crate that names a YAML library.
    ("controller/yaml", "serde serde-saphyr"),
    ("openflow/ovsdb", "openflow names serde_json thiserror"),
    ("openflow/vswitch", "openflow bytes"),
    // The hashes are pure: they have no seed, or the caller supplies it. `rpds` has maps whose copies share their entries.
    ("network/tables", "openflow bytes rpds serde siphasher"),
    // `etherparse` has the Internet checksum. Its parsers would cost a packet-in more instructions.
    ("network", "openflow tables bytes etherparse foldhash ipnet postcard serde siphasher thiserror"),
    ("apps/interface", "openflow tables network bytes serde serde_json serde_path_to_error thiserror"),
    // Services use only the public interface.
    ("apps/addresses", "baton-app etherparse serde"),
    ("apps/chains", "baton-app serde"),
    ("apps/moves", "baton-app ipnet serde"),
    ("apps/multicast", "baton-app"),
    ("apps/schedules", "baton-app plotters serde serde_json"),
    ("apps/examples", "baton-app controller"),
    ("migration/balance", "openflow names good_lp microlp serde thiserror"),
    // With `cov-mark`, a simulation proves that it has reached a rare case. A release build never calls it.
    ("migration", "openflow names bytes cov-mark serde thiserror"),
    // Failover is decided in the log, and obeys the rules of `balance`. `sha2` chains the audit trail.
    ("consensus/state", "openflow network baton-app balance names migration hex postcard serde sha2 thiserror"),
    ("controller/seat", "openflow tables network baton-app migration state bytes cov-mark postcard serde sha2 thiserror"),
    ("controller/guest", "openflow network migration state seat bytes cov-mark siphasher thiserror"),
    ("controller/sessions/core", "openflow network migration guest state seat bytes thiserror"),
    // `crc` has the CRC-64 by which replicas compare their states.
    ("consensus", "migration platform state crc crc32c openraft postcard prost rustix serde sled thiserror tokio tokio-stream tonic
        tonic-prost tracing"),
    // `tempfile` is optional, for the fixtures of tests. `clap` names the authorities.
    ("controller/pki", "openflow names aws-lc-rs clap hex platform rcgen rustix rustls serde
        thiserror time tokio-rustls tokio-stream tokio tracing x509-parser tempfile"),
    ("controller/proto", "platform baton-pki http-body-util hyper hyper-util prost rustls serde thiserror
        tokio-rustls tokio tonic-prost tonic"),
    ("controller/config", "openflow tables network ovsdb migration guest consensus platform baton-app baton-pki state parking_lot
        serde strsim thiserror toml tracing-subscriber"),
    // `mediatype` reads `Accept`. The locks of `parking_lot` have no poisoning.
    ("controller/metrics", "openflow network migration guest balance consensus baton-pki baton-proto state baton-config mediatype
        parking_lot procfs-core prometheus-client thiserror tokio"),
    ("controller/log", "openflow migration consensus baton-pki state seat baton-config baton-metrics getrandom parking_lot serde
        serde_json tokio tracing"),
    ("controller/transport", "migration consensus platform baton-pki baton-proto baton-config baton-metrics baton-log axum
        parking_lot prost thiserror tokio-rustls tokio-stream tokio tonic tracing"),
    ("controller/registry", "openflow network migration guest balance consensus platform baton-app baton-proto state seat
        baton-config baton-metrics bytes parking_lot prost serde_json tokio tonic tracing"),
    ("controller/sessions", "openflow network migration guest consensus platform baton-app baton-pki baton-proto state seat
        session-core baton-config baton-metrics baton-log baton-transport baton-registry aws-lc-rs bytes getrandom parking_lot
        thiserror tokio-rustls tokio tonic tracing"),
    // With `tracing-appender`, no heartbeat waits for a slow reader of the log. `futures-util` asks many switches at once.
    ("controller/node", "openflow tables network ovsdb migration balance consensus platform baton-app baton-pki baton-proto
        baton-sessions state seat baton-config baton-metrics baton-log baton-transport baton-registry cov-mark futures-util getrandom
        parking_lot percent-encoding prost serde_json thiserror tokio-stream tokio toml tonic tracing-appender tracing-subscriber
        tracing"),
    // `postcard` measures log commands. `rustix` gives the host name.
    ("controller/server", "openflow tables network migration balance consensus baton-app baton-pki platform baton-proto baton-node
        state seat baton-config baton-metrics baton-log baton-transport baton-registry axum base64 bytes form_urlencoded getrandom
        hyper hyper-util postcard prost rustix rustls serde serde_json ipnet baton-yaml strsim
        thiserror tokio-stream tokio tonic-health tonic-reflection tonic tracing-appender tracing"),
    // `baton-node` checks the nodes' settings. `futures-util` waits for thousands of switches at once.
    // `balance` plans in virtual time too. `distrs` has Student's t.
    // `consensus` has the timing from which virtual time derives its failovers.
    // `time` reads the dates of traces.
    ("controller/lab", "openflow balance consensus migration platform vswitch baton-node baton-pki baton-proto state seat
        baton-config bytes clap csv distrs futures-util hdrhistogram plotters roxmltree rustix rustls serde serde_json
        baton-yaml tempfile thiserror time tokio tokio-rustls toml tonic"),
    // `consensus` reads and restores snapshot files. `tar` writes the support bundle.
    ("controller", "openflow network ovsdb migration balance consensus vswitch baton-lab baton-app baton-addresses baton-chains
        baton-moves baton-multicast baton-schedules baton-pki baton-proto baton-node baton-server platform state baton-config
        baton-metrics baton-log baton-registry axum bytes clap clap_complete clap_mangen tabwriter prost getrandom hex rustix
        rustls serde serde_json baton-yaml tar thiserror tokio-stream tokio toml tonic tracing"),
    ("testbed/worlds", "openflow network migration baton-app guest vswitch state seat session-core bytes clap serde stateright"),
    ("testbed", "openflow migration consensus baton-lab baton-proto platform worlds vswitch state bytes clap futures-util
        hdrhistogram rustix rustls serde serde_json tempfile thiserror tokio tokio-rustls tonic"),
    // `turmoil-net` is turmoil's TCP without its scheduler, which can neither freeze a host nor let its clock drift.
    // `libc` has the types of the two functions that the simulator replaces.
    ("testbed/simulator", "baton-app baton-lab baton-node baton-pki baton-proto baton-server consensus migration openflow platform
        testbed vswitch state baton-config baton-metrics baton-log baton-registry bytes clap cov-mark libc parking_lot serde
        serde_json tempfile tokio tonic tracing tracing-subscriber turmoil-net"),
];

/// Code that runs behind sockets, in a simulator and under a model checker alike.
const PURE: &[&str] = &[
    "apps/addresses/src",
    "apps/chains/src",
    "apps/moves/src",
    "apps/multicast/src",
    "apps/schedules/src",
    "apps/interface/src",
    "controller/guest/src",
    "migration/balance/src",
    "consensus/names/src",
    "consensus/src/votes.rs",
    "controller/node/src/cluster/named/founding.rs",
    "openflow/ovsdb/src",
    "openflow/src",
    "openflow/vswitch/src",
    "network/tables/src",
    "network/src",
    "migration/src",
    "consensus/state/src",
    "controller/seat/src",
    "controller/sessions/core/src",
    "testbed/worlds/src",
    "controller/lab/src/harness/oracle.rs",
    "testbed/src/faults/chaos/schedule.rs",
    "testbed/src/faults/chaos/check",
    "testbed/src/faults/chaos/network.rs",
    "controller/lab/src/preparation.rs",
    "controller/lab/src/experiment/simulation",
    "controller/lab/src/stats.rs",
    "controller/lab/src/topology",
    "controller/lab/src/virtual_time.rs",
];

/// A test that writes `docs/layout.md` from private data.
const WRITES_A_PAGE: &str = "network/tables/src/tests/layout.rs";

/// What pure code may not name: the outside world, and chance.
const IMPURE: [&str; 16] = [
    "tokio",
    "async fn",
    "std::time",
    "TcpStream",
    "TcpListener",
    "UdpSocket",
    "std::fs",
    "std::io",
    "std::env",
    "std::thread",
    "Instant",
    "SystemTime",
    "use rand",
    "RandomState",
    "tracing",
    "println",
];

/// What makes one run differ from the next by its order of iteration, where replicas and checkers must agree.
const UNORDERED: [&str; 2] = ["HashMap", "HashSet"];

/// Pure code on the way of every packet: it may look things up in a hash table.
const HOT: &str = "network/src";

/// `core::time::Duration` is a number; it reads better under its usual name.
const PURE_AFTER_ALL: &str = "std::time::Duration";

/// What only these folders, or one file in them, may name. The seat and the state have other types that are called `Step`.
const CONFINED: [(&str, &[&str], &str); 4] = [
    ("sled::", &["consensus/src"], "one file"),
    ("Step::", &["migration/src", "controller/seat", "consensus/state"], "any file"),
    ("Fact::", &["migration/src", "controller/seat"], "any file"),
    ("openraft::", &["consensus/src", "consensus/tests"], "any file"),
];

/// What looks into tables, and breaks them, to see that a check notices.
const CHECKERS: [&str; 2] = ["testbed/worlds/src/model", "testbed/worlds/tests/model.rs"];

/// What may name the `Seat` in its folder.
const ROUTERS: [&str; 2] = ["mod.rs", "route"];

const MAX_LINES: usize = 800;
/// `mn --custom` takes the Mininet plugin as one file.
const MAX_PLUGIN_LINES: usize = 1_000;

#[test]
fn crates_import_only_what_the_design_allows() {
    for (name, allowed) in DEPENDENCIES {
        let manifest = read(&root().join(name).join("Cargo.toml"));
        assert_eq!(foreign_dependencies(&manifest, allowed), [""; 0], "{name}/Cargo.toml");
    }
}

/// A program that only calls the API must not have to build the state machine and the forwarding.
#[test]
fn the_client_imports_neither_migration_nor_network() {
    let used = built_for(&["baton-proto", "baton-pki"]);
    assert!(used.contains("names"), "{used:?}");
    assert!(!used.contains("migration") && !used.contains("network"), "{used:?}");
}

/// A reader who comes for the protocols needs neither forwarding nor applications.
#[test]
fn the_protocols_build_nothing_of_the_network() {
    let used = built_for(&["migration"]);
    assert!(used.contains("openflow"), "{used:?}");
    assert!(["network", "tables", "baton-app"].iter().all(|it| !used.contains(*it)), "{used:?}");
}

/// This covers the folders and files directly under each crate's `src`.
#[test]
fn modules_import_each_other_in_one_direction() {
    // OpenFlow messages contain each other, for example in bundles. So do the parts of the replicated state, which is one type with
    // its commands. `names`, examples and services are a few files each.
    let has_layers = |name: &str| {
        name == "apps/interface"
            || (!["openflow", "consensus/state", "consensus/names"].contains(&name)
                && !name.starts_with("apps/"))
    };
    let (mut circles, mut found) = (Vec::new(), 0);
    for (name, _) in DEPENDENCIES.iter().filter(|(name, _)| has_layers(name)) {
        let home = Path::new(name).join("src");
        let lib = read(&root().join(&home).join("lib.rs"));
        let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (path, text) in sources() {
            let Ok(within) = path.strip_prefix(&home) else { continue };
            let module = within.iter().next().unwrap().to_string_lossy().replace(".rs", "");
            let is_test = within.iter().any(|part| part == "tests" || part == "tests.rs");
            if !is_test && !["lib", "main"].contains(&module.as_str()) {
                let depth = within.iter().filter(|part| *part != "mod.rs").count();
                let text = text.replace(&"super::".repeat(depth), "crate::");
                imports.entry(module).or_default().extend(modules_in(&text, &lib));
            }
        }
        found += imports.len();
        circles.extend(circle(&imports).map(|circle| format!("{name}: {circle:?} in {imports:?}")));
    }
    assert!(found > 100, "the modules were looked at: {found}");
    assert!(circles.is_empty(), "{circles:#?}");
}

/// With two providers of cryptography in one program, rustls panics at the first use of a default; and the one that
/// is chosen is the one that is tested.
#[test]
fn there_is_one_provider_of_cryptography() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args([
        "tree",
        "--locked",
        "--workspace",
        "--edges=normal,build,dev",
        "--prefix=none",
        "--format={lib}",
    ]);
    let output = cargo.current_dir(root()).output().unwrap();
    let used = String::from_utf8(output.stdout).unwrap();
    let uses = |library: &str| used.lines().any(|line| line.trim() == library);
    assert!(uses("aws_lc_rs"), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(!uses("ring"), "next: cargo tree --workspace -i ring");
}

#[test]
fn pure_code_names_nothing_of_the_world() {
    let mut files = 0;
    let is_pure =
        |path: &Path| PURE.iter().any(|p| path.starts_with(p)) && path != Path::new(WRITES_A_PAGE);
    for (path, text) in sources().filter(|(path, _)| is_pure(path)) {
        assert_eq!(named(&text, &IMPURE), [""; 0], "{}", path.display());
        if !path.starts_with(HOT) {
            assert_eq!(named(&text, &UNORDERED), [""; 0], "{}", path.display());
        }
        files += 1;
    }
    assert!(files > 20, "the pure code was looked at: {files} files");
}

#[test]
fn what_is_confined_stays_where_it_is() {
    for (word, homes, extent) in CONFINED {
        let named: Vec<PathBuf> = sources()
            .filter(|(path, text)| {
                !is_this_file(path) && code(text).any(|(_, line)| line.contains(word))
            })
            .map(|(path, _)| path)
            .collect();
        let checks = |path: &&PathBuf| CHECKERS.iter().any(|home| path.starts_with(home));
        let misplaced: Vec<_> = named
            .iter()
            .filter(|path| !homes.iter().any(|home| path.starts_with(home)))
            .filter(|path| !checks(path))
            .collect();
        assert!(misplaced.is_empty(), "{word} belongs into {homes:?}, not {misplaced:?}");
        assert!(
            extent != "one file" || named.len() <= 1,
            "{word} belongs into one file, not {named:?}"
        );
    }
}

/// What a protocol does stands in its table. Only the command line may tell protocols apart by name, for its advice.
#[test]
fn nothing_branches_on_the_name_of_a_protocol() {
    let within = |path: &Path, homes: &[&str]| {
        homes.iter().any(|home| path.to_string_lossy().starts_with(home))
    };
    let mut files = 0;
    for (path, text) in sources() {
        let is_test = path.iter().any(|part| part == "tests" || part == "tests.rs");
        let is_node = within(
            &path,
            &[
                "migration/src",
                "consensus/state",
                "controller/seat",
                "controller/config",
                "controller/metrics",
                "controller/log",
                "controller/transport",
                "controller/registry",
                "controller/sessions",
                "controller/node",
                "controller/server",
            ],
        );
        if is_node && !is_test && !within(&path, &["migration/src/protocol"]) {
            let runs_tables = within(&path, &["migration/src/engine", "controller/seat/src/seat"]);
            assert_eq!(
                protocol_branches(&text, runs_tables),
                [0; 0],
                "lines of {}",
                path.display()
            );
            files += usize::from(runs_tables);
        }
    }
    assert!(files > 20, "the engine and the seat were looked at: {files} files");
}

/// A child module sees the private fields of its parent, so the compiler would let a part reach the others through the seat.
#[test]
fn no_part_of_the_seat_names_the_seat() {
    let mut files = 0;
    for (path, text) in sources() {
        let Ok(within) = path.strip_prefix("controller/seat/src/seat") else { continue };
        if !ROUTERS.iter().any(|router| within.starts_with(router)) {
            assert_eq!(named(&text, &["Seat<"]), [""; 0], "{}", path.display());
            files += 1;
        }
    }
    assert!(files > 10, "the parts were looked at: {files} files");
}

#[test]
fn files_are_short() {
    for (path, text) in sources() {
        let lines = text.lines().count();
        let most = if path.ends_with("mininet/baton.py") { MAX_PLUGIN_LINES } else { MAX_LINES };
        assert!(lines <= most, "{}: {lines} lines, at most {most}", path.display());
    }
}

#[test]
fn no_test_is_silently_ignored_and_no_path_of_one_machine_is_named() {
    for (path, text) in sources().filter(|(path, _)| !is_this_file(path)) {
        for (number, line) in code(&text) {
            let at = format!("{}:{number}", path.display());
            // A measurement may wait to be asked for, and says so; a check may not.
            assert!(!line.contains("#[ignore]"), "{at}: a check is skipped without a word");
            for machine in ["/work/", "/root/", "/home/"] {
                assert!(!line.contains(machine), "{at} names a path of one machine");
            }
        }
    }
}

/// A failing Mininet kills processes by name and deletes every bridge of the machine.
#[test]
fn what_starts_mininet_runs_in_a_sandbox() {
    let mut scripts = 0;
    for entry in fs::read_dir(root().join("testbed/mininet")).unwrap() {
        let path = entry.unwrap().path();
        if !path.is_file() {
            continue;
        }
        let text = read(&path);
        let entrance = match path.extension().and_then(OsStr::to_str) {
            Some("py") if text.contains("__main__") => "    sandbox.enter()\n",
            Some("sh") => "\n[ -e /run/sandbox ] || exec ",
            _ => continue,
        };
        assert!(text.contains(entrance), "{} does not enter a sandbox", path.display());
        scripts += 1;
    }
    assert!(scripts > 5, "the scripts were looked at: {scripts}");
}

/// By default Open vSwitch forwards by itself when it hears no controller, in loops too.
#[test]
fn who_sets_controllers_sets_the_fail_mode() {
    let documents = fs::read_dir(root().join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let documents = documents.filter(|path| path.extension().is_some_and(|it| it == "md"));
    let documents = documents.chain([root().join("README.md")]);
    let texts = documents.map(|path| (path.clone(), read(&path))).chain(sources());
    let mut found = 0;
    for (path, text) in texts.filter(|(path, _)| !is_this_file(path)) {
        if text.contains("set-controller") {
            let is_secure = text.contains("secure");
            assert!(is_secure, "{} sets controllers without fail mode secure", path.display());
            found += 1;
        }
    }
    assert!(found > 3, "examples were looked at: {found}");
}

#[test]
fn every_library_file_says_what_it_is_for() {
    let homes = [
        "openflow/src",
        "network/tables/src",
        "network/src",
        "migration/src",
        "consensus/src",
        "consensus/state/src",
        "controller",
        "testbed/src",
    ];
    let library = |path: &Path| {
        let is_rust = path.extension().is_some_and(|it| it == "rs");
        is_rust && homes.iter().any(|home| path.starts_with(home)) && !path.ends_with("tests.rs")
    };
    for (path, text) in sources().filter(|(path, _)| library(path)) {
        let first = text.lines().find(|line| !line.starts_with("#![")).unwrap_or_default();
        let speaks =
            first.starts_with("//!") || text.contains("\n/// ") || text.starts_with("/// ");
        assert!(speaks, "{} has no word of explanation", path.display());
    }
}

#[test]
fn a_users_own_files_are_not_judged() {
    let checkout = tempfile::tempdir().unwrap();
    let ours = ["controller/mininet/baton.py", "network/src/lib.rs", "python/src/client.py"];
    let theirs = [
        "baton.py",
        "mine/src/main.rs",
        "venv/lib/pip.py",
        "apps/examples/baton.py",
        "python/env/pyvenv.cfg",
        "python/env/lib/pip.py",
    ];
    for path in ours.iter().chain(&theirs).map(|name| checkout.path().join(name)) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
    }
    assert_eq!(sources_in(checkout.path()), ours.map(|name| (name.into(), String::new())));
}

#[test]
fn each_rule_finds_a_planted_error() {
    let manifest = "[dependencies]\nserde = '1'\ntokio = '1'\n[build-dependencies]\ncc = '1'\n";
    assert_eq!(foreign_dependencies(manifest, "serde"), ["tokio"]);
    let text =
        "use std::time::Duration;\nuse std::time::Instant;\n// tokio is no word of the code\n";
    assert_eq!(named(text, &IMPURE), ["line 2: std::time", "line 2: Instant"]);
    let text =
        "use crate::api::Node;\nuse crate::{log, Port};\n#[cfg(test)]\nmod tests {use crate::cli;}";
    assert_eq!(Vec::from_iter(modules_in(text, "\npub use ports::Port;")), ["api", "log", "ports"]);
    let module = |name: &str, other: &str| (name.to_owned(), BTreeSet::from([other.to_owned()]));
    assert_eq!(circle(&[module("api", "log"), module("log", "log")].into()), None);
    assert!(
        circle(&[module("api", "log"), module("log", "api"), module("cli", "api")].into())
            .is_some()
    );
    let text = "if p != Protocol::Direct {}\nProtocol::Naive => 1,\ncheck(Protocol::Erc, |x| x);\n\
        terms.protocol.is_exact()\nterms.protocol.table()\nimpl Protocol {\nself == Self::ErcPrecopy";
    assert_eq!(protocol_branches(text, true), [1, 2, 4, 7]);
    assert_eq!(protocol_branches(text, false), [1, 2, 7]);
    assert_eq!(code("a // b\n//! c\nd").collect::<Vec<_>>(), [(1, "a "), (2, ""), (3, "d")]);
}

/// Returns the lines that compare or match a protocol by name. Code that `runs_tables` may ask a protocol only for its table,
/// because any other method could hide such a comparison.
fn protocol_branches(text: &str, runs_tables: bool) -> Vec<usize> {
    let types =
        if text.contains("impl Protocol {") { &["Protocol", "Self"][..] } else { &["Protocol"] };
    let names = |of| Protocol::ALL.map(|protocol| format!("{of}::{protocol:?}"));
    let names: Vec<String> = types.iter().flat_map(names).collect();
    let branches = |line: &str| {
        let compares =
            ["==", "!=", "=>", " | ", "matches!", "if let"].iter().any(|sign| line.contains(sign));
        let asks = line.split("protocol.").skip(1).any(|rest| !rest.starts_with("table()"));
        (compares && names.iter().any(|name| line.contains(name))) || (runs_tables && asks)
    };
    code(shipped(text)).filter(|(_, line)| branches(line)).map(|(number, _)| number).collect()
}

/// Returns all that `packages` depend on, directly or not.
fn built_for(packages: &[&str]) -> BTreeSet<String> {
    let lock: toml::Table = read(&root().join("Cargo.lock")).parse().unwrap();
    let (mut used, mut open) = (BTreeSet::new(), packages.to_vec());
    while let Some(name) = open.pop() {
        let packages = lock["package"].as_array().unwrap().iter();
        let versions = packages.filter(|package| package["name"].as_str() == Some(name));
        let imports = versions.filter_map(|package| package.get("dependencies")?.as_array());
        let names = imports.flatten().filter_map(|import| import.as_str()?.split(' ').next());
        open.extend(names.filter(|name| used.insert((*name).to_owned())));
    }
    used
}

/// Returns a file without its inline tests.
fn shipped(text: &str) -> &str {
    text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default()
}

/// Returns the top-level modules that `text` imports from, also through the re-exports in `lib`.
fn modules_in(text: &str, lib: &str) -> BTreeSet<String> {
    fn words(text: &str) -> impl Iterator<Item = &str> {
        text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
    }
    let exports = lib.split("\npub use ").skip(1).filter_map(|rest| rest.split(';').next());
    let module_of = |name: &str| {
        let export = exports.clone().find(|export| words(export).any(|word| word == name));
        export.and_then(|export| words(export).next()).unwrap_or(name).to_owned()
    };
    let text: String = code(shipped(text)).map(|(_, line)| line).collect();
    let names = text.split("crate::").skip(1).flat_map(|rest| {
        let count = if rest.starts_with('{') { usize::MAX } else { 1 };
        words(rest.split(';').next().unwrap_or_default()).take(count)
    });
    names.map(module_of).collect()
}

/// Returns modules that import each other in a circle, if there are any.
fn circle(imports: &BTreeMap<String, BTreeSet<String>>) -> Option<Vec<String>> {
    let mut left = imports.clone();
    loop {
        // A module that imports nothing of what is left is in no circle.
        let is_free = |(module, others): (&String, &BTreeSet<String>)| {
            let bound = others.iter().any(|other| other != module && left.contains_key(other));
            (!bound).then(|| module.clone())
        };
        match left.iter().find_map(is_free) {
            Some(free) => drop(left.remove(&free)),
            None if left.is_empty() => return None,
            None => return Some(left.into_keys().collect()),
        }
    }
}

/// Returns the dependencies of `manifest` that are not `allowed`.
fn foreign_dependencies(manifest: &str, allowed: &str) -> Vec<String> {
    let manifest: toml::Table = manifest.parse().unwrap();
    let dependencies = manifest.get("dependencies").and_then(toml::Value::as_table);
    let names = dependencies.into_iter().flat_map(toml::Table::keys);
    names.filter(|name| !allowed.split_whitespace().any(|it| it == *name)).cloned().collect()
}

/// Returns where `text` names one of `words` in its code.
fn named(text: &str, words: &[&str]) -> Vec<String> {
    let mut found = vec![];
    for (number, line) in code(text) {
        let line = line.replace(PURE_AFTER_ALL, "");
        let here = words.iter().filter(|word| line.contains(**word));
        found.extend(here.map(|word| format!("line {number}: {word}")));
    }
    found
}

/// Returns the numbered lines of `text` without their comments.
fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines().map(|line| line.split("//").next().unwrap_or_default()))
}

/// Returns every Rust and Python file of the project, by its path in the workspace.
fn sources() -> impl Iterator<Item = (PathBuf, String)> {
    static SOURCES: LazyLock<Vec<(PathBuf, String)>> = LazyLock::new(|| sources_in(&root()));
    SOURCES.iter().cloned()
}

/// Leaves out what users add to a checkout: all beside the project's folders, Python environments, builds and copies of the plugin.
fn sources_in(root: &Path) -> Vec<(PathBuf, String)> {
    let crates = DEPENDENCIES.iter().filter_map(|(name, _)| name.split('/').next());
    let tops = crates.chain(["docker", "docs", "packages", "python"]);
    let mut open = BTreeSet::from_iter(tops.map(|name| root.join(name)));
    let mut files = vec![];
    while let Some(path) = open.pop_first() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_foreign = name.starts_with('.')
            || ["target", "generated"].contains(&&*name)
            || ["pyvenv.cfg", "CACHEDIR.TAG"].iter().any(|mark| path.join(mark).exists())
            || (name == "baton.py" && !path.ends_with("mininet/baton.py"));
        if is_foreign {
            continue;
        }
        if path.is_dir() {
            open.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if name.ends_with(".rs") || name.ends_with(".py") {
            files.push((path.strip_prefix(root).unwrap().to_owned(), read(&path)));
        }
    }
    files
}

fn is_this_file(path: &Path) -> bool {
    path.ends_with("tests/tidy.rs")
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}
