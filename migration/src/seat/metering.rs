//! Has a switch that goes on flooding drop what is too much, while this node answers for it.

use super::{Excess, Io, Meter, Seat, SeatEvent, TICK_EVERY};
use network::App;
use openflow::MultipartReplyBody;

impl<A: App> Seat<A> {
    /// Looks whether the meter is wanted; called with every tick while this node answers, under its lease.
    pub(super) fn look_at_meter(&mut self, out: &mut impl Io) {
        // During a hand-over nothing changes that its parties rely on.
        if !self.may_meter || self.party().is_some() {
            return;
        }
        if self.metered_since != Some(self.view.log.token) {
            self.forget_meter(out);
            self.metered_since = Some(self.view.log.token);
            for question in Meter::questions() {
                out.send(&question);
            }
        }
        let Excess { shed, per_second } = out.excess();
        // The pipeline has a meter of its own.
        let per_second = per_second.filter(|_| !self.declared.target().setup.is_switched());
        let was_set = self.meter.is_set();
        let Some(change) = self.meter.look(TICK_EVERY, shed, per_second) else { return };
        out.report(SeatEvent::MeterChanged(change));
        for command in change.commands(self.exit.miss.clone()) {
            self.sending(out).write(&command);
        }
        self.count_meter(out, was_set);
    }

    /// Takes in what the switch says of its meters.
    pub(super) fn learn_of_meters(&mut self, out: &mut impl Io, answer: &MultipartReplyBody) {
        let was_set = self.meter.is_set();
        self.meter.learn(answer);
        self.count_meter(out, was_set);
    }

    /// Forgets what was at the switch: it is asked anew.
    pub(super) fn forget_meter(&mut self, out: &mut impl Io) {
        let was_set = std::mem::take(&mut self.meter).is_set();
        self.metered_since = None;
        self.count_meter(out, was_set);
    }

    fn count_meter(&self, out: &mut impl Io, was_set: bool) {
        let is_set = self.meter.is_set();
        if is_set != was_set {
            out.report(SeatEvent::Metered(is_set));
        }
    }
}
