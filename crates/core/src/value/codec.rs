//! The serde format of commands, events and rows.
//!
//! Its text is JSON, but it needs no text: a [`Datum`] is a value wherever it lies, in the log, in a cell
//! or in JSON. [`DatumReader`] gives a datum to serde, and [`write_fields`] takes the fields of a struct
//! as datums. So a projector gets its event and its row without any JSON in between.
//!
//! `serde_json` would not do, even for text. It turns numbers into binary floats when serde buffers them,
//! as it does for `flatten` and for tagged and untagged enums. It writes hash maps in their random order.
//! And its results depend on Cargo features, in which a server and its page may differ.
//!
//! serde does not say what it buffers a value for. So reading first tries the exact form of each value,
//! and then the [`Fallback`]s in turn.

mod access;
mod de;
mod error;
pub(crate) mod probe;
pub(crate) mod row_reader;
mod ser;

use alloc::format;
use alloc::string::{String, ToString as _};

use serde::Serialize;

use crate::Decimal;
use crate::encoding::json::{Json, quote};
pub use de::DatumReader;
pub use error::SerdeError;
pub(crate) use error::{ErrorKind, RequestedKind};
pub(crate) use ser::{FieldSink, SerializePurpose, write_field, write_fields};

/// The name by which `serde_json` recognises JSON text that it has to pass on as it is.
pub(crate) const RAW_JSON: &str = "$serde_json::private::RawValue";

/// Stands for a value in JSON text whose type is to be found out. No checked JSON has it.
pub(super) const PLACEHOLDER: &str = "?";

/// A borrowed value of an event or a row.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum Datum<'a> {
    #[default]
    Null,
    Bool(bool),
    Int(i64),
    /// Any number, as JSON writes it.
    Number(&'a str),
    Text(&'a str),
    /// A list, an object, or a string with escapes.
    Json(Json<'a>),
    /// The text of a cell, which is also how a cell holds a list or an object.
    Cell(&'a str, CellEncoding),
    /// The name of a member, which is also how an object holds a key of any other type.
    Key(&'a str),
    Fields(&'a [NamedDatum<'a>]),
    /// The variant of an enum by its index, so that it does not matter how serde names the variant.
    Variant(u32, &'a Datum<'a>),
    /// See [`PLACEHOLDER`]. Reading it fails with [`ErrorKind::Requested`].
    Placeholder,
}

/// A field of an event, or a column of a row.
pub(crate) type NamedDatum<'a> = (&'a str, Datum<'a>);

/// The texts of a column that are JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CellEncoding {
    /// None, unless the type asks for a list or an object.
    Plain,
    /// Those that are lists, objects or quoted strings.
    Structured,
    /// All that can be parsed.
    Nested,
}

impl CellEncoding {
    /// Returns the JSON that a text stands for, unless the text stands for itself.
    pub(crate) fn json(self, text: &str) -> Option<Json<'_>> {
        match self {
            Self::Plain => None,
            Self::Structured if !text.starts_with(['[', '{', '"']) => None,
            Self::Structured | Self::Nested => Json::parse(text).ok(),
        }
    }

    /// Returns the digits of a decimal in such a column.
    pub(crate) fn digits(self, number: Decimal) -> String {
        // These columns store whole numbers as integers, so this one was a float.
        let was_float = self == Self::Structured && number.to_i64().is_some();
        format!("{number}{}", if was_float { ".0" } else { "" })
    }
}

impl<'a> From<Json<'a>> for Datum<'a> {
    fn from(json: Json<'a>) -> Self {
        match json.text() {
            "null" => Self::Null,
            "true" => Self::Bool(true),
            "false" => Self::Bool(false),
            PLACEHOLDER => Self::Placeholder,
            text if text.starts_with('"') && !text.contains('\\') => {
                Self::Text(&text[1..text.len() - 1])
            }
            text if text.starts_with(['"', '[', '{']) => Self::Json(json),
            number => number.parse().map_or(Self::Number(number), Self::Int),
        }
    }
}

impl Datum<'_> {
    pub(crate) const fn is_null(self) -> bool {
        matches!(self, Self::Null)
    }

    pub(crate) fn write_json(self, out: &mut String) {
        match self {
            Self::Null | Self::Variant(..) | Self::Placeholder => out.push_str("null"),
            Self::Bool(truth) => out.push_str(if truth { "true" } else { "false" }),
            Self::Int(number) => out.push_str(&number.to_string()),
            Self::Number(number) => out.push_str(number),
            Self::Json(json) => out.push_str(json.text()),
            Self::Cell(text, encoding) if let Some(json) = encoding.json(text) => {
                out.push_str(json.text());
            }
            Self::Text(text) | Self::Key(text) | Self::Cell(text, _) => quote(text, out),
            Self::Fields(fields) => {
                out.push('{');
                for (index, (name, value)) in fields.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    quote(name, out);
                    out.push(':');
                    value.write_json(out);
                }
                out.push('}');
            }
        }
    }
}

/// Another form in which values are given to a type that takes anything, such as serde's buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fallback {
    /// The keys of maps that look like integers or booleans, as such.
    TypedKeys,
    /// The texts of plain cells that look like lists or objects, as such.
    JsonCells,
    /// Numbers as floats, although these lack some digits.
    Floats,
}

/// One attempt to deserialize. It stores the value itself, so that the code around it is not generic.
pub(crate) type DecodeAttempt<'a> = dyn FnMut(DatumReader<'_>) -> Result<(), SerdeError> + 'a;

/// Reads a datum exactly, or else with the first fallback that the type accepts.
pub(crate) fn read(datum: Datum<'_>, attempt: &mut DecodeAttempt<'_>) -> Result<(), SerdeError> {
    let exact = DatumReader::from(datum);
    let mut result = attempt(exact);
    for fallback in [Fallback::TypedKeys, Fallback::JsonCells, Fallback::Floats] {
        result = result.or_else(|_| attempt(DatumReader { fallback: Some(fallback), ..exact }));
    }
    result
}

/// Lets `run` make its attempts with `decode`, and returns the value of the one that has succeeded.
pub(crate) fn decoding<T>(
    decode: impl Fn(DatumReader<'_>) -> Result<T, SerdeError>,
    run: impl FnOnce(&mut DecodeAttempt<'_>) -> Result<(), SerdeError>,
) -> Result<T, SerdeError> {
    let mut value = None;
    run(&mut |reader| decode(reader).map(|decoded| value = Some(decoded)))?;
    value.ok_or_else(|| SerdeError::other(&"nothing was read"))
}

/// Deserializes a `T`. Unlike `T::deserialize`, this function takes a reader of any lifetime.
pub(crate) fn decode<T: serde::de::DeserializeOwned>(
    reader: DatumReader<'_>,
) -> Result<T, SerdeError> {
    T::deserialize(reader)
}

/// Returns what a type asks for at the [`Datum::Placeholder`] within a datum.
pub(crate) fn requested(
    datum: Datum<'_>,
    attempt: &mut DecodeAttempt<'_>,
) -> Option<RequestedKind> {
    match attempt(datum.into()).err()?.kind() {
        ErrorKind::Requested(requested) => Some(requested),
        _ => None,
    }
}

/// Returns the JSON text of a command, an event or a rejection.
pub(crate) fn to_json<T: Serialize + ?Sized>(value: &T) -> Result<String, SerdeError> {
    let mut json = String::new();
    ser::write_json(value, &mut json)?;
    Ok(json)
}

/// Returns the shortest JSON number that is read as this float, or `null` if there is none.
pub(crate) fn float_json(float: impl Serialize) -> String {
    serde_json::to_string(&float).unwrap_or_default()
}
