//! Computes each switch's ceiling from its demand, about 20 times a second.
//!
//! ```text
//!             saturated, and one demand is over twice the equal share
//!   Free ───────────────────────────────────────────────────────> Limiting: only switches above
//!     <───────────────────────────────────────────────────────    their share get a ceiling
//!             no unfair demand for a second
//! ```
//!
//! Shares are max-min fair, first among tenants, then among each tenant's switches. The capacity to divide is just below the best
//! recent throughput, because interference only lowers a measurement. A limited session yields after each quantum, so others wait for
//! one quantum at most. If all switches flood equally, none needs protection and only TCP limits them. A switch that demands nearly
//! all the capacity gets it, under a ceiling that only makes its session yield.

use super::share::level;
use baton_registry::{Cause, Ceiling};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;

/// Finds the ceilings of all switches of this node.
#[derive(Debug, Default)]
pub(super) struct Regulator {
    tenant_rate: Option<u32>,
    switches: BTreeMap<Dpid, Rates>,
    /// Packet-ins a second that the processors can handle.
    capacity: f64,
    /// How long demand has been unfair while the processors were saturated.
    overloaded_for: Duration,
    /// How long no switch has exceeded its share; `None` while shares are not enforced.
    fair_for: Option<Duration>,
}

/// The counters of one session.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Sample {
    pub(super) dpid: Dpid,
    /// Empty if the switch has no tenant.
    pub(super) tenant: String,
    /// Packet-ins received, those that were shed included.
    pub(super) received: u64,
    /// Packet-ins that were shed.
    pub shed: u64,
}

/// The last counters and the rates of one switch.
#[derive(Clone, Debug)]
struct Rates {
    tenant: String,
    received: u64,
    shed: u64,
    /// Packet-ins a second received and answered, smoothed.
    demand: f64,
    answered: f64,
}

/// Load from which processors count as saturated.
const FULL: f64 = 0.90;
/// Fraction of the saturated throughput that is divided.
const TARGET: f64 = 0.98;
/// Weight of the newest sample in moving averages.
const WEIGHT: f64 = 0.3;
/// The weight of a sample that lowers the capacity.
const DECREASE_WEIGHT: f64 = 0.03;
/// How long unfair overload lasts before shares are enforced.
const LIMIT_AFTER: Duration = Duration::from_millis(300);
/// How long all switches stay within their shares before limits are lifted.
const LIFT_AFTER: Duration = Duration::from_secs(1);
/// Packet-ins a second below which a switch counts as idle.
const MIN_ACTIVE: f64 = 1.0;
/// A demand above this multiple of the equal share is unfair.
const UNFAIR_FACTOR: f64 = 2.0;
/// The factor for two demands, where twice the equal share would be everything.
const UNFAIR_FACTOR_OF_TWO: f64 = 1.5;
/// Packet-ins a second that never count as unfair.
const MIN_SHARE: f64 = 1_000.0;

impl Regulator {
    /// Returns a regulator that knows of no switch yet; `tenant_rate` bounds each tenant, in packet-ins a second.
    pub(super) fn new(tenant_rate: Option<u32>) -> Self {
        Self { tenant_rate, ..Self::default() }
    }

    /// Returns each switch's ceiling, given samples taken `elapsed` after the last and the processor load `busy` (0 to 1).
    pub(super) fn handle(
        &mut self,
        elapsed: Duration,
        busy: f64,
        seen: Vec<Sample>,
    ) -> Vec<(Dpid, Ceiling)> {
        self.update_rates(elapsed, seen);
        self.update_capacity(elapsed, busy);
        let (bounds, is_unfair) = (self.ceilings(), self.is_unfair());
        if let Some(fair_for) = &mut self.fair_for {
            let greedy = |(_, ceiling): &(Dpid, Ceiling)| ceiling.cause() == Some(Cause::Share);
            // Once demands are equal, no switch needs protection.
            let is_limiting = is_unfair && bounds.iter().any(greedy);
            *fair_for = if is_limiting { Duration::ZERO } else { *fair_for + elapsed };
            self.fair_for = self.fair_for.filter(|fair_for| *fair_for < LIFT_AFTER);
        }
        bounds
    }

    fn update_rates(&mut self, elapsed: Duration, seen: Vec<Sample>) {
        let mut before = std::mem::take(&mut self.switches);
        for Sample { dpid, tenant, received, shed } in seen {
            let seconds = elapsed.as_secs_f64().max(1e-3);
            // A new session counts from zero.
            let last = before.remove(&dpid).filter(|last| last.received <= received);
            let rates = match last {
                Some(last) => {
                    let asked = (received - last.received) as f64;
                    let answered = asked - shed.saturating_sub(last.shed) as f64;
                    let demand = last.demand + WEIGHT * (asked / seconds - last.demand);
                    let answered = last.answered + WEIGHT * (answered / seconds - last.answered);
                    Rates { tenant, received, shed, demand, answered }
                }
                None => Rates { tenant, received, shed, demand: 0.0, answered: 0.0 },
            };
            self.switches.insert(dpid, rates);
        }
    }

