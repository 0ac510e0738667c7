//! Checks the types that this crate stores and sends against the released formats.

use crate::raft_wire::{Replicated, VoteRequest};
use crate::types::{Entry, LogId, SnapshotMeta, TypeConfig, Vote};
use crate::wire::{Ask, Refusal, Renew, Renewed, SnapshotHead};
use formats::Formats;
use openraft::raft::{
    AppendEntriesRequest, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteResponse,
};
use state::{Level, Reply};
use std::path::Path;

#[test]
fn formats() {
    let stored = Formats::default()
        .with::<Entry>("log entry")
        .with::<crate::named::NameRecord>("name")
        .with::<Vote>("vote")
        .with::<LogId>("place in the log")
        .with::<SnapshotMeta>("snapshot description");
    let sent = stored
        .with::<AppendEntriesRequest<TypeConfig>>("append")
        .with::<Replicated>("replicate answer")
        .with::<VoteRequest>("vote request")
        .with::<VoteResponse<TypeConfig>>("vote answer")
        .with::<TransferLeaderRequest<TypeConfig>>("transfer")
        .with::<TransferLeaderResponse<TypeConfig>>("transfer answer")
        .with::<SnapshotHead>("snapshot head")
        .with::<SnapshotResponse<TypeConfig>>("snapshot answer")
        .with::<Renew>("renew")
        .with::<Renewed>("renewed")
        .with::<Ask>("ask")
        .with::<Reply>("reply")
        .with::<Refusal>("refusal");
    sent.check(&Path::new(env!("CARGO_MANIFEST_DIR")).join("formats"), Level::NEWEST.0);
}
