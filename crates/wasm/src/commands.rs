//! Commands whose events are shown before the server has decided them.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt::{self, Write as _};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::rc::Rc;

use everview_core::command::{AnyDecider, CommandBus, Decision, Draft, Outbox, Past};
use everview_core::json::{Json, quote};
use everview_core::{self as core, DispatchError, Event, Position, command};
use everview_protocol::client::{Ahead, Predictions};
use everview_protocol::javascript::{self, Command, Outcome, Pending};
use js_sys::Math;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, exact, number, place};
use crate::error::{Code, message, with_code};
use crate::values::out;

/// The most confirmed commands that are kept for `drainConfirmed`.
const MOST_CONFIRMED: usize = 1_000;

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
    /** Returns the state after an event. It gets events of unknown types too. */
    evolve(state: State, event: DecidedEvent): State;
    /** For each type of command, a function that returns its events, or why it is rejected. */
    decide: Readonly<Record<
        string,
        (state: State, data: any) => readonly { type: string; data?: unknown }[] | { rejected: string }
    >>;
}
"#;

#[wasm_bindgen]
extern "C" {
    /// The decider of a program.
    #[wasm_bindgen(typescript_type = "Decider")]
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

    #[wasm_bindgen(method)]
    fn folded(this: &Functions, stream: &str, digests: &[f64]) -> usize;

    #[wasm_bindgen(method, catch)]
    fn decide(
        this: &Functions,
        command: &str,
        events: &str,
        row: &JsValue,
        digests: &[f64],
        confirmed: usize,
    ) -> Result<String, JsValue>;
}

/// The pending commands of an engine, and their deciders.
#[derive(Debug)]
pub(crate) struct Commands {
    bus: CommandBus,
    outbox: Outbox,
    predictions: Predictions,
    /// True if there is a decider.
    pub(crate) decides: bool,
    /// The confirmed commands that `drainConfirmed` has not returned yet.
    confirmed: Vec<command::Pending>,
    /// The last confirmed position, which deciders read while the outbox is borrowed.
    confirmed_head: Rc<Cell<Position>>,
}

impl Commands {
    pub(crate) fn beside(engine: &core::Engine) -> Self {
        Self {
            bus: CommandBus::new(),
            outbox: Outbox::new(engine),
            predictions: Predictions::default(),
            decides: false,
            confirmed: Vec::new(),
            confirmed_head: Rc::new(Cell::new(engine.head())),
        }
    }
}

#[wasm_bindgen]
impl Engine {
    /// Adds a decider for all its types of commands.
    ///
    /// Throws `argument-invalid`, also if one of the types has a decider already.
    #[wasm_bindgen(js_name = registerDecider)]
    pub fn register_decider(&mut self, decider: &DeciderDefinition) -> Result<(), JsValue> {
        let functions = Functions::new(decider)
            .map_err(|error| Code::ArgumentInvalid.error(message(&error)))?;
        let decider = Decider {
            source: functions.source(),
            functions,
            confirmed_head: Rc::clone(&self.commands.confirmed_head),
            seed: Math::random().to_bits(),
        };
        self.commands.bus.register(decider).map_err(with_code(Code::ArgumentInvalid))?;
        self.commands.decides = true;
        Ok(())
    }

    /// Decides a command as the server will presumably do, and shows its events at once, after
    /// those that were read. Unless it is rejected, the command is then pending: it is decided
    /// again whenever events are read, and confirmed once the server's events of it are among them.
    /// `now` is the time of its events, as from `Date.now()`.
    ///
    /// Throws `dispatch-failed` if no decision is reached.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    pub fn dispatch(&mut self, command: Ts<Command>, now: f64) -> Result<Ts<Outcome>, JsValue> {
        let command = argument::read(&command.js_value(), Command::from_json)?;
        let now = javascript::moment(now);
        self.follow();
        let (engine, Commands { bus, outbox, .. }) = self.parts();
        let outcome = outbox.dispatch(engine, bus, now, &command);
        self.check()?;
        out(&Outcome::from(outcome.map_err(with_code(Code::DispatchFailed))?))
    }

    /// Returns a fork in which a command was dispatched after a position. Its events come there,
    /// and the later events follow as before. `command.key` must be new. The fork has no deciders
    /// until they are registered.
    ///
    /// Throws `dispatch-failed` if no decision is reached, and `fork-refused` if the command is
    /// rejected there or the log does not hold the position.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    #[wasm_bindgen(js_name = forkWith)]
    pub fn fork_with(
        &mut self,
        after: f64,
        command: Ts<Command>,
        now: f64,
    ) -> Result<Self, JsValue> {
        let command = argument::read(&command.js_value(), Command::from_json)?;
        let (after, now) = (place(after), javascript::moment(now));
        self.follow();
        let (engine, Commands { bus, .. }) = self.parts();
        let mut past = Past::new(engine.log(), after);
        let outcome = bus.decide(&mut past, engine.log().epoch_at(after), now, &command);
        let edit = core::Edit::add(after, past.into_events());
        self.check()?;
        match outcome.map_err(with_code(Code::DispatchFailed))? {
            command::Outcome::Rejected(reason) => Err(Code::ForkRefused.error(reason)),
            command::Outcome::Accepted { .. } => self.fork_of(&[edit]),
        }
    }

    /// Returns the pending commands in the order of their dispatch. A command that the rules no
    /// longer allow stays among them, without events, until the server refuses it too.
    pub fn pending(&self) -> Result<Vec<Ts<Pending>>, JsValue> {
        self.commands.outbox.pending().map(|pending| out(&Pending::from(pending))).collect()
    }

    /// Returns the commands that were confirmed since the last call, at most the latest 1,000.
    #[wasm_bindgen(js_name = drainConfirmed)]
    pub fn drain_confirmed(&mut self) -> Result<Vec<Ts<Pending>>, JsValue> {
        self.commands.confirmed.drain(..).map(|pending| out(&Pending::from(&pending))).collect()
    }

    /// The last position that was read. Later events belong to pending commands. For confirmed rows
    /// only, use `queryAt` with this position.
    #[wasm_bindgen(getter)]
    pub fn confirmed(&self) -> f64 {
        number(self.commands.outbox.position())
    }

    /// Records that the server accepted a command, and the positions of its events. The predicted
    /// events stay until the log is read up to there. Returns true if this settles the command.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    pub fn accepted(&mut self, key: &str, positions: Vec<f64>) -> Result<bool, JsValue> {
        let positions: Vec<_> = positions.iter().copied().map(place).collect();
        let (engine, Commands { bus, outbox, .. }) = self.parts();
        let is_settled = outbox.accepted(engine, bus, (key, &positions)).is_some();
        self.check()?;
        Ok(is_settled)
    }

    /// Removes the events of a command that the server refused, and decides the later commands
    /// again. Returns true if the command was pending.
    pub fn refused(&mut self, key: &str) -> Result<bool, JsValue> {
        let (engine, Commands { bus, outbox, .. }) = self.parts();
        let was_pending = outbox.refused(engine, bus, key).is_some();
        self.check()?;
        Ok(was_pending)
    }
}

