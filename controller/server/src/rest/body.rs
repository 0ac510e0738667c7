//! Checks a JSON body against the schema of its request, at every depth.
//!
//! serde's derived code ignores unknown keys, and takes an array in the place of an object. A missing `spec` withdraws a flow,
//! so either would turn a typing mistake into a deletion.

use super::{Route, openapi};
use crate::operations::clip;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// Checks that every object in `body` has only fields of its message, and each once.
pub(super) fn check(route: Route, body: &[u8]) -> serde_json::Result<()> {
    let Some(fields) = openapi::request_fields(route) else { return Ok(()) };
    serde_json::Deserializer::from_slice(body).deserialize_map(Object(fields))
}

/// A message, by the schemas of its fields.
struct Object(&'static Map<String, Value>);

/// A repeated field, by the schema of its items.
struct List(&'static Value);

/// Any value, by its schema.
struct Field(&'static Value);

impl<'de> Visitor<'de> for Object {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut seen = Vec::new();
        while let Some(name) = map.next_key::<String>()? {
            let Some(schema) = self.0.get(&name) else {
                let known = Vec::from_iter(self.0.keys().map(String::as_str)).join(", ");
                return Err(Error::custom(format!(
                    "there is no field {:?}; expected {known}",
                    clip(&name)
                )));
            };
            if seen.contains(&name) {
                return Err(Error::custom(format!("the field {name:?} is given twice")));
            }
            seen.push(name);
            map.next_value_seed(Field(openapi::without_null(schema)))?;
        }
        Ok(())
    }
}

impl<'de> Visitor<'de> for List {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(Field(self.0))?.is_some() {}
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Field {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, value: D) -> Result<(), D::Error> {
        match (openapi::referred_fields(self.0), self.0.get("items")) {
            (Some(fields), _) => value.deserialize_map(Object(fields)),
            (None, Some(items)) => value.deserialize_seq(List(items)),
            // The request's own type checks scalars.
            (None, None) => value.deserialize_ignored_any(IgnoredAny).map(drop),
        }
    }
}
