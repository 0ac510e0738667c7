//! The report of an experiment: one HTML file with its figures inside, and no script.

use super::results::{CaseSummary, MigrationRow, PeriodRow, Results, Times, times_us};
use super::{Case, Experiment};
use crate::figure::{Figure, Interval, Intervals, Lines, Plot, Series, Spec};
use serde_json::Value;

/// A time that each migration has.
struct Quantity {
    name: &'static str,
    title: &'static str,
    meaning: &'static str,
    of_migration: fn(&MigrationRow) -> Option<u64>,
    of_case: fn(&CaseSummary) -> &Times,
}

const QUANTITIES: [Quantity; 2] = [
    Quantity {
        name: "migration-time",
        title: "Migration time",
        meaning: "The time from the source's start until the winner is master and has answered what it held.",
        of_migration: |it| it.total_us,
        of_case: |it| &it.total,
    },
    Quantity {
        name: "pause",
        title: "Pause",
        meaning: "How long the winner held packet-ins back.",
        of_migration: |it| it.pause_us,
        of_case: |it| &it.pause,
    },
];

/// Points of a curve, at most.
const MAX_POINTS: usize = 500;

const STYLE: &str = ":root{color-scheme:light dark}body{font:15px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem}h1,p,figcaption{overflow-wrap:anywhere}\
    svg{max-width:100%;height:auto}figure{margin:1.5rem 0}.table,pre{overflow-x:auto}table{border-collapse:collapse}\
    th,td{padding:.2rem .6rem;text-align:right;border-bottom:1px solid #8884;font-variant-numeric:tabular-nums}td{white-space:nowrap}\
    tr>:first-child{text-align:left}.warning{border-left:4px solid #d55e00;padding-left:.8rem}\
    @media(prefers-color-scheme:dark){body{background:#0d1117}}";

/// Draws the distributions of all runs, and the first run of each case over time.
pub(super) fn figures(
    experiment: &Experiment,
    summaries: &[CaseSummary],
    results: &[Results],
) -> Vec<Figure> {
    let moved: Vec<_> = summaries.iter().filter(|it| it.total.p50_ms.is_some()).collect();
    let quantities = QUANTITIES.iter().filter(|_| !moved.is_empty());
    let distributions =
        quantities.flat_map(|it| [it.distribution(&moved, results), it.medians(&moved)]);
    let first_run = |(number, case): (usize, &Case)| {
        Some((number + 1, results.iter().find(|it| it.run.case == case.name)?))
    };
    let first_runs = experiment.cases.iter().enumerate().filter_map(first_run);
    let timelines = first_runs
        .flat_map(|(number, run)| timelines(number, run, experiment.network.nodes.len() as u64));
    distributions.chain(timelines).map(Spec::draw).collect()
}

impl Quantity {
    fn distribution(&self, cases: &[&CaseSummary], results: &[Results]) -> Spec {
        let curve = |summary: &&CaseSummary| {
            let sorted = times_us(&summary.case, results, self.of_migration);
            let (count, step) = (sorted.len(), sorted.len().div_ceil(MAX_POINTS));
            let ranks = (0..count).step_by(step).chain([count - 1]);
            let point = |rank: usize, below: usize| {
                (sorted[rank] as f64 / 1e3, below as f64 / count as f64)
            };
            Series {
                name: summary.case.clone(),
                points: ranks.flat_map(|rank| [point(rank, rank), point(rank, rank + 1)]).collect(),
            }
        };
        Spec {
            name: self.name.to_owned(),
            title: format!("{}: distribution", self.title),
            caption: format!("{} All migrations of all runs.", self.meaning),
            plot: Plot::Lines(Lines {
                x_label: "milliseconds".to_owned(),
                y_label: "share of migrations with at most this time".to_owned(),
                series: cases.iter().map(curve).collect(),
                is_linear: [true; 2],
                ..Lines::default()
            }),
        }
    }

    fn medians(&self, cases: &[&CaseSummary]) -> Spec {
        let row = |summary: &&CaseSummary| {
            let times = (self.of_case)(summary);
            let ends = times.p50_low_ms.zip(times.p50_high_ms).map(Into::into);
            Interval { name: summary.case.clone(), value: times.p50_ms.unwrap_or_default(), ends }
        };
        Spec {
            name: format!("{}-median", self.name),
            title: format!("{}: median and confidence interval", self.title),
            caption: "The line is the 95 % confidence interval of the median. It needs six migrations, and takes them as independent.".to_owned(),
            plot: Plot::Intervals(Intervals { label: "milliseconds".to_owned(), rows: cases.iter().map(row).collect() }),
        }
    }
}

