//! Finds out whether this voter would be a much quicker leader than the present one.
//!
//! A commit takes the leader's round trip to its nearest majority. Renewals give those of the leader, and probes give this node's own.

use std::time::Duration;

/// For how many rounds in a row this voter has been much nearer to a majority than the leader.
#[derive(Debug, Default)]
pub(crate) struct Nearness(u32);

/// The round trips of one round. Each list has one for every other voter.
#[derive(Clone, Debug)]
pub(crate) struct RoundTrips {
    pub(crate) own: Vec<Duration>,
    pub(crate) leaders: Vec<Duration>,
    /// This node's probe of the leader. Unlike the leader's figures, it does not remember earlier jitter.
    pub(crate) to_leader: Duration,
}

/// The leader must need twice as long and this much more, so equal nodes never take turns.
const MARGIN: Duration = Duration::from_millis(30);
const ROUNDS: u32 = 6;

impl Nearness {
    /// Takes in a round, unless this node leads or knows too little; returns whether it should lead.
    pub(crate) fn note(&mut self, round: Option<RoundTrips>) -> bool {
        let is_nearer = round.is_some_and(|RoundTrips { own, leaders, to_leader }| {
            to_majority(leaders).min(to_leader)
                > to_majority(own).saturating_mul(2).saturating_add(MARGIN)
        });
        self.0 = if is_nearer { (self.0 + 1) % ROUNDS } else { 0 };
        is_nearer && self.0 == 0
    }
}

/// Returns the time until enough `others` have answered to make a majority with the node that asks.
fn to_majority(mut others: Vec<Duration>) -> Duration {
    others.sort_unstable();
    others.get(others.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the rounds, of twelve, after which this node wants to lead. The first of its `own` round trips is that to the leader.
    fn claims(own: impl Fn(u32) -> Vec<u64>, leaders: &[u64]) -> Vec<u32> {
        let (mut nearness, times) = (Nearness::default(), |all: &[u64]| {
            Vec::from_iter(all.iter().copied().map(Duration::from_millis))
        });
        let claims = |round: &u32| {
            let own = times(&own(*round));
            nearness.note(Some(RoundTrips { to_leader: own[0], own, leaders: times(leaders) }))
        };
        (1..=12).filter(claims).collect()
    }

    #[test]
    fn a_leader_that_is_lastingly_slow_is_replaced() {
        assert_eq!(claims(|_| vec![200, 1], &[200, 200]), [6, 12]);
        assert_eq!(claims(|_| vec![200, 1, 1, 200], &[200, 200, 200, 1]), [6, 12]);
    }

    #[test]
    fn a_leader_stays_among_equals_near_a_majority_and_through_short_delays() {
        assert_eq!(claims(|_| vec![200, 150], &[200, 200]), [0; 0]);
        assert_eq!(claims(|_| vec![20, 1], &[20, 20]), [0; 0]);
        assert_eq!(claims(|_| vec![200, 1], &[200, 1]), [0; 0]);
        assert_eq!(
            claims(|round| vec![if round % 5 == 0 { 1 } else { 200 }, 1], &[200, 200]),
            [0; 0]
        );
    }
}
