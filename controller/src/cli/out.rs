//! All output of the command line: results on standard output, progress and errors on standard error.

use super::bridge_names;
use super::exit::{Exit, Failure};
use baton_config::Named;
use baton_lab::spreadsheet;
use baton_node::visible::{Place, visible};
pub(super) use baton_pki::utc::moment;
use clap::ValueEnum;
use serde::Serialize;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::{self, IsTerminal, Write};
use std::sync::{Mutex, PoisonError};
use tabwriter::TabWriter;

/// Output format of results.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, ValueEnum)]
pub(super) enum Format {
    /// Table.
    #[default]
    Table,
    /// Table with all columns.
    Wide,
    /// One JSON object per line.
    Json,
    /// YAML.
    Yaml,
    /// CSV, with a flat row for each item of a list.
    Csv,
}

/// Prints `record` as JSON or YAML, or the text that `text` returns for it.
pub(super) fn show<T: Serialize>(
    format: Format,
    record: &T,
    text: impl FnOnce(&T) -> String,
) -> Result<(), Failure> {
    show_any(format, record, Box::new(|| text(record)))
}

/// Does the work of [`show`], and is compiled only once.
fn show_any(
    format: Format,
    record: &dyn Record,
    text: Box<dyn FnOnce() -> String + '_>,
) -> Result<(), Failure> {
    let json = || record.json().map_err(unprintable);
    match format {
        Format::Table | Format::Wide => data(&visible(&text(), Place::Lines)),
        Format::Json => data(&visible(&(json()? + "\n"), Place::Json)),
        Format::Csv => csv(spreadsheet::Table::of_json("null", &json()?)),
        Format::Yaml => {
            let yaml = record.yaml().map_err(unprintable)?;
            match visible(&yaml, Place::Lines) {
                Cow::Borrowed(yaml) => data(yaml),
                // JSON is also YAML (YAML 1.2 §1.3), and can escape any character.
                Cow::Owned(_) => data(&visible(&(json()? + "\n"), Place::Json)),
            }
        }
    }
}

trait Record {
    fn json(&self) -> serde_json::Result<String>;
    fn yaml(&self) -> Result<String, String>;
}

impl<T: Serialize> Record for T {
    fn json(&self) -> serde_json::Result<String> {
        serde_json::to_string(self)
    }

    fn yaml(&self) -> Result<String, String> {
        baton_yaml::to_string(self)
    }
}

/// Does the same for a record that is a list of `items`, which are the rows of CSV.
pub(super) fn show_list<T: Serialize, I: Default + Serialize>(
    format: Format,
    record: &T,
    items: &[I],
    text: impl FnOnce(&T) -> String,
) -> Result<(), Failure> {
    match format {
        Format::Csv => csv(spreadsheet::Table::of(Some(&I::default()), items)),
        _ => show(format, record, text),
    }
}

/// Does the same for a record whose text is a table of its `items`.
pub(super) fn show_table<T: Serialize, I: Default + Serialize>(
    format: Format,
    record: &T,
    items: &[I],
    shown: &[Column<I>],
) -> Result<(), Failure> {
    show_list(format, record, items, |_| columns(format, items, shown))
}

/// Prints rows, and their header unless that is the same as before.
pub(super) fn csv(table: serde_json::Result<spreadsheet::Table>) -> Result<(), Failure> {
    static HEADER: Mutex<String> = Mutex::new(String::new());
    let table = table.map_err(unprintable)?;
    let header = table.header();
    let is_new = std::mem::replace(
        &mut *HEADER.lock().unwrap_or_else(PoisonError::into_inner),
        header.clone(),
    ) != header;
    data(&if is_new { header + &table.body() } else { table.body() })
}

/// Clears the terminal before a refresh.
pub(super) fn clear(format: Format) -> Result<(), Failure> {
    let is_page = matches!(format, Format::Table | Format::Wide) && io::stdout().is_terminal();
    if is_page { data("\x1b[H\x1b[2J") } else { Ok(()) }
}

/// Prints a result on standard output.
pub(super) fn data(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(()),
        // The reader needs no more, as in `baton switch list | head`.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        Err(error) => Err(unprintable(error)),
    }
}

fn unprintable(error: impl Display) -> Failure {
    Failure::new(Exit::Failed, "the answer could not be printed", error)
}

/// Prints progress, a warning or an error on standard error.
pub(super) fn notice(text: impl Display) {
    // A failure here cannot be reported anywhere.
    let _ = writeln!(io::stderr().lock(), "{}", visible(&text.to_string(), Place::Lines));
}

/// Prints the warnings of a node that this run has not printed yet: a dry run and its change have the same.
pub(super) fn warn_once(warnings: &[String]) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    for warning in warnings.iter().filter(|warning| printed.insert(String::clone(warning))) {
        notice(format_args!("warning: {}", visible(warning, Place::Line)));
    }
}

