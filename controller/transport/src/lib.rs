//! Connections of a node: [`listener`] accepts and limits them, [`grpc`] serves nodes and operators on them, and [`security`]
//! defines what each port requires. [`memory`] bounds what their inputs may take.

pub mod grpc;
pub mod listener;
pub mod memory;
pub mod security;
