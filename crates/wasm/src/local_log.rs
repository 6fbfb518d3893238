//! Drafts the records of a local log, which `keep/local-log.ts` stores. Programs have no access to this.
//!
//! A draft is the NDJSON that a command or an input would add after the confirmed events. It leaves
//! the log as it was: the tab that writes a record reads it back as every other tab does.

use everview_core::command::Outbox;
use everview_core::{self as core, DispatchError, Position};
use everview_sync::client::Predictions;
use everview_sync::event_line;
use everview_sync::javascript::{Command, Outcome, moment};
use js_sys::{Array, Reflect};
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen::{JsCast as _, JsValue};

use crate::argument;
use crate::commands::undecided;
use crate::engine::{Engine, exact, place};
use crate::error::{Code, with_code};
use crate::reader::{IntakeMark, Reader};
use crate::values::out;

/// Returns the events after a position up to another one as NDJSON, with all their attributes.
///
/// @internal
#[wasm_bindgen(js_name = eventLines)]
pub fn event_lines(engine: &Engine, after: f64, last: f64) -> Vec<u8> {
    lines(&engine.inner, place(after), place(last)).into_bytes()
}

/// Decides a command. Returns the lines of its events, their number, and its outcome. Without a
/// decider, its events are the `expected` ones.
///
/// @internal
#[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
#[wasm_bindgen(js_name = draftCommand, unchecked_return_type = "[string, number, Outcome]")]
pub fn draft_command(
    engine: &mut Engine,
    command: &JsValue,
    expected: Option<String>,
    now: f64,
    #[wasm_bindgen(unchecked_param_type = "readonly string[]")] critical_views: Vec<String>,
) -> Result<Array, JsValue> {
    let command = argument::read(command, Command::from_json)?;
    engine.follow();
    let (inner, commands) = engine.parts();
    let after = commands.outbox.position();
    inner.rewind(after);
    let bus = &mut commands.bus;
    let mut outcome = Outbox::new(inner).dispatch(inner, bus, moment(now), &command);
    if let (Err(DispatchError::NoDecider { .. }), Some(events)) = (&outcome, expected) {
        let command = Predictions::expecting(bus, command, events);
        outcome = Outbox::new(inner).dispatch(inner, bus, moment(now), &command);
    }
    let draft = draft_after(inner, after);
    let checked = check_views(inner, after, &critical_views);
    // This shows the predicted events again.
    engine.take(|_| ())?;
    let outcome = outcome.map_err(|error| match error {
        DispatchError::InvalidCommand { .. } => undecided(error),
        DispatchError::NoDecider { .. } => Code::CommandUnknown.error(error),
        DispatchError::KeyReused { .. } => Code::KeyReused.error(error),
        _ => Code::CommandUndecided.error(error),
    })?;
    let draft = checked.and(draft)?;
    draft.push(&out(&Outcome::from(outcome))?.js_value());
    Ok(draft)
}

/// Reads the chunks of a whole input. Returns the lines of its new events, their number, and what it has added.
///
/// @internal
#[wasm_bindgen(js_name = draftInput, unchecked_return_type = "[string, number, unknown]")]
pub fn draft_input(
    engine: &mut Engine,
    reader: &mut Reader,
    chunks: &Array,
) -> Result<Array, JsValue> {
    engine.follow();
    engine.take(|engine| {
        let after = engine.head();
        let before = IntakeMark::of(engine);
        for chunk in chunks.iter() {
            reader.in_slices(chunk.unchecked_ref(), &mut |reader, slice| {
                engine.receive(reader, slice);
                Ok(())
            })?;
        }
        if let Some(reader) = reader.begin(&[])? {
            engine.finish(reader);
        }
        let draft = draft_after(engine, after);
        engine.rewind(after);
        let draft = draft?;
        draft.push(&before.added_since(engine)?);
        Ok(draft)
    })?
}

/// Returns the lines after a position and their number. A record stays for ever, so this makes sure
/// that they can be read back: a decider's event may be too large for that.
fn draft_after(engine: &core::Engine, after: Position) -> Result<Array, JsValue> {
    let lines = lines(engine, after, engine.head());
    let count = engine.head().get() - after.get();
    let mut copy = core::Engine::default();
    let mapping = core::Mapping::cloud_events();
    let mut reader = core::Reader::new(core::Format::Ndjson, &mapping, "/input", copy.limits())
        .map_err(with_code(Code::MappingInvalid))?;
    copy.receive(&mut reader, lines.as_bytes());
    copy.finish(&mut reader);
    if copy.head().get() != count {
        let reason = copy.intake().refusals.first().map(|refusal| format!(": {}", refusal.reason));
        let reason = reason.unwrap_or_default();
        return Err(Code::ArgumentInvalid.error(format!("an event cannot be stored{reason}")));
    }
    Ok(Array::of2(&lines.into(), &exact(count).into()))
}

/// Removes the events after a position. Returns an error if a view could not take them.
fn check_views(
    engine: &mut core::Engine,
    after: Position,
    critical: &[String],
) -> Result<(), JsValue> {
    let critical: Vec<&str> = critical.iter().map(String::as_str).collect();
    let playhead = engine.position().min(after);
    engine.seek(engine.head());
    let checked = engine.check_appended(after, &critical);
    engine.rewind(after);
    engine.seek(playhead);
    let Some(breakage) = checked.map_err(with_code(Code::CommandUndecided))? else { return Ok(()) };
    let view = JsValue::from(&breakage.view);
    let error = Code::CommandBreaksView.error(DispatchError::from(breakage));
    // Setting a property of a fresh object cannot fail.
    let _ = Reflect::set(&error, &"view".into(), &view);
    Err(error)
}

fn lines(engine: &core::Engine, after: Position, last: Position) -> String {
    let events = engine.log().after(after).take_while(|event| event.position <= last);
    events.map(|event| event_line(&event)).collect()
}
