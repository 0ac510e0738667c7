//! Positions on Earth, and the time that light in a fibre takes between them.

use super::Topology;
use std::time::Duration;

/// A place on Earth, as a vector of length 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Position([f64; 3]);

const EARTH_RADIUS_KM: f64 = 6_371.0;
/// Two thirds of the speed of light.
const KM_PER_S: f64 = 200_000.0;

pub(super) fn fibre_delay(km: f64) -> Duration {
    Duration::from_micros((km / KM_PER_S * 1e6) as u64)
}

impl Position {
    /// Returns the place at these degrees, if there is one.
    pub(crate) fn new(latitude: f64, longitude: f64) -> Option<Self> {
        let (north, east) = (latitude.to_radians(), longitude.to_radians());
        let vector = [north.cos() * east.cos(), north.cos() * east.sin(), north.sin()];
        (latitude.abs() <= 90.0 && longitude.abs() <= 360.0).then_some(Self(vector))
    }

    /// Returns the one-way delay along the great circle.
    pub(crate) fn delay_to(self, other: Self) -> Duration {
        let cosine: f64 = self.0.iter().zip(other.0).map(|(one, other)| one * other).sum();
        fibre_delay(cosine.clamp(-1.0, 1.0).acos() * EARTH_RADIUS_KM)
    }

    /// Returns its longitude and its latitude.
    pub(crate) fn degrees(self) -> [f64; 2] {
        let [x, y, z] = self.0;
        [y.atan2(x), z.clamp(-1.0, 1.0).asin()].map(|it| (it.to_degrees() * 1e5).round() / 1e5)
    }

    fn middle(all: impl Iterator<Item = Self>) -> Option<Self> {
        let sum = all.fold([0.0; 3], |sum, it| [0, 1, 2].map(|axis| sum[axis] + it.0[axis]));
        let length = sum.iter().map(|it| it * it).sum::<f64>().sqrt();
        (length > 1e-9).then(|| Self(sum.map(|it| it / length)))
    }
}

impl Topology {
    /// Returns the position of each switch. One without coordinates lies in the middle of its neighbours, if any has a position.
    pub(crate) fn positions(&self) -> Vec<Option<Position>> {
        let neighbours = self.neighbours();
        let mut known: Vec<_> = self.switches.iter().map(|it| it.position).collect();
        loop {
            let guess =
                |at: usize| Position::middle(neighbours[at].iter().filter_map(|it| known[*it]));
            let next: Vec<_> = (0..known.len()).map(|at| known[at].or_else(|| guess(at))).collect();
            if next == known {
                return known;
            }
            known = next;
        }
    }
}
