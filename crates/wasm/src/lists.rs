//! The rows of an `Everview`: once, or as live lists. Only the package itself calls these functions.

use everview_core::{LeftOut, ListEdit, ListUpdate, Selection};
use everview_sync::javascript::{self, Cell};
use serde::Serialize;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, place};
use crate::error::Code;
use crate::reading::refused;
use crate::values::out_untyped;

/// `Change` of `npm/src/messages/change.ts`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Change<'a> {
    columns: &'a [String],
    rows: Vec<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    left_out: Option<MissingRows>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stale: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    doubt: Option<String>,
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
///
/// @internal
#[wasm_bindgen(js_name = findRows)]
pub fn find_rows(
    engine: &mut Engine,
    query: &JsValue,
    position: Option<f64>,
    aggregates: Option<String>,
) -> Result<JsValue, JsValue> {
    let selection = selection(query)?;
    let base = engine.engine().log().earliest();
    if let Some(position) = position.map(place).filter(|position| *position < base) {
        return Err(Code::ArgumentInvalid.error(format_args!(
            "expected a `position` from {base} on, where the known past begins, found {position}"
        )));
    }
    let found = match (position, aggregates) {
        (Some(position), _) => engine.ask(|it| it.find_at(place(position), &selection, None))?,
        (None, Some(aggregates)) => engine.engine().find_aggregates(&selection, &aggregates, None),
        (None, None) => engine.engine().find(&selection, None),
    };
    change(&found.map_err(refused)?.into())
}

/// Returns the change of the live list with a number since the last call, or undefined. The first call
/// opens it.
///
/// @internal
#[wasm_bindgen(js_name = pollList)]
pub fn poll_list(engine: &mut Engine, number: u32, query: &JsValue) -> Result<JsValue, JsValue> {
    let at = engine.lists.partition_point(|(other, _)| *other < number);
    if engine.lists.get(at).is_none_or(|(other, _)| *other != number) {
        let list = engine.engine().open_list(&selection(query)?).map_err(refused)?;
        engine.lists.insert(at, (number, list));
    }
    let lists = std::mem::take(&mut engine.lists);
    let update = engine.engine().poll_list(&lists[at].1);
    engine.lists = lists;
    update.map_err(refused)?.as_ref().map_or(Ok(JsValue::UNDEFINED), change)
}

/// Ends the live list with a number, if there is one.
///
/// @internal
#[wasm_bindgen(js_name = closeList)]
pub fn close_list(engine: &mut Engine, number: u32) {
    engine.lists.retain(|(other, _)| *other != number);
}

/// Returns advice on the spellings in a query that mean something else in `PostgreSQL`.
///
/// @internal
#[wasm_bindgen(js_name = spellingAdvice)]
pub fn spelling_advice(engine: &mut Engine, query: &JsValue) -> Result<Vec<String>, JsValue> {
    let advice = engine.engine().spelling_advice(&selection(query)?);
    Ok(advice.into_iter().map(String::from).collect())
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
        stale: (update.stale > 0).then_some(update.stale),
        doubt: update.doubt.as_ref().map(ToString::to_string),
    };
    out_untyped(&change, update.columns.nested().to_vec())
}
