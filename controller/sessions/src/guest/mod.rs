//! The node's guest: another controller, towards which each session acts as its switch. The crate [`guest`] decides what is relayed.
//!
//! A node records a session in the log only while the guest keeps up with that switch. Losing the guest therefore causes a failover,
//! and no placement chooses the node until its guest is back.

mod link;
mod versions;
mod watch;

pub(crate) use link::Link;
pub use versions::Versions;
pub use watch::run;
