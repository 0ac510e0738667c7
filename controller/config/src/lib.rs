//! The configuration of a node: [`File`] as written, and [`Config`] after all checks.
//!
//! `baton config example` prints [`Config::example`], which documents every key and its default.

mod apps;
mod backup;
mod env;
mod error;
mod file;
mod guest;
mod history;
mod home;
mod level;
mod mistakes;
mod names;
mod ovsdb;
mod seeds;
mod tables;
#[cfg(test)]
mod tests;
pub mod text;
mod timing;
mod volume;

pub use apps::{App, Apps};
pub use backup::{Backup, BackupSection};
pub use baton_pki::port::Port;
pub use error::ConfigError;
pub use file::{File, LogFormat};
pub use guest::Guest;
pub use history::History;
pub use home::{expand, folder};
pub use level::directives;
pub use names::{Named, bridge, in_decimal, switch};
pub use ovsdb::Ovsdb;
pub use seeds::ByName;
pub use tables::FlowTables;
pub use volume::data_dir;

use migration::NodeId;
use migration::gate::Limit;
use openflow::Version;
use state::Addresses;
use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Configuration of a node, checked.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// This node; 0 until a node with a name has found its number.
    pub node: NodeId,
    /// Set if the node is configured by name.
    pub by_name: Option<ByName>,
    /// Ids of clusters whose backups do not keep this node from founding a new one.
    pub abandoned: Vec<u64>,
    /// The name after `--replace`. The member that lets this node join looks its number up.
    pub replaced_name: Option<String>,
    /// Directory of all persistent data.
    pub data_dir: PathBuf,
    /// Whether this node turns the balancer on when it starts.
    pub balance: bool,
    /// Addresses to bind.
    pub listen: Listen,
    /// Encryption and authentication.
    pub tls: Tls,
    /// Addresses advertised to others.
    pub advertised: Addresses,
    /// Host names by which clients may address the plain-text ports, besides those of the machine and the certificate.
    pub host_names: Vec<String>,
    /// The address of a load balancer that leads to the HTTP ports of the ready nodes.
    pub shared_http: Option<String>,
    /// Initial members, this node included, with their peer addresses (`host:port`); empty for a node that joins later.
    pub members: BTreeMap<NodeId, String>,
    /// Intervals and timeouts.
    pub timing: Timing,
    /// Resource limits.
    pub limits: Limits,
    /// Packet-in rate limits.
    pub admission: Admission,
    /// Versions that are offered to switches, lowest first.
    pub versions: Vec<Version>,
    /// Where Baton's own flows go.
    pub flow_tables: FlowTables,
    /// Whether, in reactive mode, ARP and neighbour solicitations for a known host go to that host alone.
    pub answer_arp: bool,
    /// Time without any packet after which a link is avoided; zero for never.
    pub link_timeout: Duration,
    /// The forwarding mode of a cluster that this node founds.
    pub forwarding: network::Mode,
    /// The controller that answers packet-ins in place of built-in forwarding.
    pub guest: Guest,
    /// The beginnings of the paths of its REST calls that are neither stored nor repeated.
    pub unstored_calls: Vec<String>,
    /// The port for OVSDB, if the node is a manager.
    pub ovsdb: Option<Ovsdb>,
    /// Users' applications.
    pub apps: Apps,
    /// Periodic snapshots, if the node saves any.
    pub backup: BackupSection,
    /// The files with every migration.
    pub history: History,
    /// Whether migrations may run by protocols that lose packet-ins.
    pub unsafe_protocols: bool,
    /// Log level and format.
    pub log: Log,
}

/// Addresses that a node binds.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Listen {
    /// For switches (OpenFlow).
    pub openflow: SocketAddr,
    /// For other nodes (gRPC).
    pub peer: SocketAddr,
    /// For the command line (gRPC).
    pub admin: SocketAddr,
    /// For metrics and health (HTTP).
    pub http: SocketAddr,
}

/// How ports are secured.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Tls {
    /// This node's folder of certificates, as `baton pki issue node` makes it; without one, all ports speak plain text.
    pub dir: Option<PathBuf>,
    /// Its private key, if that is not in the folder.
    pub key: Option<PathBuf>,
    /// Ports that never use TLS.
    pub plain: Vec<Port>,
}