/// Returns a table without borders, its columns under `header`.
pub(super) fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    draw(&header, &mut rows.into_iter().map(Vec::from))
}

/// A column of a table: its header, and the cell that an item has in it.
pub(super) type Column<T> = (&'static str, fn(&T) -> String);

/// Returns a [`table`] with a row for each item. Only the wide format has the columns whose header starts with `+`.
pub(super) fn columns<T>(format: Format, items: &[T], columns: &[Column<T>]) -> String {
    let (mut headers, mut rows) = (Vec::new(), vec![Vec::new(); items.len()]);
    for (header, cell) in columns {
        if format == Format::Wide || !header.starts_with('+') {
            headers.push(header.trim_start_matches('+'));
            for (row, item) in rows.iter_mut().zip(items) {
                row.push(cell(item));
            }
        }
    }
    draw(&headers, &mut rows.into_iter())
}

fn draw(header: &[&str], rows: &mut dyn Iterator<Item = Vec<String>>) -> String {
    let mut table = TabWriter::new(Vec::new());
    for row in std::iter::once(header.iter().map(ToString::to_string).collect()).chain(rows) {
        // This escapes the tabs and line ends in a cell.
        let cells = Vec::from_iter(row.iter().map(|text| visible(text, Place::Line)));
        writeln!(table, "{}", cells.join("\t")).expect("it writes to memory");
    }
    let text = table.into_inner().expect("it writes to memory");
    String::from_utf8_lossy(&text).lines().flat_map(|line| [line.trim_end(), "\n"]).collect()
}

/// Returns the prefix of a result that was only checked.
pub(super) fn dry_run_prefix(dry_run: bool) -> &'static str {
    if dry_run { "dry run, nothing has changed: " } else { "" }
}

/// Returns an optional value, or a dash.
pub(super) fn or_dash<T: Display>(value: Option<T>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Returns a text, or a dash if it is empty.
pub(super) fn dash(text: &str) -> String {
    if text.is_empty() { "-" } else { text }.to_owned()
}

/// Returns a reason after a colon, or nothing if there is none.
pub(super) fn because(reason: &str) -> String {
    if reason.is_empty() { String::new() } else { format!(": {reason}") }
}

/// Returns a datapath id with the name of its bridge, for messages.
pub(super) fn named(dpid: &str) -> String {
    dpid.parse().map_or_else(|_| dpid.to_owned(), |dpid| Named(dpid).to_string())
}

/// Returns the name of a switch's bridge, or a dash.
pub(super) fn bridge_of(dpid: &str) -> String {
    or_dash(bridge_names::of(dpid))
}

/// Returns the name of a switch's bridge, or its datapath id if that is no name.
pub(super) fn short(dpid: &str) -> String {
    let name = bridge_of(dpid);
    if name == "-" { dpid.to_owned() } else { name }
}

/// Returns values with commas between them, or a dash.
pub(super) fn list<T: Display>(values: &[T]) -> String {
    if values.is_empty() {
        return "-".to_owned();
    }
    values.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Returns a duration in microseconds with a readable unit.
pub(super) fn duration_us(us: u64) -> String {
    match us {
        0..1_000 => format!("{us} us"),
        1_000..1_000_000 => format!("{:.3} ms", us as f64 / 1e3),
        _ => format!("{:.3} s", us as f64 / 1e6),
    }
}

/// Returns `text` in a colour, if standard output is a terminal and colours are not disabled.
pub(super) fn paint(text: &str, colour: Colour) -> String {
    if io::stdout().is_terminal() && colours_wanted() {
        format!("\x1b[{}m{text}\x1b[0m", colour as u8)
    } else {
        text.to_owned()
    }
}

/// Returns whether colours are enabled: <https://no-color.org>.
pub(super) fn colours_wanted() -> bool {
    std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Colours of the terminal (ECMA-48 §8.3.117).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Colour {
    Red = 31,
    Green = 32,
    Yellow = 33,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_the_unit_that_reads_best() {
        let read = [999, 1_000, 1_234_567].map(duration_us);
        assert_eq!(read, ["999 us", "1.000 ms", "1.235 s"]);
    }

    #[test]
    fn control_characters_in_cells_are_escaped() {
        let rows = [["1".to_owned(), "a\u{202e}b\u{2028}c\nd\x1b[8m".to_owned()]];
        let expected = "NODE  REASON\n1     a\\u{202e}b\\u{2028}c\\u{a}d\\u{1b}[8m\n";
        assert_eq!(table(["NODE", "REASON"], rows), expected);
    }

    #[test]
    fn columns_line_up() {
        let rows = [["1".to_owned(), "up".to_owned()], ["12".to_owned(), "down".to_owned()]];
        assert_eq!(table(["NODE", "STATE"], rows), "NODE  STATE\n1     up\n12    down\n");
    }
}
