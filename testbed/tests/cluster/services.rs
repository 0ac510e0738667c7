//! The sections of services, from the file to the log and into a backup. `testbed/mininet/services.py` tries what they do.

use super::common::*;
use std::fs;

async fn apply_pruning(cluster: &Cluster, text: &str, code: i32) -> Call {
    apply(cluster, text, &["--prune"], code).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn a_users_flow_with_a_name_like_a_services_is_exported_and_pruned() {
    let lab = start(1).await;
    let flow = "{name: services/web/a, flow: 'tcp,tp_dst=80,actions=drop'}";
    apply_pruning(&lab.cluster, &format!("switches: {{1: {{flows: [{flow}]}}}}"), DONE).await;
    let exported = async || expect(&lab.cluster, "export", DONE).await.json.to_string();
    assert!(exported().await.contains("services/web/a"));
    apply_pruning(&lab.cluster, "switches: {1: {flows: []}}", DONE).await;
    expect(&lab.cluster, "flow remove 1 services/web/a", 3).await;
    apply_pruning(&lab.cluster, &format!("switches: {{9: {{flows: [{flow}]}}}}"), DONE).await;
    let never_connected = expect(&lab.cluster, "flow list 9 --services", DONE).await;
    assert!(never_connected.stdout.contains("services/web/a"), "{never_connected}");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn a_section_is_refused_for_a_mistake_and_for_a_switch_without_the_pipeline() {
        let lab = start(1).await;
        for (text, code, why) in [
            ("apps: {adresses: {}}", USAGE, "did you mean the service addresses"),
            ("apps: {multicast: {239.1.1.1: [], 239.1.1.1: []}}", USAGE, "listed twice"),
            ("apps: {multicast: {239.1.1.1: []}}", REFUSED, "switch "),
        ] {
            let call = apply_pruning(&lab.cluster, text, code).await;
            assert!(call.stderr.contains(why), "{call}");
        }
        expect(&lab.cluster, "app set moves status 1", USAGE).await;
        expect(&lab.cluster, "schedule show", 3).await;
        assert_eq!(expect(&lab.cluster, "export", DONE).await.json["apps"].to_string(), "{}");
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_section_longer_than_an_entry_of_the_log_comes_back_from_a_backup() {
        let mut cluster = start_cluster(long_leases()).await;
        let groups: String = (0..2_000)
            .map(|it| format!("    239.1.{}.{}: [10.0.0.1, 10.0.0.2]\r\n", it / 250, it % 250))
            .collect();
        let applied =
            apply_pruning(&cluster, &format!("\u{feff}apps:\r\n  multicast:\r\n{groups}"), DONE)
                .await;
        assert!(applied.stderr.contains("10.0.0.1 has not been seen"), "{applied}");
        let exported = expect(&cluster, "export", DONE).await.json;
        assert_eq!(exported["apps"]["multicast"].as_object().unwrap().len(), 2_000);
        let file = path(&cluster, "state");
        expect(&cluster, &format!("snapshot save {file}"), DONE).await;
        for node in cluster.ids() {
            cluster.kill(node).await.unwrap();
            fs::remove_dir_all(cluster.data(node)).unwrap();
            restore(&cluster, node, &file).await;
        }
        cluster.run_all().unwrap();
        cluster.healthy().await.unwrap();
        assert_eq!(expect(&cluster, "export", DONE).await.json, exported);
        assert_eq!(
            expect(&cluster, "app list", DONE).await.json["services"][0]["is_in_force"],
            true
        );
        apply_pruning(&cluster, "apps:", DONE).await;
        let empty = expect(&cluster, "app state multicast", DONE).await;
        assert!(empty.json["keys"] == 0 && empty.stderr.contains("multicast SWITCH"), "{empty}");
    }
}
