//! The work on a source without a node: `serve --check` and `source drop`.

use everview_protocol::definitions::sources::SourceTable;

use super::database::Database;
use super::error::SourceError;
use super::replication::Replication;
use crate::sources::Source;

pub(super) const NO_WAL_LIMIT: &str = "while no node runs, the database keeps its WAL without a \
     limit: set max_slot_wal_keep_size, and run `everview source drop` when you stop for good";

/// The result of checking a source.
#[derive(Debug, Default)]
pub(crate) struct SourceCheck {
    pub(crate) passed: Vec<String>,
    pub(crate) notes: Vec<String>,
    pub(crate) failures: Vec<SourceError>,
    /// The lines of definitions for all tables, if none is named.
    pub(crate) proposal: Vec<String>,
}

/// Runs a future on this thread. Its connections end with it.
pub(super) fn block_on<T>(
    future: impl Future<Output = Result<T, SourceError>>,
) -> Result<T, SourceError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(future);
    // A name that is still being looked up would keep the runtime from ending.
    runtime.shutdown_background();
    result
}

/// Returns what a node would find, without changing anything. The call blocks.
pub(crate) fn check(source: Option<&Source>, definitions: &[SourceTable]) -> SourceCheck {
    let mut found = SourceCheck::default();
    let last_error = match source {
        Some(source) => block_on(found.examine(source, definitions)).err(),
        None => (!definitions.is_empty()).then_some(SourceError::NoDatabase),
    };
    found.failures.extend(last_error);
    found
}

impl SourceCheck {
    async fn examine(
        &mut self,
        source: &Source,
        definitions: &[SourceTable],
    ) -> Result<(), SourceError> {
        let database = Database::connect(source).await?;
        let server = &database.server;
        self.passed.push(format!(
            "the source answers: {} on PostgreSQL {}",
            server.database, server.version
        ));
        self.failures.extend(database.check_server().err());
        self.failures.extend(Replication::connect(&database).await.err());
        let needed = if database.slot().await?.is_some() { 1 } else { 2 };
        if server.free_slots < needed {
            self.failures.push(SourceError::Server(format!(
                "expected {needed} free replication slots, found {}: raise max_replication_slots",
                server.free_slots
            )));
        }
        if !server.has_wal_limit {
            self.notes.push(NO_WAL_LIMIT.into());
        }
        if definitions.is_empty() {
            self.proposal = database.proposal().await?;
            return Ok(());
        }
        let mut tables = Vec::new();
        for definition in definitions {
            match database.table(definition).await {
                Ok(table) => {
                    self.passed.push(format!("{} fits {}", definition.place(), table.sql_name));
                    self.failures.extend(table.check_grants().err());
                    tables.push(table);
                }
                Err(error) => self.failures.push(error),
            }
        }
        let sql = database.publishing_sql(&tables).await?;
        if !sql.is_empty() {
            self.notes.push(format!("the node will run: {sql}"));
        }
        Ok(())
    }
}

/// Drops the slot and the publications, and calls `dropped` for each that there was. The call blocks.
pub(crate) fn remove(source: &Source, mut dropped: impl FnMut(String)) -> Result<(), SourceError> {
    block_on(async {
        let database = Database::connect(source).await?;
        if database.free_slot().await?.is_some() {
            database.drop_slot().await?;
            dropped(format!("the slot {}", database.slot_name()));
        }
        let mut names = Vec::new();
        for name in database.publication_names() {
            names.extend(database.publication(&name).await?.map(|_| name));
        }
        if names.is_empty() {
            return Ok(());
        }
        let sql = format!("DROP PUBLICATION {};", names.join(", "));
        match database.run(&sql).await {
            Err(error) if error.is_denied() => Err(SourceError::MissingSql {
                problem: "the publications belong to another role".into(),
                sql,
            }),
            result => result.map(|()| dropped(format!("the publications {}", names.join(", ")))),
        }
    })
}
