//! The table of guests, in `baton status` and `baton switch show`.

use super::out::{self, Column, Format};
use baton_proto::admin::Guest;

/// Returns the table after an empty line, and where guests disagree; nothing if there are no guests.
pub(super) fn table<'a>(guests: impl IntoIterator<Item = &'a Guest>) -> String {
    let guests: Vec<_> = guests.into_iter().collect();
    if guests.is_empty() {
        return String::new();
    }
    let columns: &[Column<&Guest>] = &[
        ("NODE", |it| it.node.to_string()),
        ("GUEST", |it| it.address.clone()),
        ("STATE", |it| it.state.clone()),
        ("SWITCHES", |it| format!("{}/{}", it.connected, it.switches)),
        ("BEHIND", |it| format!("{} ms", it.behind_ms)),
        ("SUPPRESSED", |it| it.suppressed.to_string()),
        ("REPLAYED", |it| it.replayed.to_string()),
        ("FORWARDED", |it| it.forwarded.to_string()),
        ("DROPPED", |it| it.dropped.to_string()),
    ];
    format!("\n{}{}", out::columns(Format::Table, &guests, columns), disagreements(&guests))
}

fn disagreements(guests: &[&Guest]) -> String {
    let line = |Guest { node, disagreements: count, disagreement, .. }: &Guest| {
        let objects = if *count == 1 { "object" } else { "objects" };
        format!(
            "  the guest of node {node} differs from the switch in {count} {objects}: {disagreement}\n"
        )
    };
    let lines: String =
        guests.iter().copied().filter(|it| it.disagreements > 0).map(line).collect();
    if lines.is_empty() {
        return lines;
    }
    format!(
        "\nguests disagree; the switch keeps its flows, groups and meters when it moves\n{lines}"
    )
}
