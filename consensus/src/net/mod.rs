//! What the nodes say to each other, and how.

mod lend;
mod line;
mod network;
mod peers;
mod reach;
mod service;
pub(crate) mod wire;

pub(crate) use line::{Line, Topic};
pub(crate) use network::Network;
pub(crate) use peers::{Lane, Peers, is_refused, never_sent, open};
pub use service::Service;
