//! This node as a member of the cluster: the replicated log, membership, and messages between nodes.

pub mod asker;
pub mod feed;
pub(crate) mod founding;
mod hosts;
pub mod joining;
pub(crate) mod keys;
pub(crate) mod log;
pub(crate) mod member;
pub(crate) mod moving;
pub(crate) mod peers;
pub mod query;
pub mod releases;
pub mod roster;
