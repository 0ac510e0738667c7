//! What switches ask of this node now, and how many of their packet-ins wait.

use super::Registry;
use balance::Demand;
use baton_metrics::clock::millis;
use baton_proto::peer::Busy;
use migration::gate::Mode;
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;

/// What a session knows at a tick.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    /// Packet-ins that have reached the seat since the session began.
    pub arrived: u64,
    /// Those of them that the seat has shed.
    pub shed: u64,
    /// The time that they have taken the applications or the guest, and the time of all session threads together.
    pub busy: [Duration; 2],
    /// Packet-ins that wait at the seat.
    pub backlog: u64,
    /// How long the oldest of them has.
    pub waited: Duration,
    /// Packet-ins that wait before the seat, for admission or in the socket.
    pub unread: u64,
    /// Whether the switch is on its way to this node, or has left it at a cut. A backlog that is handed over neither arrives nor is answered.
    pub is_moving: bool,
}

/// The samples of one switch, as sums that fade within `WINDOW_S`.
#[derive(Clone, Copy, Debug, Default)]
pub struct DemandMeter {
    last: Option<(Sample, Duration)>,
    spans_s: f64,
    arrived: f64,
    answered: f64,
    busy_s: f64,
    /// Whether packet-ins were shed between the last two samples.
    sheds: bool,
}

const WINDOW_S: f64 = Demand::WINDOW_S;
/// The largest factor by which the measured times of a saturated node are corrected.
const MAX_CORRECTION: f64 = 4.0;

impl DemandMeter {
    /// Takes in the counters of a session. Time in which the switch moves does not count.
    pub fn note(&mut self, sample: Sample, now: Duration) {
        let Some((before, then)) = self.last.replace((sample, now)) else { return };
        if before.is_moving || sample.is_moving {
            return;
        }
        let elapsed_s = now.saturating_sub(then).as_secs_f64();
        let fade = |sum: &mut f64, more| *sum = *sum * (-elapsed_s / WINDOW_S).exp() + more;
        let arrived = sample.arrived.saturating_sub(before.arrived);
        // Both work at the same time, so the busier one is the limit.
        let [apps, threads] =
            [0, 1].map(|part| sample.busy[part].saturating_sub(before.busy[part]));
        fade(&mut self.spans_s, elapsed_s);
        fade(&mut self.arrived, arrived as f64);
        let shed = sample.shed.saturating_sub(before.shed);
        self.sheds = shed > 0;
        // If more wait than have arrived, they are replayed, and the number of answers is unknown.
        if let Some(answered) = (before.backlog + arrived).checked_sub(sample.backlog + shed) {
            fade(&mut self.answered, answered as f64);
            fade(&mut self.busy_s, apps.max(threads).as_secs_f64());
        }
    }

    /// Returns the recent rates and waits.
    pub fn demand(&self) -> Demand {
        let (sample, _) = self.last.unwrap_or_default();
        // Unread packet-ins have no time of arrival, so Little's law estimates their wait.
        let unread_s = sample.unread as f64 * self.spans_s / self.answered.max(1.0);
        Demand {
            offered_per_s: self.per_second(self.arrived),
            service_s: self.busy_s / self.answered.max(1.0),
            backlog: sample.backlog + sample.unread,
            wait_ms: millis(sample.waited) + (unread_s * 1e3) as u64,
        }
    }

    fn per_second(&self, sum: f64) -> f64 {
        if self.spans_s > 0.0 { sum / self.spans_s } else { 0.0 }
    }
}

impl Registry {
    /// Returns the demands of the switches that this node answers for.
    pub(super) fn demands(&self) -> BTreeMap<Dpid, Demand> {
        let sessions = self.sessions.lock();
        let served =
            sessions.iter().filter(|(_, session)| session.shared.status().gate != Mode::Discard);
        let meters: Vec<_> =
            served.map(|(&dpid, session)| (dpid, *session.shared.demand.lock())).collect();
        drop(sessions);
        corrected(&meters)
    }

    /// Returns their sum, as the part of a report to the other nodes.
    pub fn sum_demands(&self) -> Busy {
        let demands = self.demands();
        let permille =
            |of: fn(Demand) -> f64| (demands.values().copied().map(of).sum::<f64>() * 1e3) as u32;
        let waits = demands.iter().map(|(dpid, demand)| (demand.wait_ms, dpid.0));
        let (wait_ms, dpid) = waits.max().unwrap_or_default();
        Busy {
            demand_permille: permille(Demand::share),
            needed_permille: permille(Demand::nodes_needed),
            backlog: demands.values().map(|demand| demand.backlog).sum(),
            wait_ms,
            dpid,
            ..Busy::default()
        }
    }
}

/// A node that sheds, or at which a packet-in has waited for a whole window, is exactly full, whatever was measured: an application leaves out
/// the time for its messages, and several applications work at once.
fn corrected(meters: &[(Dpid, DemandMeter)]) -> BTreeMap<Dpid, Demand> {
    let mut samples = meters.iter().filter_map(|(_, meter)| meter.last);
    let is_saturated = samples.any(|(sample, _)| sample.waited.as_secs_f64() >= WINDOW_S)
        || meters.iter().any(|(_, meter)| meter.sheds);
    let busy: f64 = meters.iter().map(|(_, meter)| meter.per_second(meter.busy_s)).sum();
    let full = busy.max(if is_saturated { 1.0 / MAX_CORRECTION } else { 1.0 });
    let correct = |demand: Demand| Demand { service_s: demand.service_s / full, ..demand };
    meters.iter().map(|(dpid, meter)| (*dpid, correct(meter.demand()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the demand after `ticks` tenths of a second, in each of which 16 packet-ins arrive and 10 are answered.
    fn demand(ticks: u64, busy_ms: u64, unread: u64) -> Demand {
        let (mut meter, ms) = (DemandMeter::default(), Duration::from_millis);
        for tick in 0..=ticks {
            let (busy, waited) = ([ms(busy_ms * tick), ms(tick)], ms(37 * tick));
            let sample = Sample {
                arrived: 900 + 16 * tick,
                shed: 0,
                busy,
                backlog: 6 * tick,
                waited,
                unread,
                is_moving: false,
            };
            meter.note(sample, ms(100 * tick));
        }
        corrected(&[(Dpid(1), meter)])[&Dpid(1)]
    }

    #[test]
    fn the_demand_counts_what_arrives_and_a_standing_queue_corrects_the_measured_time() {
        let percent = |(ticks, busy_ms)| (demand(ticks, busy_ms, 0).share() * 100.0).round();
        assert_eq!(
            [(0, 100), (1, 100), (9, 50), (30, 50), (9, 200)].map(percent),
            [0.0, 160.0, 80.0, 160.0, 160.0]
        );
    }

    #[test]
    fn shed_packet_ins_are_demand_and_no_answers() {
        let (mut meter, ms) = (DemandMeter::default(), Duration::from_millis);
        for tick in 0..3 {
            let (arrived, shed, busy) = (150 * tick, 140 * tick, [ms(50 * tick), ms(0)]);
            meter.note(Sample { arrived, shed, busy, ..Sample::default() }, ms(100 * tick));
        }
        assert_eq!(corrected(&[(Dpid(1), meter)])[&Dpid(1)].share().round(), 15.0);
    }

    #[test]
    fn unread_packet_ins_wait_as_long_as_their_answers_take() {
        let Demand { backlog, wait_ms, .. } = demand(1, 100, 50);
        assert_eq!((backlog, wait_ms), (56, 537));
    }
}
