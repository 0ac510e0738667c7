//! Steps of several migrations in one entry of the log. In a drain, entries cost more than all other work.

use super::{MigrationId, NodeId, Op, Token};
use crate::report::Report;
use serde::{Deserialize, Serialize};

/// What a party proposes in a migration that goes well.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[allow(missing_docs, reason = "the commands of the same names are documented")]
pub enum Advance {
    Commit { id: MigrationId, token: Token, winner: NodeId },
    Finish { id: MigrationId, winner: NodeId, report: Report },
}

impl Advance {
    /// Returns an upper bound of its bytes in the log.
    pub fn max_bytes(&self) -> usize {
        const FIXED: usize = 256;
        const MARK: usize = 33;
        match self {
            Self::Commit { .. } => FIXED,
            Self::Finish { report, .. } => FIXED + report.marks.len() * MARK,
        }
    }
}

impl From<Advance> for Op {
    fn from(step: Advance) -> Self {
        match step {
            Advance::Commit { id, token, winner } => Self::Commit { id, token, winner },
            Advance::Finish { id, winner, report } => Self::Finish { id, winner, report },
        }
    }
}

impl Op {
    /// Returns the command as a step, or as it is if it is none.
    pub fn into_advance(self) -> Result<Advance, Box<Self>> {
        match self {
            Self::Commit { id, token, winner } => Ok(Advance::Commit { id, token, winner }),
            Self::Finish { id, winner, report } => Ok(Advance::Finish { id, winner, report }),
            other => Err(Box::new(other)),
        }
    }
}
