//! What the [oracle](vswitch::oracle) needs to know of a run on real processes.
//!
//! Only injected faults and measured `stalls` of the machine can permit a loss or a repeat. The `gaps` that nodes report permit
//! nothing: the oracle checks that each permitted loss has one.

mod gaps;
mod stalls;

pub(crate) use stalls::Stalls;

use crate::harness::{Failure, Lab, VirtualSwitch};
use gaps::Gaps;
use migration::gate::Limit;
use openflow::Dpid;
use std::ops::Range;
use std::time::Duration;
use tokio::time::Instant;
use vswitch::oracle::{Case, Fault, Harm, Mode, Promise, Span};

/// The faults of one batch or trial.
#[derive(Debug)]
pub(crate) struct Record {
    /// Each with the only switch that it concerns, if there is one.
    faults: Vec<(Harm, Option<Dpid>, Range<Instant>)>,
    stalls: Stalls,
    gaps: Gaps,
}

impl Record {
    /// Starts a record while all members run.
    pub(crate) async fn start(lab: &Lab) -> Result<Self, Failure> {
        let stalls = Stalls::watch();
        Ok(Self { faults: vec![], stalls, gaps: Gaps::from_now(&lab.cluster).await? })
    }

    /// Adds a fault that ends now. It concerns one `switch`, or all.
    pub(crate) fn add(
        &mut self,
        harms: impl IntoIterator<Item = Harm>,
        switch: Option<Dpid>,
        began: Instant,
    ) {
        self.faults.extend(harms.into_iter().map(|harm| (harm, switch, began..Instant::now())));
    }

    /// Adds the freeze of a node that ends now. A freeze that its lease outlasts permits nothing.
    pub(crate) fn add_freeze(&mut self, node: u64, began: Instant) {
        if began.elapsed() > consensus::Timing::default().lease * 2 / 3 {
            self.add([Harm::Silences(node)], None, began);
        }
    }

    /// Returns how often the machine has stalled.
    pub(crate) fn stalls(&self) -> u64 {
        self.stalls.so_far().len() as u64
    }

    /// Returns the case of `switch`, once all members run again.
    pub(crate) async fn case(&self, lab: &Lab, switch: &VirtualSwitch) -> Result<Case, Failure> {
        let us = |at: Instant| at.saturating_duration_since(switch.started()).as_micros() as u64;
        let span = |time: &Range<Instant>| Span { from: us(time.start), until: us(time.end) };
        let mut faults = vec![];
        for (harm, only, time) in &self.faults {
            if only.is_none_or(|dpid| dpid == switch.dpid()) {
                faults.push(Fault { harm: *harm, span: span(time) });
            }
        }
        for span in self.stalls.so_far().iter().map(span) {
            faults.extend(lab.cluster.ids().map(|node| Fault { harm: Harm::Silences(node), span }));
        }
        let reports = self.gaps.of(&lab.cluster, switch.dpid()).await?.iter().map(span).collect();
        Ok(Case { promise: default_promise(), faults, reports })
    }
}

/// Returns what `docs/failover.md` promises for a cluster without settings.
pub fn default_promise() -> Promise {
    let (held_limit, recovery_us) = (Limit::default().packets as u64, RECOVERY.as_micros() as u64);
    Promise { mode: Mode::AtLeastOnce, standbys: 2, held_limit, recovery_us }
}

/// The time after a fault in which a node starts, the switch dials it, and it gets in step.
const RECOVERY: Duration = Duration::from_secs(3);
