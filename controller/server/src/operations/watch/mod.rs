//! Telling clients everything that happens, in the order of the log.
//!
//! `teller` puts entries of the log into words, once for all clients, and `places` tells of hosts.

mod places;
mod teller;

pub(crate) use teller::Teller;

use super::Operations;
use super::convert::{Marks, alarm_of, declared_of, node_of, record_of, switch_of};
use super::hosts::link_of;
use crate::chronicle::TooOld;
use baton_proto::admin as proto;
use migration::NodeId;
use migration::ownership::Ownership;
use places::Places;
use std::time::Duration;
use teller::links_of;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// What happens, as it happens.
pub(crate) type Happenings = ReceiverStream<Result<proto::WatchReply, Status>>;

/// Replies that wait for a client that reads slowly.
const MAX_WAITING: usize = 64;
/// Declared objects in one reply.
const MAX_IN_REPLY: usize = 1_000;
/// Time between two replies about loads.
const LOADS_EVERY: Duration = Duration::from_secs(1);

/// A client that watches.
struct Client {
    sender: mpsc::Sender<Result<proto::WatchReply, Status>>,
    asked: proto::WatchRequest,
    /// The last revision that it was told.
    told: u64,
}

/// The client has enough, or was told that it cannot go on.
struct Over;

impl Client {
    /// Sends what the client has asked for.
    async fn tell(&mut self, mut reply: proto::WatchReply) -> Result<(), Over> {
        if !self.asked.declared {
            reply.declared.clear();
        }
        self.sender.send(Ok(reply)).await.map_err(|_| Over)
    }
}

impl Operations {
    /// Tells all that happens from now on, or after a revision, until the client has enough.
    ///
    /// # Errors
    /// Says so if this node no longer keeps what happened after that revision, or the log has never come so far.
    pub(crate) async fn watch(&self, request: proto::WatchRequest) -> Result<Happenings, Status> {
        if let Some(since) = request.since {
            self.reach(since).await?;
            self.node.chronicle.since(since).map_err(|gap| self.gap(since, gap))?;
        }
        let (sender, receiver) = mpsc::channel(MAX_WAITING);
        let client = Client { sender, asked: request, told: request.since.unwrap_or_default() };
        let operations = self.clone();
        tokio::spawn(async move { operations.tell_all(client).await });
        Ok(ReceiverStream::new(receiver))
    }

    /// Waits until this node has applied a revision that another one has told of.
    async fn reach(&self, revision: u64) -> Result<(), Status> {
        let is_there = || self.seen().1 >= revision;
        if is_there() {
            return Ok(());
        }
        self.catch_up().await?;
        let restored = || {
            Status::out_of_range(format!(
                "the log has not come to revision {revision}: it was restored, or is another cluster's; watch from now on"
            ))
        };
        is_there().then_some(()).ok_or_else(restored)
    }

    async fn tell_all(self, mut client: Client) -> Result<(), Over> {
        let mut newest = self.node.chronicle.newest();
        let (wants_hosts, wants_loads) = (client.asked.hosts, client.asked.loads);
        let mut loads_due = interval(LOADS_EVERY);
        loads_due.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut places = Places::new(self.node.registry.hosts.watch());
        if client.asked.since.is_none() {
            self.tell_present(&mut client).await?;
        }
        loop {
            newest.mark_unchanged();
            self.tell_events(&mut client).await?;
            tokio::select! {
                changed = newest.changed() => changed.map_err(|_| Over)?,
                hosts = places.next(), if wants_hosts => {
                    let reply = proto::WatchReply {
                        revision: client.told,
                        hosts: Some(hosts),
                        ..Default::default()
                    };
                    client.tell(reply).await?;
                }
                _ = loads_due.tick(), if wants_loads => {
                    let loads = self.list_loads(Default::default()).await.map_err(|_| Over)?.loads;
                    let revision = client.told;
                    client.tell(proto::WatchReply { revision, loads, ..Default::default() }).await?;
                }
                () = client.sender.closed() => return Err(Over),
            }
        }
    }

    fn gap(&self, told: u64, gap: TooOld) -> Status {
        Status::out_of_range(format!(
            "node {} keeps what happened after revision {}, not after {told}: watch from now on",
            self.node.id, gap.after
        ))
    }

    /// Tells what has happened since the client was told last.
    async fn tell_events(&self, client: &mut Client) -> Result<(), Over> {
        let events = match self.node.chronicle.since(client.told) {
            Ok(events) => events,
            Err(gap) => {
                let _ = client.sender.send(Err(self.gap(client.told, gap))).await;
                return Err(Over);
            }
        };
        for event in events {
            client.told = event.revision;
            client.tell((*event).clone()).await?;
        }
        Ok(())
    }

    /// Tells all that there is. What is declared comes first, in parts whose revision is 0: a client that loses its node
    /// between them begins anew.
    async fn tell_present(&self, client: &mut Client) -> Result<(), Over> {
        let (all, declared) = self.node.consensus.read_applied(|state, revision| {
            let declared = client.asked.declared.then(|| state.declared().clone());
            (Self::present(state, revision), declared.unwrap_or_default())
        });
        for (dpid, declared) in declared {
            let objects: Vec<_> = declared.objects.iter().collect();
            for objects in objects.chunks(MAX_IN_REPLY) {
                let objects = objects.iter().map(|(key, object)| declared_of(key, object));
                let change = proto::DeclaredChange {
                    dpid: dpid.to_string(),
                    objects: objects.collect(),
                    gone: Vec::new(),
                };
                let part = proto::WatchReply {
                    is_present: true,
                    declared: vec![change],
                    ..Default::default()
                };
                client.tell(part).await?;
            }
        }
        client.told = all.revision;
        client.tell(all).await
    }

    /// Returns all that there is but for what is declared.
    fn present(state: &Ownership, revision: u64) -> proto::WatchReply {
        let running = state.migrations().iter().filter(|(_, it)| !it.state.is_final());
        let nodes = state.nodes().iter().map(|(&id, node): (&NodeId, _)| node_of(id, Some(node)));
        let switches = state.switches().iter();
        let cables = state.links().iter().map(|&link| link_of(link, false));
        let bridged = state.paths().iter().map(|&link| link_of(link, true));
        proto::WatchReply {
            revision,
            is_present: true,
            nodes: nodes.collect(),
            switches: switches.map(|(&id, it)| switch_of(state, id, it)).collect(),
            migrations: running.map(|(&id, it)| record_of(id, it, Marks::Without)).collect(),
            raised: state.alarms().iter().map(alarm_of).collect(),
            links: Some(links_of(state)),
            new_links: cables.chain(bridged).collect(),
            ..Default::default()
        }
    }
}
