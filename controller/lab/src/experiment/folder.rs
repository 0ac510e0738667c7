//! The folder of an experiment's results. Its files are complete after each run, so an interrupted experiment keeps what it has.

use super::results::{CaseSummary, Results};
use super::run::{self, Ending};
use super::{Experiment, Kind, Run, report, settings};
use crate::figure;
use crate::harness::{Context, Failure};
use crate::spreadsheet::Table;
use crate::topology::Place;
use baton_pki::utc::{moment, unix_ms};
use serde::Serialize;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tokio::sync::watch;

/// An experiment, with its results so far.
#[derive(Debug)]
pub struct Folder<'a> {
    experiment: &'a Experiment,
    kind: Kind,
    path: PathBuf,
    record: Value,
    results: Vec<Results>,
}

impl<'a> Folder<'a> {
    /// Creates the folder, with the experiment's file and its record.
    pub fn create(experiment: &'a Experiment, kind: Kind, path: PathBuf) -> Result<Self, Failure> {
        fs::create_dir_all(&path).context(path.display())?;
        let folder =
            Self { experiment, kind, path, record: record(experiment, kind), results: Vec::new() };
        folder.write("experiment.yaml", &experiment.text)?;
        folder.write_summaries().map(|()| folder)
    }

    /// Runs one case, calls `progress` with its time so far, and adds its results. It ends early once `stop` is true.
    pub async fn run(
        &mut self,
        run: Run<'_>,
        stop: watch::Receiver<bool>,
        progress: &dyn Fn(Duration),
    ) -> Result<Ending, Failure> {
        let logs = self.path.join(format!("logs/run{}", self.results.len() + 1));
        fs::create_dir_all(&logs).context(logs.display())?;
        let Some(observed) =
            run::run(self.experiment, run, (self.kind, &logs), stop, progress).await?
        else {
            return Ok(Ending::Interrupted);
        };
        let results = Results::of(self.experiment, run, &observed);
        self.append("runs.csv", std::slice::from_ref(&results.run))?;
        self.append("migrations.csv", &results.migrations)?;
        self.append("timeline.csv", &results.timeline)?;
        self.append("faults.csv", &results.faults)?;
        self.results.push(results);
        self.write_summaries().map(|()| observed.ending)
    }

    /// Returns the results of each case that has run.
    pub fn summaries(&self) -> Vec<CaseSummary> {
        let all =
            self.experiment.cases.iter().map(|case| CaseSummary::of(&case.name, &self.results));
        all.filter(|summary| summary.runs > 0).collect()
    }

    /// Returns what a reader must know before trusting the results.
    pub fn warnings(&self) -> Vec<String> {
        let (planned, runs) =
            (self.experiment.runs().len(), || self.results.iter().map(|it| &it.run));
        let complete = runs().filter(|run| run.complete).count();
        let lag_ms = runs().map(|run| run.load_lag_ms).fold(0.0, f64::max);
        let refused: usize = runs().map(|run| run.refused).sum();
        let warnings = [
            (complete < planned).then(|| format!("only {complete} of {planned} runs are complete")),
            (lag_ms > MAX_LAG_MS).then(|| format!("this machine fell up to {lag_ms:.0} ms behind the load, so the results include its own delays")),
            runs().find_map(|run| run.first_refusal.as_ref()).map(|why| format!("{refused} moves were refused or not followed to their end, the first with: {why}")),
        ];
        warnings.into_iter().flatten().collect()
    }

    fn write_summaries(&self) -> Result<(), Failure> {
        let (summaries, mut record) = (self.summaries(), self.record.clone());
        record["complete"] = (self.results.iter().filter(|it| it.run.complete).count()
            == self.experiment.runs().len())
        .into();
        let table = Table::of(Some(&CaseSummary::default()), &summaries).context("summary.csv")?;
        self.write("summary.csv", &(table.header() + &table.body()))?;
        self.write("record.json", &format!("{record:#}\n"))?;
        let figures = report::figures(self.experiment, &summaries, &self.results);
        figure::save(&figures, &self.path.join("figures")).context("save the figures")?;
        self.write(
            "report.html",
            &report::html(self.experiment, &summaries, &self.warnings(), &figures, &record),
        )
    }

    fn append<T: Default + Serialize>(&self, name: &str, rows: &[T]) -> Result<(), Failure> {
        let (path, table) =
            (self.path.join(name), Table::of(Some(&T::default()), rows).context(name)?);
        let text =
            if self.results.is_empty() { table.header() + &table.body() } else { table.body() };
        let file = File::options().create(true).append(true).open(&path);
        file.and_then(|mut file| file.write_all(text.as_bytes())).context(path.display())
    }

    /// Replaces a file at once.
    fn write(&self, name: &str, text: &str) -> Result<(), Failure> {
        let path = self.path.join(name);
        let part = path.with_added_extension("part");
        fs::write(&part, text).and_then(|()| fs::rename(&part, &path)).context(path.display())
    }
}

/// A lag of the load that timers and ordinary pauses do not explain.
const MAX_LAG_MS: f64 = 100.0;

/// Returns the versions and settings from which the experiment can be repeated.
fn record(experiment: &Experiment, kind: Kind) -> Value {
    let system = rustix::system::uname();
    let open_vswitch = (kind == Kind::OpenVswitch)
        .then(|| Command::new("ovs-vsctl").arg("--version").output().ok())
        .flatten();
    json!({
        "name": experiment.name,
        "started": moment(unix_ms()),
        "baton": env!("CARGO_PKG_VERSION"),
        "optimised": !cfg!(debug_assertions),
        "system": ([system.sysname(), system.release(), system.machine()].map(|it| it.to_string_lossy()).join(" ")),
        "processors": std::thread::available_parallelism().map_or(0, usize::from),
        "switch_kind": kind,
        "open_vswitch": open_vswitch.and_then(|it| Some(String::from_utf8_lossy(&it.stdout).lines().next()?.to_owned())),
        "seed": experiment.seed,
        "duration_s": experiment.duration.as_secs_f64(),
        "repetitions": experiment.repetitions,
        "cases": experiment.cases.iter().map(|case| &case.name).collect::<Vec<_>>(),
        "node_settings": settings::text(experiment, None, Path::new("history"), None),
        "network": experiment.network.describe(),
    })
}

impl crate::topology::Network {
    /// Returns the nodes, switches and links, with the one-way delay from each node in microseconds.
    pub fn describe(&self) -> Value {
        let nodes = 1..=self.nodes.len() as u64;
        let delays = |place| {
            nodes
                .clone()
                .map(|node| self.delay(Place::Node(node), place).as_micros() as u64)
                .collect::<Vec<_>>()
        };
        let node = |(id, node): (u64, &crate::topology::Node)| {
            let at = self.topology.name(self.site(Place::Node(id)));
            json!({ "id": id, "at": at, "capacity_per_s": node.capacity, "delays_us": delays(Place::Node(id)) })
        };
        let switch = |(at, switch): (usize, &crate::topology::Switch)| {
            let (name, has_coordinates) = (format!("s{}", at + 1), switch.position.is_some());
            json!({ "name": name, "label": switch.label, "has_coordinates": has_coordinates, "delays_us": delays(Place::Switch(at)) })
        };
        json!({
            "nodes": nodes.clone().zip(&self.nodes).map(node).collect::<Vec<_>>(),
            "switches": self.topology.switches.iter().enumerate().map(switch).collect::<Vec<_>>(),
            "links": self.topology.links.iter().map(|ends| ends.map(|at| format!("s{}", at + 1))).collect::<Vec<_>>(),
            "delays_log": self.delays_log,
        })
    }
}
