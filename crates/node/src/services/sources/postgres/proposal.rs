//! Proposes definitions for the tables of a database.

use std::collections::BTreeSet;

use everview_sync::definitions::sources::{self, EventLayout};
use serde::Deserialize;
use serde_json::json;

use super::bindings::ColumnBindings;
use super::catalog::chosen_columns;
use super::database::SourceDatabase;
use super::error::SourceError;
use super::table::FollowedTable;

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
            ORDER BY attnum),
        'generated', ARRAY(
            SELECT attname FROM pg_attribute
            WHERE attrelid = c.oid AND NOT attisdropped AND attgenerated <> '' ORDER BY attnum),
        'has_row_security', relrowsecurity
    ) ORDER BY nspname, relname), '[]')::text
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND NOT relispartition
        AND nspname !~ '^pg_' AND nspname <> 'information_schema'";

/// Parts of names that suggest a secret, and words that do so only as a whole.
const SECRET_PARTS: &str = "password passwd passphrase passcode secret token credential encrypted apikey \
    privatekey accesskey signingkey sessionkey sessiondata authcode recoverycode backupcode cardnumber";
const SECRET_WORDS: &str = "pass pw pwd hash hashed digest salt otp totp pin ssn cvv cvc jwt nonce";

#[derive(Deserialize)]
struct ProposedTable {
    name: String,
    key: Vec<String>,
    columns: Vec<String>,
    generated: Vec<String>,
    has_row_security: bool,
}

fn looks_secret(name: &str) -> bool {
    let mut spaced = String::new();
    let mut previous = ' ';
    for sign in name.chars() {
        if sign.is_uppercase() && previous.is_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if sign.is_alphabetic() { sign.to_ascii_lowercase() } else { ' ' });
        previous = sign;
    }
    let joined = spaced.replace(' ', "");
    SECRET_PARTS.split(' ').any(|part| joined.contains(part))
        || SECRET_WORDS.split(' ').any(|word| spaced.split(' ').any(|it| it == word))
}

/// A name may have a line break, after which the rest would be no comment.
fn comment(text: &str) -> String {
    format!("# {}", text.replace(char::is_control, " "))
}

impl SourceDatabase {
    /// Returns lines of TOML that a node accepts as they are. Comments say what is left out.
    pub(super) async fn proposal(&self) -> Result<Vec<String>, SourceError> {
        let mut lines = Vec::new();
        let mut candidates: Vec<ProposedTable> = self.ask(TABLES, &[]).await?;
        // A table whose name needs no change keeps it.
        candidates.sort_by_key(|it| it.plain_name() != it.name);
        let mut taken = BTreeSet::new();
        for candidate in candidates {
            let mut name = candidate.plain_name();
            while !taken.insert(name.to_lowercase()) {
                name.push('_');
            }
            let text = candidate
                .as_events(&name)
                .unwrap_or_else(|| candidate.as_rows(&name, &candidate.columns));
            let parsed = sources::parse(&text)
                .map_err(|_| SourceError::Unexpected("the name of a table"))?;
            for definition in parsed {
                match self.table(&definition, &ColumnBindings::default()).await {
                    Ok(table) => lines.extend(candidate.lines(&table, &text)),
                    Err(error @ SourceError::Table { .. }) => {
                        lines.push(comment(&error.to_string()));
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(lines)
    }
}

impl ProposedTable {
    fn plain_name(&self) -> String {
        self.name.replace(|sign: char| !sign.is_alphanumeric(), "_")
    }

    fn heading(&self, part: &str, name: &str) -> String {
        let table = (name != self.name).then(|| format!("table = {}\n", json!(self.name)));
        let name = if name.is_ascii() { name.into() } else { json!(name).to_string() };
        format!("[{part}.{name}]\n{}", table.unwrap_or_default())
    }

    /// Returns the definition with the first layout whose columns it has.
    fn as_events(&self, name: &str) -> Option<String> {
        EventLayout::NAMES.into_iter().find_map(|layout| {
            let text = format!("{}layout = \"{layout}\"", self.heading("events", name));
            let needed = chosen_columns(sources::parse(&text).ok()?.first()?).ok()?;
            needed.iter().all(|column| self.columns.contains(column)).then_some(text)
        })
    }

    fn as_rows(&self, name: &str, columns: &[String]) -> String {
        let others = list(columns.iter().filter(|it| !self.key.contains(it)));
        let key = match &self.key[..] {
            [only] => json!(only).to_string(),
            several => list(several),
        };
        format!("{}key = {key}\ncolumns = {others}", self.heading("tables", name))
    }

    /// In a table of tokens or keys, the secret often has a plain name.
    fn is_secret(&self, column: &str) -> bool {
        looks_secret(column)
            || looks_secret(&self.name) && ["key", "value", "code"].contains(&column)
    }

    /// Returns the lines for a table that fits. `whole` is its definition with all columns.
    fn lines(&self, table: &FollowedTable, whole: &str) -> Vec<String> {
        let mut notes = Vec::new();
        let mut text = whole.to_owned();
        if !table.has_events() {
            let others = table.columns[self.key.len()..].iter();
            let (secret, open): (Vec<_>, Vec<_>) = others.partition(|it| self.is_secret(&it.name));
            let names: Vec<_> = open.iter().map(|it| it.name.clone()).collect();
            text = self.as_rows(table.name(), &names);
            if open.iter().any(|it| it.is_nested()) {
                text += "\njson = ";
                text += &list(open.iter().filter(|it| it.is_nested()).map(|it| &it.name));
            }
            if !secret.is_empty() {
                let names = list(secret.iter().map(|it| &it.name));
                notes.push(format!("left out, since they look like secrets: {names}"));
            }
            if !self.generated.is_empty() {
                notes
                    .push(format!("left out, since they are generated: {}", list(&self.generated)));
            }
        }
        if self.has_row_security {
            notes.push(
                "its row security does not apply to followers: write [slices] for them".into(),
            );
        }
        let obstacle = if !table.has_events() && self.key.iter().any(|it| self.is_secret(it)) {
            Some("its key looks like a secret")
        } else if !table.is_own && !table.is_published {
            Some("the role may not publish it. Uncomment it, and --check prints the SQL")
        } else {
            (!table.missing_grants.is_empty()).then_some(
                "the role may not read all of it. Uncomment it, and --check prints the SQL",
            )
        };
        let reason =
            obstacle.map(|it| comment(&format!("{} is left out, since {it}", table.sql_name)));
        let lines =
            text.lines().map(|line| if obstacle.is_some() { comment(line) } else { line.into() });
        reason.into_iter().chain(lines).chain(notes.iter().map(|note| comment(note))).collect()
    }
}

/// TOML reads the strings of JSON, which are always in one line.
fn list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let quoted: Vec<_> = names.into_iter().map(|name| json!(name).to_string()).collect();
    format!("[{}]", quoted.join(", "))
}
