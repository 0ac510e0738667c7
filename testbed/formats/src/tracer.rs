//! Finds out what a type looks like on the wire, by reading it from nothing.
//!
//! A type that is read by position asks for its parts one after the other. The tracer writes down what is asked for, and answers
//! with zeros, empty texts and lists of one element. An enumeration asks for a number: the type is read again for each variant, with the
//! choices on the way to it repeated.
//!
//! serde-reflection cannot do this. It identifies a type by its bare name, and a log entry holds two enumerations named `Rule`.
//! It also needs a separate call for each nested enumeration.

use serde::de::{
    self, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor,
    value::U32Deserializer,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Shapes by the name of a type: a line for a structure, a line for each variant of an enumeration.
pub(crate) type Shapes = BTreeMap<String, Vec<String>>;

/// Returns what `T` is made of.
pub(crate) fn trace<T: for<'de> de::Deserialize<'de>>() -> Result<Shapes, NotRead> {
    let mut tracer = Tracer::default();
    let mut ways = vec![vec![]];
    while let Some(way) = ways.pop() {
        tracer.way = way;
        tracer.met = 0;
        let mut whole = String::new();
        T::deserialize(Probe { tracer: &mut tracer, owner: "", shape: &mut whole })?;
        tracer.shapes.insert("(whole)".to_owned(), vec![whole]);
        ways.append(&mut tracer.further);
    }
    Ok(tracer.shapes)
}

/// A type that cannot be read from zeros.
#[derive(Debug)]
pub(crate) struct NotRead(String);

#[derive(Default)]
struct Tracer {
    shapes: Shapes,
    /// Variants to choose, in the order in which enumerations are met; the first of each from there on.
    way: Vec<u32>,
    met: usize,
    known: BTreeSet<String>,
    /// Ways to variants that were not read yet.
    further: Vec<Vec<u32>>,
}

/// Reads one value, and writes down its type.
struct Probe<'a> {
    tracer: &'a mut Tracer,
    /// The structure or variant that it is a part of.
    owner: &'a str,
    shape: &'a mut String,
}

impl Tracer {
    /// Returns which variant is to be read now.
    fn choose(&mut self, name: &str, variants: usize) -> u32 {
        let at = self.met;
        self.met += 1;
        if let Some(&chosen) = self.way.get(at) {
            return chosen;
        }
        if self.known.insert(name.to_owned()) {
            let others = 1..u32::try_from(variants).unwrap_or(u32::MAX);
            let way = |variant| self.way.iter().copied().chain([variant]).collect();
            self.further.extend(others.map(way));
        }
        self.way.push(0);
        0
    }
}

impl Probe<'_> {
    fn says(self, shape: &str) {
        shape.clone_into(self.shape);
    }
}

