//! Commands whose events are shown before the server has decided them.

use std::rc::Rc;

use everview_core::command::{CommandBus, MessageError, Outbox, Past, RejectionReason};
use everview_core::json::Json;
use everview_core::{self as core, DispatchError, command};
use everview_sync::client::{Ahead, Predictions};
use everview_sync::javascript::{self, Command, Outcome, Pending};
use js_sys::Reflect;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::decider::{Decider, DeciderDefinition, DeciderEnvironment};
use crate::engine::{Engine, number, place};
use crate::error::{Code, message, with_code};
use crate::values::out;

/// The maximum number of confirmed commands that are kept for `drainConfirmed`.
const MAX_CONFIRMED: usize = 1_000;

/// The pending commands of an engine, and their deciders.
#[derive(Debug)]
pub(crate) struct PendingCommands {
    pub(crate) bus: CommandBus,
    pub(crate) outbox: Outbox,
    predictions: Predictions,
    /// True if there is a decider.
    pub(crate) decides: bool,
    /// The confirmed commands that `drainConfirmed` has not returned yet.
    confirmed: Vec<command::Pending>,
    pub(crate) environment: Rc<DeciderEnvironment>,
}

impl PendingCommands {
    pub(crate) fn beside(engine: &core::Engine) -> Self {
        Self {
            bus: CommandBus::new(),
            outbox: Outbox::new(engine),
            predictions: Predictions::default(),
            decides: false,
            confirmed: Vec::new(),
            environment: Rc::new(DeciderEnvironment::at(engine.head())),
        }
    }
}

#[wasm_bindgen]
impl Engine {
    /// Adds a decider for all its types of commands. One from `defineApp` checks the data by its
    /// schemas, and sees upcast events.
    ///
    /// Throws `argument-invalid`, also if one of the types has a decider already.
    #[wasm_bindgen(js_name = registerDecider)]
    pub fn register_decider(&mut self, decider: &DeciderDefinition) -> Result<(), JsValue> {
        let decider = Decider::new(decider, Rc::clone(&self.commands.environment))
            .map_err(|error| Code::ArgumentInvalid.error(message(&error)))?;
        self.commands.bus.register(decider).map_err(with_code(Code::ArgumentInvalid))?;
        self.commands.decides = true;
        Ok(())
    }

