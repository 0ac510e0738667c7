//! Decides when a switch gets the overload meter: a flood that goes on is dropped where it arises, and costs nobody else anything.
//!
//! ```text
//!              packet-ins shed for AFTER       none shed for LEAVE_AFTER
//!   Nothing ─────────────────────────> Set ────────────────────────────────────> Nothing
//!      ^ found at the switch, left by an earlier owner ─^
//! ```

use super::rest::TICK_EVERY;
use network::Shedding;
use std::time::Duration;
use tables::{MeterChange, MeterStatus};

/// What this node has seen of one switch's excess. The times that decide follow the switch, as its [`Shedding`].
#[derive(Clone, Debug, Default)]
pub(super) struct Overload {
    /// Packet-ins that were shed until the last look.
    shed: u64,
    /// Whether time was counted at the last look.
    is_counting: bool,
    /// What the meter had dropped at the last reading. What came before the first one is an earlier owner's to count.
    dropped: Option<u64>,
}

/// How long packet-ins must have been shed.
const AFTER: Duration = Duration::from_secs(1);
/// How long none may have been shed.
const LEAVE_AFTER: Duration = Duration::from_secs(10);
/// Longest time without shedding in which a flood still counts as going on.
const LULL: Duration = Duration::from_millis(300);
/// Fewest packet-ins a second that a meter lets through.
const LEAST: u32 = 100;

impl Overload {
    /// Returns whether no time is being counted: there is no meter, and nothing was shed of late.
    pub(super) fn is_calm(&self) -> bool {
        !self.is_counting
    }

    /// Takes in that this node does not answer for the switch at the moment.
    pub(super) fn pause(&mut self) {
        *self = Self { shed: self.shed, ..Self::default() };
    }

    /// Takes in a reading of the meter; returns what it has dropped since the last one.
    pub(super) fn count(&mut self, dropped: u64) -> u64 {
        // Some switches count anew when the meter changes.
        self.dropped.replace(dropped).map_or(0, |last| dropped.checked_sub(last).unwrap_or(dropped))
    }

    /// Looks after a tick at how many packet-ins were shed so far, and how many a second there may be.
    pub(super) fn look(
        &mut self,
        times: &mut Shedding,
        shed: u64,
        ceiling: Option<u32>,
        meter: MeterStatus,
    ) -> Option<MeterChange> {
        let (over, is_set) = (ceiling.is_some() && shed > self.shed, meter.rate.is_some());
        let is_flooding = over || !times.over_for.is_zero();
        if is_flooding || is_set {
            times.calm_for = if over { Duration::ZERO } else { times.calm_for + TICK_EVERY };
            let goes_on = is_flooding && times.calm_for <= LULL;
            times.over_for = if goes_on { times.over_for + TICK_EVERY } else { Duration::ZERO };
        }
        (self.shed, self.is_counting) = (shed, is_set || !times.over_for.is_zero());
        if is_set && times.calm_for >= LEAVE_AFTER {
            return Some(MeterChange::Take);
        }
        let (flags, rate) = (meter.flags?, ceiling?.max(LEAST));
        match meter.rate {
            _ if !over || times.over_for < AFTER => None,
            None => {
                self.dropped = Some(0);
                Some(MeterChange::Set(rate, flags))
            }
            // A ceiling varies by less than this.
            Some(last) if last > rate + rate / 4 || last == 0 => {
                Some(MeterChange::Change(rate, flags))
            }
            Some(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MeterFlags;

    const FLAGS: MeterFlags = MeterFlags::PKTPS.union(MeterFlags::BURST);

    struct Switch(Overload, MeterStatus, Shedding);

    impl Switch {
        fn new(flags: Option<MeterFlags>, rate: Option<u32>) -> Self {
            Self(Overload::default(), MeterStatus { flags, rate }, Shedding::default())
        }

        /// Looks so many times, while this much is shed between looks.
        fn look(&mut self, times: usize, sheds: u64, ceiling: Option<u32>) -> Vec<MeterChange> {
            let Self(overload, meter, shedding) = self;
            let one = |_| {
                let change = overload.look(shedding, overload.shed + sheds, ceiling, *meter)?;
                meter.rate = match change {
                    MeterChange::Set(rate, _) | MeterChange::Change(rate, _) => Some(rate),
                    MeterChange::Take => None,
                };
                Some(change)
            };
            (0..times).filter_map(one).collect()
        }
    }

    #[test]
    fn a_flood_that_goes_on_is_metered_until_it_has_been_over_for_long() {
        let mut switch = Switch::new(Some(FLAGS), None);
        assert_eq!(switch.look(9, 50, Some(5_000)), []);
        assert_eq!(switch.look(9, 50, Some(5_000)), [MeterChange::Set(5_000, FLAGS)], "once");
        assert_eq!(switch.look(90, 0, None), []);
        assert_eq!(switch.look(1, 50, Some(5_000)), [], "not over yet");
        assert_eq!(switch.look(120, 0, None), [MeterChange::Take], "once");
        assert!(switch.0.is_calm());
    }

    #[test]
    fn a_short_flood_gets_no_meter() {
        let mut switch = Switch::new(Some(FLAGS), None);
        for _ in 0..10 {
            assert_eq!(switch.look(6, 50, Some(5_000)), []);
            assert_eq!(switch.look(6, 0, Some(5_000)), []);
        }
    }

    #[test]
    fn the_meter_follows_a_share_that_shrinks() {
        let mut switch = Switch::new(Some(FLAGS), None);
        switch.look(20, 50, Some(5_000));
        assert_eq!(switch.look(1, 50, Some(4_500)), []);
        assert_eq!(switch.look(2, 50, Some(2_000)), [MeterChange::Change(2_000, FLAGS)]);
    }

    #[test]
    fn what_an_earlier_owner_left_is_taken_away() {
        assert_eq!(Switch::new(None, Some(0)).look(120, 0, None), [MeterChange::Take]);
    }

    #[test]
    fn a_switch_without_meters_gets_none() {
        assert_eq!(Switch::new(None, None).look(100, 50, Some(5_000)), []);
    }
}
