//! Keeps a transaction unwritten if DDL may have changed a table with it or before it.
//!
//! A migration can rewrite one table without any message, and update another one with messages. So the
//! catalogue is asked before each write. That is cheap, since only the versions of its rows are read.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Deserialize;
use tokio::time::sleep;

use super::database::SourceDatabase;
use super::error::SourceError;
use super::table::FollowedTable;
use crate::services::sources::SourceWatch;

const VERSIONS: &str = "
    WITH parts AS (SELECT $1::oid[]), objects AS (SELECT $2::oid[])
    SELECT json_build_object(
        'running', ARRAY(SELECT pg_snapshot_xip(pg_current_snapshot())::xid::text::int8),
        'next', pg_snapshot_xmax(pg_current_snapshot())::xid::text::int8,
        'versions', concat(count(*), ' ', sum(hashtextextended(xmin::text, 0)))
    )::text FROM (
        SELECT xmin FROM pg_class WHERE oid = ANY ((TABLE parts)::oid[])
        UNION ALL SELECT xmin FROM pg_index WHERE indrelid = ANY ((TABLE objects)::oid[]) AND indisunique
        UNION ALL SELECT xmin FROM pg_inherits WHERE inhparent = ANY ((TABLE parts)::oid[])
        UNION ALL SELECT xmin FROM pg_attribute WHERE attrelid = ANY ((TABLE objects)::oid[]) AND attnum > 0
        UNION ALL SELECT xmin FROM pg_enum WHERE enumtypid = ANY ((TABLE objects)::oid[])
        UNION ALL SELECT xmin FROM pg_namespace WHERE oid = ANY ((TABLE objects)::oid[])
        UNION ALL SELECT xmin FROM pg_publication_rel WHERE prrelid = ANY ((TABLE objects)::oid[])
        UNION ALL SELECT xmin FROM pg_publication
    ) described";

/// The backoffs while a commit is in the WAL but does not show yet, as when it waits for a standby.
const INITIAL_BACKOFF: Duration = Duration::from_millis(1);
const MAX_BACKOFF: Duration = Duration::from_millis(200);

/// The wait after which the status gives its cause.
const SILENT_WAIT: Duration = Duration::from_secs(1);
const STANDBY_PROBLEM: &str = "a commit waits for a synchronous standby, and is not shown before \
    PostgreSQL shows it: start the standby, or take it out of synchronous_standby_names";

pub(super) struct CatalogGuard {
    database: Arc<SourceDatabase>,
    /// The OIDs of the tables with their partitions, as an array of SQL.
    parts: String,
    /// The same for the tables with their schemas and the types of their columns.
    objects: String,
    versions: String,
    /// The transactions that the stream has begun since the last check.
    unchecked: Vec<u32>,
}

/// The catalogue at one moment.
#[derive(Deserialize)]
struct CatalogVersions {
    /// The transactions that it does not show: these, and all from `next` on.
    running: Vec<u32>,
    next: u32,
    versions: String,
}

fn array<'a>(oids: impl Iterator<Item = &'a u32>) -> String {
    format!("{{{}}}", oids.map(u32::to_string).collect::<Vec<_>>().join(","))
}

impl CatalogGuard {
    /// Begins to guard tables, unless they have changed already.
    pub(super) async fn new(
        database: Arc<SourceDatabase>,
        tables: &[FollowedTable],
    ) -> Result<Self, SourceError> {
        let mut guard = Self {
            database,
            parts: array(tables.iter().flat_map(|table| table.shape.part_oids())),
            objects: array(tables.iter().flat_map(|table| &table.objects)),
            versions: String::new(),
            unchecked: Vec::new(),
        };
        guard.versions = guard.ask().await?.versions;
        for table in tables {
            guard.database.check_unchanged(table).await?;
        }
        Ok(guard)
    }

    pub(super) fn note_transaction(&mut self, xid: u32) {
        self.unchecked.push(xid);
    }

    /// Returns [`SourceError::Changed`] if there was DDL, up to and with the transactions so far.
    pub(super) async fn check(&mut self, watch: &SourceWatch) -> Result<(), SourceError> {
        let mut backoff = INITIAL_BACKOFF;
        let start = Instant::now();
        let mut is_reported = false;
        loop {
            let CatalogVersions { running, next, versions } = self.ask().await?;
            if versions != self.versions {
                return Err(SourceError::Changed);
            }
            // The numbers of transactions wrap around.
            self.unchecked
                .retain(|xid| 0 <= xid.wrapping_sub(next).cast_signed() || running.contains(xid));
            if self.unchecked.is_empty() {
                if is_reported {
                    watch.report(|status| status.problem = None);
                }
                return Ok(());
            }
            if SILENT_WAIT < start.elapsed() && !std::mem::replace(&mut is_reported, true) {
                watch.report(|status| status.problem = Some(STANDBY_PROBLEM.into()));
            }
            sleep(backoff).await;
            backoff = MAX_BACKOFF.min(2 * backoff);
        }
    }

    async fn ask(&self) -> Result<CatalogVersions, SourceError> {
        self.database.ask(VERSIONS, &[&self.parts, &self.objects]).await
    }
}
