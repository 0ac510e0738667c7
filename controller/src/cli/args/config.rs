//! Subcommands of `baton config`.

use clap::Subcommand;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum ConfigVerb {
    /// Check a file together with the environment, and print the result; exits with 2 if it is invalid
    #[command(after_help = "Examples:
  baton config check node.toml
  BATON_NODE__ID=2 baton config check node.toml -o json")]
    Check {
        /// Configuration file
        file: PathBuf,
    },
    /// Print a configuration file that documents every key and its default
    Example,
}
