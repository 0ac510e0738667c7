//! The table of guests, in `baton status` and `baton switch show`.

use super::out;
use baton_proto::admin::Guest;

/// Returns the table after an empty line, and where guests disagree; nothing if there are no guests.
pub(super) fn table<'a>(guests: impl IntoIterator<Item = &'a Guest>) -> String {
    let guests: Vec<_> = guests.into_iter().collect();
    let rows: Vec<_> = guests.iter().copied().map(row).collect();
    if rows.is_empty() {
        return String::new();
    }
    let header = [
        "NODE",
        "GUEST",
        "STATE",
        "SWITCHES",
        "BEHIND",
        "SUPPRESSED",
        "REPLAYED",
        "FORWARDED",
        "DROPPED",
    ];
    format!("\n{}{}", out::table(header, rows), disagreements(&guests))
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

fn row(guest: &Guest) -> [String; 9] {
    [
        guest.node.to_string(),
        guest.address.clone(),
        guest.state.clone(),
        format!("{}/{}", guest.connected, guest.switches),
        format!("{} ms", guest.behind_ms),
        guest.suppressed.to_string(),
        guest.replayed.to_string(),
        guest.forwarded.to_string(),
        guest.dropped.to_string(),
    ]
}
