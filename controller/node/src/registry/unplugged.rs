//! Hosts that were unplugged from some switch, as every session of this node is to hear: they may be anywhere now.

use network::Station;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Notify;

/// The last [`MAX_KEPT`] ports that went down with hosts behind them.
///
/// Sessions look at every tick. Most of the time there is nothing new, which costs them one load and no lock.
#[derive(Debug, Default)]
pub(crate) struct Unplugged {
    /// How many there were so far.
    told: AtomicU64,
    last: Mutex<VecDeque<Arc<[Station]>>>,
    news: Notify,
}

/// Ports whose hosts are remembered until every session has looked; more within 100 ms are left to the age of addresses.
const MAX_KEPT: usize = 1_024;

impl Unplugged {
    /// Tells every session of this node of what was behind one port.
    pub(crate) fn tell(&self, stations: &[Station]) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.len() == MAX_KEPT {
            last.pop_front();
        }
        last.push_back(stations.into());
        self.told.fetch_add(1, Ordering::Release);
        self.news.notify_one();
    }

    /// Waits until something was told since the last wait.
    pub(crate) async fn changed(&self) {
        self.news.notified().await;
    }

    /// Returns how many ports were told of so far.
    pub(crate) fn told(&self) -> u64 {
        self.told.load(Ordering::Acquire)
    }

    /// Returns what was told since `heard` ports were, and counts it there.
    pub(crate) fn since(&self, heard: &mut u64) -> Vec<Arc<[Station]>> {
        if self.told() == *heard {
            return Vec::new();
        }
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        // Under the lock both go together.
        let told = self.told();
        let news = usize::try_from(told - *heard).unwrap_or(usize::MAX).min(last.len());
        *heard = told;
        last.range(last.len() - news..).cloned().collect()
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
    fn each_session_hears_everything_once() {
        let unplugged = Unplugged::default();
        let mut early = unplugged.told();
        unplugged.tell(&[station(1)]);
        let mut late = unplugged.told();
        unplugged.tell(&[station(2), station(3)]);
        let (one, two): (&[_], &[_]) = (&[station(1)], &[station(2), station(3)]);
        assert_eq!(
            unplugged.since(&mut early).iter().map(|it| &it[..]).collect::<Vec<_>>(),
            [one, two]
        );
        assert_eq!(unplugged.since(&mut late).iter().map(|it| &it[..]).collect::<Vec<_>>(), [two]);
        assert!(unplugged.since(&mut early).is_empty() && unplugged.since(&mut late).is_empty());
    }

    #[test]
    fn what_is_kept_is_bounded() {
        let unplugged = Unplugged::default();
        let mut heard = 0;
        (0..MAX_KEPT + 5).for_each(|_| unplugged.tell(&[station(1)]));
        assert_eq!(unplugged.since(&mut heard).len(), MAX_KEPT);
        assert_eq!(heard, MAX_KEPT as u64 + 5);
    }
}
