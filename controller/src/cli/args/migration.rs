//! Subcommands of `baton migration`.

use super::View;
use super::values::{Switch, number, switch};
use clap::Subcommand;
use migration::ownership::MigrationId;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum MigrationVerb {
    /// Show a group of switches that move as one operation
    #[command(after_help = "Examples:
  baton migration group 1")]
    Group {
        /// Its number, as `baton migrate` has printed it
        id: u64,
    },
    /// List running migrations and the last finished ones
    #[command(after_help = "Examples:
  baton migration list --running
  baton migration list --switch 1 -o json")]
    List {
        /// Only migrations of this switch
        #[arg(long, value_name = "DPID", value_parser = switch)]
        switch: Option<Switch>,
        /// Only running migrations
        #[arg(long)]
        running: bool,
        #[command(flatten)]
        view: View,
    },
    /// Show percentiles of the times of migrations, by protocol and phase
    #[command(after_help = "Examples:
  baton migration stats
  baton migration stats --switch 1 -o csv
  baton migration stats --from /var/log/baton/history")]
    Stats {
        /// Only migrations of this switch
        #[arg(long, value_name = "DPID", value_parser = switch)]
        switch: Option<Switch>,
        /// Read these files of a node's history.dir, or that folder, and ask no cluster
        #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = ["switch", "stale"])]
        from: Vec<PathBuf>,
        #[command(flatten)]
        view: View,
    },
    /// Show one migration, with a sequence chart of its hand-over
    #[command(after_help = "Examples:
  baton migration show 17")]
    Show {
        /// Migration id
        #[arg(value_parser = migration_id)]
        id: MigrationId,
        #[command(flatten)]
        view: View,
    },
    /// Follow one migration until it ends, or all migrations until interrupted
    #[command(after_help = "Examples:
  baton migration watch
  baton migration watch 17 -o json")]
    Watch {
        /// Migration id
        #[arg(value_parser = migration_id)]
        id: Option<MigrationId>,
    },
    /// Cancel a migration that is not committed yet
    #[command(after_help = "Examples:
  baton migration cancel 17")]
    Cancel {
        /// Migration id
        #[arg(value_parser = migration_id)]
        id: MigrationId,
        /// Reason, recorded in the audit trail
        #[arg(long, value_name = "TEXT", default_value = "")]
        reason: String,
        /// Only check whether the migration could be cancelled
        #[arg(long)]
        dry_run: bool,
    },
}

fn migration_id(text: &str) -> Result<MigrationId, &'static str> {
    number(text).map(MigrationId)
}
