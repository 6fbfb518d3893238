//! Gives a datum to serde. It accepts what `serde_json` accepts for the same JSON.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;

use serde::de::value::MapDeserializer;
use serde::de::{Deserializer, Error as _, Expected, Unexpected, Visitor};

use super::access::{ElementAccess, FieldAccess, MemberAccess, VariantReader};
use super::{
    CellEncoding, Datum, ErrorKind, Fallback, RAW_JSON, RequestedKind, SerdeError, float_json,
};
use crate::Decimal;
use crate::encoding::json::Json;

/// Every number with at most so many digits is the shortest text of its nearest float.
const MAX_FLOAT_DIGITS: usize = 15;

/// The deserializer of a datum.
#[derive(Debug, Clone, Copy)]
pub struct DatumReader<'a> {
    pub(crate) datum: Datum<'a>,
    pub(super) fallback: Option<Fallback>,
    /// True if an object may have only the fields of its struct, as in a command.
    pub(crate) is_strict: bool,
}

impl<'a> From<Datum<'a>> for DatumReader<'a> {
    #[inline]
    fn from(datum: Datum<'a>) -> Self {
        Self { datum, fallback: None, is_strict: false }
    }
}

impl<'a> DatumReader<'a> {
    /// Returns a reader of another datum within the same attempt.
    #[inline]
    pub(crate) fn of(self, datum: Datum<'_>) -> DatumReader<'_> {
        DatumReader { datum, fallback: self.fallback, is_strict: self.is_strict }
    }

    /// Returns an error if the reader is strict, and its object has a field that a struct would drop.
    ///
    /// # Errors
    ///
    /// The error names the first such field.
    #[inline]
    pub fn check_fields(self, struct_name: &str, fields: &[&str]) -> Result<(), SerdeError> {
        match self.datum {
            Datum::Json(json) if self.is_strict => check_members(json, struct_name, fields),
            _ => Ok(()),
        }
    }

    /// Returns the datum for a type that asks for something other than a text.
    #[inline]
    fn parsed(self) -> Datum<'a> {
        match self.datum {
            Datum::Cell(text, CellEncoding::Plain)
                if !matches!(text.as_bytes(), [b'[' | b'{', ..]) =>
            {
                Datum::Text(text)
            }
            Datum::Cell(..) | Datum::Key(_) => self.parsed_text(),
            other => other,
        }
    }

