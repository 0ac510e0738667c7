//! Writes the page of the layout, and checks that no two owners share a number.

use crate::layout::{KINDS, Mark, Span, cookies};
use crate::{Owner, Stage};
use openflow::{Key, MeterId};
use std::path::Path;

/// The name of a kind of number, the lines about it, and each number with its owner.
pub(crate) type Kind =
    (&'static str, &'static [&'static str], &'static [(&'static dyn Entry, &'static str)]);

/// A constant of the layout.
pub(crate) trait Entry {
    /// Returns it as `ovs-ofctl` shows it.
    fn text(&self) -> String;

    /// Returns its lowest and its highest value, if it is a number.
    fn bounds(&self) -> Option<(u64, u64)> {
        None
    }
}

macro_rules! numbers {
    ($($type:ty: $format:literal),+) => {$(
        impl Entry for $type {
            fn text(&self) -> String {
                format!($format, self)
            }

            fn bounds(&self) -> Option<(u64, u64)> {
                Some((u64::from(*self), u64::from(*self)))
            }
        }
    )+};
}
numbers!(u8: "`{}`", u16: "`{}`", u32: "`{}`", u64: "`{:#x}`");

impl<T: Entry> Entry for Span<T> {
    fn text(&self) -> String {
        format!("{} to {}", self.first.text(), self.last.text())
    }

    fn bounds(&self) -> Option<(u64, u64)> {
        Some((self.first.bounds()?.0, self.last.bounds()?.1))
    }
}

impl Entry for MeterId {
    fn text(&self) -> String {
        self.0.text()
    }

    fn bounds(&self) -> Option<(u64, u64)> {
        self.0.bounds()
    }
}

impl Entry for &str {
    fn text(&self) -> String {
        format!("`{self}`")
    }
}

impl Entry for Mark {
    fn text(&self) -> String {
        self.unseen.text()
    }
}

impl Entry for Key<u32> {
    fn text(&self) -> String {
        self.id().name().unwrap().text()
    }
}

const INTRODUCTION: &str = "# Layout of a switch's tables

This page lists the numbers that Baton takes at a switch. Keep other programs away from them. `baton switch dump s1` names the owner of each flow.

<!-- Written from network/tables/src/layout.rs by: BLESS=1 cargo test -p tables layout -->
";

const RESERVED: &str = "
## Reserved numbers

A switch may still have old flows and groups of the services with these numbers, so do not use them for your own.

| kind | values |
|---|---|
";

#[test]
fn the_page_has_the_layout() {
    let mut page = INTRODUCTION.to_owned();
    let mut reserved_table = RESERVED.to_owned();
    for (kind, about, entries) in KINDS {
        let about: Vec<_> = about.iter().map(|line| line.trim()).collect();
        let (initial, rest) = kind.split_at(1);
        page += &format!("\n## {}{rest}\n\n{}\n\n", initial.to_uppercase(), about.join("\n"));
        page += "| value | use |\n|---|---|\n";
        let mut reserved = Vec::new();
        for (entry, owner) in *entries {
            if owner.starts_with(" Reserved") {
                reserved.push(entry.text());
            } else {
                page += &format!("| {} |{owner} |\n", entry.text());
            }
        }
        if !reserved.is_empty() {
            reserved_table += &format!("| {kind} | {} |\n", reserved.join(", "));
        }
    }
    page += &reserved_table;
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/layout.md");
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    let known = std::fs::read_to_string(path).unwrap();
    assert_eq!(
        known, page,
        "switches keep old numbers; for a new one: BLESS=1 cargo test -p tables"
    );
}

#[test]
fn numbers_rise_and_no_two_owners_share_one() {
    let mut pairs = 0;
    for (kind, _, entries) in KINDS {
        let bounds: Vec<_> = entries.iter().filter_map(|(entry, _)| entry.bounds()).collect();
        assert!(bounds.iter().all(|(first, last)| first <= last), "{kind}: {bounds:?}");
        for pair in bounds.windows(2) {
            assert!(pair[0].1 < pair[1].0, "{kind}: {pair:?}");
            pairs += 1;
        }
    }
    assert!(pairs > 20, "only {pairs} pairs were compared");
}

#[test]
fn every_cookie_has_its_owner() {
    for (cookie, owner) in [
        (crate::miss().cookie, Owner::Forwarding),
        (cookies::METER, Owner::Meter),
        (Stage::Entry.cookie(0), Owner::Pipeline(Stage::Entry)),
        (Stage::Egress.cookie(u64::MAX), Owner::Pipeline(Stage::Egress)),
        (cookies::CURSOR.last, Owner::Cursor),
        (crate::cookie::of_names(["telnet"])[0], Owner::Declared),
        (crate::cookie::of_app("knock"), Owner::Application),
        (cookies::DECLARED.first - 1, Owner::Foreign),
        (cookies::APPLICATIONS.last + 1, Owner::Foreign),
        (0, Owner::Foreign),
    ] {
        assert_eq!(Owner::of(cookie), owner, "{cookie:#x}");
    }
}
