//! The output of `testbed`: text, JSON and tables.

#![allow(clippy::print_stdout)]

use crate::harness::{Context, Failure};
use serde::Serialize;
use std::fs;
use std::path::Path;

/// Output format.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, clap::ValueEnum)]
pub enum Form {
    /// Text, with one JSON object at the end.
    #[default]
    #[value(alias = "table")]
    Text,
    /// One JSON object and nothing else.
    Json,
}

impl Form {
    /// Prints a line, unless the format is JSON.
    pub(crate) fn say(self, line: impl std::fmt::Display) {
        if self == Self::Text {
            println!("{line}");
        }
    }

    /// Prints the result, on one line.
    pub fn end_with(self, result: &impl Serialize) {
        match serde_json::to_string(result) {
            Ok(text) => println!("{text}"),
            Err(error) => eprintln!("testbed: cannot print the result: {error}"),
        }
    }
}

/// Writes `text` to a file.
pub(crate) fn save(path: &Path, text: String) -> Result<(), Failure> {
    fs::write(path, text).context(path.display())
}

/// Writes `result` to a file, for people to read.
pub(crate) fn save_json(path: &Path, result: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(result);
    save(path, text.context(path.display())?)
}

/// Renders rows in columns. The columns in `words` are aligned left, the others right.
pub(crate) fn aligned<const COLUMNS: usize>(rows: &[[String; COLUMNS]], words: &[usize]) -> String {
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: [usize; COLUMNS] = std::array::from_fn(width);
    let line = |row: &[String; COLUMNS]| {
        let cell = |(column, text): (usize, &String)| match widths[column] {
            width if words.contains(&column) => format!("{text:<width$}"),
            width => format!("{text:>width$}"),
        };
        row.iter().enumerate().map(cell).collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Renders a Markdown table. The first row has the headings, and `rule` is one cell of the line below them.
pub(crate) fn markdown<const COLUMNS: usize>(rows: &[[String; COLUMNS]], rule: &str) -> String {
    let mut lines: Vec<String> = rows.iter().map(|row| row.join(" | ")).collect();
    lines.insert(1, [rule; COLUMNS].join(" | "));
    lines.iter().map(|line| format!("| {line} |\n")).collect()
}

/// Returns the name of `value` on the command line.
pub(crate) fn name(value: &impl clap::ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}