fn timelines(number: usize, run: &Results, nodes: u64) -> Vec<Spec> {
    let curve = |name: String, rows: &mut dyn Iterator<Item = (f64, f64)>| Series {
        name,
        points: rows.collect(),
    };
    let by_node = |of: fn(&PeriodRow) -> f64| {
        let rows = |node| {
            run.timeline
                .iter()
                .filter(move |it| it.node == Some(node))
                .map(move |it| (it.time_s, of(it)))
        };
        (1..=nodes).map(|node| curve(format!("node {node}"), &mut rows(node))).collect()
    };
    let of_all = |name: &str, of: fn(&PeriodRow) -> u64| {
        let periods = run.timeline.chunk_by(|one, other| one.time_s == other.time_s);
        curve(
            name.to_owned(),
            &mut periods.map(|rows| (rows[0].time_s, rows.iter().map(of).sum::<u64>() as f64)),
        )
    };
    let spec = |name: &str, title: &str, y_label: &str, series: Vec<Series>| Spec {
        name: format!("case{number}-{name}"),
        title: title.to_owned(),
        caption: format!(
            "{}, repetition {}. A tick at the bottom is a move, in the colour of its winner.",
            run.run.case, run.run.repetition
        ),
        plot: Plot::Lines(Lines {
            x_label: "seconds".to_owned(),
            y_label: y_label.to_owned(),
            series,
            is_linear: [true; 2],
            ticks: run
                .migrations
                .iter()
                .filter_map(|it| Some((it.time_s, it.winner? as usize - 1)))
                .collect(),
            events: run.faults.iter().map(|it| (it.time_s, it.event.clone())).collect(),
        }),
    };
    let mut specs = vec![
        spec(
            "response",
            "Response time by node",
            "99th percentile, milliseconds",
            by_node(|it| it.response_p99_ms.unwrap_or(f64::NAN)),
        ),
        spec("load", "Load by node", "packet-ins a second", by_node(|it| it.packet_ins_per_s)),
    ];
    if run.timeline.iter().any(|it| it.lost + it.repeated > 0) {
        let series = vec![of_all("lost", |it| it.lost), of_all("repeated", |it| it.repeated)];
        specs.push(spec(
            "losses",
            "Packet-ins lost or repeated",
            "packet-ins in each period",
            series,
        ));
    }
    specs
}

pub(super) fn html(
    experiment: &Experiment,
    summaries: &[CaseSummary],
    warnings: &[String],
    figures: &[Figure],
    record: &Value,
) -> String {
    let name = escaped(&experiment.name);
    let warnings: String = warnings
        .iter()
        .map(|it| format!("<p class=\"warning\">Warning: {}.</p>\n", escaped(it)))
        .collect();
    let figure = |it: &Figure| format!("<figure id=\"{}\">{}</figure>\n", it.name, it.svg);
    let [over_time, distributions]: [String; 2] = [true, false].map(|wanted| {
        figures.iter().filter(|it| it.name.starts_with("case") == wanted).map(figure).collect()
    });
    let facts = [
        "started",
        "baton",
        "optimised",
        "system",
        "processors",
        "switch_kind",
        "open_vswitch",
        "seed",
    ]
    .map(|key| (key, &record[key]));
    let facts = facts.iter().filter(|(_, value)| !value.is_null());
    let facts = facts.map(|(key, value)| {
        vec![key.replace('_', " "), value.as_str().map_or_else(|| value.to_string(), str::to_owned)]
    });
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <link rel=\"icon\" href=\"data:,\"><title>{name}</title><style>{STYLE}</style></head>\n<body>\n<h1>{name}</h1>\n{warnings}\
         <h2>Migrations</h2>\n<p>Times are in milliseconds. Brackets hold the 95 % confidence interval. The prediction is the median sum of \
         hops and commits, without processing, disks, queues and slow-downs.</p>\n{}\
         <h2>Packet-ins</h2>\n<p>The response time is the median of the runs' 99th percentiles, in milliseconds.</p>\n{}{distributions}\
         <h2>Over time</h2>\n{over_time}<h2>Settings</h2>\n{}{}<pre>{}</pre>\n</body>\n</html>\n",
        migrations(summaries),
        packet_ins(summaries),
        nodes(record),
        table(&["setting", "value"], facts),
        escaped(&experiment.text),
    )
}

fn migrations(summaries: &[CaseSummary]) -> String {
    let median = |times: &Times| match times.p50_low_ms.zip(times.p50_high_ms) {
        Some((low, high)) => format!("{} [{low:.1}, {high:.1}]", number(times.p50_ms)),
        None => number(times.p50_ms),
    };
    let row = |it: &CaseSummary| {
        let counts = [it.migrations, it.aborted].map(|count| count.to_string());
        let times = [
            median(&it.total),
            number(it.total.p95_ms),
            number(it.total.p99_ms),
            number(it.predicted_p50_ms),
            median(&it.pause),
        ];
        [&[it.case.clone()][..], &counts, &times].concat()
    };
    table(
        &["case", "done", "aborted", "median", "95 %", "99 %", "predicted", "pause, median"],
        summaries.iter().map(row),
    )
}

fn packet_ins(summaries: &[CaseSummary]) -> String {
    let row = |it: &CaseSummary| {
        let counts =
            [it.runs as u64, it.packet_ins, it.lost, it.repeated].map(|count| count.to_string());
        [&[it.case.clone()][..], &counts, &[number(it.response_p99_ms)]].concat()
    };
    table(
        &["case", "runs", "packet-ins", "lost", "repeated", "response time"],
        summaries.iter().map(row),
    )
}

fn nodes(record: &Value) -> String {
    let row = |node: &Value| {
        let delays = node["delays_us"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|us| number(us.as_f64().map(|us| us / 1e3)));
        let capacity =
            node["capacity_per_s"].as_u64().map_or_else(|| "–".to_owned(), |it| it.to_string());
        vec![
            format!("node {} at {}", node["id"], node["at"].as_str().unwrap_or_default()),
            capacity,
            delays.collect::<Vec<_>>().join(", "),
        ]
    };
    table(
        &["node", "capacity", "delays to the nodes, ms"],
        record["network"]["nodes"].as_array().into_iter().flatten().map(row),
    )
}

fn table(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let header: String =
        header.iter().map(|name| format!("<th scope=\"col\">{name}</th>")).collect();
    let line = |row: Vec<String>| {
        format!(
            "<tr>{}</tr>\n",
            row.iter().map(|cell| format!("<td>{}</td>", escaped(cell))).collect::<String>()
        )
    };
    format!(
        "<div class=\"table\"><table>\n<tr>{header}</tr>\n{}</table></div>\n",
        rows.map(line).collect::<String>()
    )
}

fn number(value: Option<f64>) -> String {
    value.map_or_else(|| "–".to_owned(), |value| format!("{value:.1}"))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
