//! Notices about inputs, and sorting events by time.

use everview_core::Quarantined;
use everview_sync::definitions::sources;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::engine::Engine;
use crate::error::{Code, with_code};

/// The maximum number of exceptions that are quoted for one view.
const MAX_EXCEPTIONS: usize = 10;

#[wasm_bindgen]
impl Engine {
    /// Returns notices about the inputs, a sentence each: what was dropped or guessed, events that
    /// are not in the order of their times, names in views that match no event, and warnings about
    /// views. `intake` has the refused records.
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
#[wasm_bindgen(js_name = appNotices, skip_typescript)]
pub fn app_notices(engine: &mut Engine, has_event_schemas: bool) -> Result<Vec<String>, JsValue> {
    let posted: Vec<_> = engine.predict(|predictions, _| predictions.notices().collect());
    engine.ask(|engine| {
        let noticed = engine.notices().iter().map(ToString::to_string);
        let order = engine.log().out_of_order().map(|found| found.to_string());
        let unmatched = sources::unmatched_in_app(engine, has_event_schemas);
        let warnings = engine.warnings().into_iter().map(|warning| warning.to_string());
        noticed
            .chain(order)
            .chain(unmatched.iter().map(ToString::to_string))
            .chain(warnings)
            .chain(posted)
            .collect()
    })
}

/// Returns a sentence for each of the first exceptions of a function view.
#[wasm_bindgen(js_name = viewExceptions, skip_typescript)]
pub fn view_exceptions(engine: &mut Engine, view: &str) -> Vec<String> {
    let engine = &*engine.engine();
    let sentence = |Quarantined { position, error, .. }: &Quarantined| {
        let event = engine.log().get(*position)?;
        Some(format!(
            "the view `{view}` has thrown at the event `{}` of `{}` (id {}, position {}), and holds back the rest of that stream: {error}",
            event.event_type,
            event.subject,
            event.id,
            position.get()
        ))
    };
    let thrown = engine.quarantine().filter(|it| it.view == view && it.behind().is_none());
    thrown.filter_map(sentence).take(MAX_EXCEPTIONS).collect()
}
