//! Benchmarks with many switches: their idle cost, and the growth of nodes.

pub mod growth;
pub mod idle;
pub mod pool;
