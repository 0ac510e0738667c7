//! The operations of the admin API, independent of gRPC.
//!
//! Requests and replies are the messages of `proto/admin.proto`. Each error has a code, which the server translates into
//! the status of its protocol.
//!
//! | modules | contents |
//! |---|---|
//! | `status`, `nodes`, `switches`, `declared`, `connections`, `migrations`, `snapshot` | the requests, by subject |
//! | `request`, `change`, `audit` | who asks for a change, how it gets into the log, and its entry in the audit trail |
//! | `balance`, `placement`, `groups` | whether the cluster balances itself, where switches may be, and moves of many as one |
//! | `hosts`, `why` | where hosts are, the ways between them, and what becomes of a packet |
//! | `dump`, `foreign`, `seats`, `loads`, `unready` | questions to other nodes |
//! | `follow` | the changes of migrations, for clients that watch them |
//! | `watch` | everything that happens, for clients that watch |
//! | `convert` | records of the log as messages |

mod audit;
mod balance;
mod change;
mod connections;
mod convert;
mod declared;
mod dump;
mod follow;
mod foreign;
mod groups;
mod guests;
mod hosts;
mod loads;
mod migrations;
mod nodes;
mod placement;
mod request;
mod seats;
mod snapshot;
mod status;
mod switches;
mod unready;
mod watch;
mod why;

pub use connections::read as read_connection;
pub use convert::{marks_from, place_from, trail_from};
pub(super) use migrations::Streamed;
pub(super) use request::{Asked, Vouched, asked};
pub(super) use snapshot::Chunks;
pub(super) use watch::Teller;

use super::Node;
use baton_node::cluster::asker::{refused, unavailable};
use baton_node::health::Health;
use migration::ownership::{Kind, Ownership, Refusal};
use std::fmt::Display;
use std::str::FromStr;
use tonic::Status;

/// All that people and programs can ask of a cluster: one function for each thing, with its entry in the audit trail.
///
/// Who may ask what is checked before ([`check`](super::grpc)).
#[derive(Clone)]
pub(crate) struct Operations {
    pub(super) node: Node,
}

impl Operations {
    /// Returns what can be asked of `node`.
    pub(crate) fn new(node: Node) -> Self {
        Self { node }
    }

    pub(super) fn seen(&self) -> (u64, u64) {
        (self.node.id.0, Health::of(&self.node.consensus).applied)
    }

    /// Looks at the state here. That something does not exist is believed only of a state that is as new
    /// as the question.
    pub(super) async fn look<R>(
        &self,
        look: impl Fn(&Ownership) -> Result<R, Refusal>,
    ) -> Result<R, Status> {
        let first = self.node.consensus.read(&look);
        let last = match first {
            Err(refusal) if refusal.kind() == Kind::NotFound => {
                self.catch_up().await?;
                self.node.consensus.read(&look)
            }
            first => first,
        };
        last.map_err(|refusal| refused(&refusal))
    }

    pub(super) async fn catch_up(&self) -> Result<(), Status> {
        self.node.consensus.read_linearizable().await.map_err(unavailable)
    }

    /// Does so where a read asks for it; without a majority such a read is refused, and nothing old is shown.
    async fn catch_up_if(&self, linearizable: bool) -> Result<(), Status> {
        if linearizable { self.catch_up().await } else { Ok(()) }
    }
}

fn parse<T: FromStr<Err: Display>>(text: &str) -> Result<T, Status> {
    let invalid = |error| Status::invalid_argument(format!("{:?}: {error}", clip(text)));
    clip(text).parse().map_err(invalid)
}

/// Returns a text that is neither too long nor able to fake lines of a log.
pub(super) fn text(name: &str, text: &str, most: usize) -> Result<String, Status> {
    if text.len() > most {
        let expected = format!("the {name} has {} bytes; {most} is the most", text.len());
        return Err(Status::invalid_argument(expected));
    }
    if text.contains(char::is_control) {
        return Err(Status::invalid_argument(format!("the {name} holds control characters")));
    }
    Ok(text.to_owned())
}

pub(super) fn clip(text: &str) -> &str {
    &text[..text.floor_char_boundary(64)]
}

pub(super) const MAX_ACTOR: usize = 256;
pub(super) const MAX_DEADLINE_MS: u64 = 600_000;
