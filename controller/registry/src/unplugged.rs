//! Broadcasts unplugged hosts to all sessions of this node, because they may reappear anywhere.

use network::Station;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Notify;

/// The last [`MAX_KEPT`] ports that went down with hosts behind them.
///
/// Sessions check at every tick. Without a new event that costs one atomic load and no lock.
#[derive(Debug, Default)]
pub struct Unplugged {
    /// Number of events so far.
    count: AtomicU64,
    last: Mutex<VecDeque<Arc<[Station]>>>,
    added: Notify,
}

/// Events kept for sessions to read. If more occur within 100 ms, their addresses age out instead.
const MAX_KEPT: usize = 1_024;

impl Unplugged {
    /// Notifies every session of the hosts that were behind one port.
    pub fn notify(&self, stations: &[Station]) {
        let mut last = self.last.lock();
        if last.len() == MAX_KEPT {
            last.pop_front();
        }
        last.push_back(stations.into());
        self.count.fetch_add(1, Ordering::Release);
        self.added.notify_one();
    }

    /// Waits until an event was added since the last wait.
    pub async fn changed(&self) {
        self.added.notified().await;
    }

    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    /// Returns the events after `cursor`, and advances it.
    pub fn since(&self, cursor: &mut u64) -> Vec<Arc<[Station]>> {
        if self.count() == *cursor {
            return Vec::new();
        }
        let last = self.last.lock();
        // The count matches the queue while the lock is held.
        let count = self.count();
        let added = usize::try_from(count - *cursor).unwrap_or(usize::MAX).min(last.len());
        *cursor = count;
        last.range(last.len() - added..).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MacAddr;

    fn station(number: u8) -> Station {
        Station { vlan: 0, address: MacAddr([2, 0, 0, 0, 0, number]) }
    }

    #[test]
    fn each_session_reads_each_event_once() {
        let unplugged = Unplugged::default();
        let mut early = unplugged.count();
        unplugged.notify(&[station(1)]);
        let mut late = unplugged.count();
        unplugged.notify(&[station(2), station(3)]);
        let (one, two): (&[_], &[_]) = (&[station(1)], &[station(2), station(3)]);
        assert_eq!(
            unplugged.since(&mut early).iter().map(|it| &it[..]).collect::<Vec<_>>(),
            [one, two]
        );
        assert_eq!(unplugged.since(&mut late).iter().map(|it| &it[..]).collect::<Vec<_>>(), [two]);
        assert!(unplugged.since(&mut early).is_empty() && unplugged.since(&mut late).is_empty());
    }

    #[test]
    fn the_history_is_bounded() {
        let unplugged = Unplugged::default();
        let mut cursor = 0;
        (0..MAX_KEPT + 5).for_each(|_| unplugged.notify(&[station(1)]));
        assert_eq!(unplugged.since(&mut cursor).len(), MAX_KEPT);
        assert_eq!(cursor, MAX_KEPT as u64 + 5);
    }
}
