//! Subcommands of `baton upgrade`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum UpgradeVerb {
    /// Check which node can be stopped and upgraded now; exits with 4 and the reasons if none can
    #[command(after_help = "Examples:
  baton upgrade check
  baton upgrade check -o json")]
    Check,
}
