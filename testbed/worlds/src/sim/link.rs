//! One direction of a connection: what is sent arrives later, in the order in which it was sent.

use super::event_queue::Micros;
use crate::seeded::Seeded;

/// One direction of a connection.
#[derive(Clone, Debug)]
pub(super) struct Link {
    mean: Micros,
    last_arrival: Micros,
}

/// The time that an overloaded application or guest needs for a packet.
pub(super) const SLOW_ANSWER: Micros = 4_000;

impl Link {
    pub(super) fn new(mean: Micros) -> Self {
        Self { mean, last_arrival: 0 }
    }

    /// Returns a mean delay: mostly as within a data centre, sometimes as across a country.
    pub(super) fn draw_mean(rng: &mut Seeded) -> Micros {
        match rng.number_below(4) {
            0 => rng.between(20, 100),
            1 | 2 => rng.between(100, 1_000),
            _ => rng.between(1_000, 5_000),
        }
    }

    /// Delays all that is sent from now on by one slow answer.
    pub(super) fn work(&mut self, now: Micros) {
        self.last_arrival = self.last_arrival.max(now) + SLOW_ANSWER;
    }

    /// Returns when what is sent now arrives.
    pub(super) fn arrival(&mut self, now: Micros, rng: &mut Seeded) -> Micros {
        let mut delay = self.mean / 2 + rng.around(self.mean / 2);
        if rng.one_in(256) {
            // A retransmission, or a reader that was busy.
            delay += rng.between(1_000, 30_000);
        }
        self.last_arrival = self.last_arrival.max(now + delay);
        self.last_arrival
    }
}
