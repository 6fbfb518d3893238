//! Takes a value from serde, as JSON text or as the fields of a row.

#![expect(clippy::inline_always, reason = "in the derived code of a row, the target is a constant")]

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::any::type_name;
use core::mem;

use serde::ser::{self, Serialize, SerializeMap as _, Serializer};

use super::{Datum, RAW_JSON, SerdeError, float_json};
use crate::collections::sort;
use crate::encoding::json::{Json, MAX_DEPTH, quote};

/// The name under which `serde_json` writes its numbers if it has the feature `arbitrary_precision`.
const RAW_NUMBER: &str = "$serde_json::private::Number";

type SerializedValue = Result<(), SerdeError>;

/// Takes the fields of a row.
pub(crate) trait FieldSink {
    fn field(&mut self, name: &str, value: Datum<'_>) -> SerializedValue;

    /// Takes an integer. It and [`FieldSink::text`] are the common cases, which a sink may handle more quickly.
    fn integer(&mut self, name: &str, number: i64) -> SerializedValue {
        self.field(name, Datum::Int(number))
    }

    fn text(&mut self, name: &str, text: &str) -> SerializedValue {
        self.field(name, Datum::Text(text))
    }

    /// Notes a field that `skip_serializing_if` has left out.
    fn skipped(&mut self, _name: &str) {}
}

/// The purpose for which a value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SerializePurpose {
    /// A command or an event. One machine writes it for all, so only hash collections are sorted.
    Message,
    /// A row of a `Projection` whose readers get lists and objects as texts.
    TextRow,
    /// A row whose readers get lists and objects as such.
    NestedRow,
    /// A row whose maps are written in their own order, to find those that lose it.
    OrderCheck,
}

pub(super) fn write_json<T: Serialize + ?Sized>(value: &T, json: &mut String) -> SerializedValue {
    let purpose = SerializePurpose::Message;
    value.serialize(DatumWriter { json, target: WriteTarget::Json, purpose, depth: 0 })
}

/// Gives a sink each field of a struct or a map.
#[inline]
pub(crate) fn write_fields(
    row: &impl Serialize,
    purpose: SerializePurpose,
    sink: &mut dyn FieldSink,
) -> SerializedValue {
    let target = WriteTarget::Row(sink);
    row.serialize(DatumWriter { json: &mut String::new(), target, purpose, depth: 0 })
}

/// Gives a sink a value as a field without a name.
pub(crate) fn write_field(value: &impl Serialize, sink: &mut dyn FieldSink) -> SerializedValue {
    let target = WriteTarget::Field(sink, "");
    let purpose = SerializePurpose::NestedRow;
    value.serialize(DatumWriter { json: &mut String::new(), target, purpose, depth: 1 })
}

enum WriteTarget<'a> {
    Json,
    /// The value is a text, which is JSON already.
    RawJson,
    /// The value is a row.
    Row(&'a mut dyn FieldSink),
    /// The value is the field of a row with this name.
    Field(&'a mut dyn FieldSink, &'a str),
}

struct DatumWriter<'a> {
    /// The text so far. In a row, it is that of the current field, if this is a list or an object.
    json: &'a mut String,
    target: WriteTarget<'a>,
    purpose: SerializePurpose,
    depth: usize,
}

#[cold]
fn no_row() -> SerdeError {
    SerdeError::other(&"expected a struct with named fields as a row: put this type into a field")
}

/// Returns true for a `HashMap` or a `HashSet` of any crate, and for an iterator over those of `std`, as
/// `serde_with` passes them. serde offers no other way to tell a set in random order from a list.
fn is_hashed<T>() -> bool {
    is_hashed_type(type_name::<T>())
}

fn is_hashed_type(name: &str) -> bool {
    let is_adapter = |path: &&str| path.starts_with("core::iter::adapters::");
    let path = name.split('<').find(|path| !is_adapter(path)).unwrap_or_default();
    path.ends_with("HashMap")
        || path.ends_with("HashSet")
        || path.starts_with("std::collections::hash")
}