    /// Detects overload, and estimates the capacity.
    fn update_capacity(&mut self, elapsed: Duration, busy: f64) {
        let answered: f64 = self.switches.values().map(|rates| rates.answered).sum();
        let estimate = answered * TARGET / busy.clamp(0.1, 1.0);
        if self.fair_for.is_some() {
            let weight = if estimate > self.capacity { WEIGHT } else { DECREASE_WEIGHT };
            self.capacity += weight * (estimate - self.capacity);
            return;
        }
        let is_overloaded = busy >= FULL && self.is_unfair();
        self.overloaded_for =
            if is_overloaded { self.overloaded_for + elapsed } else { Duration::ZERO };
        if self.overloaded_for >= LIMIT_AFTER {
            (self.capacity, self.fair_for) = (estimate, Some(Duration::ZERO));
            self.overloaded_for = Duration::ZERO;
        }
    }

    /// Returns whether a switch or a tenant demands far more than the others.
    fn is_unfair(&self) -> bool {
        let mut tenants: BTreeMap<&str, f64> = BTreeMap::new();
        for rates in self.switches.values() {
            *tenants.entry(&rates.tenant).or_default() += rates.demand;
        }
        one_is_greedy(self.switches.values().map(|rates| rates.demand))
            || one_is_greedy(tenants.into_values())
    }

    fn ceilings(&self) -> Vec<(Dpid, Ceiling)> {
        let mut tenants: BTreeMap<&str, Vec<(Dpid, u64)>> = BTreeMap::new();
        for (&dpid, rates) in &self.switches {
            tenants.entry(&rates.tenant).or_default().push((dpid, rates.demand as u64));
        }
        let sum = |switches: &[(Dpid, u64)]| switches.iter().map(|(_, demand)| demand).sum();
        let capacity = self.fair_for.map(|_| self.capacity as u64);
        let divided = capacity.map(|all| level(all, tenants.values().map(|demand| sum(demand))));
        let bounds = |(tenant, switches): (&str, Vec<(Dpid, u64)>)| {
            let share = divided.map(|share| (share.max(MIN_SHARE as u64), Cause::Share));
            // Switches without a tenant share no tenant rate.
            let rate = self.tenant_rate.filter(|_| !tenant.is_empty());
            let rate = rate.map(|rate| (u64::from(rate), Cause::Tenant));
            let least = share.into_iter().chain(rate).min_by_key(|(bound, _)| *bound);
            divide(least, switches)
        };
        tenants.into_iter().flat_map(bounds).collect()
    }
}

/// Returns whether one active demand is far above the equal share.
fn one_is_greedy(demand: impl Iterator<Item = f64>) -> bool {
    let active: Vec<f64> = demand.filter(|demand| *demand >= MIN_ACTIVE).collect();
    let threshold = match active.len() {
        0 | 1 => return false,
        2 => UNFAIR_FACTOR_OF_TWO / 2.0,
        several => UNFAIR_FACTOR / several as f64,
    };
    let all: f64 = active.iter().sum();
    active.into_iter().any(|demand| demand > MIN_SHARE.max(threshold * all))
}

