//! Reads a tree as a Rust type. An error names the path of keys, the line and the column.

use crate::located::WITH_PLACE;
use crate::value::Scalar;
use crate::{Node, Value};
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, SeqAccess,
    Visitor,
};
use std::fmt;

impl Value {
    /// Reads it as a `T`.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, String> {
        T::deserialize(Reader(self)).map_err(|error| error.within(self, "").to_string())
    }
}

#[derive(Clone, Copy)]
struct Reader<'a>(&'a Value);

impl Reader<'_> {
    fn expected<T>(self, what: impl fmt::Display) -> Result<T, Error> {
        let found = match &self.0.content {
            Node::List(_) => "a list".to_owned(),
            Node::Map(_) => "a map".to_owned(),
            Node::Plain(text) if text.is_empty() => "an empty value".to_owned(),
            Node::Plain(text) | Node::Text(text) => format!("`{text:.80}`"),
        };
        Err(de::Error::custom(format!("expected {what}, not {found}")))
    }

    /// Returns whether nothing is written, which also stands for an empty list or map.
    fn is_empty(self) -> bool {
        self.0.content == Node::default()
    }
}

macro_rules! whole_numbers {
    ($($method:ident: $kind:ty),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            match self.0.text().map(Scalar::of) {
                Some(Scalar::Unsigned(number)) if <$kind>::try_from(number).is_ok() => visitor.visit_u64(number),
                Some(Scalar::Negative(number)) if <$kind>::try_from(number).is_ok() => visitor.visit_i64(number),
                Some(Scalar::Unsigned(_) | Scalar::Negative(_)) => {
                    self.expected(format!("a number from {} to {}", <$kind>::MIN, <$kind>::MAX))
                }
                _ => self.expected("a whole number"),
            }
        }
    )*};
}

macro_rules! same_as {
    ($($method:ident: $other:ident),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.$other(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.scalar() {
            Some(Scalar::Null) => visitor.visit_unit(),
            Some(Scalar::Bool(truth)) => visitor.visit_bool(truth),
            Some(Scalar::Unsigned(number)) => visitor.visit_u64(number),
            Some(Scalar::Negative(number)) => visitor.visit_i64(number),
            Some(Scalar::Float(number)) => visitor.visit_f64(number),
            Some(Scalar::Text(text)) => visitor.visit_str(text),
            None if matches!(self.0.content, Node::List(_)) => self.deserialize_seq(visitor),
            None => self.deserialize_map(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.text().map(Scalar::of) {
            Some(Scalar::Bool(truth)) => visitor.visit_bool(truth),
            _ => self.expected("true or false"),
        }
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.text().map(Scalar::of) {
            Some(Scalar::Unsigned(number)) => visitor.visit_u64(number),
            Some(Scalar::Negative(number)) => visitor.visit_i64(number),
            Some(Scalar::Float(number)) => visitor.visit_f64(number),
            _ => self.expected("a number"),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.0.written().map_or_else(|| self.expected("a text"), |text| visitor.visit_str(text))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if !matches!(self.0.content, Node::List(_)) && !self.is_empty() {
            return self.expected("a list");
        }
        visitor.visit_seq(Items(self.0.as_list().iter().enumerate()))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.entries().or(self.is_empty().then(Vec::new)) {
            Some(entries) => {
                visitor.visit_map(Entries { rest: entries.into_iter(), current: None })
            }
            None => self.expected("a map"),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match fields.first() {
            Some(key) if !matches!(self.0.content, Node::Map(_)) && !self.is_empty() => {
                self.expected(format!("a map with keys such as `{key}`"))
            }
            _ => self.deserialize_map(visitor),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == WITH_PLACE {
            return visitor.visit_seq(WithPlace { value: self.0, given: 0 });
        }
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let Some(name) = self.0.text() else { return self.expected("a word") };
        visitor.visit_enum(name.into_deserializer())
    }

    whole_numbers! {
        deserialize_u8: u8, deserialize_u16: u16, deserialize_u32: u32, deserialize_u64: u64,
        deserialize_i8: i8, deserialize_i16: i16, deserialize_i32: i32, deserialize_i64: i64
    }

    same_as! {
        deserialize_f32: deserialize_f64, deserialize_char: deserialize_str,
        deserialize_string: deserialize_str, deserialize_identifier: deserialize_str
    }

    serde::forward_to_deserialize_any! {
        bytes byte_buf unit unit_struct tuple tuple_struct ignored_any
    }
}

struct Items<'a>(std::iter::Enumerate<std::slice::Iter<'a, Value>>);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        let Some((index, item)) = self.0.next() else { return Ok(None) };
        let read = seed.deserialize(Reader(item));
        read.map(Some).map_err(|error| error.within(item, &format!("[{index}]")))
    }
}

struct Entries<'a> {
    rest: std::vec::IntoIter<&'a (Value, Value)>,
    current: Option<&'a (Value, Value)>,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        self.current = self.rest.next();
        let Some((key, _)) = self.current else { return Ok(None) };
        seed.deserialize(Reader(key)).map(Some).map_err(|error| error.within(key, ""))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        let (key, value) = self.current.expect("serde asks for the key first");
        // The parser puts an empty value at the next token, which may be lines away.
        let place = if value.is_null() { key } else { value };
        seed.deserialize(Reader(value))
            .map_err(|error| error.within(place, &format!(".{:.80}", key.written().unwrap_or(""))))
    }
}

/// The line, the column and the content of a value.
struct WithPlace<'a> {
    value: &'a Value,
    given: u8,
}

impl<'de> SeqAccess<'de> for WithPlace<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        self.given += 1;
        match self.given {
            1 => seed.deserialize(self.value.line.into_deserializer()).map(Some),
            2 => seed.deserialize(self.value.column.into_deserializer()).map(Some),
            _ => seed.deserialize(Reader(self.value)).map(Some),
        }
    }
}

#[derive(Debug)]
struct Error {
    why: String,
    path: String,
    /// The line and the column of the innermost value.
    place: Option<(u32, u32)>,
}

impl Error {
    fn within(mut self, value: &Value, step: &str) -> Self {
        self.path.insert_str(0, step);
        self.place.get_or_insert((value.line, value.column));
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path.strip_prefix('.').unwrap_or(&self.path))?;
        }
        f.write_str(&self.why)?;
        match self.place {
            Some((line @ 1.., column)) => write!(f, " at line {line} column {column}"),
            _ => Ok(()),
        }
    }
}

impl std::error::Error for Error {}

impl de::Error for Error {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self { why: why.to_string(), path: String::new(), place: None }
    }
}
