//! The experiment as an operator: it follows the owners and the leader, and moves switches in turn.

use super::{Experiment, Purpose};
use crate::harness::{Context, Distances, Failure};
use crate::preparation::Roles;
use baton_proto::admin::{ListSwitchesRequest, MigrateRequest, StatusReply, StatusRequest, Switch};
use baton_proto::client::{self, Client};
use migration::ownership::Protocol;
use openflow::{Dpid, Role};
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval, timeout};

/// A connection to whichever node answers.
#[derive(Clone, Debug)]
pub(super) struct Admin {
    addresses: Vec<String>,
    client: Option<Client>,
    /// The time that a node has for an answer.
    limit: Duration,
}

/// The reason of moves that only bring the roles about which a protocol needs.
pub(super) const PREPARATION: &str = "experiment: preparation";

impl Admin {
    pub(super) fn new(addresses: &str, limit: Duration) -> Self {
        Self { addresses: addresses.split(',').map(str::to_owned).collect(), client: None, limit }
    }

    pub(super) async fn switches(&mut self, linearizable: bool) -> Result<Vec<Switch>, Failure> {
        let request = ListSwitchesRequest { linearizable, ..ListSwitchesRequest::default() };
        self.ask(async |client| {
            Ok(client
                .list_switches(request)
                .await
                .context("list the switches")?
                .into_inner()
                .switches)
        })
        .await
    }

    pub(super) async fn status(&mut self) -> Result<StatusReply, Failure> {
        let request = StatusRequest { brief: true, ..StatusRequest::default() };
        self.ask(async |client| {
            Ok(client.status(request).await.context("ask for the status")?.into_inner())
        })
        .await
    }

    pub(super) async fn leader(&mut self) -> Result<u64, Failure> {
        self.status().await?.leader.ok_or("none").context("the leader")
    }

    /// Moves a switch, and waits for the end of that.
    async fn migrate(
        &mut self,
        switch: usize,
        protocol: &str,
        candidates: Vec<u64>,
        reason: &str,
    ) -> Result<(), Failure> {
        let request = MigrateRequest {
            dpid: Dpid(switch as u64 + 1).to_string(),
            candidates,
            protocol: protocol.to_owned(),
            rule: "first".to_owned(),
            reason: reason.to_owned(),
            deadline_ms: self.limit.as_millis() as u64,
            actor: "experiment".to_owned(),
            ..MigrateRequest::default()
        };
        self.ask(async |client| {
            let failed = |status: tonic::Status| Failure::new("migrate", status.message());
            let mut updates = client.migrate(request).await.map_err(failed)?.into_inner();
            while updates.message().await.map_err(failed)?.is_some_and(|it| it.outcome.is_none()) {}
            Ok(())
        })
        .await
    }

    /// Makes one request. After a failure, the next one looks for another node first.
    async fn ask<T>(
        &mut self,
        request: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut client = match self.client.take() {
            Some(client) => client,
            None => {
                client::connect(&self.addresses, None, self.limit).await.context("reach a node")?
            }
        };
        let answer =
            timeout(self.limit, request(&mut client)).await.context("ask a node").flatten();
        match &answer {
            Ok(_) => self.client = Some(client),
            Err(_) => self.addresses.rotate_left(1),
        }
        answer
    }
}

/// Moves each switch in turn, for ever, and calls `refused` for each move that fails to begin or to report its end.
pub(super) async fn round_robin(
    experiment: &Experiment,
    repetition: u32,
    (protocol, candidates): (Protocol, usize),
    (mut admin, distances): (Admin, &Distances),
    refused: impl Fn(Failure),
) {
    let (network, mut chance) =
        (&experiment.network, experiment.chance(Purpose::Moves, repetition));
    let mut clock = interval(experiment.move_every);
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for switch in (0..network.topology.switches.len()).cycle() {
        clock.tick().await;
        // The draws name places among the targets, so they are the same whoever owns the switch.
        let mut order: Vec<usize> = (0..network.nodes.len() - 1).collect();
        chance.shuffle(&mut order);
        let draws: Vec<f64> = order.iter().map(|_| chance.unit()).collect();
        let moved = async {
            let targets = prepare(&mut admin, switch, protocol, candidates).await?;
            let drawn: Vec<_> = order
                .iter()
                .zip(draws)
                .filter_map(|(at, draw)| Some((*targets.get(*at)?, draw)))
                .collect();
            let slow = drawn.iter().filter_map(|&(node, draw)| {
                Some((node, experiment.slowdowns.filter(|it| draw < it.share)?))
            });
            slow.clone().for_each(|(node, it)| distances.slow_down(node, it.factor));
            let chosen = drawn.iter().take(candidates).map(|(node, _)| *node).collect();
            let moved = admin.migrate(switch, protocol.name(), chosen, "experiment").await;
            slow.for_each(|(node, _)| distances.slow_down(node, 1.0));
            moved
        };
        moved.await.unwrap_or_else(&refused);
    }
}

/// Returns the nodes that the protocol can move a switch to, after the moves that it needs first.
async fn prepare(
    admin: &mut Admin,
    switch: usize,
    protocol: Protocol,
    candidates: usize,
) -> Result<Vec<u64>, Failure> {
    for _ in 0..=crate::topology::MAX_NODES {
        let switches = admin.switches(true).await?;
        let roles = switches
            .get(switch)
            .and_then(roles)
            .ok_or("it has no owner")
            .context("move a switch")?;
        let Some(step) = roles.preparation(protocol.name(), candidates) else {
            return Ok(roles.targets(protocol.name()));
        };
        admin.migrate(switch, step.protocol, vec![step.target], PREPARATION).await?;
    }
    Err(Failure::new("move a switch", "the roles that its protocol needs do not come about"))
}

fn roles(switch: &Switch) -> Option<Roles> {
    let owner = switch.owner?;
    let role = |node: &u64| match switch.equals.contains(node) {
        true => (*node, Role::Equal),
        false => (*node, if *node == owner { Role::Master } else { Role::Slave }),
    };
    Some(Roles { owner, by_node: switch.connected.iter().map(role).collect() })
}
