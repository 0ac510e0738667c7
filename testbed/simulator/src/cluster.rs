//! Starts and ends the nodes' processes, and keeps their disks.

use crate::engine::{self, Engine, MachineId};
use crate::journal::{say, violate};
use crate::witness::{Applied, Witness};
use baton_config::Config;
use baton_node::node::{self, RunError, Threads};
use parking_lot::Mutex;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use tokio::runtime::Handle;

pub(crate) const OPENFLOW_PORT: u16 = 6653;
pub(crate) const PEER_PORT: u16 = 6654;
pub(crate) const ADMIN_PORT: u16 = 6655;
pub(crate) const HTTP_PORT: u16 = 6656;

/// Nodes with names and the default timing. Each has a folder in the working directory.
#[derive(Default)]
pub(crate) struct Cluster {
    /// The first machines are the seeds.
    pub(crate) seeds: u8,
    /// Whether nodes start with the key `founders`.
    pub(crate) may_found: Cell<bool>,
    /// The machines that the operator counts as members.
    pub(crate) members: RefCell<BTreeSet<MachineId>>,
    pub(crate) applied: Arc<Mutex<Applied>>,
    /// Further keys of each configuration file.
    settings: String,
    running: RefCell<BTreeSet<MachineId>>,
    /// How many faults keep each node from starting.
    holds: RefCell<BTreeMap<MachineId, u32>>,
}

impl Cluster {
    pub(crate) fn new(seeds: u8, settings: &str) -> Rc<Self> {
        Rc::new(Self {
            seeds,
            settings: settings.to_owned(),
            may_found: true.into(),
            ..Self::default()
        })
    }

    pub(crate) fn members(&self) -> Vec<MachineId> {
        self.members.borrow().iter().copied().collect()
    }

    pub(crate) fn runs(&self, machine: MachineId) -> bool {
        self.running.borrow().contains(&machine)
    }

    /// Starts a node, once each [`Self::kill`] of it has had its call of this.
    pub(crate) async fn start(self: &Rc<Self>, machine: MachineId) {
        let cluster = Rc::clone(self);
        engine::with(move |engine| {
            let mut holds = cluster.holds.borrow_mut();
            let holds = holds.entry(machine).or_default();
            *holds = holds.saturating_sub(1);
            if *holds == 0 {
                cluster.launch(engine, machine);
            }
        })
        .await;
    }

    /// Ends a node at once. After a power cut, nobody is told.
    pub(crate) async fn kill(self: &Rc<Self>, machine: MachineId, is_power_cut: bool) {
        let cluster = Rc::clone(self);
        engine::with(move |engine| {
            *cluster.holds.borrow_mut().entry(machine).or_default() += 1;
            if is_power_cut {
                engine.lose_connections(machine);
            }
            cluster.end(engine, machine);
        })
        .await;
    }

    pub(crate) fn config(&self, machine: MachineId) -> Config {
        let seeds = (1..=self.seeds).map(|it| MachineId(it).port(PEER_PORT).to_string());
        let (seeds, ip, settings) = (
            Vec::from_iter(seeds),
            machine.ip(),
            self.settings.replace("$IP", &machine.ip().to_string()),
        );
        let founders = if self.may_found.get() { self.seeds } else { 0 };
        let text = format!(
            "node = {{ name = '{machine}', data_dir = '{machine}' }}
            cluster = {{ seeds = {seeds:?}, founders = {founders} }}
            tls.plain = ['openflow', 'peer', 'admin', 'http']
            {settings}
            [listen]
            openflow = '{ip}:{OPENFLOW_PORT}'
            peer = '{ip}:{PEER_PORT}'
            admin = '{ip}:{ADMIN_PORT}'
            http = '{ip}:{HTTP_PORT}'"
        );
        Config::parse("the simulator", &text, []).expect("the configuration is valid").1
    }

    fn launch(self: &Rc<Self>, engine: &mut Engine, machine: MachineId) {
        let (cluster, config) = (Rc::clone(self), self.config(machine));
        self.running.borrow_mut().insert(machine);
        engine.start(machine, async move {
            let [log, sessions, doors] = [(); 3].map(|()| Handle::current());
            let api = Witness::new(Arc::clone(&cluster.applied));
            let threads = Threads { log, sessions, doors };
            if let Some(address) = config.guest.address {
                tokio::spawn(crate::guests::run(address));
            }
            let end = node::run(config, None, None, &threads, Arc::new(api)).await;
            say(format_args!("the process ends: {end:?}"));
            engine::with(move |engine| cluster.exited(engine, machine, end)).await;
        });
    }

    fn exited(self: &Rc<Self>, engine: &mut Engine, machine: MachineId, end: Result<(), RunError>) {
        let has_run = self.end(engine, machine);
        match end {
            Err(RunError::Restart(_)) if has_run => self.launch(engine, machine),
            Ok(()) | Err(RunError::Restart(_)) => {}
            Err(RunError::Unwanted(_)) if !self.members.borrow().contains(&machine) => {}
            Err(error) => violate("exit", format!("{machine} has stopped: {error}")),
        }
    }

    /// Returns whether the node was running.
    fn end(&self, engine: &mut Engine, machine: MachineId) -> bool {
        let has_run = self.running.borrow_mut().remove(&machine);
        if has_run {
            // Destructors still write, which a killed process does not.
            copy_disk(&machine.to_string(), "ended");
            engine.kill(machine);
            copy_disk("ended", &machine.to_string());
        }
        has_run
    }
}

/// Replaces one folder of the working directory by a copy of another.
pub(crate) fn copy_disk(from: &str, to: &str) {
    fn copy(from: &Path, to: &Path) -> std::io::Result<()> {
        if from.is_file() {
            return fs::copy(from, to).map(drop);
        }
        fs::create_dir(to)?;
        fs::set_permissions(to, from.metadata()?.permissions())?;
        fs::read_dir(from)?.flatten().try_for_each(|it| copy(&it.path(), &to.join(it.file_name())))
    }
    erase_disk(to);
    if Path::new(from).exists() {
        copy(from.as_ref(), to.as_ref()).expect("the temporary folder has room");
    }
}

pub(crate) fn erase_disk(name: &str) {
    if Path::new(name).exists() {
        fs::remove_dir_all(name).expect("the temporary folder is ours");
    }
}
