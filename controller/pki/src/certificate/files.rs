//! The names of the files of a folder: of a node, a switch or a person.

/// A certificate.
pub const CERTIFICATE: &str = "cert.pem";
/// Its private key.
pub(crate) const KEY: &str = "key.pem";
/// Whom a node trusts as a node.
pub(crate) const NODE_CA: &str = "node-ca.pem";
/// Whom a node trusts as a switch.
pub(crate) const SWITCH_CA: &str = "switch-ca.pem";
/// Whom a node trusts as a person.
pub(crate) const ADMIN_CA: &str = "admin-ca.pem";
/// Whom everybody else trusts, as a node.
pub const CA: &str = "ca.pem";
/// What these authorities have revoked; need not be there.
pub(crate) const CRL: &str = "crl.pem";
/// What Open vSwitch takes, in the order of `ovs-vsctl set-ssl`.
pub const SWITCH_FILES: [&str; 3] = [KEY, CERTIFICATE, CA];
