//! Who has to be held back, and how far: decided some 20 times a second from what each switch asks.
//!
//! ```text
//!             busy, and one asks for more than twice its part
//!   Free ───────────────────────────────────────────────────────> Pressed: who asks for more than its
//!     <───────────────────────────────────────────────────────    share gets that; nobody else notices
//!             nobody asks for too much any more, for a second
//! ```
//!
//! Shares are max-min fair, first among tenants, then among the switches of each. What is divided is nearly as much as the
//! processors were good for in the best of late: what they can do is seen through what disturbs them, and whoever is held back
//! takes turns, so that the others wait for one of these at most.
//! Where all ask for as much as they can get there is nobody to protect, and nothing is held back but by TCP. Whoever asks for
//! nearly all that there is gets it, under a ceiling that is not in its way: its session takes turns then.

use super::share::level;
use crate::registry::Cause;
use crate::registry::Ceiling;
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;

/// Finds the ceilings of all switches of this node.
#[derive(Debug, Default)]
pub(super) struct Regulator {
    tenant_rate: Option<u32>,
    switches: BTreeMap<Dpid, Flow>,
    /// Packet-ins a second that the processors are good for.
    capacity: f64,
    /// For how long one has asked for too much while there was not enough.
    pressed_for: Duration,
    /// For how long nobody has asked for more than its share; `None` without pressure.
    calm_for: Option<Duration>,
}

/// What a switch has sent so far, as its session tells.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Sighting {
    pub(super) dpid: Dpid,
    /// Whom it belongs to; empty for nobody in particular.
    pub(super) tenant: String,
    /// Packet-ins received, those that were shed included.
    pub(super) received: u64,
    /// Packet-ins that were shed.
    pub(super) shed: u64,
}

/// What is known of one switch.
#[derive(Clone, Debug)]
struct Flow {
    tenant: String,
    received: u64,
    shed: u64,
    /// Packet-ins a second that it asks, and that are answered; smoothed.
    asks: f64,
    answered: f64,
}

/// Processors count as full from this share of their time on.
const FULL: f64 = 0.90;
/// What is divided under pressure, in terms of what full processors answer.
const TARGET: f64 = 0.98;
/// Weight of the last round against all before.
const NEWS: f64 = 0.3;
/// The same where processors seem to be good for less than they were.
const BAD_NEWS: f64 = 0.03;
/// How long one must have asked for too much before it is held back.
const PATIENCE: Duration = Duration::from_millis(300);
/// How long all must have been content before nobody is.
const CALM: Duration = Duration::from_secs(1);
/// Packet-ins a second below which a switch does not count among those who ask.
const ASKS_SOMETHING: f64 = 1.0;
/// Who asks for so many times an equal part asks for too much.
const GREED: f64 = 2.0;
/// The same where two ask: twice a half is everything.
const GREED_OF_TWO: f64 = 1.5;
/// Packet-ins a second that anybody may ask for.
const LEAST: f64 = 1_000.0;

impl Regulator {
    /// Returns a regulator that knows of no switch yet; `tenant_rate` bounds each tenant, in packet-ins a second.
    pub(super) fn new(tenant_rate: Option<u32>) -> Self {
        Self { tenant_rate, ..Self::default() }
    }

    /// Takes in what was seen `elapsed` after the last time, with processors that were busy for this share of it; returns
    /// what each switch may have.
    pub(super) fn handle(
        &mut self,
        elapsed: Duration,
        busy: f64,
        seen: Vec<Sighting>,
    ) -> Vec<(Dpid, Ceiling)> {
        self.note(elapsed, seen);
        self.weigh(elapsed, busy);
        let (bounds, is_unfair) = (self.ceilings(), self.is_unfair());
        if let Some(calm_for) = &mut self.calm_for {
            let greedy = |(_, ceiling): &(Dpid, Ceiling)| ceiling.cause() == Some(Cause::Share);
            // Where all have come to ask alike there is nobody to protect any more.
            let presses = is_unfair && bounds.iter().any(greedy);
            *calm_for = if presses { Duration::ZERO } else { *calm_for + elapsed };
            self.calm_for = self.calm_for.filter(|calm_for| *calm_for < CALM);
        }
        bounds
    }

