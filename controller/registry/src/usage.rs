//! The load that a switch puts on its owner, smoothed.

use std::time::Duration;

/// A switch's load: totals since its session began, or rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Usage {
    /// Packet-ins, those that were shed included.
    pub packet_ins: f64,
    /// Packet-ins that were shed.
    pub shed: f64,
    /// Messages in both directions.
    pub messages: f64,
    /// Seconds that were spent on packet-ins.
    pub processor: f64,
}

/// Turns totals into rates: an average at first, which forgets exponentially once it spans `WINDOW`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Smoother {
    last: Option<(Usage, Duration)>,
    spans: Duration,
    rates: Usage,
}

const WINDOW: Duration = Duration::from_secs(5);

impl Smoother {
    /// Records the totals as of `now`.
    pub fn note(&mut self, totals: Usage, now: Duration) {
        let Some((before, then)) = self.last.replace((totals, now)).filter(|it| it.1 < now) else {
            return;
        };
        let spans = self.spans + (now - then);
        let follow = |of: fn(&Usage) -> f64| {
            (of(&self.rates) * self.spans.as_secs_f64() + of(&totals) - of(&before))
                / spans.as_secs_f64()
        };
        self.rates = Usage {
            packet_ins: follow(|it| it.packet_ins),
            shed: follow(|it| it.shed),
            messages: follow(|it| it.messages),
            processor: follow(|it| it.processor),
        };
        self.spans = spans.min(WINDOW);
    }

    /// Returns the usage of one second.
    pub(crate) fn rates(&self) -> Usage {
        self.rates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_owner_knows_the_rate_at_once_and_a_flood_that_is_over_fades() {
        let mut smoother = Smoother::default();
        let mut rate_at = |second: u32| {
            let packet_ins = 5_000.0 + 100.0 * f64::from(second.min(10));
            smoother
                .note(Usage { packet_ins, ..Usage::default() }, Duration::from_secs(second.into()));
            smoother.rates().packet_ins.round()
        };
        let rates: Vec<f64> = (0..=40).map(&mut rate_at).collect();
        assert_eq!([0, 1, 10, 11, 40].map(|second| rates[second]), [0.0, 100.0, 100.0, 83.0, 0.0]);
    }
}
