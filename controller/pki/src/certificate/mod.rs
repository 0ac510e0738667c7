//! The contents of a certificate, and the names of the files in a certificate folder.
//!
//! This module only parses; [`tls`](crate::tls) verifies signatures.

mod facts;
pub mod files;
mod identity;
pub(crate) mod secret;
mod serial;

pub use facts::Facts;
pub use identity::{Identity, IdentityError, Role, RoleError, identity_of, name};
pub use serial::{Serial, SerialError};
