//! Results for the program. They are written as one text and a tape of numbers, from which
//! JavaScript makes values in one call. A call for each value costs many times as much.

use std::cell::RefCell;
use std::fmt::{Error, Write as _};

use everview_core::Value;
use everview_core::json::Json;
use everview_sync::javascript::Cell;
use serde::ser::{Error as _, Impossible, SerializeSeq, SerializeStruct};
use serde::{Serialize, Serializer};
use tsify::{Ts, Tsify};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::{Code, with_code};

#[wasm_bindgen(module = "/src/values.js")]
extern "C" {
    #[wasm_bindgen(js_name = valueOf)]
    fn value_of(text: &str, numbers: &[f64]) -> JsValue;

    #[wasm_bindgen(js_name = addName)]
    fn add_name(name: &str);
}

thread_local! {
    /// The field names that JavaScript has. They cross once, since a new text is slow as a key.
    static NAMES: RefCell<Vec<&'static str>> = const { RefCell::new(Vec::new()) };
}

/// The room that a tape begins with, in bytes of text and in numbers. It is enough for ten rows.
const FIRST_ROOM: usize = 256;

/// The tags on the tape, which `values.js` reads.
#[derive(Debug, Clone, Copy)]
enum TapeTag {
    Null,
    False,
    True,
    Number,
    Text,
    BigInt,
    List,
    Object,
    /// An object whose names are texts on the tape.
    Record,
}

/// Converts a Rust value to a JavaScript value.
pub(crate) fn out<T: Tsify + Serialize>(value: &T) -> Result<Ts<T>, JsValue> {
    convert(value, Vec::new(), false).map(Ts::new_unchecked)
}

/// Does the same for a value with rows, in whose `nested` columns the JSON becomes objects and lists.
pub(crate) fn out_rows<T: Tsify + Serialize>(
    value: &T,
    nested: Vec<usize>,
) -> Result<Ts<T>, JsValue> {
    out_untyped(value, nested).map(Ts::new_unchecked)
}

/// Does the same for a value that only the package's own scripts get.
pub(crate) fn out_untyped(value: &impl Serialize, nested: Vec<usize>) -> Result<JsValue, JsValue> {
    convert(value, nested, false)
}

/// Does the same for one cell.
pub(crate) fn out_cell(value: &Value, is_nested: bool) -> Result<Ts<Cell>, JsValue> {
    convert(&Cell::from(value), vec![0], is_nested).map(Ts::new_unchecked)
}

fn convert(
    value: &impl Serialize,
    nested: Vec<usize>,
    is_in_row: bool,
) -> Result<JsValue, JsValue> {
    let text = String::with_capacity(FIRST_ROOM);
    let numbers = Vec::with_capacity(FIRST_ROOM);
    let mut tape = Tape { text, numbers, nested, is_in_row, column: 0 };
    value.serialize(&mut tape).map_err(with_code(Code::ArgumentInvalid))?;
    Ok(value_of(&tape.text, &tape.numbers))
}

/// A value in the form that JavaScript reads.
#[derive(Debug)]
struct Tape {
    /// All texts, one after the other.
    text: String,
    /// Tags, each followed by its numbers. The lengths of texts are in UTF-16 units.
    numbers: Vec<f64>,
    nested: Vec<usize>,
    /// True within a field that holds rows, if some columns are nested.
    is_in_row: bool,
    /// The index in the innermost list.
    column: usize,
}

impl Tape {
    fn tag(&mut self, tag: TapeTag) {
        self.numbers.push(f64::from(tag as u8));
    }

    #[inline]
    fn number(&mut self, number: f64) {
        self.tag(TapeTag::Number);
        self.numbers.push(number);
    }

    fn integer(&mut self, number: i128) {
        match i64::try_from(number) {
            Ok(safe) if everview_core::is_safe_integer(safe) => self.number(float(safe)),
            _ => {
                self.tag(TapeTag::BigInt);
                let from = self.text.len();
                // Writing to a String cannot fail.
                let _ = write!(self.text, "{number}");
                self.numbers.push(length(self.text.len() - from));
            }
        }
    }

    fn name(&mut self, name: &'static str) {
        // A range of kept rows stands between new ones.
        let has_rows = matches!(name, "rows" | "before" | "after" | "from" | "to");
        self.is_in_row = has_rows && !self.nested.is_empty();
        let number = NAMES.with_borrow_mut(|names| {
            names.iter().position(|known| std::ptr::eq(*known, name)).unwrap_or_else(|| {
                add_name(name);
                names.push(name);
                names.len() - 1
            })
        });
        self.numbers.push(length(number));
    }

