//! The rows of views as the page shows them.

use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use everview_core::{Definitions, Engine, Key, Row, Value, View};

use super::key::text_from_key;
use crate::board::Unit;
use crate::session::{
    CellKind, Column, MissingRow, QuarantinedEvent, ViewPage, ViewQuery, ViewSummary,
};
use everview_sync::definitions::{ViewRole, to_toml};

/// The key of the missing row that stands for all rows of a view that has failed.
pub const ALL_ROWS: &str = "\0";

/// The maximum number of errors of a view that are sent to the page.
const MAX_FAILURES: usize = 20;

/// The last words of the names of identifiers.
const IDENTIFIER_WORDS: [&str; 20] = [
    "id", "key", "no", "nr", "number", "code", "zip", "zipcode", "postcode", "year", "invoice",
    "account", "customer", "user", "order", "sku", "ean", "isbn", "phone", "port",
];

/// Words with which a name is that of a quantity, however it ends.
const QUANTITY_WORDS: [&str; 9] =
    ["count", "sum", "total", "avg", "average", "per", "by", "this", "largest"];

/// Returns the page with some rows, out of `matching`, or nothing if there is no such view.
pub fn page_of(
    engine: &Engine,
    query: &ViewQuery,
    (rows, matching): (Vec<(Key, Row)>, usize),
    definition: String,
) -> Option<ViewPage> {
    let view = engine.view(&query.view)?;
    let (keys, rows): (Vec<Key>, Vec<Row>) = rows.into_iter().unzip();
    Some(ViewPage {
        columns: columns(view, &rows),
        first: query.first,
        rows: rows.iter().map(|row| row.iter().map(text).collect()).collect(),
        keys: keys.iter().map(|key| text_from_key(key)).collect(),
        matching: matching as u64,
        is_cut: false,
        total: view.len() as u64,
        digest: view.digest().to_string(),
        position: engine.position().get(),
        definition,
        quarantined: quarantined(engine, &query.view),
        missing: missing(view),
    })
}

/// Returns true if a cell of a row contains a text, which is in lower case.
pub fn has_text(row: &[Value], lower: &str) -> bool {
    row.iter().any(|value| value.contains(lower))
}

/// Returns the definition of a view with its indexes; empty for a view that is written in a program.
pub fn definition(engine: &Engine, view: &str) -> String {
    let all = engine.definitions();
    let Some(own) = all.views.iter().find(|(name, _)| name == view) else { return String::new() };
    let indexes = all.indexes.iter().filter(|index| index.view == view).cloned().collect();
    to_toml(&Definitions { views: vec![own.clone()], indexes, ..Definitions::default() })
}

/// Returns a summary of each view, except for those that only mark another one as public.
pub fn summaries(engine: &Engine) -> Vec<ViewSummary> {
    let summary = |view: View<'_>| ViewSummary {
        name: view.name().into(),
        rows: view.len() as u64,
        digest: view.digest().to_string(),
        troubles: (engine.quarantined(view.name()) + view.errors().count()) as u64
            + u64::from(view.failure().is_some()),
    };
    engine
        .views()
        .filter(|view| ViewRole::of(view.name()).public_view().is_none())
        .map(summary)
        .collect()
}

/// Returns the columns of a view, with the kinds of cells that these rows have.
pub fn columns(view: View<'_>, rows: &[Row]) -> Vec<Column> {
    let kind = |index: usize| {
        let known = rows.iter().filter_map(|row| row.get(index)).find(|value| !value.is_null());
        match known {
            Some(Value::Int(_) | Value::Decimal(_)) => CellKind::Number,
            _ => CellKind::Text,
        }
    };
    let column = |(index, name): (usize, &String)| Column {
        name: name.clone(),
        is_key: index < view.key_columns(),
        kind: kind(index),
    };
    view.columns().iter().enumerate().map(column).collect()
}

/// Returns true if the name of a column suggests that its numbers name things and measure nothing.
///
/// ```
/// use everview_protocol::inquiry::rows::is_identifier;
///
/// assert!(["InvoiceNo", "CustomerID", "zip_code", "Year"].into_iter().all(is_identifier));
/// assert!(!["paid", "invoices", "COUNT(id)", "orders_per_year"].into_iter().any(is_identifier));
/// ```
pub fn is_identifier(column: &str) -> bool {
    let mut spaced = String::new();
    let mut follows_lowercase = false;
    for letter in column.chars() {
        if follows_lowercase && letter.is_uppercase() {
            spaced.push(' ');
        }
        follows_lowercase = letter.is_lowercase();
        spaced.push(if letter.is_alphanumeric() { letter.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().next_back().is_some_and(|word| IDENTIFIER_WORDS.contains(&word))
        && !spaced.split_whitespace().any(|word| QUANTITY_WORDS.contains(&word))
        && Unit::of_column(&spaced) == Unit::Plain
}

fn quarantined(engine: &Engine, view: &str) -> Vec<QuarantinedEvent> {
    engine
        .quarantine()
        .filter(|refused| refused.view == view)
        .take(MAX_FAILURES)
        .map(|refused| QuarantinedEvent {
            position: refused.position.get(),
            error: refused.error.to_string(),
            behind: refused.behind().map(everview_core::Position::get),
        })
        .collect()
}

/// Returns the rows that a view leaves out. If it has failed, that is one entry with [`ALL_ROWS`].
fn missing(view: View<'_>) -> Vec<MissingRow> {
    if let Some(reason) = view.failure() {
        return vec![MissingRow { key: ALL_ROWS.into(), error: reason.to_string() }];
    }
    let row = |(key, error): (&Key, &everview_core::EvaluateError)| MissingRow {
        key: key.iter().map(text).collect::<Vec<_>>().join(", "),
        error: error.to_string(),
    };
    view.errors().take(MAX_FAILURES).map(row).collect()
}

/// Returns a value as it is displayed, with a dash for null.
pub fn text(value: &Value) -> String {
    match value {
        Value::Null => "–".into(),
        Value::Text(text) => text.to_string(),
        other => other.to_string(),
    }
}

pub(super) fn whole(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}
