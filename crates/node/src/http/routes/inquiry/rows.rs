//! Rows for the dashboard.

use everview_core::{Engine, Position, Selection, Value};
use everview_protocol::inquiry::changes::{EventChanges, changes};
use everview_protocol::inquiry::diff::diff_page;
use everview_protocol::inquiry::grid::{self, Grid, found_page};
use everview_protocol::inquiry::question::{MOST_ASKED, SHORT_VIEW};
use everview_protocol::inquiry::rows::definition;
use everview_protocol::inquiry::saved;
use everview_protocol::session::{DiffPage, DiffQuery, RowsQuery, ViewPage, ViewQuery};

use super::{InquiryTarget, unanswerable};
use crate::http::Problem;
use crate::reads;
use crate::views::PointInTime;

/// The maximum number of events between the two positions of a difference.
const MAX_DIFF_EVENTS: u64 = 100_000;

/// Returns the rows of a query for a limited key, if that must not learn their keys.
fn with_hidden_keys(engine: &Engine, query: &ViewQuery) -> Option<Selection> {
    let view = engine.view(&query.view).filter(|it| it.failure().is_none())?;
    let rows =
        grid::selection(view, query).unwrap_or_else(|| Selection::new(view.name()).counted());
    Some(rows.without_sources()).filter(|rows| engine.hides_key(rows))
}

impl InquiryTarget {
    pub(super) async fn page(&self, mut query: ViewQuery) -> Result<Option<ViewPage>, Problem> {
        query.count = query.count.min(MOST_ASKED.try_into().unwrap_or(u32::MAX));
        let asked = query.clone();
        let rows = grid::rows(&query);
        let is_limited = self.is_limited;
        let selection = self.run(move |engine| {
            let view = engine.view(&asked.view).filter(|it| it.failure().is_none())?;
            let hidden = is_limited.then(|| with_hidden_keys(engine, &asked)).flatten();
            hidden.or_else(|| grid::selection(view, &asked))
        });
        let found = match selection.await? {
            // Unlike the list of a grid, this takes turns with other work.
            Some(all) => {
                let selection = all.skip(rows.start).limit(rows.len());
                let views = &self.node.views;
                let (mut found, _) =
                    reads::find(views, selection, self.at, None, self.past_engine).await?;
                if found.hides_key {
                    let number = |row: usize| [Value::text(&(row + 1).to_string())].into();
                    found.keys = rows.take(found.rows.len()).map(number).collect();
                }
                Some(found)
            }
            None => None,
        };
        let page = self.run(move |engine| {
            let definition = definition(engine, &query.view);
            match found {
                Some(found) => found_page(engine, &query, found, definition),
                None => Grid::default().page(engine, &query, definition),
            }
        });
        page.await
    }

    pub(super) async fn file(&self, query: RowsQuery) -> Result<Option<String>, Problem> {
        let is_limited = self.is_limited;
        let file = self.run(move |engine| match engine.view(&query.rows.view) {
            Some(view) if SHORT_VIEW < view.len() as u64 => Err(unanswerable(format!(
                "expected at most {SHORT_VIEW} rows, found {}: download them from /views/{}",
                view.len(),
                view.name()
            ))),
            _ => Ok(match with_hidden_keys(engine, &query.rows).filter(|_| is_limited) {
                Some(rows) => {
                    let found = engine.find(&rows, None).ok();
                    found.map(|it| saved::file_of(&it.columns, &it.rows, query.format))
                }
                None => saved::file(engine, &query),
            }),
        });
        file.await?
    }

    pub(super) async fn diff(&self, query: DiffQuery) -> Result<Option<DiffPage>, Problem> {
        let from = query.from.unwrap_or(query.to);
        let to = query.to;
        let far = move || {
            unanswerable(format!(
                "the node compares only nearby positions, and events {from} and {to} are too far apart"
            ))
        };
        if MAX_DIFF_EVENTS < from.abs_diff(to) {
            return Err(far());
        }
        let count = query.count.min(MOST_ASKED.try_into().unwrap_or(u32::MAX));
        let later = PointInTime::Position(Position::new(from.max(to)));
        let page = self.node.views.run_at(later, move |engine, _| {
            if from.min(to) < engine.log().base().get() {
                return Err(far());
            }
            let diff = engine.diff(&query.view, Position::new(from), Position::new(to)).ok();
            Ok(diff.and_then(|diff| diff_page(engine, &diff, &DiffQuery { count, ..query })))
        });
        page.await?
    }

    pub(super) async fn changes(&self, position: u64) -> Result<Option<EventChanges>, Problem> {
        let at = PointInTime::Position(Position::new(position));
        let found = self.node.views.run_at(at, move |engine, _| {
            if 0 < position && position <= engine.log().base().get() {
                return Err(unanswerable(format!(
                    "the node's rows begin with a snapshot that includes event {position}"
                )));
            }
            Ok(changes(engine, position))
        });
        found.await?
    }
}
