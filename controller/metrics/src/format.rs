//! The text formats in which Prometheus and its relatives read metrics.

use std::fmt::{self, Write};

/// A text format of `/metrics`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Format {
    /// Prometheus' own format, which every scraper reads.
    Classic,
    /// OpenMetrics 1.0.0.
    OpenMetrics,
    /// The draft of OpenMetrics that older scrapers ask for. The text is the same.
    OpenMetricsDraft,
}

impl Format {
    /// Every format, the default first.
    pub(super) const ALL: [Self; 3] = [Self::Classic, Self::OpenMetrics, Self::OpenMetricsDraft];

    /// Returns the media type without its parameters.
    pub(super) fn media_type(self) -> &'static str {
        match self {
            Self::Classic => "text/plain",
            Self::OpenMetrics | Self::OpenMetricsDraft => "application/openmetrics-text",
        }
    }

    pub(super) fn version(self) -> &'static str {
        match self {
            Self::Classic => "0.0.4",
            Self::OpenMetrics => "1.0.0",
            Self::OpenMetricsDraft => "0.0.1",
        }
    }

    /// Returns the value of `Content-Type`.
    pub fn content_type(self) -> String {
        format!("{}; version={}; charset=utf-8", self.media_type(), self.version())
    }
}

/// Translates OpenMetrics into the classic format.
///
/// The samples stay as they are. The classic format names a family as its samples are named, and has neither the type
/// `info` nor units nor an end mark:
///
/// ```text
/// # HELP baton_packet_ins Packet-ins answered.       # HELP baton_packet_ins_total Packet-ins answered.
/// # TYPE baton_packet_ins counter                    # TYPE baton_packet_ins_total counter
/// baton_packet_ins_total 1                           baton_packet_ins_total 1
/// # EOF
/// ```
pub(super) fn classic(open_metrics: &str) -> Result<String, fmt::Error> {
    let mut text = String::with_capacity(open_metrics.len());
    // The name in it depends on the type, which comes in the next line.
    let mut help = "";
    for line in open_metrics.lines() {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            help = rest.split_once(' ').map_or("", |(_, help)| help);
        } else if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (family, kind) = rest.split_once(' ').unwrap_or((rest, "unknown"));
            let (suffix, kind) = match kind {
                "counter" => ("_total", "counter"),
                "info" => ("_info", "gauge"),
                "unknown" => ("", "untyped"),
                kind => ("", kind),
            };
            writeln!(text, "# HELP {family}{suffix} {help}")?;
            writeln!(text, "# TYPE {family}{suffix} {kind}")?;
        } else if !line.starts_with('#') {
            writeln!(text, "{line}")?;
        }
    }
    Ok(text)
}
