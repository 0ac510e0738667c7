//! What a recovery takes from a log with a flipped bit.

use crate::harness::{Cluster, copy_dir, numbered};
use consensus::Archive;
use state::Command;
use std::fs;

#[tokio::test(flavor = "multi_thread")]
async fn all_before_a_damaged_record_comes_back_and_nothing_wrong() {
    let (mut cluster, last) = (Cluster::start(1).await, 24);
    let actor = |number| format!("the actor {number:02}");
    for number in 1..=last {
        cluster.leader().await;
        let command = Command { actor: actor(number), ..numbered(number) };
        cluster.node(1).propose(command).await.unwrap();
        // After a restart, sled has an index that covers the earlier records.
        if number == last / 2 {
            cluster.stop(1).await;
            cluster.run(1).await;
        }
    }
    cluster.stop(1).await;
    let (data, copy) = (cluster.dir(1), cluster.dir(9));
    let intact = Archive::of_damaged_directory(&data, 0).unwrap();
    for (file, at) in [("release", 0), ("identity", 0), ("identity", 26)] {
        copy_dir(&data, &copy);
        let mut bytes = fs::read(copy.join(file)).unwrap();
        bytes[at] ^= 1;
        fs::write(copy.join(file), bytes).unwrap();
        assert_eq!(Archive::of_damaged_directory(&copy, 0).unwrap(), intact, "{file}, byte {at}");
        fs::remove_dir_all(&copy).unwrap();
    }
    let whole = fs::read(data.join("log/db")).unwrap();
    for number in 1..=last {
        let name = actor(number);
        let mut bytes = whole.clone();
        bytes[whole.windows(name.len()).position(|it| it == name.as_bytes()).unwrap()] ^= 1;
        copy_dir(&data, &copy);
        fs::write(copy.join("log/db"), &bytes).unwrap();

        let (archive, left_out) = Archive::of_damaged_directory(&copy, 0).unwrap().unwrap();
        let found = Vec::from_iter(archive.state.nodes().keys().map(|node| node.0));
        // sled may have written the record again elsewhere.
        let intact = if left_out.is_some() { number - 1 } else { last };
        assert_eq!(found, Vec::from_iter(1..=intact), "record {number}: {left_out:?}");
        assert!(fs::read(copy.join("log/db")).unwrap() == bytes, "record {number}: it was changed");
        fs::remove_dir_all(&copy).unwrap();
    }
}
