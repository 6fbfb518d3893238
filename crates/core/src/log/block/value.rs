//! The values of a block, in four bytes each.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::uuid::Uuid;
use crate::collections::paged::narrow;
use crate::encoding::json::Json;
use crate::value::time::TEXT_BYTES;
use crate::{TimeFormat, Timestamp};

/// A value as a block stores it. The lowest three bits are a tag. The other bits are a small number, or
/// an index into one of the block's tables.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PackedValue(pub(super) u32);

const TAG_BITS: u32 = 3;

/// A signed integer of 29 bits.
pub(super) const SMALL_INTEGER: u32 = 0;
/// The index of an integer among the numbers.
pub(super) const LARGE_INTEGER: u32 = 1;
/// The index of a UUID.
pub(super) const UUID: u32 = 2;
/// The code of a text that needs no escapes.
pub(super) const TEXT: u32 = 3;
/// A moment, as signed milliseconds after the block's base.
pub(super) const NEAR_MOMENT: u32 = 4;
/// The index of a moment among the numbers, in microseconds.
pub(super) const FAR_MOMENT: u32 = 5;
/// The code of any other JSON value: a literal, a decimal, an array, an object or a string with escapes.
pub(super) const JSON: u32 = 7;

impl PackedValue {
    /// Returns a value with an index. The limits of a block keep indexes far below 2^29.
    #[inline]
    pub(super) const fn of_index(tag: u32, index: usize) -> Self {
        Self(narrow(index) << TAG_BITS | tag)
    }

    /// Returns a value with a signed number, if the number fits.
    #[inline]
    pub(super) fn of_number(tag: u32, number: i64) -> Option<Self> {
        let value = Self((i32::try_from(number).ok()? << TAG_BITS).cast_unsigned() | tag);
        (value.number() == number).then_some(value)
    }

    #[inline]
    pub(super) const fn tag(self) -> u32 {
        self.0 & ((1 << TAG_BITS) - 1)
    }

    #[inline]
    pub(super) const fn index(self) -> usize {
        (self.0 >> TAG_BITS) as usize
    }

    #[inline]
    pub(super) const fn number(self) -> i64 {
        (self.0.cast_signed() >> TAG_BITS) as i64
    }

    /// Returns the value if it is an integer that needs no table.
    #[inline]
    pub(crate) fn small_integer(self) -> Option<i64> {
        (self.tag() == SMALL_INTEGER).then_some(self.number())
    }
}

/// A value of a block, looked up in the block's tables.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FieldValue<'a> {
    Integer(i64),
    /// A string without escapes, and without its quotes.
    Text(&'a [u8]),
    /// A string that is a UUID in lower case.
    Uuid(&'a Uuid),
    /// A string that is a moment exactly as [`Timestamp`] prints it.
    Moment(Timestamp),
    /// Any other value as JSON.
    Json(&'a [u8]),
}

impl<'a> FieldValue<'a> {
    #[inline]
    pub(crate) fn is_null(self) -> bool {
        matches!(self, Self::Json(b"null"))
    }

    /// Returns true if the value can be an id, a source, a type or a stream.
    #[inline]
    pub(crate) fn is_name(self) -> bool {
        !matches!(self, Self::Json([b'[' | b'{' | b'n', ..]))
    }

    /// Appends the value as it stood in its record.
    pub(crate) fn write_json(self, out: &mut String) {
        match self {
            Self::Json(json) => out.push_str(text(json)),
            Self::Integer(_) => self.write_name(out),
            Self::Text(_) | Self::Uuid(_) | Self::Moment(_) => {
                out.push('"');
                self.write_name(out);
                out.push('"');
            }
        }
    }

    /// Appends the content of a string, or any other value as it is written.
    pub(crate) fn write_name(self, out: &mut String) {
        match self {
            // Writing to a String cannot fail.
            Self::Integer(number) => drop(write!(out, "{number}")),
            Self::Uuid(uuid) => out.push_str(text(&uuid.to_text())),
            Self::Moment(time) => out.push_str(time.write(&mut [0; TEXT_BYTES])),
            Self::Text(_) | Self::Json(_) => out.push_str(&self.name()),
        }
    }

    /// Returns the text that [`FieldValue::write_name`] appends.
    pub(crate) fn name(self) -> Cow<'a, str> {
        match self {
            Self::Text(bytes) => text(bytes).into(),
            Self::Json(bytes) => json(bytes).as_str().unwrap_or_else(|| text(bytes).into()),
            Self::Integer(_) | Self::Uuid(_) | Self::Moment(_) => {
                let mut name = String::new();
                self.write_name(&mut name);
                name.into()
            }
        }
    }
}

/// Returns a value as the time of an event, where times are written in this format.
pub(in crate::log) fn read_time(value: FieldValue<'_>, times: TimeFormat) -> Option<Timestamp> {
    match value {
        FieldValue::Moment(time) => Some(time),
        FieldValue::Integer(number) => times.read_integer(number),
        FieldValue::Text(_) | FieldValue::Json([b'"', ..]) => {
            times.read(value.name().as_bytes()).ok()
        }
        FieldValue::Json(bytes) => times.read_number(text(bytes).parse().ok()?),
        FieldValue::Uuid(_) => None,
    }
}

/// Returns the text that a block stores as these bytes.
pub(crate) fn text(bytes: &[u8]) -> &str {
    core::str::from_utf8(bytes).unwrap_or_default()
}

/// Returns the JSON value that a block stores as these bytes.
pub(crate) fn json(bytes: &[u8]) -> Json<'_> {
    Json::from_checked(text(bytes))
}

/// Returns the integer that prints as this text, if it has at most 18 digits.
pub(in crate::log) fn parse_integer(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    if digits.len() > 18 || digits.is_empty() || digits[0] == b'0' && text.len() > 1 {
        return None;
    }
    let mut number = 0;
    for byte in digits {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        number = number * 10 + i64::from(digit);
    }
    Some(if digits.len() < text.len() { -number } else { number })
}

/// Remembers a result for each text of one block, so that a text which many events share is looked up once.
#[derive(Debug, Clone)]
pub(crate) struct TextLookupCache<T> {
    /// The results by code: for plain texts, and for JSON.
    tables: [Vec<Option<T>>; 2],
}

impl<T> Default for TextLookupCache<T> {
    fn default() -> Self {
        Self { tables: [Vec::new(), Vec::new()] }
    }
}

impl<T: Copy> TextLookupCache<T> {
    /// Returns the result for a value, if the value is a text that has one.
    #[inline]
    pub(crate) fn get(&self, value: PackedValue) -> Option<T> {
        *self.tables[table_of(value)?].get(value.index())?
    }

    /// Remembers the result for a value, unless the value is no text. Returns the result.
    pub(crate) fn insert(&mut self, value: PackedValue, result: T) -> T {
        if let Some(table) = table_of(value) {
            let table = &mut self.tables[table];
            if table.len() <= value.index() {
                table.resize(value.index() + 64, None);
            }
            table[value.index()] = Some(result);
        }
        result
    }

    /// Forgets the results from these codes on.
    pub(super) fn truncate(&mut self, texts: usize, json: usize) {
        self.tables[0].truncate(texts);
        self.tables[1].truncate(json);
    }

    pub(crate) fn clear(&mut self) {
        self.truncate(0, 0);
    }
}

#[inline]
fn table_of(value: PackedValue) -> Option<usize> {
    (value.0 & TEXT == TEXT).then_some(usize::from(value.tag() == JSON))
}
