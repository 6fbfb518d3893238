//! Turns the cells of a row into its struct, and back.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{self, CellEncoding, Datum, FieldSink, NamedDatum, Purpose, SerdeError};
use super::layout::{RowColumn, RowLayout};
use super::row_reader::read_row;
use crate::cell::{Cell, Dictionary};
use crate::json::{Json, quote};
use crate::{Decimal, ProjectError, Value, order};

impl RowLayout {
    /// Returns the struct of a row, which has a cell for each column of the layout.
    #[inline]
    pub(super) fn read<R: DeserializeOwned>(
        &self,
        cells: &[Cell],
        dictionary: &Dictionary,
    ) -> Result<R, ProjectError> {
        let mut texts = Vec::new();
        let fields = self.fields(cells, dictionary, &mut texts);
        if !self.has_rest
            && let Ok(row) = codec::decode(Datum::Fields(&fields).into())
        {
            return Ok(row);
        }
        codec::decoding(codec::decode, |attempt| read_row(fields, attempt))
            .map_err(|error| row_error("read back", &error))
    }

    /// Returns the cells as datums. `texts` keeps the texts of decimals, moments and long lists for them.
    fn fields<'a>(
        &'a self,
        cells: &[Cell],
        dictionary: &'a Dictionary,
        texts: &'a mut Vec<String>,
    ) -> Vec<NamedDatum<'a>> {
        let mut fields = Vec::with_capacity(cells.len());
        let mut assembled = Vec::new();
        for (column, cell) in self.columns.iter().zip(cells) {
            let datum = match *cell {
                _ if let Some(number) = cell.small_integer() => Datum::Int(number),
                _ if let Some(code) = cell.text_code() => {
                    Datum::Cell(dictionary.text_at(code), column.encoding)
                }
                Cell::NULL if column.refuses_null => continue,
                Cell::NULL => Datum::Null,
                Cell::TRUE => Datum::Bool(true),
                Cell::FALSE => Datum::Bool(false),
                _ => {
                    texts.push(match dictionary.value(*cell) {
                        Value::Decimal(number) => column.encoding.digits(number),
                        other => other.to_string(),
                    });
                    assembled.push((fields.len(), cell.is_text().then_some(column.encoding)));
                    Datum::Null
                }
            };
            fields.push((&*column.name, datum));
        }
        for ((index, encoding), text) in assembled.into_iter().zip(&*texts) {
            fields[index].1 = encoding.map_or(Datum::Number(text), |it| Datum::Cell(text, it));
        }
        fields
    }

    /// Writes a struct into `cells`, which are NULL. `before` has the row's earlier cells, or none.
    #[inline]
    pub(super) fn write(
        &self,
        row: &impl Serialize,
        before: &[Cell],
        cells: &mut [Cell],
        dictionary: &mut Dictionary,
    ) -> Result<(), ProjectError> {
        let mut sink =
            CellSink { layout: self, dictionary, before, cells, next: 0, rest: Vec::new() };
        codec::write_fields(row, self.purpose, &mut sink)
            .map_err(|error| row_error("stored", &error))?;
        if !sink.rest.is_empty() {
            sink.write_rest();
        }
        Ok(())
    }
}

#[cold]
fn row_error(verb: &str, error: &SerdeError) -> ProjectError {
    ProjectError::Refused(format!("the row cannot be {verb}: {}", error.describe("field")))
}

struct CellSink<'a> {
    layout: &'a RowLayout,
    dictionary: &'a mut Dictionary,
    before: &'a [Cell],
    cells: &'a mut [Cell],
    /// The column that the next field most likely has.
    next: usize,
    /// The members of the rest column, as JSON.
    rest: Vec<String>,
}

