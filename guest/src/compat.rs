//! Former names of public items.

#[doc(hidden)]
pub use crate::{Timeouts as Patience, Violation as Breach};
