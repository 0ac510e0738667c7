//! Former names of public items.

#[doc(hidden)]
pub use crate::{
    AppEvent as Finding, LoopCause as Behind, MacFlap as Theft, PortEntry as Watched,
    TokenBucket as Budget,
};

pub(crate) mod declared {
    #[doc(hidden)]
    pub use crate::declared::{Reconciler as Keeper, Sender as Line};
}