macro_rules! plain {
    ($($method:ident $visit:ident $value:expr, $shape:literal;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, NotRead> {
            self.says($shape);
            visitor.$visit($value)
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = NotRead;

    plain! {
        deserialize_bool visit_bool false, "bool";
        deserialize_i8 visit_i8 0, "i8";
        deserialize_i16 visit_i16 0, "i16";
        deserialize_i32 visit_i32 0, "i32";
        deserialize_i64 visit_i64 0, "i64";
        deserialize_i128 visit_i128 0, "i128";
        deserialize_u8 visit_u8 0, "u8";
        deserialize_u16 visit_u16 0, "u16";
        deserialize_u32 visit_u32 0, "u32";
        deserialize_u64 visit_u64 0, "u64";
        deserialize_u128 visit_u128 0, "u128";
        deserialize_f32 visit_f32 0.0, "f32";
        deserialize_f64 visit_f64 0.0, "f64";
        deserialize_char visit_char 'a', "char";
        deserialize_str visit_str "", "text";
        deserialize_string visit_str "", "text";
        deserialize_bytes visit_bytes &[], "bytes";
        deserialize_byte_buf visit_bytes &[], "bytes";
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, NotRead> {
        self.says("nothing");
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, NotRead> {
        let mut inner = String::new();
        let value = visitor.visit_some(Probe {
            tracer: self.tracer,
            owner: self.owner,
            shape: &mut inner,
        })?;
        *self.shape = format!("option of {inner}");
        Ok(value)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        // It is written as what is in it.
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, NotRead> {
        let (parts, value) =
            Parts::read(self.tracer, self.owner, 1, |parts| visitor.visit_seq(parts))?;
        *self.shape = format!("list of {}", parts.join(", "));
        Ok(value)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        let (mut parts, value) =
            Parts::read(self.tracer, self.owner, len, |parts| visitor.visit_seq(parts))?;
        parts.dedup();
        *self.shape = format!("{len} parts: {}", parts.join(", "));
        Ok(value)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, NotRead> {
        let (parts, value) =
            Parts::read(self.tracer, self.owner, 2, |parts| visitor.visit_map(parts))?;
        *self.shape = format!("map of {}", parts.join(" to "));
        Ok(value)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        // Two types of one name differ in their fields.
        let id = format!("{name} ({})", fields.first().unwrap_or(&""));
        let (parts, value) =
            Parts::read(self.tracer, &id, fields.len(), |parts| visitor.visit_seq(parts))?;
        let parts = fields.iter().zip(parts).map(|(field, shape)| format!("{field}: {shape}"));
        self.tracer.shapes.insert(id.clone(), vec![parts.collect::<Vec<_>>().join(", ")]);
        *self.shape = id;
        Ok(value)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        // `Result` is a name of many types.
        let more = if name == "Result" { self.owner } else { variants.first().unwrap_or(&"") };
        let id = format!("{name} ({more})");
        let chosen = self.tracer.choose(&id, variants.len());
        let known = self.tracer.shapes.entry(id.clone()).or_default();
        known.resize(variants.len(), String::new());
        let owner = format!("{name}::{}", variants[chosen as usize]);
        let mut content = String::new();
        let variant = Variant { chosen, owner: &owner, tracer: self.tracer, content: &mut content };
        let value = visitor.visit_enum(variant)?;
        let line = format!("{}{content}", variants[chosen as usize]);
        if let Some(lines) = self.tracer.shapes.get_mut(&id) {
            lines[chosen as usize] = line;
        }
        *self.shape = id;
        Ok(value)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, _: V) -> Result<V::Value, NotRead> {
        Err(NotRead("names are not written".to_owned()))
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, NotRead> {
        Err(NotRead("nothing can be skipped by position".to_owned()))
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, NotRead> {
        Err(NotRead("a type that is read by position says what it expects".to_owned()))
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Parts that follow each other.
struct Parts<'a> {
    tracer: &'a mut Tracer,
    owner: &'a str,
    left: usize,
    shapes: Vec<String>,
}

impl<'a> Parts<'a> {
    fn read<T>(
        tracer: &'a mut Tracer,
        owner: &'a str,
        left: usize,
        visit: impl FnOnce(&mut Self) -> Result<T, NotRead>,
    ) -> Result<(Vec<String>, T), NotRead> {
        let mut parts = Self { tracer, owner, left, shapes: vec![] };
        let value = visit(&mut parts)?;
        Ok((parts.shapes, value))
    }

    fn next<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, NotRead> {
        let mut shape = String::new();
        let (tracer, owner) = (&mut *self.tracer, self.owner);
        let value = seed.deserialize(Probe { tracer, owner, shape: &mut shape })?;
        self.shapes.push(shape);
        Ok(value)
    }
}

impl<'de> SeqAccess<'de> for &mut Parts<'_> {
    type Error = NotRead;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, NotRead> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        self.next(seed).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> MapAccess<'de> for &mut Parts<'_> {
    type Error = NotRead;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, NotRead> {
        SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, NotRead> {
        self.left -= 1;
        self.next(seed)
    }
}

/// A variant of an enumeration.
struct Variant<'a> {
    chosen: u32,
    owner: &'a str,
    tracer: &'a mut Tracer,
    content: &'a mut String,
}

impl<'de> EnumAccess<'de> for Variant<'_> {
    type Error = NotRead;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), NotRead> {
        let number = U32Deserializer::<NotRead>::new(self.chosen);
        Ok((seed.deserialize(number)?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_> {
    type Error = NotRead;

    fn unit_variant(self) -> Result<(), NotRead> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, NotRead> {
        let mut shape = String::new();
        let probe = Probe { tracer: self.tracer, owner: self.owner, shape: &mut shape };
        let value = seed.deserialize(probe)?;
        *self.content = format!(": {shape}");
        Ok(value)
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, NotRead> {
        let (parts, value) =
            Parts::read(self.tracer, self.owner, len, |parts| visitor.visit_seq(parts))?;
        *self.content = format!(": {}", parts.join(", "));
        Ok(value)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, NotRead> {
        let (parts, value) =
            Parts::read(self.tracer, self.owner, fields.len(), |parts| visitor.visit_seq(parts))?;
        let parts = fields.iter().zip(parts).map(|(field, shape)| format!("{field}: {shape}"));
        *self.content = format!(": {}", parts.collect::<Vec<_>>().join(", "));
        Ok(value)
    }
}

impl fmt::Display for NotRead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for NotRead {}

impl de::Error for NotRead {
    fn custom<T: fmt::Display>(text: T) -> Self {
        Self(text.to_string())
    }
}
