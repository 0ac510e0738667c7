//! One run: a cluster of its own, its switches, and the measured time.

use super::faults::Injector;
use super::moves::{self, Admin};
use super::programs::Program;
use super::switches::{Kind, Switches};
use super::{Case, Experiment, Policy, Purpose, Run, settings};
use crate::harness::{
    Cluster, Context, Distances, Failure, LONG, Ledger, PortBlock, Proxy, cluster, ensure,
    wait_until,
};
use crate::scaler::Scaler;
use baton_pki::utc::unix_ms;
use baton_proto::admin::Migration;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// How a run, or an experiment, has ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Ending {
    /// It ran to its end.
    Complete,
    /// It was asked to stop.
    Interrupted,
}

/// What was observed in a run. Times count from its start.
#[derive(Debug)]
pub(super) struct Observed {
    pub(super) ending: Ending,
    pub(super) started_at_ms: u64,
    pub(super) length: Duration,
    /// The ledger of each switch, with the start of the run on its clock.
    pub(super) ledgers: Vec<(Ledger, Duration)>,
    pub(super) migrations: Vec<Migration>,
    pub(super) refusals: Vec<Failure>,
    pub(super) faults: Vec<(Duration, String)>,
    /// Each leader, from the time at which it was seen first.
    pub(super) leaders: Vec<(Duration, u64)>,
    /// The furthest that this machine fell behind the load.
    pub(super) lag: Duration,
}

/// All that runs, in the order in which it ends.
struct Lab {
    programs: Vec<Program>,
    switches: Switches,
    cluster: Cluster,
    distances: Distances,
    history: PathBuf,
    _proxies: Vec<Vec<Proxy>>,
    _guest_ports: PortBlock,
}

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const FAULT_INTERVAL: Duration = Duration::from_millis(10);
/// A packet-in is lost once no answer has come for this long after the end.
const SILENCE: Duration = Duration::from_secs(2);
/// A repeated answer, and the record of the last migration, may come this much later.
const AFTERMATH: Duration = Duration::from_millis(300);

/// Runs one case, and calls `progress` with the time so far. `stop` ends it early; it returns nothing if that was before it began.
pub(super) async fn run(
    experiment: &Experiment,
    run: Run<'_>,
    (kind, logs): (Kind, &Path),
    mut stop: watch::Receiver<bool>,
    progress: &dyn Fn(Duration),
) -> Result<Option<Observed>, Failure> {
    let mut lab = tokio::select! {
        biased;
        _ = stop.wait_for(|stops| *stops) => return Ok(None),
        lab = Lab::start(experiment, run, kind, logs) => lab?,
    };
    let observed = lab.measure(experiment, run, stop, progress).await;
    for node in lab.cluster.ids() {
        fs::copy(lab.cluster.log(node), logs.join(format!("node{node}.log")))
            .context(logs.display())?;
    }
    observed.map(Some)
}

impl Lab {
    async fn start(
        experiment: &Experiment,
        run: Run<'_>,
        kind: Kind,
        logs: &Path,
    ) -> Result<Self, Failure> {
        let network = &experiment.network;
        // `lab.capacity` is an application, and a node with a guest runs none.
        let distances = match run.case.guest {
            Some(_) => Distances::new(network),
            None => Distances::without_capacities(network),
        };
        let (nodes, baton) = (
            network.nodes.len() as u64,
            Some(std::env::current_exe().context("find this program")?),
        );
        let options = cluster::Options {
            nodes,
            baton,
            distances: Some(distances.clone()),
            ..cluster::Options::default()
        };
        let mut cluster = Cluster::prepare(options).await?;
        let history = cluster.configuration(1).with_file_name("history");
        let (mut programs, mut guest_ports) =
            (Vec::new(), PortBlock::reserve().context("reserve ports")?);
        for node in cluster.ids() {
            let mut guest = None;
            if let Some(command) = &run.case.guest {
                let log = logs.join(format!("guest{node}.log"));
                let (program, address) =
                    start_guest(command, experiment, (&cluster, node), &mut guest_ports, log)
                        .await?;
                programs.push(program);
                guest = Some(address);
            }
            let (file, text) = (
                cluster.configuration(node),
                settings::text(experiment, network.capacity_of(node), &history, guest),
            );
            File::options()
                .append(true)
                .open(&file)
                .and_then(|mut it| it.write_all(text.as_bytes()))
                .context(file.display())?;
        }
        cluster.form().await?;
        let proxies = distances.proxy_switches(&cluster.controllers()).await?;
        let controllers =
            proxies.iter().map(|own| own.iter().map(Proxy::address).collect()).collect();
        let switches = Switches::start(kind, controllers).await?;
        let mut lab = Self {
            programs,
            switches,
            cluster,
            distances,
            history,
            _proxies: proxies,
            _guest_ports: guest_ports,
        };
        lab.await_switches(experiment).await?;
        for spare in (experiment.min_nodes as u64 + 1..=nodes).rev() {
            lab.cluster.stop(spare).await?;
        }
        lab.start_policy(experiment, run.case, logs).await.map(|()| lab)
    }

