//! Host locations, at one switch and in the whole network, and the paths between hosts.

pub(crate) mod directory;
pub(crate) mod flapping;
mod shards;
pub(crate) mod state;
pub(crate) mod table;
pub(crate) mod transit;
