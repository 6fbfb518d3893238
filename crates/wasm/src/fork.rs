//! Forks of an engine's log, and events that arrive late.

use everview_core::{self as core, CompareError, Position};
use everview_sync::javascript::{self, Answer, Diff, Edit, Inserted, Query, ReadOptions};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, place};
use crate::error::{Code, with_code};
use crate::reader::Reader;
use crate::reading::{read, refused};
use crate::values::{out, out_rows};

#[wasm_bindgen]
impl Engine {
    /// Reads a whole input whose events belong after a position of the log, as if they had arrived
    /// there. The views are rewound to it and replayed, which takes time for the events after it.
    /// Events that the log already has are dropped. A later playhead stays at its event.
    ///
    /// Throws `insert-refused`; nothing has changed then. Faulty records are reported in `intake`,
    /// and the rest is read.
    pub fn insert(
        &mut self,
        after: f64,
        bytes: &[u8],
        options: Option<Ts<ReadOptions>>,
    ) -> Result<Ts<Inserted>, JsValue> {
        let mut reader = Reader::new(options)?;
        let inserted = match reader.begin(bytes)? {
            Some(reader) => self.take(|engine| engine.insert_read(place(after), reader, bytes))?,
            None => Ok(core::Inserted::default()),
        };
        self.fit_budget();
        out(&Inserted::from(inserted.map_err(with_code(Code::InsertRefused))?))
    }

    /// Returns a fork: an engine whose log has these edits, in order of position. The engines are
    /// independent, but share the memory of what they have in common. To change an event, replace
    /// it: `{ after: 16, dropped: 1, events: [{ ...engine.event(17), data }] }`.
    ///
    /// Throws `fork-refused`.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    pub fn fork(&mut self, edits: Vec<Ts<Edit>>) -> Result<Engine, JsValue> {
        let edit = |edit: &Ts<Edit>| argument::read(&edit.js_value(), Edit::from_json);
        let edits: Vec<_> = edits.iter().map(edit).collect::<Result<_, _>>()?;
        self.fork_of(&edits)
    }

    /// Returns what differs between a view at a position here and at a position of a related
    /// engine: a fork of this one, the engine it was forked from, or another fork of that. It takes
    /// time for what changed in either engine since their logs parted.
    ///
    /// Throws `view-unknown`, and `fork-refused` if the engines have nothing in common.
    #[wasm_bindgen(js_name = diffWith)]
    pub fn diff_with(
        &mut self,
        view: &str,
        position: f64,
        other: &mut Engine,
        #[wasm_bindgen(js_name = otherPosition)] other_position: f64,
    ) -> Result<Ts<Diff>, JsValue> {
        let there = (other.engine(), place(other_position));
        let diff = self.ask(|engine| engine.diff_with(view, place(position), there))?;
        other.check()?;
        let diff = diff.map_err(|error| match error {
            CompareError::View(error) => refused(error),
            error => Code::ForkRefused.error(error),
        })?;
        out_rows(&Diff::from(diff), self.engine().nested_columns(view))
    }

    /// Answers a query at another position than the playhead's. The playhead stays where it is.
    ///
    /// Throws as `query` does.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    #[wasm_bindgen(js_name = queryAt)]
    pub fn query_at(
        &mut self,
        position: f64,
        query: Ts<Query>,
        now: Option<f64>,
    ) -> Result<Ts<Answer>, JsValue> {
        let position: Position = place(position);
        let now = now.map(javascript::moment);
        let query = read(&query)?;
        let result = self.ask(|engine| engine.query_at(position, &query, now))?;
        out_rows(&Answer::from(result.map_err(refused)?), self.engine().nested_columns(&query.view))
    }
}

impl Engine {
    pub(crate) fn fork_of(&mut self, edits: &[core::Edit]) -> Result<Self, JsValue> {
        let fork = self.ask(|engine| engine.fork(edits))?.map_err(with_code(Code::ForkRefused))?;
        let mut fork = Self::from(fork);
        fork.budget = self.budget;
        Ok(fork)
    }
}
