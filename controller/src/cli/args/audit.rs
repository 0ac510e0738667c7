//! Subcommands of `baton audit`.

use super::View;
use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum AuditVerb {
    /// List changes and refused requests with actor, address and reason, oldest first
    #[command(after_help = "Examples:
  baton audit list --limit 20
  baton audit list --refused -o wide
  baton audit list --since 1200 -o json > trail.json")]
    List(AuditList),
    /// Recompute all hashes and compare the trails of all nodes; exits with 1 at the first invalid entry
    ///
    /// The hashes alone do not reveal that the newest entries were removed, or that the whole trail was rewritten. To
    /// detect this, keep an earlier list and compare it with `--against`.
    #[command(after_help = "Examples:
  baton audit verify
  baton audit verify --against trail.json -o json")]
    Verify {
        /// Earlier output of `baton audit list -o json`, which the present trail must continue
        #[arg(long, value_name = "FILE")]
        against: Option<PathBuf>,
    },
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct AuditList {
    /// Only entries after this number
    #[arg(long, value_name = "ENTRY", default_value_t = 0)]
    pub(in crate::cli) since: u64,
    /// Only the newest entries, up to this number
    #[arg(long, value_name = "ENTRIES")]
    pub(in crate::cli) limit: Option<usize>,
    /// Only refused requests; such a list cannot be verified
    #[arg(long)]
    pub(in crate::cli) refused: bool,
    #[command(flatten)]
    pub(in crate::cli) view: View,
}
