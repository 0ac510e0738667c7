//! The memory that inputs may take while they are read and parsed, at all listeners together.
//!
//! A listener estimates what an input will take, and reserves that first. All reservations together get two thirds of what the
//! process may still take. A node with much memory therefore serves the largest inputs, and one with little refuses them.

pub mod cost;
pub mod streams;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicUsize, Ordering};
use tonic::Status;

/// Memory for one input, until it is dropped.
#[derive(Debug, Default)]
pub struct Reservation {
    bytes: usize,
}

/// Why an input cannot have its memory.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NoMemory {
    /// It is too large for this node.
    #[error(
        "reading it may take {} MiB of memory, and the node can spare {} MiB: nothing was changed; next: split it, or give the node more memory",
        .needed >> 20, .budget >> 20
    )]
    TooLarge {
        /// The estimate, in bytes.
        needed: usize,
        /// What all inputs may take, in bytes.
        budget: usize,
    },
    /// Other inputs have the memory.
    #[error(
        "the inputs that the node is reading take all memory that it can spare: nothing was changed; next: try again, or split it"
    )]
    Busy,
}

impl Reservation {
    /// Makes it hold at least `bytes`. After an error it holds what it held before.
    pub fn grow_to(&mut self, bytes: usize) -> Result<(), NoMemory> {
        if bytes <= self.bytes.max(UNCOUNTED_BYTES) {
            return Ok(());
        }
        // The margin saves an input that arrives in pieces from asking the system for each.
        let needed = bytes.saturating_add(bytes / 16);
        let more = needed - self.bytes;
        let take = |budget| {
            let add = |all: usize| all.checked_add(more).filter(|all| *all <= budget);
            RESERVED.try_update(Ordering::Relaxed, Ordering::Relaxed, add).map_err(|_| budget)
        };
        match take(LEAST_BUDGET).or_else(|_| take(budget())) {
            Ok(_) => self.bytes = needed,
            // A third may be the request's own body.
            Err(budget) if needed <= budget / 3 * 2 => return Err(NoMemory::Busy),
            Err(budget) => return Err(NoMemory::TooLarge { needed, budget }),
        }
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if self.bytes > 0 {
            RESERVED.fetch_sub(self.bytes, Ordering::Relaxed);
        }
    }
}

impl From<NoMemory> for Status {
    fn from(error: NoMemory) -> Self {
        match error {
            NoMemory::TooLarge { .. } => Self::resource_exhausted(error.to_string()),
            NoMemory::Busy => Self::unavailable(error.to_string()),
        }
    }
}

fn budget() -> usize {
    let free = platform::free_memory().and_then(|free| usize::try_from(free).ok());
    (free.unwrap_or(usize::MAX) / 3 * 2).max(LEAST_BUDGET)
}

/// The bytes of all reservations. The limits are those of the process, so its nodes share this.
static RESERVED: AtomicUsize = AtomicUsize::new(0);
/// What inputs may take however little is free: the allocator keeps freed memory, which the system counts as taken.
const LEAST_BUDGET: usize = 16 << 20;
/// An input of this size is never refused, so ordinary requests work beside large ones.
const UNCOUNTED_BYTES: usize = 16 << 10;
