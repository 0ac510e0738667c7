//! The one harness of all tests, fault campaigns and benchmarks.
//!
//! A [`Lab`] is a [`Cluster`] of real `baton` processes with [`VirtualSwitch`]es. A [`Proxy`] delays or cuts their
//! connections, and the [`oracle`] counts the answers to each packet-in.

pub mod cluster;
mod lab;
pub mod oracle;
pub mod output;
pub mod ports;
pub(crate) mod process;
pub mod proxy;
pub mod released;
pub mod switches;
pub mod wait;

pub use cluster::{
    Call, Cluster, LONG_LEASES, Migrated, SmallDisk, SwitchState, Tls, beside_this_executable,
    credentials,
};
pub use lab::Lab;
pub use oracle::{Ledger, Percentiles, Recipients, Report};
pub use output::Form;
pub use ports::PortBlock;
pub use process::Process;
pub use proxy::Proxy;
pub use switches::VirtualSwitch;
pub use wait::{Context, Failure, LONG, ensure, wait_until};
