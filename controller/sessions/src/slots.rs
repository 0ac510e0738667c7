//! Limits concurrent inbound migrations, so that several sources cannot overload one fast target.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The node's slots for inbound migrations.
#[derive(Debug)]
pub struct MigrationSlots {
    free: Arc<Semaphore>,
    limit: usize,
}

impl MigrationSlots {
    /// Returns `limit` free slots.
    pub fn new(limit: usize) -> Self {
        Self { free: Arc::new(Semaphore::new(limit)), limit }
    }

    /// Takes a slot until the permit is dropped, or says why none is free.
    pub(crate) fn take(&self) -> Result<OwnedSemaphorePermit, String> {
        let full = || format!("it takes part in {} migrations already", self.limit);
        Arc::clone(&self.free).try_acquire_owned().map_err(|_| full())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_slot_can_be_taken_again() {
        let slots = MigrationSlots::new(1);
        let slot = slots.take().expect("there is one");
        assert!(slots.take().is_err());
        drop(slot);
        assert!(slots.take().is_ok());
    }
}