    #[inline(never)]
    fn parsed_text(self) -> Datum<'a> {
        match self.datum {
            Datum::Cell(text, _) if text.starts_with(['[', '{']) => parse_or_text(text),
            Datum::Cell(text, encoding) => {
                encoding.json(text).map_or(Datum::Text(text), Datum::from)
            }
            Datum::Key(text) => parse_or_text(text),
            other => other,
        }
    }

    /// Returns the datum for a type that takes anything.
    fn self_described(self) -> Datum<'a> {
        match (self.datum, self.fallback) {
            (Datum::Cell(..), Some(Fallback::JsonCells))
            | (Datum::Key(_), Some(Fallback::TypedKeys)) => self.parsed(),
            (Datum::Cell(text, encoding), _) => encoding.json(text).map_or(self.datum, Datum::from),
            (other, _) => other,
        }
    }

    #[cold]
    pub(super) fn mismatch(self, requested: RequestedKind, expected: &dyn Expected) -> SerdeError {
        let text;
        let found = match self.datum {
            Datum::Placeholder => return SerdeError::new(ErrorKind::Requested(requested), &""),
            Datum::Null => Unexpected::Unit,
            Datum::Bool(truth) => Unexpected::Bool(truth),
            Datum::Int(number) => Unexpected::Signed(number),
            Datum::Number(number) => {
                text = format!("floating point `{number:.60}`");
                Unexpected::Other(&text)
            }
            Datum::Text(text) | Datum::Key(text) | Datum::Cell(text, _) => Unexpected::Str(text),
            Datum::Json(json) if let Some(unescaped) = json.as_str() => {
                text = unescaped.into_owned();
                Unexpected::Str(&text)
            }
            Datum::Json(json) if is_list(json) => Unexpected::Seq,
            Datum::Json(_) | Datum::Fields(_) => Unexpected::Map,
            Datum::Variant(..) => Unexpected::Enum,
        };
        SerdeError::invalid_type(found, expected)
    }

    #[inline]
    fn integer<V: Visitor<'a>>(self, requested: RequestedKind, visitor: V) -> VisitResult<'a, V> {
        match self.datum {
            Datum::Int(number @ 0..) => visitor.visit_u64(number.cast_unsigned()),
            _ => self.rare_integer(requested, visitor),
        }
    }

    #[cold]
    fn rare_integer<V: Visitor<'a>>(
        self,
        requested: RequestedKind,
        visitor: V,
    ) -> VisitResult<'a, V> {
        let number = match self.parsed() {
            Datum::Int(number) => number,
            Datum::Number(text) if let Ok(number) = text.parse() => number,
            Datum::Number(text) if let Ok(number) = text.parse() => {
                return visitor.visit_u64(number);
            }
            _ => return Err(self.mismatch(requested, &visitor)),
        };
        match u64::try_from(number) {
            Ok(number) => visitor.visit_u64(number),
            Err(_) => visitor.visit_i64(number),
        }
    }

    #[cold]
    fn escaped_text<V: Visitor<'a>>(self, visitor: V) -> VisitResult<'a, V> {
        match self.datum {
            Datum::Json(json) if let Some(text) = json.as_str() => {
                visitor.visit_string(text.into_owned())
            }
            _ => Err(self.mismatch(RequestedKind::Text, &visitor)),
        }
    }

    fn any_number<V: Visitor<'a>>(self, text: &'a str, visitor: V) -> VisitResult<'a, V> {
        if text.parse::<i64>().is_ok() || text.parse::<u64>().is_ok() {
            return self.of(Datum::Number(text)).integer(RequestedKind::Any, visitor);
        }
        let float = text.parse::<f64>().ok().filter(|float| float.is_finite());
        let is_enough = |float: &f64| {
            text.len() <= MAX_FLOAT_DIGITS
                || self.fallback == Some(Fallback::Floats)
                || float_json(float).parse::<Decimal>() == text.parse()
        };
        match float.filter(is_enough) {
            Some(float) => visitor.visit_f64(float),
            // Decimals such as those of rust_decimal take every digit only as a text, and do not ask for one.
            None if core::any::type_name::<V>().ends_with("DecimalVisitor") => {
                visitor.visit_str(text)
            }
            // serde's buffer keeps the digits so. A `Decimal` accepts them, and a `String` does not.
            None => visitor.visit_newtype_struct(self.of(Datum::Text(text))),
        }
    }

    fn list<V: Visitor<'a>>(self, requested: RequestedKind, visitor: V) -> VisitResult<'a, V> {
        match self.parsed() {
            Datum::Json(json) if is_list(json) => {
                let mut elements = ElementAccess::new(self, json);
                let value = visitor.visit_seq(&mut elements)?;
                elements.end().map(|()| value)
            }
            _ => Err(self.mismatch(requested, &visitor)),
        }
    }

    #[inline]
    fn object<V: Visitor<'a>>(self, requested: RequestedKind, visitor: V) -> VisitResult<'a, V> {
        match self.datum {
            Datum::Fields(fields) => visitor.visit_map(FieldAccess::new(self, fields)),
            _ => self.json_object(requested, visitor),
        }
    }

    #[inline(never)]
    fn json_object<V: Visitor<'a>>(
        self,
        requested: RequestedKind,
        visitor: V,
    ) -> VisitResult<'a, V> {
        match self.parsed() {
            Datum::Json(json) if json.text().starts_with('{') => {
                visitor.visit_map(MemberAccess::new(self, json))
            }
            _ => self.list(requested, visitor),
        }
    }
}

pub(super) type VisitResult<'a, V> = Result<<V as Visitor<'a>>::Value, SerdeError>;

fn parse_or_text(text: &str) -> Datum<'_> {
    Json::parse(text).map_or(Datum::Text(text), Datum::from)
}

#[inline(never)]
fn check_members(object: Json<'_>, struct_name: &str, fields: &[&str]) -> Result<(), SerdeError> {
    for (name, value) in object.members() {
        // With `tag`, serde writes the name of a struct into a field that it does not declare.
        let is_tag = || !struct_name.is_empty() && value.text().trim_matches('"') == struct_name;
        if !fields.contains(&&*name) && !is_tag() {
            let problem = format_args!("expected only declared fields, found `{name}`");
            return Err(SerdeError::new(ErrorKind::UnknownField, &problem));
        }
    }
    Ok(())
}

fn is_list(json: Json<'_>) -> bool {
    json.text().starts_with('[')
}

macro_rules! integers {
    ($($method:ident: $kind:ident $bits:literal,)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
            self.integer(RequestedKind::$kind { bits: $bits }, visitor)
        }
    )*};
}

macro_rules! wide_integers {
    ($($method:ident: $kind:ident $visit:ident,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
            match (self.datum, self.parsed()) {
                // A row has the largest integers as texts.
                (Datum::Cell(text, _) | Datum::Text(text), _) | (_, Datum::Number(text))
                    if let Ok(number) = text.parse() => visitor.$visit(number),
                _ => self.integer(RequestedKind::$kind { bits: 128 }, visitor),
            }
        }
    )*};
}

macro_rules! floats {
    ($($method:ident: $float:ident $visit:ident,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
            let Datum::Number(text) = self.parsed() else {
                return self.integer(RequestedKind::Float, visitor);
            };
            let float = text.parse::<$float>().ok().filter(|float| float.is_finite());
            visitor.$visit(float.ok_or_else(|| SerdeError::other(&"number out of range"))?)
        }
    )*};
}

macro_rules! forward {
    ($($method:ident => $target:ident,)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
            self.$target(visitor)
        }
    )*};
}

