//! Finds the tables of the log, creates those that are missing, and checks them and the node's
//! permissions.

use futures_util::future::try_join;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{FromSql, Type};
use tokio_postgres::{Client, Row};

use super::connection_string::unsuitable;
use crate::cluster::store::unavailable;
use crate::log::LogError;

/// The first release keeps its tables in `public` whatever the search path is, so they are found
/// there too. Those of another cluster, which this user may not read, are passed over.
const FIND_SCHEMA: &str = "
    SELECT name, quote_ident(name), CASE name WHEN 'public' THEN '' ELSE '_' || left(
        encode(sha256(convert_to(name, 'UTF8')), 'hex'), 32) END,
        $1 IS NULL AND name <> ALL (current_schemas(false))
    FROM coalesce($1, (
        SELECT nspname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relname = 'everview_log' AND nspname = ANY (current_schemas(false) || 'public'::name)
            AND has_schema_privilege(n.oid, 'USAGE') AND has_any_column_privilege(c.oid, 'SELECT')
        ORDER BY array_position(current_schemas(false), nspname) LIMIT 1
    ), current_schema()::text) name WHERE name IS NOT NULL";

/// The user, whether it may use the schema and create in it, and the roles that get permissions to
/// its new tables by default.
const SCHEMA_PERMISSIONS: &str = "
    SELECT quote_ident(current_user), n.oid IS NOT NULL,
        coalesce(has_schema_privilege(n.oid, 'USAGE'), true),
        coalesce(has_schema_privilege(n.oid, 'CREATE'),
            has_database_privilege(current_database(), 'CREATE')),
        (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT grantee::regrole::text, ', '))
            FROM pg_default_acl, aclexplode(defaclacl)
            WHERE defaclrole = quote_ident(current_user)::regrole AND grantee NOT IN (0, defaclrole))
    FROM (SELECT) one LEFT JOIN pg_namespace n ON nspname = $1";

/// The columns of a table, whether it has its key, the permissions that the user lacks, whether row
/// security hides it, whether it is unlogged, and the other roles that may use it.
const TABLE: &str = "
    SELECT
        (SELECT concat(string_agg(attname || ' ' || atttypid::regtype, ', ' ORDER BY attnum), ',')
            FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
        EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisunique AND indisvalid
            AND indimmediate AND indnkeyatts = 1 AND indkey[0] = 1 AND indpred IS NULL),
        (SELECT string_agg(needed, ', ') FROM unnest(string_to_array($3, ', ')) needed
            WHERE NOT has_any_column_privilege(c.oid, needed)),
        row_security_active(c.oid)
            AND NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = c.oid),
        relpersistence = 'u',
        (SELECT string_agg(DISTINCT
                CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, ', ')
            FROM aclexplode(relacl) WHERE NOT relrowsecurity AND CASE grantee
                WHEN 0 THEN true WHEN relowner THEN false ELSE NOT pg_has_role(grantee, 'USAGE') END
        )
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = $1 AND relname = $2";

struct StoreTable {
    name: &'static str,
    /// The first is the primary key.
    columns: &'static [&'static str],
    /// The permissions that a node needs to write.
    permissions: &'static str,
}

static TABLES: [StoreTable; 2] = [
    StoreTable {
        name: "everview_log",
        columns: &["number bigint", "entry bytea"],
        permissions: "SELECT, INSERT",
    },
    StoreTable {
        name: "everview_secrets",
        columns: &["block bigint", "revision bigint", "secrets bytea"],
        permissions: "SELECT, INSERT, UPDATE",
    },
];

/// The schema that has the tables, or gets them.
pub(super) struct StoreSchema {
    name: String,
    /// The name as it is written in a statement.
    pub(super) quoted: String,
    /// The channel of the notices. Channels belong to no schema, so each has its own.
    pub(super) channel: String,
    /// True if neither the address nor the search path names it.
    is_unnamed: bool,
}

fn get<'a, T: FromSql<'a>>(row: &'a Row, column: usize) -> Result<T, LogError> {
    row.try_get(column).map_err(unavailable)
}

impl StoreSchema {
    /// Returns the schema that is `wanted`, or else that of the tables, or else the current one.
    pub(super) async fn find(client: &Client, wanted: Option<&str>) -> Result<Self, LogError> {
        let found = client.query_typed(FIND_SCHEMA, &[(&wanted, Type::TEXT)]).await;
        let row = found.map_err(unavailable)?.pop().ok_or_else(|| {
            unsuitable(
                "the search path has no schema that this user may use: grant USAGE on one, and name \
                 it in the address with ?schema=NAME",
            )
        })?;
        let channel = format!("everview{}", get::<&str>(&row, 2)?);
        Ok(Self { name: get(&row, 0)?, quoted: get(&row, 1)?, channel, is_unnamed: get(&row, 3)? })
    }

