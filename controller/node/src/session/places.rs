//! How many hand-overs this node is a candidate of at once, so that several sources cannot stampede one fast target.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The node's places for inbound hand-overs.
#[derive(Debug)]
pub(crate) struct Places {
    free: Arc<Semaphore>,
    limit: usize,
}

/// A place, taken until it is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    _permit: OwnedSemaphorePermit,
}

impl Places {
    pub(crate) fn new(limit: usize) -> Self {
        Self { free: Arc::new(Semaphore::new(limit)), limit }
    }

    /// Returns a place, or says why there is none.
    pub(crate) fn take(&self) -> Result<Place, String> {
        let full = || format!("it takes part in {} migrations already", self.limit);
        let permit = Arc::clone(&self.free).try_acquire_owned();
        permit.map(|permit| Place { _permit: permit }).map_err(|_| full())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_that_is_given_back_can_be_taken_again() {
        let places = Places::new(1);
        let place = places.take().expect("there is one");
        assert!(places.take().is_err());
        drop(place);
        assert!(places.take().is_ok());
    }
}
