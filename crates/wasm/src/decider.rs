//! Deciders that are written in JavaScript. `decider.js` calls their functions.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::fmt::{self, Write as _};
use std::rc::Rc;

use everview_core::command::{
    AnyDecider, Context, DecisionAcross, MessageError, RejectionReason, StreamDraft,
};
use everview_core::json::{Json, quote};
use everview_core::{DispatchError, Position};
use js_sys::{Array, Object, Reflect};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::exact;
use crate::error::message;
use crate::values::out_cell;

/// The user of a node that asks for no key, and of an engine without a server.
pub(crate) const ANONYMOUS: &str = "$anonymous";

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
/** An event of a stream, as a decider gets it. */
export interface DecidedEvent {
    /** Its type, such as `OrderPaid`. */
    readonly type: string;
    /** Its number in its stream, from 1. */
    readonly version: number;
    /** Its data. */
    readonly data: any;
    /** Its time as an ISO text, if it has one. */
    readonly time?: string;
    /** The user who caused it, if a node has noted one. */
    readonly user?: { readonly id: string };
}

/** The key of a row for a decider: its value, or a list of its parts. With undefined, there is no row. */
export type RowKey = Cell | undefined | readonly (Cell | undefined)[];

/** The third argument of a decide function. */
export interface DecideContext {
    /** The sender: the name of their key or token, or `$anonymous`. */
    readonly user: { readonly id: string };
    /** The time of the command as an ISO text. A prediction has that of the device. */
    readonly time: string;
    /** The name of the stream. */
    readonly stream: string;
    /** Returns the row of a view that has this key, after all events before the command. */
    readonly row: (view: string, key: RowKey) => Record<string, Cell> | undefined;
    /** The name of the reaction that has sent the command, if one has. */
    readonly reaction: string | undefined;
}

/**
 * Decides commands from the events of one stream. Its functions must be pure: the same events and
 * command give the same result, here and on the server. They may change the state that they get.
 * A state of plain objects, lists, maps, sets and dates is kept between commands; any other is
 * folded anew for each.
 */
export interface Decider<State = any> {
    /** The `source` of its events, such as `/shop`. */
    source: string;
    /** Returns the state of a stream without events. */
    initial(): State;
    /** Returns the state after an event, which is upcast. It gets events of unknown types too. */
    evolve(state: State, event: DecidedEvent): State;
    /** For each type of command, a function that returns its events, or why it is rejected. */
    decide: Readonly<Record<
        string,
        (state: State, data: any) => readonly { type: string; data?: unknown }[] | { rejected: string; details?: unknown }
    >>;
}

/** A decider whose functions take the context too. */
export interface ContextDecider<State = any> extends Omit<Decider<State>, "decide"> {
    decide: Readonly<Record<
        string,
        (state: State, data: any, context: DecideContext) => ReturnType<Decider["decide"][string]>
    >>;
}

export interface Engine {
    /** The same for a decider that takes no context. */
    registerDecider(decider: Decider): void;
}
"#;

#[wasm_bindgen]
extern "C" {
    /// The decider of a program.
    #[wasm_bindgen(typescript_type = "ContextDecider")]
    #[derive(Debug)]
    pub type DeciderDefinition;
}

#[wasm_bindgen(module = "/src/decider.js")]
extern "C" {
    /// The JavaScript side of a decider.
    #[wasm_bindgen(js_name = Decider)]
    type Functions;

    #[wasm_bindgen(constructor, catch, js_class = "Decider")]
    fn new(definition: &DeciderDefinition) -> Result<Functions, JsValue>;

    #[wasm_bindgen(method, getter)]
    fn source(this: &Functions) -> String;

    #[wasm_bindgen(method, getter)]
    fn types(this: &Functions) -> Vec<String>;

    #[wasm_bindgen(method, getter, js_name = isStateless)]
    fn is_stateless(this: &Functions) -> bool;

    #[wasm_bindgen(method)]
    fn folded(this: &Functions, stream: &str, mark_at: &dyn Fn(f64) -> f64) -> f64;

    #[wasm_bindgen(method, catch)]
    fn decide(
        this: &Functions,
        command: &str,
        events: &str,
        row: &dyn Fn(String, String) -> JsValue,
        mark_at: &dyn Fn(f64) -> f64,
        confirmed: f64,
    ) -> Result<String, JsValue>;
}

/// The state of an engine that its deciders read while its outbox is borrowed.
#[derive(Debug)]
pub(crate) struct DeciderEnvironment {
    /// The last confirmed position.
    pub(crate) confirmed: Cell<Position>,
    /// The sender of commands; none while a server has yet to name them.
    pub(crate) user: RefCell<Option<String>>,
    /// The message of the last exception, for each type of command that has had one.
    pub(crate) exceptions: RefCell<Vec<(String, String)>>,
}

impl DeciderEnvironment {
    pub(crate) fn at(confirmed: Position) -> Self {
        let user = Some(ANONYMOUS.to_owned());
        Self { confirmed: confirmed.into(), user: user.into(), exceptions: RefCell::default() }
    }

    fn note_exception(&self, command_type: &str, error: &JsValue) {
        // A rule that asks for what only the server knows has no mistake.
        if !Reflect::has(error, &"needsServer".into()).unwrap_or_default() {
            let mut exceptions = self.exceptions.borrow_mut();
            exceptions.retain(|(known, _)| known != command_type);
            exceptions.push((command_type.into(), message(error)));
        }
    }
}

