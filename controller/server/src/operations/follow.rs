//! Streams the changes of migrations to a client.

use crate::Node;
use crate::convert::{Marks, record_of};
use baton_proto::admin as proto;
use consensus::StateChange;
use migration::{Migration, MigrationId, NodeId, State};
use state::Ownership;
use std::collections::BTreeMap;
use std::ops::Bound;
use tokio::sync::mpsc;
use tonic::Status;

/// The migration states that one client has received.
#[derive(Debug, Default)]
pub(super) struct Follower {
    /// The one that it follows; all of them if there is none.
    only: Option<MigrationId>,
    /// The migrations that were running at the last poll.
    sent: BTreeMap<MigrationId, Stage>,
    /// The newest migration at the last poll.
    last: Option<MigrationId>,
    is_over: bool,
}

/// A migration's state and winner.
type Stage = (State, Option<NodeId>);

impl Follower {
    /// Returns a follower of one migration, or of all.
    pub(super) fn new(only: Option<MigrationId>) -> Self {
        Self { only, ..Self::default() }
    }

    /// Returns the changed migrations, oldest first. The first poll returns the followed one, or all that are running.
    ///
    /// Later polls read only running and new migrations, so a long history costs nothing.
    pub(super) fn poll(&mut self, state: &Ownership) -> Vec<proto::Migration> {
        let migrations = state.migrations();
        if let Some(only) = self.only {
            let record = migrations.get(&only);
            // One that is no longer known was over long ago.
            self.is_over = record.is_none_or(|migration| migration.state.is_final());
            let update = record.filter(|migration| self.has_changed(only, migration));
            return update
                .map(|migration| record_of(state, only, migration, Marks::With))
                .into_iter()
                .collect();
        }
        let is_first = self.last.is_none();
        let since = self.last.map_or(Bound::Unbounded, Bound::Excluded);
        let known: Vec<MigrationId> = self.sent.keys().copied().collect();
        let known = known.iter().filter_map(|id| migrations.get_key_value(id));
        let mut update = Vec::new();
        for (&id, migration) in known.chain(migrations.range((since, Bound::Unbounded))) {
            let was_over = is_first && migration.state.is_final();
            if !was_over && self.has_changed(id, migration) {
                update.push(record_of(state, id, migration, Marks::Without));
            }
        }
        self.sent.retain(|id, (state, _)| !state.is_final() && migrations.contains_key(id));
        self.last = migrations.last_key_value().map(|(&id, _)| id).or(self.last);
        update
    }

    fn has_changed(&mut self, id: MigrationId, migration: &Migration) -> bool {
        let stage = (migration.state.clone(), migration.winner);
        self.sent.insert(id, stage.clone()) != Some(stage)
    }

    /// Returns whether a migration that it follows may have changed.
    fn is_affected(&self, update: &StateChange) -> bool {
        match (update, self.only) {
            (StateChange::Anything, _) => true,
            (StateChange::Applied(changes), Some(only)) => changes.migrations.contains(&only),
            (StateChange::Applied(changes), None) => !changes.migrations.is_empty(),
        }
    }

    /// Sends changes to `client` until the followed migration ends, the client disconnects or the node stops.
    pub(super) async fn run(
        mut self,
        node: Node,
        client: mpsc::Sender<Result<proto::Migration, Status>>,
    ) {
        let mut feed = node.feed.clone();
        loop {
            tokio::select! {
                update = feed.next() => match update {
                    Some(update) if self.is_affected(&update) => {}
                    Some(_) => continue,
                    None => {
                        let stopping = Status::unavailable(format!("node {} is stopping", node.id));
                        let _ = client.send(Err(stopping)).await;
                        return;
                    }
                },
                () = client.closed() => return,
            }
            for record in node.consensus.read(|state| self.poll(state)) {
                if client.send(Ok(record)).await.is_err() {
                    return;
                }
            }
            if self.is_over {
                return;
            }
        }
    }
}
