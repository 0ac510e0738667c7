//! The folder of an experiment's results. Each run adds its rows at once. The summary, the figures and the report take long, and
//! follow whenever the number of runs has doubled, and at any end.

use super::function::{Function, View};
use super::load::Load;
use super::observed::{MAX_MOVES, Observed, keep_slowest};
use super::results::Results;
use super::simulation::{LEFT_OUT, Simulation};
use super::{
    Case, CaseSummary, Ending, Existing, Experiment, Kind, Policy, Run, Setting, figures, inputs,
    live, report, settings,
};
use crate::figure;
use crate::harness::{Context, Failure};
use crate::spreadsheet::Table;
use baton_pki::utc::{moment, unix_ms};
use baton_proto::admin::Migration;
use migration::report::Mark;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tokio::sync::watch;

/// An experiment, with its results so far.
#[derive(Debug)]
pub struct Folder<'a> {
    experiment: &'a Experiment,
    kind: Kind,
    existing: Option<Existing>,
    path: PathBuf,
    record: Value,
    results: Vec<Results>,
    /// The files of the present figures.
    drawn: Vec<PathBuf>,
    chart: Chart,
}

/// Draws a migration for the report, with the marks that a simulated one has beside its record.
type Chart = fn(&Migration, &[Mark]) -> String;

/// The migrations of all runs, whose times stay in memory.
const MAX_KEPT_MOVES: usize = 20_000_000;
/// Rows that are turned into text together.
const ROWS_AT_ONCE: usize = 1_000;

impl<'a> Folder<'a> {
    /// Creates the folder, with the experiment's file and its record. [`Kind::Existing`] needs its cluster.
    pub fn create(
        experiment: &'a Experiment,
        (kind, existing): (Kind, Option<Existing>),
        path: PathBuf,
        chart: Chart,
    ) -> Result<Self, Failure> {
        experiment.check(kind).map_err(Failure)?;
        fs::create_dir_all(&path).context(path.display())?;
        let mut folder = Self {
            experiment,
            kind,
            existing,
            path,
            record: record(experiment, kind),
            results: Vec::new(),
            drawn: Vec::new(),
            chart,
        };
        inputs::copy(&experiment.inputs, &experiment.settings[0].home, &folder.path)?;
        folder.write("experiment.yaml", &experiment.text)?;
        folder.write_summaries().map(|()| folder)
    }

