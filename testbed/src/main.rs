//! The command `testbed VERB`.

use clap::{Parser, Subcommand};
use serde::Serialize;
use std::process::ExitCode;
use testbed::bench::fleet::{growth, pool};
use testbed::bench::rivals;
use testbed::faults::{chaos, operators};
use testbed::harness::{Failure, Form, Report};
use testbed::verbs::faults::{cluster, migrations, power, storage};
use testbed::verbs::{controllers, model, sim, switches};
use tokio::signal::unix::{SignalKind, signal};

/// Runs Baton's experiments: real controllers, virtual switches, and an oracle.
#[derive(Debug, Parser)]
#[command(
    version,
    after_help = "Exit codes: 0 nothing lost and nothing twice, 1 otherwise, 2 usage"
)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    /// Output format
    #[arg(short, long, global = true, value_enum, default_value_t)]
    output: Form,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Benchmarks on real processes and sockets; `baton experiment` measures migrations
    #[command(subcommand)]
    Bench(Bench),
    /// Injects faults
    #[command(subcommand)]
    Faults(Faults),
    Sim(sim::Options),
    Model(model::Options),
    Switches(switches::Options),
}

#[derive(Debug, Subcommand)]
enum Bench {
    /// Measures controllers side by side, each on one processor
    Controllers(Box<controllers::Options>),
    /// Watch many nodes and switches: whether they stay healthy, and what they cost
    Pool(pool::Options),
    /// Measures the disk and the memory of nodes over many migrations
    Growth(growth::Options),
}

#[derive(Debug, Subcommand)]
enum Faults {
    Migrations(migrations::Options),
    Cluster(chaos::Plan),
    Power(power::Options),
    Storage(storage::Options),
    Operators(operators::Plan),
}

#[tokio::main]
async fn main() -> ExitCode {
    let Arguments { verb, output: form } = Arguments::parse();
    match verb {
        Verb::Bench(Bench::Controllers(options)) => {
            supervise(form, controllers::run(&options, form), rivals::Outcome::is_good).await
        }
        Verb::Bench(Bench::Pool(options)) => {
            supervise(form, pool::run(&options, form), pool::Outcome::is_good).await
        }
        Verb::Bench(Bench::Growth(options)) => {
            supervise(form, growth::run(&options, form), |all| growth::levels_off(all)).await
        }
        Verb::Faults(Faults::Migrations(options)) => {
            supervise(form, migrations::run(&options, form), migrations::Outcome::is_good).await
        }
        Verb::Faults(Faults::Cluster(plan)) => {
            supervise(form, cluster::run(&plan, form), chaos::Outcome::is_good).await
        }
        Verb::Faults(Faults::Power(options)) => {
            supervise(form, power::run(&options, form), power::Outcome::is_good).await
        }
        Verb::Faults(Faults::Storage(options)) => {
            supervise(form, storage::run(&options, form), storage::Outcome::is_good).await
        }
        Verb::Faults(Faults::Operators(plan)) => {
            supervise(form, operators::run(&plan, form), operators::Outcome::is_good).await
        }
        Verb::Sim(options) => finish(form, Ok(sim::run(&options, form)), sim::Outcome::is_good),
        Verb::Model(options) => {
            finish(form, model::run(&options, form), |outcome| outcome.found.is_good())
        }
        Verb::Switches(options) => {
            let report = switches::run(&options, form, interruption()).await;
            finish(form, report, Report::is_exactly_once)
        }
    }
}

fn finish<T: Serialize>(
    form: Form,
    outcome: Result<T, Failure>,
    is_good: impl Fn(&T) -> bool,
) -> ExitCode {
    match outcome {
        Ok(outcome) => {
            form.end_with(&outcome);
            if is_good(&outcome) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(failure) => {
            eprintln!("testbed: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Runs an experiment until it is over or interrupted; dropping it ends every process that it has started.
async fn supervise<T: Serialize>(
    form: Form,
    run: impl Future<Output = Result<T, Failure>>,
    is_good: impl Fn(&T) -> bool,
) -> ExitCode {
    let outcome = tokio::select! {
        outcome = run => outcome,
        () = interruption() => Err(Failure("interrupted; every controller is ended".to_owned())),
    };
    finish(form, outcome, is_good)
}

async fn interruption() {
    let terminated = async {
        match signal(SignalKind::terminate()) {
            Ok(mut signals) => signals.recv().await,
            Err(_) => std::future::pending().await,
        }
    };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminated => {}
    }
}