    fn note(&mut self, elapsed: Duration, seen: Vec<Sighting>) {
        let mut before = std::mem::take(&mut self.switches);
        for Sighting { dpid, tenant, received, shed } in seen {
            let seconds = elapsed.as_secs_f64().max(1e-3);
            // One that begins anew counts from zero.
            let last = before.remove(&dpid).filter(|last| last.received <= received);
            let flow = match last {
                Some(last) => {
                    let asked = (received - last.received) as f64;
                    let answered = asked - shed.saturating_sub(last.shed) as f64;
                    let asks = last.asks + NEWS * (asked / seconds - last.asks);
                    let answered = last.answered + NEWS * (answered / seconds - last.answered);
                    Flow { tenant, received, shed, asks, answered }
                }
                None => Flow { tenant, received, shed, asks: 0.0, answered: 0.0 },
            };
            self.switches.insert(dpid, flow);
        }
    }

    /// Finds out whether there is pressure, and what there is to divide.
    fn weigh(&mut self, elapsed: Duration, busy: f64) {
        let answered: f64 = self.switches.values().map(|flow| flow.answered).sum();
        let good_for = answered * TARGET / busy.clamp(0.1, 1.0);
        if self.calm_for.is_some() {
            let weight = if good_for > self.capacity { NEWS } else { BAD_NEWS };
            self.capacity += weight * (good_for - self.capacity);
            return;
        }
        let pressed = busy >= FULL && self.is_unfair();
        self.pressed_for = if pressed { self.pressed_for + elapsed } else { Duration::ZERO };
        if self.pressed_for >= PATIENCE {
            (self.capacity, self.calm_for) = (good_for, Some(Duration::ZERO));
            self.pressed_for = Duration::ZERO;
        }
    }

    /// Returns whether a switch asks for far more than others, or a tenant.
    fn is_unfair(&self) -> bool {
        let mut tenants: BTreeMap<&str, f64> = BTreeMap::new();
        for flow in self.switches.values() {
            *tenants.entry(&flow.tenant).or_default() += flow.asks;
        }
        one_is_greedy(self.switches.values().map(|flow| flow.asks))
            || one_is_greedy(tenants.into_values())
    }

    fn ceilings(&self) -> Vec<(Dpid, Ceiling)> {
        let mut tenants: BTreeMap<&str, Vec<(Dpid, u64)>> = BTreeMap::new();
        for (&dpid, flow) in &self.switches {
            tenants.entry(&flow.tenant).or_default().push((dpid, flow.asks as u64));
        }
        let sum = |switches: &[(Dpid, u64)]| switches.iter().map(|(_, asks)| asks).sum();
        let capacity = self.calm_for.map(|_| self.capacity as u64);
        let divided = capacity.map(|all| level(all, tenants.values().map(|asks| sum(asks))));
        let bounds = |(tenant, switches): (&str, Vec<(Dpid, u64)>)| {
            let share = divided.map(|share| (share.max(LEAST as u64), Cause::Share));
            // Nobody in particular is no tenant: there is nobody to be bounded together.
            let rate = self.tenant_rate.filter(|_| !tenant.is_empty());
            let rate = rate.map(|rate| (u64::from(rate), Cause::Tenant));
            let least = share.into_iter().chain(rate).min_by_key(|(bound, _)| *bound);
            divide(least, switches)
        };
        tenants.into_iter().flat_map(bounds).collect()
    }
}