/// Intervals and timeouts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Timing {
    /// Period of the leader's heartbeats.
    pub heartbeat: Duration,
    /// Minimum election timeout.
    pub election_min: Duration,
    /// Maximum election timeout.
    pub election_max: Duration,
    /// Duration of a lease.
    pub lease: Duration,
    /// Silence after which a node counts as dead.
    pub detect: Duration,
    /// How long a switch without an owner waits for all nodes to connect.
    pub settle: Duration,
    /// How long a switch may take to reconnect before its session is reported lost.
    pub grace: Duration,
    /// How long a node that is asked to stop hands its switches over.
    pub drain: Duration,
    /// Time that the balancer counts packet-ins for before it moves a switch.
    pub balance: Duration,
    /// Which values do not follow the round trips.
    pub fixed: consensus::Fixed,
}

/// Resource limits.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Limits {
    /// Packet-ins buffered for one switch.
    pub held: Limit,
    /// Memory for the waiting packet-ins of all switches, unless it follows the limit of the process.
    pub packet_memory_bytes: Option<usize>,
    /// Migrations that the node takes part in at once as a candidate.
    pub inbound_migrations: usize,
    /// Sessions with switches.
    pub sessions: usize,
    /// Bytes of the cluster's declared objects, beyond which this node refuses more.
    pub declared_bytes: usize,
}

/// Packet-in rate limits.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Admission {
    /// Packet-ins a second that are answered to one switch, at most.
    pub switch_rate: Option<u32>,
    /// Burst size of one switch, if it has a rate.
    pub switch_burst: u32,
    /// Packet-ins a second that are answered to all switches of one tenant, at most.
    pub tenant_rate: Option<u32>,
    /// Packet-ins queued for a switch that exceeds its share.
    pub waiting: Limit,
    /// Whether a switch that keeps exceeding its share gets a meter, if it supports one.
    pub meters: bool,
}

/// Log level and format.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Log {
    /// Text or JSON.
    pub format: LogFormat,
    /// Directives of `tracing_subscriber::EnvFilter`.
    pub level: String,
}

impl Config {
    /// Returns a file that documents every key.
    pub fn example() -> &'static str {
        include_str!("example.toml")
    }

    /// Loads a file with the environment's overrides, for an initial member or a node that waits to be added.
    pub fn load(path: &Path) -> Result<(File, Self), ConfigError> {
        Self::open(path, Self::must_list_self)
    }

    /// Like [`Self::load`], for a joining node, which `cluster.members` need not list.
    pub fn load_to_join(path: &Path) -> Result<(File, Self), ConfigError> {
        Self::open(path, |_| Ok(()))
    }

    fn open(path: &Path, check: Check) -> Result<(File, Self), ConfigError> {
        let origin = path.display().to_string();
        let bytes = std::fs::read(path).map_err(|error| {
            let problem = format!("cannot be read: {error}; `baton config example` prints one");
            ConfigError::new("", problem).at(&origin)
        })?;
        let text = text::decode(&bytes).map_err(|why| ConfigError::new("", why).at(&origin))?;
        let (file, mut config) = Self::read(&origin, &text, variables(), check)?;
        if let Some(by_name) = config.by_name.as_mut().filter(|it| it.founders > 0) {
            by_name.founded = Some(path.with_added_extension("founded"));
        }
        let data_dir = data_dir(&config.data_dir, platform::user_id());
        Ok((file, Self { data_dir, ..config }))
    }

    /// Returns the configuration for a start without a file: a single node on loopback, with its data in the user's state
    /// directory.
    pub fn alone() -> Result<Self, ConfigError> {
        let dir = folder("XDG_STATE_HOME", "~/.local/state").join("baton");
        let dir = toml::Value::String(dir.to_string_lossy().into_owned());
        let text = format!(
            "[node]\nid = 1\ndata_dir = {dir}\n[cluster]\nmembers = {{ 1 = \"127.0.0.1:6654\" }}\n"
        );
        let origin = "no configuration file";
        Self::read(origin, &text, variables(), Self::must_list_self).map(|(_, config)| config)
    }

    /// Refuses a member list without this node, which would wait for ever.
    fn must_list_self(&self) -> Result<(), ConfigError> {
        let node = self.node;
        if self.members.is_empty() || self.members.contains_key(&node) {
            return Ok(());
        }
        let problem = format!(
            "does not name this node; add {node} = \"HOST:PORT\", or join a running cluster: baton run --config FILE --join HOST:PORT"
        );
        Err(ConfigError::new("cluster.members", problem))
    }

    /// Parses the text of the file `origin`, with overrides from `variables`.
    pub fn parse(
        origin: &str,
        text: &str,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<(File, Self), ConfigError> {
        Self::read(origin, text, variables, Self::must_list_self)
    }

    fn read(
        origin: &str,
        text: &str,
        variables: impl IntoIterator<Item = (String, String)>,
        check: Check,
    ) -> Result<(File, Self), ConfigError> {
        let text = &text::tidy(text);
        let mut table: toml::Table = text.parse().map_err(|error| {
            let (problem, line) = mistakes::syntax_error(text, &error);
            ConfigError::new("", problem).on(Some(line)).at(origin)
        })?;
        let overrides = env::override_with(&mut table, variables)?;
        let timing = table.get("timing").cloned();
        let checked = table
            .try_into::<File>()
            .map_err(|error| ConfigError::from_toml(&error))
            .map(|file| File { timing: file.timing.completed(timing.as_ref()), ..file })
            .and_then(File::expand_home)
            .and_then(|file| Ok((file.clone(), Self::try_from(file)?)))
            .and_then(|(file, config)| check(&config).map(|()| (file, config)));
        checked.map_err(|error| {
            match overrides.iter().find(|set| error.key.starts_with(&set.path)) {
                Some(culprit) => error.at(&culprit.variable),
                None => {
                    let line = mistakes::line_of(text, &error.key);
                    error.on(line).at(origin)
                }
            }
        })
    }
}

