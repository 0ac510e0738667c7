//! Requests on migrations: to open, follow and cancel them.

use super::convert::{Marks, record_of};
use super::follow::Follower;
use super::request::Vouched;
use super::seats::check_role_status;
use super::{MAX_DEADLINE_MS, Operations, parse};
use baton_node::cluster::asker::refused;
use baton_pki::utc::unix_ms;
use baton_proto::admin as proto;
use migration::NodeId;
use migration::ownership::{
    AbortReason, Done, MAX_CANDIDATES, Migration, MigrationId, Op, Ownership, Protocol, Refusal,
    State, Wish,
};
use migration::protocol::Probe;
use openflow::Dpid;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// Records of migrations, as they change.
pub(crate) type Streamed = ReceiverStream<Result<proto::Migration, Status>>;

impl Operations {
    /// Moves a switch to another node; returns what becomes of it, as it happens.
    pub(crate) async fn migrate(
        &self,
        asked: Vouched<proto::MigrateRequest>,
    ) -> Result<Streamed, Status> {
        self.audited(&asked, self.open(&asked)).await
    }

    /// Returns migrations.
    pub(crate) async fn list_migrations(
        &self,
        request: proto::ListMigrationsRequest,
    ) -> Result<proto::ListMigrationsReply, Status> {
        let wanted = request.dpid.as_deref().map(parse::<Dpid>).transpose()?;
        self.catch_up_if(request.linearizable).await?;
        if let Some(dpid) = wanted {
            let known = |state: &Ownership| state.switches().contains_key(&dpid);
            self.look(|state| known(state).then_some(()).ok_or(Refusal::UnknownSwitch(dpid)))
                .await?;
        }
        let (answered_by, applied) = self.seen();
        let migrations = self.node.consensus.read(|state| {
            records(state, |_, migration| {
                wanted.is_none_or(|dpid| migration.dpid == dpid)
                    && !(request.running && migration.state.is_final())
            })
        });
        Ok(proto::ListMigrationsReply { answered_by, applied, migrations })
    }

    /// Returns one migration.
    pub(crate) async fn show_migration(
        &self,
        request: proto::ShowMigrationRequest,
    ) -> Result<proto::Migration, Status> {
        self.catch_up_if(request.linearizable).await?;
        self.record(MigrationId(request.id)).await
    }

    /// Returns a migration, or all of them, and then what changes.
    pub(crate) async fn watch_migrations(
        &self,
        request: proto::WatchMigrationsRequest,
    ) -> Result<Streamed, Status> {
        let only = request.id.map(MigrationId);
        if let Some(id) = only {
            self.record(id).await?;
        }
        Ok(self.follow(only))
    }

    /// Ends a migration that has not committed.
    pub(crate) async fn cancel_migration(
        &self,
        asked: Vouched<proto::CancelMigrationRequest>,
    ) -> Result<proto::Migration, Status> {
        self.audited(&asked, self.cancel(&asked)).await
    }

    async fn open(&self, vouched: &Vouched<proto::MigrateRequest>) -> Result<Streamed, Status> {
        let asker = self.asker(vouched)?;
        let wish = self.resolve(&vouched.request).await?;
        if let Some(record) = self.unchanged(&wish, &asker.actor).await? {
            return Ok(only(record));
        }
        self.check_guests(wish.dpid, &wish.candidates).await?;
        let keeps_rules = |state: &Ownership| {
            let mut candidates = wish.candidates.iter().take(MAX_CANDIDATES);
            candidates.try_for_each(|&node| state.check_places(&[(wish.dpid, node)]))
        };
        if self.look(keeps_rules).await.is_err() {
            // What this node knows may be old.
            self.catch_up().await?;
            self.look(keeps_rules).await?;
        }
        if vouched.request.dry_run {
            return self.plan(wish, asker.actor).await;
        }
        match self.propose(asker, Op::Open(wish)).await? {
            Done::Opened(id) => {
                self.await_applied(id).await?;
                Ok(self.follow(Some(id)))
            }
            other => Err(Status::internal(format!("the log opened no migration: {other:?}"))),
        }
    }

    async fn cancel(
        &self,
        asked: &Vouched<proto::CancelMigrationRequest>,
    ) -> Result<proto::Migration, Status> {
        let (id, asker) = (MigrationId(asked.request.id), self.asker(asked)?);
        if asked.request.dry_run {
            self.catch_up().await?;
            let state = self.look(|state| Ok(migration(state, id)?.state.clone())).await?;
            if state != State::Open {
                let state = state.name().to_owned();
                return Err(refused(&Refusal::WrongState { id, state }));
            }
        } else {
            let reason = AbortReason::Cancelled(asker.actor.clone());
            self.propose(asker, Op::Abort { id, reason }).await?;
            self.catch_up().await?;
        }
        self.record(id).await
    }

    /// A proposal is answered once it is applied at the leader; here that may come later.
    async fn await_applied(&self, id: MigrationId) -> Result<(), Status> {
        let mut feed = self.node.feed.clone();
        while !self.node.consensus.read(|state| state.migrations().contains_key(&id)) {
            let stopping = || Status::unavailable(format!("migration {id} runs; node is stopping"));
            feed.next().await.ok_or_else(stopping)?;
        }
        Ok(())
    }

    async fn record(&self, id: MigrationId) -> Result<proto::Migration, Status> {
        self.look(|state| Ok(record_of(id, migration(state, id)?, Marks::With))).await
    }

    fn follow(&self, only: Option<MigrationId>) -> Streamed {
        let (client, updates) = mpsc::channel(UPDATES);
        tokio::spawn(Follower::new(only).run(self.node.clone(), client));
        ReceiverStream::new(updates)
    }

