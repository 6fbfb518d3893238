//! Turns the texts of `PostgreSQL` into JSON, alike for the copy and the stream.

use everview_core::json::{Json, MAX_DEPTH, quote};
use everview_core::{ColumnType, Decimal, Timestamp, Value};
use serde::Deserialize;
use tokio_postgres::types::Type;

use super::array;
use super::shape::ColumnShape;

/// The levels of JSON that may be around a value: those of the event, the row and arrays.
const OUTER_LEVELS: usize = 16;

/// The digits of a number that views keep: in all, and after the point.
const DIGITS: usize = 38;
const PLACES: usize = 18;

/// A column as `catalog.sql` describes it.
#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct CatalogColumn {
    pub(super) name: String,
    pub(super) shape: ColumnShape,
    /// Its index in all changes after the cursor, if that is known. These may have another name for it.
    #[serde(skip)]
    pub(super) fixed_place: Option<usize>,
    /// The labels of its enum in their order, if it has one.
    pub(super) labels: Vec<String>,
    #[serde(rename = "value_oid")]
    kind: ValueKind,
    /// The type of its single values, as SQL writes it.
    pub(super) type_name: String,
    /// None unless texts are compared otherwise than by their code points.
    pub(super) collation: Option<TextCollation>,
    /// The number of array types around its values.
    arrays: u8,
    delimiter: char,
    pub(super) is_generated: bool,
    pub(super) is_readable: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "u32")]
enum ValueKind {
    Boolean,
    Number,
    Json,
    Date,
    Time,
    #[default]
    Text,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum TextCollation {
    Linguistic,
    /// Different texts may also be equal.
    Loose,
}

impl From<u32> for ValueKind {
    fn from(oid: u32) -> Self {
        match Type::from_oid(oid).unwrap_or(Type::TEXT) {
            Type::BOOL => Self::Boolean,
            Type::INT2
            | Type::INT4
            | Type::INT8
            | Type::OID
            | Type::FLOAT4
            | Type::FLOAT8
            | Type::NUMERIC => Self::Number,
            Type::JSON | Type::JSONB => Self::Json,
            Type::DATE => Self::Date,
            Type::TIMESTAMP | Type::TIMESTAMPTZ => Self::Time,
            _ => Self::Text,
        }
    }
}

/// The reason why a view has another value than the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum ConversionLoss {
    #[error("numbers that views round to 38 digits, 18 of them after the point")]
    Rounded,
    #[error("NaN, infinity or numbers from 1e309 on, which became NULL")]
    Number,
    #[error("infinity or years outside of 1 to 9999, which became NULL")]
    Time,
    #[error("JSON that is nested too deeply or cannot be read, which became NULL")]
    Json,
    #[error("values that are too large for an event, which became NULL")]
    TooLarge,
    #[error("texts that are not UTF-8, which became NULL")]
    Encoding,
}

impl CatalogColumn {
    pub(super) fn dropped(name: &str) -> Self {
        Self::default().named(name)
    }

    /// Returns it under its name in the definitions.
    pub(super) fn named(&self, name: &str) -> Self {
        Self { name: name.into(), ..self.clone() }
    }

    /// The columns of a table are numbered from 1.
    pub(super) const fn is_dropped(&self) -> bool {
        self.shape.number == 0
    }

    /// Returns true if each of its values is one label.
    pub(super) fn is_enum(&self) -> bool {
        !self.labels.is_empty() && !self.is_nested()
    }

    /// Returns true if a value has a label that was renamed since.
    pub(super) fn has_old_label(&self, text: &str) -> bool {
        !self.labels.is_empty() && self.has_old_label_within(self.arrays, text)
    }

    fn has_old_label_within(&self, arrays: u8, text: &str) -> bool {
        if arrays == 0 {
            return self.labels.iter().all(|label| label != text);
        }
        let mut has_old = false;
        array::write(text, self.delimiter, &mut String::new(), &mut |element, _| {
            has_old |= self.has_old_label_within(arrays - 1, element);
        });
        has_old
    }

    pub(super) const fn is_array(&self) -> bool {
        0 < self.arrays
    }

