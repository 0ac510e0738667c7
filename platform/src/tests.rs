use super::{linux, portable};
use std::fs;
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
