//! How many of its own packet-ins a guest has at once. The others wait at the node, from where a hand-over can move them.
//!
//! Not every packet-in gets an answer, so echo requests between them show how far the guest has read. Ryu answers those before up
//! to 128 earlier packet-ins, so the pace of the guest's packet-outs counts too.

use std::collections::VecDeque;
use std::time::Duration;

/// Counts the packet-ins of one connection.
#[derive(Debug)]
pub(crate) struct Window {
    size: u64,
    /// Those that the relay has taken from the seat, has given to the guest, and knows to be read.
    taken: u64,
    given: u64,
    read: u64,
    /// `given` at the last tick.
    ticked_after: u64,
    /// The echo requests without a reply: `given` and the time when each was sent.
    echoes: VecDeque<(u64, Duration)>,
}

const LEAST: u64 = 16;
const MOST: u64 = 4_096;
/// The window grows while echoes return sooner than the first time, and shrinks when they take longer than the second. Both lie
/// above the 40 ms of a delayed TCP acknowledgement.
const ECHO_TIMES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(100));

impl Window {
    pub(crate) fn new() -> Self {
        Self { size: LEAST, taken: 0, given: 0, read: 0, ticked_after: 0, echoes: VecDeque::new() }
    }

    /// Returns how many further packet-ins the relay takes, if the guest has this [`work`](crate::stopwatch::Stopwatch::work).
    pub(crate) fn room_beside(&self, work: Option<(u64, Duration)>) -> usize {
        let Some((packets, each)) = work else { return self.room() };
        let most = LEAST.max(ECHO_TIMES.1.div_duration_f64(each) as u64);
        self.room().min(most.saturating_sub(packets + self.taken - self.given) as usize)
    }

    fn room(&self) -> usize {
        (self.read + self.size).saturating_sub(self.taken) as usize
    }

    pub(crate) fn take(&mut self) {
        self.taken += 1;
    }

    pub(crate) fn give(&mut self) {
        self.given += 1;
    }

    /// Returns whether half a window has been given since the last echo request.
    pub(crate) fn wants_echo(&self) -> bool {
        self.given - self.echoes.back().map_or(self.read, |(given, _)| *given) >= self.size / 2
    }

    pub(crate) fn note_request(&mut self, now: Duration) {
        self.echoes.push_back((self.given, now));
    }

    pub(crate) fn note_reply(&mut self, now: Duration) {
        let Some((given, sent_at)) = self.echoes.pop_front() else { return };
        let took = now.saturating_sub(sent_at);
        if took > ECHO_TIMES.1 {
            self.size = LEAST.max(self.size / 2);
        } else if took < ECHO_TIMES.0 && self.room() == 0 {
            self.size = MOST.min(self.size + self.size / 2);
        }
        self.read = given;
    }

    /// Shrinks a window that is not needed, because the next burst may be of slow packets.
    pub(crate) fn tick(&mut self) {
        let lately = self.given - std::mem::replace(&mut self.ticked_after, self.given);
        self.size = self.size.min(LEAST.max(lately));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the size after a flood for a guest that needs so long for each packet-in.
    fn size_with(each_us: u64) -> u64 {
        let (mut window, mut now) = (Window::new(), Duration::ZERO);
        for _ in 0..100 {
            for _ in 0..window.room() {
                window.take();
                window.give();
                if window.wants_echo() {
                    window.note_request(now);
                }
            }
            now = Duration::from_micros(window.echoes[0].0 * each_us);
            window.note_reply(now);
        }
        window.size
    }

    #[test]
    fn a_guest_gets_about_a_tenth_of_a_second_of_work() {
        assert_eq!((size_with(10_000), size_with(1)), (LEAST, MOST));
        assert!((25..=200).contains(&size_with(1_000)), "{}", size_with(1_000));
    }
}
