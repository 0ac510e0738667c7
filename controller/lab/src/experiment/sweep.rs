//! The section `compare`: keys with their values, and the file as it is for each combination of those.

use super::file::within;
use baton_yaml::{Node, Value};

/// The keys that are swept, in the order of the file.
#[derive(Clone, Debug, Default)]
pub(super) struct Sweep(Vec<(String, Vec<Value>)>);

/// The value that a case has for each key with several.
pub(super) type Swept = Vec<(String, String)>;

pub(super) const MAX_CASES: usize = 200;

impl Sweep {
    pub(super) fn of(section: &Value) -> Result<Self, String> {
        let entry = |(key, value): &(Value, Value)| {
            let (key, values) = (text_of(key), value.as_list().to_vec());
            within(&format!("the length of compare.{key}"), values.len(), 0..=MAX_CASES)?;
            let twice = values.iter().enumerate().find(|(at, it)| values[..*at].contains(it));
            match twice {
                Some((_, value)) => Err(format!("compare.{key} has {:?} twice", text_of(value))),
                None if values.is_empty() => Err(format!("compare.{key} is empty")),
                None if ["name", "repetitions", "compare"]
                    .contains(&key.split('.').next().unwrap_or_default()) =>
                {
                    Err(format!(
                        "compare.{key}: it is the same for all cases; write it outside of compare"
                    ))
                }
                None => Ok((key, values)),
            }
        };
        let entries = section.entries().or(section.is_null().then(Vec::new));
        entries
            .ok_or_else(|| section.error("compare: expected a map of keys and their values"))?
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(entry)
            .collect::<Result<_, _>>()
            .map(Self)
    }

    /// Takes out a key that is not one of the file; returns its values.
    pub(super) fn take(&mut self, key: &str) -> Option<Vec<String>> {
        let (_, values) = self.0.remove(self.0.iter().position(|(own, _)| own == key)?);
        Some(values.iter().map(text_of).collect())
    }

    /// Returns the file with each combination of values.
    pub(super) fn files(&self, file: Value) -> Result<Vec<(Swept, Value)>, String> {
        let mut all = vec![(Swept::new(), file)];
        for (key, values) in &self.0 {
            within("the number of cases", all.len() * values.len(), 1..=MAX_CASES)?;
            for (swept, file) in std::mem::take(&mut all) {
                for value in values {
                    let (mut swept, mut file) = (swept.clone(), file.clone());
                    *place_of(key, &mut file)
                        .ok_or_else(|| format!("compare.{key}: the file has no such place"))? =
                        value.clone();
                    swept.extend((values.len() > 1).then(|| (key.clone(), text_of(value))));
                    all.push((swept, file));
                }
            }
        }
        Ok(all)
    }
}

/// Follows a key like `load.share` or `faults.0.at`.
fn place_of<'a>(key: &str, file: &'a mut Value) -> Option<&'a mut Value> {
    const MAX_PARTS: usize = 8;
    let key = if key == "rate" { "load.rate" } else { key };
    key.splitn(MAX_PARTS, '.').try_fold(file, |outer, part| outer.content.part_mut(part))
}

fn text_of(value: &Value) -> String {
    match &value.content {
        Node::Plain(_) | Node::Text(_) => value.text().map_or("none", str::trim).to_owned(),
        Node::List(items) => {
            format!("[{}]", Vec::from_iter(items.iter().map(text_of)).join(", "))
        }
        Node::Map(fields) => {
            let fields =
                fields.iter().map(|(key, it)| format!("{}: {}", text_of(key), text_of(it)));
            format!("{{{}}}", Vec::from_iter(fields).join(", "))
        }
    }
}

/// Returns the name of a case or a curve with these values.
pub(super) fn name_of<'a>(swept: impl IntoIterator<Item = &'a (String, String)>) -> String {
    let part = |(key, value): &(String, String)| match (key.as_str(), value.as_str()) {
        ("candidates", "1") => "1 candidate".to_owned(),
        ("candidates", _) => format!("{value} candidates"),
        ("guest", "none") => "no guest".to_owned(),
        ("policy" | "protocol" | "guest", _) => value.clone(),
        _ => format!("{key} {value}"),
    };
    Vec::from_iter(swept.into_iter().filter(|(_, value)| !value.is_empty()).map(part)).join(", ")
}
