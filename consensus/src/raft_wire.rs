//! The released forms of those Raft messages that openraft encodes otherwise, or not at all.

use crate::types::{LogId, TypeConfig, Vote};
use openraft::raft::{self, StreamAppendError};
use serde::{Deserialize, Serialize};

/// A request for a vote or a pre-vote.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct VoteRequest {
    pub(crate) vote: Vote,
    pub(crate) last_log_id: Option<LogId>,
    /// Whether a leader has asked the candidate to stand.
    pub(crate) leadership_transfer: bool,
}

impl VoteRequest {
    pub(crate) fn new(vote: Vote, last_log_id: Option<LogId>) -> Self {
        Self { vote, last_log_id, leadership_transfer: false }
    }
}

impl From<raft::VoteRequest<TypeConfig>> for VoteRequest {
    fn from(request: raft::VoteRequest<TypeConfig>) -> Self {
        let raft::VoteRequest { vote, last_log_id, leadership_transfer_from } = request;
        Self { vote, last_log_id, leadership_transfer: leadership_transfer_from.is_some() }
    }
}

/// An answer in the stream of `Replicate`: the last entry that matches, or why none does.
pub(crate) type Replicated = Result<Option<LogId>, StreamAppendError<TypeConfig>>;