    /// Decides a command as the server will presumably do, and shows its events at once, after
    /// those that were read. Unless it is rejected, the command is then pending: it is decided
    /// again whenever events are read, and confirmed once the server's events of it are among them.
    /// `now` is the time of its events, as from `Date.now()`.
    ///
    /// Throws `command-invalid` if the schema of an application refuses the data, and
    /// `dispatch-failed` if no decision is reached.
    ///
    /// The engine recognises a command's events by the decider's `source` and the IDs `command/KEY/1`, `command/KEY/2`
    /// and so on. If your server uses other IDs, call `engine.accepted(key, positions)` with its response. If the
    /// server rejects the command, call `engine.refused(key)` to remove the optimistic events.
    ///
    /// `diff(view, engine.confirmed, engine.head)` returns the rows that pending commands change. `store` and
    /// `snapshot` contain only confirmed events.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    pub fn dispatch(&mut self, command: Ts<Command>, now: f64) -> Result<Ts<Outcome>, JsValue> {
        let command = argument::read(&command.js_value(), Command::from_json)?;
        let now = javascript::moment(now);
        self.follow();
        let (engine, PendingCommands { bus, outbox, .. }) = self.parts();
        let outcome = outbox.dispatch(engine, bus, now, &command);
        self.check()?;
        out(&Outcome::from(outcome.map_err(undecided)?))
    }

    /// Returns a fork in which a command was dispatched after a position. Its events come there,
    /// and the later events follow as before. `command.key` must be new. The fork has no deciders
    /// until they are registered. The decider reads the rows of that position.
    ///
    /// Throws as `dispatch` does, and `fork-refused` if the command is rejected there or the log
    /// does not hold the position.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    #[wasm_bindgen(js_name = forkWith)]
    pub fn fork_with(
        &mut self,
        after: f64,
        command: Ts<Command>,
        now: f64,
    ) -> Result<Self, JsValue> {
        let command = argument::read(&command.js_value(), Command::from_json)?;
        let after = place(after);
        let now = javascript::moment(now);
        self.follow();
        let (engine, PendingCommands { bus, .. }) = self.parts();
        let playhead = engine.position();
        engine.seek(after);
        let mut past = Past::new(engine.log(), after).with_views(engine);
        let outcome = bus.decide(&mut past, engine.log().epoch_at(after), now, &command);
        let edit = core::Edit::add(after, past.into_events());
        engine.seek(playhead);
        self.check()?;
        match outcome.map_err(undecided)? {
            command::Outcome::Rejected(reason) => {
                Err(Code::ForkRefused.error(RejectionReason::split(&reason).message))
            }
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
        let (engine, PendingCommands { bus, outbox, .. }) = self.parts();
        let is_settled = outbox.accepted(engine, bus, (key, &positions)).is_some();
        self.check()?;
        Ok(is_settled)
    }

    /// Removes the events of a command that the server refused, and decides the later commands
    /// again. Returns true if the command was pending.
    pub fn refused(&mut self, key: &str) -> Result<bool, JsValue> {
        let (engine, PendingCommands { bus, outbox, .. }) = self.parts();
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
        let (engine, PendingCommands { bus, outbox, predictions, .. }) = self.parts();
        change(predictions, &mut Ahead { engine, bus, outbox })
    }

    /// Runs `change` on views that have all confirmed events and no predicted ones.
    pub(crate) fn change(&mut self, change: &mut dyn FnMut(&mut core::Engine)) {
        self.follow();
        // The only error is one of spilled data, which stays and is thrown by the next call.
        let _ = self.take_confirmed(change);
    }

    /// Runs `take` on settled views, like [`Engine::take_confirmed`].
    pub(crate) fn take<T>(
        &mut self,
        take: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        self.end_load();
        self.take_confirmed(take)
    }

    /// Runs `take` without predicted events in the log, then decides pending commands again.
    pub(crate) fn take_confirmed<T>(
        &mut self,
        take: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        let (engine, PendingCommands { bus, outbox, predictions, confirmed, environment, .. }) =
            self.parts();
        let (taken, more) = outbox.confirmed(engine, bus, |engine| {
            let taken = take(engine);
            environment.confirmed.set(engine.head());
            taken
        });
        predictions.settle(&mut Ahead { engine, bus, outbox });
        confirmed.extend(more);
        confirmed.drain(..confirmed.len().saturating_sub(MAX_CONFIRMED));
        self.check()?;
        Ok(taken)
    }
}

/// Throws `argument-invalid` unless an event can hold some JSON as its data.
///
/// @internal
#[wasm_bindgen(js_name = requireData)]
pub fn require_data(json: &str) -> Result<(), JsValue> {
    // The event is one more level of nesting.
    Json::parse(&format!("[{json}]")).map(drop).map_err(|error| {
        Code::ArgumentInvalid.error(format!("the command cannot be stored: {}", error.problem))
    })
}

/// Returns the error for a command without a decision.
pub(crate) fn undecided(error: DispatchError) -> JsValue {
    let DispatchError::InvalidCommand { error: MessageError::Invalid { field, .. }, .. } = &error
    else {
        return Code::DispatchFailed.error(error);
    };
    let invalid = Code::CommandInvalid.error(&error);
    // Setting a property of a fresh object cannot fail.
    let _ = Reflect::set(&invalid, &"field".into(), &field.into());
    invalid
}

/// Throws `argument-invalid` if an expected change of a row names no row.
///
/// @internal
#[wasm_bindgen(js_name = requireExpectedRows)]
pub fn require_expected_rows(engine: &Engine, stream: &str, expected: &str) -> Result<(), JsValue> {
    let problem = Predictions::unusable_row(&engine.inner, stream, expected);
    problem.map_or(Ok(()), Err).map_err(with_code(Code::ArgumentInvalid))
}
