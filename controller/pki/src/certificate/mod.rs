//! The contents of a certificate, and the names of the files in a certificate folder.
//!
//! This module only parses; [`tls`](crate::tls) verifies signatures.

pub mod files;
mod identity;
mod info;
pub(crate) mod secret;
mod serial;

pub(crate) use identity::identity_of;
pub use identity::{Identity, IdentityError, Role, RoleError, name, node_name};
pub use info::CertificateInfo;
pub use serial::{Serial, SerialError};
