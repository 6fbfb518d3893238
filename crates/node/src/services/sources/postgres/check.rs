//! The work on a source outside of a session: `serve --check`, new definitions and `source drop`.

use std::sync::Arc;

use everview_core::Lineage;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions};

use super::bindings::ColumnBindings;
use super::database::{SourceDatabase, address_of};
use super::error::SourceError;
use super::label_swap::LabelSwap;
use super::meaning;
use super::progress::{LatestRecord, SourceState};
use super::replication::ReplicationConnection;
use crate::cluster::store::block_on;
use crate::log::metadata::SOURCE_STATES;
use crate::platform::logging;
use crate::services::Services;
use crate::services::sources::Source;

/// The result of checking a source.
#[derive(Debug, Default)]
pub(crate) struct SourceCheck {
    pub(crate) passed: Vec<String>,
    pub(crate) notes: Vec<String>,
    pub(crate) failures: Vec<SourceError>,
    /// The lines of definitions for all tables, if none is named.
    pub(crate) proposal: Vec<String>,
}

/// Returns what a node would find, without changing anything. The call blocks.
pub(crate) fn check(
    source: Option<&Source>,
    definitions: &[SourceTable],
    lineage: &Lineage,
) -> SourceCheck {
    let mut found = SourceCheck::default();
    let last_error = match source {
        Some(source) => block_on(found.examine(source, definitions, lineage)).err(),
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
        lineage: &Lineage,
    ) -> Result<(), SourceError> {
        self.notes.extend(address_of(source)?.refusals);
        let database = SourceDatabase::connect(source).await?;
        let server = &database.server;
        self.passed.push(format!(
            "the source answers: {} on PostgreSQL {}",
            server.database, server.version
        ));
        self.failures.extend(database.check_server().err());
        self.failures.extend(ReplicationConnection::connect(&database).await.err());
        self.notes.extend(server.hosting.note().map(String::from));
        for slot in database.slots_with_prefix().await? {
            if !slot.is_active && slot.name != database.slot_name() {
                self.notes.push(slot.notice(&database.host.name));
            }
        }
        let has_slot = database.slot().await?.is_some();
        let needed = if has_slot { 1 } else { 2 };
        if has_slot {
            self.notes.push("the slot was not compared with the log".into());
        }
        if server.free_slots < needed {
            self.failures.push(SourceError::Server(format!(
                "expected {needed} free replication slots, found {}: raise max_replication_slots",
                server.free_slots
            )));
        }
        if !server.has_wal_limit {
            self.notes.push(database.wal_warning());
        }
        if definitions.is_empty() {
            self.proposal = database.proposal().await?;
            return Ok(());
        }
        let mut tables = Vec::new();
        for definition in definitions {
            match database.table(definition, &ColumnBindings::default()).await {
                Ok(table) => {
                    self.passed.push(format!("{} fits {}", definition.place(), table.sql_name));
                    self.failures.extend(table.check_grants().err());
                    tables.push(table);
                }
                Err(error) => self.failures.push(error),
            }
        }
        self.notes.extend(meaning::notices(lineage, &tables));
        let sql = database.publishing_sql(&tables).await?;
        if !sql.is_empty() {
            self.notes.push(format!("the node will run: {sql}"));
        }
        Ok(())
    }
}

/// Refuses new definitions with a table that would stop the source, or that are ahead of the renaming of a
/// label. A database that does not answer refuses nothing.
pub(crate) async fn check_draft(
    services: &Services,
    draft: &Arc<ParsedDefinitions>,
) -> Result<(), DefinitionsError> {
    let Some(source) = &services.source.settings else { return Ok(()) };
    let swaps = LabelSwap::all_in(services, draft).await;
    let mut tables = draft.tables.clone();
    tables.retain(|table| !services.source.tables.borrow().contains(table));
    if tables.is_empty() && swaps.is_empty() {
        return Ok(());
    }
    let checked = async {
        let state: SourceState =
            LatestRecord::read(&services.node.writer, SOURCE_STATES).await?.value;
        for table in &tables {
            state.tables.get(&table.name).map(|known| known.check_key(table)).transpose()?;
        }
        let database = SourceDatabase::connect(source).await?;
        let mut found = Vec::new();
        for definition in &tables {
            let table = database.table(definition, &state.bindings_of(definition)).await?;
            table.check_grants()?;
            found.push(table);
        }
        for swap in &swaps {
            // A table that is unfit already must not hold up a release.
            if let Ok(table) = database.table(swap.table, &state.bindings_of(swap.table)).await {
                swap.check(services, &table).await?;
            }
        }
        if !found.is_empty() {
            database.publishing_sql(&found).await?;
        }
        Ok(())
    };
    match checked.await {
        Err(SourceError::Table { place, problem }) => {
            Err(DefinitionsError::Meaning { place, problem })
        }
        Err(error @ SourceError::MissingSql { .. }) => {
            Err(DefinitionsError::Meaning { place: "tables".into(), problem: error.to_string() })
        }
        Err(error) => {
            logging::warn!("the new tables are not checked: {error}");
            Ok(())
        }
        Ok(()) => Ok(()),
    }
}

/// Drops the source's slot on one host, and reports the idle ones of other databases. Without the log,
/// nobody can tell whether those are another log's.
async fn remove_slots(
    server: &SourceDatabase,
    report: &mut impl FnMut(String),
) -> Result<(), SourceError> {
    for slot in server.slots_with_prefix().await? {
        if slot.name == server.slot_name() {
            server.drop_slot(&slot.name).await?;
            report(format!("dropped the slot {} at {}", slot.name, server.host.name));
        } else if !slot.is_active {
            report(slot.notice(&server.host.name));
        }
    }
    Ok(())
}

/// Drops the slots on all hosts and the publications. `report` gets a sentence for each that there was,
/// and for each that is left. The call blocks.
pub fn remove(source: &Source, mut report: impl FnMut(String)) -> Result<(), SourceError> {
    block_on(async {
        let database = SourceDatabase::connect(source).await?;
        database.free_slot().await?;
        remove_slots(&database, &mut report).await?;
        for host in address_of(source)?.hosts.into_iter().filter(|it| it.name != database.host.name)
        {
            let name = host.name.clone();
            match SourceDatabase::connect_to(host, source.prefix()).await {
                Ok(server) => remove_slots(&server, &mut report).await?,
                Err(error) => report(format!("{name} may still have a slot: {error}")),
            }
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
            result => {
                result.map(|()| report(format!("dropped the publications {}", names.join(", "))))
            }
        }
    })
}
