//! Pagination and filters for lists.

use super::{Route, openapi};
use crate::operations::clip;
use serde::Serialize;
use serde_json::Value;
use tonic::Status;

/// The requested part of a list: `?limit=100&offset=200&tenant=a`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct Page {
    offset: usize,
    limit: Option<usize>,
    /// Fields of the items, and the values that they must have.
    filters: Vec<(String, String)>,
}

impl Page {
    /// Parses the query parameters other than the request's `fields`, and refuses unknown ones.
    pub(super) fn parse(route: Route, query: &str, fields: &[&str]) -> Result<Self, Status> {
        let mut known = fields.to_vec();
        if let Some(filters) = openapi::item_fields(route) {
            known.extend_from_slice(&["offset", "limit"]);
            known.extend_from_slice(&filters);
        }
        let mut page = Self::default();
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            let number = || {
                let why = format!("query parameter `{name}`: expected a number, not {value:?}");
                value.parse::<usize>().map_err(|_| Status::invalid_argument(why))
            };
            match &*name {
                name if fields.contains(&name) => {}
                name if !known.contains(&name) => return Err(unknown(clip(name), &known)),
                "offset" => page.offset = number()?,
                "limit" => page.limit = Some(number()?),
                name => page.filters.push((name.to_owned(), value.to_string())),
            }
        }
        Ok(page)
    }

    /// Returns a reply as JSON, with only this part of its first list.
    pub(super) fn render(&self, reply: &impl Serialize) -> serde_json::Result<String> {
        if *self == Self::default() {
            return serde_json::to_string(reply);
        }
        let mut reply = serde_json::to_value(reply)?;
        let fields = reply.as_object_mut();
        if let Some(list) = fields.and_then(|it| it.values_mut().find_map(Value::as_array_mut)) {
            list.retain(|item| self.filters.iter().all(|(name, text)| equals(&item[name], text)));
            list.drain(..self.offset.min(list.len()));
            list.truncate(self.limit.unwrap_or(usize::MAX));
        }
        Ok(reply.to_string())
    }
}

fn unknown(name: &str, known: &[&str]) -> Status {
    let hint = match known.iter().map(|it| (strsim::osa_distance(name, it), it)).min() {
        Some((0..=2, nearest)) => format!("did you mean `{nearest}`?"),
        _ => format!("expected {}", known.join(", ")),
    };
    Status::invalid_argument(format!("unknown query parameter `{name}`; {hint}"))
}

/// Returns whether a field has the value that a query gives as `text`.
fn equals(field: &Value, text: &str) -> bool {
    match field {
        Value::String(string) => string == text,
        Value::Null => text.is_empty(),
        float if float.is_f64() => float.as_f64() == text.parse::<f64>().ok(),
        other => text.parse::<Value>().is_ok_and(|value| value == *other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_list_has_pages_and_filters() {
        let route = Route { verb: "get", path: "/v1/audit", method: "ListAudit" };
        let entry = |n: usize| {
            let actor = ["a b@c", "b"][n % 2];
            json!({ "sequence": n, "actor": actor, "refused": n > 3 })
        };
        let reply = |numbers: Vec<usize>| json!({ "applied": 1, "entries": Value::from_iter(numbers.into_iter().map(entry)) });
        for (query, expected) in [
            ("linearizable=true", vec![1, 2, 3, 4, 5]),
            ("offset=1&limit=2", vec![2, 3]),
            ("offset=9", vec![]),
            ("actor=b&offset=1", vec![3, 5]),
            ("actor=a+b%40c", vec![2, 4]),
            ("sequence=3", vec![3]),
            ("refused=true&actor=b", vec![5]),
        ] {
            let page = Page::parse(route, query, &["linearizable"]).unwrap();
            let text = page.render(&reply((1..=5).collect())).unwrap();
            assert_eq!(text, reply(expected).to_string(), "{query}");
        }
        assert!(equals(&json!(2.0), "2") && equals(&Value::Null, ""));
    }
}
