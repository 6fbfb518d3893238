//! Queries over the views of an engine.

#![expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]

use everview_core as core;
use everview_core::ReadError;
use everview_sync::javascript::{self, Answer, Batch, Explain, Index, Query, Violation};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::Engine;
use crate::error::{Code, with_code};
use crate::values::{out, out_rows};

#[wasm_bindgen]
impl Engine {
    /// Answers a query at the playhead. With `now`, as from `Date.now()`, the result includes its age.
    ///
    /// Throws `view-unknown`, `query-invalid` and `cursor-refused`.
    pub fn query(&mut self, query: Ts<Query>, now: Option<f64>) -> Result<Ts<Answer>, JsValue> {
        let now = now.map(javascript::moment);
        let engine = self.engine();
        let read = read(&query)?;
        let result = engine.query(&read, now).map_err(refused)?;
        out_rows(&Answer::from(result), engine.nested_columns(&read.view))
    }

    /// Returns the number of source rows of a view that quarantined events make stale. Above 0, the rows of
    /// the view may be wrong.
    ///
    /// Throws `view-unknown` and `view-failed`.
    #[wasm_bindgen(js_name = countStale)]
    pub fn count_stale(&mut self, view: &str) -> Result<f64, JsValue> {
        let engine = self.engine();
        engine.readable_view(view).map_err(refused)?;
        Ok(crate::engine::exact(engine.count_stale(&core::Selection::new(view)) as u64))
    }

    /// Runs a query and returns how it finds its rows.
    ///
    /// Throws as `query` does.
    pub fn explain(&mut self, query: Ts<Query>) -> Result<Ts<Explain>, JsValue> {
        out(&Explain::from(self.engine().explain(&read(&query)?).map_err(refused)?))
    }

    /// Computes aggregates, such as `COUNT(*) AS orders, SUM(total) AS revenue`, over the rows that
    /// a query finds. The result has one row.
    ///
    /// Throws as `query` does.
    pub fn aggregate(
        &mut self,
        query: Ts<Query>,
        aggregates: &str,
        now: Option<f64>,
    ) -> Result<Ts<Answer>, JsValue> {
        let now = now.map(javascript::moment);
        let selection = read(&query)?.into();
        out_found(self.engine().find_aggregates(&selection, aggregates, now).map_err(refused)?)
    }

    /// Subscribes to a query. Returns the number for `poll`, which first returns every row as new.
    ///
    /// Throws as `query` does.
    ///
    /// Its `where` cannot have a subquery.
    pub fn subscribe(&mut self, query: Ts<Query>) -> Result<f64, JsValue> {
        let number = self.engine().subscribe(&read(&query)?).map_err(refused)?;
        Ok(crate::engine::exact(number))
    }

    /// Returns the net changes to the result of a subscribed query since the last poll, or
    /// undefined if nothing changed. A row that now meets the condition is new, and one that no
    /// longer does is gone.
    ///
    /// Throws `subscription-unknown`, and as `query` does if the views were defined anew.
    pub fn poll(
        &mut self,
        subscription: f64,
        now: Option<f64>,
    ) -> Result<Option<Ts<Batch>>, JsValue> {
        let now = now.map(javascript::moment);
        let number = crate::engine::place(subscription).get();
        if !self.engine().has_news(number).map_err(refused)? {
            return Ok(None);
        }
        let engine = self.engine();
        let batch = engine.poll(number, now).map_err(refused)?;
        if batch.deltas.is_empty() {
            return Ok(None);
        }
        let nested = engine.nested_columns(engine.subscribed_view(number).unwrap_or_default());
        out_rows(&Batch::from(batch), nested).map(Some)
    }

    /// Polls a subscription, and returns only whether the result changed, also in its order. That
    /// is quicker than `poll` for a program that then reads the rows again.
    ///
    /// Throws as `poll` does.
    #[wasm_bindgen(js_name = pollChanged)]
    pub fn poll_changed(&mut self, subscription: f64) -> Result<bool, JsValue> {
        self.engine().poll_changed(crate::engine::place(subscription).get()).map_err(refused)
    }

    /// Ends a subscription. Returns false if there is none with this number.
    pub fn unsubscribe(&mut self, subscription: f64) -> bool {
        self.engine().unsubscribe(crate::engine::place(subscription).get())
    }

    /// Adds an index to those of the definitions. It is built when it is first read.
    ///
    /// Throws `definitions-invalid`.
    #[wasm_bindgen(js_name = addIndex)]
    pub fn add_index(&mut self, index: Ts<Index>) -> Result<(), JsValue> {
        let index = argument::read(&index.js_value(), Index::from_json)?;
        self.engine().add_index(&index.into()).map_err(with_code(Code::DefinitionsInvalid))
    }

    /// Returns the rows of a view that are equal in the columns of a unique index. All are kept.
    ///
    /// Throws `view-unknown`.
    pub fn violations(&mut self, view: &str) -> Result<Vec<Ts<Violation>>, JsValue> {
        let violations = self.engine().violations(view).map_err(refused)?;
        violations.into_iter().map(|violation| out(&Violation::from(violation))).collect()
    }
}

pub(crate) fn out_found(found: core::Found) -> Result<Ts<Answer>, JsValue> {
    let nested = found.columns.nested().to_vec();
    out_rows(&Answer::from(core::Answer::from(found)), nested)
}

pub(crate) fn read(query: &Ts<Query>) -> Result<core::Read, JsValue> {
    argument::read(&query.js_value(), Query::from_json).map(core::Read::from)
}

pub(crate) fn refused(error: ReadError) -> JsValue {
    let code = match error {
        ReadError::UnknownView { .. } | ReadError::Absent { .. } => Code::ViewUnknown,
        ReadError::Failed { .. } | ReadError::SelectFailed(_) => Code::ViewFailed,
        ReadError::Cursor(_) => Code::CursorRefused,
        ReadError::UnknownSubscription { .. } => Code::SubscriptionUnknown,
        ReadError::Stale(_) => Code::RowStale,
        _ => Code::QueryInvalid,
    };
    code.error(error)
}