impl<'a> DatumWriter<'a> {
    fn scalar(self, value: Datum<'_>) -> SerializedValue {
        match (self.target, value) {
            (WriteTarget::Field(sink, name), _) => return sink.field(name, value),
            (WriteTarget::Row(_), _) => return Err(no_row()),
            (WriteTarget::RawJson, Datum::Text(json)) => self.json.push_str(json),
            (WriteTarget::Json | WriteTarget::RawJson, _) => value.write_json(self.json),
        }
        Ok(())
    }

    #[inline(always)]
    fn integer(self, number: i64) -> SerializedValue {
        match self.target {
            WriteTarget::Field(sink, name) => sink.integer(name, number),
            _ => self.scalar(Datum::Int(number)),
        }
    }

    fn float(self, json: &str) -> SerializedValue {
        match (json, self.purpose) {
            ("null", SerializePurpose::NestedRow | SerializePurpose::Message) => {
                Err(SerdeError::other(&"expected a finite number, found NaN or an infinity"))
            }
            ("null", SerializePurpose::TextRow | SerializePurpose::OrderCheck) => {
                self.scalar(Datum::Null)
            }
            _ => self.scalar(Datum::Number(json)),
        }
    }

    /// Begins a list, an object or raw JSON, which `closing` will end.
    #[inline]
    fn open(mut self, opening: &str, closing: &'static str) -> OpenContainer<'a> {
        self.depth += closing.len();
        match self.target {
            WriteTarget::Row(_) if opening != "{" || closing != "}" => return Err(no_row()),
            WriteTarget::Row(_) => {}
            _ if MAX_DEPTH < self.depth => {
                return Err(SerdeError::other(&format_args!("nested deeper than {MAX_DEPTH}")));
            }
            _ => self.json.push_str(opening),
        }
        let start = self.json.len();
        Ok(CompoundWriter { outer: self, closing, start, unsorted: None, key: String::new() })
    }

    fn open_variant(
        self,
        variant: &str,
        opening: &str,
        closing: &'static str,
    ) -> OpenContainer<'a> {
        self.json.push('{');
        quote(variant, self.json);
        self.json.push(':');
        self.open(opening, closing)
    }
}

type OpenContainer<'a> = Result<CompoundWriter<'a>, SerdeError>;

/// Writes the entries of a list, an object or a row.
struct CompoundWriter<'a> {
    outer: DatumWriter<'a>,
    /// Empty for raw JSON.
    closing: &'static str,
    /// The offset of the first entry in the text.
    start: usize,
    /// The entries so far, if they are to be sorted.
    unsorted: Option<Vec<String>>,
    /// The key of a map whose value comes next.
    key: String,
}

