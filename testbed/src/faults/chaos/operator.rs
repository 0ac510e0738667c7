//! A client of the admin service of every node: what an operator's scripts would do, without a process for each call.

use super::history::{Outcome, Owned};
use crate::harness::{Cluster, Context, Failure};
use baton_proto::admin::admin_client::AdminClient;
use baton_proto::admin::{
    Change, HistoryRequest, ListMigrationsReply, ListMigrationsRequest, ListSwitchesReply,
    ListSwitchesRequest, MigrateRequest, Migration, StatusReply, StatusRequest,
};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status, Streaming};

/// Connections to every node, made when they are used, and made again; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Operator {
    nodes: BTreeMap<u64, AdminClient<Channel>>,
}

impl Operator {
    /// Returns an operator of `cluster`.
    pub(crate) fn of(cluster: &Cluster) -> Result<Self, Failure> {
        let client = |node| {
            let address = cluster.admin_address(node);
            let endpoint = Endpoint::from_shared(format!("http://{address}")).context(address)?;
            let channel = endpoint.connect_timeout(CONNECT).tcp_nodelay(true).connect_lazy();
            Ok((node, AdminClient::new(channel).max_decoding_message_size(MAX_REPLY)))
        };
        let nodes = 1..=cluster.controllers().len() as u64;
        Ok(Self { nodes: nodes.map(client).collect::<Result<_, Failure>>()? })
    }

    /// Returns the status that `node` reports.
    pub(crate) async fn status(&self, node: u64) -> Result<StatusReply, Status> {
        within(ANSWER, self.client(node).status(StatusRequest::default())).await
    }

    /// Returns the same with a digest of the node's whole state.
    pub(crate) async fn digest(&self, node: u64) -> Result<StatusReply, Status> {
        let request = StatusRequest { digest: true, ..StatusRequest::default() };
        within(READ, self.client(node).status(request)).await
    }

    /// Returns every switch, as `node` reports it.
    pub(crate) async fn switches(
        &self,
        node: u64,
        linearizable: bool,
    ) -> Result<ListSwitchesReply, Status> {
        let request = ListSwitchesRequest { owner: None, linearizable, bridge: None };
        within(READ, self.client(node).list_switches(request)).await
    }

    /// Returns every migration that `node` has stored, and the entry of the log that it had applied.
    pub(crate) async fn migrations(&self, node: u64) -> Result<ListMigrationsReply, Status> {
        within(READ, self.client(node).list_migrations(ListMigrationsRequest::default())).await
    }

    /// Returns the changes of ownership that `node` has stored.
    pub(crate) async fn history(&self, node: u64, dpid: Dpid) -> Result<Vec<Change>, Status> {
        let request = HistoryRequest { dpid: dpid.to_string(), linearizable: false };
        Ok(within(READ, self.client(node).history(request)).await?.changes)
    }

    /// Returns the node that reports itself as leader.
    pub(crate) async fn leader(&self) -> Option<u64> {
        let mut found = None;
        for &node in self.nodes.keys() {
            let Ok(Ok(status)) = timeout(PEEK, self.status(node)).await else { continue };
            if status.leader == Some(node) {
                // A deposed leader may not know it yet: its term is older.
                found = found.max(Some((status.term, node)));
            }
        }
        found.map(|(_, node)| node)
    }

    /// Asks `node` for a migration, and follows it to its end, or for as long as is waited.
    pub(crate) async fn migrate(&self, node: u64, request: MigrateRequest) -> Outcome {
        let limit = Duration::from_millis(request.deadline_ms) + SETTLE;
        let deadline = Instant::now() + limit;
        let opened = timeout_at(deadline, self.client(node).migrate(request))
            .await
            .unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer in time")));
        match opened {
            Ok(updates) => follow(updates.into_inner(), deadline).await,
            Err(status) => not_opened(&status),
        }
    }

    fn client(&self, node: u64) -> AdminClient<Channel> {
        self.nodes[&node].clone()
    }
}