/// Returns the environment; a variable that is not UTF-8 cannot be ours.
fn variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// An additional check of the whole configuration.
type Check = fn(&Config) -> Result<(), ConfigError>;

impl TryFrom<File> for Config {
    type Error = ConfigError;

    fn try_from(file: File) -> Result<Self, ConfigError> {
        let (node, by_name) = (NodeId(file.node.id), ByName::of(&file)?);
        if node.0 == 0 && by_name.is_none() {
            return Err(ConfigError::new(
                "node.id",
                "expected a number from 1, or node.name in its place",
            ));
        }
        if file.node.data_dir.as_os_str().is_empty() {
            return Err(ConfigError::new("node.data_dir", "empty; name a directory"));
        }
        let members = members(file.cluster.members)?;
        let listen = Listen::try_from(&file.listen)?;
        let tls = Tls::of(file.tls, &listen)?;
        let own = match (members.get(&node), &file.listen.advertise) {
            (Some(own), _) => own.clone(),
            (None, host) => listen.advertised_peer(host.as_deref())?,
        };
        Ok(Self {
            node,
            by_name,
            abandoned: seeds::abandoned(&file.cluster.abandoned)?,
            replaced_name: None,
            data_dir: file.node.data_dir,
            balance: file.cluster.balance,
            ovsdb: Ovsdb::of(&file.ovsdb, &listen, &tls)?,
            listen,
            tls,
            advertised: listen.advertised(&own),
            host_names: host_names(&file.listen, &own)?,
            shared_http: shared_http(&file.listen)?,
            members,
            timing: Timing::try_from(&file.timing)?,
            limits: Limits::try_from(&file.limits)?,
            admission: Admission::try_from(&file.admission)?,
            versions: versions(&file.openflow.versions)?,
            flow_tables: FlowTables::try_from(&file.openflow)?,
            answer_arp: file.openflow.answer_arp,
            link_timeout: link_timeout(file.openflow.link_timeout_ms)?,
            forwarding: file.openflow.forwarding.parse().map_err(|why| {
                ConfigError::new(
                    "openflow.forwarding",
                    format!("{:?}: {why}", file.openflow.forwarding),
                )
            })?,
            guest: Guest::of(&file.guest, &listen)?,
            unstored_calls: file.guest.rest_unstored.clone(),
            apps: Apps {
                has_random_service: file.lab.random_service,
                ..Apps::of(file.apps, file.lab.capacity)?
            },
            backup: file.backup.checked()?,
            history: file.history.checked()?,
            unsafe_protocols: file.lab.unsafe_protocols,
            log: Log::try_from(file.log)?,
        })
    }
}

impl TryFrom<&file::ListenSection> for Listen {
    type Error = ConfigError;

    fn try_from(section: &file::ListenSection) -> Result<Self, ConfigError> {
        let address = |key: &str, text: &str| {
            text.parse().map_err(|_| {
                let problem = format!("expected IP:PORT, like 127.0.0.1:6653, not {text:?}");
                ConfigError::new(format!("listen.{key}"), problem)
            })
        };
        let listen = Self {
            openflow: address("openflow", &section.openflow)?,
            peer: address("peer", &section.peer)?,
            admin: address("admin", &section.admin)?,
            http: address("http", &section.http)?,
        };
        listen.distinct()?;
        Ok(listen)
    }
}

