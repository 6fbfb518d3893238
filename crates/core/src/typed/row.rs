//! Rows whose cells are read by column name and type.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Index;

use serde::de::value::MapDeserializer;
use serde::de::{DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Visitor};
use serde_json::Error;

use super::message::problem;
use crate::json::Json;
use crate::{Columns, Engine, ReadError, Row, Value, View};

/// A row with the names of its columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedRow {
    columns: Arc<[String]>,
    cells: Row,
    nested: Vec<usize>,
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
        Self { columns, cells, nested: Vec::new() }
    }

    /// Returns the row with the [`View::nested_columns`] of its view. A type that takes anything, such
    /// as `serde_json::Value`, then gets objects and lists there instead of their text.
    pub fn with_nested(self, nested: &[usize]) -> Self {
        Self { nested: nested.to_vec(), ..self }
    }

    /// Returns a cell as a `T`. A cell that may be NULL needs an `Option`.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such column, or if the cell has another type.
    pub fn get<T: DeserializeOwned>(&self, column: &str) -> Result<T, RowError> {
        T::deserialize(&self.named(column, self.cell(column)?))
            .map_err(|error| self.error(problem(&error)))
    }

    /// Returns the row as a struct whose fields are named like columns.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has no column, or if its cell has another type.
    pub fn to<T: DeserializeOwned>(&self) -> Result<T, RowError> {
        let cells: Vec<_> = self.cells().map(|(column, cell)| self.named(column, cell)).collect();
        let fields = MapDeserializer::new(cells.iter().map(|cell| (cell.column, cell)));
        T::deserialize(fields).map_err(|error| self.error(problem(&error)))
    }

    /// Returns each column's name with its cell.
    pub fn cells(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.columns.iter().map(String::as_str).zip(&*self.cells)
    }

    fn cell(&self, column: &str) -> Result<&Value, RowError> {
        let found = self.cells().find(|(name, _)| *name == column).map(|(_, cell)| cell);
        found.ok_or_else(|| self.error(format!("no column `{column}`")))
    }

    fn named<'a>(&self, column: &'a str, value: &'a Value) -> NamedCell<'a> {
        let is_it = |index: &usize| self.columns.get(*index).is_some_and(|name| name == column);
        let mut json = String::new();
        value.write_json(false, &mut json);
        NamedCell { column, value, json, is_nested: self.nested.iter().any(is_it) }
    }

    fn error(&self, problem: String) -> RowError {
        RowError { problem, columns: self.columns.join(", ") }
    }
}

/// Panics if there is no such column, as a map does. [`NamedRow::get`] returns an error instead.
impl Index<&str> for NamedRow {
    type Output = Value;

    fn index(&self, column: &str) -> &Value {
        self.cell(column).unwrap_or_else(|error| panic!("{error}"))
    }
}

impl<'a> View<'a> {
    /// Returns all rows in order, with the names of their columns.
    pub fn named_rows(self) -> impl Iterator<Item = NamedRow> + 'a {
        let columns: Arc<[String]> = self.columns().into();
        let nested = self.nested_columns();
        self.rows()
            .map(move |cells| NamedRow::new(Arc::clone(&columns), cells).with_nested(&nested))
    }
}

impl Columns {
    /// Returns a row that has these columns as a struct, like [`NamedRow::to`].
    ///
    /// # Errors
    ///
    /// Returns an error if a field has no column, or if its cell has another type.
    pub fn deserialize<T: DeserializeOwned>(&self, row: Row) -> Result<T, RowError> {
        NamedRow::new(Arc::clone(self.names()), row).with_nested(self.nested()).to()
    }
}

impl Engine {
    /// Returns the row of a view with a key, if there is one.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if it has failed.
    pub fn named_row(&self, view: &str, key: &[Value]) -> Result<Option<NamedRow>, ReadError> {
        let view = self.readable_view(view)?;
        let named = |row| NamedRow::new(view.columns().into(), row);
        Ok(view.get(key).map(|row| named(row).with_nested(&view.nested_columns())))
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

/// A cell as serde reads it.
struct NamedCell<'a> {
    column: &'a str,
    value: &'a Value,
    json: String,
    is_nested: bool,
}

impl NamedCell<'_> {
    fn plain(&self) -> &str {
        &self.json
    }

    fn any(&self) -> &str {
        self.is_nested.then(|| self.value.as_json()).flatten().map_or(&self.json, Json::text)
    }

    /// Returns the JSON for a list or an object, which views keep as text.
    fn nested(&self) -> &str {
        match self.value {
            Value::Text(text) if text.starts_with(['[', '{']) => text,
            _ => &self.json,
        }
    }
}

macro_rules! from_json {
    ($json:ident: $($method:ident($($name:ident: $kind:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $kind,)* visitor: V) -> Result<V::Value, Error> {
            let read = serde_json::Deserializer::from_str(self.$json()).$method($($name,)* visitor);
            let column = self.column;
            read.map_err(|error| Error::custom(format!("column `{column}`: {}", problem(&error))))
        }
    )*};
}

impl<'de> Deserializer<'de> for &'de NamedCell<'_> {
    type Error = Error;

    from_json! { plain: deserialize_str() deserialize_string() }

    from_json! { any: deserialize_any() deserialize_newtype_struct(name: &'static str) }

    from_json! { nested:
        deserialize_seq()
        deserialize_map()
        deserialize_tuple(len: usize)
        deserialize_tuple_struct(name: &'static str, len: usize)
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char bytes byte_buf unit
        unit_struct identifier ignored_any
    }
}

impl<'de> IntoDeserializer<'de, Error> for &'de NamedCell<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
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
