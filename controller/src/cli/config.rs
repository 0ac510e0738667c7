//! `baton config`: checks configuration files.

use super::args::ConfigVerb;
use super::exit::{Exit, Failure};
use super::out::{self, Format};
use baton_node::config::{Config, ConfigError};

pub(super) fn execute(verb: ConfigVerb, format: Format) -> Result<(), Failure> {
    match verb {
        ConfigVerb::Check { file } => {
            let (effective, _) = Config::load(&file).map_err(|error| wrong(&error))?;
            let text = toml::to_string(&effective).map_err(|error| {
                Failure::new(
                    Exit::Failed,
                    "the configuration could not be printed",
                    error.to_string(),
                )
            })?;
            out::show(format, &effective, |_| comment_out_unset(text, effective.timing.fixed))
        }
        ConfigVerb::Example => out::data(Config::example()),
    }
}

/// Comments out the keys that follow the round trips: in a copy of the text they would fix the timing.
fn comment_out_unset(mut text: String, fixed: consensus::Fixed) -> String {
    for (key, is_fixed) in [
        ("election_min_ms", fixed.elections),
        ("election_max_ms", fixed.elections),
        ("lease_ms", fixed.leases),
        ("detect_ms", fixed.leases),
    ] {
        if !is_fixed {
            text = text.replace(&format!("\n{key} = "), &format!("\n#{key} = "));
        }
    }
    text
}

/// Returns the failure for an invalid configuration, as one line.
pub(super) fn wrong(error: &ConfigError) -> Failure {
    Failure::new(Exit::Usage, "configuration", error.to_string())
}
