//! Requests on declared flows, groups, meters and ports.

use super::request::Attributed;
use super::written::Changes;
use super::{Node, Operations, batches, clip, parse};
use crate::convert::declared_of;
use baton_node::cluster::owners::Owners;
use baton_proto::admin as proto;
use baton_proto::peer::{DeclaredRequest, DeclaredStates};
use openflow::Dpid;
use state::{Declaration, Declarations, Done, ObjectKind, Op};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// A stream of declared objects; each reply has some of one switch.
pub(crate) type Objects = ReceiverStream<Result<proto::ListDeclaredReply, Status>>;

/// The declared objects of every switch.
pub(super) type BySwitch = BTreeMap<Dpid, Arc<Declarations>>;

/// Objects in one reply.
const MAX_IN_REPLY: usize = 1_000;
/// Replies that wait for a client that reads slowly.
const MAX_WAITING: usize = 4;

impl Operations {
    /// Declares or withdraws flows, groups and meters of a switch.
    pub(crate) async fn declare(
        &self,
        call: &Attributed<proto::DeclareRequest>,
    ) -> Result<proto::DeclareReply, Status> {
        let requester = self.requester(call)?;
        let proto::DeclareRequest { dpid, changes, mut expects, dry_run, .. } =
            call.request.clone();
        let dpid: Dpid = parse(&dpid)?;
        if let Some(change) = changes.iter().find(|it| it.adopts && it.spec.is_none()) {
            let name = clip(&change.name);
            let why =
                format!("{name:?}: `adopts` needs a `spec`; without one it would be withdrawn");
            return Err(Status::invalid_argument(why));
        }
        let Changes { changes, timeouts, warnings } = self.read_changes(dpid, changes)?;
        let names = changes.iter().map(|it| it.name.clone()).collect();
        let changes = batches::last_of_each(changes, |it| (it.kind, it.name.clone()));
        let room = self.check_quota(dpid, &changes, &requester.actor).await?;
        let checked = self.lookup(|state| {
            state.check_declare(dpid, expects, &changes)?;
            Ok(state.declared().get(&dpid).map_or(0, |declared| declared.revision))
        });
        let mut revision = checked.await?;
        check_sizes(&changes)?;
        if !dry_run {
            let (mut done, all) = (0, changes.len());
            // A request that frees as much as it adds may exceed the quota on its way.
            let only_adds = changes.iter().all(|it| it.spec.is_some());
            for batch in batches::split(changes) {
                let count = batch.len();
                let declared = async {
                    if done > 0 && only_adds {
                        self.check_quota(dpid, &batch, &requester.actor).await?;
                    }
                    let op = Op::declare(dpid, expects, batch, &timeouts, requester.reason.clone());
                    match self.propose(requester.clone(), op).await? {
                        Done::Declared { revision } => Ok(revision),
                        other => Err(Status::internal(format!("an unexpected answer: {other:?}"))),
                    }
                };
                revision = declared.await.map_err(|status| batches::failure(status, done, all))?;
                (expects, done) = (expects.map(|_| revision), done + count);
            }
        }
        let (growth_bytes, free_bytes) = (room.growth, Some(room.free));
        Ok(proto::DeclareReply {
            dpid: dpid.to_string(),
            revision,
            names,
            warnings,
            growth_bytes,
            free_bytes,
        })
    }

