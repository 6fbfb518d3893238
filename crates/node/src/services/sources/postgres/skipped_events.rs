//! Reports the events that their store has marked as skipped after the log took them.
//!
//! The publication of event tables has no updates, and an event cannot be taken back. So the rows are
//! read in short pages, round and round, and an operator learns which events the views have to ignore.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use everview_core::quote_name;
use postgres_protocol::escape::escape_literal;
use tokio::time::sleep;

use super::database::SourceDatabase;
use super::error::SourceError;
use super::table::FollowedTable;
use crate::services::Services;
use crate::views::source_of;

/// Archiving needs no report: the store's own projections keep what they have counted, too.
const FLAG: &str = "is_skipped";

const PAGE_ROWS: usize = 5_000;

/// The bounds of the interval between two pages, and its ratio to the time that they took.
const MIN_INTERVAL: Duration = Duration::from_secs(2);
const MAX_INTERVAL: Duration = Duration::from_secs(20);
const INTERVAL_FACTOR: u32 = 100;

/// A migration must not wait for a page.
const PAGE_TIMEOUT: &str = "SET statement_timeout = '1s'";

pub(super) struct SkippedEventSearch {
    name: String,
    /// The query for the rows, without a condition.
    rows: String,
    /// The value of `order` at which the last page ended.
    after: Option<String>,
    /// The ids of this round, and of the one before.
    found: BTreeSet<String>,
    found_before: BTreeSet<String>,
}

impl SkippedEventSearch {
    pub(super) fn of(table: &FollowedTable) -> Option<Self> {
        let layout = table.definition.layout.as_ref().filter(|it| it.flags.contains(&FLAG))?;
        let column = |name: &str| {
            let is_read = table.columns.iter().any(|it| it.name == name);
            is_read.then(|| quote_name(table.bindings.name_of(name)))
        };
        let rows = format!(
            "SELECT {} AS place, {} AS id, {} AS flag FROM {}",
            column(layout.order.first()?)?,
            column(layout.mapping.id.as_ref()?)?,
            column(FLAG)?,
            table.sql_name
        );
        let name = table.name().into();
        Some(Self {
            name,
            rows,
            after: None,
            found: BTreeSet::new(),
            found_before: BTreeSet::new(),
        })
    }

    async fn read_page(
        &mut self,
        database: &SourceDatabase,
        services: &Services,
    ) -> Result<(), SourceError> {
        let later = self.after.as_ref().map(|it| format!("WHERE place > {}", escape_literal(it)));
        let query = format!(
            "SELECT CASE count(*) WHEN {PAGE_ROWS} THEN max(place)::text END, \
                 array_agg(id::text) FILTER (WHERE flag AND id IS NOT NULL) \
             FROM (SELECT * FROM ({}) events {} ORDER BY place LIMIT {PAGE_ROWS}) page",
            self.rows,
            later.unwrap_or_default()
        );
        // Names cannot be parameters. These are quoted.
        // ast-grep-ignore: sql-from-text
        let row = database.cancel.during(database.client.query_typed_one(&query, &[])).await?;
        for id in row.try_get::<_, Option<Vec<String>>>(1)?.unwrap_or_default() {
            if services.node.writer.has_source_event(source_of(&self.name), id.clone()).await? {
                self.found.insert(id);
            }
        }
        self.after = row.try_get(0)?;
        if self.after.is_none() {
            self.found_before = std::mem::take(&mut self.found);
        }
        Ok(())
    }

    fn notice(&self) -> Option<String> {
        let mut ids = self.found.union(&self.found_before);
        let first = ids.next()?;
        Some(format!(
            "events.{}: events were marked with `{FLAG}` after the log took them, and still count: {}, \
             such as `{first}`. Exclude their ids with `when` in your views",
            self.name,
            1 + ids.count()
        ))
    }
}

/// Searches for as long as a session lasts.
pub(super) async fn report(
    mut searches: Vec<SkippedEventSearch>,
    primary: &SourceDatabase,
    services: &Services,
) -> Infallible {
    let mut connection = None;
    loop {
        let start = Instant::now();
        for search in &mut searches {
            let page = async {
                let database = match connection.take() {
                    Some(database) => database,
                    None => primary.another().await?,
                };
                database.run(PAGE_TIMEOUT).await?;
                search.read_page(&database, services).await.map(|()| database)
            };
            connection = page
                .await
                .inspect_err(|error| tracing::debug!("skipped events are not known: {error}"))
                .ok();
        }
        services.source.warn(
            "skipped events",
            searches.iter().filter_map(SkippedEventSearch::notice).collect(),
        );
        sleep((start.elapsed() * INTERVAL_FACTOR).clamp(MIN_INTERVAL, MAX_INTERVAL)).await;
    }
}
