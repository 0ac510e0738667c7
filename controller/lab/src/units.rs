//! Times as people write them.

use std::time::Duration;

/// Longer than any run.
const MAX_TIME: Duration = Duration::from_secs(86_400 * 365);

/// Reads a time with its unit, like `250ms` or `1.5 s`.
pub(crate) fn time(text: &str) -> Option<Duration> {
    let text = text.to_lowercase();
    let (number, unit) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let number: f64 = number.trim().parse().ok()?;
    let seconds = match unit {
        "us" | "µs" => 1e-6,
        "ms" => 1e-3,
        "s" => 1.0,
        "m" | "min" => 60.0,
        "h" => 3_600.0,
        "" if number == 0.0 => 0.0,
        _ => return None,
    };
    Duration::try_from_secs_f64(number * seconds).ok().filter(|time| *time <= MAX_TIME)
}
