//! What services contribute to the pipeline.

use super::apply::{Entry, Outcome};
use super::{Done, Op, Ownership, Piece, Refusal};
use network::entries::{self, Entries};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A change of one service's entries.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct EntriesChange {
    /// The service.
    pub service: String,
    /// The revision that its entries must have.
    pub expects: u64,
    /// Each name, with its entry unless that is deleted.
    pub changes: Vec<(String, Option<Arc<entries::Entry>>)>,
}

impl EntriesChange {
    /// Returns its commands, in order. `upload` is a number that no other proposer uses.
    pub fn ops(&self, upload: u64) -> Vec<Op> {
        Op::in_pieces(self, upload, Op::SetEntries)
    }
}

impl Ownership {
    /// Returns the entries of all services.
    pub fn entries(&self) -> &Arc<Entries> {
        &self.later.entries
    }
}

impl Entry<'_> {
    pub(super) fn set_entries(&mut self, last: &Piece) -> Outcome {
        let EntriesChange { service, expects, changes } =
            postcard::from_bytes(&self.joined(last)?).map_err(|_| Refusal::UploadLost)?;
        let now = self.state.entries().services.get(&service).map_or(0, |it| it.0);
        if now != expects {
            return Err(Refusal::AppKeyChanged { now, asked: expects });
        }
        self.end_upload(last);
        Arc::make_mut(&mut self.state.later.entries).change(service, changes);
        self.changes.policy = true;
        Ok(Done::Declared { revision: self.state.entries().revision })
    }
}
