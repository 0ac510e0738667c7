//! A Baton node as a library: listeners, switch connections, the cluster and background tasks.
//!
//! [`node::run`] assembles the modules and runs them. Its caller supplies the servers of the admin and HTTP ports, as a [`node::Api`].
//! `ARCHITECTURE.md` describes each folder.

mod admission;
pub mod alarms;
pub mod apps;
pub mod audit;
pub mod backup;
pub mod balancing;
mod clock;
pub mod cluster;
pub mod config;
pub mod disk;
mod guest;
pub mod health;
mod log_target;
pub mod logging;
#[doc(hidden)]
pub mod memory;
pub mod metrics;
pub mod node;
mod ovsdb;
mod private_file;
pub mod registry;
pub mod session;
pub mod tasks;
pub mod transport;
pub mod visible;
