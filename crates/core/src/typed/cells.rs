//! Turns the cells of a row into its struct, and back.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::field_buffer::FieldBuffer;
use super::layout::{RowColumn, RowLayout};
use crate::collections::sort;
use crate::encoding::json::{Json, quote};
use crate::value::cell::{Cell, Dictionary};
use crate::value::codec::row_reader::read_row;
use crate::value::codec::{
    self, CellEncoding, Datum, FieldSink, NamedDatum, SerdeError, SerializePurpose,
};
use crate::value::interner::is_same;
use crate::value::time::TEXT_BYTES;
use crate::{Decimal, ProjectError, Timestamp, Value};

impl RowLayout {
    /// Returns the struct of a row, which has a cell for each column of the layout.
    #[inline]
    pub(crate) fn read<R: DeserializeOwned>(
        &self,
        cells: &[Cell],
        dictionary: &Dictionary,
    ) -> Result<R, ProjectError> {
        let mut texts = Vec::new();
        // Most rows have a time or two, which need no allocation.
        let mut times = [[0; TEXT_BYTES]; 2];
        let mut times = times.iter_mut();
        let mut buffer = FieldBuffer::default();
        let mut fields: &mut [NamedDatum<'_>] = buffer.take(cells.len());
        let mut is_complete = true;
        for ((field, column), cell) in fields.iter_mut().zip(&self.columns).zip(cells) {
            field.0 = &*column.name;
            match *cell {
                _ if column.declared.is_some() && !cell.is_null() => is_complete = false,
                _ if let Some(number) = cell.small_integer() => field.1 = Datum::Int(number),
                _ if let Some(code) = cell.text_code() => {
                    field.1 = Datum::Cell(dictionary.text_at(code), column.encoding);
                }
                _ if let Some(micros) = cell.micros()
                    && let Some(text) = times.next() =>
                {
                    let text = Timestamp::from_micros(micros).write(text);
                    field.1 = Datum::Cell(text, column.encoding);
                }
                Cell::TRUE | Cell::FALSE => field.1 = Datum::Bool(*cell == Cell::TRUE),
                Cell::NULL if !column.refuses_null => {}
                _ => is_complete = false,
            }
        }
        if !is_complete {
            let count = self.complete(fields, cells, dictionary, &mut texts);
            fields = &mut fields[..count];
        }
        if !self.has_rest
            && let Ok(row) = codec::decode(Datum::Fields(fields).into())
        {
            return Ok(row);
        }
        codec::decoding(codec::decode, |attempt| read_row(fields.into(), attempt))
            .map_err(|error| row_error("read back", &error))
    }

    /// Fills in decimals, moments and long lists, whose texts go into `texts`, and removes the fields that
    /// serde has left out. Returns the number of fields.
    fn complete<'a>(
        &self,
        fields: &mut [NamedDatum<'a>],
        cells: &[Cell],
        dictionary: &Dictionary,
        texts: &'a mut Vec<String>,
    ) -> usize {
        for ((column, cell), (_, datum)) in self.columns.iter().zip(cells).zip(&*fields) {
            texts.push(match datum.is_null().then(|| dictionary.value(*cell)) {
                Some(Value::Decimal(number)) => column.encoding.digits(number),
                Some(Value::Null) | None => String::new(),
                Some(other) => other.to_string(),
            });
        }
        let mut count = 0;
        for (index, (column, text)) in self.columns.iter().zip(&*texts).enumerate() {
            let datum = match cells[index] {
                Cell::NULL if column.refuses_null => continue,
                _ if text.is_empty() => fields[index].1,
                cell if cell.is_text() || column.is_numeral() => Datum::Cell(text, column.encoding),
                _ => Datum::Number(text),
            };
            fields[count] = (fields[index].0, datum);
            count += 1;
        }
        count
    }

    /// Writes a struct into `cells`, which are NULL. `before` has the row's earlier cells, or none.
    #[inline]
    pub(crate) fn write(
        &self,
        row: &impl Serialize,
        before: &[Cell],
        cells: &mut [Cell],
        dictionary: &mut Dictionary,
    ) -> Result<(), ProjectError> {
        let columns = &self.columns[..self.columns.len() - usize::from(self.has_rest)];
        let mut sink = CellSink {
            layout: self,
            columns,
            dictionary,
            before,
            cells,
            next: 0,
            rest: Vec::new(),
        };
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
    /// All columns but that of the rest.
    columns: &'a [RowColumn],
    dictionary: &'a mut Dictionary,
    before: &'a [Cell],
    cells: &'a mut [Cell],
    /// The column that the next field most likely has.
    next: usize,
    /// The members of the rest column, as JSON.
    rest: Vec<String>,
}

impl FieldSink for CellSink<'_> {
    #[inline(never)]
    fn field(&mut self, name: &str, value: Datum<'_>) -> Result<(), SerdeError> {
        let search = || self.columns.iter().position(|column| column.name == name);
        let Some(index) = self.is_next(name).then_some(self.next).or_else(search) else {
            return self.add_to_rest(name, value);
        };
        if !self.cells[index].is_null() {
            return Err(SerdeError::other(&"another field has this name too"));
        }
        self.next = index + 1;
        self.cells[index] = self.cell(index, value)?;
        Ok(())
    }

    fn integer(&mut self, name: &str, number: i64) -> Result<(), SerdeError> {
        match Cell::of_small_integer(number) {
            Some(cell) if self.is_next(name) => self.push(cell),
            _ => self.field(name, Datum::Int(number))?,
        }
        Ok(())
    }

    /// Most texts stay as they were, and need no lookup.
    fn text(&mut self, name: &str, text: &str) -> Result<(), SerdeError> {
        let is_plain = |it: &RowColumn| it.encoding == CellEncoding::Plain && it.declared.is_none();
        if !self.is_next(name) || !is_plain(&self.columns[self.next]) {
            return self.field(name, Datum::Text(text));
        }
        let cell = match self.before.get(self.next) {
            Some(before) if self.dictionary.has_text(*before, text) => *before,
            _ => self.dictionary.text(text),
        };
        self.push(cell);
        Ok(())
    }
}

impl CellSink<'_> {
    #[inline]
    fn is_next(&self, name: &str) -> bool {
        self.columns.get(self.next).is_some_and(|it| is_same(it.name.as_bytes(), name.as_bytes()))
            && self.cells[self.next].is_null()
    }