    /// Reads what is asked for, and fills in what is left to the cluster.
    async fn resolve(&self, request: &proto::MigrateRequest) -> Result<Wish, Status> {
        let mut wish = wish_of(request)?;
        let protocol = wish.protocol;
        if !protocol.is_exact() && !self.node.unsafe_protocols {
            let why = format!(
                "{protocol} can lose packet-ins, and is there to show how many; to allow it, set \
                 unsafe_protocols = true under [lab] in node {}'s configuration and restart it",
                self.node.id
            );
            return Err(Status::failed_precondition(why));
        }
        if protocol == Protocol::Direct {
            check_role_status(&self.node, wish.dpid).await?;
        }
        if request.auto > 0 && wish.candidates.is_empty() {
            wish.candidates = self.pick(wish.dpid, protocol, request.auto).await?;
        }
        wish.nonce = getrandom::u64().map_err(|error| Status::internal(error.to_string()))?;
        Ok(wish)
    }

    /// Returns up to `most` nodes that could take a switch, the best first.
    async fn pick(&self, dpid: Dpid, protocol: Protocol, most: u32) -> Result<Vec<NodeId>, Status> {
        let most = match protocol.table().probe {
            Probe::None => 1,
            Probe::Marker | Probe::Ready => most as usize,
        };
        let busy = self.node.registry.busy.tenths();
        let mut willing = self
            .look(|state| {
                let switch = state.switches().get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
                let willing = state.candidates(dpid, protocol, unix_ms(), &busy);
                match switch.migration.filter(|_| willing.is_empty()) {
                    Some(id) => Err(Refusal::Running { id, dpid }),
                    None => Ok(willing),
                }
            })
            .await?;
        if willing.is_empty() {
            let could = self.node.consensus.read(|state| !state.willing(dpid, protocol).is_empty());
            let rules = if could { " and keep the rules of the placement" } else { "" };
            let why = format!("no other node can take switch {dpid} by {protocol}{rules}");
            return Err(Status::failed_precondition(why));
        }
        self.node.registry.busy.keep_steady(&mut willing);
        willing.truncate(most);
        Ok(willing)
    }

    /// Answers a dry run: the record as it would open.
    async fn plan(&self, wish: Wish, actor: String) -> Result<Streamed, Status> {
        self.catch_up().await?;
        let planned = self
            .look(|state| {
                state.check_open(wish.dpid, &wish.candidates, wish.protocol)?;
                let switch = &state.switches()[&wish.dpid];
                let source = switch.owner.ok_or(Refusal::NoOwner(wish.dpid))?;
                let token = switch.token.next();
                Ok(Migration::open(wish.clone(), source, token, actor.clone(), 0))
            })
            .await?;
        let mut record = record_of(MigrationId(0), &planned, Marks::Without);
        "planned".clone_into(&mut record.state);
        Ok(only(record))
    }

    /// Returns the record of a migration that is not needed, if the node that the switch is to move to owns it already.
    async fn unchanged(
        &self,
        wish: &Wish,
        actor: &str,
    ) -> Result<Option<proto::Migration>, Status> {
        let [to] = wish.candidates[..] else { return Ok(None) };
        let token = |state: &Ownership| {
            let switch = state.switches().get(&wish.dpid)?;
            (switch.owner == Some(to) && switch.migration.is_none()).then_some(switch.token)
        };
        if self.node.consensus.read(token).is_none() {
            return Ok(None);
        }
        // What this node knows may be old.
        self.catch_up().await?;
        let Some(token) = self.node.consensus.read(token) else { return Ok(None) };
        let migration = Migration::open(wish.clone(), to, token, actor.to_owned(), 0);
        let record = record_of(MigrationId(0), &migration, Marks::Without);
        Ok(Some(proto::Migration {
            state: "unchanged".to_owned(),
            outcome: Some(State::Done.name().to_owned()),
            winner: Some(to.0),
            ..record
        }))
    }
}

/// Returns a stream of one record.
fn only(record: proto::Migration) -> Streamed {
    let (client, updates) = mpsc::channel(1);
    // The channel has room for it.
    let _ = client.try_send(Ok(record));
    ReceiverStream::new(updates)
}

/// Returns what a request asks for, checked.
fn wish_of(request: &proto::MigrateRequest) -> Result<Wish, Status> {
    let deadline_ms = request.deadline_ms;
    if !(1..=MAX_DEADLINE_MS).contains(&deadline_ms) {
        let expected = format!("the deadline must be 1 to {MAX_DEADLINE_MS} ms");
        return Err(Status::invalid_argument(expected));
    }
    Ok(Wish {
        dpid: parse(&request.dpid)?,
        candidates: request.candidates.iter().copied().map(NodeId).collect(),
        protocol: parse(&request.protocol)?,
        rule: parse(&request.rule)?,
        reason: request.reason.clone(),
        deadline_ms,
        nonce: 0,
    })
}

pub(super) fn records(
    state: &Ownership,
    wanted: impl Fn(MigrationId, &Migration) -> bool,
) -> Vec<proto::Migration> {
    let migrations = state.migrations().iter().filter(|(id, migration)| wanted(**id, migration));
    migrations.map(|(&id, migration)| record_of(id, migration, Marks::Without)).collect()
}

fn migration(state: &Ownership, id: MigrationId) -> Result<&Migration, Refusal> {
    state.migrations().get(&id).ok_or(Refusal::UnknownMigration(id))
}

/// Records on their way to one client; a slow client delays only itself.
const UPDATES: usize = 16;
