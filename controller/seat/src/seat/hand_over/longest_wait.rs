//! The waiting time that a node tells its rivals in a race.

use std::ops::Sub;
use std::time::Duration;

/// The longest wait of a packet-in that the sessions of a node have lately reported. `T` is a point in time.
#[derive(Debug)]
pub struct LongestWait<T>(Option<(Duration, T)>);

/// How long a report counts. A session with a backlog reports every 100 ms.
const TTL: Duration = Duration::from_millis(250);

impl<T: Copy + Sub<Output = Duration>> LongestWait<T> {
    /// Records how long the oldest packet-in of a switch has waited.
    pub fn note(&mut self, wait: Duration, now: T) {
        if self.0.is_none_or(|(known, at)| wait >= known || now - at >= TTL / 2) {
            self.0 = Some((wait, now));
        }
    }

    /// Returns the wait, unless all reports are too old.
    pub fn get(&self, now: T) -> Option<Duration> {
        self.0.filter(|(_, at)| now - *at < TTL).map(|(wait, _)| wait)
    }
}

impl<T> Default for LongestWait<T> {
    fn default() -> Self {
        Self(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_wait_outlasts_one_period_of_shorter_ones() {
        let (mut longest, ms) = (LongestWait::default(), Duration::from_millis);
        for (at, wait, expected) in [(0, 5, 5), (10, 40, 40), (110, 7, 40), (210, 6, 6)] {
            longest.note(ms(wait), ms(at));
            assert_eq!(longest.get(ms(at)), Some(ms(expected)));
        }
        assert_eq!(longest.get(ms(210) + TTL), None);
    }
}
