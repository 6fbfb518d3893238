//! The local log of `everview-sync`, whose records `keep/local-log.ts` stores. Programs have no access to this.

#![expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays and texts over")]

use everview_core::DispatchError;
use everview_sync::javascript::{Command, Outcome, moment};
use everview_sync::local_log::{self, Author, DraftError, LocalLog, UndoPart};
use js_sys::{Array, Reflect};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::commands::undecided;
use crate::engine::{Engine, number, place};
use crate::error::{Code, with_code};
use crate::reader::{IntakeMark, Reader};
use crate::values::out;

/// Returns the events after a position up to another one as NDJSON, with all their attributes.
///
/// @internal
#[wasm_bindgen(js_name = eventLines)]
pub fn event_lines(engine: &Engine, after: f64, last: f64) -> Vec<u8> {
    local_log::event_lines(&engine.inner, place(after), place(last)).into_bytes()
}

/// The steps of a local log. Its members are those of `everview_sync::local_log::LocalLog`.
///
/// @internal
#[wasm_bindgen]
#[derive(Debug)]
pub struct LocalSteps {
    log: LocalLog,
    critical_views: Vec<String>,
}

#[expect(missing_docs, reason = "`LocalLog` describes them")]
#[wasm_bindgen]
impl LocalSteps {
    #[wasm_bindgen(constructor)]
    pub fn new(release: Option<u32>, critical_views: Vec<String>) -> Result<LocalSteps, JsValue> {
        let log = LocalLog::new(release).map_err(with_code(Code::MappingInvalid))?;
        Ok(Self { log, critical_views })
    }

    #[wasm_bindgen(getter)]
    pub fn last(&self) -> u32 {
        self.log.last()
    }

    #[wasm_bindgen(getter)]
    pub fn damage(&self) -> Option<String> {
        self.log.damage().map(|damage| damage.to_string())
    }

    #[wasm_bindgen(getter)]
    pub fn seal(&self) -> Option<u32> {
        self.log.seal()
    }

    #[wasm_bindgen(js_name = canUndo)]
    pub fn can_undo(&self, engine: &Engine) -> bool {
        self.log.can_undo(engine.inner.log())
    }

    #[wasm_bindgen(getter, js_name = nextRedo)]
    pub fn next_redo(&self) -> Vec<u32> {
        self.log.next_redo()
    }

    #[wasm_bindgen(getter, js_name = storedDrafts)]
    pub fn stored_drafts(&self) -> u32 {
        self.log.stored_drafts()
    }

    #[wasm_bindgen(getter, js_name = hasHistory)]
    pub fn has_history(&self) -> bool {
        self.log.has_uncertain_authors()
    }

    #[wasm_bindgen(getter, js_name = laterAfter)]
    pub fn later_after(&self) -> Option<f64> {
        self.log.later_after().map(number)
    }

    #[wasm_bindgen(getter)]
    pub fn edition(&self) -> u32 {
        self.log.edition()
    }

    #[wasm_bindgen(js_name = authorAt, unchecked_return_type = "'known' | 'later' | 'uncertain'")]
    pub fn author_at(&self, position: f64) -> JsValue {
        JsValue::from_str(match self.log.author_at(place(position)) {
            Author::Known => "known",
            Author::Later => "later",
            Author::Uncertain => "uncertain",
        })
    }

    /// Takes the record as bytes, since a string would get three times its length in the module.
    pub fn apply(
        &mut self,
        engine: &mut Engine,
        number: u32,
        record: Option<Vec<u8>>,
    ) -> Result<(), JsValue> {
        let text = record.as_deref().and_then(|bytes| str::from_utf8(bytes).ok());
        engine.load(text.map_or(0, str::len), |engine| self.log.apply(engine, number, text))?;
        engine.end_load();
        Ok(())
    }

    #[wasm_bindgen(js_name = noteMissing)]
    pub fn note_missing(&mut self, number: u32) {
        self.log.note_missing(number);
    }

    #[wasm_bindgen(js_name = beginBatch)]
    pub fn begin_batch(&mut self, engine: &mut Engine, id: &str) -> Result<(), JsValue> {
        self.log.begin_batch(engine.engine(), id).map_err(|damage| refused(damage.into()))
    }

    #[wasm_bindgen(js_name = endBatch)]
    pub fn end_batch(&self, engine: &mut Engine) -> Result<(), JsValue> {
        engine.ask(|engine| self.log.end_batch(engine))
    }

