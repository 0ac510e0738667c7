//! The `baton` program. [`cli`] is the command line, which reads the cluster through the API; `lab` runs nodes and virtual switches on
//! one machine. The node is in [`baton_node`], and its API in [`baton_server`].

mod builder;
pub mod cli;
pub mod decode;
mod lab;

pub use builder::Builder;
