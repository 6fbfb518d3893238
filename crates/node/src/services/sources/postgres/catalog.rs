//! Finds the tables of the definitions in the catalogue, and refuses those that cannot be followed.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{EventParser, quote_name};
use everview_sync::definitions::sources::SourceTable;
use serde::Deserialize;
use serde_json::json;

use super::bindings::ColumnBindings;
use super::database::{ServerFacts, SourceDatabase};
use super::error::SourceError;
use super::progress::SourceState;
use super::row_filter::RowFilter;
use super::shape::{PartShape, TableShape};
use super::table::{FollowedTable, FormChange};
use super::values::CatalogColumn;

/// A table as `catalog.sql` describes it.
#[derive(Debug, Deserialize)]
pub(super) struct CatalogEntry {
    pub(super) oid: u32,
    /// Its name with the schema, as SQL writes it.
    name: String,
    is_own: bool,
    /// Its schema, if the role may not use that.
    closed_schema: Option<String>,
    has_row_security: bool,
    /// The kind of relation, if it cannot be followed.
    unfit: Option<String>,
    /// For the table and for its partitions, the keys by which changes name their rows.
    keys: Vec<Vec<BTreeSet<String>>>,
    /// A generated column of the replica identity.
    generated_identity: Option<String>,
    /// Its unique indexes, with the numbers of their columns.
    indexes: Vec<(u32, Vec<i16>)>,
    /// The versions of the fields of its columns' types, and of the labels within these.
    types: Vec<String>,
    labels: BTreeSet<String>,
    parts: Vec<PartShape>,
    objects: Vec<u32>,
    /// The table or a partition, if it has no replica identity.
    keyless: Option<String>,
    /// Its entry in the publication.
    membership: Option<String>,
    /// The number and the name of every column.
    all_columns: Vec<(i16, String)>,
    pub(super) columns: Vec<CatalogColumn>,
}

pub(super) fn unfit(definition: &SourceTable, problem: impl Into<String>) -> SourceError {
    SourceError::Table { place: definition.place(), problem: problem.into() }
}

fn parser_of(definition: &SourceTable) -> Result<Option<EventParser>, SourceError> {
    let parser = definition.layout.as_ref().map(|layout| EventParser::mapped(&layout.mapping));
    parser.transpose().map_err(|error| unfit(definition, error.to_string()))
}

/// Returns the columns that are read, those of the key first.
pub(super) fn chosen_columns(definition: &SourceTable) -> Result<Vec<String>, SourceError> {
    let mut all = [&definition.key[..], &definition.columns].concat();
    all.extend(parser_of(definition)?.iter().flat_map(EventParser::fields).cloned());
    if let Some(layout) = &definition.layout {
        all.extend(layout.order.iter().chain(&layout.tenant).cloned());
        all.extend(layout.only.map(|(column, _)| column.into()));
    }
    let mut seen = BTreeSet::new();
    all.retain(|column| seen.insert(column.clone()));
    Ok(all)
}

/// Returns false for a column that names or orders rows or events.
fn is_only_data(definition: &SourceTable, name: &String) -> Result<bool, SourceError> {
    let mut without_data = definition.clone();
    without_data.columns.clear();
    Ok(!chosen_columns(&without_data)?.contains(name))
}

impl SourceDatabase {
    pub(super) async fn entry(
        &self,
        definition: &SourceTable,
        columns: &[&str],
    ) -> Result<Option<CatalogEntry>, SourceError> {
        let (schema, name) = definition.table.split_once('.').unwrap_or(("", &definition.table));
        let columns = json!(columns).to_string();
        let publication = self.publication_of(definition);
        self.ask(include_str!("catalog.sql"), &[schema, name, &columns, &publication]).await
    }

