//! Views that are folded by JavaScript functions of the program.

use std::fmt;

use everview_core::json::{Json, quote};
use everview_core::{BatchProjector, Event, ProjectError, Row, RowChange, Value};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
/** An event, as the handlers of a projector get it. */
export interface ProjectedEvent {
    /** Its position in the log. */
    readonly position: number;
    /** The leadership term in which it was accepted. */
    readonly epoch: number;
    /** Its number in its stream, from 1. */
    readonly version: number;
    /** Its id, unique within the source. */
    readonly id: string;
    /** The system that it comes from, such as `/shop`. */
    readonly source: string;
    /** Its type, such as `OrderPaid`. */
    readonly type: string;
    /** The stream it belongs to. */
    readonly subject: string;
    /** The time at which it happened, in RFC 3339. */
    readonly time: string | undefined;
    /** Its data, parsed on first use. */
    readonly data: any;
}

/** The rows of a view while a handler folds an event. A key has a value for each key column. */
export interface ProjectedRows {
    /** Returns a row with all its columns. */
    get(key: readonly Cell[]): Record<string, Cell> | undefined;
    /** Adds or replaces a row. Columns that it does not name are null. */
    set(key: readonly Cell[], row: Readonly<Record<string, Cell | undefined>>): void;
    /** Removes a row, if it exists. */
    delete(key: readonly Cell[]): void;
}

/**
 * Folds an event into the rows. It must be pure: the same event and rows give the same rows. If it
 * throws, the event changes nothing and is set aside. Later events of its subject then wait.
 */
export type Handler = (event: ProjectedEvent, rows: ProjectedRows) => void;

/** A table view written in JavaScript: its columns, those of the key first, and its handlers. */
export type Projector = { key: readonly string[]; columns: readonly string[] } & (
    /** One handler for events of these types; `"*"` is every type. */
    | { events: "*" | readonly string[]; project: Handler; on?: undefined }
    /** A handler for each type; `"*"` handles all others. */
    | { on: Readonly<Record<string, Handler>>; events?: undefined; project?: undefined }
);
"#;

#[wasm_bindgen]
extern "C" {
    /// The projector of a program.
    #[wasm_bindgen(typescript_type = "Projector")]
    #[derive(Debug)]
    pub type Definition;
}

#[wasm_bindgen(module = "/src/projector.js")]
extern "C" {
    /// The JavaScript side of a projector.
    #[wasm_bindgen(js_name = Projector)]
    type Handlers;

    #[wasm_bindgen(constructor, catch, js_class = "Projector")]
    fn new(definition: &Definition) -> Result<Handlers, JsValue>;

    #[wasm_bindgen(method, getter)]
    fn key(this: &Handlers) -> Vec<String>;

    #[wasm_bindgen(method, getter)]
    fn columns(this: &Handlers) -> Vec<String>;

    #[wasm_bindgen(method, getter, js_name = keepsStates)]
    fn keeps_states(this: &Handlers) -> bool;

    #[wasm_bindgen(method)]
    fn reads(this: &Handlers, event_type: &str) -> bool;

    #[wasm_bindgen(method, catch)]
    fn run(
        this: &Handlers,
        text: &str,
        ends: &[u32],
        numbers: &[f64],
        find: &dyn Fn(String) -> Option<String>,
        common: &dyn Fn(String) -> Option<String>,
    ) -> Result<String, JsValue>;
}

/// Folds a batch of events with one call of JavaScript.
pub(crate) struct Projector {
    handlers: Handlers,
}

impl fmt::Debug for Projector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Projector").finish_non_exhaustive()
    }
}

impl Projector {
    /// Checks the projector of a program.
    pub(crate) fn new(definition: &Definition) -> Result<Self, JsValue> {
        Ok(Self { handlers: Handlers::new(definition)? })
    }
}

impl BatchProjector for Projector {
    fn key(&self) -> Vec<String> {
        self.handlers.key()
    }

    fn columns(&self) -> Vec<String> {
        self.handlers.columns()
    }

