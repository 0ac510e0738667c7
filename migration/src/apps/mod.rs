//! Users' applications at one switch: the [`chain`] that asks them, and the [`replica`] of their state that the owner and its standbys keep.
//!
//! The owner publishes its changes of state in order. With [delivery](crate::delivery) above best effort, they ride in the checkpoint,
//! so the switch passes them to the standbys together with the answers that caused them, or not at all. Otherwise they go to the other
//! nodes directly. A hand-over therefore names only the version that the target must have reached.

pub mod chain;
pub mod replica;

use replica::{Piece, Version};
use serde::{Deserialize, Serialize};

/// What the nodes of a switch tell each other about that state.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum AppNote {
    /// Owner to standbys: a piece of the next changes.
    Changes(Piece),
    /// To the node that has the state: I have this version, and may have missed something.
    Want(Option<Version>),
    /// The answer: a piece of the whole state.
    Copy(Piece),
    /// The answer of a node that runs no application.
    Nothing,
    /// Source to target: my last answer has led to this version.
    Final(Version),
    /// An owner that was no standby, to all nodes: send the state that you have, however old. The answer is a copy, or
    /// [`Self::Nothing`]. From the fourth level of the cluster on.
    Search,
}
