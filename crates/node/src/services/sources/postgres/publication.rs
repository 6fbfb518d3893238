//! The two publications. That of event tables has only inserts, so these tables need no key.

use std::collections::BTreeSet;

use everview_sync::definitions::sources::SourceTable;
use serde::Deserialize;

use super::database::SourceDatabase;
use super::error::SourceError;
use super::table::FollowedTable;
use crate::platform::logging;

/// The actions of each publication.
const ACTIONS: [&str; 2] = ["insert, update, delete, truncate", "insert"];

const PUBLICATION: &str = "
    SELECT json_build_object(
        'oid', p.oid::int8,
        'is_own', pg_has_role(pubowner, 'USAGE'),
        'actions', concat_ws(', ',
            CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END,
            CASE WHEN pubdelete THEN 'delete' END, CASE WHEN pubtruncate THEN 'truncate' END),
        'is_plain', pubviaroot AND NOT puballtables
            AND NOT EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid)
            AND NOT EXISTS (SELECT FROM pg_publication_rel
                WHERE prpubid = p.oid AND (prqual IS NOT NULL OR prattrs IS NOT NULL)),
        'tables', (
            SELECT coalesce(json_agg(json_build_array(
                c.oid::int8, format('%s.%I', relnamespace::regnamespace, relname))), '[]')
            FROM pg_publication_rel JOIN pg_class c ON c.oid = prrelid WHERE prpubid = p.oid)
    )::text FROM pg_publication p WHERE pubname = $1::name";

#[derive(Debug, Deserialize)]
pub(super) struct CatalogPublication {
    pub(super) oid: u32,
    is_own: bool,
    actions: String,
    /// True if it lists whole tables, and sends the changes of partitions as theirs.
    is_plain: bool,
    /// The OID of each table, and its name as SQL writes it.
    tables: Vec<(u32, String)>,
}

impl SourceDatabase {
    pub(super) fn publication_names(&self) -> [String; 2] {
        ["tables", "events"].map(|kind| format!("{}_{kind}", self.prefix))
    }

    pub(super) fn publication_of(&self, definition: &SourceTable) -> String {
        let [tables, events] = self.publication_names();
        if definition.layout.is_some() { events } else { tables }
    }

    pub(super) async fn publication(
        &self,
        name: &str,
    ) -> Result<Option<CatalogPublication>, SourceError> {
        self.ask(PUBLICATION, &[name]).await
    }

    /// Takes the tables out of the publications that are no longer named, or whose updates fail there.
    /// Returns a notice for each of the latter that only another role can take out.
    pub(super) async fn unpublish(
        &self,
        definitions: &[SourceTable],
    ) -> Result<Vec<String>, SourceError> {
        let mut notices = Vec::new();
        for name in self.publication_names() {
            let Some(publication) = self.publication(&name).await? else { continue };
            let mut entries = Vec::new();
            for definition in definitions.iter().filter(|it| self.publication_of(it) == name) {
                let entry = self.entry(definition, &[]).await?;
                entries.extend(entry.map(|it| (it.oid, it.harm(definition, self.server.version))));
            }
            for (oid, table) in &publication.tables {
                let sql = format!("ALTER PUBLICATION {name} DROP TABLE ONLY {table};");
                match entries.iter().find(|(named, _)| named == oid) {
                    Some((_, None)) => {}
                    _ if publication.is_own => self.run(&sql).await?,
                    Some((_, Some(harm))) => notices.push(format!("{harm}. Run: {sql}")),
                    None => logging::warn!("{table} is published, but not read. Run: {sql}"),
                }
            }
        }
        Ok(notices)
    }

    /// Returns the statements after which the publications have these tables. If the role may not run
    /// them, they are in the error.
    pub(super) async fn publishing_sql(
        &self,
        tables: &[FollowedTable],
    ) -> Result<String, SourceError> {
        let mut statements = Vec::new();
        let mut is_allowed = true;
        for (name, actions) in self.publication_names().into_iter().zip(ACTIONS) {
            let publication = self.publication(&name).await?;
            let is_own = publication.as_ref().is_none_or(|it| it.is_own);
            let published = match publication {
                Some(found) if found.is_plain && found.actions == actions => found.tables,
                Some(_) => {
                    return Err(SourceError::MissingSql {
                        problem: format!(
                            "the publication {name} has other options than a node needs"
                        ),
                        sql: format!("DROP PUBLICATION {name};"),
                    });
                }
                None => {
                    is_allowed &= self.server.may_create;
                    statements.push(format!(
                        "CREATE PUBLICATION {name} \
                         WITH (publish = '{actions}', publish_via_partition_root = true);"
                    ));
                    Vec::new()
                }
            };
            let mut known: BTreeSet<u32> = published.iter().map(|(oid, _)| *oid).collect();
            for table in tables {
                if self.publication_of(&table.definition) == name && known.insert(table.oid) {
                    is_allowed &= is_own && table.is_own;
                    statements
                        .push(format!("ALTER PUBLICATION {name} ADD TABLE {};", table.sql_name));
                }
            }
        }
        let sql = statements.join(" ");
        if is_allowed {
            return Ok(sql);
        }
        Err(SourceError::MissingSql {
            problem: format!("the role {} may not publish the tables", self.server.role),
            sql,
        })
    }
}
