//! Subcommands of `baton app`.

use super::ChangeOptions;
use super::values::{Switch, switch};
use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum AppVerb {
    /// List the applications of all nodes, with their last errors
    #[command(after_help = "Examples:
  baton app list")]
    List,
    /// Show an application's state of the cluster, or of one switch
    #[command(after_help = "Examples:
  baton app state learn
  baton app state learn s1")]
    State {
        /// Name of the application
        app: String,
        /// Name or datapath id of the switch
        #[arg(value_parser = switch, value_name = "DPID")]
        switch: Option<Switch>,
    },
    /// Set a key of an application's state of the cluster
    #[command(after_help = "Examples:
  baton app set scans limit 50
  baton app set scans allowed '[\"10.0.0.1\"]' --expect 0")]
    Set {
        #[command(flatten)]
        key: AppKey,
        /// JSON; other text counts as a string
        #[arg(allow_negative_numbers = true)]
        value: String,
    },
    /// Delete a key of an application's state of the cluster
    #[command(after_help = "Examples:
  baton app unset scans limit")]
    Unset(AppKey),
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct AppKey {
    /// Name of the application
    pub(in crate::cli) app: String,
    /// The key
    pub(in crate::cli) key: String,
    /// Change it only if it has this revision; 0 if it must not exist
    #[arg(long, value_name = "REVISION")]
    pub(in crate::cli) expect: Option<u64>,
    #[command(flatten)]
    pub(in crate::cli) options: ChangeOptions,
}
