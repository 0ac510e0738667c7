//! Options of `baton connect` and `baton connection`.

use super::{ChangeOptions, View};
use clap::{Args, Subcommand};
use network::HostName;

#[derive(Args, Debug)]
pub(in crate::cli) struct Connect {
    /// One host: an IP address, or its Ethernet address
    #[arg(value_name = "HOST")]
    pub(in crate::cli) one: HostName,
    /// The other host
    #[arg(value_name = "HOST")]
    pub(in crate::cli) other: HostName,
    /// VLAN of both hosts, if several have the same address
    #[arg(long)]
    pub(in crate::cli) vlan: Option<u32>,
    /// Name of the connection [default: HOST-HOST]
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(in crate::cli) name: String,
    /// Let switches take a detour by themselves when a link of the path fails
    #[arg(long)]
    pub(in crate::cli) protect: bool,
    #[command(flatten)]
    pub(in crate::cli) options: ChangeOptions,
}

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum ConnectionVerb {
    /// List connections, with their paths and states
    #[command(after_help = "Examples:
  baton connection list")]
    List {
        #[command(flatten)]
        view: View,
    },
    /// Delete connections and their flows
    #[command(visible_alias = "del")]
    #[command(after_help = "Examples:
  baton connection delete 10.0.0.1-10.0.0.2")]
    Delete {
        /// Names, as `list` shows them
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
        #[command(flatten)]
        options: ChangeOptions,
    },
}
