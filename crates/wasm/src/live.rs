//! The types of an engine that follows a server, and the commands that a program posts itself.

use everview_core::Outcome;
use everview_core::command::RejectionReason;
use everview_core::json::quote;
use everview_sync::client::CommandStage;
use everview_sync::javascript::{self, Command, moment};
use js_sys::Date;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::Engine;
use crate::error::Code;
use crate::values::out;

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
/** An `AbortSignal`. Projects without the types of browsers or Node.js do not know that name. */
export type Signal = typeof globalThis extends { AbortSignal: { prototype: infer Instance } } ? Instance : never;

/** The options of `connect`. */
export interface ConnectOptions {
    /**
     * The views as the text of a definitions file, TOML or JSON. By default, the server's views,
     * also when it gets new ones.
     */
    views?: string;
    /** An API key or a signed token. A function is called before each request, so it can renew one. */
    token?: string | (() => string | Promise<string>) | undefined;
    /** Ends the wait for the first events. It does not end the connection afterwards. */
    signal?: Signal | undefined;
    /** A listener as for `watch`, which is called from the start, so it learns why `connect` waits. */
    watch?: ((state: LiveState) => void) | undefined;
    /**
     * `snapshot` starts from the rows that the node has now, without the events before them. If that
     * is not possible, all events are loaded, and `notices` says why. By default `first`.
     */
    start?: "first" | "snapshot" | undefined;
}

/** The progress of a client that catches up, in positions of the server's log. */
export interface LoadProgress {
    /** The position up to which the events have arrived. */
    readonly loaded: number;
    /** The last position of the log. It may grow meanwhile. */
    readonly total: number;
}

/** The state of a live engine. */
export interface LiveState {
    /**
     * `live` while the server sends, `stale` when it has been silent for two seconds,
     * `reconnecting` while there is no connection, `closed` when the connection has ended for good.
     */
    readonly status: "live" | "stale" | "reconnecting" | "closed";
    /**
     * The time at which the server was last heard, as from `Date.now()`; undefined while it sends.
     */
    readonly since: number | undefined;
    /** The position of the server's last event that the engine has. */
    readonly position: number;
    /**
     * The number of times that events were removed because the server's log no longer has them, as
     * after a restored backup, or were moved behind earlier ones of another region, or because
     * streams have entered or left the slice. Rows that were read before may have changed then.
     */
    readonly rewinds: number;
    /** The number of times that all events were loaded anew, because they or their rows differed from the server's. */
    readonly reloads?: number;
    /** Present while the log is loaded, and while the engine is at least 1,000 events behind. */
    readonly progress?: LoadProgress;
    /** The address of the node that is followed, or was followed last. */
    readonly node: string;
    /** The cause of a wait for events or for a command, or what else is wrong. */
    readonly problem: string | undefined;
}

/** An engine that has every event of a server, and receives new ones as they happen. */
export interface Live extends Engine {
    /** The current state. It is a new object whenever a part of it has changed. */
    readonly state: LiveState;
    /**
     * Calls a function with each new state, also when events arrived. Returns a function that ends
     * this.
     */
    watch(listener: (state: LiveState) => void): () => void;
    /**
     * Sends a command, after all earlier ones. Returns the server's decision once the views have
     * its events. With a decider for it (`registerDecider`), the expected result shows at once.
     * While the server does not answer, the command is sent again with the same key, so that it is
     * done only once.
     *
     * Throws `closed`, `user-changed`, or the code of the server's answer if there is no decision.
     */
    send(command: Command): Promise<Outcome>;
    /** The same until `signal` makes it throw `aborted`. A command that was sent may still be done. */
    send(command: Command, options: { signal?: Signal | undefined }): Promise<Outcome>;
    /**
     * Returns the position in the server's log of the event at a position of this engine. The two
     * differ in a slice and with a filter. Undefined without such an event, and after `close`.
     */
    serverPosition(position: number): number | undefined;
    /**
     * Ends the connection. The engine stays usable until `free` is called, which also ends the
     * connection.
     */
    close(): void;
}
"#;

/// Shows a command that the program sends itself. Returns the outcome if its decider rejects it.
///
/// @internal
#[wasm_bindgen(js_name = showPosted)]
pub fn show_posted(
    engine: &mut Engine,
    #[wasm_bindgen(unchecked_param_type = "Command")] command: &JsValue,
    expected: Option<String>,
) -> Result<Option<Ts<javascript::Outcome>>, JsValue> {
    let command = argument::read(command, Command::from_json)?;
    let now = moment(Date::now());
    let reason = engine.predict(|predictions, ahead| {
        predictions.show(ahead, (command, expected), CommandStage::Posted, now)
    });
    engine.check()?;
    reason.map(|reason| out(&Outcome::Rejected(reason).into())).transpose()
}

/// Notes that a server has yet to name the user. Until then, deciders that ask for them predict nothing.
///
/// @internal
#[wasm_bindgen(js_name = forgetUser)]
pub fn forget_user(engine: &Engine) {
    engine.commands.environment.user.take();
}

/// Names the user of a backend, whom deciders see and who causes the predicted events.
///
/// @internal
#[wasm_bindgen(js_name = setUser)]
pub fn set_user(engine: &mut Engine, user: String) {
    engine.commands.outbox.set_user(Some(user.clone()));
    engine.commands.environment.user.replace(Some(user));
}

/// Notes how far such a command has come. Returns true if it is still shown.
///
/// @internal
#[wasm_bindgen(js_name = notePosted)]
pub fn note_posted(
    engine: &mut Engine,
    key: &str,
    #[wasm_bindgen(unchecked_param_type = "CommandStage")] stage: &str,
) -> Result<bool, JsValue> {
    let stage = javascript::CommandStage::parse(stage).ok_or_else(|| {
        Code::ArgumentInvalid.error(format_args!("expected a stage, found {stage}"))
    })?;
    Ok(engine.predict(|predictions, ahead| {
        predictions.note(ahead, key, stage);
        predictions.is_shown(key)
    }))
}

/// Returns the reasons for which deciders now reject pending commands: a JSON list of keys with reasons.
///
/// @internal
#[wasm_bindgen(js_name = predictedRejections)]
pub fn predicted_rejections(engine: &Engine) -> String {
    let mut json = String::from("[");
    for pending in engine.commands.outbox.pending() {
        if let Ok(Outcome::Rejected(reason)) = &pending.prediction {
            json.push_str(if json.len() == 1 { "[" } else { ",[" });
            quote(pending.command.idempotency_key.as_deref().unwrap_or_default(), &mut json);
            json.push(',');
            quote(RejectionReason::split(reason).message, &mut json);
            json.push(']');
        }
    }
    json + "]"
}

/// Returns a sentence for the last exception in the rules of each type of command.
///
/// @internal
#[wasm_bindgen(js_name = ruleExceptions)]
pub fn rule_exceptions(engine: &Engine) -> Vec<String> {
    let all = engine.commands.environment.exceptions.borrow();
    all.iter()
        .map(|(name, message)| format!("the rules of `{name}` have thrown: {message}"))
        .collect()
}
