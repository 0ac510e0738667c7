//! Changes of the members and of their disks, as `docs/membership.md` and `docs/recovery.md` describe them.

use super::Action;
use crate::cluster::{copy_disk, erase_disk};
use crate::engine::{self, MachineId, now};
use crate::lab::{Stuck, poll, wait};
use crate::record::Effect;
use baton_log::audit::restored::Restored;
use baton_node::node::Recovery;
use baton_proto::admin::{RemoveNodeRequest, SaveSnapshotRequest};
use baton_proto::client::Client;
use consensus::Archive;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::sleep;
use tonic::Code;

/// An impatient script acts on a verdict that holds only between two commits.
const EAGER_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Action {
    pub(super) async fn join(&self) -> Result<(), Stuck> {
        let members = self.lab.cluster.members();
        let Some(&new) = self.lab.machines.iter().find(|it| !members.contains(it)) else {
            return Ok(());
        };
        self.lab.cluster.start(new).await;
        self.admit(new).await
    }

    pub(super) async fn remove(&mut self) -> Result<(), Stuck> {
        let (began, machine, node) = (now(), self.machine, self.node(self.machine));
        self.lab.cluster.members.borrow_mut().remove(&machine);
        wait("a removal", async || {
            let _ = self.begin_drain().await;
            let request = RemoveNodeRequest {
                node,
                force_dead: !self.lab.cluster.runs(machine),
                block_name: Some(false),
                ..Default::default()
            };
            self.call(async |mut client| match client.remove_node(request).await {
                Err(error) if error.code() != Code::NotFound => Err(error),
                _ => Ok(()),
            })
            .await
        })
        .await?;
        self.keep_down(|| erase_disk(&machine.to_string())).await;
        self.admit(machine).await?;
        self.uncordon().await?;
        self.lab.book(machine, Effect::Disconnected, began..now());
        Ok(())
    }

    pub(super) async fn lose_disk(&self) -> Result<(), Stuck> {
        let began = now();
        self.keep_down(|| erase_disk(&self.machine.to_string())).await;
        poll(EAGER_POLL_INTERVAL, "health", async || self.lab.ask_health(self.others[0]).await)
            .await?;
        self.lab.book(self.machine, Effect::Disconnected, began..now());
        Ok(())
    }

    pub(super) async fn set_disk_back(&self) {
        let disk = self.machine.to_string();
        copy_disk(&disk, "old");
        sleep(self.lasts).await;
        self.keep_down(|| copy_disk("old", &disk)).await;
    }

    pub(super) async fn restore(&mut self) -> Result<(), Stuck> {
        let began = now();
        let save = async |mut client: Client| {
            let mut chunks =
                client.save_snapshot(SaveSnapshotRequest::default()).await?.into_inner();
            let mut file = Vec::new();
            while let Some(chunk) = chunks.message().await? {
                file.extend(chunk.data);
            }
            Ok(file)
        };
        let file = wait("a snapshot", async || self.call(&save).await).await?;
        // The switch then knows a newer token than the snapshot.
        self.migrate(1).await;
        self.lab.record.borrow_mut().undone.push(began..now() + self.lasts);
        self.recover(Some(Archive::from_bytes(&file).map_err(|it| it.to_string())?)).await
    }

    /// Recovers the cluster from a snapshot, or else from the node's own data.
    pub(super) async fn recover(&self, snapshot: Option<Archive>) -> Result<(), Stuck> {
        let (began, cluster, survivor) = (now(), &self.lab.cluster, self.machine);
        let members = Vec::from_iter(cluster.members.replace([survivor].into()));
        cluster.may_found.set(false);
        for &machine in &self.others {
            cluster.kill(machine, false).await;
            erase_disk(&machine.to_string());
        }
        sleep(self.lasts).await;
        cluster.kill(survivor, false).await;
        if snapshot.is_some() {
            erase_disk(&survivor.to_string());
            cluster.applied.lock().forget_digests();
        }
        self.run_recovery(snapshot).await?;
        for &machine in &members {
            cluster.start(machine).await;
        }
        self.lab.whole_with(&members).await?;
        members.iter().for_each(|&it| self.lab.book(it, Effect::Disconnected, began..now()));
        self.lab.record.borrow_mut().recoveries.push(began..now());
        cluster.members.borrow_mut().extend(members);
        Ok(())
    }

    /// Runs `baton snapshot recover` on the machine.
    async fn run_recovery(&self, snapshot: Option<Archive>) -> Result<(), Stuck> {
        let (machine, (done, result)) = (self.machine, oneshot::channel());
        let config = self.lab.cluster.config(machine);
        let recover = async move {
            let recovery = Recovery::check(config, snapshot).await.map_err(|it| it.to_string())?;
            if let Some(objection) = recovery.objections.first() {
                return Err(format!("the recovery is refused: {objection}"));
            }
            let [actor, from, reason] = ["operator", "its data", ""].map(str::to_owned);
            let restored = Restored { at_ms: 0, actor, from, reason };
            recovery.carry_out(&restored, false, false).map(drop).map_err(|it| it.to_string())
        };
        engine::with(move |it| it.start(machine, async { drop(done.send(recover.await)) })).await;
        result.await.map_err(|_| "the recovery has panicked")??;
        engine::with(move |engine| engine.kill(machine)).await;
        Ok(())
    }

    /// Counts a machine as a member, once it has joined.
    async fn admit(&self, machine: MachineId) -> Result<(), Stuck> {
        self.lab.whole_with(&[self.lab.cluster.members(), vec![machine]].concat()).await?;
        self.lab.cluster.members.borrow_mut().insert(machine);
        Ok(())
    }
}