    /// Makes a [group](Experiment::groups) of runs, calls `progress` with the time of one, and adds their results. They end early once
    /// `stop` is true.
    pub async fn run(
        &mut self,
        runs: &[Run<'_>],
        stop: watch::Receiver<bool>,
        progress: &dyn Fn(Duration),
    ) -> Result<Ending, Failure> {
        let before = self.results.len();
        let ending = self.make(runs, stop, progress).await;
        let (count, planned) = (
            self.results.len(),
            self.experiment.cases.len() * self.experiment.repetitions as usize,
        );
        let has_doubled = count.checked_ilog2() > before.checked_ilog2();
        if has_doubled || count >= planned || !matches!(ending, Ok(Ending::Complete)) {
            self.write_summaries()?;
        }
        ending
    }

    async fn make(
        &mut self,
        runs: &[Run<'_>],
        stop: watch::Receiver<bool>,
        progress: &dyn Fn(Duration),
    ) -> Result<Ending, Failure> {
        let logs = self.path.join(format!("logs/run{}", self.results.len() + 1));
        fs::create_dir_all(&logs).context(logs.display())?;
        let setting = self.experiment.setting_of(runs[0].case);
        let all = match self.kind {
            Kind::Simulated => {
                Vec::from_iter(simulate(setting, runs[0], &logs, stop, progress).await?)
            }
            kind => {
                live::run(setting, runs, (kind, self.existing.as_ref(), &logs), stop, progress)
                    .await?
            }
        };
        runs.iter().zip(&all).try_for_each(|(run, observed)| self.add(*run, observed))?;
        let complete = all.iter().filter(|it| it.ending == Ending::Complete).count();
        Ok(if complete == runs.len() { Ending::Complete } else { Ending::Interrupted })
    }

    fn add(&mut self, run: Run<'_>, observed: &Observed) -> Result<(), Failure> {
        let (number, setting) = (self.results.len() + 1, self.experiment.setting_of(run.case));
        let kept: usize = self.results.iter().map(|it| it.times.len()).sum();
        if observed.is_full() || kept > MAX_KEPT_MOVES {
            return Err(Failure(format!(
                "a run has at most {MAX_MOVES} migrations, and all runs {MAX_KEPT_MOVES}; lower the duration or the repetitions"
            )));
        }
        let mut results = Results::of(setting, run, observed);
        results.run.run = number;
        let folder = self.path.join("packet_ins");
        fs::create_dir_all(&folder)
            .and_then(|()| File::create(folder.join(format!("run{number}.csv"))))
            .and_then(|file| observed.write_packet_ins(BufWriter::new(file)))
            .context(folder.display())?;
        self.append("owners.csv", &results.owners)?;
        self.append("runs.csv", std::slice::from_ref(&results.run))?;
        self.append("migrations.csv", &results.migrations)?;
        self.append("timeline.csv", &results.timeline)?;
        self.append("faults.csv", &results.faults)?;
        if let Some(first) = self.results.iter_mut().find(|it| it.run.case == run.case.name) {
            results.shrink_into(first);
        }
        self.results.push(results);
        Ok(())
    }

    /// Returns the results of each case that has run.
    pub fn summaries(&self) -> Vec<CaseSummary> {
        let all = self.experiment.cases.iter().map(|case| CaseSummary::of(case, &self.results));
        all.filter(|summary| summary.runs > 0).collect()
    }

    /// Returns what a reader must know before trusting the results.
    pub fn warnings(&self) -> Vec<String> {
        let (planned, complete) = (
            self.experiment.runs().len(),
            self.results.iter().filter(|it| it.run.complete).count(),
        );
        let mut warnings = self.experiment.guesses();
        warnings.extend(self.experiment.unused_keys(self.kind));
        warnings
            .extend(BTreeSet::from_iter(self.results.iter().flat_map(|it| it.warnings.clone())));
        warnings.extend(
            (complete < planned).then(|| format!("only {complete} of {planned} runs are complete")),
        );
        warnings.extend((self.experiment.repetitions == 1).then(|| {
            "one repetition gives no confidence interval; add `repetitions: 5`".to_owned()
        }));
        let is_regular = |it: &Case| {
            matches!(
                (&it.policy, &self.experiment.setting_of(it).load),
                (Policy::RoundRobin, Load::Constant { .. })
            )
        };
        warnings.extend(self.experiment.cases.iter().any(is_regular).then(|| {
            "a constant load can keep step with the moves, and miss or meet every pause; set `load: {kind: poisson}`".to_owned()
        }));
        let mut seen = BTreeSet::new();
        for Results { run, doubts, .. } in &self.results {
            let new = doubts.iter().filter(|it| seen.insert((&run.case, it.word)));
            warnings.extend(new.map(|it| {
                format!("{}, repetition {}: {}: {}", run.case, run.repetition, it.word, it.why)
            }));
        }
        warnings
    }

    /// Returns the title and the chart of each case's slowest migrations.
    fn charts(&self) -> Vec<(String, String)> {
        let of_case = |case: &Case| {
            let runs = self.results.iter().filter(|it| it.run.case == case.name);
            let mut slowest =
                Vec::from_iter(runs.flat_map(|it| it.slowest.iter().map(|one| (&it.run, one))));
            keep_slowest(&mut slowest, |(_, (record, _))| record);
            slowest.into_iter().map(|(run, (record, marks))| {
                let ms = record.phases.unwrap_or_default().total_us as f64 / 1e3;
                (
                    format!(
                        "{}, repetition {}, migration {}: {ms:.1} ms",
                        run.case, run.repetition, record.id
                    ),
                    (self.chart)(record, marks),
                )
            })
        };
        self.experiment.cases.iter().flat_map(of_case).collect()
    }

    fn write_summaries(&mut self) -> Result<(), Failure> {
        let (summaries, mut record) = (self.summaries(), self.record.clone());
        record["complete"] = (self.results.iter().filter(|it| it.run.complete).count()
            == self.experiment.runs().len())
        .into();
        let table = Table::of(Some(&CaseSummary::default()), &summaries).context("summary.csv")?;
        let table = table.with_last("mean_answered_per_s").with_last("ci95_answered_per_s");
        self.write("summary.csv", &(table.header() + &table.body()))?;
        self.write("record.json", &format!("{record:#}\n"))?;
        let [figures, for_paper] =
            figures::draw(self.experiment, self.kind, &summaries, &self.results);
        // The user may have moved one away.
        self.drawn.drain(..).for_each(|path| drop(fs::remove_file(path)));
        for (figures, folder) in
            [(&figures, self.path.join("figures")), (&for_paper, self.path.join("figures/paper"))]
        {
            figure::save(figures, &folder).context("save the figures")?;
            self.drawn.extend(figures.iter().map(|it| folder.join(format!("{}.svg", it.name))));
        }
        self.write(
            "report.html",
            &report::html(
                self.experiment,
                &summaries,
                &self.warnings(),
                (&figures, &self.charts()),
                &record,
            ),
        )
    }

    fn append<T: Default + Serialize>(&self, name: &str, rows: &[T]) -> Result<(), Failure> {
        let (path, mut is_new) = (self.path.join(name), self.results.is_empty());
        let mut file =
            File::options().create(true).append(true).open(&path).context(path.display())?;
        for rows in rows.chunks(ROWS_AT_ONCE).chain(rows.is_empty().then_some(rows)) {
            let mut table = Table::of(Some(&T::default()), rows).context(name)?;
            if name == "runs.csv" {
                // These follow the columns of swept keys, which the template lacks.
                table = table
                    .with_last("answered_per_s")
                    .with_last("peer_bytes_per_s")
                    .with_last("run");
            }
            let header = if std::mem::take(&mut is_new) { table.header() } else { String::new() };
            file.write_all((header + &table.body()).as_bytes()).context(path.display())?;
        }
        Ok(())
    }

    /// Replaces a file at once.
    fn write(&self, name: &str, text: &str) -> Result<(), Failure> {
        let path = self.path.join(name);
        let part = path.with_added_extension("part");
        fs::write(&part, text).and_then(|()| fs::rename(&part, &path)).context(path.display())
    }
}

/// Runs one case in virtual time, which stands still while a function decides.
async fn simulate(
    setting: &Setting,
    run: Run<'_>,
    logs: &Path,
    mut stop: watch::Receiver<bool>,
    progress: &dyn Fn(Duration),
) -> Result<Option<Observed>, Failure> {
    let mut simulation = Simulation::new(setting, run);
    let mut function = None;
    let steps = async {
        function = Function::start(setting, run, logs).await?;
        for now in
            (1..).map(|step| setting.policy_every * step).take_while(|it| *it < setting.duration)
        {
            simulation.run_until(now);
            if let Some(function) = &mut function {
                let answer = function.decide(&simulation.view()).await?;
                simulation.obey(answer);
            }
            progress(now);
            tokio::task::yield_now().await;
        }
        if let Some(function) = &mut function {
            simulation.run_until(setting.duration);
            function.decide(&View { is_busy: true, ..simulation.view() }).await?;
        }
        Ok::<_, Failure>(Ending::Complete)
    };
    let ending = tokio::select! {
        biased;
        _ = stop.wait_for(|stops| *stops) => Ending::Interrupted,
        ending = steps => ending?,
    };
    let warnings = match function {
        Some(function) => function.finish(ending).await,
        None => Vec::new(),
    };
    Ok(Some(Observed { warnings, ..simulation.finish(ending) })
        .filter(|it| !it.counted().is_zero()))
}

/// Returns the versions and settings from which the experiment can be repeated.
fn record(experiment: &Experiment, kind: Kind) -> Value {
    let first = &experiment.settings[0];
    let system = rustix::system::uname();
    let open_vswitch = (kind == Kind::OpenVswitch)
        .then(|| Command::new("ovs-vsctl").arg("--version").output().ok())
        .flatten();
    json!({
        "name": experiment.name,
        "started": moment(unix_ms()),
        "command": Vec::from_iter(std::env::args_os().map(|it| it.to_string_lossy().into_owned())),
        "baton": env!("CARGO_PKG_VERSION"),
        "optimised": !cfg!(debug_assertions),
        "system": ([system.sysname(), system.release(), system.machine()].map(|it| it.to_string_lossy()).join(" ")),
        "processors": std::thread::available_parallelism().map_or(0, usize::from),
        "switch_kind": kind,
        "made_by": if kind == Kind::Simulated { "model" } else { "nodes" },
        "left_out": (kind == Kind::Simulated).then_some(LEFT_OUT),
        "open_vswitch": open_vswitch.and_then(|it| Some(String::from_utf8_lossy(&it.stdout).lines().next()?.to_owned())),
        "seed": first.seed,
        "duration_s": first.duration.as_secs_f64(),
        "repetitions": experiment.repetitions,
        "cases": experiment.cases.iter().map(|case| &case.name).collect::<Vec<_>>(),
        "node_settings": (kind != Kind::Existing).then(|| settings::text(first, None, Path::new("history"), None)),
        "network": first.network.describe(),
        "settings": Vec::from_iter(experiment.settings.iter().map(Setting::describe)),
        "guesses": experiment.guesses(),
    })
}
