//! A part of a file with its place, so that a later check can name the line.

use serde::de::{self, Deserialize, Deserializer, SeqAccess, Visitor};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::ops::Deref;

/// A `T` and the place where it begins. Comparisons ignore the place.
#[derive(Clone, Debug, Default)]
pub struct Located<T> {
    /// The line, from 1; 0 if it does not come from YAML.
    pub line: u32,
    pub(crate) column: u32,
    /// What stands there.
    pub content: T,
}

/// The name by which [`Located`] asks the deserializer for the place.
pub(crate) const WITH_PLACE: &str = "$located";

impl<T> Located<T> {
    /// Returns an error's text with this line before it.
    pub fn error(&self, why: impl fmt::Display) -> String {
        match self.line {
            0 => why.to_string(),
            line => format!("line {line}: {why}"),
        }
    }

    /// Returns other content at the same place.
    pub fn with<U>(&self, content: U) -> Located<U> {
        Located { line: self.line, column: self.column, content }
    }
}

impl<T> From<T> for Located<T> {
    fn from(content: T) -> Self {
        Self { line: 0, column: 0, content }
    }
}

impl<T> Deref for Located<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.content
    }
}

impl<T: PartialEq> PartialEq for Located<T> {
    fn eq(&self, other: &Self) -> bool {
        self.content == other.content
    }
}

impl<T: Eq> Eq for Located<T> {}

impl<T: Ord> PartialOrd for Located<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Ord> Ord for Located<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.content.cmp(&other.content)
    }
}

impl<T: Hash> Hash for Located<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.content.hash(state);
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Located<T> {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_newtype_struct(WITH_PLACE, PlaceVisitor(PhantomData))
    }
}

struct PlaceVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for PlaceVisitor<T> {
    type Value = Located<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    /// Other formats know no place.
    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<Located<T>, D::Error> {
        T::deserialize(inner).map(Located::from)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<Located<T>, A::Error> {
        match (parts.next_element()?, parts.next_element()?, parts.next_element()?) {
            (Some(line), Some(column), Some(content)) => Ok(Located { line, column, content }),
            _ => Err(de::Error::invalid_length(0, &self)),
        }
    }
}
