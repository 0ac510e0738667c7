//! The tree of a document.

use crate::Located;
use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Serialize, Serializer};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// Any value of a file, with its place. As the type of a field, it has its numbers in decimal.
pub type Value = Located<Node>;

/// A scalar, a list or a map.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Node {
    /// A scalar without quotes, which may stand for nothing, a truth value or a number.
    Plain(Arc<str>),
    /// Any other scalar.
    Text(Arc<str>),
    /// A list.
    List(Arc<Vec<Value>>),
    /// A map as it is written; [`Node::entries`] merges the maps that `<<` names.
    Map(Arc<Vec<(Value, Value)>>),
}

/// What a scalar stands for if no field gives it a type (YAML 1.2 §10.3.2).
pub(crate) enum Scalar<'a> {
    Null,
    Bool(bool),
    Unsigned(u64),
    Negative(i64),
    Float(f64),
    Text(&'a str),
}

impl Node {
    /// Returns whether it is empty, `~` or `null`.
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Plain(text) if matches!(&**text, "" | "~" | "null" | "Null" | "NULL"))
    }

    /// Returns the text of a scalar that is not null.
    pub fn text(&self) -> Option<&str> {
        self.written().filter(|_| !self.is_null())
    }

    /// Returns the keys and values of a map: its own, and then the others of the maps that `<<` names.
    pub fn entries(&self) -> Option<Vec<&(Value, Value)>> {
        let Self::Map(written) = self else { return None };
        let (merges, mut all): (Vec<_>, Vec<_>) =
            written.iter().partition(|(key, _)| key.is_merge());
        if let Some((_, merged)) = merges.first() {
            let mut keys: BTreeSet<_> = all.iter().map(|(key, _)| key.written()).collect();
            let others = merged.as_list().iter().filter_map(|map| map.entries()).flatten();
            all.extend(others.filter(|(key, _)| keys.insert(key.written())));
        }
        Some(all)
    }

    /// Returns the item of a list with this number, or the value of this key, which a map gains if it lacks it.
    pub fn part_mut(&mut self, part: &str) -> Option<&mut Value> {
        if !matches!(self, Self::List(_)) {
            let entries = if self.is_null() { Vec::new() } else { self.entries()? };
            *self = Self::Map(Arc::new(entries.into_iter().cloned().collect()));
        }
        match self {
            Self::List(items) => Arc::make_mut(items).get_mut(part.parse::<usize>().ok()?),
            Self::Map(entries) => {
                let entries = Arc::make_mut(entries);
                if entries.iter().all(|(key, _)| key.written() != Some(part)) {
                    entries.push((Self::Text(part.into()).into(), Value::default()));
                }
                entries.iter_mut().find(|(key, _)| key.written() == Some(part)).map(|it| &mut it.1)
            }
            Self::Plain(_) | Self::Text(_) => None,
        }
    }

    pub(crate) fn written(&self) -> Option<&str> {
        match self {
            Self::Plain(text) | Self::Text(text) => Some(text),
            Self::List(_) | Self::Map(_) => None,
        }
    }

    pub(crate) fn is_merge(&self) -> bool {
        matches!(self, Self::Plain(text) if &**text == "<<")
    }

    pub(crate) fn scalar(&self) -> Option<Scalar<'_>> {
        match self {
            _ if self.is_null() => Some(Scalar::Null),
            Self::Plain(text) => Some(Scalar::of(text)),
            Self::Text(text) => Some(Scalar::Text(text)),
            Self::List(_) | Self::Map(_) => None,
        }
    }
}

impl Value {
    /// Returns the items of a list, none for null, and any other value as the only item.
    pub fn as_list(&self) -> &[Self] {
        match &self.content {
            Node::List(items) => items,
            node if node.is_null() => &[],
            _ => std::slice::from_ref(self),
        }
    }
}

impl Default for Node {
    fn default() -> Self {
        Self::Plain(Arc::default())
    }
}

