//! Folds the [row events](crate::rows) of a declared view. Each field goes into the column of its name.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{DeclaredProjection, column};
use crate::encoding::json::{Json, quote};
use crate::log::EventText;
use crate::log::rows::ROW_STREAM;
use crate::projection::{EventScope, ProjectError};
use crate::sql::{EvaluateError, JsonNesting, STATE_INDEX};
use crate::table::ChangeRecorder;
use crate::value::cell::{Cell, Dictionary};
use crate::{ColumnType, Value};

/// Stands for the number of a plan if an event is a row of the view.
pub(crate) const ROW_PLAN: usize = usize::MAX;

impl DeclaredProjection {
    /// Returns the fields of a row that are its key.
    pub(crate) fn key_fields(&self) -> Vec<String> {
        self.key.iter().map(|part| part.name.clone()).collect()
    }

    /// Checks that the view can take a row.
    pub(crate) fn check_row(
        &self,
        key: Json<'_>,
        fields: Json<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<(), ProjectError> {
        let mut row = self.new_row(&self.key_of(key, dictionary)?);
        self.set_fields(fields, &mut row, dictionary)
    }

    #[inline(never)]
    pub(super) fn fold_row_event(
        &self,
        scope: &mut EventScope<'_>,
        recorder: &mut ChangeRecorder<'_>,
    ) -> Result<(), ProjectError> {
        let mut text = EventText::default();
        let event = scope.log.read(scope.event.position, &mut text);
        let Some(event) = event.filter(|it| it.subject == ROW_STREAM) else { return Ok(()) };
        let data = Json::from_checked(&event.data);
        let dictionary = &mut *scope.dictionary;
        let table = &mut *recorder.table;
        let key = data.get("key").unwrap_or(Json::NULL);
        let own = table.slot(&self.key_of(key, dictionary)?);
        let slot = self.row_slot(own, &|_| false, table, dictionary);
        if let Some(first) = table.blocked.behind(slot) {
            return Err(ProjectError::Waiting { first });
        }
        let mut row = self.new_row(table.key(slot));
        let whole = self.columns.iter().position(|name| name == STATE_INDEX);
        let (fields, earlier) = match (data.get("row"), data.get("set"), table.row(slot)) {
            (Some(fields), ..) => (fields, None),
            (None, Some(fields), Some(before)) => {
                row.copy_from_slice(before);
                (fields, whole.map(|column| dictionary.value(before[column]).to_string()))
            }
            (None, Some(fields), None) if data.get("mayInsert").is_some() => {
                (fields, Some(self.key_object(key)))
            }
            (None, None, Some(_)) => {
                recorder.put(slot, None);
                return Ok(());
            }
            (None, _, None) => return Ok(()),
        };
        self.set_fields(fields, &mut row, dictionary)?;
        if let Some(column) = whole {
            let merged = earlier.map(|earlier| merged(&earlier, fields));
            row[column] = dictionary.text(merged.as_deref().unwrap_or_else(|| fields.text()));
        }
        recorder.put(slot, Some(&row));
        Ok(())
    }

    fn key_of(
        &self,
        key: Json<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<Vec<Cell>, ProjectError> {
        let mut values = key.elements();
        let mut cells = Vec::new();
        for part in &self.key {
            let json = values.next().filter(|it| !it.is_null()).ok_or(ProjectError::NullKey)?;
            let column_type = part.column.and_then(|column| self.types[column]);
            // An API has the number 7 for the stream "7".
            let value = match column_type {
                Some(ColumnType::Text) if json.as_str().is_none() => Some(Value::text(json.text())),
                _ => Value::from_json(json),
            };
            let cell = cell_of(&part.name, json, value, column_type, dictionary)?;
            cells.push(dictionary.canonical(cell));
        }
        Ok(cells)
    }

    fn key_object(&self, key: Json<'_>) -> String {
        let mut object = String::from("{");
        for (part, value) in self.key.iter().zip(key.elements()) {
            add_member(&part.name, value, &mut object);
        }
        object + "}"
    }

    fn set_fields(
        &self,
        fields: Json<'_>,
        row: &mut [Cell],
        dictionary: &mut Dictionary,
    ) -> Result<(), ProjectError> {
        for (name, json) in fields.members() {
            let column = self.columns.iter().position(|known| *known == name);
            let Some(column) = column.filter(|column| self.key_columns <= *column) else {
                continue;
            };
            let value = if self.nesting[column] == JsonNesting::Nested && json.as_str().is_some() {
                Some(Value::text(json.text()))
            } else {
                Value::from_json(json)
            };
            row[column] = cell_of(&name, json, value, self.types[column], dictionary)?;
        }
        Ok(())
    }
}

fn cell_of(
    name: &str,
    json: Json<'_>,
    value: Option<Value>,
    column_type: Option<ColumnType>,
    dictionary: &mut Dictionary,
) -> Result<Cell, ProjectError> {
    let too_large = || EvaluateError::Number { path: name.into(), text: json.text().into() };
    let cell = value.map(|value| dictionary.cell(&value)).ok_or_else(too_large);
    cell.and_then(|cell| column::admit(column_type, cell, dictionary))
        .map_err(|error| ProjectError::Evaluate { place: name.into(), error })
}

/// Returns an object in JSON whose fields have the values of `set`.
fn merged(object: &str, set: Json<'_>) -> String {
    let object = Json::parse(object).unwrap_or(Json::NULL);
    let mut out = String::from("{");
    for (name, value) in object.members() {
        add_member(&name, set.get(&name).unwrap_or(value), &mut out);
    }
    for (name, value) in set.members().filter(|(name, _)| object.get(name).is_none()) {
        add_member(&name, value, &mut out);
    }
    out + "}"
}

fn add_member(name: &str, value: Json<'_>, object: &mut String) {
    if 1 < object.len() {
        object.push(',');
    }
    quote(name, object);
    object.extend([":", value.text()]);
}
