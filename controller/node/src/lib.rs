//! A Baton node as a library: listeners, switch connections, the cluster and background tasks.
//!
//! [`node::run`] assembles the modules and runs them. Its caller supplies the servers of the admin and HTTP ports, as a [`node::Api`].
//! `ARCHITECTURE.md` describes each folder.

/// Tells a test that its run has reached a rare case (`docs/testing.md`). A release build leaves
/// out the mark and its condition.
macro_rules! mark {
    ($case:ident $(, $condition:expr)?) => {
        if cfg!(debug_assertions) $(&& $condition)? {
            cov_mark::hit!($case);
        }
    };
}

pub mod apps;
pub mod backup;
pub mod balancing;
pub mod cluster;
pub mod disk;
pub mod logging;
pub mod node;
mod ovsdb;
mod private_file;
pub mod tasks;
pub mod visible;
