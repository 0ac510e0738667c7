use super::{linux, portable};
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;

#[tokio::test]
async fn a_timer_never_fires_early_and_can_be_reused() {
    let timers = (linux::Timer::new().unwrap(), portable::Timer::new().unwrap());
    for duration in [1, 700, 0, 3_000].map(Duration::from_micros) {
        let start = linux::uptime();
        timers.0.sleep(duration).await.unwrap();
        assert!(linux::uptime() - start >= duration);
        let start = portable::uptime();
        timers.1.sleep(duration).await.unwrap();
        assert!(portable::uptime() - start >= duration);
    }
}

#[test]
fn an_exchange_swaps_both_folders_or_changes_nothing() {
    for exchange in [linux::exchange, portable::exchange] {
        let dir = tempfile::tempdir().unwrap();
        let (new, old) = (dir.path().join("new"), dir.path().join("old"));
        fs::create_dir_all(old.join("a")).unwrap();
        assert!(exchange(&new, &old).is_err() && old.join("a").exists());
        fs::create_dir_all(new.join("b")).unwrap();
        exchange(&new, &old).unwrap();
        assert!(new.join("a").exists() && old.join("b").exists());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
    }
}

#[test]
fn affinity_is_set_or_refused() {
    portable::set_affinity(&portable::affinity(portable::thread_id()).unwrap()).unwrap();
    let all = linux::affinity(None).unwrap();
    for processors in [&all[..1], &all] {
        linux::set_affinity(processors).unwrap();
        assert_eq!(linux::affinity(linux::thread_id()).unwrap(), processors);
    }
    assert!(linux::set_affinity(&[usize::MAX]).is_err());
    assert!(portable::set_affinity(&[usize::MAX]).is_err());
}

#[test]
fn only_linux_has_abstract_sockets() {
    assert!(linux::socket_address("a".as_ref()).unwrap().as_pathname().is_some());
    assert!(linux::socket_address("@a".as_ref()).unwrap().as_pathname().is_none());
    assert!(portable::socket_address("@a".as_ref()).unwrap().as_pathname().is_some());
}

#[test]
fn both_paths_name_this_program() {
    assert_eq!(linux::own_program().canonicalize().unwrap(), portable::own_program());
}

#[test]
fn a_connection_has_a_user_until_its_client_closes_it() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (client, server) = (stream.local_addr().unwrap(), stream.peer_addr().unwrap());
    let ways = [linux::connection_user, crate::sockets::user_in_tables, portable::connection_user];
    let users = || ways.map(|user| user(client, server));
    assert_eq!(linux::connection_user(server, (client.ip(), 9).into()), None, "a listener");
    let has_lsof = Command::new("lsof").arg("-v").output().is_ok();
    assert_eq!(
        users(),
        [Some(crate::user_id()), Some(crate::user_id()), has_lsof.then(crate::user_id)]
    );
    drop(stream);
    assert_eq!(users(), [None; 3]);
}

#[test]
fn the_tightest_control_group_counts_without_its_cached_files() {
    let root = tempfile::tempdir().unwrap();
    for (file, text) in [
        ("pod/memory.max", "1000\n"),
        ("pod/memory.current", "900\n"),
        ("pod/memory.stat", "anon 600\ninactive_file 200\nactive_file 100\n"),
        ("pod/node/memory.max", "max\n"),
        ("pod/node/memory.current", "800\n"),
        ("unit/memory.max", "max\n"),
        ("unit/memory.high", "30\n"),
        ("unit/memory.current", "10\n"),
        ("memory/memory.limit_in_bytes", "70\n"),
        ("memory/memory.usage_in_bytes", "20\n"),
    ] {
        fs::create_dir_all(root.path().join(file).parent().unwrap()).unwrap();
        fs::write(root.path().join(file), text).unwrap();
    }
    let free = ["0::/pod/node", "4:memory:/hidden\n0::/", "0::/", "0::/unit"]
        .map(|membership| crate::procfs::free_in_groups(root.path(), membership));
    assert_eq!(free, [Some(400), Some(50), None, Some(20)]);
}
