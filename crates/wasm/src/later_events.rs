//! The engine's side of `npm/src/engine/releases/`, which finds the events of later releases. Programs have no access to it.

#![expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]

use std::fmt::Write as _;

use everview_core::Position;
use everview_core::command::EventStore;
use everview_core::json::quote;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::engine::{Engine, place};

/// Returns the confirmed events after a position as the JSON of a list of `EventSample`s. Without a position, it has
/// all events, and one sample stands for those with the same fields.
///
/// @internal
#[wasm_bindgen(js_name = eventSamples)]
pub fn event_samples(engine: &Engine, after: Option<f64>) -> String {
    let log = engine.inner.log();
    let last = engine.commands.outbox.position();
    let each = |after| (place(after).get() + 1..=last.get()).map(|it| vec![Position::new(it)]);
    let groups = after.map_or_else(|| log.group_by_shape(last), |after| each(after).collect());
    let mut json = String::from("[");
    for positions in groups {
        let Some(event) = positions.first().and_then(|first| log.get(*first)) else { continue };
        // An event that cannot be upcast is quarantined anyway.
        let Ok(upcast) = EventStore::upcast(&engine.inner, &event) else { continue };
        let (event_type, data) = upcast
            .as_ref()
            .map_or((event.event_type, &*event.data), |draft| (&*draft.event_type, &*draft.data));
        json.push_str(if json.len() == 1 { "{\"type\":" } else { ",{\"type\":" });
        quote(event_type, &mut json);
        json.push_str(",\"data\":");
        quote(data, &mut json);
        json.push_str(",\"positions\":[");
        for position in positions {
            // Writing to a String cannot fail.
            let _ = write!(json, "{},", position.get());
        }
        json.pop();
        json.push_str("]}");
    }
    json + "]"
}

/// Returns [`everview_core::Engine::later_versions`].
///
/// @internal
#[wasm_bindgen(js_name = laterVersions)]
pub fn later_versions(
    engine: &Engine,
    #[wasm_bindgen(unchecked_param_type = "readonly string[]")] declared: Vec<String>,
) -> Vec<String> {
    engine.inner.later_versions(&declared).into_iter().map(String::from).collect()
}

/// Returns [`everview_core::Engine::names_type`].
///
/// @internal
#[wasm_bindgen(js_name = namesType)]
pub fn names_type(engine: &Engine, event_type: &str) -> bool {
    engine.inner.names_type(event_type)
}

/// Returns the stream of the event at a position.
///
/// @internal
#[wasm_bindgen(js_name = streamAt)]
pub fn stream_at(engine: &Engine, position: f64) -> Option<String> {
    engine.inner.log().stream_at(place(position)).map(String::from)
}

/// Quarantines the events at these positions, in place of the last call's. Returns the views that lack one.
///
/// @internal
#[wasm_bindgen(js_name = setLaterEvents)]
pub fn set_later_events(engine: &mut Engine, positions: Vec<f64>) -> Result<Vec<String>, JsValue> {
    let positions = positions.iter().copied().map(place).collect();
    engine.follow();
    engine.take(|engine| {
        // Views in the past have to have folded the events too.
        let playhead = engine.position();
        engine.set_later_events(positions);
        engine.seek(engine.head());
        let views = engine.views_behind_later_events().into_iter().map(String::from).collect();
        engine.seek(playhead);
        views
    })
}