    /// Returns the declared objects, with their states if requested.
    pub(crate) async fn list_declared(
        &self,
        request: proto::ListDeclaredRequest,
    ) -> Result<Objects, Status> {
        self.catch_up_if(request.linearizable).await?;
        let dpid: Option<Dpid> = request.dpid.as_deref().map(parse).transpose()?;
        let kind = request.kind.as_deref().map(kind_of).transpose()?;
        let mut wanted: Vec<_> = self.node.consensus.read(|state| {
            let all = state.declared().iter();
            let wanted = all.filter(|(it, _)| dpid.is_none_or(|dpid| dpid == **it));
            wanted.map(|(it, declared)| (*it, Arc::clone(declared))).collect()
        });
        if let (Some(dpid), true) = (dpid, wanted.is_empty()) {
            wanted.push((dpid, Arc::default()));
        }
        let (answered_by, applied) = self.progress();
        let (send, replies) = mpsc::channel(MAX_WAITING);
        let node = self.node.clone();
        tokio::spawn(async move {
            let owners = ask_owners(&node);
            let asked = wanted.iter().map(|(dpid, _)| *dpid).filter(|_| request.states);
            let flow = request.name.clone().filter(|_| kind == Some(ObjectKind::Flow));
            let question = move |_| DeclaredRequest { flow: flow.clone(), ..Default::default() };
            let mut answers = owners.states(asked.collect(), question);
            for (dpid, declared) in wanted {
                let states = by_object(answers.next().await.flatten());
                let mut rest = objects(&declared, kind, request.name.as_deref(), &states)
                    .into_iter()
                    .peekable();
                // A switch without objects still gets a reply, for its revision.
                let mut is_first = true;
                while std::mem::take(&mut is_first) || rest.peek().is_some() {
                    let reply = proto::ListDeclaredReply {
                        answered_by,
                        applied,
                        dpid: dpid.to_string(),
                        revision: declared.revision,
                        table: node.flow_tables.of(dpid).0.into(),
                        objects: rest.by_ref().take(MAX_IN_REPLY).collect(),
                    };
                    if send.send(Ok(reply)).await.is_err() {
                        return;
                    }
                }
            }
        });
        Ok(ReceiverStream::new(replies))
    }
}

/// Refuses an object that is too large for a log entry.
pub(super) fn check_sizes(changes: &[Declaration]) -> Result<(), Status> {
    changes.iter().try_for_each(|change| {
        let what = format!("{} {:?}", change.kind, clip(&change.name));
        batches::check_fits(&what, change, "shorten it")
    })
}

pub(super) fn kind_of(name: &str) -> Result<ObjectKind, Status> {
    let known = ObjectKind::ALL.into_iter().find(|kind| kind.name() == name);
    known.ok_or_else(|| {
        Status::invalid_argument(format!("expected flow, group, meter or port, not {name:?}"))
    })
}

pub(super) type States = BTreeMap<(String, String), (String, String)>;

/// Returns the owners of switches, as this node reaches them.
pub(crate) fn ask_owners(node: &Node) -> Owners<'_> {
    Owners::new(node.id, &node.consensus, &node.security, &node.registry)
}

/// Returns the state and the error of each object in an owner's answer, by its kind and name.
pub(super) fn by_object(answer: Option<DeclaredStates>) -> States {
    // The API reports an object without a state as such.
    let states = answer.into_iter().flat_map(|reply| reply.states);
    states.map(|it| ((it.kind, it.name), (it.state, it.error))).collect()
}

fn objects(
    declared: &Declarations,
    wanted: Option<ObjectKind>,
    name: Option<&str>,
    states: &States,
) -> Vec<proto::Declared> {
    let is_wanted = |(kind, _): &(ObjectKind, String)| wanted.is_none_or(|wanted| wanted == *kind);
    let object = |(key, object): (&(ObjectKind, String), &Arc<_>)| {
        let mut reply = declared_of(key, object);
        if let Some((state, error)) = states.get(&(reply.kind.clone(), reply.name.clone())) {
            (reply.state, reply.error) = (state.clone(), error.clone());
        }
        reply
    };
    let Some(name) = name else {
        return declared.objects.iter().filter(|(key, _)| is_wanted(key)).map(object).collect();
    };
    let keys = ObjectKind::ALL.map(|kind| (kind, name.to_owned()));
    let found = keys.iter().filter_map(|key| Some((key, declared.objects.get(key)?)));
    found.filter(|(key, _)| is_wanted(key)).map(object).collect()
}
