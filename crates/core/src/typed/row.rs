//! Rows whose cells are read by column name and type.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Index;

use serde::de::DeserializeOwned;

use crate::value::codec::row_reader::read_row;
use crate::value::codec::{self, CellEncoding, Datum, DecodeAttempt, NamedDatum, SerdeError};
use crate::{ColumnType, Columns, Engine, ReadError, Row, Value, View};

/// A row with the names of its columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedRow {
    columns: Columns,
    cells: Row,
}

/// A row or cell that is not what the program expects.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}; the columns are {columns}")]
pub struct RowError {
    problem: String,
    columns: String,
}

impl NamedRow {
    /// Creates a row from a name and a cell for each column.
    pub const fn new(columns: Arc<[String]>, cells: Row) -> Self {
        Self {
            columns: Columns {
                names: columns,
                nested: Vec::new(),
                structured: Vec::new(),
                numerals: Vec::new(),
            },
            cells,
        }
    }

    /// Returns the row with the [`View::nested_columns`] of its view. A type that takes anything, such
    /// as `serde_json::Value`, then gets objects and lists there instead of their text.
    pub fn with_nested(self, nested: &[usize]) -> Self {
        Self { columns: Columns { nested: nested.to_vec(), ..self.columns }, ..self }
    }

    /// Returns the row with the [declared types](super::ViewRow::COLUMN_TYPES) of its view.
    pub(super) fn with_types(mut self, types: &[(&str, ColumnType)]) -> Self {
        let Columns { names, numerals, .. } = &mut self.columns;
        numerals
            .extend(types.iter().filter_map(|(name, _)| names.iter().position(|it| it == name)));
        self
    }

    /// Returns a cell as a `T`. A cell that may be NULL needs an `Option`.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such column, or if the cell has another type.
    pub fn get<T: DeserializeOwned>(&self, column: &str) -> Result<T, RowError> {
        let index = self.index_of(column)?;
        let digits = self.digits(index);
        let read = |attempt: &mut DecodeAttempt<'_>| {
            self.in_each_form(&mut |as_texts| {
                codec::read(self.datum(index, &digits, as_texts), attempt)
            })
        };
        codec::decoding(codec::decode, read)
            .map_err(|error| self.error(format!("column `{column}`: {error}")))
    }

    /// Returns the row as a struct whose fields are named like columns.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has no column, or if its cell has another type.
    pub fn to<T: DeserializeOwned>(&self) -> Result<T, RowError> {
        codec::decoding(codec::decode, |attempt| {
            self.in_each_form(&mut |as_texts| self.read(attempt, as_texts))
        })
        .map_err(|error| self.error(error.describe("column")))
    }

    /// Returns each column's name with its cell.
    pub fn cells(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.columns.names.iter().map(String::as_str).zip(&*self.cells)
    }

    fn index_of(&self, column: &str) -> Result<usize, RowError> {
        let mut indexes =
            (0..self.cells.len()).filter(|index| self.columns.names[*index] == column);
        // The field of a `Projection` hides its key.
        let index = if column == "subject" { indexes.next_back() } else { indexes.next() };
        index.ok_or_else(|| self.error(format!("no column `{column}`")))
    }

    /// Reads the numbers that were written as texts as such, since not all types take every digit of a number.
    /// If that fails, the reader has another type than the writer, and gets them as numbers.
    fn in_each_form(
        &self,
        read: &mut dyn FnMut(bool) -> Result<(), SerdeError>,
    ) -> Result<(), SerdeError> {
        if !self.columns.numerals.is_empty() && read(true).is_ok() { Ok(()) } else { read(false) }
    }

    fn read(&self, attempt: &mut DecodeAttempt<'_>, as_texts: bool) -> Result<(), SerdeError> {
        let digits: Vec<String> = (0..self.cells.len()).map(|index| self.digits(index)).collect();
        let names = self.columns.names.iter().zip(&digits).enumerate();
        let fields: Vec<NamedDatum<'_>> = names
            .map(|(index, (name, digits))| (&**name, self.datum(index, digits, as_texts)))
            .collect();
        read_row(fields, attempt)
    }

    /// Returns a cell as serde reads it. `digits` are its [`NamedRow::digits`].
    fn datum<'a>(&'a self, index: usize, digits: &'a str, as_texts: bool) -> Datum<'a> {
        match &self.cells[index] {
            Value::Null => Datum::Null,
            Value::Bool(truth) => Datum::Bool(*truth),
            Value::Text(text) => Datum::Cell(text, self.encoding(index)),
            _ if as_texts && self.columns.numerals.contains(&index) => Datum::Text(digits),
            Value::Int(number) => Datum::Int(*number),
            Value::Decimal(_) => Datum::Number(digits),
        }
    }

    /// Returns the text of a cell with a decimal or a numeral, and an empty one for other cells.
    fn digits(&self, index: usize) -> String {
        match self.cells[index] {
            Value::Decimal(number) => self.encoding(index).digits(number),
            Value::Int(number) if self.columns.numerals.contains(&index) => format!("{number}"),
            _ => String::new(),
        }
    }

    fn encoding(&self, index: usize) -> CellEncoding {
        if self.columns.nested.contains(&index) {
            CellEncoding::Nested
        } else if self.columns.structured.contains(&index) {
            CellEncoding::Structured
        } else {
            CellEncoding::Plain
        }
    }

    fn error(&self, problem: String) -> RowError {
        RowError { problem, columns: self.columns.names.join(", ") }
    }
}

