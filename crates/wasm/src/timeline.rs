//! An engine's views at positions other than the playhead's.

use everview_core::{Timestamp, WhyError};
use everview_sync::javascript::{AtTime, Cell, Diff, RowHistory, Why};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::{Engine, number, place, values};
use crate::error::{Code, with_code};
use crate::reading::refused;
use crate::values::{out, out_rows};

/// The number of changes that `history` returns by default.
const DEFAULT_CHANGES: usize = 100;

/// The number of contributions that `why` returns by default.
const DEFAULT_CONTRIBUTIONS: usize = 20;

#[wasm_bindgen]
impl Engine {
    /// Returns the position at which the views hold no event from after a time, such as
    /// `2026-01-31T12:00:00Z`, and how many earlier events they lack there because these came late.
    /// `orderByTime` brings those in.
    ///
    /// Throws `argument-invalid`, also for a time before the snapshot that the engine went on from.
    #[wasm_bindgen(js_name = atTime)]
    pub fn at_time(&mut self, time: &str) -> Result<Ts<AtTime>, JsValue> {
        let time: Timestamp = time.parse().map_err(with_code(Code::ArgumentInvalid))?;
        let at = self.take(|engine| engine.log().at_time(time))?;
        let missing =
            || Code::ArgumentInvalid.error(format_args!("the events up to {time} are not kept"));
        out(&AtTime::from(at.ok_or_else(missing)?))
    }

    /// Returns what differs between a view at two positions. New rows have no `before`, and removed
    /// rows have no `after`. The playhead stays where it is. It takes time for the changes between
    /// the positions, not for the whole log.
    ///
    /// Throws `view-unknown`.
    pub fn diff(&mut self, view: &str, from: f64, to: f64) -> Result<Ts<Diff>, JsValue> {
        let diff = self.ask(|engine| engine.diff(view, place(from), place(to)))?;
        out_rows(&Diff::from(diff.map_err(refused)?), self.engine().nested_columns(view))
    }

    /// Returns the latest changes to a row up to the playhead, 100 by default. For a table view it
    /// takes time for the events of the row. For a derived view it goes back event by event until
    /// it has found them.
    ///
    /// Throws `view-unknown`.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    pub fn history(
        &mut self,
        view: &str,
        key: Vec<Ts<Cell>>,
        latest: Option<f64>,
    ) -> Result<Ts<RowHistory>, JsValue> {
        let latest = latest.map_or(DEFAULT_CHANGES, argument::count);
        let key = values(&key)?;
        let history = self.ask(|engine| engine.history(view, &key, latest))?;
        out_rows(&RowHistory::from(history.map_err(refused)?), self.engine().nested_columns(view))
    }

    /// Returns the events that made a cell what it is at the playhead. In a derived view, it also
    /// returns the rows from which the cell was computed, the largest contributions first: at most
    /// `most`, 20 by default, and the number of the others.
    ///
    /// Throws `view-unknown`, `row-unknown` and, for a column, `query-invalid`.
    ///
    /// Contributions are ranked by absolute size, but a `MIN` or `MAX` begins with its own value.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    pub fn why(
        &mut self,
        view: &str,
        key: Vec<Ts<Cell>>,
        column: &str,
        most: Option<f64>,
    ) -> Result<Ts<Why>, JsValue> {
        let most = most.map_or(DEFAULT_CONTRIBUTIONS, argument::count);
        let key = values(&key)?;
        let why = self.ask(|engine| engine.why(view, &key, column, most))?;
        out(&Why::from(why.map_err(unexplained)?))
    }

    /// Returns the first position from `from` to `to` at which the view has a row that meets an SQL
    /// condition, if any. Going forwards, that is where it became true; going back, where it was
    /// last true. It looks at each event, so a long way can be searched in parts.
    ///
    /// Throws `view-unknown` and `query-invalid`.
    pub fn bisect(
        &mut self,
        view: &str,
        condition: &str,
        from: f64,
        to: f64,
    ) -> Result<Option<f64>, JsValue> {
        let from = place(from);
        let to = place(to);
        let found = self.ask(|engine| engine.bisect(view, condition, from, to))?;
        Ok(found.map_err(refused)?.map(number))
    }

    /// Returns the position of the next event from `from` to `to`, which may lead back, that
    /// changes the view or, with a key, that row. Returns undefined if there is none.
    ///
    /// Throws `view-unknown`.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    #[wasm_bindgen(js_name = nextChange)]
    pub fn next_change(
        &mut self,
        view: &str,
        from: f64,
        to: f64,
        key: Option<Vec<Ts<Cell>>>,
    ) -> Result<Option<f64>, JsValue> {
        let key = key.as_deref().map(values).transpose()?;
        let from = place(from);
        let to = place(to);
        let found = self.ask(|engine| engine.next_change(view, key.as_deref(), from, to))?;
        Ok(found.map_err(refused)?.map(number))
    }

    /// Returns the position of the next event from `from` to `to`, which may lead back, that meets
    /// an SQL condition, such as `type = 'OrderPaid' AND data.total > 100`. Returns undefined if
    /// there is none.
    ///
    /// Throws `query-invalid`.
    #[wasm_bindgen(js_name = nextEvent)]
    pub fn next_event(
        &mut self,
        condition: &str,
        from: f64,
        to: f64,
    ) -> Result<Option<f64>, JsValue> {
        let found = self.ask(|engine| engine.next_event(condition, place(from), place(to)))?;
        Ok(found.map_err(with_code(Code::QueryInvalid))?.map(number))
    }
}

fn unexplained(error: WhyError) -> JsValue {
    match error {
        WhyError::View(error) => refused(error),
        WhyError::NoRow { .. } => Code::RowUnknown.error(error),
        _ => Code::QueryInvalid.error(error),
    }
}