impl Tls {
    fn of(section: file::TlsSection, listen: &Listen) -> Result<Self, ConfigError> {
        let file::TlsSection { dir, key, plain } = section;
        if dir.as_ref().is_some_and(|dir| dir.as_os_str().is_empty()) {
            return Err(ConfigError::new("tls.dir", "empty; name a folder, or leave it out"));
        }
        if key.is_some() && dir.is_none() {
            return Err(ConfigError::new("tls.key", "has no certificate; set tls.dir too"));
        }
        let tls = Self { dir, key, plain };
        let open = |&(port, address): &(Port, SocketAddr)| {
            !address.ip().is_loopback() && tls.is_plain(port) && !tls.plain.contains(&port)
        };
        let Some((port, address)) = listen.all().into_iter().find(open) else { return Ok(tls) };
        let remedy = match port {
            Port::Http => "bind it to a loopback address",
            Port::Openflow | Port::Peer | Port::Admin => {
                "set tls.dir (baton pki issue node ID --host HOST)"
            }
        };
        let problem = format!(
            "{address} would speak plain text to the network; {remedy}, or ask for it: tls.plain = [\"{port}\"]"
        );
        Err(ConfigError::new(format!("listen.{port}"), problem))
    }

    /// Returns whether a port uses plain text; the HTTP port always does.
    pub fn is_plain(&self, port: Port) -> bool {
        port == Port::Http || self.dir.is_none() || self.plain.contains(&port)
    }
}

impl Listen {
    /// Returns every port and its address.
    pub fn all(&self) -> [(Port, SocketAddr); 4] {
        [
            (Port::Openflow, self.openflow),
            (Port::Peer, self.peer),
            (Port::Admin, self.admin),
            (Port::Http, self.http),
        ]
    }

    fn distinct(&self) -> Result<(), ConfigError> {
        let all = self.all();
        for (index, (port, address)) in all.iter().enumerate() {
            let same = |(_, other): &&(Port, SocketAddr)| other == address && address.port() != 0;
            if let Some((other, _)) = all[..index].iter().find(same) {
                let problem = format!("{address} is listen.{other} already; choose another port");
                return Err(ConfigError::new(format!("listen.{port}"), problem));
            }
        }
        Ok(())
    }

    /// Returns the peer address of a node that is not among the first members.
    fn advertised_peer(&self, advertised: Option<&str>) -> Result<String, ConfigError> {
        let address = match advertised {
            Some(host) => match host.parse::<Ipv6Addr>() {
                Ok(address) => SocketAddr::from((address, self.peer.port())).to_string(),
                Err(_) => format!("{host}:{}", self.peer.port()),
            },
            None if self.peer.ip().is_unspecified() => {
                let problem = format!(
                    "missing, and {} says nothing to the other nodes; name this node's host",
                    self.peer
                );
                return Err(ConfigError::new("listen.advertise", problem));
            }
            None => self.peer.to_string(),
        };
        if is_host_port(&address) || self.peer.port() == 0 {
            return Ok(address);
        }
        let problem =
            format!("expected a host, like 10.0.0.1, not {:?}", advertised.unwrap_or_default());
        Err(ConfigError::new("listen.advertise", problem))
    }

    /// Returns the addresses to advertise. The host of `own` replaces wildcard addresses.
    fn advertised(&self, own: &str) -> Addresses {
        let host = own.rsplit_once(':').map_or(own, |(host, _)| host);
        let seen = |address: SocketAddr| {
            if address.ip().is_unspecified() {
                format!("{host}:{}", address.port())
            } else {
                address.to_string()
            }
        };
        Addresses {
            openflow: seen(self.openflow),
            peer: own.to_owned(),
            admin: seen(self.admin),
            http: seen(self.http),
        }
    }
}

impl TryFrom<&file::TimingSection> for Timing {
    type Error = ConfigError;

