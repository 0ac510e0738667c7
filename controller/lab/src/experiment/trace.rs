//! A load from a CSV file, as spreadsheets save it: with commas, semicolons or tabs, and with decimal points or commas.
//!
//! ```text
//!   time,switch,rate          time,s1,Seattle
//!   0,s1,100           or     0,100,20
//!   2.5,Seattle,400           2.5,,400
//! ```
//!
//! A rate holds until the switch's next one. The first row is the start of the run.

use super::load::{Change, MAX_RATE};
use super::values::{normal, time};
use crate::topology::Topology;
use std::collections::BTreeMap;
use std::time::Duration;

/// Returns the changes of rates, sorted by time.
pub fn read(text: &str, topology: &Topology) -> Result<Vec<Change>, String> {
    // Excel takes its delimiter from such a line.
    let text = if text.starts_with("sep=") { text.trim_start_matches(|c| c != '\n') } else { text };
    let first = text.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
    let delimiter =
        [b'\t', b';'].into_iter().find(|it| first.as_bytes().contains(it)).unwrap_or(b',');
    let mut reader = csv::ReaderBuilder::new();
    let reader = reader.delimiter(delimiter).flexible(true).has_headers(false).trim(csv::Trim::All);
    let mut rows = reader
        .from_reader(text.as_bytes())
        .into_records()
        .flatten()
        .filter(|row| !row.as_slice().is_empty());
    let header = rows.next().unwrap_or_default();
    let column = |name: &str| header.iter().position(|it| normal(it).starts_with(name));
    let time_at = column("time")
        .ok_or("its first row must name the columns: time,switch,rate, or time and the switches")?;
    let unit = if header[time_at].to_lowercase().contains("ms") { 1e-3 } else { 1.0 };
    let long = column("switch").zip(column("rate"));
    let (mut changes, mut known) = (Vec::new(), BTreeMap::new());
    for row in rows {
        let cell = |at: usize| row.get(at).unwrap_or_default();
        let cells: Vec<(&str, &str)> = match long {
            Some((switch, rate)) => vec![(cell(switch), cell(rate))],
            None => (0..row.len())
                .filter(|at| *at != time_at)
                .map(|at| (header.get(at).unwrap_or_default(), cell(at)))
                .collect(),
        };
        let change = |(name, rate): (&str, &str)| {
            let at = moment(cell(time_at), unit)
                .ok_or_else(|| format!("{:?} is no time, like 2.5 or 0:01:30", cell(time_at)))?;
            let rate = number(rate, delimiter)
                .filter(|it| (0.0..=MAX_RATE).contains(it))
                .ok_or_else(|| format!("{rate:?} is no rate from 0 to {MAX_RATE}"))?;
            let switch =
                known.entry(name.to_owned()).or_insert_with(|| topology.find(name)).clone()?;
            Ok(Change { at, switch, rate })
        };
        let more: Result<Vec<_>, String> =
            cells.into_iter().filter(|(_, rate)| !rate.is_empty()).map(change).collect();
        changes.extend(more.map_err(|why| {
            format!("line {}: {why}", row.position().map_or(0, csv::Position::line))
        })?);
    }
    changes.sort_by_key(|change| change.at);
    let start = changes.first().ok_or("it has no rates")?.at;
    Ok(changes.into_iter().map(|change| Change { at: change.at - start, ..change }).collect())
}

/// Reads `1234.5`; also `1,234.5` where commas part the cells, and `1.234,5` where they do not.
fn number(text: &str, delimiter: u8) -> Option<f64> {
    let is_grouped = delimiter == b','
        && text.split(',').skip(1).all(|it| it.split('.').next().is_some_and(|it| it.len() == 3));
    let text = match text.contains(',') {
        true if is_grouped || text.rfind('.') > text.rfind(',') => text.replace(',', ""),
        true => text.replace('.', "").replace(',', "."),
        false => text.to_owned(),
    };
    text.replace(' ', "").parse().ok()
}

/// Reads a number of `unit_s`, a time with its own unit, or `[hours:]minutes:seconds`.
fn moment(text: &str, unit_s: f64) -> Option<Duration> {
    let text = text.replace(',', ".");
    let seconds =
        text.split(':').try_fold(0.0, |sum, part| Some(sum * 60.0 + part.parse::<f64>().ok()?));
    let unit_s = if text.contains(':') { 1.0 } else { unit_s };
    seconds
        .map_or_else(|| time(&text), |seconds| Duration::try_from_secs_f64(seconds * unit_s).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn rows(text: &str) -> Result<Vec<(u128, usize, f64)>, String> {
        let changes = read(text, &Topology::generate("abilene").unwrap().unwrap())?;
        Ok(changes.iter().map(|it| (it.at.as_millis(), it.switch, it.rate)).collect())
    }

    #[test]
    fn spreadsheets_of_any_language_mean_the_same() {
        for text in [
            "time,switch,rate\n0,s1,100\n2.5,Seattle,1200.5\n",
            "Rate (1/s),Time (ms),Switch\n\"1,200.5\",3500,s4\n100,1000,S1\n,,\n",
            "sep=;\nTime;New York;Seattle;\n0;100;;\n2,5;;1.200,5;\n;;;\n",
            "time\ts1\ts4\n12:00:00\t100\n12:00:02.5\t\t1 200,5\n",
            "time_s, s1, s4\n0s, 1E2\n2500ms, , 1200.5",
        ] {
            assert_eq!(rows(text), Ok(vec![(0, 0, 100.0), (2_500, 3, 1_200.5)]), "{text}");
        }
    }

    #[test]
    fn a_wrong_cell_is_named_with_its_line() {
        for (text, reason) in [
            ("0,s1,5", "must name the columns"),
            ("time,s1\n", "no rates"),
            ("time,s1\n0,5\n1,-5", "line 3: \"-5\" is no rate"),
            ("time,s1\nnoon,5", "line 2: \"noon\" is no time"),
            ("time,s12\n0,5", "no switch \"s12\""),
        ] {
            assert!(rows(text).unwrap_err().contains(reason), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_refused_or_sorted_from_zero(body in "([-0-9e.,;:\"s]{0,7}\n?){0,8}") {
            if let Ok(rows) = rows(&format!("time,s1,s2\n{body}")) {
                prop_assert!(rows[0].0 == 0 && rows.is_sorted_by_key(|row| row.0));
            }
        }
    }
}
