//! `testbed faults storm`: a port of a node is stormed, and sessions go on.

use crate::faults::storm::{self, Outcome, Plan};
use crate::harness::{Failure, Form};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

/// Storms a node's port for switches with connections that lead nowhere, while switches raise numbered packet-ins.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Examples:
  testbed faults storm
  testbed faults storm --tls
  testbed faults storm --half-open 10000 --connects-per-second 10000 --seconds 60 -o json
  testbed faults storm --tls --from 127.0.0.66")]
pub(crate) struct Options {
    /// Connections that send half a hello; a closed one is reopened a second later
    #[arg(long, default_value_t = 2_000)]
    pub half_open: usize,
    /// Connections a second that send a hello, wait for a reply and are reset
    #[arg(long, default_value_t = 2_000)]
    pub connects_per_second: u32,
    /// Seconds of each phase: no storm, half-open connections, new connections
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub seconds: u64,
    /// Speak TLS, switches too
    #[arg(long)]
    pub tls: bool,
    /// Address that the storm comes from; switches come from 127.0.0.1
    #[arg(long, default_value_t = Ipv4Addr::LOCALHOST)]
    pub from: Ipv4Addr,
    /// Virtual switches
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..=64))]
    pub switches: u64,
    /// Packet-ins a second that they raise together
    #[arg(long, default_value_t = 1_000)]
    pub rate: u64,
    /// The `baton` executable; the one beside this executable if not given
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// Runs it.
pub(crate) async fn run(options: &Options) -> Result<Outcome, Failure> {
    let plan = Plan {
        half_open: options.half_open,
        connects_per_second: options.connects_per_second,
        lasts: Duration::from_secs(options.seconds),
        tls: options.tls,
        from: options.from,
        switches: options.switches,
        rate: options.rate,
        extra: String::new(),
        baton: options.baton.clone(),
    };
    let outcome = storm::run(&plan, |line| options.output.say(line)).await?;
    super::say_wrong(options.output, &outcome.wrong, None);
    Ok(outcome)
}