    /// The rules are those that `consensus` needs to keep leases and elections apart.
    fn try_from(section: &file::TimingSection) -> Result<Self, ConfigError> {
        let at_least = |key: &str, value: u64, least: u64, why: &str| {
            let problem = format!("must be at least {least}{why}, not {value}");
            if value >= least { Ok(()) } else { Err(ConfigError::new(key, problem)) }
        };
        let beat = section.heartbeat_ms;
        for (key, value) in [
            ("timing.heartbeat_ms", beat),
            ("timing.election_min_ms", section.election_min_ms),
            ("timing.election_max_ms", section.election_max_ms),
            ("timing.lease_ms", section.lease_ms),
            ("timing.detect_ms", section.detect_ms),
            ("timing.settle_ms", section.settle_ms),
            ("timing.grace_ms", section.grace_ms),
            ("timing.drain_ms", section.drain_ms),
            ("timing.balance_ms", section.balance_ms),
        ] {
            if value > MAX_MS {
                let problem = format!("must be at most {MAX_MS} (an hour), not {value}");
                return Err(ConfigError::new(key, problem));
            }
        }
        at_least("timing.heartbeat_ms", beat, 10, "")?;
        let (min, max) = (section.election_min_ms, section.election_max_ms);
        at_least("timing.election_max_ms", max, min + 1, " (above election_min_ms)")?;
        let why = " (half of election_max_ms and 2 heartbeats)";
        at_least("timing.election_min_ms", min, max / 2 + 2 * beat, why)?;
        let lease = section.lease_ms;
        at_least("timing.lease_ms", lease, 4 * beat, " (4 heartbeats)")?;
        let why = " (lease_ms and a tenth)";
        at_least("timing.balance_ms", section.balance_ms, 1_000, "")?;
        at_least("timing.detect_ms", section.detect_ms, lease + lease.div_ceil(10), why)?;
        Ok(Self {
            heartbeat: Duration::from_millis(beat),
            election_min: Duration::from_millis(min),
            election_max: Duration::from_millis(max),
            lease: Duration::from_millis(lease),
            detect: Duration::from_millis(section.detect_ms),
            settle: Duration::from_millis(section.settle_ms),
            grace: Duration::from_millis(section.grace_ms),
            drain: Duration::from_millis(section.drain_ms),
            balance: Duration::from_millis(section.balance_ms),
            fixed: section.fixed,
        })
    }
}

impl TryFrom<&file::AdmissionSection> for Admission {
    type Error = ConfigError;

    fn try_from(section: &file::AdmissionSection) -> Result<Self, ConfigError> {
        let rate = |rate: u32| (rate > 0).then_some(rate);
        let burst = within("admission.switch_burst", section.switch_burst as usize, 1, 1_000_000)?;
        Ok(Self {
            switch_rate: rate(section.switch_rate),
            switch_burst: burst as u32,
            tenant_rate: rate(section.tenant_rate),
            waiting: Limit {
                packets: within(
                    "admission.waiting_packets",
                    section.waiting_packets,
                    1,
                    1_000_000,
                )?,
                // Room for the largest OpenFlow message.
                bytes: within("admission.waiting_bytes", section.waiting_bytes, 1 << 16, 1 << 30)?,
            },
            meters: section.meters,
        })
    }
}

impl TryFrom<&file::LimitsSection> for Limits {
    type Error = ConfigError;

    fn try_from(section: &file::LimitsSection) -> Result<Self, ConfigError> {
        Ok(Self {
            held: Limit {
                packets: within("limits.held_packets", section.held_packets, 1, 10_000_000)?,
                // Room for the largest OpenFlow message.
                bytes: within("limits.held_bytes", section.held_bytes, 1 << 16, 1 << 40)?,
            },
            packet_memory_bytes: match section.packet_memory_bytes {
                0 => None,
                bytes if (1 << 20..=1 << 40).contains(&bytes) => Some(bytes),
                bytes => {
                    let problem = format!(
                        "must be 1 MiB to 1 TiB in bytes, or 0 to follow the node's memory, not {bytes}"
                    );
                    return Err(ConfigError::new("limits.packet_memory_bytes", problem));
                }
            },
            inbound_migrations: within(
                "limits.inbound_migrations",
                section.inbound_migrations,
                1,
                65_536,
            )?,
            sessions: within("limits.sessions", section.sessions, 1, 65_536)?,
            // Half of the largest snapshot that a node accepts.
            declared_bytes: within(
                "limits.declared_bytes",
                section.declared_bytes,
                1 << 16,
                1 << 29,
            )?,
        })
    }
}

impl TryFrom<file::LogSection> for Log {
    type Error = ConfigError;

