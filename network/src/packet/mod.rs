//! Headers of Ethernet, ARP and IPv6 neighbour discovery.

pub(crate) mod ethernet;
pub(crate) mod resolution;
