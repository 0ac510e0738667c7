//! The fields of an object in a request, and what is wrong with them.

use super::number::{Reserved, read_number};
use serde_json::{Map, Value};

/// What is wrong with a request: where, and why.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{place}: {why}")]
pub(in crate::ofctl) struct Fault {
    place: String,
    why: String,
    /// Whether Ryu would take it, and Baton cannot.
    pub(in crate::ofctl) is_unsupported: bool,
}

impl Fault {
    pub(in crate::ofctl) fn new(place: &str, why: impl Into<String>) -> Self {
        Self { place: place.to_owned(), why: why.into(), is_unsupported: false }
    }

    /// Returns the fault of what Ryu takes and Baton cannot do.
    pub(in crate::ofctl) fn unsupported(place: &str, why: &str) -> Self {
        Self { is_unsupported: true, ..Self::new(place, why) }
    }

    /// Returns the fault of a value that is something else than `expected`.
    pub(in crate::ofctl) fn expected(place: &str, expected: &str, value: &Value) -> Self {
        let value = value.to_string();
        let shown = value.chars().take(MAX_SHOWN).collect::<String>();
        Self::new(place, format!("expected {expected}, not {shown}"))
    }
}

/// Characters of a wrong value that an error repeats.
const MAX_SHOWN: usize = 80;

/// An object of a request.
#[derive(Clone, Copy, Debug)]
pub(in crate::ofctl) struct Fields<'j> {
    /// What errors call it.
    place: &'static str,
    all: &'j Map<String, Value>,
}

impl<'j> Fields<'j> {
    /// Returns the fields of an object that has no others than these.
    pub(in crate::ofctl) fn of(
        place: &'static str,
        value: &'j Value,
        known: &[&str],
    ) -> Result<Self, Fault> {
        let all = value.as_object().ok_or_else(|| Fault::expected(place, "an object", value))?;
        match all.keys().find(|name| !known.contains(&name.as_str())) {
            None => Ok(Self { place, all }),
            Some(name) => {
                let why = format!("unknown field {name:?}; expected {}", known.join(", "));
                Err(Fault::new(place, why))
            }
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&'j Value> {
        self.all.get(name)
    }

    /// Returns a number, or `absent` if there is none.
    pub(in crate::ofctl) fn number<T: TryFrom<u64>>(
        &self,
        name: &str,
        absent: T,
    ) -> Result<T, Fault> {
        self.get(name).map_or(Ok(absent), |value| read_number(name, value))
    }

    /// Returns a number that may have a name, or `absent` if there is none.
    pub(super) fn reserved(&self, name: &str, names: &Reserved, absent: u32) -> Result<u32, Fault> {
        self.get(name).map_or(Ok(absent), |value| names.read(name, value))
    }

    /// Returns a number that has to be there.
    pub(super) fn needed<T: TryFrom<u64>>(&self, name: &str) -> Result<T, Fault> {
        read_number(name, self.get(name).ok_or_else(|| self.lacks(name))?)
    }

    pub(super) fn text(&self, name: &str) -> Result<&'j str, Fault> {
        let value = self.get(name).ok_or_else(|| self.lacks(name))?;
        value.as_str().ok_or_else(|| Fault::expected(name, "a text", value))
    }

    /// Returns the items of a list, none if it is absent.
    pub(super) fn list(&self, name: &str) -> Result<&'j [Value], Fault> {
        match self.get(name) {
            None => Ok(&[]),
            Some(Value::Array(items)) => Ok(items),
            Some(other) => Err(Fault::expected(name, "a list", other)),
        }
    }

    pub(super) fn lacks(&self, name: &str) -> Fault {
        Fault::new(self.place, format!("the field {name:?} is missing"))
    }
}
