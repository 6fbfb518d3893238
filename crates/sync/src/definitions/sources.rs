//! The parts of a definitions file that name tables of a database.
//!
//! Each of `[tables]` becomes an ordinary table view. Only a node reads the rest.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use everview_core::{
    Clause, Engine, Mapping, TableDefinition, Unmatched, Value, ViewDefinition, quote_name,
    sql_literal,
};

use super::DefinitionsError;
use super::tree::{self, KnownFields, TreeNode, UnplacedError};
use crate::AUDIT_TYPE;

pub(super) const TABLE: [&str; 12] = [
    "key",
    "columns",
    "table",
    "indexes",
    "group",
    "public",
    "json",
    "enums",
    // It has no effect, but stored definitions have it.
    "enum_fallback",
    "stream",
    "where",
    "max_lag",
];
const EVENTS: [&str; 7] = ["layout", "map", "columns", "order", "tenant", "table", "max_lag"];

/// A table of the database.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SourceTable {
    /// The name by which its events are known for good.
    pub name: String,
    /// Its name in the database, maybe after a schema and a dot.
    pub table: String,
    /// The columns that name a row; none for a table of events.
    pub key: Vec<String>,
    /// The other columns that are listed.
    pub columns: Vec<String>,
    /// The meaning of the columns, if each row is an event.
    pub layout: Option<EventLayout>,
    /// The condition in SQL without which a row does not reach the log.
    pub condition: Option<String>,
    /// The columns that are enums, each with its labels in their order.
    pub enums: Vec<(String, Vec<String>)>,
    /// The time for which the log may lack its changes before its rows are stale.
    pub max_lag: Option<Duration>,
}

/// The places of an event's parts in a row.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventLayout {
    /// The columns, or the paths into them.
    pub mapping: Mapping,
    /// The columns by which a copy is sorted.
    pub order: Vec<String>,
    /// The column whose value goes before the name of the stream.
    pub tenant: Option<String>,
    /// The values of that column that stand for no tenant.
    pub default_tenants: &'static [&'static str],
    /// A column, and the value that it has in the rows that are events.
    pub only: Option<(&'static str, &'static str)>,
    /// The columns that are true in the rows that their store no longer reads. A table may lack them.
    pub flags: &'static [&'static str],
    /// True if rows are deleted, so that a copy cannot make up for missed ones.
    pub is_outbox: bool,
}

impl SourceTable {
    /// Returns the expression that reads a column from the event of a row.
    pub fn column_value(&self, column: &str) -> String {
        column_value(column, &self.enums)
    }

    /// Returns the labels that `enums` has for a column.
    pub fn labels(&self, column: &str) -> Option<&[String]> {
        self.enums.iter().find(|(name, _)| name == column).map(|(_, labels)| &labels[..])
    }

    /// Returns its place in the file, such as `tables.issues`.
    pub fn place(&self) -> String {
        format!("{}.{}", if self.layout.is_some() { "events" } else { "tables" }, self.name)
    }
}

impl EventLayout {
    /// The names of the known layouts.
    pub const NAMES: [&str; 4] = ["emmett", "marten", "message-db", "outbox"];

    /// Returns a known layout.
    pub fn named(name: &str) -> Option<Self> {
        Some(match name {
            "emmett" => Self {
                tenant: Some("partition".into()),
                default_tenants: &["emt:default", "global"],
                only: Some(("message_kind", "E")),
                flags: &["is_archived"],
                ..Self::new("message_id", "message_type", "stream_id", "message_data")
                    .with_history("created", "global_position")
            },
            "marten" => Self {
                tenant: Some("tenant_id".into()),
                default_tenants: &["*DEFAULT*"],
                flags: &["is_archived", "is_skipped"],
                ..Self::new("id", "type", "stream_id", "data").with_history("timestamp", "seq_id")
            },
            "message-db" => Self::new("id", "type", "stream_name", "data")
                .with_history("time", "global_position"),
            "outbox" => Self {
                tenant: Some("aggregatetype".into()),
                is_outbox: true,
                ..Self::new("id", "type", "aggregateid", "payload")
            },
            _ => return None,
        })
    }

    fn new(id: &str, event_type: &str, stream: &str, data: &str) -> Self {
        let mapping = Mapping {
            id: Some(id.into()),
            event_type: Some(event_type.into()),
            subject: Some(stream.into()),
            data: Some(data.into()),
            ..Mapping::default()
        };
        Self { mapping, ..Self::default() }
    }

    fn with_history(mut self, time: &str, order: &str) -> Self {
        self.mapping.time = Some(time.into());
        self.order.push(order.into());
        self
    }
}

