//! Following migrations: what has changed since the last look.

use super::convert::{Marks, record_of};
use crate::Node;
use baton_proto::admin as proto;
use consensus::News;
use migration::NodeId;
use migration::ownership::{Migration, MigrationId, Ownership, State};
use std::collections::BTreeMap;
use std::ops::Bound;
use tokio::sync::mpsc;
use tonic::Status;

/// What a client has been told of migrations.
#[derive(Debug, Default)]
pub(super) struct Follower {
    /// The one that it follows; all of them if there is none.
    only: Option<MigrationId>,
    /// Those that were under way at the last look.
    told: BTreeMap<MigrationId, Stage>,
    /// The newest migration at the last look.
    last: Option<MigrationId>,
    is_over: bool,
}

/// How far a migration is, as clients are told.
type Stage = (State, Option<NodeId>);

impl Follower {
    /// Returns a follower of one migration, or of all.
    pub(super) fn new(only: Option<MigrationId>) -> Self {
        Self { only, ..Self::default() }
    }

    /// Returns what is new, in the order in which the migrations opened. On the first look that is the
    /// followed one, or all that are under way.
    ///
    /// After the first look it costs nothing that the log keeps migrations for long: only those that were under way, and those that
    /// opened since, can have changed.
    pub(super) fn news(&mut self, state: &Ownership) -> Vec<proto::Migration> {
        let migrations = state.migrations();
        if let Some(only) = self.only {
            let record = migrations.get(&only);
            // One that is no longer known was over long ago.
            self.is_over = record.is_none_or(|migration| migration.state.is_final());
            let news = record.filter(|migration| self.is_news(only, migration));
            return news
                .map(|migration| record_of(only, migration, Marks::With))
                .into_iter()
                .collect();
        }
        let is_first = self.last.is_none();
        let since = self.last.map_or(Bound::Unbounded, Bound::Excluded);
        let known: Vec<MigrationId> = self.told.keys().copied().collect();
        let known = known.iter().filter_map(|id| migrations.get_key_value(id));
        let mut news = Vec::new();
        for (&id, migration) in known.chain(migrations.range((since, Bound::Unbounded))) {
            let was_over = is_first && migration.state.is_final();
            if !was_over && self.is_news(id, migration) {
                news.push(record_of(id, migration, Marks::Without));
            }
        }
        self.told.retain(|id, (state, _)| !state.is_final() && migrations.contains_key(id));
        self.last = migrations.last_key_value().map(|(&id, _)| id).or(self.last);
        news
    }

    fn is_news(&mut self, id: MigrationId, migration: &Migration) -> bool {
        let stage = (migration.state.clone(), migration.winner);
        self.told.insert(id, stage.clone()) != Some(stage)
    }

    /// Returns whether a migration that it follows may have changed.
    fn is_concerned(&self, news: &News) -> bool {
        match (news, self.only) {
            (News::Anything, _) => true,
            (News::Applied(changes), Some(only)) => changes.migrations.contains(&only),
            (News::Applied(changes), None) => !changes.migrations.is_empty(),
        }
    }

    /// Returns whether nothing more will come.
    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Tells `client` what changes, until nothing more will come, or the client or the node is gone.
    pub(super) async fn run(
        mut self,
        node: Node,
        client: mpsc::Sender<Result<proto::Migration, Status>>,
    ) {
        let mut feed = node.feed.clone();
        loop {
            tokio::select! {
                news = feed.next() => match news {
                    Some(news) if self.is_concerned(&news) => {}
                    Some(_) => continue,
                    None => {
                        let stopping = Status::unavailable(format!("node {} is stopping", node.id));
                        let _ = client.send(Err(stopping)).await;
                        return;
                    }
                },
                () = client.closed() => return,
            }
            for record in node.consensus.read(|state| self.news(state)) {
                if client.send(Ok(record)).await.is_err() {
                    return;
                }
            }
            if self.is_over() {
                return;
            }
        }
    }
}
