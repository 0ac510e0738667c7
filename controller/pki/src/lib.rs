//! Baton's certificates: [`certificate`] parses them, [`issuer`] issues and revokes them, and [`tls`] verifies them on each port.

pub mod certificate;
pub mod issuer;
pub mod port;
pub mod tls;
pub mod utc;
