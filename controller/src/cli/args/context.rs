//! Subcommands of `baton context`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum ContextVerb {
    /// List the known clusters
    #[command(after_help = "Examples:
  baton context list")]
    List,
    /// Use this cluster by default
    #[command(after_help = "Examples:
  baton context use lab")]
    Use {
        /// Name of the context
        name: String,
        /// Only check whether the command would succeed
        #[arg(long)]
        dry_run: bool,
    },
    /// Add a cluster: the nodes that --admin names, and the certificate folder that --tls names
    #[command(after_help = "Examples:
  baton context add lab --admin 127.0.0.1:6655,127.0.0.1:7655
  baton context add prod --admin 10.0.0.1:6655,10.0.0.2:6655 --tls pki/person-ann")]
    Add {
        /// Name of the context: letters, digits, dots, hyphens and underscores
        #[arg(value_parser = name)]
        name: String,
        /// Only check whether the command would succeed
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove a cluster from the list; the cluster itself is not changed
    #[command(after_help = "Examples:
  baton context remove lab")]
    Remove {
        /// Name of the context
        name: String,
        /// Only check whether the command would succeed
        #[arg(long)]
        dry_run: bool,
    },
}

/// Returns a name that needs no quotes in TOML, except for its dots, or in a shell.
fn name(text: &str) -> Result<String, &'static str> {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
    if text.is_empty() || text.starts_with('-') || !text.chars().all(is_plain) {
        return Err("expected letters, digits, dots, hyphens and underscores");
    }
    Ok(text.to_owned())
}
