//! The rows of an `Everview`: once, or as live lists. Only the package itself calls these functions.

use everview_core::{LeftOut, ListEdit, ListUpdate, Selection};
use everview_protocol::javascript::{self, Cell};
use serde::Serialize;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, place};
use crate::reading::refused;
use crate::values::out_untyped;

/// `Change` of `npm/src/change.ts`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Change<'a> {
    columns: &'a [String],
    rows: Vec<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    left_out: Option<MissingRows>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Part {
    Row(Vec<Cell>),
    Kept { from: usize, to: usize },
}

#[derive(Serialize)]
struct MissingRows {
    rows: usize,
    reason: String,
}

/// Returns the rows of a query, or aggregates over them, at the playhead or at a position.
#[wasm_bindgen(js_name = findRows, skip_typescript)]
pub fn find_rows(
    engine: &mut Engine,
    query: &JsValue,
    position: Option<f64>,
    aggregates: Option<String>,
) -> Result<JsValue, JsValue> {
    let selection = selection(query)?;
    let found = match (position, aggregates) {
        (Some(position), _) => engine.ask(|it| it.find_at(place(position), &selection, None))?,
        (None, Some(aggregates)) => engine.engine().find_aggregates(&selection, &aggregates, None),
        (None, None) => engine.engine().find(&selection, None),
    };
    change(&found.map_err(refused)?.into())
}

/// Returns the change of the live list with a number since the last call, or undefined. The first call
/// opens it.
#[wasm_bindgen(js_name = pollList, skip_typescript)]
pub fn poll_list(engine: &mut Engine, number: u32, query: &JsValue) -> Result<JsValue, JsValue> {
    let list = match engine.lists.remove(&number) {
        Some(list) => list,
        None => engine.engine().open_list(&selection(query)?).map_err(refused)?,
    };
    let update = engine.engine().poll_list(&list);
    engine.lists.insert(number, list);
    update.map_err(refused)?.as_ref().map_or(Ok(JsValue::UNDEFINED), change)
}

/// Ends the live list with a number, if there is one.
#[wasm_bindgen(js_name = closeList, skip_typescript)]
pub fn close_list(engine: &mut Engine, number: u32) {
    engine.lists.remove(&number);
}

fn selection(query: &JsValue) -> Result<Selection, JsValue> {
    argument::read(query, javascript::selection_from_json)
}

fn change(update: &ListUpdate) -> Result<JsValue, JsValue> {
    let part = |edit: &ListEdit| match edit {
        ListEdit::Keep(rows) => Part::Kept { from: rows.start, to: rows.end },
        ListEdit::Insert(row) => Part::Row(row.iter().map(Cell::from).collect()),
    };
    let missing = |it: &LeftOut| MissingRows { rows: it.rows, reason: it.error.to_string() };
    let change = Change {
        columns: update.columns.names(),
        rows: update.edits.iter().map(part).collect(),
        count: update.matching,
        left_out: update.left_out.as_ref().map(missing),
    };
    out_untyped(&change, update.columns.nested().to_vec())
}