    /// Writes JSON, whose numbers stay as exact as those of cells.
    fn json(&mut self, json: Json<'_>) -> Result<(), Error> {
        let tag = match json.text().as_bytes()[0] {
            b'[' => TapeTag::List,
            b'{' => TapeTag::Record,
            _ => {
                let value = Value::from_json(json).unwrap_or_else(|| Value::text(json.text()));
                return Cell(value).serialize(self);
            }
        };
        self.tag(tag);
        let count = self.numbers.len();
        self.numbers.push(0.0);
        for element in json.elements() {
            self.numbers[count] += 1.0;
            self.json(element)?;
        }
        for (name, member) in json.members() {
            self.numbers[count] += 1.0;
            self.text(&name);
            self.json(member)?;
        }
        Ok(())
    }

    fn text(&mut self, text: &str) {
        self.text.push_str(text);
        let units = if text.is_ascii() { text.len() } else { text.encode_utf16().count() };
        self.numbers.push(length(units));
    }
}

#[expect(clippy::cast_precision_loss, reason = "only what is safe gets here")]
fn float(number: i64) -> f64 {
    number as f64
}

#[expect(clippy::cast_precision_loss, reason = "lengths are far below 2^53")]
fn length(length: usize) -> f64 {
    length as f64
}

/// Writes integers as numbers where these are exact.
macro_rules! integers {
    ($($method:ident: $integer:ty),*) => {
        $(fn $method(self, number: $integer) -> Result<(), Error> {
            self.integer(i128::from(number));
            Ok(())
        })*
    };
}

/// Refuses the kinds of values that no result has.
macro_rules! refused {
    ($($method:ident($($argument:ty),*) -> $ok:ty;)*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<$ok, Error> {
            Err(Error::custom(concat!("cannot give back by ", stringify!($method))))
        })*
    };
}

impl Serializer for &mut Tape {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Impossible<(), Error>;
    type SerializeTupleStruct = Impossible<(), Error>;
    type SerializeTupleVariant = Impossible<(), Error>;
    type SerializeMap = Impossible<(), Error>;
    type SerializeStruct = Self;
    type SerializeStructVariant = Impossible<(), Error>;

    integers!(
        serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64,
        serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64,
        serialize_i128: i128
    );

    refused! {
        serialize_char(char) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_tuple(usize) -> Impossible<(), Error>;
        serialize_tuple_struct(&'static str, usize) -> Impossible<(), Error>;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Impossible<(), Error>;
        serialize_map(Option<usize>) -> Impossible<(), Error>;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Impossible<(), Error>;
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: &T,
    ) -> Result<(), Error> {
        Err(Error::custom(variant))
    }

    fn serialize_bool(self, truth: bool) -> Result<(), Error> {
        self.tag(if truth { TapeTag::True } else { TapeTag::False });
        Ok(())
    }

    fn serialize_f32(self, number: f32) -> Result<(), Error> {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, number: f64) -> Result<(), Error> {
        self.number(number);
        Ok(())
    }

    fn serialize_str(self, text: &str) -> Result<(), Error> {
        if self.is_in_row
            && self.nested.contains(&self.column)
            && let Ok(json) = Json::parse(text)
        {
            self.is_in_row = false;
            self.json(json)?;
            self.is_in_row = true;
            return Ok(());
        }
        self.tag(TapeTag::Text);
        self.text(text);
        Ok(())
    }

    fn serialize_none(self) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), Error> {
        self.tag(TapeTag::Null);
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<(), Error> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_seq(self, len: Option<usize>) -> Result<Self, Error> {
        self.column = 0;
        self.tag(TapeTag::List);
        self.numbers.push(length(len.ok_or_else(|| Error::custom("a list without a length"))?));
        Ok(self)
    }

    fn serialize_struct(self, _: &'static str, len: usize) -> Result<Self, Error> {
        self.tag(TapeTag::Object);
        self.numbers.push(length(len));
        Ok(self)
    }
}

impl SerializeSeq for &mut Tape {
    type Ok = ();
    type Error = Error;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        value.serialize(&mut **self)?;
        self.column += 1;
        Ok(())
    }

    fn end(self) -> Result<(), Error> {
        Ok(())
    }
}

impl SerializeStruct for &mut Tape {
    type Ok = ();
    type Error = Error;

    fn serialize_field<T: Serialize + ?Sized>(
        &mut self,
        name: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        self.name(name);
        value.serialize(&mut **self)
    }

    fn end(self) -> Result<(), Error> {
        Ok(())
    }
}
