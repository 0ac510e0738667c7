//! What an application at one switch wants of any switch, its own included. It is sent again until it is answered.

use baton_app::Question;
use migration::NodeId;
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use state::{Op, Ownership};
use std::time::Duration;

/// A request to the owner of a switch.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Errand {
    pub(crate) app: String,
    /// The switch whose event has caused it.
    pub(crate) from: Dpid,
    /// It grows, so the owner knows which commands it has carried out.
    pub(crate) id: u64,
    pub(crate) task: Task,
}

/// What an errand asks for.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Task {
    /// Commands, as a stream of OpenFlow messages. The answer follows a barrier.
    Commands(Vec<u8>),
    Question(Question),
}

/// The answer to an errand.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Done {
    /// The application.
    pub app: String,
    /// The errand.
    pub id: u64,
    /// JSON, or why it has failed.
    pub result: Result<String, String>,
}

/// What an application wants of the log: declarations, and moves.
#[derive(Clone, Debug)]
pub struct Proposal {
    pub(crate) app: String,
    pub(crate) from: Dpid,
    pub(crate) id: u64,
    pub(super) ops: Vec<u8>,
}

/// Time for a switch that has no session in the log. Its owner still answers if that is because an application is down everywhere.
const UNSERVED_MS: u64 = 300;

impl Errand {
    /// Returns the node that serves the switch `to` with the errand, or the answer if that needs no node, or no node can.
    pub fn route(self, to: Dpid, age_ms: u64, state: &Ownership) -> Result<(NodeId, Self), Done> {
        if self.task == Task::Question(Question::Switches) {
            let rows = state.switches().iter().map(|(dpid, it)| {
                (
                    *dpid,
                    it.owner.map(|node| node.0),
                    it.connected.keys().map(|node| node.0).collect(),
                )
            });
            return Err(Done { app: self.app, id: self.id, result: Ok(Question::switches(rows)) });
        }
        let switch =
            state.switches().get(&to).filter(|it| !it.connected.is_empty() || age_ms < UNSERVED_MS);
        // A node that is connected is about to become the owner, or has been replaced when the errand is sent again.
        match switch.and_then(|it| it.owner.or(it.connected.keys().next().copied())) {
            Some(owner) => Ok((owner, self)),
            None => Err(Done {
                app: self.app,
                id: self.id,
                result: Err("no node serves it".to_owned()),
            }),
        }
    }
}

impl Proposal {
    /// Time for the log's answer. The agenda waits a little longer.
    pub const TIMEOUT: Duration = Duration::from_secs(9);

    /// Returns its commands, in order.
    pub fn ops(&self) -> Vec<Op> {
        postcard::from_bytes(&self.ops).unwrap_or_default()
    }
}
