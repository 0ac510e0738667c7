//! Lock-free histograms of durations: an observation costs two additions.

use prometheus_client::encoding::{EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::{MetricType, TypedMetric};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// Durations, counted in fixed buckets from 100 µs to 10 s. Clones share their counts.
#[derive(Clone, Debug)]
pub(super) struct Histogram<const IS_FINE: bool = false>(Arc<Inner>);

/// A histogram whose percentiles are exact to 5 % from 0.5 ms to 1 s. It has seven times as many series.
pub(super) type FineHistogram = Histogram<true>;

#[derive(Debug)]
struct Inner {
    /// One bucket per bound, and one for `+Inf`.
    buckets: Box<[AtomicU64]>,
    sum_ns: AtomicU64,
}

impl<const IS_FINE: bool> Default for Histogram<IS_FINE> {
    fn default() -> Self {
        let buckets = (0..=Self::bounds_us().len()).map(|_| AtomicU64::new(0)).collect();
        Self(Arc::new(Inner { buckets, sum_ns: AtomicU64::new(0) }))
    }
}

impl<const IS_FINE: bool> Histogram<IS_FINE> {
    /// Records a duration; negative values and NaN count as 0.
    pub(super) fn observe(&self, seconds: f64) {
        // The cast saturates, and takes NaN for 0.
        self.count((seconds * 1e9) as u64, 1);
    }

    /// Records `times` observations of `time`.
    #[inline]
    pub(super) fn observe_many(&self, time: Duration, times: u64) {
        let ns = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        self.count(ns, times);
    }

    pub(super) fn observe_us(&self, us: u64) {
        self.observe(us as f64 / 1e6);
    }

    fn bounds_us() -> &'static [u64] {
        if IS_FINE { &FINE_BOUNDS_US } else { &BOUNDS_US }
    }

    fn count(&self, ns: u64, times: u64) {
        // Most packet-ins are in the first bucket.
        let bucket = Self::bounds_us().iter().take_while(|&&bound| bound * 1_000 < ns).count();
        self.0.buckets[bucket].fetch_add(times, Relaxed);
        self.0.sum_ns.fetch_add(ns.saturating_mul(times), Relaxed);
    }
}

impl<const IS_FINE: bool> EncodeMetric for Histogram<IS_FINE> {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> Result<(), fmt::Error> {
        let bounds = Self::bounds_us().iter().map(|&us| us as f64 / 1e6).chain([f64::INFINITY]);
        let counts = self.0.buckets.iter().map(|bucket| bucket.load(Relaxed));
        let buckets: Vec<(f64, u64)> = bounds.zip(counts).collect();
        let count = buckets.iter().map(|&(_, count)| count).sum();
        let sum = self.0.sum_ns.load(Relaxed) as f64 / 1e9;
        encoder.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
    }

    fn metric_type(&self) -> MetricType {
        Self::TYPE
    }
}

impl<const IS_FINE: bool> TypedMetric for Histogram<IS_FINE> {
    const TYPE: MetricType = MetricType::Histogram;
}

/// Upper bounds of the buckets, in microseconds: the closest from 0.5 to 50 ms, where the phases of migrations are.
const BOUNDS_US: [u64; 23] = [
    100, 200, 500, 700, 1_000, 1_500, 2_000, 3_000, 4_000, 5_000, 7_000, 10_000, 15_000, 20_000,
    30_000, 50_000, 100_000, 200_000, 500_000, 1_000_000, 2_000_000, 5_000_000, 10_000_000,
];

/// The same bounds, with steps of 5 % between them. Whole numbers make them equal on every machine.
static FINE_BOUNDS_US: LazyLock<Vec<u64>> = LazyLock::new(|| {
    let next = |&bound: &u64| {
        let coarse = BOUNDS_US.into_iter().find(|it| *it > bound)?;
        Some(if (500..1_000_000).contains(&bound) {
            coarse.min(bound + bound / 20)
        } else {
            coarse
        })
    };
    std::iter::successors(Some(BOUNDS_US[0]), next).collect()
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fine_buckets_keep_the_released_bounds_and_are_within_5_percent() {
        assert!(BOUNDS_US.iter().all(|bound| FINE_BOUNDS_US.contains(bound)));
        assert!(FINE_BOUNDS_US.len() < 180);
        for us in [501, 71_000, 78_000, 85_000, 999_999] {
            let histogram = FineHistogram::default();
            histogram.observe_us(us);
            let at = histogram.0.buckets.iter().position(|count| count.load(Relaxed) == 1).unwrap();
            assert!(
                FINE_BOUNDS_US[at - 1..=at].iter().all(|bound| bound.abs_diff(us) <= us / 20),
                "{us}"
            );
        }
    }
}
