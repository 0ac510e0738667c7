//! Requests to the other nodes.

mod confirmations;
mod network;
mod peers;
mod reach;
mod revocable;
mod stream;

pub(crate) use confirmations::Confirmations;
pub(crate) use network::Network;
pub(crate) use peers::{Lane, MAX_MESSAGE_BYTES, Peers, is_refused, never_sent, open};
pub(crate) use stream::{RequestStream, Topic};
