//! The names of the files of a folder: of a node, a switch or a person.

/// A certificate.
pub const CERTIFICATE: &str = "cert.pem";
/// Its private key.
pub(crate) const KEY: &str = "key.pem";
/// The CA by which a node verifies other nodes.
pub(crate) const NODE_CA: &str = "node-ca.pem";
/// The CA by which a node verifies switches.
pub(crate) const SWITCH_CA: &str = "switch-ca.pem";
/// The CA by which a node verifies people.
pub(crate) const ADMIN_CA: &str = "admin-ca.pem";
/// The CA by which switches and people verify nodes.
pub const CA: &str = "ca.pem";
/// Revocation lists of these CAs; optional.
pub(crate) const CRL: &str = "crl.pem";
/// What Open vSwitch takes, in the order of `ovs-vsctl set-ssl`.
pub const SWITCH_FILES: [&str; 3] = [KEY, CERTIFICATE, CA];
