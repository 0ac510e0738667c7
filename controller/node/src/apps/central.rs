//! Drives an application's copy for the whole cluster, at the one node that the log names.
//!
//! Its events come one at a time, and each is written to the log before it takes effect. Its agenda stays at its node.

use crate::clock::unix_ms;
use crate::cluster::log::Log;
use crate::cluster::peers::Peers;
use crate::log_target;
use crate::registry::{Call, Central, Command, Link, Registry, Slot};
use baton_app::protocol::{Event, Input, Reply};
use baton_app::{CLUSTER, State, limits};
use baton_proto::peer::AppResponse;
use migration::apps::agenda::{Agenda, Outgoing};
use migration::apps::chain::Presence;
use migration::apps::effects::Effects;
use migration::apps::{AppNote, digest};
use migration::ownership::{EventWrite, Level, Op, Refusal};
use migration::seat::{Body, HandOver};
use migration::{MigrationId, NodeId, Token};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{Receiver, channel};
use tokio::time::{sleep, timeout};
use tonic::Status;

/// One application of this node.
struct Host {
    log: Log,
    registry: Arc<Registry>,
    peers: Arc<Peers>,
    place: usize,
}

/// The time for which one connection runs the copy.
struct Term<'a> {
    host: &'a Host,
    link: Link,
    version: u32,
    mail: Receiver<Command>,
    state: State,
    is_loaded: bool,
    agenda: Agenda,
    /// The agenda as a state, as of the last event that has ended.
    waiting: &'a mut State,
    number: u64,
}

/// The term is over.
struct Ended;

/// The response of an event, or why it has had no effect.
type Outcome = Result<Option<(u16, String)>, String>;

const ROUND: Duration = Duration::from_millis(100);
/// Calls that wait; further ones wait at their connections.
const MAX_CALLS: usize = 64;
/// Replies and answers that wait: far more than an agenda has open.
const MAX_MAIL: usize = 4_096;

/// Starts a task for each application of a user.
pub(crate) fn start(log: &Log, registry: &Arc<Registry>, peers: &Arc<Peers>) {
    let apps = &registry.apps;
    for (place, name) in
        apps.names().enumerate().filter(|(_, name)| apps.extensions.service(name).is_none())
    {
        let host = Host {
            log: log.clone(),
            registry: Arc::clone(registry),
            peers: Arc::clone(peers),
            place,
        };
        log.consensus.tasks().spawn(&format!("copy of {name} for the cluster"), host.run());
    }
}

impl Host {
    async fn run(self) {
        let mut waiting = State::default();
        loop {
            sleep(ROUND).await;
            let (link, me) = (self.slot().link.lock().clone(), Some(self.log.id));
            let (holder, is_up) = self.holder();
            if holder != me {
                waiting = State::default();
            }
            let to = match (self.version_of(&link), holder == me) {
                _ if !self.log.lease.is_valid() => continue,
                (Some(version), true) => {
                    self.serve(link, version, &mut waiting).await;
                    continue;
                }
                (Some(_), false) if !is_up => me,
                (None, true) => None,
                (_, false) => continue,
            };
            // The next round sees the outcome.
            drop(self.log.propose(Op::HostApp(self.slot().name.clone(), holder, to)).await);
        }
    }

    fn slot(&self) -> &Slot {
        &self.registry.apps.slots[self.place]
    }

    /// Returns the node that the log names, and whether it is up.
    fn holder(&self) -> (Option<NodeId>, bool) {
        self.log.consensus.read(|state| {
            let holder =
                state.app_record(CLUSTER, &self.slot().name).and_then(|record| record.host);
            (
                holder,
                holder.and_then(|node| state.nodes().get(&node)).is_some_and(|node| node.is_up()),
            )
        })
    }

    /// Returns the version of a connection that could run the copy.
    fn version_of(&self, link: &Link) -> Option<u32> {
        let Presence::Up { manifest, .. } = link.presence else { return None };
        let can_run = link.options.has_cluster_copy
            && !self.log.is_leaving()
            && self.log.consensus.read(|state| {
                let kept =
                    state.app_record(CLUSTER, &self.slot().name).map(|record| &record.durable);
                state.level() >= Level::FOURTH
                    && kept.is_none_or(|it| {
                        it.is_empty() || (manifest.oldest..=manifest.version).contains(&it.version)
                    })
            });
        can_run.then_some(manifest.version)
    }

