//! The state with which a log begins if its backend has `start` or tables, and the events that bring their rows.
//!
//! The first event names each view that has got its rows, with a digest of its definition. Any other view would show
//! a partial total, so its rows are stale.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::json::{Json, quote};
use everview_core::rows::START_TYPE;
use everview_core::{
    Digest, Engine, Position, STATE_INDEX, SourceGaps, TableDefinition, View, ViewDefinition,
};

use super::catch_up::CatchUp;
use super::lists::parse;
use super::page::{PageProblem, unexpected};
use super::row_index::{RowEvent, RowIndex, RowPage, index_of, view_of};
use crate::client::{Client, Phase};
use crate::event_line::write_line;
use crate::wire::MirrorError;

/// The number of superseded row events from which the oldest fold into the state, unless there are more rows.
const MAX_SUPERSEDED: usize = 20_000;

/// The number of the latest events that stay as they are then.
const KEPT_EVENTS: u64 = 10_000;

/// The reason why a view has not taken its rows of a state.
#[derive(Debug)]
pub(super) enum Unfit {
    TakesNoRows,
    /// No row has this column.
    LacksColumn(String),
}

/// A problem with the call that has caused it.
type CallProblem = Box<(String, PageProblem)>;

fn declared<'e>(engine: &'e Engine, view: &str) -> Option<&'e TableDefinition> {
    match engine.definitions().view(view)? {
        ViewDefinition::Table(table) => Some(table),
        ViewDefinition::Query(_) => None,
    }
}

