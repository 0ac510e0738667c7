//! What a session leaves to the node's next session with the same switch.

use openflow::Dpid;
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// One value for each switch without a session.
#[derive(Debug, Default)]
pub struct Left<T>(Mutex<BTreeMap<Dpid, T>>);

impl<T: Default> Left<T> {
    pub fn keep(&self, dpid: Dpid, value: T) {
        let mut left = self.0.lock();
        if left.len() == MAX_LEFT {
            left.pop_first();
        }
        left.insert(dpid, value);
    }

    pub fn for_each(&self, mut visit: impl FnMut(Dpid, &T)) {
        self.0.lock().iter().for_each(|(dpid, value)| visit(*dpid, value));
    }

    /// Calls `look` with the value of a switch, if it has one. No session takes or leaves one meanwhile.
    pub(crate) fn look(&self, dpid: Dpid, look: impl FnOnce(&T)) {
        if let Some(value) = self.0.lock().get(&dpid) {
            look(value);
        }
    }

    pub fn take(&self, dpid: Dpid) -> T {
        self.0.lock().remove(&dpid).unwrap_or_default()
    }
}

/// Switches whose values are kept.
const MAX_LEFT: usize = 16_384;
