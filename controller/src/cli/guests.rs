//! The table of guests, in `baton status` and `baton switch show`.

use super::out;
use baton_proto::admin::Guest;

/// Returns the table after an empty line; nothing if there are no guests.
pub(super) fn table<'a>(guests: impl IntoIterator<Item = &'a Guest>) -> String {
    let rows: Vec<_> = guests.into_iter().map(row).collect();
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
    format!("\n{}", out::table(header, rows))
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