/// Returns a column that no row has. A row may leave out a value that is null, but a whole state should not.
fn lacking_column(engine: &Engine, view: &str, pages: &[RowPage<'_>]) -> Option<String> {
    let rows = || pages.iter().flat_map(|(rows, _)| rows.elements());
    rows().next()?;
    let mut columns = engine.view(view)?.columns().iter().filter(|name| *name != STATE_INDEX);
    columns.find(|name| rows().all(|row| row.get(name).is_none())).cloned()
}

/// Returns the first event. `rest` has the other members of its data.
fn start_event(until: u64, rest: &str) -> RowEvent {
    RowEvent { event_type: START_TYPE.into(), data: format!("{{\"until\":{until},{rest}") }
}

impl Client {
    /// Returns a digest of all that says what the rows of a view mean.
    fn definition_digest(&self, engine: &Engine, view: View<'_>) -> String {
        let mut parts: Vec<&str> = Vec::new();
        let table = declared(engine, view.name());
        if let Some(table) = table {
            parts.extend(table.key.iter().chain(&table.each).map(String::as_str));
            for (types, clause) in &table.on {
                parts.extend([&**types, clause.when.as_deref().unwrap_or_default()]);
                parts.extend(clause.delete.then_some("delete"));
                for pairs in [&clause.set, &clause.add, &clause.max, &clause.min] {
                    parts.extend(
                        pairs.iter().flat_map(|(name, value)| [&**name, value]).chain([""]),
                    );
                }
                parts.extend(clause.append.iter().flat_map(|(name, it)| [&**name, &it.value]));
            }
        }
        // The log has whole rows, of which such a view may show any columns.
        if !engine.has_only_rows(view.name()) {
            parts.extend(view.columns().iter().map(String::as_str));
        }
        let code = self.backend.shape.functions.iter().find(|(name, _)| name == view.name());
        parts.extend(code.map(|(_, code)| &**code));
        Digest::of(parts.join("\n").as_bytes()).to_string()
    }

    /// Returns the lines of the events by which the log gets the rows of a catch-up.
    pub(super) fn row_lines(
        &mut self,
        engine: &mut Engine,
        catch_up: &mut CatchUp,
    ) -> Result<String, CallProblem> {
        let mut events = Vec::new();
        let mut views = Vec::new();
        let mut empty = RowIndex::default();
        let index = if catch_up.is_first { &mut empty } else { &mut self.backend.rows };
        if !catch_up.is_first && !catch_up.lists.is_empty() {
            index.follow(engine.log());
        }
        let shape = &self.backend.shape;
        let state = catch_up.state.take();
        let of_start = |problem| Box::new((String::from("start"), problem));
        let rows = state
            .as_deref()
            .map(parse)
            .transpose()
            .map_err(of_start)?
            .and_then(|it| it.get("rows"));
        for (view, list) in rows.iter().flat_map(|rows| rows.members()) {
            // The backend may serve other releases of the page too.
            if shape.tables.iter().any(|table| *table == view) {
                continue;
            }
            if engine.key_fields(&view).is_none() {
                if engine.view(&view).is_some_and(|it| !it.is_derived()) {
                    self.backend.unfit_view = Some((view.into(), Unfit::TakesNoRows));
                }
                continue;
            }
            let of_view = |problem| Box::new((["start.rows.", &view].concat(), problem));
            if !list.text().starts_with('[') {
                return Err(of_view(unexpected("a list of rows", list)));
            }
            let pages = [(list, Json::NULL)];
            if !engine.has_only_rows(&view)
                && let Some(column) = lacking_column(engine, &view, &pages)
            {
                self.backend.unfit_view = Some((view.into(), Unfit::LacksColumn(column)));
                continue;
            }
            index.compare(engine, &view, &pages, true, &mut events).map_err(of_view)?;
            views.push(String::from(view));
        }
        for list in core::mem::take(&mut catch_up.lists) {
            let of_table = |problem| Box::new((["tables.", &list.view].concat(), problem));
            if !shape.lacks_pull && !engine.has_only_rows(&list.view) {
                return Err(of_table(PageProblem::TwoSources));
            }
            let pages = list.row_pages().map_err(of_table)?;
            index
                .compare(engine, &list.view, &pages, list.is_whole, &mut events)
                .map_err(of_table)?;
            if list.is_whole {
                let unlisted = &mut self.backend.unlisted_columns;
                unlisted.retain(|(view, _)| *view != list.view);
                let column = lacking_column(engine, &list.view, &pages);
                unlisted.extend(column.map(|column| (list.view.clone(), column)));
            }
            catch_up.tail.set_list_cursor(&list.view, list.cursor.clone());
            views.push(list.view);
        }
        let mut position = engine.head().get();
        if catch_up.is_first && !self.backend.origin.is_empty() {
            let start = self.start_members(engine, &views, rows.is_none());
            events.insert(0, start_event(events.len() as u64 + 1, &start));
            position = 0;
        }
        let mut lines = String::new();
        for (position, event) in (position + 1..).zip(&events) {
            event.write(position, &mut lines);
        }
        Ok(lines)
    }

    /// With `hasOtherViews`, a view that reads events needs no rows: it has all events, or begins now on purpose.
    fn start_members(&self, engine: &Engine, views: &[String], has_other_views: bool) -> String {
        let shape = &self.backend.shape;
        let has_all = !shape.has_start && !shape.lacks_pull;
        let mut json =
            format!(r#""hasAllEvents":{has_all},"hasOtherViews":{has_other_views},"views":{{"#);
        for view in views.iter().filter_map(|name| engine.view(name)) {
            json.push_str(if json.ends_with('{') { "" } else { "," });
            quote(view.name(), &mut json);
            json.extend([":\"", &self.definition_digest(engine, view), "\""]);
        }
        json + "}}"
    }

    /// Makes the rows of each view stale that the log has no state for, and asks once for a new state. Call it after
    /// each step. Returns true if that has changed the engine.
    #[doc(hidden)]
    pub fn check_states(&mut self, engine: &mut Engine) -> bool {
        if self.backend.origin.is_empty() || self.phase != Phase::Following {
            return false;
        }
        let start = engine.log().start();
        let start = start.as_deref().and_then(|start| Json::parse(start).ok());
        let has_others = start.and_then(|it| it.get("hasOtherViews")?.as_bool()).unwrap_or(true);
        let mut missing = Vec::new();
        for view in engine.views().filter(|view| !view.is_derived()) {
            let digest = self.definition_digest(engine, view);
            let is_missing = match start.and_then(|it| it.get("views")?.get(view.name())?.as_str())
            {
                Some(known) => known != digest,
                None => !has_others || engine.has_only_rows(view.name()),
            };
            missing.extend(is_missing.then(|| (String::from(view.name()), digest)));
        }
        let uncopied = SourceGaps { is_uncopied: true, ..SourceGaps::default() };
        let gaps: Vec<_> =
            missing.iter().map(|(view, _)| (view.clone(), uncopied.clone())).collect();
        let backend = &mut self.backend;
        let may_come =
            |it: &(String, String)| backend.shape.has_start || backend.shape.tables.contains(&it.0);
        if missing.iter().any(|it| may_come(it) && !backend.missing.contains(it)) {
            backend.must_begin_anew = true;
            backend.is_requested = true;
        }
        backend.missing = missing;
        self.call_backend();
        engine.set_source_gaps(&gaps)
    }

    /// Returns a sentence about the first view without a state, once a new one has not helped.
    pub(in crate::client) fn missing_state(&self) -> Option<String> {
        let backend = &self.backend;
        let (view, _) = backend.missing.first().filter(|_| !backend.must_begin_anew)?;
        let name = self.name_of(0);
        Some(match &backend.unfit_view {
            Some((unfit, Unfit::TakesNoRows)) if unfit == view => {
                format!(
                    "the view `{view}` takes no rows from `start`: make it a `TableView`, and call `with_rows`"
                )
            }
            Some((unfit, Unfit::LacksColumn(column))) if unfit == view => {
                format!(
                    "`start` of `{name}` has no `{column}` in any row of the view `{view}`: return each column, if only as null"
                )
            }
            _ if backend.shape.has_start => {
                format!(
                    "`start` of `{name}` has no rows for the view `{view}`: return a list for it, if only an empty one"
                )
            }
            _ => format!("`tables` of `{name}` has no function for the view `{view}`"),
        })
    }

    /// Returns true if the state may include a command that is still predicted.
    #[doc(hidden)]
    pub fn may_count_twice(&self) -> bool {
        self.queue.may_count_twice()
    }

    /// Returns true if the log has so many superseded rows that [`Client::fold_old_rows`] is due.
    #[doc(hidden)]
    pub fn has_old_rows(&self) -> bool {
        let (rows, superseded) = self.backend.rows.counts();
        MAX_SUPERSEDED.max(rows) < superseded && self.phase == Phase::Following && !self.has_news()
    }

    /// Folds all row events but the latest into the state, which lowers all positions. Other events stay. The engine
    /// must show the present, and no predictions.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Client::apply`].
    #[doc(hidden)]
    pub fn fold_old_rows(&mut self, engine: &mut Engine) -> Result<(), MirrorError> {
        let log = engine.log();
        let last = Position::new(log.head().get().saturating_sub(KEPT_EVENTS)).max(log.earliest());
        let start = log.start().unwrap_or_default();
        let mut index = RowIndex::default();
        let mut is_dropped = alloc::vec![false; index_of(log.head()) + 1];
        for event in log.after(Position::START).take_while(|event| event.position <= last) {
            if let Some(superseded) = index.add(&event) {
                is_dropped[index_of(superseded)] = true;
            }
            is_dropped[index_of(event.position)] = view_of(&event).is_some()
                && Json::parse(&event.data).is_ok_and(|data| data.get("row").is_none());
        }
        let count = is_dropped.iter().filter(|it| **it).count() as u64;
        let mut lines = String::new();
        start_event(last.get() - count, start.split_once(',').unwrap_or_default().1)
            .write(1, &mut lines);
        let kept =
            log.after(Position::new(1)).filter(|event| !is_dropped[index_of(event.position)]);
        for (position, event) in (2..).zip(kept) {
            if view_of(&event).is_some() {
                RowEvent { event_type: event.event_type.into(), data: event.data.into() }
                    .write(position, &mut lines);
            } else {
                write_line(&event.raw, &mut lines);
            }
        }
        self.backend.rows = RowIndex::default();
        self.queue.note_removal(count);
        let link = self.new_link();
        let Some(mirror) = &mut self.mirror else { return Ok(()) };
        // A rewind would keep the values of the dropped rows in memory.
        engine.clear().map_err(|error| MirrorError::Storage(error.to_string()))?;
        mirror.start_over(link);
        mirror.apply(engine)?;
        mirror.append_pulled(engine, &lines)
    }
}