/// Returns the owners in a reply.
pub(super) fn owned(reply: &ListSwitchesReply) -> Vec<Owned> {
    let owned = |switch: &baton_proto::admin::Switch| {
        let dpid = switch.dpid.parse().ok()?;
        Some(Owned { dpid, owner: switch.owner, token: switch.token })
    };
    reply.switches.iter().filter_map(owned).collect()
}

async fn within<T>(
    limit: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<T, Status> {
    let late = |_| Err(Status::deadline_exceeded("no answer in time"));
    timeout(limit, call).await.unwrap_or_else(late).map(tonic::Response::into_inner)
}

fn not_opened(status: &Status) -> Outcome {
    let why = format!("{:?}: {}", status.code(), status.message());
    let is_certain = match status.code() {
        Code::FailedPrecondition | Code::NotFound | Code::InvalidArgument => true,
        // No leader accepted the request, or the connection failed.
        Code::Unavailable => {
            let known = ["nothing was done", "tcp connect error"];
            known.iter().any(|known| status.message().contains(known))
        }
        _ => false,
    };
    if is_certain { Outcome::Refused { why } } else { Outcome::Unknown { id: None, why } }
}

async fn follow(mut updates: Streaming<Migration>, deadline: Instant) -> Outcome {
    let mut last = Outcome::Unknown { id: None, why: "no update".to_owned() };
    loop {
        let why = match timeout_at(deadline, updates.message()).await {
            Ok(Ok(Some(record))) => {
                last = so_far(&record);
                if record.outcome.is_some() {
                    return last;
                }
                continue;
            }
            Ok(Ok(None)) => "the stream ended".to_owned(),
            Ok(Err(status)) => format!("{:?}: {}", status.code(), status.message()),
            Err(_) => "no end in time".to_owned(),
        };
        // A commit stands even if the later updates are lost.
        if let Outcome::Unknown { id, .. } = last {
            return Outcome::Unknown { id, why };
        }
        return last;
    }
}

fn so_far(record: &Migration) -> Outcome {
    let &Migration { id, source, winner, token, .. } = record;
    match (record.state.as_str(), winner) {
        // The commit stands if the switch then leaves all nodes.
        ("committed" | "done" | "aborted", Some(winner)) => {
            Outcome::Committed { id, source, winner, token }
        }
        ("aborted", _) => Outcome::Aborted { id },
        (state, _) => Outcome::Unknown { id: Some(id), why: state.to_owned() },
    }
}

const CONNECT: Duration = Duration::from_secs(1);
const ANSWER: Duration = Duration::from_secs(1);
/// For a look at a node that may be frozen.
const PEEK: Duration = Duration::from_millis(300);
/// For a read, which may have to wait for an election.
const READ: Duration = Duration::from_secs(3);
/// How long after its deadline the end of a migration may be reported.
const SETTLE: Duration = Duration::from_secs(2);
const MAX_REPLY: usize = 64 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_certainly_did_nothing_is_refused() {
        let refused = |status: Status| matches!(not_opened(&status), Outcome::Refused { .. });
        assert!(refused(Status::failed_precondition("it runs")));
        assert!(refused(Status::unavailable("no leader within 5s; nothing was done")));
        assert!(!refused(Status::unavailable("the leader changed; it may have been done")));
        assert!(refused(Status::unavailable("tcp connect error")));
        assert!(!refused(Status::unavailable("broken pipe")));
        assert!(!refused(Status::deadline_exceeded("")));
    }

    #[test]
    fn a_commit_is_as_good_as_the_end() {
        let record = |state: &str, winner| Migration {
            id: 3,
            source: 1,
            winner,
            token: 9,
            state: state.to_owned(),
            ..Migration::default()
        };
        let committed = Outcome::Committed { id: 3, source: 1, winner: 2, token: 9 };
        assert_eq!(so_far(&record("committed", Some(2))), committed);
        assert_eq!(so_far(&record("done", Some(2))), committed);
        assert_eq!(so_far(&record("aborted", None)), Outcome::Aborted { id: 3 });
        assert!(matches!(so_far(&record("open", None)), Outcome::Unknown { id: Some(3), .. }));
    }
}