    /// Returns the listed columns of the plain tables that exist, under their names in the definitions.
    pub(super) async fn columns<'a>(
        &self,
        tables: &'a [SourceTable],
        state: &SourceState,
    ) -> Result<Vec<(&'a SourceTable, CatalogColumn)>, SourceError> {
        let mut all = Vec::new();
        for table in tables.iter().filter(|it| it.layout.is_none()) {
            let bindings = state.bindings_of(table);
            let names = || table.key.iter().chain(&table.columns);
            let present: Vec<_> = names().map(|name| bindings.name_of(name)).collect();
            let Some(entry) = self.entry(table, &present).await? else { continue };
            for (name, present) in names().zip(&present) {
                let found = entry.columns.iter().find(|it| it.name == *present);
                all.extend(found.map(|column| (table, column.named(name))));
            }
        }
        Ok(all)
    }

    /// Returns a table as it is now, if it can be followed.
    pub(super) async fn table(
        &self,
        definition: &SourceTable,
        known: &ColumnBindings,
    ) -> Result<FollowedTable, SourceError> {
        let names = chosen_columns(definition)?;
        let expected: Vec<_> = names.iter().map(|name| known.name_of(name)).collect();
        let flags = definition.layout.as_ref().map_or(&[][..], |layout| layout.flags);
        let Some(mut entry) = self.entry(definition, &[&expected, flags].concat()).await? else {
            return Err(unfit(
                definition,
                format!(
                    "the database has no table `{}`. Capitals count, and one of another schema is \
                 named as table = \"SCHEMA.NAME\"",
                    definition.table
                ),
            ));
        };
        let ServerFacts { system, timeline, database_oid, .. } = &self.server;
        let origin = format!("{system}/{timeline}/{database_oid}/{}", entry.oid);
        let bindings = known.next(origin, &names, &entry.all_columns);
        if names.iter().map(|name| bindings.name_of(name)).ne(expected) {
            return Box::pin(self.table(definition, &bindings)).await;
        }
        if let Some(problem) = entry
            .harm(definition, self.server.version)
            .or_else(|| entry.wrong_key(definition, &bindings))
        {
            return Err(unfit(definition, problem));
        }
        let mut columns: Vec<CatalogColumn> = names
            .iter()
            .map(|name| entry.column(definition, &bindings, name))
            .collect::<Result<_, _>>()?;
        // A role with only the grants that earlier releases asked for goes on without the flags.
        let is_flag =
            |it: &mut CatalogColumn| flags.contains(&&*it.name) && !names.contains(&it.name);
        let (readable, closed): (Vec<_>, Vec<_>) = entry
            .columns
            .extract_if(.., is_flag)
            .filter(|it| !it.is_generated)
            .partition(|it| it.is_readable);
        columns.extend(readable);
        let names: Vec<_> = columns.iter().map(|column| &column.name).collect();
        let identity = json!([
            self.server.timeline,
            entry.oid,
            entry.membership,
            entry.types,
            names,
            definition.condition.as_ref().map(|condition| (condition, &definition.enums))
        ]);
        let key = &columns[..definition.key.len()];
        let is_in_key = |number: &i16| key.iter().any(|column| column.shape.number == *number);
        let key_indexes = entry.indexes.iter().filter(|(_, numbers)| numbers.iter().all(is_in_key));
        let table = FollowedTable {
            definition: definition.clone(),
            parser: parser_of(definition)?,
            missing_grants: entry.missing_grants(&self.server.role),
            closed_flags: closed.into_iter().map(|column| column.name).collect(),
            oid: entry.oid,
            shape: TableShape {
                identity: blake3::hash(identity.to_string().as_bytes()).to_hex()[..16].into(),
                parts: entry.parts,
                key_indexes: key_indexes.map(|(oid, _)| *oid).collect(),
                labels: entry.labels,
                columns: columns.iter().map(|column| column.shape).collect(),
            },
            objects: entry.objects,
            is_own: entry.is_own,
            is_published: entry.membership.is_some(),
            sql_name: entry.name,
            columns,
            bindings,
            change: FormChange::default(),
            replaced_columns: Vec::new(),
            touched: BTreeMap::new(),
        };
        RowFilter::of(&table)?;
        Ok(table)
    }

    /// Returns [`SourceError::Changed`] if a table has another shape now.
    pub(super) async fn check_unchanged(&self, table: &FollowedTable) -> Result<(), SourceError> {
        match self.table(&table.definition, &table.bindings).await {
            Ok(now) if now.shape == table.shape => Ok(()),
            // The next session takes such a table out of the publication.
            Ok(_) | Err(SourceError::Table { .. }) => Err(SourceError::Changed),
            Err(error) => Err(error),
        }
    }
}

impl CatalogEntry {
    /// Returns the reason why the table must not be published.
    pub(super) fn harm(&self, definition: &SourceTable, version: u32) -> Option<String> {
        if let Some(kind) = &self.unfit {
            Some(format!("expected an ordinary or partitioned table, found {kind}"))
        } else if definition.layout.is_some() {
            None
        } else if let Some(table) = &self.keyless {
            Some(format!(
                "expected a primary key of {table} that is not deferrable, with REPLICA IDENTITY \
                 DEFAULT, or a unique index after ALTER TABLE {table} REPLICA IDENTITY USING INDEX. \
                 Without one, publishing the table would make its updates fail"
            ))
        } else {
            let column = self.generated_identity.as_ref().filter(|_| 18 <= version)?;
            Some(format!(
                "publishing {} would make its updates fail, since its replica identity has the \
                 generated column `{column}`",
                self.name
            ))
        }
    }

    fn wrong_key(&self, definition: &SourceTable, bindings: &ColumnBindings) -> Option<String> {
        let key = definition.key.iter().map(|name| bindings.name_of(name).to_owned()).collect();
        let others =
            self.keys.iter().find(|keys| definition.layout.is_none() && !keys.contains(&key))?;
        Some(format!(
            "expected the key of {}, {}, found {}. A table with a new key needs a new name",
            self.name,
            json!(others.first()?),
            json!(key)
        ))
    }

    fn column(
        &self,
        definition: &SourceTable,
        bindings: &ColumnBindings,
        name: &String,
    ) -> Result<CatalogColumn, SourceError> {
        let problem = match self.columns.iter().find(|column| column.name == bindings.name_of(name))
        {
            None if bindings.is_dropped(name) && is_only_data(definition, name)? => {
                return Ok(CatalogColumn::dropped(name));
            }
            None => format!("{} has no column `{name}`", self.name),
            Some(column) if column.is_generated => format!(
                "PostgreSQL does not send the generated column `{name}`: compute it in a view"
            ),
            Some(column) if column.is_nested() && definition.key.contains(name) => {
                format!("expected single values in the key, found arrays or JSON in `{name}`")
            }
            Some(column) => return Ok(column.named(name)),
        };
        Err(unfit(definition, problem))
    }

    fn missing_grants(&self, role: &str) -> Vec<String> {
        let closed = self.columns.iter().filter(|column| !column.is_readable);
        let closed = closed.map(|column| quote_name(&column.name)).collect::<Vec<_>>().join(", ");
        let grants = [
            self.closed_schema.as_ref().map(|it| format!("GRANT USAGE ON SCHEMA {it} TO {role};")),
            (!closed.is_empty())
                .then(|| format!("GRANT SELECT ({closed}) ON {} TO {role};", self.name)),
            self.has_row_security.then(|| format!("ALTER ROLE {role} BYPASSRLS;")),
        ];
        grants.into_iter().flatten().collect()
    }
}