/// Returns whether one of those that ask something asks for far more than an equal part of all that is asked.
fn one_is_greedy(asks: impl Iterator<Item = f64>) -> bool {
    let asking: Vec<f64> = asks.filter(|asks| *asks >= ASKS_SOMETHING).collect();
    let greed = match asking.len() {
        0 | 1 => return false,
        2 => GREED_OF_TWO / 2.0,
        several => GREED / several as f64,
    };
    let all: f64 = asking.iter().sum();
    asking.into_iter().any(|asks| asks > LEAST.max(greed * all))
}

/// Returns what the switches of one tenant may have of what that may have together.
fn divide(bound: Option<(u64, Cause)>, switches: Vec<(Dpid, u64)>) -> Vec<(Dpid, Ceiling)> {
    let asks = || switches.iter().map(|(_, asks)| *asks);
    let Some((bound, cause)) = bound else {
        return switches.iter().map(|&(dpid, _)| (dpid, Ceiling::NONE)).collect();
    };
    let share = level(bound, asks());
    let ceiling = |asks: u64| match cause {
        _ if asks > share => Ceiling::at(share, cause),
        // What is asked of it may grow before the next round.
        Cause::Tenant => Ceiling::at(bound, cause),
        // It gets all that it asks for, but in turns: others do not wait for all that it has sent at once.
        Cause::Share if asks > share / 4 * 3 => Ceiling::at(share, cause),
        Cause::Share | Cause::Switch => Ceiling::NONE,
    };
    switches.iter().map(|&(dpid, asks)| (dpid, ceiling(asks))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND: Duration = Duration::from_millis(50);

    /// Switches that ask so much, and how much of it is answered.
    struct World {
        regulator: Regulator,
        asked: Vec<(&'static str, u64)>,
        received: Vec<u64>,
        shed: Vec<u64>,
        ceilings: Vec<Ceiling>,
        /// Packet-ins a second that the processors can answer.
        power: f64,
    }

    impl World {
        fn new(power: f64, tenant_rate: Option<u32>, asked: &[(&'static str, u64)]) -> Self {
            let (asked, n) = (asked.to_vec(), asked.len());
            let regulator = Regulator::new(tenant_rate);
            let ceilings = vec![Ceiling::NONE; n];
            Self { regulator, asked, received: vec![0; n], shed: vec![0; n], ceilings, power }
        }

        /// Lets some rounds go by; what the processors cannot answer is not read.
        fn pass(&mut self, rounds: usize) -> Vec<Option<u32>> {
            for _ in 0..rounds {
                let admitted = |(asks, ceiling): (&(_, u64), &Ceiling)| {
                    asks.1.min(ceiling.per_second().map_or(u64::MAX, u64::from))
                };
                let wanted: Vec<u64> =
                    self.asked.iter().zip(&self.ceilings).map(admitted).collect();
                let all: u64 = wanted.iter().sum();
                let level = level(self.power as u64, wanted.iter().copied());
                let busy = (all as f64 / self.power).min(1.0);
                let mut seen = vec![];
                for (n, &(tenant, asks)) in self.asked.iter().enumerate() {
                    let answered = wanted[n].min(level) / 20;
                    // What is held back by a ceiling is read and shed.
                    let shed = (asks / 20).saturating_sub(wanted[n] / 20);
                    self.received[n] += answered + shed;
                    self.shed[n] += shed;
                    let (received, shed) = (self.received[n], self.shed[n]);
                    let (dpid, tenant) = (Dpid(n as u64), tenant.to_owned());
                    seen.push(Sighting { dpid, tenant, received, shed });
                }
                let ceilings = self.regulator.handle(ROUND, busy, seen);
                for (dpid, ceiling) in ceilings {
                    self.ceilings[dpid.0 as usize] = ceiling;
                }
            }
            self.ceilings.iter().map(|ceiling| ceiling.per_second()).collect()
        }
    }

    #[test]
    fn one_that_floods_gets_what_the_others_leave_and_these_notice_nothing() {
        let mut asked = vec![("", 10_000); 10];
        asked[3] = ("", 1_000_000);
        let mut world = World::new(400_000.0, None, &asked);
        let ceilings = world.pass(100);
        let flood = ceilings[3].expect("it is held back");
        assert!(
            (280_000..306_000).contains(&flood),
            "{flood} of 310,000 that are left, but for 2 %"
        );
        assert_eq!(ceilings.iter().flatten().count(), 1, "{ceilings:?}");
        world.asked[3].1 = 10_000;
        assert_eq!(world.pass(60), [None; 10], "it is over");
    }

    #[test]
    fn equals_are_left_alone_however_much_they_ask() {
        let mut world = World::new(400_000.0, None, &[("", 1_000_000); 8]);
        assert_eq!(world.pass(100), [None; 8]);
        let mut alone = World::new(400_000.0, None, &[("", 1_000_000)]);
        assert_eq!(alone.pass(100), [None]);
    }

    #[test]
    fn who_came_first_is_held_back_only_until_the_others_ask_as_much() {
        let mut asked = vec![("", 2_000); 8];
        asked[0].1 = 1_000_000;
        let mut world = World::new(400_000.0, None, &asked);
        assert!(world.pass(30)[0].is_some());
        world.asked = vec![("", 1_000_000); 8];
        assert_eq!(world.pass(60), [None; 8]);
    }

    #[test]
    fn nobody_is_held_back_while_there_is_enough() {
        let mut world = World::new(400_000.0, None, &[("", 300_000), ("", 5_000), ("", 5_000)]);
        assert_eq!(world.pass(100), [None; 3]);
    }

    #[test]
    fn who_asks_for_nearly_all_there_is_gets_it_in_turns() {
        let asked = [("", 370_000), ("", 5_000), ("", 5_000)];
        let ceilings = World::new(400_000.0, None, &asked).pass(100);
        assert!(matches!(ceilings[0], Some(370_000..=390_000)), "{ceilings:?}");
        assert_eq!(ceilings[1..], [None; 2]);
    }

    #[test]
    fn two_of_which_one_floods_are_told_apart() {
        let mut world = World::new(400_000.0, None, &[("", 1_000_000), ("", 5_000)]);
        let ceilings = world.pass(100);
        assert!(ceilings[0].is_some() && ceilings[1].is_none(), "{ceilings:?}");
    }

    #[test]
    fn a_tenant_with_many_switches_gets_no_more_than_one_with_few() {
        let mut asked = vec![("blue", 100_000); 9];
        asked.push(("red", 150_000));
        let mut world = World::new(400_000.0, None, &asked);
        let ceilings = world.pass(200);
        assert_eq!(ceilings[9], None, "red asks for less than a half");
        let blue: u32 = ceilings[..9].iter().flatten().sum();
        assert!((230_000..=250_000).contains(&blue), "{blue} of 250,000: {ceilings:?}");
    }

    #[test]
    fn a_tenant_s_rate_binds_its_switches_together_without_any_pressure() {
        let asked = [("blue", 8_000), ("blue", 1_000), ("", 9_000), ("red", 100)];
        let mut world = World::new(400_000.0, Some(5_000), &asked);
        let ceilings = world.pass(50);
        assert_eq!(ceilings[2], None, "it belongs to nobody");
        assert!(matches!(ceilings[0], Some(3_900..=4_100)), "{ceilings:?}");
        assert_eq!(ceilings[3], Some(5_000), "as much as it may ever have");
    }

    #[test]
    fn a_switch_that_begins_anew_asks_for_nothing_yet() {
        let mut regulator = Regulator::default();
        let sighting =
            |received| vec![Sighting { dpid: Dpid(1), tenant: String::new(), received, shed: 0 }];
        regulator.handle(ROUND, 0.5, sighting(1_000_000));
        regulator.handle(ROUND, 0.5, sighting(10));
        assert!(regulator.switches[&Dpid(1)].asks < 1.0);
        regulator.handle(ROUND, 0.5, vec![]);
        assert!(regulator.switches.is_empty(), "who is gone is forgotten");
    }
}