// No other method forwards to `deserialize_any`, whose parser of floats would add 10 KB to every page.
impl<'de> Deserializer<'de> for DatumReader<'de> {
    type Error = SerdeError;

    integers! {
        deserialize_i8: Signed 8,
        deserialize_i16: Signed 16,
        deserialize_i32: Signed 32,
        deserialize_i64: Signed 64,
        deserialize_u8: Unsigned 8,
        deserialize_u16: Unsigned 16,
        deserialize_u32: Unsigned 32,
        deserialize_u64: Unsigned 64,
    }

    wide_integers! {
        deserialize_i128: Signed visit_i128,
        deserialize_u128: Unsigned visit_u128,
    }

    floats! {
        deserialize_f32: f32 visit_f32,
        deserialize_f64: f64 visit_f64,
    }

    forward! {
        deserialize_char => deserialize_str,
        deserialize_string => deserialize_str,
        deserialize_byte_buf => deserialize_bytes,
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        let reader = self.of(self.self_described());
        match reader.datum {
            Datum::Null => visitor.visit_unit(),
            Datum::Bool(truth) => visitor.visit_bool(truth),
            Datum::Int(_) => reader.integer(RequestedKind::Any, visitor),
            Datum::Number(text) => reader.any_number(text, visitor),
            Datum::Text(_) | Datum::Key(_) | Datum::Cell(..) => reader.deserialize_str(visitor),
            Datum::Json(json) if json.text().starts_with('"') => reader.deserialize_str(visitor),
            _ => reader.object(RequestedKind::Any, visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.parsed() {
            Datum::Bool(truth) => visitor.visit_bool(truth),
            _ => Err(self.mismatch(RequestedKind::Bool, &visitor)),
        }
    }

    #[inline]
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.datum {
            Datum::Text(text) | Datum::Key(text) | Datum::Cell(text, _) => {
                visitor.visit_borrowed_str(text)
            }
            _ => self.escaped_text(visitor),
        }
    }

    #[inline]
    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.datum {
            Datum::Variant(index, _) => visitor.visit_u64(index.into()),
            _ => self.deserialize_str(visitor),
        }
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.parsed() {
            Datum::Text(text) => visitor.visit_borrowed_bytes(text.as_bytes()),
            Datum::Json(json) if let Some(text) = json.as_str() => {
                visitor.visit_bytes(text.as_bytes())
            }
            _ => self.list(RequestedKind::List, visitor),
        }
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.datum {
            Datum::Null => visitor.visit_none(),
            _ => visitor.visit_some(self).map_err(SerdeError::in_option),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        match self.datum {
            Datum::Null => visitor.visit_unit(),
            _ => Err(self.mismatch(RequestedKind::Null, &visitor)),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> VisitResult<'de, V> {
        self.deserialize_unit(visitor)
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> VisitResult<'de, V> {
        let json = match self.datum {
            _ if name != RAW_JSON => return visitor.visit_newtype_struct(self),
            Datum::Placeholder => return Err(self.mismatch(RequestedKind::RawJson, &visitor)),
            Datum::Number(number) => Cow::Borrowed(number),
            other => {
                let mut json = String::new();
                other.write_json(&mut json);
                Cow::Owned(json)
            }
        };
        visitor.visit_map(MapDeserializer::new([(RAW_JSON, json)].into_iter()))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        self.list(RequestedKind::List, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> VisitResult<'de, V> {
        self.list(RequestedKind::Tuple { len }, visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        len: usize,
        visitor: V,
    ) -> VisitResult<'de, V> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        self.object(RequestedKind::Map, visitor)
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> VisitResult<'de, V> {
        self.check_fields(name, fields)?;
        self.object(RequestedKind::Struct { fields }, visitor)
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> VisitResult<'de, V> {
        let datum = match self.datum {
            Datum::Key(name) if variants.contains(&name) => Datum::Text(name),
            _ => self.parsed(),
        };
        let (tag, content) = match datum {
            Datum::Variant(_, content) => (datum, Some(*content)),
            Datum::Text(_) => (datum, None),
            Datum::Json(json) if json.text().starts_with('"') => (datum, None),
            Datum::Fields([(name, content)]) => (Datum::Text(name), Some(*content)),
            Datum::Json(json) if !is_list(json) => only_member(json)?,
            _ => return Err(self.mismatch(RequestedKind::Enum { variants }, &visitor)),
        };
        visitor.visit_enum(VariantReader { tag: self.of(tag), content })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> VisitResult<'de, V> {
        visitor.visit_unit()
    }
}

/// Returns the name and the content of a variant that is written as an object.
fn only_member(object: Json<'_>) -> Result<(Datum<'_>, Option<Datum<'_>>), SerdeError> {
    let mut members = object.members();
    match (members.next_as_written(), members.next_as_written()) {
        (Some((name, content)), None) => Ok((name.into(), Some(content.into()))),
        _ => Err(SerdeError::invalid_value(Unexpected::Map, &"an object with one variant")),
    }
}
