//! Limits concurrent inbound migrations, so that several sources cannot overload one fast target.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The node's slots for inbound migrations.
#[derive(Debug)]
pub(crate) struct Places {
    free: Arc<Semaphore>,
    limit: usize,
}

impl Places {
    pub(crate) fn new(limit: usize) -> Self {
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
        let places = Places::new(1);
        let slot = places.take().expect("there is one");
        assert!(places.take().is_err());
        drop(slot);
        assert!(places.take().is_ok());
    }
}