    fn reads(&self, event_type: &str) -> bool {
        self.handlers.reads(event_type)
    }

    fn takes_rows(&self) -> bool {
        true
    }

    fn ignores_other_versions(&self) -> bool {
        true
    }

    fn merges_equal_keys(&self) -> bool {
        true
    }

    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        let keeps_states = self.handlers.keeps_states();
        let mut batch = EncodedBatch::default();
        for event in events {
            batch.add_event(event);
            if keeps_states {
                batch.add(&extension_attributes(event));
            }
        }
        let find = |key: String| {
            let row = row(&values(Json::parse(&key).ok()?)?)?;
            // A projection needs only the index of its state.
            Some(if keeps_states { row.last()?.to_string() } else { written(&row) })
        };
        let common = |key: String| {
            let mut key = values(Json::parse(&key).ok()?)?;
            for part in &mut key {
                *part = part.common();
            }
            Some(written(&key))
        };
        match self.handlers.run(&batch.text, &batch.ends, &batch.numbers, &find, &common) {
            Ok(results) => read(&results),
            Err(error) => vec![refused(&format!("{error:?}"))],
        }
    }
}

/// Events in the form that JavaScript reads: their texts, one after the other, where each text
/// ends, and their numbers.
#[derive(Debug, Default)]
struct EncodedBatch {
    text: String,
    /// Where each text ends, in UTF-16 units.
    ends: Vec<u32>,
    end: u32,
    numbers: Vec<f64>,
}

impl EncodedBatch {
    #[expect(clippy::cast_precision_loss, reason = "positions are far below 2^53")]
    fn add_event(&mut self, event: &Event<'_>) {
        let time = event.time.map_or_default(|time| time.to_string());
        let texts = [&event.id, event.source, event.event_type, event.subject, &time, &event.data];
        for text in texts {
            self.add(text);
        }
        let numbers = [event.position.get(), event.epoch.get(), event.version];
        self.numbers.extend(numbers.map(|number| number as f64));
    }

    fn add(&mut self, text: &str) {
        self.text.push_str(text);
        let units = if text.is_ascii() { text.len() } else { text.encode_utf16().count() };
        self.end += u32::try_from(units).unwrap_or(u32::MAX);
        self.ends.push(self.end);
    }
}

/// Returns the members of an event's record that a batch has no field for, as JSON without its braces.
fn extension_attributes(event: &Event<'_>) -> String {
    let mut out = String::new();
    for (name, value) in event.record().members() {
        if !matches!(&*name, "specversion" | "id" | "source" | "type" | "subject" | "time" | "data")
        {
            out.push_str(if out.is_empty() { "" } else { "," });
            quote(&name, &mut out);
            out.extend([":", value.text()]);
        }
    }
    out
}

/// Returns a row as JSON. An integer that JavaScript would round is inside an object.
fn written(row: &[Value]) -> String {
    let mut out = String::from("[");
    for value in row {
        if out.len() > 1 {
            out.push(',');
        }
        value.write_exact(false, &mut out);
    }
    out.push(']');
    out
}

/// Reads the results of the handlers, up to the first that is malformed.
fn read(results: &str) -> Vec<Result<Vec<RowChange>, ProjectError>> {
    let Ok(results) = Json::parse(results) else { return Vec::new() };
    let result = |result: Json<'_>| match result.as_str() {
        Some(message) => Some(refused(&message)),
        None => result.elements().map(change).collect::<Option<_>>().map(Ok),
    };
    results.elements().map_while(result).collect()
}

fn refused<T>(message: &str) -> Result<T, ProjectError> {
    Err(ProjectError::Refused(message.to_owned()))
}

fn change(text: Json<'_>) -> Option<RowChange> {
    let mut parts = text.elements();
    let key = parts.next()?;
    let row = parts.next()?;
    let values = if row.is_null() { None } else { Some(values(row)?) };
    Some(RowChange { key: self::values(key)?, values })
}

fn values(list: Json<'_>) -> Option<Vec<Value>> {
    list.elements().map(Value::from_json).collect()
}
