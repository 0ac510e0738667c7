//! A real `baton run`: a cluster of one node in a temporary folder.

use super::{baton, reserve_port, run};
use rustix::process::{Pid, Signal, kill_process};
use std::fs;
use std::process::Child;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A running node; dropping it kills the process.
pub(super) struct NodeProcess {
    process: Child,
    pub(super) admin: String,
    pub(super) dir: TempDir,
}

/// Returns a configuration that ends with an empty `[log]` section, and its admin address.
pub(super) fn configuration(dir: &TempDir) -> (String, String) {
    turns::wait();
    let [openflow, peer, admin, http] = [(); 4].map(|()| reserve_port());
    let text = format!(
        "[node]\nid = 1\ndata_dir = {:?}\n[listen]\nopenflow = {openflow:?}\npeer = {peer:?}\n\
         admin = {admin:?}\nhttp = {http:?}\n[cluster]\nmembers = {{ 1 = {peer:?} }}\n[log]\n",
        dir.path().join("state/data"),
    );
    (text, admin)
}

impl NodeProcess {
    /// Starts a node with this `[log]` section, and waits until it is healthy.
    pub(super) fn start(log: &str) -> Self {
        let dir = TempDir::new().unwrap();
        let (text, admin) = configuration(&dir);
        fs::write(dir.path().join("node.toml"), text + log).unwrap();
        let log = fs::File::create(dir.path().join("log")).unwrap();
        let mut command = baton(&["run", "--config", "node.toml"]);
        let process = command.current_dir(dir.path()).stderr(log).spawn().unwrap();
        let node = Self { process, admin, dir };
        let (code, _, stderr) =
            run(&["wait", "--for", "healthy", "--for", "nodes=1", "--admin", &node.admin]);
        assert_eq!(code, 0, "{stderr}{}", node.log());
        node
    }

    pub(super) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).unwrap();
    }

    /// Stops the node once it has logged `text`, and returns the whole log.
    pub(super) fn stop_after(mut self, text: &str) -> String {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !self.log().contains(text) {
            assert!(Instant::now() < deadline, "no {text:?} in {}", self.log());
            std::thread::sleep(Duration::from_millis(5));
        }
        self.signal(Signal::TERM);
        assert!(self.process.wait().unwrap().success(), "{}", self.log());
        self.log()
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