/// Reads `[events]`, and then `[tables]`. A node checks them against the database.
///
/// # Errors
///
/// Returns [`DefinitionsError`] for the first problem.
pub fn parse(text: &str) -> Result<Vec<SourceTable>, DefinitionsError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    tree::read(text).and_then(|file| read(&file)).map_err(|wrong| wrong.within(text))
}

/// Returns true if a definitions file has one of these parts.
pub fn are_in(text: &str) -> bool {
    let file = tree::read(text.strip_prefix('\u{feff}').unwrap_or(text));
    file.is_ok_and(|file| file.member("tables").or(file.member("events")).is_some())
}

/// Returns the tables and columns that only the next definitions read, as `NAME` and `NAME.COLUMN`.
pub fn newly_read(current: &str, next: &str) -> Vec<String> {
    let current = parse(current).unwrap_or_default();
    let mut all = Vec::new();
    for SourceTable { name, columns, .. } in parse(next).unwrap_or_default() {
        match current.iter().find(|known| known.name == name) {
            Some(known) => all.extend(
                columns
                    .iter()
                    .filter(|it| !known.columns.contains(it))
                    .map(|it| format!("{name}.{it}")),
            ),
            None => all.push(name),
        }
    }
    all
}

fn read(file: &TreeNode<'_>) -> Result<Vec<SourceTable>, UnplacedError> {
    let mut all: Vec<SourceTable> = Vec::new();
    for (part, known) in [("events", &EVENTS[..]), ("tables", &TABLE)] {
        let Some(node) = file.member(part) else { continue };
        for (name, node) in node.entries()? {
            let fields = node.fields(known)?;
            let wrong = |problem: &str| UnplacedError::meaning(format!("{part}.{name}"), problem);
            if name.is_empty() || !name.chars().all(|it| it.is_alphanumeric() || "_-".contains(it))
            {
                return Err(wrong(
                    "expected a name of letters, digits, `_` and `-`: put any other into `table`",
                ));
            }
            if all.iter().any(|other| other.name == name) {
                return Err(wrong(
                    "`events` has this name too: choose another one, and add `table`",
                ));
            }
            let key = names(fields, "key")?;
            let mut columns = names(fields, "columns")?;
            columns.retain(|column| !key.contains(column));
            if let Some(other) = names(fields, "json")?.iter().find(|it| !columns.contains(it)) {
                return Err(wrong(&format!(
                    "expected only names of `columns` in `json`, found `{other}`: list it there too"
                )));
            }
            if let Some(taken) =
                fields.text("stream")?.filter(|it| key.contains(it) || columns.contains(it))
            {
                return Err(wrong(&format!(
                    "expected the name of a new column as `stream`, found `{taken}`: choose another one"
                )));
            }
            let enums = enums(fields)?;
            if let Some((other, _)) =
                enums.iter().find(|(it, _)| !key.contains(it) && !columns.contains(it))
            {
                return Err(wrong(&format!(
                    "expected only names of `columns` in `enums`, found `{other}`: list it there too"
                )));
            }
            let condition = fields.text("where")?;
            let table = fields.text("table")?.unwrap_or_else(|| name.into());
            let layout = (part == "events").then(|| layout(node, fields)).transpose()?;
            let max_lag = fields.text("max_lag")?.map(|it| super::span::parse(&it)).transpose();
            all.push(SourceTable {
                max_lag: max_lag.map_err(|problem| wrong(&format!("`max_lag`: {problem}")))?,
                name: name.into(),
                table,
                key,
                columns,
                layout,
                condition,
                enums,
            });
        }
    }
    Ok(all)
}

fn names(fields: KnownFields<'_, '_>, field: &str) -> Result<Vec<String>, UnplacedError> {
    fields.get(field).map_or(Ok(Vec::new()), TreeNode::one_or_list)
}

fn enums(fields: KnownFields<'_, '_>) -> Result<Vec<(String, Vec<String>)>, UnplacedError> {
    let mut all = Vec::new();
    if let Some(node) = fields.get("enums") {
        for (column, labels) in node.entries()? {
            all.push((column.into(), labels.one_or_list()?));
        }
    }
    Ok(all)
}

fn column_value(column: &str, enums: &[(String, Vec<String>)]) -> String {
    let mut value = ["data.", &quote_name(column)].concat();
    let Some((_, labels)) = enums.iter().find(|(name, _)| name == column) else { return value };
    for label in labels {
        value += ", ";
        value += &sql_literal(&Value::text(label));
    }
    ["enum(", &value, ")"].concat()
}