/// Divides a tenant's limit among its switches.
fn divide(bound: Option<(u64, Cause)>, switches: Vec<(Dpid, u64)>) -> Vec<(Dpid, Ceiling)> {
    let demand = || switches.iter().map(|(_, demand)| *demand);
    let Some((bound, cause)) = bound else {
        return switches.iter().map(|&(dpid, _)| (dpid, Ceiling::NONE)).collect();
    };
    let share = level(bound, demand());
    let ceiling = |demand: u64| match cause {
        _ if demand > share => Ceiling::at(share, cause),
        // Its demand may grow before the next sample.
        Cause::Tenant => Ceiling::at(bound, cause),
        // The demand is met, but the session yields after each quantum, so its bursts do not delay others.
        Cause::Share if demand > share / 4 * 3 => Ceiling::at(share, cause),
        Cause::Share | Cause::Switch => Ceiling::NONE,
    };
    switches.iter().map(|&(dpid, demand)| (dpid, ceiling(demand))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_millis(50);

    /// Simulated switches with fixed demands.
    struct World {
        regulator: Regulator,
        asked: Vec<(&'static str, u64)>,
        received: Vec<u64>,
        shed: Vec<u64>,
        ceilings: Vec<Ceiling>,
        /// Packet-ins a second that the processors can answer.
        capacity: f64,
    }

    impl World {
        fn new(capacity: f64, tenant_rate: Option<u32>, asked: &[(&'static str, u64)]) -> Self {
            let (asked, n) = (asked.to_vec(), asked.len());
            let regulator = Regulator::new(tenant_rate);
            let ceilings = vec![Ceiling::NONE; n];
            Self { regulator, asked, received: vec![0; n], shed: vec![0; n], ceilings, capacity }
        }

        /// Lets some rounds go by; what the processors cannot answer is not read.
        fn pass(&mut self, rounds: usize) -> Vec<Option<u32>> {
            for _ in 0..rounds {
                let admitted = |(demand, ceiling): (&(_, u64), &Ceiling)| {
                    demand.1.min(ceiling.per_second().map_or(u64::MAX, u64::from))
                };
                let wanted: Vec<u64> =
                    self.asked.iter().zip(&self.ceilings).map(admitted).collect();
                let all: u64 = wanted.iter().sum();
                let level = level(self.capacity as u64, wanted.iter().copied());
                let busy = (all as f64 / self.capacity).min(1.0);
                let mut seen = vec![];
                for (n, &(tenant, demand)) in self.asked.iter().enumerate() {
                    let answered = wanted[n].min(level) / 20;
                    // What is held back by a ceiling is read and shed.
                    let shed = (demand / 20).saturating_sub(wanted[n] / 20);
                    self.received[n] += answered + shed;
                    self.shed[n] += shed;
                    let (received, shed) = (self.received[n], self.shed[n]);
                    let (dpid, tenant) = (Dpid(n as u64), tenant.to_owned());
                    seen.push(Sample { dpid, tenant, received, shed });
                }
                let ceilings = self.regulator.handle(INTERVAL, busy, seen);
                for (dpid, ceiling) in ceilings {
                    self.ceilings[dpid.0 as usize] = ceiling;
                }
            }
            self.ceilings.iter().map(|ceiling| ceiling.per_second()).collect()
        }
    }

    #[test]
    fn a_flooding_switch_gets_only_the_spare_capacity() {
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
    fn equal_demands_are_never_limited() {
        let mut world = World::new(400_000.0, None, &[("", 1_000_000); 8]);
        assert_eq!(world.pass(100), [None; 8]);
        let mut alone = World::new(400_000.0, None, &[("", 1_000_000)]);
        assert_eq!(alone.pass(100), [None]);
    }

    #[test]
    fn a_limit_is_lifted_once_demands_are_equal() {
        let mut asked = vec![("", 2_000); 8];
        asked[0].1 = 1_000_000;
        let mut world = World::new(400_000.0, None, &asked);
        assert!(world.pass(30)[0].is_some());
        world.asked = vec![("", 1_000_000); 8];
        assert_eq!(world.pass(60), [None; 8]);
    }

    #[test]
    fn no_switch_is_limited_below_capacity() {
        let mut world = World::new(400_000.0, None, &[("", 300_000), ("", 5_000), ("", 5_000)]);
        assert_eq!(world.pass(100), [None; 3]);
    }

    #[test]
    fn a_demand_near_capacity_is_met_under_a_ceiling() {
        let asked = [("", 370_000), ("", 5_000), ("", 5_000)];
        let ceilings = World::new(400_000.0, None, &asked).pass(100);
        assert!(matches!(ceilings[0], Some(370_000..=390_000)), "{ceilings:?}");
        assert_eq!(ceilings[1..], [None; 2]);
    }

    #[test]
    fn only_the_flooding_switch_of_two_is_limited() {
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
    fn a_tenant_rate_applies_without_overload() {
        let asked = [("blue", 8_000), ("blue", 1_000), ("", 9_000), ("red", 100)];
        let mut world = World::new(400_000.0, Some(5_000), &asked);
        let ceilings = world.pass(50);
        assert_eq!(ceilings[2], None, "it has no tenant");
        assert!(matches!(ceilings[0], Some(3_900..=4_100)), "{ceilings:?}");
        assert_eq!(ceilings[3], Some(5_000), "as much as it may ever have");
    }

    #[test]
    fn a_new_session_starts_with_no_demand() {
        let mut regulator = Regulator::default();
        let sample =
            |received| vec![Sample { dpid: Dpid(1), tenant: String::new(), received, shed: 0 }];
        regulator.handle(INTERVAL, 0.5, sample(1_000_000));
        regulator.handle(INTERVAL, 0.5, sample(10));
        assert!(regulator.switches[&Dpid(1)].demand < 1.0);
        regulator.handle(INTERVAL, 0.5, vec![]);
        assert!(regulator.switches.is_empty(), "closed sessions are forgotten");
    }
}
