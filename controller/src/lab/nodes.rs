//! The nodes of a lab: processes of this program, and their folder.

use super::fabric::{ArpStats, Fabric};
use super::wires::Running;
use baton_lab::harness::cluster::check_place;
use baton_lab::harness::process::STARTED_BY;
use baton_lab::harness::{Diallers, Distances, Failure, Proxy};
use baton_lab::topology::Network;
use rustix::process::{Resource, getrlimit};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

/// What a lab consists of.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// Controller nodes, at most [`MAX_NODES`].
    pub(crate) nodes: u16,
    /// Nodes that it may grow to. The switches dial the ports of all.
    pub(crate) max_nodes: u16,
    /// Packet-ins a second that each node answers.
    pub(crate) capacity: Option<u32>,
    /// Virtual switches.
    pub(crate) switches: u16,
    /// ARP requests per second.
    pub(crate) rate: u32,
    /// How long that rate and a tenth of it take turns.
    pub(crate) burst: Option<Duration>,
    /// Port for switches at node 1; its other ports follow, and those of the next node come [`PORTS_APART`] later.
    pub(crate) port: u16,
}

/// A lab that runs; dropping it ends its processes and deletes its folder.
#[derive(Debug)]
pub(crate) struct Lab {
    plan: Plan,
    dir: PathBuf,
    apps: Vec<PathBuf>,
    nodes: BTreeMap<u64, Child>,
    /// The highest number that a node has had.
    last: u64,
    switches: Running,
    diallers: Diallers,
    /// Those between nodes, and then those of each switch; none without a topology.
    _proxies: Vec<Vec<Proxy>>,
}

