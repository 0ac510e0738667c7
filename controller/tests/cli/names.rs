//! The name of a node in the place of its number.

use super::Cluster;
use migration::NodeId;
use state::{Naming, Op};

#[tokio::test(flavor = "multi_thread")]
async fn commands_files_and_paths_take_the_name_of_a_node() {
    let cluster = Cluster::start().await;
    let naming = |id: u64| (NodeId(id), Naming { name: format!("baton-{}", id - 1), disk: id });
    cluster.propose(Op::Name([1, 2, 3].map(naming).into())).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let placement = "placement: {nodes: [{id: baton-2, region: west}], rules: [{switches: [a], node: baton-1}]}";
    std::fs::write(&file, placement).unwrap();
    let apply = format!("apply --dry-run -f {}", file.path().display());
    for (line, expected, text) in [
        ("migrate a --to baton-1 --dry-run", 0, "from node 1 to 2"),
        ("migrate --from baton-0 --candidates baton-2,2 --dry-run", 0, "one of 3,2"),
        ("migrate a --to baton-7", 2, "node baton-7: no node has this name"),
        ("node show baton-2 -o json", 0, "\"id\":3"),
        ("node drain baton-0 --dry-run", 0, "s10"),
        ("switch list --owner baton-0", 0, "s10"),
        ("wait --for s10@baton-0", 0, ""),
        (&apply, 0, "node 3 stands in region west"),
        (&apply, 0, "moves to node 2"),
    ] {
        let (code, stdout, stderr) = cluster.baton(&Vec::from_iter(line.split(' '))).await;
        let said = stdout + &stderr;
        assert!(code == expected && said.contains(text), "{line}: {code}: {said}");
    }
    let answer = baton_proto::http::get(&cluster.ports[0].0, "/v1/nodes/baton-1", 1 << 16).await;
    assert!(answer.unwrap().body().contains("\"id\":2"));
}
