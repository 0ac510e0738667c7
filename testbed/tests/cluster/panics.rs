//! Panics in the background tasks of a node. A debug build panics in the task that `PANIC_IN_TASK` names.

use super::common::*;
use tokio::process::Command;
use tokio::time::timeout;

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(debug_assertions), ignore = "only a debug build can plant a panic")]
async fn a_panic_in_a_background_task_stops_the_node_and_names_the_task() {
    // These cover each crate, runtime and thread that has supervised tasks.
    for task in [
        "failure detector",
        "steps of migrations",
        "balancer",
        "service chains",
        "switch listener",
        "the admin server",
        "elections",
        "state machine",
        "log writer",
    ] {
        let cluster = prepare_cluster(Options { nodes: 1, ..long_leases() }).await;
        let mut node = Command::new(beside_this_executable("baton").unwrap());
        node.args(["run", "--config"]).arg(cluster.configuration(1)).env("PANIC_IN_TASK", task);
        let ended = timeout(LONG, node.kill_on_drop(true).output()).await;
        let output = ended.unwrap_or_else(|_| panic!("the node runs on without `{task}`")).unwrap();
        let log = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(FAILED), "{task}: {log}");
        let field = format!("task={task:?}");
        assert!(log.lines().any(|line| line.contains("ERROR") && line.contains(&field)), "{log}");
        assert!(log.contains(&format!("the task `{task}` has panicked: on request")), "{log}");
    }
}
