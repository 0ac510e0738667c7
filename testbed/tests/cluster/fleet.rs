//! What idle nodes cost. `figures.sh times` runs the experiments with many switches.

use super::common::*;
use testbed::bench::fleet::idle;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing"]
    async fn idle_nodes_wake_about_as_often_as_those_of_the_last_release() {
        let options = idle::Options { switches: 0, seconds: 3, against: released::LAST.to_owned() };
        let costs = idle::run(&options, Form::Text).await.unwrap();
        assert!(costs.now.wake_ups_per_s < 1.25 * costs.released.wake_ups_per_s, "{costs:?}");
    }
}