    /// Checks the tables, after creating those that are missing if it `may_create`. Returns the
    /// promises that do not hold, and true if both exist.
    pub(super) async fn examine(
        &self,
        client: &Client,
        may_create: bool,
        writes: bool,
    ) -> Result<(Vec<String>, bool), LogError> {
        let permissions = async {
            let found =
                client.query_typed_one(SCHEMA_PERMISSIONS, &[(&self.name, Type::TEXT)]).await;
            found.map_err(unavailable)
        };
        let (permissions, mut found) = try_join(permissions, self.tables(client, writes)).await?;
        let user: &str = get(&permissions, 0)?;
        let schema = &self.quoted;
        if !get::<bool>(&permissions, 2)? {
            return Err(unsuitable(format!(
                "a right is missing: GRANT USAGE ON SCHEMA {schema} TO {user}"
            )));
        }
        let missing = TABLES.iter().zip(&found).filter(|(_, row)| row.is_none());
        let missing: Vec<_> = missing.map(|(table, _)| table).collect();
        if let Some(StoreTable { name, .. }) = missing.first() {
            if !get::<bool>(&permissions, 3)? {
                return Err(unsuitable(format!(
                    "there is no table {schema}.{name}, and {user} may not create it: name a schema \
                     of its own with ?schema=NAME, or make the tables as in docs/operate/stores.md"
                )));
            }
            if may_create {
                self.create(client, &missing, get(&permissions, 1)?, get(&permissions, 4)?).await?;
                found = self.tables(client, writes).await?;
            }
        }
        let mut caveats = Vec::new();
        if self.is_unnamed {
            caveats.push(format!(
                "The log in the schema {schema} is used, which is not in the search path: name the \
                 schema with ?schema=NAME"
            ));
        }
        for (table, row) in TABLES.iter().zip(&found) {
            if let Some(row) = row {
                table.check(row, schema, user, &mut caveats)?;
            }
        }
        Ok((caveats, found.iter().all(Option::is_some)))
    }

    async fn tables(&self, client: &Client, writes: bool) -> Result<[Option<Row>; 2], LogError> {
        let [log, secrets] = [0, 1].map(|index| self.describe(client, &TABLES[index], writes));
        try_join(log, secrets).await.map(Into::into)
    }

    async fn describe(
        &self,
        client: &Client,
        table: &StoreTable,
        writes: bool,
    ) -> Result<Option<Row>, LogError> {
        let permissions = if writes { table.permissions } else { "SELECT" };
        let schema = &self.name;
        let name = &table.name;
        let found = client
            .query_typed_opt(
                TABLE,
                &[(schema, Type::TEXT), (name, Type::TEXT), (&permissions, Type::TEXT)],
            )
            .await;
        found.map_err(unavailable)
    }

    /// Creates tables in one transaction, and takes away the permissions that `others` get by default.
    async fn create(
        &self,
        client: &Client,
        tables: &[&StoreTable],
        has_schema: bool,
        others: &str,
    ) -> Result<(), LogError> {
        let schema = &self.quoted;
        // The lock keeps nodes that start together from creating the tables twice.
        let mut statements = vec!["SELECT pg_advisory_xact_lock(hashtext('everview'))".to_owned()];
        statements.extend((!has_schema).then(|| format!("CREATE SCHEMA IF NOT EXISTS {schema}")));
        for StoreTable { name, columns, .. } in tables {
            let key = columns[0];
            let rest = columns[1..].join(" NOT NULL, ");
            statements.push(format!(
                "CREATE TABLE IF NOT EXISTS {schema}.{name} ({key} PRIMARY KEY, {rest} NOT NULL);
                REVOKE ALL ON {schema}.{name} FROM {others}"
            ));
        }
        // Names cannot be parameters. PostgreSQL itself has quoted those of schema and roles.
        // ast-grep-ignore: sql-from-text
        client.batch_execute(&statements.join(";")).await.map_err(|error| {
            match error.as_db_error() {
                Some(refusal) if *refusal.code() == SqlState::RESERVED_NAME => {
                    unsuitable(refusal.message())
                }
                _ => unavailable(error),
            }
        })
    }
}

impl StoreTable {
    /// Checks a row of [`TABLE`].
    fn check(
        &self,
        row: &Row,
        schema: &str,
        user: &str,
        caveats: &mut Vec<String>,
    ) -> Result<(), LogError> {
        let name = format!("{schema}.{}", self.name);
        let columns = self.columns.join(", ");
        // Without the key, two nodes could both add the next entry.
        if !get::<&str>(row, 0)?.starts_with(&format!("{columns},")) || !get::<bool>(row, 1)? {
            return Err(unsuitable(format!(
                "expected the columns {columns} in {name}, with the first as its primary key"
            )));
        }
        if let Some(permissions) = get::<Option<&str>>(row, 2)? {
            return Err(unsuitable(format!(
                "a right is missing: GRANT {permissions} ON {name} TO {user}"
            )));
        }
        if get(row, 3)? {
            return Err(unsuitable(format!(
                "row security hides {name}: CREATE POLICY node ON {name} TO {user} USING (true)"
            )));
        }
        if get(row, 4)? {
            caveats.push(format!("A crash empties {name}, since it is unlogged"));
        }
        if let Some(others) = get::<Option<&str>>(row, 5)? {
            caveats
                .push(format!("{name} is open to other roles: REVOKE ALL ON {name} FROM {others}"));
        }
        Ok(())
    }
}
