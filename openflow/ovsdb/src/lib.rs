//! The part of OVSDB (RFC 7047) that keeps a switch's controllers and managers equal to the nodes of a cluster.
//!
//! ```text
//!  switch (ovsdb-server)                      node
//!     |------------- connects ---------------->|
//!     |<------------ monitor ------------------|   `Client`
//!     |--- all rows, then every change ------->|   `Database`
//!     |<--- transact: wait, insert, mutate ----|   `Plan`, from the database and the `Cluster`
//! ```
//!
//! [`check`] finds the settings of a bridge that void a guarantee.

mod checks;
mod client;
mod cluster;
mod database;
mod error;
mod framing;
mod plan;
mod value;

pub use checks::{Finding, check};
pub use client::{Client, Event};
pub use cluster::{Address, Cluster, Sessions};
pub use database::{Bridge, Database};
pub use error::Error;
pub use plan::{Plan, Settings};
