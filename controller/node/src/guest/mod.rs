//! The node's guest: another controller, to which each session plays its switch. The crate [`guest`] decides what is relayed.
//!
//! A node tells the log of a session only while the guest keeps up with that switch. So the loss of a guest is a failover like
//! the loss of a session, and no placement chooses the node until its guest is back.

mod link;
mod versions;
mod watch;

pub(crate) use link::{Link, LinkEvent};
pub(crate) use versions::Versions;
pub(crate) use watch::keep;
