//! The switches that a `default: deny` at the top of a file closes without naming them.
//!
//! They get the file's list as that of `*`. Keys beside the lock record that file's switches, so that a later file takes only
//! such a list back, and never one that somebody has written for `*`.

use super::difference::compare;
use crate::operations::file::File;
use network::EVERY_SWITCH;
use openflow::Dpid;
use state::{AppWrite, Fenced, Op, Ownership};
use std::collections::BTreeMap;

const KEY: &str = "closes-other-switches";
/// Datapath ids that fit into one value.
const IDS_PER_KEY: usize = 900;

fn recorded(state: &Ownership) -> BTreeMap<String, String> {
    let items = state.apps().get(Fenced::APP).into_iter().flat_map(|items| items.iter());
    let parts = items.filter(|(key, _)| key.starts_with(KEY));
    parts.map(|(key, item)| (key.clone(), item.value.clone())).collect()
}

/// Returns whether `*` has a list that was written for it.
pub(super) fn are_named(state: &Ownership) -> bool {
    let list = state.policy().own_list_of(EVERY_SWITCH);
    list.is_some_and(|it| !it.list.is_empty()) && recorded(state).is_empty()
}

/// Returns whether a file gives new lists to all switches of the one that has closed the others, and no longer closes those.
pub(super) fn open_again(state: &Ownership, file: &File, prune: bool) -> bool {
    let record = recorded(state);
    let ids = record.values().flat_map(|ids| ids.split(',')).flat_map(str::parse::<Dpid>);
    let mut named = ids.filter(|dpid| *dpid != EVERY_SWITCH).peekable();
    !file.switches.contains_key(&EVERY_SWITCH)
        && named.peek().is_some()
        && named.all(|it| file.list_of(it).is_some() || prune && file.switches.contains_key(&it))
}

/// Returns the steps that update the record for a file that sets the list of `*`.
///
/// A file that writes out a list that `is_same` may be an export, or may mean that list. So only `*` stays in the record:
/// a `default: deny` still replaces the list, and no file opens the switches without naming `*`.
pub(super) fn record(state: &Ownership, file: &File, is_same: bool, reason: &str) -> Vec<Op> {
    let known = recorded(state);
    let repeats = |dpid: &Dpid| *dpid == EVERY_SWITCH && is_same && !known.is_empty();
    let closing = file.switches.keys().filter(|dpid| file.closes_others || repeats(dpid));
    let ids = Vec::from_iter(closing.map(Dpid::to_string));
    let parts = ids.chunks(IDS_PER_KEY).zip(0..);
    let wanted = parts.map(|(ids, part)| (format!("{KEY}/{part}"), ids.join(",")));
    let step = |(key, value)| {
        let write = AppWrite { app: Fenced::APP.to_owned(), key, value, expects: None };
        Op::SetApp { write, reason: reason.to_owned() }
    };
    compare(wanted, known, true, String::clone).1.into_iter().map(step).collect()
}
