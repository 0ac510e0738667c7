//! The switches that a `default: deny` at the top of a file closes without naming them.
//!
//! They get the file's list as that of `*`. A key beside the lock records this, so that a later file takes only such a list
//! back, and never one that somebody has written for `*`.

use crate::operations::file::File;
use network::{EVERY_SWITCH, PolicyChange};
use state::{AppWrite, Fenced, Op, Ownership};

const KEY: &str = "closes-other-switches";

fn are_closed(state: &Ownership) -> bool {
    state.apps().get(Fenced::APP).is_some_and(|items| items.contains_key(KEY))
}

/// Returns whether `*` has a list that was written for it.
pub(super) fn are_named(state: &Ownership) -> bool {
    let list = state.policy().own_list_of(EVERY_SWITCH);
    list.is_some_and(|it| !it.list.is_empty()) && !are_closed(state)
}

/// Returns whether a file gives new lists to all switches of the one that has closed the others, and no longer closes those.
pub(super) fn open_again(state: &Ownership, file: &File, change: &PolicyChange) -> bool {
    let policy = state.policy();
    let shared = policy.own_list_of(EVERY_SWITCH).filter(|it| it.switches.len() > 1);
    // If each of those switches has rules of its own, none shares the list.
    let denying = policy.lists.iter().filter(|it| shared.is_none() && it.list.denies_by_default);
    let named = shared.into_iter().chain(denying).flat_map(|it| it.switches.keys());
    let mut named = named.filter(|dpid| **dpid != EVERY_SWITCH).peekable();
    are_closed(state)
        && !file.switches.contains_key(&EVERY_SWITCH)
        && named.peek().is_some()
        && named.all(|dpid| change.lists.iter().any(|(switches, _)| switches.contains(dpid)))
}

/// Returns the step that updates the record, if it says something else.
pub(super) fn record(state: &Ownership, closes: bool, reason: &str) -> Option<Op> {
    let (app, key) = (Fenced::APP.to_owned(), KEY.to_owned());
    let write = AppWrite { app, key, value: closes.then(|| "true".to_owned()), expects: None };
    (are_closed(state) != closes).then(|| Op::SetApp { write, reason: reason.to_owned() })
}
