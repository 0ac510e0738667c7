//! Options of `baton top`.

use super::values::duration;
use clap::Args;
use std::num::NonZeroU64;
use std::time::Duration;

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct Top {
    /// Refresh interval, over which rates are averaged
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = duration)]
    pub(in crate::cli) every: Duration,
    /// Exit after this number of samples
    #[arg(long, short = 'n', value_name = "SAMPLES")]
    pub(in crate::cli) count: Option<NonZeroU64>,
}
