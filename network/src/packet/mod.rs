//! The headers that Baton reads and writes: Ethernet, ARP, IP, ICMP, neighbour discovery, IGMP and MLD.

pub(crate) mod ethernet;
pub mod frames;
pub(crate) mod icmp;
pub(crate) mod ip;
pub(crate) mod membership;
pub(crate) mod resolution;
