//! Ports, signed discovery frames, the links that they find, and the resulting topology.

pub(crate) mod broadcast;
pub(crate) mod keyring;
pub(crate) mod link;
pub(crate) mod lldp;
pub(crate) mod loops;
pub(crate) mod neighbours;
pub(crate) mod outage;
pub(crate) mod ports;
pub(crate) mod topology;
