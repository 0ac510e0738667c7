//! Takes back the changes of answers that the switch has refused.

use super::replica::Version;
use baton_app::{Change, State};
use std::collections::{BTreeMap, VecDeque};

/// The old values of the keys that an owner has changed, until the switch has confirmed the changes.
#[derive(Clone, Debug)]
pub(super) struct Undo {
    /// The last version that has come back through the switch.
    confirmed: Version,
    steps: VecDeque<Step>,
}

/// What takes the changes of one event back.
#[derive(Clone, Debug)]
struct Step {
    /// The version that they have followed.
    after: Option<Version>,
    app: String,
    app_version: u32,
    changes: Vec<Change>,
}

impl Undo {
    pub(super) fn new(confirmed: Version) -> Self {
        Self { confirmed, steps: VecDeque::new() }
    }

    /// Remembers what `changes` will replace in the `state` of `app`.
    pub(super) fn note(
        &mut self,
        after: Option<Version>,
        app: &str,
        state: &State,
        changes: &[Change],
    ) {
        let old = |Change { key, .. }: &Change| Change {
            key: key.clone(),
            value: state.get(key).cloned(),
        };
        let changes = changes.iter().map(old).collect();
        self.steps.push_back(Step {
            after,
            app: app.to_owned(),
            app_version: state.version,
            changes,
        });
    }

    pub(super) fn confirm(&mut self, version: Version) {
        self.confirmed = self.confirmed.max(version);
        while self.steps.pop_front_if(|step| step.after < Some(version)).is_some() {}
    }

    /// Returns `states` to the confirmed version, and returns that.
    pub(super) fn apply(self, states: &mut BTreeMap<String, State>) -> Version {
        for Step { app, app_version, changes, .. } in self.steps.into_iter().rev() {
            let state = states.entry(app.clone()).or_default();
            state.version = app_version;
            changes.iter().for_each(|change| state.apply(change));
            if *state == State::default() {
                states.remove(&app);
            }
        }
        self.confirmed
    }
}
