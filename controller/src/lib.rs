//! A Baton controller node and its admin CLI.
//!
//! | room | what is in it |
//! |---|---|
//! | [`node`] | assembles a node, starts it and ends it; nothing imports it but the command line |
//! | [`cluster`] | this node among the others: the log, membership, messages between nodes |
//! | [`entrance`] | doors, TLS, certificates |
//! | [`session`] | speaks OpenFlow with switches; `migration::seat` decides what this node does there |
//! | `guest` | connections to another controller, which answers packet-ins in place of built-in forwarding |
//! | `intake` | decides whose packet-ins wait, and whose are shed, when there are too many |
//! | `rounds` | what a node does again and again by itself: failure detection, drains, links |
//! | [`api`] | what people and programs can ask: the admin service, health and metrics over HTTP |
//! | `lab` | nodes and virtual switches on one machine, for `baton lab` |
//! | [`cli`] | the command line, which asks a node through its API |
//!
//! The rest is small and used by several rooms: [`registry`] (the sessions of this node), [`alarms`], [`audit`], [`config`],
//! [`health`], [`metrics`], [`disk`], `clock`, `logging`, `visible` (makes text of others harmless for terminals and logs).
//!
//! Rooms import each other in one direction only.

pub mod alarms;
pub mod api;
pub mod audit;
mod balancing;
pub mod cli;
mod clock;
pub mod cluster;
pub mod config;
pub mod decode;
pub mod disk;
pub mod entrance;
mod fetch;
mod guest;
pub mod health;
mod intake;
mod lab;
mod logging;
pub mod metrics;
pub mod node;
pub mod proto;
pub mod registry;
mod rounds;
pub mod session;
mod visible;