/// A decider whose functions are written in JavaScript.
pub(crate) struct Decider {
    source: String,
    functions: Functions,
    environment: Rc<DeciderEnvironment>,
}

impl Decider {
    /// Checks the decider of a program.
    pub(crate) fn new(
        definition: &DeciderDefinition,
        environment: Rc<DeciderEnvironment>,
    ) -> Result<Self, JsValue> {
        let functions = Functions::new(definition)?;
        let source = functions.source();
        Ok(Self { source, functions, environment })
    }

    /// Returns the version of the last event of a context's stream that is not predicted.
    fn confirmed_version(&self, context: &Context<'_>) -> u64 {
        let head = self.environment.confirmed.get();
        let mut versions = 0..context.version();
        while !versions.is_empty() {
            let middle = versions.end - (versions.end - versions.start) / 2;
            if context.mark(middle).is_none_or(|mark| mark.position <= head) {
                versions.start = middle;
            } else {
                versions.end = middle - 1;
            }
        }
        versions.start
    }

    /// Returns a command as `decider.js` takes it.
    fn command(&self, context: &Context<'_>, command_type: &str, data: Json<'_>) -> String {
        let mut out = format!("{{\"time\":\"{}\",\"data\":{}", context.time, data.text());
        let user = self.environment.user.borrow();
        for (name, text) in [
            (",\"type\":", Some(command_type)),
            (",\"stream\":", Some(context.stream)),
            (",\"user\":", user.as_deref()),
        ] {
            if let Some(text) = text {
                out.push_str(name);
                quote(text, &mut out);
            }
        }
        out + "}"
    }

    /// Returns the events of a stream after a version as one JSON text.
    fn events(context: &Context<'_>, after: u64) -> Result<String, DispatchError> {
        let mut out = String::from("[");
        for event in context.events_after(after)? {
            let upcast = context.upcast(event)?;
            let (event_type, data) = match &upcast {
                Some(draft) => (&*draft.event_type, &*draft.data),
                None => (event.event_type, &*event.data),
            };
            out.push_str(if out.len() > 1 { ",{\"type\":" } else { "{\"type\":" });
            quote(event_type, &mut out);
            // Writing to a String cannot fail.
            let _ = write!(out, ",\"version\":{},\"data\":{data}", event.version);
            if let Some(time) = event.time {
                let _ = write!(out, ",\"time\":\"{time}\"");
            }
            if let Some(user) = event.caused_by() {
                out.push_str(",\"user\":{\"id\":");
                quote(&user, &mut out);
                out.push('}');
            }
            out.push('}');
        }
        Ok(out + "]")
    }
}

impl fmt::Debug for Decider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Decider").field("source", &self.source).finish_non_exhaustive()
    }
}

impl AnyDecider for Decider {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        self.functions.types().into_iter().map(Cow::Owned).collect()
    }

    fn source(&self) -> &str {
        &self.source
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let undecided =
            |problem| DispatchError::Undecided { command_type: command_type.to_owned(), problem };
        if context.lacks_earlier_events() && !self.functions.is_stateless() {
            return Err(undecided(
                "the log begins with a state, and lacks the events before it".into(),
            ));
        }
        // A kept state is named by its mark, so no change of the log has to be reported to it. NaN equals none.
        let mark_at = |version: f64| {
            let mark = context.mark(argument::count(version) as u64);
            mark.map_or(f64::NAN, |mark| exact(mark.records >> 11))
        };
        let folded = argument::count(self.functions.folded(context.stream, &mark_at));
        let events = Self::events(context, folded as u64)?;
        let confirmed = exact(self.confirmed_version(context));
        let command = self.command(context, command_type, data);
        let find =
            |view: String, question: String| rows(context, &view, &question).unwrap_or_default();
        let decided = self.functions.decide(&command, &events, &find, &mark_at, confirmed);
        let decided = decided
            .inspect_err(|error| self.environment.note_exception(command_type, error))
            .map_err(|error| undecided(message(&error)))?;
        read(Json::parse(&decided).map_err(|error| undecided(error.to_string()))?).map_err(
            |error| DispatchError::InvalidCommand { command_type: command_type.to_owned(), error },
        )
    }
}

/// Returns the rows for a key or a range, as a list of objects.
fn rows(context: &Context<'_>, view: &str, question: &str) -> Option<JsValue> {
    let rows = Array::new();
    for found in context.rows_for_json(view, question)? {
        let row = Object::new();
        for (index, (column, value)) in found.columns.iter().zip(found.cells.iter()).enumerate() {
            let cell = out_cell(value, found.nested.contains(&index)).ok()?.js_value();
            Reflect::set(&row, &column.into(), &cell).ok()?;
        }
        rows.push(&row);
    }
    Some(rows.into())
}

/// Reads the result of the JavaScript functions.
fn read(decided: Json<'_>) -> Result<DecisionAcross, MessageError> {
    if let Some(reason) = RejectionReason::from_script(decided) {
        return Ok(Err(reason));
    }
    let text = |name: &str| Some(decided.get(name)?.as_str()?.into_owned());
    if let Some((field, problem)) = text("field").zip(text("problem")) {
        return Err(MessageError::Invalid { field, problem });
    }
    Ok(Ok(decided.elements().filter_map(StreamDraft::from_json).collect()))
}
