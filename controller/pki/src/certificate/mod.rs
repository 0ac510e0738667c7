//! The contents of a certificate, and the names of the files in a certificate folder.
//!
//! [`pki`](crate::issuer), which issues certificates, and [`tls`](crate::tls), which verifies them, use this
//! module. It only parses: nothing here checks a signature.

mod facts;
pub mod files;
mod identity;
pub(crate) mod secret;
mod serial;

pub use facts::Facts;
pub use identity::{Identity, IdentityError, Role, RoleError, identity_of, name};
pub use serial::{Serial, SerialError};
