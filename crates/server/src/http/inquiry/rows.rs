//! Rows for the dashboard. Those of a long view are found by a query, which takes turns with other work.

use everview_core::{Answer, Engine, Position, Read, View};
use everview_protocol::definitions::slices::quoted;
use everview_protocol::inquiry::diff::diff_page;
use everview_protocol::inquiry::question::{MOST_ASKED, SHORT_VIEW};
use everview_protocol::inquiry::rows::{RowCache, definition, has_text, page_of};
use everview_protocol::inquiry::saved::saved;
use everview_protocol::session::{DiffPage, DiffQuery, RowsQuery, ViewPage, ViewQuery};

use super::{Inquired, unanswerable};
use crate::http::Problem;
use crate::views::PointInTime;

/// The most rows of a long view that are listed in another order, or by a filter.
const LISTED: usize = 10_000;

/// The most events between the two positions of a difference.
const COMPARED: u64 = 100_000;

/// The first step towards a page.
enum PagePlan {
    Done(Option<ViewPage>),
    Scan(Read),
}

impl Inquired {
    pub(super) async fn page(&self, mut query: ViewQuery) -> Result<Option<ViewPage>, Problem> {
        query.count = query.count.min(MOST_ASKED.try_into().unwrap_or(u32::MAX));
        let (asked, is_latest) = (query.clone(), self.at.is_none());
        let plan = self.run(move |engine| match plan(engine, &asked)? {
            // Only the latest rows can be scanned in turns.
            PagePlan::Scan(read) if !is_latest => {
                let answer = engine.query(&read, None)?;
                Ok::<_, Problem>(PagePlan::Done(scanned(engine, &asked, answer)))
            }
            plan => Ok(plan),
        });
        match plan.await?? {
            PagePlan::Done(page) => Ok(page),
            PagePlan::Scan(read) => {
                let (answer, _) = self.node.views.query(read).await??;
                self.run(move |engine| scanned(engine, &query, answer)).await
            }
        }
    }

    pub(super) async fn file(&self, query: RowsQuery) -> Result<Option<String>, Problem> {
        let file = self.run(move |engine| match engine.view(&query.rows.view) {
            Some(view) if is_long(view) => Err(unanswerable(format!(
                "expected at most {SHORT_VIEW} rows, found {}: download them from /views/{}",
                view.len(),
                view.name()
            ))),
            _ => Ok(saved(&mut RowCache::default(), engine, &query)),
        });
        file.await?
    }

    pub(super) async fn diff(&self, query: DiffQuery) -> Result<Option<DiffPage>, Problem> {
        let (from, to) = (query.from.unwrap_or(query.to), query.to);
        let far = move || {
            unanswerable(format!(
                "the node compares only nearby positions, and events {from} and {to} are too far apart"
            ))
        };
        if COMPARED < from.abs_diff(to) {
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
}

fn is_long(view: View<'_>) -> bool {
    SHORT_VIEW < view.len() as u64
}

fn is_plain(query: &ViewQuery) -> bool {
    query.sort.is_none() && query.filter.trim().is_empty()
}

fn plan(engine: &Engine, query: &ViewQuery) -> Result<PagePlan, Problem> {
    let Some(view) = engine.view(&query.view) else { return Ok(PagePlan::Done(None)) };
    let end = query.first.saturating_add(query.count.into());
    let end = usize::try_from(end).unwrap_or(usize::MAX);
    // A table sorts all its keys when it is first read in order, so its first rows are scanned for.
    if !is_long(view) || is_plain(query) && (view.is_derived() || LISTED < end) {
        let query = ViewQuery { filter: query.filter.trim().into(), ..query.clone() };
        let page = RowCache::default().page(engine, &query, definition(engine, &query.view));
        return Ok(PagePlan::Done(page));
    }
    if view.key_columns() == 0 {
        return Err(unanswerable(format!(
            "the node neither sorts nor filters more than {SHORT_VIEW} rows that do not show their keys"
        )));
    }
    let columns = view.columns();
    let sort = query.sort.iter().filter(|sort| columns.contains(&sort.column));
    let sort = sort.map(|it| quoted(&it.column) + if it.is_descending { " DESC" } else { "" });
    let keys = columns.iter().take(view.key_columns()).map(|column| quoted(column));
    let mut read = Read::new(&query.view).order(sort.chain(keys).collect::<Vec<_>>().join(", "));
    read.limit = Some(end.clamp(1, LISTED));
    if !query.filter.trim().is_empty() {
        // `LIKE` knows the cases of ASCII only. Its rows are looked at again.
        let part = |letter: char| match letter {
            '%' | '_' | '!' => format!("!{letter}"),
            '\'' => "''".into(),
            _ if letter.is_ascii() => letter.into(),
            _ => "_".into(),
        };
        let pattern: String = query.filter.trim().chars().map(part).collect();
        let like = |column: &String| format!("{} LIKE '%{pattern}%' ESCAPE '!'", quoted(column));
        read = read.filter(columns.iter().map(like).collect::<Vec<_>>().join(" OR "));
        read.limit = Some(LISTED);
    }
    Ok(PagePlan::Scan(read))
}

/// Returns the page with the rows that a scan has found.
fn scanned(engine: &Engine, query: &ViewQuery, answer: Answer) -> Option<ViewPage> {
    let view = engine.view(&query.view)?;
    let (filter, mut rows) = (query.filter.trim().to_lowercase(), answer.rows);
    rows.retain(|row| has_text(row, &filter));
    let (matching, is_cut) = match (is_plain(query), filter.is_empty()) {
        (true, _) => (view.len(), false),
        (false, true) => (LISTED, true),
        (false, false) => (rows.len(), answer.next.is_some()),
    };
    let shown = rows.into_iter().skip(query.first.try_into().unwrap_or(usize::MAX));
    let keyed =
        |row: everview_core::Row| (row.iter().take(view.key_columns()).cloned().collect(), row);
    let shown = shown.take(query.count as usize).map(keyed).collect();
    let page = page_of(engine, query, (shown, matching), definition(engine, &query.view))?;
    let (position, digest) = (answer.as_of.position.get(), answer.as_of.digest.to_string());
    Some(ViewPage { position, digest, is_cut, ..page })
}
