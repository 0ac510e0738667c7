//! Former names of public items.

pub(crate) mod model {
    #[doc(hidden)]
    pub use crate::model::{Fault as Mishap, FaultKind as Sort};
}