    /// Waits until every switch has all nodes, and gets answers.
    async fn await_switches(&mut self, experiment: &Experiment) -> Result<(), Failure> {
        let (network, mut admin) = (&experiment.network, self.admin(experiment));
        let (count, limit) = (network.topology.switches.len(), 4 * LONG);
        wait_until("every switch to connect to every node", limit, async || {
            if let Err(failure) = self.check() {
                return Ok(Err(failure));
            }
            let all = admin.switches(false).await?;
            let ready = all
                .iter()
                .filter(|it| it.owner.is_some() && it.connected.len() == network.nodes.len())
                .count();
            ensure(ready == count, format_args!("{ready} of {count} have")).map(Ok)
        })
        .await??;
        wait_until("an answer to a frame for an unknown host at every switch", LONG, async || {
            let silent: Vec<_> = (0..)
                .zip(self.switches.counts())
                .filter(|(_, (answered, _))| *answered == 0)
                .collect();
            silent.iter().for_each(|(switch, _)| self.switches.raise(*switch));
            ensure(silent.is_empty(), format_args!("{} switches have none", silent.len()))
        })
        .await?;
        self.cluster.healthy().await
    }

    async fn start_policy(
        &mut self,
        experiment: &Experiment,
        case: &Case,
        logs: &Path,
    ) -> Result<(), Failure> {
        if let Some(delivery) = experiment.delivery {
            self.cluster.call(&["cluster", "set", "--delivery", delivery.name()]).await?;
        }
        match &case.policy {
            Policy::None | Policy::RoundRobin(..) => {}
            Policy::BuiltIn => {
                let nodes = (1..).zip(&experiment.network.nodes);
                // The balancer measures the capacities of nodes, but cannot see those of proxies.
                let limits = nodes.filter(|_| case.guest.is_some()).map(
                    |(id, node)| serde_json::json!({ "id": id, "max_packet_ins": node.capacity }),
                );
                let (file, limits) = (logs.join("placement.json"), limits.collect::<Vec<_>>());
                fs::write(
                    &file,
                    serde_json::json!({ "placement": { "nodes": limits } }).to_string(),
                )
                .context(file.display())?;
                self.cluster.call(&["apply", "-f", &file.to_string_lossy()]).await?;
                let cooldown =
                    format!("{}ms", (experiment.duration / 5).as_millis().clamp(1_000, 300_000));
                self.cluster.call(&["balance", "on", "--cooldown", &cooldown]).await?;
            }
            Policy::Program(command) => {
                self.programs.push(Program::start(
                    command,
                    &experiment.home,
                    &self.cluster.admin(),
                    logs.join("policy.log"),
                )?);
            }
        }
        Ok(())
    }

    async fn measure(
        &mut self,
        experiment: &Experiment,
        run: Run<'_>,
        mut stop: watch::Receiver<bool>,
        progress: &dyn Fn(Duration),
    ) -> Result<Observed, Failure> {
        let mut admin = self.admin(experiment);
        let leaders = RefCell::new(vec![(Duration::ZERO, admin.leader().await?)]);
        let (refusals, lag) = (RefCell::new(Vec::new()), Cell::new(Duration::ZERO));
        let (mut size, needed) = (experiment.min_nodes as u64, Cell::new(0));
        let mut scaler = Scaler::new(size..=experiment.network.nodes.len() as u64);
        let mut injector = Injector::new(&experiment.faults);
        let Self { programs, switches, cluster, distances, .. } = self;
        let (offsets, began, started_at_ms) = (switches.begin(), Instant::now(), unix_ms());
        let moves = async {
            if let Policy::RoundRobin(protocol, candidates) = run.case.policy {
                let refused = |failure| refusals.borrow_mut().push(failure);
                moves::round_robin(
                    experiment,
                    run.repetition,
                    (protocol, candidates),
                    (admin.clone(), distances),
                    refused,
                )
                .await;
            }
            std::future::pending::<()>().await;
        };
        let faults = async {
            loop {
                let leader = leaders.borrow().last().map(|(_, leader)| *leader);
                injector.advance(cluster, began.elapsed(), leader).await?;
                let next = scaler.next_size(size, needed.get(), began.elapsed());
                if next > size {
                    injector.events.push((began.elapsed(), format!("node {next} is started")));
                    cluster.run(next)?;
                    size = next;
                } else if next < size && injector.struck().next().is_none() {
                    injector.events.push((began.elapsed(), format!("node {size} is stopped")));
                    cluster.stop(size).await?;
                    size = next;
                }
                cluster.check_alive()?;
                programs.iter_mut().try_for_each(Program::check)?;
                progress(began.elapsed());
                sleep(FAULT_INTERVAL).await;
            }
        };
        let ending = tokio::select! {
            biased;
            _ = stop.wait_for(|stops| *stops) => Ending::Interrupted,
            () = raise(experiment, run, switches, began, &lag) => Ending::Complete,
            () = follow(admin.clone(), switches, began, &leaders, &needed) => Ending::Complete,
            () = moves => Ending::Complete,
            failed = faults => return failed,
        };
        let length = began.elapsed().min(experiment.duration);
        if ending == Ending::Complete {
            self.await_answers().await;
        }
        Ok(Observed {
            ending,
            started_at_ms,
            length,
            ledgers: self.switches.take_ledgers().into_iter().zip(offsets).collect(),
            migrations: self.migrations()?,
            refusals: refusals.into_inner(),
            faults: injector.events,
            leaders: leaders.into_inner(),
            lag: lag.get(),
        })
    }