impl<'a> Scalar<'a> {
    /// Digits with a leading zero, and what would overflow as `00001e6742315890` does, are datapath ids and stay texts.
    pub(crate) fn of(text: &'a str) -> Self {
        let magnitude = text.strip_prefix(['+', '-']).unwrap_or(text);
        let is_negative = text.starts_with('-');
        let (radix, digits) = match magnitude.split_at_checked(2) {
            Some(("0x", digits)) => (16, digits),
            Some(("0o", digits)) => (8, digits),
            Some(("0b", digits)) => (2, digits),
            _ => (10, magnitude),
        };
        let is_whole = digits.chars().all(|digit| digit.is_digit(radix));
        let whole = u64::from_str_radix(digits, radix).ok().filter(|_| is_whole);
        match (text, magnitude, whole) {
            ("true" | "True" | "TRUE", ..) => Self::Bool(true),
            ("false" | "False" | "FALSE", ..) => Self::Bool(false),
            (".nan" | ".NaN" | ".NAN", ..) => Self::Float(f64::NAN),
            (_, ".inf" | ".Inf" | ".INF", _) => {
                Self::Float(if is_negative { f64::NEG_INFINITY } else { f64::INFINITY })
            }
            _ if is_whole && radix == 10 && digits.len() > 1 && digits.starts_with('0') => {
                Self::Text(text)
            }
            (.., Some(number)) if !is_negative => Self::Unsigned(number),
            (.., Some(number)) if let Some(number) = 0_i64.checked_sub_unsigned(number) => {
                Self::Negative(number)
            }
            _ => match text.parse::<f64>() {
                Ok(number) if number.is_finite() => Self::Float(number),
                _ => Self::Text(text),
            },
        }
    }
}

/// Refuses the keys of a map unless they are different scalars.
pub(crate) fn check_keys(entries: &[(Value, Value)]) -> Result<(), (&Value, String)> {
    let mut keys = BTreeSet::new();
    entries.iter().try_for_each(|(key, _)| match key.written() {
        Some(text) if keys.insert(text) => Ok(()),
        Some(text) => Err((key, format!("the key {text:.80} is listed twice"))),
        None => Err((key, "a key must be a text, not a list or a map".to_owned())),
    })
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match (self.scalar(), self.entries()) {
            (Some(Scalar::Null), _) => out.serialize_unit(),
            (Some(Scalar::Bool(truth)), _) => out.serialize_bool(truth),
            (Some(Scalar::Unsigned(number)), _) => out.serialize_u64(number),
            (Some(Scalar::Negative(number)), _) => out.serialize_i64(number),
            (Some(Scalar::Float(number)), _) => out.serialize_f64(number),
            (Some(Scalar::Text(text)), _) => out.serialize_str(text),
            (None, Some(entries)) => {
                out.collect_map(entries.into_iter().map(|(key, value)| (key.written(), value)))
            }
            (None, None) => out.collect_seq(self.as_list()),
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_any(NodeVisitor)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Node::default())
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Node, E> {
        Ok(Node::Plain(truth.to_string().into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Node, E> {
        Ok(Node::Plain(number.to_string().into()))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Node, E> {
        Ok(Node::Plain(number.to_string().into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Node, E> {
        Ok(Node::Plain(format!("{number:?}").replace("inf", ".inf").replace("NaN", ".nan").into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Node, E> {
        Ok(Node::Text(text.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Node, A::Error> {
        let items = std::iter::from_fn(|| list.next_element().transpose());
        Ok(Node::List(Arc::new(items.collect::<Result<_, _>>()?)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Node, A::Error> {
        let entries: Vec<_> =
            std::iter::from_fn(|| map.next_entry().transpose()).collect::<Result<_, _>>()?;
        check_keys(&entries).map_err(|(_, why)| de::Error::custom(why))?;
        Ok(Node::Map(Arc::new(entries)))
    }
}