/// Panics if there is no such column, as a map does. [`NamedRow::get`] returns an error instead.
impl Index<&str> for NamedRow {
    type Output = Value;

    fn index(&self, column: &str) -> &Value {
        &self.cells[self.index_of(column).unwrap_or_else(|error| panic!("{error}"))]
    }
}

impl<'a> View<'a> {
    /// Returns all rows in order, with the names of their columns.
    pub fn named_rows(self) -> impl Iterator<Item = NamedRow> + 'a {
        let columns = Columns::from(self);
        self.rows().map(move |cells| NamedRow { columns: columns.clone(), cells })
    }
}

impl Columns {
    /// Returns a row that has these columns as a struct, like [`NamedRow::to`].
    ///
    /// # Errors
    ///
    /// Returns an error if a field has no column, or if its cell has another type.
    pub fn deserialize<T: DeserializeOwned>(&self, row: Row) -> Result<T, RowError> {
        NamedRow { columns: self.clone(), cells: row }.to()
    }
}

impl Engine {
    /// Checks that the `#[key]` fields of a struct are the key of its view. Other rows would be found otherwise.
    #[doc(hidden)]
    pub fn check_key<R: super::ViewRow>(&self) -> Result<(), RowError> {
        let Some(view) = self.view(R::VIEW).filter(|view| !view.is_keyed_by(R::KEY)) else {
            return Ok(());
        };
        let found = R::KEY.join(", ");
        let problem = format!(
            "expected `#[key]` on the key of `{}`, in the order of its `key` or `GROUP BY`, found it on {found}",
            R::VIEW
        );
        Err(RowError { problem, columns: view.columns().join(", ") })
    }

    /// Returns the row of a view with a key, if there is one.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, if it has failed, or if its key has another length.
    pub fn named_row(&self, view: &str, key: &[Value]) -> Result<Option<NamedRow>, ReadError> {
        let view = self.readable_view(view)?;
        let expected = view.key_width();
        if key.len() != expected {
            let view = view.name().into();
            return Err(ReadError::KeyLength { view, expected, found: key.len() });
        }
        Ok(view.get(key).map(|cells| NamedRow { columns: view.into(), cells }))
    }

    /// Returns an error if the row with a key is stale or may be missing, or without a key any row of the view.
    /// Unlike [`Found::certain`](crate::Found::certain), it links no SQL.
    #[doc(hidden)]
    pub fn check_certain(&self, view: &str, key: Option<&[Value]>) -> Result<(), ReadError> {
        let width = self.readable_view(view)?.key_width();
        let doubt = match key {
            Some(key) if key.len() == width => self.stale_row(view, key),
            Some(_) => None,
            None => self.stale_rows(view).first().map(|row| (*row.cause).clone()),
        };
        doubt.map_or(Ok(()), |cause| Err(ReadError::Stale(cause.into())))
    }
}

/// The key of a row: a text, a number, or an array with a value for each of its columns.
pub trait IntoKey {
    /// Returns the values of the key.
    fn into_key(self) -> Vec<Value>;
}

impl<T: Into<Value>> IntoKey for T {
    fn into_key(self) -> Vec<Value> {
        [self.into()].into()
    }
}

impl IntoKey for &String {
    fn into_key(self) -> Vec<Value> {
        self.as_str().into_key()
    }
}

impl<const N: usize> IntoKey for [Value; N] {
    fn into_key(self) -> Vec<Value> {
        self.into()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;
    use alloc::string::String;
    use alloc::vec;

    use serde_json::json;

    use crate::{Decimal, Definitions, Engine, ViewDefinition};

    #[test]
    fn a_nested_column_is_read_as_lists_and_objects_or_as_its_text() {
        let sql = "SELECT json_array(json_object('price', 0.5)) AS lines, '[1]' AS note";
        let views = vec![("q".into(), ViewDefinition::Query(sql.into()))];
        let mut engine = Engine::default();
        engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
        let row = engine.view("q").unwrap().named_rows().next().unwrap();
        let line: BTreeMap<String, Decimal> = [("price".into(), "0.5".parse().unwrap())].into();
        assert_eq!(row.get("lines"), Ok(vec![line]));
        assert_eq!(row.to(), Ok(json!({ "lines": [{ "price": 0.5 }], "note": "[1]" })));
        assert_eq!(row.get("lines"), Ok(String::from(r#"[{"price":0.5}]"#)));
    }
}
