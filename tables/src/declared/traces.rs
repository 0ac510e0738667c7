//! What a node remembers of groups and meters, which have no cookie.
//!
//! The log forgets a withdrawn declaration. If the switch has no working owner at that moment, the next owner must delete the object.
//! It recognises the object by its content, and leaves alone whatever else has that number.

use super::normal::Form;
use super::spec::Key;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The groups and meters that a switch may have from Baton. A session leaves them to the node's next session with that switch.
#[derive(Clone, Debug, Default)]
pub struct Traces(pub(super) BTreeMap<Key, Trace>);

/// A group or a meter that was declared.
#[derive(Clone, Debug)]
pub(super) struct Trace {
    pub(super) name: Arc<str>,
    /// Depth of the group chain below it; the highest is deleted first.
    pub(super) rank: u32,
    /// Its content, if that is known.
    pub(super) form: Option<Form>,
}

impl Traces {
    /// Returns whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
