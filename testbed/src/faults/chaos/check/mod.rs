//! The invariants. Each check is a pure function from observations to violations, and is tested with a hand-written violation.

pub mod leases;
pub mod ownership;
pub mod packets;
pub mod replicas;
pub mod trail;
pub mod writers;
