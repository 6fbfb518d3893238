//! Building new views while the old ones go on answering.

use everview_sync::javascript::{Progress, Rehearsal};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, parse};
use crate::error::{Code, with_code};
use crate::values::out;

#[wasm_bindgen]
impl Engine {
    /// Begins to build the views of a definitions file. The present views go on answering until
    /// `build` has caught up. Only new and changed views are folded. A build that is under way is
    /// cancelled.
    ///
    /// Throws `definitions-invalid`; nothing has changed then.
    #[wasm_bindgen(js_name = beginDefine)]
    pub fn begin_define(&mut self, definitions: &str) -> Result<(), JsValue> {
        let definitions = parse(definitions)?;
        let begun = self.ask(|engine| engine.begin_define(&definitions))?;
        begun.map_err(with_code(Code::DefinitionsInvalid))
    }

    /// Folds this many more events, or all, into the views that are being built. Once none are
    /// left, the new views replace the old ones at the same playhead. The last call also computes
    /// new derived views.
    ///
    /// Throws `definitions-invalid` if a view outgrows its budget; the old views stay then.
    pub fn build(&mut self, events: Option<f64>) -> Result<Ts<Progress>, JsValue> {
        let events = events.map_or(usize::MAX, argument::count);
        let built = self.ask(|engine| {
            let was_building = engine.building().is_some();
            let progress = engine.build(events);
            engine.build_error().filter(|_| was_building).cloned().map_or(Ok(progress), Err)
        })?;
        out(&Progress::from(built.map_err(with_code(Code::DefinitionsInvalid))?))
    }

    /// Sets the bytes that one view may take, 1 GiB at first. A view that outgrows them fails, and
    /// reading it throws `view-failed` until it is defined again.
    #[wasm_bindgen(js_name = setViewBudget)]
    pub fn set_view_budget(&mut self, bytes: f64) {
        self.inner.set_view_budget(argument::count(bytes) as u64);
    }

    /// Returns the progress of the views that are being built, if any are.
    pub fn building(&mut self) -> Result<Option<Ts<Progress>>, JsValue> {
        self.engine().building().map(|progress| out(&Progress::from(progress))).transpose()
    }

    /// Cancels the views that are being built.
    #[wasm_bindgen(js_name = cancelDefine)]
    pub fn cancel_define(&mut self) {
        self.engine().cancel_define();
    }

    /// Begins to build the views as they were defined before. Returns false if there are none.
    /// Their rows were kept, so `build` folds only the events since then.
    #[wasm_bindgen(js_name = undoDefine)]
    pub fn undo_define(&mut self) -> bool {
        self.engine().undo_define()
    }

    /// Returns what other definitions would make of the events that are set aside. It folds all
    /// events into the views that differ, and changes nothing.
    ///
    /// Throws `definitions-invalid`.
    pub fn rehearse(&mut self, definitions: &str) -> Result<Ts<Rehearsal>, JsValue> {
        let definitions = parse(definitions)?;
        let rehearsal = self.ask(|engine| engine.rehearse(&definitions))?;
        out(&Rehearsal::from(rehearsal.map_err(with_code(Code::DefinitionsInvalid))?))
    }
}