    async fn await_answers(&self) {
        let waiting = || self.switches.counts().iter().map(|(_, waiting)| waiting).sum::<u64>();
        let mut last = (waiting(), Instant::now());
        while last.0 > 0 && last.1.elapsed() < SILENCE {
            sleep(POLL_INTERVAL).await;
            last = if waiting() < last.0 { (waiting(), Instant::now()) } else { last };
        }
        sleep(AFTERMATH).await;
    }

    /// Returns the finished migrations that any node has recorded.
    fn migrations(&self) -> Result<Vec<Migration>, Failure> {
        let mut all = BTreeMap::new();
        for file in fs::read_dir(&self.history).context(self.history.display())?.flatten() {
            let text = fs::read_to_string(file.path()).context(file.path().display())?;
            // A killed node may leave half a line.
            all.extend(
                text.lines()
                    .filter_map(|line| serde_json::from_str(line).ok())
                    .map(|it: Migration| (it.id, it)),
            );
        }
        Ok(all.into_values().filter(|it| it.reason != moves::PREPARATION).collect())
    }

    fn admin(&self, experiment: &Experiment) -> Admin {
        let network = &experiment.network;
        let longest =
            network.pairs().map(|(one, other)| network.delay(one, other)).max().unwrap_or_default();
        let slowest = longest.mul_f64(experiment.slowdowns.map_or(1.0, |it| it.factor));
        // A move has 13 hops at most, and three commits of four.
        Admin::new(
            &self.cluster.admin(),
            (Duration::from_secs(3) + 25 * slowest).min(Duration::from_secs(600)),
        )
    }

    fn check(&mut self) -> Result<(), Failure> {
        self.cluster.check_alive().and(self.programs.iter_mut().try_for_each(Program::check))
    }
}

/// Starts the guest of a node, and waits until it listens.
async fn start_guest(
    command: &str,
    experiment: &Experiment,
    (cluster, node): (&Cluster, u64),
    ports: &mut PortBlock,
    log: PathBuf,
) -> Result<(Program, SocketAddr), Failure> {
    let [port, api_port, spare_port] = [(); 3].map(|()| ports.take().unwrap_or_default());
    let folder = cluster.configuration(node).with_file_name("guest");
    fs::create_dir_all(&folder).context(folder.display())?;
    let numbers = [
        ("{port}", port.into()),
        ("{api_port}", api_port.into()),
        ("{spare_port}", spare_port.into()),
        ("{node}", node),
    ];
    let command = command.replace("{dir}", &folder.to_string_lossy());
    let command = numbers
        .iter()
        .fold(command, |text, (name, number)| text.replace(name, &number.to_string()));
    let mut program = Program::start(&command, &experiment.home, &cluster.admin(), log)?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let listens = async || match program.check() {
        Ok(()) => {
            TcpStream::connect(address).await.map(|_| Ok(())).map_err(|error| error.to_string())
        }
        failure => Ok(failure),
    };
    wait_until(&format!("{command:?} to listen at {address}"), LONG, listens).await??;
    Ok((program, address))
}

/// Raises the packet-ins of the run, and returns at its end.
async fn raise(
    experiment: &Experiment,
    run: Run<'_>,
    switches: &Switches,
    began: Instant,
    lag: &Cell<Duration>,
) {
    let Experiment { load, network, duration, .. } = experiment;
    let arrivals = load.arrivals(
        &network.topology,
        *duration,
        experiment.chance(Purpose::Load, run.repetition),
    );
    for (at, switch) in arrivals.take_while(|(at, _)| at < duration) {
        // The wait also lets the other parts of the run take their turns.
        sleep_until(began + at).await;
        lag.set(lag.get().max(began.elapsed().saturating_sub(at)));
        switches.raise(switch);
    }
    sleep_until(began + *duration).await;
}

/// Follows the leader, the nodes needed and the owners, for ever. A node that does not answer is left for another one.
async fn follow(
    mut admin: Admin,
    switches: &Switches,
    began: Instant,
    leaders: &RefCell<Vec<(Duration, u64)>>,
    needed: &Cell<u64>,
) {
    loop {
        let status = admin.status().await.ok();
        status.iter().for_each(|status| needed.set(status.nodes_needed.into()));
        if let Some(leader) = status.and_then(|status| status.leader)
            && leaders.borrow().last().is_none_or(|(_, known)| *known != leader)
        {
            leaders.borrow_mut().push((began.elapsed(), leader));
        }
        if matches!(switches, Switches::Real(_))
            && let Ok(all) = admin.switches(false).await
        {
            switches.set_owners(all.iter().map(|it| it.owner.unwrap_or_default()).collect());
        }
        sleep(POLL_INTERVAL).await;
    }
}