    async fn serve(&self, link: Link, version: u32, waiting: &mut State) {
        if self.log.consensus.read_linearizable().await.is_err() {
            return;
        }
        let (name, (to_mail, mail), (to_calls, calls)) =
            (&self.slot().name, channel(MAX_MAIL), channel(MAX_CALLS));
        *self.slot().central.lock() = Some(Central { mail: to_mail, calls: to_calls });
        tracing::info!(target: log_target::APPS, app = name, "this node runs the copy for the cluster");
        let state = self
            .log
            .consensus
            .read(|state| state.app_record(CLUSTER, name).cloned())
            .unwrap_or_default()
            .durable;
        let number = unix_ms() * 1_000;
        let agenda = Agenda::load(name, CLUSTER, waiting);
        let mut term = Term {
            host: self,
            link,
            version,
            mail,
            state,
            is_loaded: false,
            agenda,
            waiting,
            number,
        };
        let Err(Ended) = term.run(calls).await;
        *self.slot().central.lock() = None;
        term.link.send(vec![Input::Lost(CLUSTER)]);
    }
}

impl Term<'_> {
    async fn run(&mut self, mut calls: Receiver<Call>) -> Result<std::convert::Infallible, Ended> {
        drop(self.handle(Event::Gained).await?);
        loop {
            let (shared, now_ms) = (self.check().await?, unix_ms());
            self.agenda.outgoing(now_ms).into_iter().for_each(|outgoing| self.send(outgoing));
            let due = self.agenda.next_event(now_ms, shared);
            let next_ms =
                if due.is_some() { Some(now_ms) } else { self.agenda.next_due_ms(now_ms) };
            if let Some((event, source)) = due {
                self.agenda.finish(source, now_ms);
                if let Event::Error(why) = &event {
                    self.host.slot().fail(why);
                }
                drop(self.handle(event).await?);
            }
            self.save();
            let pause = next_ms.map_or(ROUND, |next| {
                ROUND.min(Duration::from_millis(next.saturating_sub(now_ms)))
            });
            tokio::select! {
                Some(mail) = self.mail.recv() => drop(self.read(mail)),
                Some(call) = calls.recv() => self.answer(call).await?,
                () = sleep(pause) => {}
            }
        }
    }

    fn save(&mut self) {
        self.agenda.take_changes().iter().for_each(|change| self.waiting.apply(change));
    }

    /// Waits for a lease, and returns the digest of what the application knows of the cluster.
    async fn check(&self) -> Result<u64, Ended> {
        loop {
            let (log, link) = (&self.host.log, self.host.slot().link.lock().clone());
            let has_lease = log.lease.is_valid();
            if self.host.holder().0 != Some(log.id)
                || link.presence != self.link.presence
                || log.is_leaving()
            {
                return Err(Ended);
            } else if has_lease {
                return Ok(link.digest());
            }
            sleep(ROUND / 4).await;
        }
    }

    fn send(&mut self, outgoing: Outgoing) {
        let Host { log, peers, .. } = self.host;
        match outgoing {
            Outgoing::Work(input) => self.link.send(vec![input]),
            Outgoing::Errand(dpid, errand, age_ms) => {
                match log.consensus.read(|state| errand.route(dpid, age_ms, state)) {
                    Ok((node, errand)) => peers.send(
                        node,
                        HandOver {
                            dpid,
                            migration: MigrationId::default(),
                            from: log.id,
                            body: Body::App(AppNote::Errand(errand)),
                        },
                    ),
                    Err(done) => self.agenda.answer(done.id, done.result, unix_ms()),
                }
            }
        }
    }

    /// Takes in mail; returns the reply to the last event, if it has that.
    fn read(&mut self, mail: Command) -> Option<Reply> {
        match mail {
            Command::AppReplies(mut all) => {
                self.agenda.take_results(&mut all.replies);
                return all.replies.into_iter().find(|reply| reply.number == self.number);
            }
            Command::HandOver(HandOver { body: Body::App(AppNote::Done(done)), .. }) => {
                self.agenda.answer(done.id, done.result, unix_ms())
            }
            _ => {}
        }
        None
    }

    async fn answer(&mut self, (request, done): Call) -> Result<(), Ended> {
        // A call sees every write that has ended before it. One that is dropped here is sent again.
        if self.host.log.consensus.read_linearizable().await.is_err() || done.is_closed() {
            return Ok(());
        }
        self.check().await?;
        let outcome = self.handle(Event::Request(Box::new(request))).await;
        // The caller may be gone.
        let _ = done.send(match &outcome {
            Ok(Ok(Some((status, json)))) => {
                Ok(AppResponse { status: (*status).into(), json: json.clone() })
            }
            Ok(Ok(None)) => Err(Status::internal("the application has given no response")),
            Ok(Err(why)) => Err(Status::internal(format!(
                "the handler has failed, and nothing was changed: {why}"
            ))),
            Err(Ended) => Err(Status::unavailable(
                "the application has failed over; the call may have taken effect",
            )),
        });
        outcome.map(drop)
    }

    /// Runs the handler of an event until its writes win.
    async fn handle(&mut self, event: Event) -> Result<Outcome, Ended> {
        loop {
            let reply = self.ask(event.clone()).await?;
            self.is_loaded = reply.changes.is_empty();
            if let Some(outcome) = self.carry_out(reply, event == Event::Gained).await? {
                if let Err(why) = &outcome
                    && self.host.slot().fail(why).is_power_of_two()
                {
                    tracing::warn!(target: log_target::APPS, app = self.host.slot().name, why, "an event of the cluster has had no effect");
                }
                self.save();
                return Ok(outcome);
            }
        }
    }

    async fn ask(&mut self, event: Event) -> Result<Reply, Ended> {
        self.check().await?;
        self.host.slot().share(&self.host.log.consensus, None);
        self.number += 1;
        let load = (!self.is_loaded).then(|| Input::Load {
            dpid: CLUSTER,
            state: self.state.clone(),
            ports: Vec::new(),
        });
        let event = Input::Event { dpid: CLUSTER, number: self.number, unix_ms: unix_ms(), event };
        self.link.send(load.into_iter().chain([event]).collect());
        loop {
            let reply = timeout(ROUND, self.mail.recv())
                .await
                .ok()
                .flatten()
                .and_then(|mail| self.read(mail));
            self.check().await?;
            if let Some(reply) = reply {
                return Ok(reply);
            }
        }
    }

    /// Lets a reply take effect; returns nothing if its write has lost.
    async fn carry_out(
        &mut self,
        mut reply: Reply,
        is_first: bool,
    ) -> Result<Option<Outcome>, Ended> {
        let effects = match self.prepare(&mut reply, is_first) {
            Ok(effects) => effects,
            Err(why) => return Ok(Some(Err(why))),
        };
        let log = &self.host.log;
        if !effects.writes.is_empty()
            || !reply.changes.is_empty()
            || self.state.version != self.version
        {
            let durable =
                vec![(self.host.slot().name.clone(), self.version, reply.changes.clone())];
            let write = EventWrite {
                dpid: CLUSTER,
                by: (log.id, Token::default()),
                writes: effects.writes,
                durable,
                ..EventWrite::default()
            };
            let written = log
                .propose_all(write.ops(digest(&(log.id, self.host.place, self.number))))
                .await
                .map_err(|_| Ended)?;
            log.consensus.read_linearizable().await.map_err(|_| Ended)?;
            match written {
                Ok(()) => {}
                Err(Refusal::AppKeyChanged { .. } | Refusal::NoOwner(_) | Refusal::UploadLost) => {
                    return Ok(None);
                }
                Err(refusal) => return Ok(Some(Err(refusal.to_string()))),
            }
        }
        reply.changes.iter().for_each(|change| self.state.apply(change));
        (self.state.version, self.is_loaded) = (self.version, true);
        self.agenda.add(effects.additions, unix_ms());
        if let Err(refusal) = log.propose_all(effects.declarations).await.map_err(|_| Ended)? {
            self.host.slot().fail(&format!("a flow was not declared: {refusal}"));
        }
        Ok(Some(Ok(effects.response)))
    }

    fn prepare(&self, reply: &mut Reply, is_first: bool) -> Result<Effects, String> {
        reply.error.take().map_or(Ok(()), Err)?;
        if self.state.version != self.version && !self.state.is_empty() && !is_first {
            return Err(format!(
                "it has not converted the state of version {}",
                self.state.version
            ));
        }
        limits::check(reply, &self.state).map_err(|error| error.to_string())?;
        let effects = Effects::of(
            &self.host.slot().name,
            CLUSTER,
            std::mem::take(&mut reply.commands),
            None,
        )?;
        effects.additions.check_room(self.waiting).map(|()| effects)
    }
}
