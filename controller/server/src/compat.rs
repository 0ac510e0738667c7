//! The paths that public items had in earlier releases.

#[doc(hidden)]
pub use crate::events::{EventBuffer as Chronicle, log_observer as witnesses};
