//! Which format a scraper prefers, by the `Accept` header of its request (RFC 9110 §12.5.1).

use super::Format;
use std::cmp::Reverse;

impl Format {
    /// Returns the format that `Accept` prefers, or the classic one if none matches.
    pub fn preferred<'a>(accept: impl IntoIterator<Item = &'a str>) -> Self {
        let ranges = accept.into_iter().flat_map(|value| split(value, ','));
        let ranges: Vec<Range> =
            ranges.enumerate().map(|(at, text)| Range::new(at, text)).collect();
        let wanted = Self::ALL.into_iter().filter_map(|format| {
            // The most specific range decides a format's quality.
            let covering =
                ranges.iter().filter_map(|range| Some((range.precision(format)?, range)));
            let (precision, range) = covering.max_by_key(|(precision, _)| *precision)?;
            let is_named = precision > Precision::Kind;
            // At equal quality, a named type beats a wildcard, and then the earlier one wins.
            let rank = Reverse((range.quality, is_named, Reverse(range.position)));
            (range.quality > 0).then_some((rank, format))
        });
        wanted.min_by_key(|(rank, _)| *rank).map_or(Self::Classic, |(_, format)| format)
    }
}

/// One of the media ranges that a header lists, such as `text/plain;version=0.0.4;q=0.5`.
#[derive(Debug)]
struct Range {
    media_type: String,
    version: Option<String>,
    /// In thousandths.
    quality: u16,
    /// Position in the list.
    position: usize,
}

/// How closely a range describes a format.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Precision {
    /// `*/*`
    Any,
    /// `text/*`
    Kind,
    /// `text/plain`
    Type,
    /// `text/plain;version=0.0.4`
    Version,
}

impl Range {
    /// Reads a range. Parameters other than `version` and `q` say nothing that distinguishes our formats.
    fn new(position: usize, text: &str) -> Self {
        let mut parts = split(text, ';').map(str::trim);
        let media_type = parts.next().unwrap_or_default().to_ascii_lowercase();
        let mut range = Self { media_type, version: None, quality: 1000, position };
        for (name, value) in parts.filter_map(|part| part.split_once('=')) {
            let value = value.trim().trim_matches('"');
            match name.trim().to_ascii_lowercase().as_str() {
                "version" => range.version = Some(value.to_owned()),
                // An invalid number is ignored.
                "q" => {
                    let quality = value.parse::<f32>().map_or(1.0, |q| q.clamp(0.0, 1.0));
                    range.quality = (quality * 1000.0).round() as u16;
                }
                _ => {}
            }
        }
        range
    }

    /// Returns how closely the range describes a format, `None` if it is about others.
    fn precision(&self, format: Format) -> Option<Precision> {
        let kind = format.media_type().split('/').next();
        match (self.media_type.as_str(), &self.version) {
            // Java's HttpURLConnection sends a single asterisk.
            ("*/*" | "*", _) => Some(Precision::Any),
            (name, _) if name.strip_suffix("/*") == kind => Some(Precision::Kind),
            (name, None) if name == format.media_type() => Some(Precision::Type),
            (name, Some(version)) if name == format.media_type() => {
                (version == format.version()).then_some(Precision::Version)
            }
            _ => None,
        }
    }
}

/// Splits a list of a header, whose quoted strings may have the separator in them.
fn split(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    text.split(move |c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    })
}

#[cfg(test)]
mod tests {
    use super::Format::{self, Classic, OpenMetrics, OpenMetricsDraft};

    #[test]
    fn every_scraper_gets_what_it_reads_best() {
        for (scraper, accept, expected) in [
            ("curl", "*/*", Classic),
            ("promtool, vmagent", "text/plain;version=0.0.4;q=1,*/*;q=0.1", Classic),
            (
                "Telegraf",
                "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited;q=0.7,text/plain;version=0.0.4;q=0.3",
                Classic,
            ),
            (
                "Prometheus 2.5",
                "application/openmetrics-text; version=0.0.1,text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
                OpenMetricsDraft,
            ),
            (
                "Prometheus 2.42, the OpenTelemetry collector",
                "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
                OpenMetrics,
            ),
            (
                "Prometheus 3",
                "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,application/openmetrics-text;version=0.0.1;q=0.4,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.3,text/plain;version=0.0.4;q=0.2,*/*;q=0.1",
                OpenMetrics,
            ),
            (
                "Prometheus 3 with scrape_protocols: [PrometheusText1.0.0, PrometheusText0.0.4]",
                "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;version=0.0.4;q=0.5,*/*;q=0.4",
                Classic,
            ),
            (
                "a browser",
                "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8",
                Classic,
            ),
            ("Java", "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", Classic),
        ] {
            assert_eq!(Format::preferred([accept]), expected, "{scraper}: {accept}");
        }
        assert_eq!(Format::preferred([]), Classic, "a client that sends no Accept");
    }

    #[test]
    fn quality_decides_then_precision_then_order() {
        for (accept, expected) in [
            ("text/plain", Classic),
            ("application/openmetrics-text", OpenMetrics),
            ("application/*", OpenMetrics),
            ("text/*, application/*;q=0.9", Classic),
            ("application/openmetrics-text;q=0.2, text/plain;q=0.3", Classic),
            ("text/plain;q=0.2, application/openmetrics-text;q=0.3", OpenMetrics),
            ("*/*, application/openmetrics-text", OpenMetrics),
            ("text/plain, application/openmetrics-text", Classic),
            ("application/openmetrics-text, text/plain", OpenMetrics),
            // A quality of 0 refuses, whatever a wildcard allows.
            ("text/plain;q=0, */*;q=0.1", OpenMetrics),
            ("application/openmetrics-text;q=0, */*", Classic),
            ("application/openmetrics-text;version=1.0.0;q=0, application/*", OpenMetricsDraft),
            ("Application/OpenMetrics-Text ; Version=\"1.0.0\" ; Q=0.5", OpenMetrics),
            ("text/plain;note=\"a,b;q=0\";q=0.1, application/openmetrics-text;q=0.05", Classic),
        ] {
            assert_eq!(Format::preferred([accept]), expected, "{accept}");
        }
        let several = ["text/plain;q=0.5", "application/openmetrics-text;q=0.7"];
        assert_eq!(Format::preferred(several), OpenMetrics, "several headers are one list");
    }

    #[test]
    fn unsupported_requests_get_the_classic_format() {
        for accept in [
            "",
            ",;=,",
            "application/json",
            "application/openmetrics-text;version=2.0.0",
            "text/plain;version=1.0.0",
            "*/*;q=0",
            "text/plain;q=NaN",
            "text/plain;q=much",
        ] {
            assert_eq!(Format::preferred([accept]), Classic, "{accept}");
        }
    }
}