impl CompoundWriter<'_> {
    fn sorted_if(self, is_sorted: bool) -> Self {
        Self { unsorted: is_sorted.then(Vec::new), ..self }
    }

    #[inline(always)]
    fn entry<T: Serialize + ?Sized>(&mut self, name: Option<&str>, value: &T) -> SerializedValue {
        if let (WriteTarget::Row(sink), Some(name)) = (&mut self.outer.target, name) {
            let target = WriteTarget::Field(&mut **sink, name);
            let writer = DatumWriter { json: self.outer.json, target, ..self.outer };
            return value.serialize(writer).map_err(|error| error.in_field(name));
        }
        self.json_entry(name, value)
    }

    #[inline(never)]
    fn json_entry<T: Serialize + ?Sized>(
        &mut self,
        name: Option<&str>,
        value: &T,
    ) -> SerializedValue {
        value.serialize(self.begin_entry(name)?)?;
        if let Some(entries) = &mut self.unsorted {
            entries.push(self.outer.json.split_off(self.start));
        }
        Ok(())
    }

    fn begin_entry(&mut self, name: Option<&str>) -> Result<DatumWriter<'_>, SerdeError> {
        let json = &mut *self.outer.json;
        if self.closing.is_empty() {
            if !matches!(name, Some(RAW_JSON | RAW_NUMBER)) {
                return Err(SerdeError::other(
                    &"a number cannot take a tag: give its field a name",
                ));
            }
            return Ok(DatumWriter { json, target: WriteTarget::RawJson, ..self.outer });
        }
        if self.start < json.len() {
            json.push(',');
        }
        if let Some(name) = name {
            quote(name, json);
            json.push(':');
        }
        Ok(DatumWriter { json, target: WriteTarget::Json, ..self.outer })
    }

    #[inline]
    fn close(self) -> SerializedValue {
        if let WriteTarget::Row(_) = self.outer.target { Ok(()) } else { self.close_json() }
    }

    fn close_json(self) -> SerializedValue {
        let DatumWriter { json, target, .. } = self.outer;
        if let Some(mut entries) = self.unsorted {
            sort::sort(&mut entries, Ord::cmp);
            json.push_str(&entries.join(","));
        }
        json.push_str(self.closing);
        let WriteTarget::Field(sink, name) = target else { return Ok(()) };
        match Json::from_checked(json).into() {
            // A decimal stays one, also without a fraction.
            Datum::Int(_) => sink.field(name, Datum::Number(json))?,
            other => sink.field(name, other)?,
        }
        json.clear();
        Ok(())
    }
}

macro_rules! integers {
    ($($method:ident: $integer:ty,)*) => {$(
        #[inline]
        fn $method(self, number: $integer) -> SerializedValue {
            match i64::try_from(number).ok() {
                Some(number) => self.integer(number),
                None => self.scalar(Datum::Number(&number.to_string())),
            }
        }
    )*};
}

impl<'a> Serializer for DatumWriter<'a> {
    type Ok = ();
    type Error = SerdeError;
    type SerializeSeq = CompoundWriter<'a>;
    type SerializeTuple = CompoundWriter<'a>;
    type SerializeTupleStruct = CompoundWriter<'a>;
    type SerializeTupleVariant = CompoundWriter<'a>;
    type SerializeMap = CompoundWriter<'a>;
    type SerializeStruct = CompoundWriter<'a>;
    type SerializeStructVariant = CompoundWriter<'a>;

    integers! {
        serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_i128: i128,
        serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_u128: u128,
    }

    #[inline]
    fn serialize_bool(self, truth: bool) -> SerializedValue {
        self.scalar(Datum::Bool(truth))
    }

    fn serialize_f32(self, float: f32) -> SerializedValue {
        self.float(&float_json(float))
    }

    fn serialize_f64(self, float: f64) -> SerializedValue {
        self.float(&float_json(float))
    }

    fn serialize_char(self, letter: char) -> SerializedValue {
        self.serialize_str(letter.encode_utf8(&mut [0; 4]))
    }

    #[inline(always)]
    fn serialize_str(self, text: &str) -> SerializedValue {
        match self.target {
            WriteTarget::Field(sink, name) => sink.text(name, text),
            _ => self.scalar(Datum::Text(text)),
        }
    }

    fn serialize_bytes(self, bytes: &[u8]) -> SerializedValue {
        self.collect_seq(bytes)
    }

    #[inline]
    fn serialize_none(self) -> SerializedValue {
        self.scalar(Datum::Null)
    }

