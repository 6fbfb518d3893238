//! Reads tables in one snapshot, as a task beside the stream.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use postgres_protocol::escape::escape_literal;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_postgres::SimpleQueryMessage;

use super::database::SourceDatabase;
use super::error::SourceError;
use crate::services::Services;

/// How often a copy asks whether it keeps somebody waiting.
const WAITER_POLL_INTERVAL: Duration = Duration::from_millis(500);

const WAITER: &str = "
    SELECT min(pid)::text FROM pg_locks
    WHERE NOT granted AND locktype = 'relation' AND $1::int = ANY (pg_blocking_pids(pid))";

/// The rows and the bytes after which a page ends.
const PAGE_ROWS: usize = 1_000;
const PAGE_BYTES: usize = 1 << 20;

/// The texts of a row's values.
pub(super) type CopiedRow = Vec<Option<Vec<u8>>>;

pub(super) enum SnapshotStep {
    /// The tables are locked, and the snapshot has all transactions before this LSN.
    Opened(u64),
    Rows(Vec<CopiedRow>),
    EndOfTable,
    Failed(SourceError),
}

/// Cancels its query and frees its locks when it is dropped.
pub(super) struct SnapshotReader {
    steps: mpsc::Receiver<SnapshotStep>,
    _task: JoinSet<()>,
}

impl SnapshotReader {
    /// With a `cursor`, it takes a snapshot at once that is not tied to an LSN, and reports that one.
    pub(super) fn start(
        database: Arc<SourceDatabase>,
        services: Arc<Services>,
        queries: Vec<String>,
        cursor: Option<u64>,
    ) -> Self {
        let (sender, steps) = mpsc::channel(1);
        let task = async move {
            if let Err(error) =
                Box::pin(read(&database, &services, &queries, cursor, &sender)).await
            {
                // The task ends with its receiver.
                let _ = sender.send(SnapshotStep::Failed(error)).await;
            }
        };
        Self { steps, _task: JoinSet::from_iter([task]) }
    }

    /// Nothing is lost if the future is dropped.
    pub(super) async fn next(&mut self) -> SnapshotStep {
        self.steps
            .recv()
            .await
            .unwrap_or(SnapshotStep::Failed(SourceError::Unexpected("more rows")))
    }
}

async fn read(
    database: &SourceDatabase,
    services: &Services,
    queries: &[String],
    cursor: Option<u64>,
    steps: &mpsc::Sender<SnapshotStep>,
) -> Result<(), SourceError> {
    let snapshot = database.another().await?;
    let watcher = database.another().await?;
    let pid = snapshot.ask("SELECT pg_backend_pid()::text", &[]).await?;
    let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
    let lsn = if let Some(cursor) = cursor {
        snapshot.run(begin).await?;
        cursor
    } else {
        let slot = watcher.export_snapshot(&services.source).await?;
        let name = escape_literal(&slot.snapshot);
        snapshot.run(&format!("{begin}; SET TRANSACTION SNAPSHOT {name}")).await?;
        slot.lsn
    };
    tokio::select! {
        sent = snapshot.cancel.during(send_tables(&snapshot, lsn, queries, steps)) => sent,
        Err(error) = make_way(&watcher, pid) => Err(error),
    }
}

async fn send_tables(
    snapshot: &SourceDatabase,
    lsn: u64,
    queries: &[String],
    steps: &mpsc::Sender<SnapshotStep>,
) -> Result<(), SourceError> {
    let send = |step| async { steps.send(step).await.map_err(|_| SourceError::Changed) };
    for query in queries {
        // A table that is rewritten after the snapshot looks empty in it. This locks it against that.
        snapshot.run(&format!("{query} LIMIT 0")).await?;
    }
    send(SnapshotStep::Opened(lsn)).await?;
    for query in queries {
        let mut messages = pin!(snapshot.client.simple_query_raw(query).await?);
        let mut page = Vec::new();
        let mut bytes = 0;
        while let Some(message) = messages.try_next().await? {
            let SimpleQueryMessage::Row(row) = message else { continue };
            let mut values = Vec::with_capacity(row.len());
            for index in 0..row.len() {
                let text = row.try_get(index)?;
                bytes += text.map_or(0, str::len);
                values.push(match text {
                    Some(text) if snapshot.server.has_raw_bytes => Some(from_hex(text)?),
                    text => text.map(Vec::from),
                });
            }
            page.push(values);
            if page.len() == PAGE_ROWS || PAGE_BYTES < bytes {
                send(SnapshotStep::Rows(std::mem::take(&mut page))).await?;
                bytes = 0;
            }
        }
        send(SnapshotStep::Rows(page)).await?;
        send(SnapshotStep::EndOfTable).await?;
    }
    Ok(())
}

fn from_hex(text: &str) -> Result<Vec<u8>, SourceError> {
    hex::decode(text).map_err(|_| SourceError::Unexpected("hexadecimal digits"))
}

/// Fails when DDL waits for the process of a copy. All queries of the application would queue behind it.
async fn make_way(database: &SourceDatabase, pid: i32) -> Result<Infallible, SourceError> {
    loop {
        sleep(WAITER_POLL_INTERVAL).await;
        if let Some(waiter) = database.ask(WAITER, &[&pid.to_string()]).await? {
            return Err(SourceError::InTheWay(waiter));
        }
    }
}
