//! The engine as a WebAssembly component. `wit/engine.wit` describes its calls.

#![cfg(target_os = "wasi")]
#![deny(unsafe_code)]

use std::cell::RefCell;
use std::fmt::Display;

use everview_core::json::Json;
use everview_core::{
    self as core, Format, LeftOut, ListEdit, LiveList, Mapping, Position, ReadError, Reader, Value,
};
use everview_sync::definitions;

use bindings::exports::everview::engine::views::{
    Added, Cause, Edit, Error, Explanation, Found, Guest, GuestEngine, GuestSubscription,
    Selection, Subscription, SubscriptionBorrow, Update,
};

#[allow(unsafe_code, clippy::pedantic, reason = "wit-bindgen writes this")]
mod bindings {
    use super::Engine;

    wit_bindgen::generate!();
    export!(Engine);
}

/// The maximum number of source rows that explain a cell of a derived view.
const MAX_CONTRIBUTIONS: usize = 1_000;

struct Engine(RefCell<core::Engine>);

impl Guest for Engine {
    type Engine = Self;
    type Subscription = LiveList;
}

impl GuestSubscription for LiveList {}

impl GuestEngine for Engine {
    fn new() -> Self {
        Self(RefCell::default())
    }

    fn define(&self, definitions: String) -> Result<(), Error> {
        let definitions = definitions::parse(&definitions).map_err(coded("definitions-invalid"))?;
        self.0.borrow_mut().define(&definitions).map_err(coded("definitions-invalid"))
    }

    fn add(&self, events: String) -> Result<Added, Error> {
        let mut engine = self.0.borrow_mut();
        let mut reader =
            Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/", engine.limits())
                .map_err(coded("argument-invalid"))?;
        let core::Intake { accepted, duplicates, refused, .. } = *engine.intake();
        let reported = engine.intake().refusals.len();
        engine.read(&mut reader, events.as_bytes());
        engine.finish(&mut reader);
        let now = engine.intake();
        Ok(Added {
            accepted: now.accepted - accepted,
            duplicates: now.duplicates - duplicates,
            refused: now.refused - refused,
            reasons: now
                .refusals
                .iter()
                .skip(reported)
                .map(|it| format!("line {}: {}", it.line, it.reason))
                .collect(),
        })
    }

    fn query(&self, selection: Selection) -> Result<Found, Error> {
        let selection = self.selection(selection);
        let found = self.0.borrow_mut().find(&selection, None)?;
        Ok(Found {
            rows: array(found.rows.iter().map(|row| object(&found.columns, row))),
            keys: array(found.keys.iter().map(|key| array(key.iter().map(json)))),
            left_out: found.left_out.as_ref().map(sentence),
        })
    }

    fn subscribe(&self, selection: Selection) -> Result<Subscription, Error> {
        let selection = self.selection(selection);
        Ok(Subscription::new(self.0.borrow_mut().open_list(&selection)?))
    }

    fn poll(&self, subscription: SubscriptionBorrow<'_>) -> Result<Option<Update>, Error> {
        let Some(update) = self.0.borrow_mut().poll_list(subscription.get())? else {
            return Ok(None);
        };
        let edit = |edit: &ListEdit| match edit {
            ListEdit::Keep(range) => {
                Edit { row: None, start: range.start as u64, end: range.end as u64 }
            }
            ListEdit::Insert(row) => {
                Edit { row: Some(object(&update.columns, row)), start: 0, end: 0 }
            }
        };
        let edits = update.edits.iter().map(edit).collect();
        Ok(Some(Update { edits, left_out: update.left_out.as_ref().map(sentence) }))
    }

    fn seek(&self, position: u64) -> u64 {
        let mut engine = self.0.borrow_mut();
        engine.seek(Position::new(position));
        engine.position().get()
    }

    fn head(&self) -> u64 {
        self.0.borrow().head().get()
    }

    fn why(&self, view: String, key: String, column: String) -> Result<Explanation, Error> {
        let array = Json::parse(&key).ok().filter(|json| json.text().starts_with('['));
        let parts: Option<Vec<_>> =
            array.and_then(|it| it.elements().map(Value::from_json).collect());
        let invalid = || {
            coded("argument-invalid")(format!(
                "expected a JSON array for the key, found `{key:.80}`"
            ))
        };
        let why =
            self.0.borrow_mut().why(&view, &parts.ok_or_else(invalid)?, &column, MAX_CONTRIBUTIONS);
        let why = why.map_err(coded("cell-unknown"))?;
        let causes = why.causes.into_iter().map(|cause| Cause {
            position: cause.position.get(),
            id: cause.id,
            event_type: cause.event_type,
            view: cause.view,
            column: cause.column,
            before: json(&cause.before),
            after: json(&cause.after),
        });
        Ok(Explanation { value: json(&why.value), causes: causes.collect(), rest: why.rest as u64 })
    }

    fn digest(&self) -> String {
        self.0.borrow().digest().to_string()
    }

    fn quarantine(&self) -> Vec<String> {
        let engine = self.0.borrow();
        engine
            .quarantine()
            .map(|it| format!("`{}` has refused event {}: {}", it.view, it.position, it.error))
            .collect()
    }

    fn count_stale(&self, selection: Selection) -> u64 {
        let selection = self.selection(selection);
        self.0.borrow().count_stale(&selection) as u64
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.borrow_mut().snapshot_of_views()
    }

    fn restore(&self, snapshot: Vec<u8>) -> Result<(), Error> {
        self.0.borrow_mut().resume(&snapshot).map_err(coded("snapshot-refused"))
    }
}

impl Engine {
    fn selection(&self, Selection { source, filter, order, limit }: Selection) -> core::Selection {
        let is_view =
            !source.contains(char::is_whitespace) || self.0.borrow().view(&source).is_some();
        let mut selection =
            if is_view { core::Selection::new(source) } else { core::Selection::select(source) };
        if let Some(filter) = filter {
            selection = selection.filter(filter);
        }
        if let Some(order) = order {
            selection = selection.order(order);
        }
        if let Some(limit) = limit {
            selection = selection.limit(limit as usize);
        }
        selection
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        let is_unknown = matches!(error, ReadError::UnknownView { .. });
        coded(if is_unknown { "view-unknown" } else { "query-invalid" })(error)
    }
}

fn coded<E: Display>(code: &'static str) -> impl Fn(E) -> Error {
    move |error| Error { code: code.into(), message: error.to_string() }
}

fn sentence(LeftOut { rows, error, .. }: &LeftOut) -> String {
    format!("rows that cannot be computed: {rows}, the first because of this: {error}")
}

fn json(value: &Value) -> String {
    let mut text = String::new();
    value.write_json(false, &mut text);
    text
}

fn object(columns: &core::Columns, row: &[Value]) -> String {
    let mut text = String::new();
    columns.write_object(row, &mut text);
    text
}

fn array(elements: impl Iterator<Item = String>) -> String {
    format!("[{}]", elements.collect::<Vec<_>>().join(","))
}