fn layout(node: &TreeNode<'_>, fields: KnownFields<'_, '_>) -> Result<EventLayout, UnplacedError> {
    let mut layout = EventLayout::default();
    if let Some(named) = fields.get("layout") {
        let unknown = || named.unlike(&format!("one of {}", EventLayout::NAMES.join(", ")));
        layout = EventLayout::named(&named.text()?).ok_or_else(unknown)?;
    }
    if let Some(map) = fields.get("map") {
        let parts = ["id", "type", "subject", "time", "data"];
        let map = map.fields(&parts)?;
        let Mapping { id, event_type, subject, time, data, .. } = &mut layout.mapping;
        for (part, path) in parts.into_iter().zip([id, event_type, subject, time, data]) {
            *path = map.text(part)?.or(path.take());
        }
        layout.tenant.take_if(|_| layout.is_outbox && map.get("subject").is_some());
    }
    layout.tenant = fields.text("tenant")?.or(layout.tenant);
    if fields.get("order").is_some() {
        layout.order = names(fields, "order")?;
    }
    let Mapping { id, event_type, subject, data, .. } = &layout.mapping;
    if [id, event_type, subject].contains(&&None) {
        Err(node.wrong("expected `layout`, or a `map` with `id`, `type` and `subject`"))
    } else if data.is_some() == fields.get("columns").is_some() {
        Err(node.wrong("expected either `data` in `map`, or the `columns` that are the data"))
    } else if layout.order.is_empty() && !layout.is_outbox {
        Err(node.wrong("expected `order`, the column by which the events are sorted"))
    } else {
        Ok(layout)
    }
}

/// Returns the view that has the rows of one of `[tables]`.
pub(super) fn view(
    name: &str,
    fields: KnownFields<'_, '_>,
) -> Result<ViewDefinition, UnplacedError> {
    let enums = enums(fields)?;
    let field = |column: &str| column_value(column, &enums);
    let mut table = TableDefinition::default();
    for column in fields.need("key")?.one_or_list()? {
        table.key.push(field(&column));
    }
    let nested = names(fields, "json")?;
    let mut written = Clause::default();
    for column in fields.need("columns")?.one_or_list()? {
        let mut value = field(&column);
        if !table.key.contains(&value) {
            if nested.contains(&column) {
                // `data.NAME` would not tell the string "[1]" from a list.
                value = ["json(nullif(data -> ", &sql_literal(&Value::text(&column)), ", 'null'))"]
                    .concat();
            }
            written.set.push((column, value));
        }
    }
    if let Some(column) = fields.text("stream")? {
        written.set.push((column, "subject".into()));
    }
    table.on.push((TableDefinition::source_row_types(name), written));
    table.on.push((name.to_owned() + ".deleted", Clause { delete: true, ..Clause::default() }));
    Ok(ViewDefinition::Table(table))
}

/// Returns [`Engine::unmatched`] without the names in the views of tables. A node checks those against
/// its database, and a table may be empty. A log with only the events of a node itself, such as its
/// audit, says nothing about names.
pub fn unmatched(engine: &Engine) -> Vec<Unmatched> {
    if engine.log().types().all(|(name, count)| count == 0 || name.starts_with(AUDIT_TYPE)) {
        return Vec::new();
    }
    let mut all = engine.unmatched();
    all.retain(|it| it.view != super::slices::OWNED && !is_table_view(engine, &it.view));
    all
}

/// Returns [`unmatched`] for an application. If it has schemas of events, its build has checked the names in its
/// views, so an event or an optional field that the log lacks has merely not occurred yet.
#[doc(hidden)]
pub fn unmatched_in_app(engine: &Engine, has_event_schemas: bool) -> Vec<Unmatched> {
    let mut all = unmatched(engine);
    all.retain(|it| !has_event_schemas || it.is_misspelt());
    all
}

/// Returns true if a view is the one that one of `[tables]` becomes.
#[doc(hidden)]
pub fn is_table_view(engine: &Engine, name: &str) -> bool {
    matches!(engine.definitions().view(name), Some(ViewDefinition::Table(table))
        if table.is_source_table(name))
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use everview_core::Engine;

    use crate::definitions::{self, to_toml};

    #[test]
    fn a_table_becomes_a_view_that_earlier_releases_read() {
        let text = "[tables.issues]\nkey = ['Team Id', 'id']\ncolumns = ['id', 'type', 'a.\"b']";
        let parsed = definitions::parse(text).unwrap();
        let mut engine = Engine::default();
        engine.define(&parsed).unwrap();

        assert_eq!(engine.view("issues").unwrap().columns(), ["Team Id", "id", "type", "a.\"b"]);
        assert_eq!(definitions::parse(&to_toml(&parsed)), Ok(parsed));
    }

    #[test]
    fn an_incomplete_table_of_events_is_refused() {
        let map = "map = { id = 'a', type = 'b', subject = 'c' }";
        for (fields, expected) in [
            ("layout = 'emmet'", "one of emmett, marten"),
            ("map.id = 'a'", "a `map` with `id`"),
            (map, "either `data`"),
            (&[map, "columns = ['d']"].join("\n"), "expected `order`"),
        ] {
            let error = super::parse(&["[events.e]\n", fields].concat()).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
