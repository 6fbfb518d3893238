//! Proposes definitions for the tables of a database.

use everview_protocol::definitions::sources::{self, EventLayout};
use serde::Deserialize;
use toml::Value;

use super::bindings::ColumnBindings;
use super::catalog::chosen_columns;
use super::database::SourceDatabase;
use super::error::SourceError;

const TABLES: &str = "
    SELECT coalesce(json_agg(json_build_object(
        'name', CASE WHEN pg_table_is_visible(c.oid) AND relname NOT LIKE '%.%' THEN relname::text
            ELSE nspname || '.' || relname END,
        'key', ARRAY(
            SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid
            WHERE indrelid = c.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
                AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
            ORDER BY array_position(indkey::int2[], attnum)),
        'columns', ARRAY(
            SELECT attname FROM pg_attribute
            WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
            ORDER BY attnum)
    ) ORDER BY nspname, relname), '[]')::text
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND NOT relispartition
        AND nspname !~ '^pg_' AND nspname <> 'information_schema'";

#[derive(Deserialize)]
struct ProposedTable {
    name: String,
    key: Vec<String>,
    columns: Vec<String>,
}

impl SourceDatabase {
    /// Returns lines of TOML that name every table with all its columns, or say why it cannot be named.
    pub(super) async fn proposal(&self) -> Result<Vec<String>, SourceError> {
        let mut lines = Vec::new();
        for candidate in self.ask::<Vec<ProposedTable>>(TABLES, &[]).await? {
            let text = candidate.as_events().unwrap_or_else(|| candidate.as_rows());
            let parsed = sources::parse(&text)
                .map_err(|_| SourceError::Unexpected("the name of a table"))?;
            for definition in parsed {
                match self.table(&definition, &ColumnBindings::default()).await {
                    Ok(_) => lines.extend(text.lines().map(String::from)),
                    Err(error @ SourceError::Table { .. }) => lines.push(format!("# {error}")),
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(lines)
    }
}

impl ProposedTable {
    fn heading(&self, part: &str) -> String {
        let name = self.name.replace(|sign: char| !sign.is_ascii_alphanumeric(), "_");
        let table = (name != self.name).then(|| format!("table = {}\n", Value::from(&*self.name)));
        format!("[{part}.{name}]\n{}", table.unwrap_or_default())
    }

    /// Returns the definition with the first layout whose columns it has.
    fn as_events(&self) -> Option<String> {
        EventLayout::NAMES.into_iter().find_map(|layout| {
            let text = format!("{}layout = \"{layout}\"", self.heading("events"));
            let needed = chosen_columns(sources::parse(&text).ok()?.first()?).ok()?;
            needed.iter().all(|column| self.columns.contains(column)).then_some(text)
        })
    }

    fn as_rows(&self) -> String {
        let others: Vec<_> =
            self.columns.iter().filter(|it| !self.key.contains(it)).cloned().collect();
        let key = match &self.key[..] {
            [only] => Value::from(&**only),
            several => Value::from(several.to_vec()),
        };
        format!("{}key = {key}\ncolumns = {}", self.heading("tables"), Value::from(others))
    }
}
