//! Parts of lists: pages, and filters by the fields of what is listed.

use serde::Serialize;
use serde_json::Value;
use tonic::Status;

/// Which part of a list somebody wants: `?limit=100&offset=200&tenant=a`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct Page {
    offset: usize,
    limit: Option<usize>,
    /// Fields of what is listed, and their values.
    wanted: Vec<(String, String)>,
}

impl Page {
    /// Reads what a query says beside the fields of its request.
    pub(super) fn read(query: &[&str], is_field: impl Fn(&str) -> bool) -> Result<Self, Status> {
        let mut page = Self::default();
        for pair in query {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let number = || {
                let invalid = || format!("the query: {name} is {value:?}, and no number");
                value.parse().map_err(|_| Status::invalid_argument(invalid()))
            };
            match name {
                "offset" => page.offset = number()?,
                "limit" => page.limit = Some(number()?),
                name if is_field(name) => {}
                name => page.wanted.push((name.to_owned(), value.to_owned())),
            }
        }
        Ok(page)
    }

    /// Returns a reply in JSON, with that part of its list.
    pub(super) fn of(&self, reply: &impl Serialize) -> Result<String, Status> {
        let unprintable = |error: serde_json::Error| Status::internal(error.to_string());
        if *self == Self::default() {
            return serde_json::to_string(reply).map_err(unprintable);
        }
        let mut reply = serde_json::to_value(reply).map_err(unprintable)?;
        let lists = reply.as_object_mut().into_iter().flat_map(|fields| fields.values_mut());
        // The list is the first: what comes after it is about it.
        let Some(list) = lists.filter_map(Value::as_array_mut).next() else {
            return Err(Status::invalid_argument(
                "the query: this answer is no list, and has no parts",
            ));
        };
        for (name, value) in &self.wanted {
            if list.first().is_some_and(|one| one.get(name).is_none()) {
                let why = format!("the query: what is listed has no field {name:?}");
                return Err(Status::invalid_argument(why));
            }
            list.retain(|one| one.get(name).is_some_and(|it| is(it, value)));
        }
        let rest =
            list.drain(..).skip(self.offset).take(self.limit.unwrap_or(usize::MAX)).collect();
        *list = rest;
        Ok(reply.to_string())
    }
}

/// Returns whether a field has a value, as it is written in a query.
fn is(field: &Value, wanted: &str) -> bool {
    match field {
        Value::String(text) => text == wanted,
        Value::Null => wanted.is_empty(),
        other => *other == *wanted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn page(query: &[&str]) -> Result<String, String> {
        let switches: Vec<_> = (1..=5)
            .map(|dpid| json!({ "dpid": dpid, "tenant": if dpid % 2 == 0 { "a" } else { "b" } }))
            .collect();
        let reply = json!({ "answered_by": 1, "switches": switches });
        let page =
            Page::read(query, |name| name == "linearizable").and_then(|page| page.of(&reply));
        let dpids = |text: String| {
            let reply: Value = serde_json::from_str(&text).unwrap();
            let all = reply["switches"].as_array().unwrap().iter();
            all.map(|it| it["dpid"].to_string()).collect::<Vec<_>>().join(" ")
        };
        page.map(dpids).map_err(|status| status.message().to_owned())
    }

    #[test]
    fn a_list_has_pages_and_filters() {
        assert_eq!(page(&["linearizable=true"]).unwrap(), "1 2 3 4 5");
        assert_eq!(page(&["offset=1", "limit=2"]).unwrap(), "2 3");
        assert_eq!(page(&["tenant=b", "offset=1"]).unwrap(), "3 5");
        assert!(page(&["tennant=b"]).unwrap_err().contains("no field \"tennant\""));
        assert!(page(&["limit=b"]).unwrap_err().contains("no number"));
    }
}
