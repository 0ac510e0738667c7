//! What idle nodes cost. `figures.sh times` runs the experiments with many switches.

use super::common::*;
use std::time::Duration;
use testbed::bench::fleet::idle;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing"]
    async fn idle_nodes_wake_about_as_often_as_those_of_the_last_release() {
        let start = |baton| Lab::start(Options { baton, ..Options::default() }, 0);
        let old = start(Some(released::baton(released::LAST).await.unwrap())).await.unwrap();
        let new = start(None).await.unwrap();
        // Both are watched at once, so that a slow period of the machine affects both.
        let cost = |lab| idle::watch(lab, &[1, 2, 3], Duration::from_secs(3));
        let (old, new) = tokio::try_join!(cost(&old), cost(&new)).unwrap();
        assert!(new.wake_ups_per_s < 1.25 * old.wake_ups_per_s, "{new:?} against {old:?}");
    }
}