    #[inline]
    fn push(&mut self, cell: Cell) {
        self.cells[self.next] = cell;
        self.next += 1;
    }

    fn cell(&mut self, index: usize, value: Datum<'_>) -> Result<Cell, SerdeError> {
        let RowColumn { name, default, encoding, declared, .. } = &self.layout.columns[index];
        Ok(match value {
            // Beside a rest column, NULL would be read as a missing field, which gets its default.
            Datum::Null if self.layout.has_rest && default.as_deref() != Some("null") => {
                self.add_to_rest(name, value).map(|()| Cell::NULL)?
            }
            Datum::Null => Cell::NULL,
            Datum::Bool(truth) => truth.into(),
            Datum::Int(number) => self.dictionary.integer(number),
            Datum::Text(text) if let Some(declared) = declared => {
                let (value, is_rounded) = (declared.convert)(text)?;
                if is_rounded {
                    self.layout.rounded.set(Some(index));
                }
                self.dictionary.cell(&value)
            }
            Datum::Text(text) if encoding.json(text).is_none() => self.dictionary.text(text),
            Datum::Number(text) => self.number(index, text)?,
            // The history has every version of a list, and versions share their equal parts.
            Datum::Json(json) => {
                self.layout.order_check.has_collection.set(true);
                self.dictionary.version(json.text())
            }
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
        let integer = number
            .to_i64()
            .filter(|_| is_integer && self.layout.purpose == SerializePurpose::TextRow);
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
        sort::sort(&mut self.rest, Ord::cmp);
        let object = format!("{{{}}}", self.rest.join(","));
        self.cells[self.cells.len() - 1] = self.dictionary.version(&object);
    }
}

/// Returns the number of digits in a JSON number, without the zeros at either end.
pub(super) fn significant_digits(number: &str) -> usize {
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
