//! Which format a scraper prefers, by the `Accept` header of its request (RFC 9110 §12.5.1).

use super::Format;
use mediatype::{MediaType, MediaTypeList, Name, ReadParams};
use std::cmp::Reverse;

impl Format {
    /// Returns the format that `Accept` prefers, or the classic one if none matches.
    pub fn preferred<'a>(accept: impl IntoIterator<Item = &'a str>) -> Self {
        // A range that is malformed is ignored.
        let ranges: Vec<_> = accept.into_iter().flat_map(MediaTypeList::new).flatten().collect();
        let wanted = Self::ALL.into_iter().filter_map(|format| {
            // The most specific range decides a format's quality.
            let ranges = ranges.iter().zip(0..);
            let covering =
                ranges.filter_map(|(it, at)| Some((precision(it, format)?, at, quality(it))));
            let (precision, position, quality) = covering.max()?;
            // At equal quality, a named type beats a wildcard, and then the earlier one wins.
            let rank = Reverse((quality, precision > Precision::Kind, Reverse(position)));
            (quality > 0).then_some((rank, format))
        });
        wanted.min_by_key(|(rank, _)| *rank).map_or(Self::Classic, |(_, format)| format)
    }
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

/// Returns how closely a range describes a format, `None` if it is about others. Only `version` distinguishes our formats.
fn precision(range: &MediaType<'_>, format: Format) -> Option<Precision> {
    let own = MediaType::parse(format.media_type()).ok()?;
    match range.get_param(Name::new_unchecked("version")) {
        _ if range.ty == "*" && range.subty == "*" => Some(Precision::Any),
        _ if range.ty == own.ty && range.subty == "*" => Some(Precision::Kind),
        _ if range.essence() != own => None,
        None => Some(Precision::Type),
        Some(version) => (version == format.version()).then_some(Precision::Version),
    }
}

/// Returns the quality of a range in thousandths. An invalid number is ignored.
fn quality(range: &MediaType<'_>) -> u16 {
    let quality =
        range.get_param(mediatype::names::Q).and_then(|q| q.unquoted_str().parse::<f32>().ok());
    (quality.unwrap_or(1.0).clamp(0.0, 1.0) * 1000.0).round() as u16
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