    /// Returns the type of its values in a view, if they have one.
    pub(super) fn view_type(&self) -> Option<ColumnType> {
        Some(match self.kind {
            _ if self.is_array() => ColumnType::Text,
            ValueKind::Json => return None,
            ValueKind::Boolean => ColumnType::Boolean,
            ValueKind::Number
                if matches!(&*self.type_name, "smallint" | "integer" | "bigint" | "oid") =>
            {
                ColumnType::Integer
            }
            ValueKind::Number => ColumnType::Decimal,
            ValueKind::Time => ColumnType::Time,
            ValueKind::Date | ValueKind::Text => ColumnType::Text,
        })
    }

    pub(super) fn is_nested(&self) -> bool {
        self.is_array() || self.kind == ValueKind::Json
    }

    /// Appends a value as JSON, and returns what it loses on its way into a view.
    pub(super) fn write(&self, text: &str, out: &mut String) -> Option<ConversionLoss> {
        self.write_within(self.arrays, text, out)
    }

    /// Returns true for a `numeric` or float whose text a view would take for an integer.
    pub(super) fn looks_like_integer(&self, text: &str) -> bool {
        self.view_type() == Some(ColumnType::Decimal) && text.parse::<i64>().is_ok()
    }

    fn write_within(&self, arrays: u8, text: &str, out: &mut String) -> Option<ConversionLoss> {
        let mut loss = None;
        if 0 < arrays {
            array::write(text, self.delimiter, out, &mut |element, out| {
                loss = loss.or(self.write_within(arrays - 1, element, out));
            });
        } else if let Err(lost) = self.kind.write(text, out) {
            out.push_str("null");
            loss = Some(lost);
        } else if self.kind == ValueKind::Number && self.arrays == 0 && is_rounded(text) {
            loss = Some(ConversionLoss::Rounded);
        }
        loss
    }
}

impl ValueKind {
    /// Appends a value as JSON, or nothing.
    fn write(self, text: &str, out: &mut String) -> Result<(), ConversionLoss> {
        match self {
            Self::Boolean => out.push_str(if text == "t" { "true" } else { "false" }),
            Self::Number => {
                text.parse::<Decimal>().map_err(|_| ConversionLoss::Number)?;
                out.push_str(text);
            }
            Self::Json => {
                let json = json_in(text).ok_or(ConversionLoss::Json)?;
                // The view would quarantine the event, and the row would keep its old values.
                if !json.text().starts_with(['{', '[', '"']) && Value::from_json(json).is_none() {
                    return Err(ConversionLoss::Number);
                }
                json.write_compact(out);
            }
            Self::Date if text.len() != "2026-01-02".len() => return Err(ConversionLoss::Time),
            Self::Time => {
                let utc = text.trim_end_matches("+00").replacen(' ', "T", 1) + "Z";
                quote(
                    &utc.parse::<Timestamp>().map_err(|_| ConversionLoss::Time)?.to_string(),
                    out,
                );
            }
            Self::Date | Self::Text => quote(text, out),
        }
        Ok(())
    }
}

/// Returns the JSON in a text, if an event can hold it.
pub(super) fn json_in(text: &str) -> Option<Json<'_>> {
    if memchr::memchr2_iter(b'[', b'{', text.as_bytes()).nth(MAX_DEPTH - OUTER_LEVELS).is_some() {
        Json::parse(&[&"[".repeat(OUTER_LEVELS), text, &"]".repeat(OUTER_LEVELS)].concat()).ok()?;
    }
    Json::parse(text).ok()
}

fn is_rounded(number: &str) -> bool {
    let (digits, exponent) = number.split_once('e').unwrap_or((number, "0"));
    let fraction = digits.split_once('.').map_or("", |(_, it)| it.trim_end_matches('0'));
    let places = fraction.len().saturating_sub_signed(exponent.parse().unwrap_or_default());
    PLACES < places
        || DIGITS < digits.trim_matches(['-', '0', '.']).matches(char::is_numeric).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_that_lose_digits_count_as_rounded() {
        for exact in ["0", "-1.50000000000000000000", "1e-18", "1.7976931348623157e+308"] {
            assert!(!is_rounded(exact), "{exact}");
        }
        for rounded in ["1e-19", "1.5e-18", "0.0000000000000000001", &"1".repeat(39)] {
            assert!(is_rounded(rounded), "{rounded}");
        }
    }
}
