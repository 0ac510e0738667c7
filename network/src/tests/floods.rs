//! The limit of the rate of floods.

use super::*;
use crate::forwarding::FLOOD_BURST;

#[test]
fn floods_beyond_the_rate_limit_are_refused() {
    let mut bench = Bench::settled();
    for _ in 0..FLOOD_BURST {
        assert_eq!(packet_outs(&bench.broadcast(1, 1)).len(), 1);
    }
    assert_eq!(bench.broadcast(1, 1), []);
    assert_eq!(bench.dropped(DropReason::OverBudget), 1);
    bench.pass(Duration::from_millis(1));
    assert_eq!(packet_outs(&bench.broadcast(1, 1)).len(), 1);
}

#[test]
fn floods_that_were_held_back_are_no_burst() {
    let mut bench = Bench::settled();
    bench.app.expect_held(100);
    (0..FLOOD_BURST + 103).for_each(|_| drop(bench.broadcast(1, 1)));
    assert_eq!(bench.dropped(DropReason::OverBudget), 3);
}