/// Why a lab does not start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LabError {
    /// A port is in use.
    #[error("{0} cannot be used: {1}")]
    Port(SocketAddr, #[source] io::Error),
    /// This process may not open enough files.
    #[error("it needs {needed} open files, and the hard limit is {limit}")]
    Files { needed: u64, limit: u64 },
    /// The nodes could not start in the folder.
    #[error(transparent)]
    Place(Failure),
    /// The folder or a file in it cannot be written.
    #[error("{0}: {1}")]
    Folder(PathBuf, #[source] io::Error),
    /// A node's process cannot be started.
    #[error("a node cannot be started: {0}")]
    Start(#[source] io::Error),
    /// The proxies that add the delays cannot be started.
    #[error(transparent)]
    Proxies(#[from] Failure),
}

/// What each node listens for, at ports in this order.
const LISTENERS: [&str; 4] = ["openflow", "peer", "admin", "http"];
const OPENFLOW: u16 = 0;
const PEER: u16 = 1;
const ADMIN: u16 = 2;
const HTTP: u16 = 3;
/// Ports from one node to the next.
pub(crate) const PORTS_APART: u16 = 10;
pub(crate) const MAX_NODES: u16 = 9;
/// Open files of a lab apart from its connections.
const OTHER_FILES: u64 = 24;

impl Plan {
    fn address(self, node: u16, listener: u16) -> SocketAddr {
        let port = self.port + (node - 1) * PORTS_APART + listener;
        (Ipv4Addr::LOCALHOST, port).into()
    }

    /// Returns the admin address of each node.
    pub(crate) fn admins(self) -> Vec<SocketAddr> {
        self.addresses(ADMIN)
    }

    /// Returns the HTTP address of the first node.
    pub(crate) fn http(self) -> SocketAddr {
        self.address(1, HTTP)
    }

    fn addresses(self, listener: u16) -> Vec<SocketAddr> {
        (1..=self.nodes).map(|node| self.address(node, listener)).collect()
    }

    /// Fails if something else uses a port of the lab.
    fn check_ports(self) -> Result<(), LabError> {
        for node in 1..=self.max_nodes {
            for listener in 0..LISTENERS.len() as u16 {
                let address = self.address(node, listener);
                drop(TcpListener::bind(address).map_err(|error| LabError::Port(address, error))?);
            }
        }
        Ok(())
    }

    /// Fails if the connections need more than `limit` open files.
    fn check_files(self, has_proxies: bool, limit: u64) -> Result<(), LabError> {
        // A proxy needs a listener, and two sockets and two timers for each connection.
        let (for_switch, for_peer) = if has_proxies { (6, 13) } else { (1, 0) };
        let (switches, nodes) = (u64::from(self.switches), u64::from(self.nodes));
        let needed = nodes * (switches * for_switch + (nodes - 1) * for_peer) + OTHER_FILES;
        if needed > limit { Err(LabError::Files { needed, limit }) } else { Ok(()) }
    }

    fn configuration(self, node: u64, place: u16, dir: &Path, members: &[SocketAddr]) -> String {
        // JSON's strings are TOML's too.
        let data = serde_json::Value::from(dir.join("data").to_string_lossy());
        let mut text = format!("[node]\nid = {node}\ndata_dir = {data}\n\n[listen]\n");
        for (listener, name) in (0..).zip(LISTENERS) {
            let _ = writeln!(text, "{name} = \"{}\"", self.address(place, listener));
        }
        text += "\n[cluster.members]\n";
        for (member, address) in (1..).zip(members) {
            let _ = writeln!(text, "{member} = \"{address}\"");
        }
        text
    }
}

impl Lab {
    /// Starts the nodes, in a new folder `dir`, and the switches: those of `network` with its delays, or a ring.
    pub(crate) async fn start(
        plan: Plan,
        network: Option<&Network>,
        apps: Vec<PathBuf>,
        dir: PathBuf,
    ) -> Result<Self, LabError> {
        plan.check_ports()?;
        let file_limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        plan.check_files(network.is_some(), file_limit)?;
        check_place(dir.parent().unwrap_or(&dir)).map_err(LabError::Place)?;
        let (mut members, diallers, mut proxies) =
            (plan.addresses(PEER), Diallers::default(), Vec::new());
        let all = Plan { nodes: plan.max_nodes, ..plan };
        let mut controllers = vec![all.addresses(OPENFLOW); plan.switches.into()];
        if let Some(distances) = network.map(Distances::without_capacities) {
            proxies.push(distances.proxy_nodes(&members, &diallers).await?);
            proxies.extend(distances.proxy_switches(&plan.addresses(OPENFLOW)).await?);
            controllers =
                proxies.iter().map(|own| own.iter().map(Proxy::address).collect()).collect();
            members = controllers.remove(0);
        }
        fs::create_dir(&dir).map_err(|error| LabError::Folder(dir.clone(), error))?;
        let fabric =
            network.map_or_else(|| Fabric::ring(plan.switches), |it| Fabric::of(&it.topology));
        let switches = Running::start(fabric, &controllers, plan.rate, plan.burst);
        let nodes = BTreeMap::new();
        let mut lab =
            Self { plan, dir, apps, nodes, last: 0, switches, diallers, _proxies: proxies };
        for node in 1..=plan.nodes {
            let capacity = plan.capacity.or_else(|| network?.capacity_of(node.into()));
            lab.add(&members, capacity)?;
        }
        Ok(lab)
    }

    /// Starts a node that joins the cluster; returns its number.
    pub(crate) fn grow(&mut self) -> Result<u64, LabError> {
        self.add(&[], self.plan.capacity)
    }

    /// Starts a node with a new number, at the first free ports.
    fn add(&mut self, members: &[SocketAddr], capacity: Option<u32>) -> Result<u64, LabError> {
        self.last += 1;
        let (node, dir, place) = (self.last, self.node_dir(self.last), self.nodes.len() as u16 + 1);
        let mut text = self.plan.configuration(node, place, &dir, members);
        text.extend(capacity.map(|capacity| format!("\n[lab]\ncapacity = {capacity}\n")));
        let file = dir.join("node.toml");
        fs::create_dir(&dir)
            .and_then(|()| fs::write(&file, text))
            .map_err(|error| LabError::Folder(file, error))?;
        self.restart(node).map(|_| node)
    }

    /// Ends the newest node, which the cluster has removed, and deletes its data.
    pub(crate) fn shrink(&mut self) {
        if let Some((node, mut child)) = self.nodes.pop_last() {
            let _ = child.kill().and_then(|()| child.wait());
            let _ = fs::remove_dir_all(self.node_dir(node));
        }
    }

    /// Returns the numbers of the nodes, the newest last.
    pub(crate) fn nodes(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    fn node_dir(&self, node: u64) -> PathBuf {
        self.dir.join(format!("node{node}"))
    }

    /// Returns where a node writes its log.
    pub(crate) fn log(&self, node: u64) -> PathBuf {
        self.node_dir(node).join("log")
    }

    fn start_node(&self, node: u64) -> Result<Child, LabError> {
        let path = self.log(node);
        let open = || {
            let log = File::options().create(true).append(true).open(&path)?;
            Ok((log.try_clone()?, log))
        };
        let (out, err) = open().map_err(|error| LabError::Folder(path.clone(), error))?;
        let program = std::env::current_exe().map_err(LabError::Start)?;
        let mut command = Command::new(program);
        command.arg("run").arg("--config").arg(self.node_dir(node).join("node.toml"));
        if node > self.plan.nodes.into() {
            command.arg("--join").arg(self.plan.address(1, PEER).to_string());
        }
        for app in &self.apps {
            command.arg("--app").arg(app);
        }
        for (name, _) in std::env::vars_os() {
            // These variables configure the user's own node. Those of the timing suit any node on a busy machine.
            let text = name.to_string_lossy();
            if text.starts_with("BATON_") && !text.starts_with("BATON_TIMING__") {
                command.env_remove(name);
            }
        }
        command.env("BATON_APPS__WATCH", "true").env(STARTED_BY, std::process::id().to_string());
        // The terminal sends Ctrl-C to the whole group, and the nodes are to end last.
        command.stdin(Stdio::null()).stdout(out).stderr(err).process_group(0);
        command
            .spawn()
            .map_err(LabError::Start)
            .inspect(|child| self.diallers.set(node, child.id()))
    }

    /// Returns the process of each node.
    pub(crate) fn processes(&self) -> impl Iterator<Item = u32> {
        self.nodes.values().map(Child::id)
    }

    /// Returns a node that has ended, and how.
    pub(crate) fn ended(&mut self) -> Option<(u64, ExitStatus)> {
        self.nodes.iter_mut().find_map(|(&node, child)| Some((node, child.try_wait().ok()??)))
    }

    /// Starts a node that has ended with the data that it had.
    pub(crate) fn restart(&mut self, node: u64) -> Result<u32, LabError> {
        let child = self.start_node(node)?;
        let id = child.id();
        self.nodes.insert(node, child);
        Ok(id)
    }

    /// Returns the statistics of the hosts' ARP requests.
    pub(crate) fn stats(&self) -> ArpStats {
        self.switches.fabric().stats()
    }

    /// Resets the statistics.
    pub(crate) fn reset_stats(&self) {
        self.switches.fabric().reset();
    }
}

impl Drop for Lab {
    /// Kills the nodes: nobody needs their data.
    fn drop(&mut self) {
        for child in self.nodes.values_mut() {
            let _ = child.kill();
        }
        for child in self.nodes.values_mut() {
            let _ = child.wait();
        }
        let _ = fs::remove_dir_all(&self.dir);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_config::Config;

    const PLAN: Plan = Plan {
        nodes: 3,
        max_nodes: 3,
        capacity: None,
        burst: None,
        switches: 4,
        rate: 10,
        port: 6653,
    };

    #[test]
    fn every_node_has_a_valid_configuration_and_the_first_the_usual_ports() {
        let dir = tempfile::tempdir().unwrap();
        for node in 1..=3 {
            let file = dir.path().join("node.toml");
            fs::write(
                &file,
                PLAN.configuration(node.into(), node, dir.path(), &PLAN.addresses(PEER)),
            )
            .unwrap();
            let (_, config) = Config::load(&file).unwrap();
            assert_eq!((config.node.0, config.members.len()), (node.into(), 3));
        }
        let usual: Vec<_> = PLAN.admins().iter().map(SocketAddr::port).collect();
        assert_eq!(usual, [6655, 6665, 6675]);
    }

    #[test]
    fn the_connections_of_the_switches_must_fit_the_limit_of_open_files() {
        let fits = |switches, has_proxies| {
            Plan { switches, ..PLAN }.check_files(has_proxies, 1_024).is_ok()
        };
        assert_eq!([fits(300, false), fits(400, false)], [true, false]);
        assert_eq!([fits(50, true), fits(60, true)], [true, false]);
    }

    #[test]
    fn a_port_in_use_is_named_before_anything_starts() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port().min(u16::MAX - 100);
        let error = Plan { port, ..PLAN }.check_ports().unwrap_err();
        assert!(error.to_string().contains(&port.to_string()), "{error}");
    }
}
