//! Notices about inputs, and sorting events by time.

use everview_core::{ProjectError, Quarantined};
use everview_sync::definitions::sources;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::engine::Engine;
use crate::error::{Code, with_code};

/// The maximum number of quarantined events that are quoted for one view.
const MAX_QUOTED: usize = 10;

#[wasm_bindgen]
impl Engine {
    /// Returns notices about the inputs, a sentence each: what was dropped or guessed, events that
    /// are not in the order of their times, names in views that match no event, and warnings about
    /// views. `intake` has the refused records.
    ///
    /// An engine that starts from a snapshot or syncs part of a log reports only the names that differ in case or
    /// punctuation.
    pub fn notices(&mut self) -> Result<Vec<String>, JsValue> {
        app_notices(self, false)
    }

    /// Returns the types of events that no view reads, in the order of their first events.
    #[wasm_bindgen(js_name = ignoredTypes)]
    pub fn ignored_types(&mut self) -> Vec<String> {
        self.engine().ignored_types().map(|(event_type, _)| event_type.to_owned()).collect()
    }

    /// Sorts the events by their times, for inputs that are newest first or shuffled.
    ///
    /// Throws `storage-failed`.
    #[wasm_bindgen(js_name = orderByTime)]
    pub fn order_by_time(&mut self) -> Result<(), JsValue> {
        self.take(everview_core::Engine::order_by_time)?.map_err(with_code(Code::StorageFailed))
    }
}

/// Returns [`Engine::notices`] for an application, which may have declared its events.
///
/// @internal
#[wasm_bindgen(js_name = appNotices)]
pub fn app_notices(engine: &mut Engine, has_event_schemas: bool) -> Result<Vec<String>, JsValue> {
    engine.ask(|engine| {
        let noticed = engine.notices().iter().map(ToString::to_string);
        let order = engine.log().out_of_order().map(|found| found.to_string());
        let unmatched = sources::unmatched_in_app(engine, has_event_schemas);
        let warnings = engine.warnings().into_iter().map(|warning| warning.to_string());
        noticed
            .chain(order)
            .chain(unmatched.iter().map(ToString::to_string))
            .chain(warnings)
            .collect()
    })
}

/// Returns a sentence for each of the first events that each view has quarantined.
///
/// @internal
#[wasm_bindgen(js_name = quarantineNotices)]
pub fn quarantine_notices(engine: &mut Engine) -> Vec<String> {
    let engine = &*engine.engine();
    let mut quoted_views = Vec::new();
    let mut sentences = Vec::new();
    for Quarantined { position, view, error } in engine.quarantine() {
        let quoted = quoted_views.iter().filter(|it| **it == view).count();
        if error.behind().is_some() || quoted == MAX_QUOTED {
            continue;
        }
        let Some(event) = engine.log().get(*position) else { continue };
        let (verb, effect) = match error {
            ProjectError::Refused(_) => ("thrown at", ", and holds back the rest of that stream"),
            _ => ("quarantined", ""),
        };
        quoted_views.push(view);
        sentences.push(format!(
            "the view `{view}` has {verb} the event `{}` of `{}` (id {}, position {}){effect}: {error}",
            event.event_type,
            event.subject,
            event.id,
            position.get()
        ));
    }
    sentences
}