    fn try_from(section: file::LogSection) -> Result<Self, ConfigError> {
        let file::LogSection { format, level } = section;
        let level = directives(&level).map_err(|why| ConfigError::new("log.level", why))?;
        Ok(Self { format, level })
    }
}

/// Returns `listen.names`, `listen.advertise`, and the host of the node's `own` peer address.
fn host_names(listen: &file::ListenSection, own: &str) -> Result<Vec<String>, ConfigError> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "-._".contains(it);
    if let Some(name) = listen.names.iter().find(|it| it.is_empty() || !it.chars().all(is_allowed))
    {
        let problem =
            format!("expected a host name without a port, like baton.example.org, not {name:?}");
        return Err(ConfigError::new("listen.names", problem));
    }
    let own = own.rsplit_once(':').map(|(host, _)| host.to_owned());
    Ok(listen.names.iter().chain(&listen.advertise).cloned().chain(own).collect())
}

fn shared_http(listen: &file::ListenSection) -> Result<Option<String>, ConfigError> {
    match &listen.shared_http {
        Some(text) if !is_host_port(text) => {
            Err(ConfigError::new("listen.shared_http", format!("expected HOST:PORT, not {text:?}")))
        }
        address => Ok(address.clone()),
    }
}

fn link_timeout(ms: usize) -> Result<Duration, ConfigError> {
    if ms != 0 {
        within("openflow.link_timeout_ms", ms, 1_000, 3_600_000)?;
    }
    Ok(Duration::from_millis(ms as u64))
}

fn within(key: &str, value: usize, min: usize, max: usize) -> Result<usize, ConfigError> {
    let problem = format!("must be {min} to {max}, not {value}");
    if (min..=max).contains(&value) { Ok(value) } else { Err(ConfigError::new(key, problem)) }
}

fn node_id(key: &str, text: &str) -> Result<NodeId, ConfigError> {
    match text.parse() {
        Ok(id) if id > 0 => Ok(NodeId(id)),
        Ok(_) | Err(_) => {
            Err(ConfigError::new(key, format!("a node's id is a number from 1, not {text:?}")))
        }
    }
}

fn members(written: BTreeMap<String, String>) -> Result<BTreeMap<NodeId, String>, ConfigError> {
    if written.len() > MAX_MEMBERS {
        let problem = format!("at most {MAX_MEMBERS} members, not {}", written.len());
        return Err(ConfigError::new("cluster.members", problem));
    }
    let mut members = BTreeMap::new();
    for (id, address) in written {
        let key = format!("cluster.members.{id}");
        let node = node_id(&key, &id)?;
        if !is_host_port(&address) {
            let problem = format!("expected HOST:PORT, like 10.0.0.1:6654, not {address:?}");
            return Err(ConfigError::new(key, problem));
        }
        if let Some((other, _)) = members.iter().find(|(_, taken)| **taken == address) {
            let problem = format!("{address} is node {other}'s already; each has its own");
            return Err(ConfigError::new(key, problem));
        }
        if members.insert(node, address).is_some() {
            return Err(ConfigError::new(key, format!("node {node} is named twice")));
        }
    }
    Ok(members)
}

/// Returns whether a text is `HOST:PORT` as another machine can use it.
pub fn is_host_port(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let bare_v6 = host.contains(':') && !(host.starts_with('[') && host.ends_with(']'));
    let wildcard = ["0.0.0.0", "[::]"].contains(&host);
    let spaced = text.contains(|c: char| c.is_whitespace() || c == '/');
    let port_ok = port.parse::<u16>().is_ok_and(|port| port != 0);
    !host.is_empty() && !bare_v6 && !wildcard && !spaced && port_ok
}

fn versions(written: &[String]) -> Result<Vec<Version>, ConfigError> {
    let known = || Version::ALL.map(|version| format!("\"{version}\"")).join(", ");
    let mut versions = Vec::new();
    for text in written {
        match text.parse() {
            Ok(version) if !versions.contains(&version) => versions.push(version),
            Ok(_) => {}
            Err(_) => {
                let problem = format!("unknown version {text:?}; known: {}", known());
                return Err(ConfigError::new("openflow.versions", problem));
            }
        }
    }
    if versions.is_empty() {
        let problem = format!("empty: no switch could connect; known: {}", known());
        return Err(ConfigError::new("openflow.versions", problem));
    }
    versions.sort_by_key(|version: &Version| version.wire());
    Ok(versions)
}

const MAX_MS: u64 = 3_600_000;
const MAX_MEMBERS: usize = 128;
