//! Subcommands of `baton schedule`.

use super::values::path;
use clap::{Args, Subcommand, value_parser};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum ScheduleVerb {
    /// Simulate the cluster's jobs with hashed paths, start times, planned paths, and both
    #[command(after_help = "Examples:
  baton schedule show --svg links.svg")]
    Show {
        /// Draw the use of the links into this file
        #[arg(long, value_name = "FILE", value_parser = path())]
        svg: Option<PathBuf>,
    },
    /// The same for jobs at random places of a fabric; needs no cluster
    #[command(after_help = "Examples:
  baton schedule simulate --hosts 1024 --rack 16 --spines 8")]
    Simulate(Simulate),
}

#[derive(Args, Debug)]
pub(in crate::cli) struct Simulate {
    /// Hosts, all of which run a job
    #[arg(long, default_value_t = 128, value_parser = value_parser!(u16).range(4..=4_096))]
    pub(in crate::cli) hosts: u16,
    /// Hosts at each leaf
    #[arg(long, default_value_t = 16, value_parser = value_parser!(u8).range(1..))]
    pub(in crate::cli) rack: u8,
    /// Spines, each with one link to every leaf
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u8).range(1..))]
    pub(in crate::cli) spines: u8,
    /// Chooses the jobs and their places
    #[arg(long, default_value_t = 1)]
    pub(in crate::cli) seed: u64,
    /// Draw the use of the links into this file
    #[arg(long, value_name = "FILE", value_parser = path())]
    pub(in crate::cli) svg: Option<PathBuf>,
}
