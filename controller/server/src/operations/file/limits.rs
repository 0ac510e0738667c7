//! Reads YAML within the limits of a file.

use crate::cost;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_path_to_error::{Deserializer, Track};
use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::{DuplicateKeyPolicy, NonFiniteFloatPolicy, Options, UserMessageFormatter};
use std::cell::Cell;
use std::rc::Rc;

/// Bytes of a file: about a million flows.
pub const MAX_BYTES: usize = 64 << 20;
/// Depth of lists and maps. A valid file has seven levels outside of `apps`.
const MAX_DEPTH: usize = 32;
/// Keys and values, all together and with aliases replaced.
const MAX_VALUES: usize = 4_000_000;

/// Refuses a file of too many bytes.
pub fn check_length(bytes: usize) -> Result<(), String> {
    if bytes <= MAX_BYTES {
        return Ok(());
    }
    Err(format!(
        "it has more than {} MiB, which is the maximum; split it by switch",
        MAX_BYTES >> 20
    ))
}

/// Refuses a text that is no YAML, or exceeds the limits once its aliases are replaced.
pub fn check_shape(text: &str) -> Result<(), String> {
    read(text).map(|IgnoredAny| ())
}

/// Reads a document, with its aliases replaced and the maps that `<<` names merged in.
pub(super) fn read<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    read_with(text, options())
}

/// Returns the memory that a document takes once its aliases are replaced; 0 if it has none.
pub(super) fn alias_cost(text: &str) -> Result<usize, String> {
    let bytes = Rc::new(Cell::new(0));
    if text.contains('&') && text.contains('*') {
        let bytes = Rc::clone(&bytes);
        let mut options = options().with_budget_report(move |size| {
            bytes.set(size.nodes * cost::YAML_VALUE + size.total_scalar_bytes * cost::BYTE);
        });
        // A merge would keep its maps in memory.
        options.merge_keys = serde_saphyr::MergeKeyPolicy::AsOrdinary;
        let IgnoredAny = read_with(text, options)?;
    }
    Ok(bytes.get())
}

fn read_with<T: DeserializeOwned>(text: &str, options: Options) -> Result<T, String> {
    check_length(text.len())?;
    // The parser copies the directive's prefix into every tag.
    if text.lines().any(|line| line.trim_start_matches('\u{feff}').starts_with("%TAG")) {
        return Err("it has the directive %TAG, which no section uses; remove it".to_owned());
    }
    let mut track = Track::new();
    let read = serde_saphyr::with_deserializer_from_str_with_options(text, options, |yaml| {
        T::deserialize(Deserializer::new(yaml, &mut track))
    });
    read.map_err(|error| {
        // An unknown key names itself, and `?` stands for a key that could not be read.
        let (why, path) = (explain(&error), track.path().to_string());
        match path.trim_end_matches(['.', '?']) {
            path if path.is_empty() || why.contains(&format!("`{path}`")) => why,
            path => format!("{path:.200}: {why}"),
        }
    })
}

fn options() -> Options {
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_VALUES,
            max_total_scalar_bytes: MAX_BYTES,
            // The three limits above decide.
            max_events: usize::MAX,
            max_aliases: MAX_VALUES,
            max_anchors: MAX_VALUES,
            max_merge_keys: MAX_VALUES,
            max_recorded_anchor_events: 2 * MAX_VALUES,
            flow_nesting_limit: usize::MAX,
            enforce_alias_anchor_ratio: false,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: usize::MAX },
        // `0x0a` and `10` are one number in YAML, and two switches. Each section refuses its own repeats.
        duplicate_keys: DuplicateKeyPolicy::PassThrough,
        // A value keeps its text unless YAML 1.2 gives it another type.
        strict_booleans: true,
        null_as_string: true,
        leading_zero_numbers_as_strings: true,
        allow_numeric_underscores: false,
        lowercase_radix_prefixes_only: true,
        non_finite_float_policy: NonFiniteFloatPolicy::PassThrough,
        ignore_binary_tag_for_string: true,
        // `!admins` is a tag, and no negation.
        reject_unsupported_tags: true,
        with_snippet: false,
    }
}

fn explain(error: &serde_saphyr::Error) -> String {
    let line = error.location().map_or(1, |place| place.line());
    match error.budget_breach() {
        None => error.render_with_formatter(&UserMessageFormatter).replace(", column ", " column "),
        Some(BudgetBreach::Depth { .. }) => {
            format!("line {line}: more than {MAX_DEPTH} levels of nesting, which is the maximum")
        }
        Some(_) => format!(
            "with its aliases replaced, it has more than {MAX_VALUES} keys and values or {} MiB, \
             which is the maximum; split it by switch",
            MAX_BYTES >> 20
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_beyond_the_limits_are_refused() {
        for open in ["[", "{a: ", "{\"a\":", "[\"]\", ", "['it''s]', ", "[ # ]\n", "[it's, "] {
            let error = check_shape(&format!("switches: {}", open.repeat(200_000))).unwrap_err();
            assert!(error.contains("32 levels of nesting"), "{open}: {error}");
        }
        let copies = |value: &str, count| format!("a: &a {value}\nb: [{}]", "*a,".repeat(count));
        let long = "x".repeat(100_000);
        assert!(alias_cost(&copies(&long, 10)).unwrap() > 11 * long.len() * cost::BYTE);
        for value in [long, format!("[{}]", "0,".repeat(MAX_VALUES / 1_000))] {
            let error = alias_cost(&copies(&value, 1_000)).unwrap_err();
            assert!(error.contains("aliases replaced"), "{error}");
        }
    }
}
