//! The memory of the packet-ins that wait in all sessions of a node.
//!
//! A quarter of the budget is reserved, in equal parts. Beyond its part, a session may hold as much as is still free of the rest.
//! Flooding switches therefore get equal shares, and leave one such share free for the next burst. This is the rule for the shared buffers
//! of switches (Choudhury and Hahne, "Dynamic queue length thresholds", 1998). It needs one counter, and no lock.

use baton_metrics::clock::next_round;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

/// What waiting packet-ins may take, and what they have taken.
#[derive(Debug, Default)]
pub struct Budget {
    bytes: usize,
    taken: AtomicUsize,
    /// The most that was taken since memory was last given back to the system.
    peak: AtomicUsize,
    sessions: AtomicUsize,
}

/// One session's part of a budget.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Arc<Budget>,
    taken: usize,
}

/// Shares are counted in such steps, so sessions without a backlog write nothing that others read.
const STEP: usize = 4 << 10;
/// What a session may always hold: room for the largest message.
const LEAST: usize = 96 << 10;
/// Freed memory that is worth giving back.
const SURPLUS: usize = 4 << 20;
/// What a node needs without any waiting packet-ins.
const IDLE_NODE: usize = 128 << 20;
const LEAST_DEFAULT: usize = 4 << 20;
const RETURN_INTERVAL: Duration = Duration::from_secs(2);

impl Budget {
    /// Returns a budget of `bytes`, or else one that suits the memory that this process may have.
    pub fn new(bytes: Option<usize>) -> Arc<Self> {
        let limit = platform::memory_limit().and_then(|it| usize::try_from(it).ok());
        if let Some((bytes, limit)) = bytes.zip(limit).filter(|&(bytes, limit)| bytes > limit / 2) {
            tracing::warn!(
                bytes,
                limit,
                "limits.packet_memory_bytes is over half of this node's memory, so a flood may end the node; lower it"
            );
        }
        let bytes = bytes.or(limit.map(default_bytes));
        Arc::new(Self { bytes: bytes.unwrap_or(usize::MAX), ..Self::default() })
    }

    /// Returns its size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Gives memory back to the system after each flood, for the life of the process.
    pub async fn return_memory(self: Arc<Self>) {
        loop {
            next_round(RETURN_INTERVAL).await;
            let taken = self.taken.load(Relaxed);
            if self.peak.load(Relaxed) > 2 * taken + SURPLUS {
                self.peak.store(taken, Relaxed);
                // It fails only while the node stops.
                let _ = platform::spawn_blocking(platform::return_free_memory).await;
            }
        }
    }
}

/// Returns the budget for `limit` bytes of memory. A backlog that moves exists up to three times: kept, encoded and being sent.
fn default_bytes(limit: usize) -> usize {
    (limit / 4).min(limit.saturating_sub(IDLE_NODE) / 3).max(LEAST_DEFAULT)
}

impl Share {
    pub(crate) fn of(budget: &Arc<Budget>) -> Self {
        budget.sessions.fetch_add(1, Relaxed);
        Self { budget: Arc::clone(budget), taken: 0 }
    }

    /// Takes in what the session holds.
    pub(crate) fn set(&mut self, bytes: usize) {
        let bytes = bytes / STEP * STEP;
        let change = bytes.wrapping_sub(std::mem::replace(&mut self.taken, bytes));
        if change != 0 {
            let all = self.budget.taken.fetch_add(change, Relaxed).wrapping_add(change);
            self.budget.peak.fetch_max(all, Relaxed);
        }
    }

    /// Returns what it may hold at this moment.
    pub(crate) fn max_bytes(&self) -> usize {
        let Budget { bytes, taken, sessions, .. } = &*self.budget;
        let (reserved, of_others) = (bytes / 4, taken.load(Relaxed).saturating_sub(self.taken));
        // With half of what the others leave, it has as much as stays free.
        let shared = (bytes - reserved).saturating_sub(of_others) / 2;
        LEAST.max(reserved / sessions.load(Relaxed) + shared)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
        self.budget.sessions.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_leaves_a_small_node_what_it_needs_itself() {
        assert_eq!(
            [64, 128, 256, 512, 4_096].map(|it| default_bytes(it << 20) >> 20),
            [4, 4, 42, 128, 1_024]
        );
    }

    #[test]
    fn floods_share_the_budget_and_leave_room_for_a_quiet_switch() {
        for count in [1, 2, 200] {
            let budget = Budget::new(Some(128 << 20));
            let (quiet, mut floods) =
                (Share::of(&budget), Vec::from_iter((0..count).map(|_| Share::of(&budget))));
            for turn in 0..400 * count {
                let flood = &mut floods[turn % count];
                flood.set(flood.max_bytes().min(flood.taken + (200 << 10)));
                assert!(budget.taken.load(Relaxed) <= budget.bytes);
                assert!(quiet.max_bytes() >= budget.bytes / 4 / (count + 1));
            }
            assert!(floods.iter().all(|it| it.taken >= budget.bytes / 2 / (count + 1)), "{count}");
            drop(floods);
            assert_eq!(quiet.max_bytes(), 80 << 20);
        }
    }
}
