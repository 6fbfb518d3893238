//! Makes those rows of the views stale for which the log lacks something of its source.
//!
//! Each node works this out from its own definitions and the source's state in the log. So a column that was
//! never copied grants nothing, however the definitions have come: by a release, another node or a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use everview_core::{Engine, Lineage, SourceGaps, UnknownCells, View};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::slices::OWNED;
use everview_sync::definitions::sources::{SourceTable, is_table_view};
use tokio::sync::watch;

use super::reliance::{Reliant, event_types_of, relying_on};
use crate::feed::{LogGaps, WHOLE_ROW};
use crate::slices::closing::RELATIONS;

/// The `max_lag` of a table that permissions read. It outlasts an ordinary failover of `PostgreSQL`.
const DEFAULT_MAX_LAG: Duration = Duration::from_mins(1);

type GapsOfViews = BTreeMap<String, SourceGaps>;

/// The facts from which the views thread knows the gaps of each view.
#[derive(Debug, Default)]
pub(crate) struct SourceMarks {
    pub(super) in_use: Arc<ParsedDefinitions>,
    /// The definitions whose views are being built.
    pub(super) coming: Option<Arc<ParsedDefinitions>>,
    pub(super) log: LogGaps,
    /// The time for which the log may have lacked changes. It is endless until the source has said otherwise.
    pub(super) lag: Duration,
    /// The places of the tables that are stale by their `max_lag`.
    pub(super) overdue: watch::Sender<Vec<String>>,
    /// False if appends fill the tables, as in development.
    has_source: bool,
    /// The gaps of the views, unless one of the other fields has changed.
    pub(super) cached: Option<Vec<(String, SourceGaps)>>,
}

impl SourceMarks {
    pub(crate) fn new(in_use: Arc<ParsedDefinitions>, log: LogGaps, has_source: bool) -> Self {
        Self { in_use, log, lag: Duration::MAX, has_source, ..Self::default() }
    }

    /// Returns the same marks for a log that lacks no changes because of time.
    pub(crate) fn without_lag(self) -> Self {
        Self { lag: Duration::ZERO, ..self }
    }

    /// Notes that no views are being built, so that those which were coming are in use or have failed.
    pub(super) fn end_build(&mut self, engine: &Engine) {
        if let Some(coming) = self.coming.take().filter(|it| it.views == *engine.definitions()) {
            self.in_use = coming;
            self.cached = None;
        }
    }

    /// Returns true if the views have other gaps than before.
    pub(super) fn mark(&mut self, engine: &mut Engine) -> bool {
        let gaps = self.cached.take().unwrap_or_else(|| {
            self.overdue.send_replace(self.overdue_tables(engine));
            self.gaps(engine).into_iter().collect()
        });
        engine.set_source_gaps(self.cached.insert(gaps))
    }

    fn overdue_tables(&self, engine: &Engine) -> Vec<String> {
        let grants = |table: &SourceTable| {
            let permissions = engine.basis(&RELATIONS);
            readers_of(engine, &table.place()).any(|view| permissions.names().any(|it| it == view))
        };
        let is_overdue = |table: &&SourceTable| match table.max_lag {
            Some(max_lag) => max_lag < self.lag,
            None => DEFAULT_MAX_LAG <= self.lag && grants(table),
        };
        let tables = self.in_use.tables.iter().filter(|_| self.has_source);
        tables.filter(is_overdue).map(SourceTable::place).collect()
    }

    fn gaps(&self, engine: &Engine) -> GapsOfViews {
        let mut all = GapsOfViews::new();
        let mut behind: Vec<_> = self.log.stale.keys().cloned().collect();
        behind.extend_from_slice(&self.overdue.borrow());
        let mut lineage = None;
        for table in self.in_use.tables.iter().filter(|_| self.has_source) {
            let lacks_rows = self.log.shown.lacks_rows(table) || self.log.coming.lacks_rows(table);
            if table.layout.is_some() {
                behind.extend(lacks_rows.then(|| table.place()));
                continue;
            }
            let copies = [&self.log.shown, &self.log.coming];
            // These readers are served rows that are merely behind, but an old label may pass a new condition.
            let mut relabeled = copies.iter().flat_map(|it| it.relabeled_columns(table));
            let may_reveal = relabeled.any(|column| {
                let lineage = lineage.get_or_insert_with(|| engine.lineage());
                relying_on(&self.in_use, lineage, table, Some(column))
                    .any(|(reliant, _)| matches!(reliant, Reliant::Visitors | Reliant::Groups))
            });
            for view in readers_of(engine, &table.place()).filter(|_| lacks_rows || may_reveal) {
                all.entry(view.into()).or_default().is_uncopied = true;
            }
            if copies
                .iter()
                .any(|it| it.lacking_columns(table).count() + it.unknown(table).count() > 0)
            {
                self.add_columns(
                    engine,
                    lineage.get_or_insert_with(|| engine.lineage()),
                    table,
                    &mut all,
                );
            }
        }
        for view in behind.iter().flat_map(|place| readers_of(engine, place)) {
            all.entry(view.into()).or_default().is_behind = true;
        }
        all
    }

    /// Adds the columns of a plain table that are not copied, and the unknown values that something relies on.
    fn add_columns(
        &self,
        engine: &Engine,
        lineage: &Lineage,
        table: &SourceTable,
        all: &mut GapsOfViews,
    ) {
        let mut columns = BTreeMap::<&str, Option<BTreeSet<u64>>>::new();
        let mut uncopied = BTreeSet::new();
        for copies in [&self.log.shown, &self.log.coming] {
            uncopied.extend(copies.lacking_columns(table).map(String::as_str));
            columns.extend(uncopied.iter().map(|column| (*column, None)));
            for (column, keys) in copies.unknown(table) {
                let named = Some(column.as_str()).filter(|it| *it != WHOLE_ROW);
                if relying_on(&self.in_use, lineage, table, named).next().is_some() {
                    let known = columns.entry(column).or_insert_with(|| Some(BTreeSet::new()));
                    *known = known.as_ref().zip(keys.as_ref()).map(|(known, keys)| known | keys);
                }
            }
        }
        for (column, keys) in columns {
            for view in readers_of(engine, &table.place()) {
                let reads = |event_type: &String| lineage.reads(view, event_type, column);
                let gaps = all.entry(view.into()).or_default();
                if column == WHOLE_ROW {
                    gaps.may_lack_rows = true;
                } else if view == table.name {
                    let keys = keys.as_ref().map(|keys| keys.iter().copied().collect());
                    gaps.unknown.push(UnknownCells { column: column.into(), keys });
                } else if uncopied.contains(column)
                    || relying_on(&self.in_use, lineage, table, Some(column))
                        .any(|(_, relied)| lineage.basis(relied).any(|it| it == view))
                {
                    // Nobody knows which rows of another view have got the value.
                    gaps.is_uncopied |= event_types_of(table).iter().any(reads);
                }
            }
        }
    }
}

/// Returns the table views that may depend on the table with a place such as `tables.issues`.
fn readers_of<'a>(engine: &'a Engine, place: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let types = place.strip_prefix("tables.");
    let types =
        types.map(|name| ["inserted", "updated", "deleted"].map(|it| format!("{name}.{it}")));
    // The view of owners reads every event type, but no later event changes the owner of a stream.
    let views = engine.views().filter(|view| !view.is_derived()).map(View::name);
    views.filter(|view| *view != OWNED).filter(move |view| match &types {
        Some(types) => types.iter().any(|it| engine.basis(&[view]).reads(it)),
        // The rows of an event table may have any type but those of plain tables.
        None => !is_table_view(engine, view),
    })
}