impl Engine {
    /// Changes what is predicted for commands that were sent.
    pub(crate) fn predict<T>(
        &mut self,
        change: impl FnOnce(&mut Predictions, &mut Ahead<'_>) -> T,
    ) -> T {
        self.follow();
        let (engine, Commands { bus, outbox, predictions, .. }) = self.parts();
        change(predictions, &mut Ahead { engine, bus, outbox })
    }

    /// Runs `take` without predicted events in the log, then decides pending commands again.
    pub(crate) fn take<T>(
        &mut self,
        take: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        let (engine, Commands { bus, outbox, predictions, confirmed, confirmed_head, .. }) =
            self.parts();
        let (taken, more) = outbox.confirmed(engine, bus, |engine| {
            let taken = take(engine);
            confirmed_head.set(engine.head());
            taken
        });
        predictions.settle(&mut Ahead { engine, bus, outbox });
        confirmed.extend(more);
        confirmed.drain(..confirmed.len().saturating_sub(MOST_CONFIRMED));
        self.check()?;
        Ok(taken)
    }
}

/// A decider whose functions are written in JavaScript.
struct Decider {
    source: String,
    functions: Functions,
    confirmed_head: Rc<Cell<Position>>,
    /// Keeps writers of events from choosing two streams with one digest.
    seed: u64,
}

impl Decider {
    /// Returns a digest of 53 bits for each beginning of a stream, from the empty one. A kept state
    /// is named by its digest, so no change of the log has to be reported to it.
    fn digests(&self, stream: &[Event<'_>]) -> Vec<f64> {
        let mut hasher = DefaultHasher::new();
        self.seed.hash(&mut hasher);
        let later = stream.iter().map(|event| {
            (event.event_type, event.version, &*event.data).hash(&mut hasher);
            exact(hasher.finish() >> 11)
        });
        std::iter::once(0.0).chain(later).collect()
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
        stream: &[Event<'_>],
        command_type: &str,
        data: Json<'_>,
    ) -> Result<Decision, DispatchError> {
        let (name, digests) = (stream.first().map_or("", |it| it.subject), self.digests(stream));
        let confirmed = stream.partition_point(|it| it.position <= self.confirmed_head.get());
        let events = written(stream.get(self.functions.folded(name, &digests)..).unwrap_or(&[]));
        let mut command = String::from("{\"type\":");
        quote(command_type, &mut command);
        command.push_str(",\"stream\":");
        quote(name, &mut command);
        command.extend([",\"data\":", data.text(), "}"]);
        let decided =
            self.functions.decide(&command, &events, &JsValue::UNDEFINED, &digests, confirmed);
        decided.map_err(|error| message(&error)).and_then(|decided| read(&decided)).map_err(
            |problem| DispatchError::Undecided { command_type: command_type.to_owned(), problem },
        )
    }
}

/// Returns the events of a stream as one JSON text.
fn written(stream: &[Event<'_>]) -> String {
    let mut out = String::from("[");
    for event in stream {
        out.push_str(if out.len() > 1 { ",{\"type\":" } else { "{\"type\":" });
        quote(event.event_type, &mut out);
        // Writing to a String cannot fail.
        let _ = write!(out, ",\"version\":{},\"data\":{}}}", event.version, event.data);
    }
    out.push(']');
    out
}

/// Reads the answer of the JavaScript functions.
fn read(decided: &str) -> Result<Decision, String> {
    let decided = Json::parse(decided).map_err(|error| error.to_string())?;
    if let Some(reason) = decided.as_str() {
        return Ok(Err(reason.into_owned()));
    }
    let draft = |event: Json<'_>| {
        let mut parts = event.elements();
        let event_type = parts.next()?.as_str()?.into_owned();
        Some(Draft { event_type: event_type.into(), data: parts.next()?.text().to_owned() })
    };
    Ok(Ok(decided.elements().filter_map(draft).collect()))
}
