//! Whether all that is built is allowed by `deny.toml`: licences, sources, and one version of each crate.
//!
//! cargo-deny reads the same file, and more of it (`make deny`). These tests need no other program.

#![allow(clippy::unwrap_used)]

use spdx::{Expression, LicenseReq, ParseMode};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

/// A crate that is built, or builds.
#[derive(Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Package {
    name: String,
    version: String,
    /// Where it is from, if that is neither crates.io nor a folder of this workspace.
    source: Option<String>,
    licence: String,
}

#[test]
fn every_licence_is_allowed() {
    let policy = policy();
    let allowed = texts(&policy["licenses"]["allow"]);
    let refused: Vec<_> =
        packages().into_iter().filter(|it| !is_allowed(&it.licence, &allowed)).collect();
    assert!(refused.is_empty(), "not in deny.toml: {refused:#?}");
}

#[test]
fn every_dependency_is_from_crates_io() {
    let strange: Vec<_> = packages().into_iter().filter(|it| it.source.is_some()).collect();
    assert!(strange.is_empty(), "{strange:#?}");
}

#[test]
fn nothing_is_built_that_is_banned_or_there_twice_without_a_reason() {
    let policy = policy();
    let listed = |list: &str| -> BTreeMap<String, String> {
        let entries = policy["bans"][list].as_array().unwrap().iter();
        let text = |entry: &toml::Value, key: &str| entry[key].as_str().unwrap().to_owned();
        entries.map(|entry| (text(entry, "crate"), text(entry, "reason"))).collect()
    };
    let (banned, skipped) = (listed("deny"), listed("skip"));
    let mut versions = BTreeMap::<_, BTreeSet<_>>::new();
    for Package { name, version, .. } in packages() {
        assert!(
            !banned.contains_key(&name),
            "{name}: {}; next: cargo tree -i {name}",
            banned[&name]
        );
        versions.entry(name).or_default().insert(version);
    }
    let is_skipped = |name: &str, version: &str| {
        skipped.keys().any(|skip| {
            let (skipped, of) = skip.split_once('@').unwrap();
            name == skipped && (version == of || version.starts_with(&format!("{of}.")))
        })
    };
    for (name, versions) in &versions {
        let counted: Vec<_> = versions.iter().filter(|it| !is_skipped(name, it)).collect();
        assert!(counted.len() <= 1, "{name} is built as {counted:?}; next: cargo tree -d");
    }
    for skip in skipped.keys() {
        let name = skip.split_once('@').unwrap().0;
        let needed = versions.get(name).is_some_and(|versions| versions.len() > 1);
        assert!(needed, "deny.toml skips {skip}, and there is one version of it: take it out");
    }
}

#[test]
fn an_expression_is_allowed_if_a_choice_of_it_is() {
    let allowed = ["MIT", "ISC"].map(str::to_owned).to_vec();
    for good in [
        "MIT",
        "GPL-3.0 OR MIT",
        "GPL-3.0/MIT",
        "ISC AND (MIT OR GPL-3.0)",
        "(GPL-3.0 OR MIT) AND ISC AND (ISC)",
        "Apache-2.0 WITH LLVM-exception OR MIT",
    ] {
        assert!(is_allowed(good, &allowed), "{good}");
    }
    for bad in [
        "",
        "GPL-3.0",
        "MIT AND GPL-3.0",
        "ISC AND (GPL-3.0 OR LGPL-2.1)",
        "MIT WITH x",
        "MIT WITH LLVM-exception",
    ] {
        assert!(!is_allowed(bad, &allowed), "{bad}");
    }
}

/// Returns whether an SPDX expression can be met with these licences; an old-fashioned `/` is a choice.
fn is_allowed(expression: &str, allowed: &[String]) -> bool {
    let mode =
        ParseMode { allow_slash_as_or_operator: true, allow_deprecated: true, ..ParseMode::STRICT };
    // A licence with an exception has another text, and is not allowed by its name.
    let is_listed = |licence: &LicenseReq| allowed.contains(&licence.to_string());
    Expression::parse_mode(expression, mode).is_ok_and(|parsed| parsed.evaluate(is_listed))
}

/// Returns what is built on the way to all binaries and tests of the workspace, each once.
fn packages() -> BTreeSet<Package> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args([
        "tree",
        "--color=never",
        "--locked",
        "--workspace",
        "--edges=normal,build,dev",
        "--prefix=none",
    ]);
    let output = cargo.arg("--format={p}|{l}").current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let listed = String::from_utf8(output.stdout).unwrap();
    let packages: BTreeSet<_> = listed.lines().filter_map(package).collect();
    assert!(packages.len() > 100, "cargo tree listed {} crates", packages.len());
    packages
}

/// Reads a line such as `serde v1.0.1 (proc-macro)|MIT OR Apache-2.0 (*)`; nothing for a crate of the workspace.
fn package(line: &str) -> Option<Package> {
    let (what, licence) = line.split_once('|')?;
    let mut words = what.split(' ');
    let (name, version) = (words.next()?, words.next()?.strip_prefix('v')?);
    let whence = words.find(|word| *word != "(proc-macro)");
    if what.contains(&format!(" ({}", root().display())) {
        return None;
    }
    Some(Package {
        name: name.to_owned(),
        version: version.to_owned(),
        source: whence.map(str::to_owned),
        licence: licence.trim_end_matches(" (*)").to_owned(),
    })
}

fn policy() -> toml::Table {
    std::fs::read_to_string(root().join("deny.toml")).unwrap().parse().unwrap()
}

fn texts(list: &toml::Value) -> Vec<String> {
    list.as_array().unwrap().iter().map(|it| it.as_str().unwrap().to_owned()).collect()
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}
