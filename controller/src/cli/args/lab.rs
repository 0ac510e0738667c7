//! Options of `baton lab`.

use crate::lab::{MAX_NODES, PORTS_APART};
use clap::Args;

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct Lab {
    /// Controller nodes [default: 3, or those of --topology]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
    pub(in crate::cli) nodes: Option<u16>,
    /// Add nodes up to this number while the load needs them, and remove them afterwards; turns the balancer on
    #[arg(long, value_name = "NODES", conflicts_with = "topology", value_parser = clap::value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
    pub(in crate::cli) max_nodes: Option<u16>,
    /// Packet-ins per second that each node answers; more wait [default: no limit, or that of --topology]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    pub(in crate::cli) capacity: Option<u32>,
    /// Virtual switches, in a ring, with two hosts each
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=1_000))]
    pub(in crate::cli) switches: u16,
    /// Switches, links and delays: a generated topology like tree,2,3, a file in GraphML or GML, or an experiment's file
    #[arg(long, conflicts_with = "switches")]
    pub(in crate::cli) topology: Option<String>,
    /// ARP requests per second
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub(in crate::cli) rate: u32,
    /// Send at --rate for this long, then at a tenth of it for as long, and so on
    #[arg(long, value_name = "TIME", value_parser = super::values::duration)]
    pub(in crate::cli) burst: Option<std::time::Duration>,
    /// Port where node 1 listens for switches; its other ports follow, and those of node 2 are 10 higher
    #[arg(long, default_value_t = Lab::USUAL_PORT, value_parser = clap::value_parser!(u16).range(1_024..=LAST_PORT))]
    pub(in crate::cli) port: u16,
    /// Run your application, such as learn.py, beside each node; may be repeated
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) app: Vec<std::path::PathBuf>,
}

impl Lab {
    pub(in crate::cli) const USUAL_PORT: u16 = 6653;
}

const LAST_PORT: i64 = (u16::MAX - MAX_NODES * PORTS_APART) as i64;