    #[inline]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> SerializedValue {
        value.serialize(self)
    }

    fn serialize_unit(self) -> SerializedValue {
        self.serialize_none()
    }

    fn serialize_unit_struct(self, _: &'static str) -> SerializedValue {
        self.serialize_none()
    }

    #[inline]
    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> SerializedValue {
        self.serialize_str(variant)
    }

    #[inline]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> SerializedValue {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> SerializedValue {
        let mut content = self.open_variant(variant, "", "}")?;
        content.entry(None, value)?;
        content.close()
    }

    fn serialize_seq(self, _: Option<usize>) -> OpenContainer<'a> {
        self.open("[", "]")
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, elements: I) -> SerializedValue {
        let mut list = self.open("[", "]")?.sorted_if(is_hashed::<I>());
        elements.into_iter().try_for_each(|element| list.entry(None, &element))?;
        list.close()
    }

    fn serialize_tuple(self, _: usize) -> OpenContainer<'a> {
        self.open("[", "]")
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> OpenContainer<'a> {
        self.open("[", "]")
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> OpenContainer<'a> {
        self.open_variant(variant, "[", "]}")
    }

    /// Nothing is known about the order of such a map. It may have a flattened hash map, or be a
    /// `serde_json::Value`, whose order depends on a Cargo feature.
    fn serialize_map(self, _: Option<usize>) -> OpenContainer<'a> {
        let is_sorted =
            matches!(self.purpose, SerializePurpose::TextRow | SerializePurpose::NestedRow);
        Ok(self.open("{", "}")?.sorted_if(is_sorted))
    }

    fn collect_map<K: Serialize, V: Serialize, I: IntoIterator<Item = (K, V)>>(
        self,
        entries: I,
    ) -> SerializedValue {
        let mut map = self.open("{", "}")?.sorted_if(is_hashed::<I>());
        entries.into_iter().try_for_each(|(key, value)| map.serialize_entry(&key, &value))?;
        map.close()
    }

    #[inline]
    fn serialize_struct(self, name: &'static str, _: usize) -> OpenContainer<'a> {
        if matches!(name, RAW_JSON | RAW_NUMBER) { self.open("", "") } else { self.open("{", "}") }
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> OpenContainer<'a> {
        self.open_variant(variant, "{", "}}")
    }
}

macro_rules! lists {
    ($($name:ident: $method:ident,)*) => {$(
        impl ser::$name for CompoundWriter<'_> {
            type Ok = ();
            type Error = SerdeError;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> SerializedValue {
                self.entry(None, value)
            }

            fn end(self) -> SerializedValue {
                self.close()
            }
        }
    )*};
}

lists! {
    SerializeSeq: serialize_element,
    SerializeTuple: serialize_element,
    SerializeTupleStruct: serialize_field,
    SerializeTupleVariant: serialize_field,
}

macro_rules! structs {
    ($($name:ident),*) => {$(
        impl ser::$name for CompoundWriter<'_> {
            type Ok = ();
            type Error = SerdeError;

            #[inline(always)]
            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> SerializedValue {
                self.entry(Some(name), value)
            }

            fn skip_field(&mut self, name: &'static str) -> SerializedValue {
                if let WriteTarget::Row(sink) = &mut self.outer.target {
                    sink.skipped(name);
                }
                Ok(())
            }

            #[inline]
            fn end(self) -> SerializedValue {
                self.close()
            }
        }
    )*};
}

structs!(SerializeStruct, SerializeStructVariant);

impl ser::SerializeMap for CompoundWriter<'_> {
    type Ok = ();
    type Error = SerdeError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> SerializedValue {
        self.key = member_name(&super::to_json(key)?)?;
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> SerializedValue {
        // Nobody relies on the order of a JSON object, which a feature of any crate in the build can change.
        if cfg!(not(target_family = "wasm"))
            && self.outer.purpose == SerializePurpose::OrderCheck
            && type_name::<T>().ends_with("serde_json::value::Value")
        {
            self.unsorted.get_or_insert_default();
        }
        let key = mem::take(&mut self.key);
        self.entry(Some(&key), value)
    }

    fn end(self) -> SerializedValue {
        self.close()
    }
}

/// Returns the name under which an object has the key of a map, from the JSON of that key.
fn member_name(key: &str) -> Result<String, SerdeError> {
    if key == "null" || key.starts_with(['[', '{']) {
        return Err(SerdeError::other(&format_args!(
            "expected a text or a number as the key of a map, found {key:.60}: use a list of pairs"
        )));
    }
    Ok(Json::from_checked(key).as_str().as_deref().unwrap_or(key).into())
}
