//! Wall-clock time, as certificates and the log carry it: milliseconds since 1970.

use std::time::{Duration, SystemTime, UNIX_EPOCH};
use time::UtcDateTime;

/// Returns the system's wall clock, in milliseconds since 1970.
pub fn unix_ms() -> u64 {
    let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    millis(unix)
}

/// Returns a time in whole milliseconds, as messages and the log carry it.
pub fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns a moment, given in milliseconds since 1970, as UTC.
pub fn moment(at_ms: u64) -> String {
    let at = UtcDateTime::from_unix_timestamp_nanos(i128::from(at_ms) * 1_000_000);
    let at = at.unwrap_or(UtcDateTime::MAX);
    let (hour, minute, second, ms) = at.as_hms_milli();
    format!("{}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z", at.date())
}

/// Milliseconds of a day.
pub const DAY_MS: u64 = 86_400_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_are_utc() {
        assert_eq!(moment(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(moment(951_827_696_789), "2000-02-29T12:34:56.789Z");
        assert_eq!(moment(1_795_260_000_000), "2026-11-21T11:20:00.000Z");
    }
}