    #[wasm_bindgen(js_name = setUndoPart)]
    pub fn set_undo_part(&mut self, is_undone: bool, name: Option<String>) {
        self.log.set_undo_part(if is_undone {
            name.map_or_default(UndoPart::Named)
        } else {
            UndoPart::Never
        });
    }

    #[wasm_bindgen(js_name = draftCommand, unchecked_return_type = "[string | undefined, Outcome]")]
    pub fn draft_command(
        &mut self,
        engine: &mut Engine,
        command: &JsValue,
        expected: Option<String>,
        now: f64,
    ) -> Result<Array, JsValue> {
        let command = (argument::read(command, Command::from_json)?, expected);
        let critical: Vec<&str> = self.critical_views.iter().map(String::as_str).collect();
        let (engine, commands) = engine.parts();
        let draft =
            self.log.draft_command(engine, &mut commands.bus, command, moment(now), &critical);
        let (record, outcome) = draft.map_err(refused)?;
        Ok(Array::of2(&record.into(), &out(&Outcome::from(outcome))?.js_value()))
    }

    /// Ends the input that `holdPart` has given to a reader. Returns its record, and what it adds.
    #[wasm_bindgen(js_name = draftInput, unchecked_return_type = "[string | undefined, unknown]")]
    pub fn draft_input(
        &mut self,
        engine: &mut Engine,
        reader: &mut Reader,
    ) -> Result<Array, JsValue> {
        let engine = &mut engine.inner;
        let before = IntakeMark::of(engine);
        let record = reader.whole_input()?.map_or(Ok(None), |it| self.log.draft_input(engine, it));
        let added = before.added_since(engine, reader.doubtful_order(engine, before))?;
        Ok(Array::of2(&record.map_err(refused)?.into(), &added))
    }

    #[wasm_bindgen(js_name = draftUndo)]
    pub fn draft_undo(&mut self, engine: &Engine) -> Result<Option<String>, JsValue> {
        self.log.draft_undo(&engine.inner).map_err(refused)
    }

    #[wasm_bindgen(js_name = draftRedo)]
    pub fn draft_redo(&mut self, steps: Vec<String>) -> Result<Option<String>, JsValue> {
        self.log.draft_redo(&steps.iter().map(String::as_str).collect::<Vec<_>>()).map_err(refused)
    }

    #[wasm_bindgen(js_name = draftSeal)]
    pub fn draft_seal(&mut self, is_sealed: bool) -> Option<String> {
        self.log.draft_seal(is_sealed)
    }

    #[wasm_bindgen(js_name = cacheHead)]
    pub fn cache_head(&self) -> Option<String> {
        self.log.cache_head()
    }

    #[wasm_bindgen(js_name = takeRewound)]
    pub fn take_rewound(&mut self) -> Option<f64> {
        self.log.take_rewound().map(number)
    }

    pub fn restore(&mut self, head: &str) -> bool {
        self.log.restore(head)
    }
}

fn refused(error: DraftError) -> JsValue {
    let code = match error {
        DraftError::Dispatch(invalid @ DispatchError::InvalidCommand { .. }) => {
            return undecided(invalid);
        }
        DraftError::Dispatch(DispatchError::NoDecider { .. }) => Code::CommandUnknown,
        DraftError::Dispatch(DispatchError::KeyReused { .. }) => Code::KeyReused,
        DraftError::Dispatch(DispatchError::BreaksView { .. }) => Code::CommandBreaksView,
        DraftError::Dispatch(_) => Code::CommandUndecided,
        DraftError::Unstorable { .. } => Code::ArgumentInvalid,
        DraftError::Diverged { .. } => Code::StreamsDiverged,
        DraftError::Sealed => Code::LogAdopted,
        DraftError::Damaged(_) => Code::StorageFailed,
    };
    let thrown = code.error(&error);
    let (name, detail) = match &error {
        DraftError::Dispatch(DispatchError::BreaksView { view, .. }) => ("view", view.into()),
        DraftError::Diverged { streams } => {
            ("streams", streams.iter().map(JsValue::from).collect::<Array>().into())
        }
        _ => return thrown,
    };
    // Setting a property of a fresh object cannot fail.
    let _ = Reflect::set(&thrown, &name.into(), &detail);
    thrown
}