impl FieldSink for CellSink<'_> {
    fn field(&mut self, name: &str, value: Datum<'_>) -> Result<(), SerdeError> {
        let columns = &self.layout.columns[..self.cells.len() - usize::from(self.layout.has_rest)];
        let index = match columns.get(self.next) {
            Some(column) if column.name == name => self.next,
            _ if let Some(index) = columns.iter().position(|column| column.name == name) => index,
            _ => return self.add_to_rest(name, value),
        };
        if !self.cells[index].is_null() {
            return Err(SerdeError::other(&"another field has this name too"));
        }
        self.next = index + 1;
        self.cells[index] = match value {
            Datum::Int(number) => self.dictionary.integer(number),
            Datum::Text(text) if columns[index].encoding.json(text).is_none() => {
                // Most texts stay as they were, and need no lookup.
                let before =
                    self.before.get(index).filter(|it| self.dictionary.has_text(**it, text));
                before.copied().unwrap_or_else(|| self.dictionary.text(text))
            }
            other => self.rare_cell(index, other)?,
        };
        Ok(())
    }
}

impl CellSink<'_> {
    #[inline(never)]
    fn rare_cell(&mut self, index: usize, value: Datum<'_>) -> Result<Cell, SerdeError> {
        let RowColumn { name, default, .. } = &self.layout.columns[index];
        Ok(match value {
            // Beside a rest column, NULL would be read as a missing field, which gets its default.
            Datum::Null if self.layout.has_rest && default.as_deref() != Some("null") => {
                self.add_to_rest(name, value).map(|()| Cell::NULL)?
            }
            Datum::Null => Cell::NULL,
            Datum::Bool(truth) => truth.into(),
            Datum::Number(text) => self.number(index, text)?,
            // The history has every version of a list, and versions share their equal parts.
            Datum::Json(json) => self.dictionary.version(json.text()),
            // A text that looks like JSON is stored with quotes.
            other => {
                let mut json = String::new();
                other.write_json(&mut json);
                self.dictionary.text(&json)
            }
        })
    }

    fn number(&mut self, index: usize, text: &str) -> Result<Cell, SerdeError> {
        let number: Decimal = text.parse().map_err(|error| SerdeError::other(&error))?;
        let is_integer = !text.contains(['.', 'e', 'E']);
        let is_rounded = significant_digits(text) != significant_digits(&number.to_string());
        let is_nested = self.layout.columns[index].encoding == CellEncoding::Nested;
        // A type that takes anything tells 1.0 from 1.
        if is_rounded && is_integer
            || is_nested && (is_rounded || !is_integer && number.scale() == 0)
        {
            return Ok(self.dictionary.text(text));
        }
        if is_rounded {
            self.layout.rounded.set(Some(index));
        }
        // SQL divides integers without a fraction, so a whole decimal stays a decimal. Views of earlier
        // releases keep their integers.
        let integer =
            number.to_i64().filter(|_| is_integer && self.layout.purpose == Purpose::TextRow);
        Ok(self.dictionary.cell(&integer.map_or(Value::Decimal(number), Value::Int)))
    }

    #[cold]
    fn add_to_rest(&mut self, name: &str, value: Datum<'_>) -> Result<(), SerdeError> {
        if !self.layout.has_rest {
            return Err(SerdeError::other(
                &"it has no column, since the default row lacks it: with `flatten`, call `Projection::nested`",
            ));
        }
        let mut member = String::new();
        quote(name, &mut member);
        member.push(':');
        value.write_json(&mut member);
        self.rest.push(member);
        Ok(())
    }

    #[cold]
    fn write_rest(mut self) {
        order::sort(&mut self.rest, Ord::cmp);
        let object = format!("{{{}}}", self.rest.join(","));
        self.cells[self.cells.len() - 1] = self.dictionary.version(&object);
    }
}

/// Returns the number of digits in a JSON number, without the zeros at either end.
fn significant_digits(number: &str) -> usize {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.trim_matches(['-', '0', '.']).bytes().filter(u8::is_ascii_digit).count()
}

/// Returns the value that a plain column has for a part of a key.
pub(super) fn key_value(part: Datum<'_>) -> Value {
    match part {
        Datum::Bool(truth) => truth.into(),
        Datum::Int(number) => number.into(),
        Datum::Text(text) => text.into(),
        Datum::Json(json) => json.text().into(),
        Datum::Number(text) => {
            let is_exact = |number: &Value| {
                significant_digits(&number.to_string()) == significant_digits(text)
            };
            let number = Value::from_json(Json::from_checked(text)).filter(is_exact);
            number.map_or_else(|| text.into(), |number| number.canonical())
        }
        _ => Value::Null,
    }
}
