//! Reads definitions from the tree of a file.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{
    Append, Clause, ColumnDefinition, ColumnType, Definitions, IndexDefinition, Retain,
    TableDefinition, ViewDefinition,
};

use super::tree::{KnownFields, TreeNode, UnplacedError};
use super::{public, reactions, slices, sources, span, upcaster};

const FILE: [&str; 8] =
    ["views", "upcasters", "version", "slices", "app", "reactions", "tables", "events"];
const VIEW: [&str; 10] =
    ["key", "each", "columns", "on", "retain", "sql", "indexes", "unique", "group", "public"];
const CLAUSE: [&str; 7] = ["when", "set", "add", "max", "min", "append", "delete"];

/// The newest version of definitions files. Each version up to it keeps its own reader, so that
/// files of earlier releases can still be read.
const VERSION: u64 = 1;

/// Reads a file by its `version`, which is 1 if the file has none.
pub(super) fn definitions(file: &TreeNode<'_>) -> Result<Definitions, UnplacedError> {
    let Some(version) = file.member("version") else { return version_1(file) };
    match version.count("a version such as 1")? {
        1 => version_1(file),
        found if found > VERSION => Err(version.wrong(format!(
            "the file is of version {found}, and this Everview reads no newer one than version \
             {VERSION}: update Everview"
        ))),
        found => Err(version.wrong(format!("there is no version {found}, the first is 1"))),
    }
}

fn version_1(file: &TreeNode<'_>) -> Result<Definitions, UnplacedError> {
    let file = file.fields(&FILE)?;
    file.text("app")?;
    let mut definitions = Definitions::default();
    let mut groups = Vec::new();
    // The other parts may be about views in Rust.
    let parts = ["tables", "events", "slices", "reactions", "upcasters"];
    if parts.iter().all(|part| file.get(part).is_none()) {
        file.need("views")?;
    }
    for (part, known) in [("tables", &sources::TABLE[..]), ("views", &VIEW)] {
        let Some(views) = file.get(part) else { continue };
        for (name, node) in views.entries()? {
            let fields = node.fields(known)?;
            let view = if part == "views" {
                view(&format!("views.{name}"), fields)
            } else {
                sources::view(name, fields)
            };
            definitions.views.push((name.to_owned(), view?));
            if let Some(column) = fields.text("group")? {
                groups.push(slices::group(name, column, &mut definitions));
            }
            groups.extend(public::read(name, fields)?);
            for (field, is_unique) in [("indexes", false), ("unique", true)] {
                for columns in fields.get(field).map_or(Ok(&[][..]), TreeNode::list)? {
                    let view = name.to_owned();
                    let columns = columns.one_or_list()?;
                    definitions.indexes.push(IndexDefinition { view, columns, is_unique });
                }
            }
        }
    }
    definitions.views.append(&mut groups);
    if let Some(upcasters) = file.get("upcasters") {
        for (from, node) in upcasters.entries()? {
            let upcaster = upcaster::read(&format!("upcasters.{from}"), node)?;
            definitions.upcasters.push((from.to_owned(), upcaster));
        }
    }
    if let Some(node) = file.get("slices") {
        slices::read(node, &mut definitions)?;
    }
    file.get("reactions").map(reactions::check).transpose()?;
    Ok(definitions)
}

fn view(place: &str, fields: KnownFields<'_, '_>) -> Result<ViewDefinition, UnplacedError> {
    let retain = |node| retain(&format!("{place}.retain"), node);
    let table = TableDefinition {
        key: fields.get("key").map_or_else(|| Ok(Vec::new()), TreeNode::one_or_list)?,
        each: fields.text("each")?,
        columns: fields.get("columns").map_or_else(|| Ok(Vec::new()), columns)?,
        on: fields.get("on").map_or_else(|| Ok(Vec::new()), clauses)?,
        retain: fields.get("retain").map_or_else(|| Ok(Retain::default()), retain)?,
    };
    let wrong = |problem: &str| Err(UnplacedError::meaning(place.to_owned(), problem));
    let has = |field: &&str| fields.get(field).is_some();
    let extra = ["each", "columns", "retain"].into_iter().find(has);
    match (has(&"key"), has(&"on"), fields.text("sql")?, extra) {
        (_, _, Some(_), Some(extra)) => {
            wrong(&format!("`{extra}` belongs to `key` and `on`, not to `sql`"))
        }
        (false, false, Some(sql), None) => Ok(ViewDefinition::Query(sql)),
        (true, true, None, _) => Ok(ViewDefinition::Table(table)),
        (true, false, None, _) => wrong("`key` without `on`: name the event types"),
        (false, true, None, _) => wrong("`on` without `key`: name the row of an event"),
        (false, false, None, _) => wrong("expected `key` and `on`, or `sql`; found neither"),
        (_, _, Some(_), None) => wrong("expected `key` and `on`, or `sql`; found both"),
    }
}

fn retain(place: &str, node: &TreeNode<'_>) -> Result<Retain, UnplacedError> {
    let fields = node.fields(&["time", "rows"])?;
    let rows = fields.get("rows").map(|rows| rows.count("u64")).transpose()?;
    if rows == Some(0) {
        let problem = "expected at least 1 row, found 0";
        return Err(UnplacedError::meaning(format!("{place}.rows"), problem));
    }
    let time = fields.text("time")?.as_deref().map(span::parse).transpose();
    let time = time.map_err(|problem| UnplacedError::meaning(format!("{place}.time"), problem))?;
    if time.is_none() && rows.is_none() {
        let problem = "expected `time` or `rows`; found neither";
        return Err(UnplacedError::meaning(place.to_owned(), problem));
    }
    Ok(Retain { time, rows })
}

fn columns(node: &TreeNode<'_>) -> Result<Vec<(String, ColumnDefinition)>, UnplacedError> {
    let column = |(name, node): (&str, &TreeNode<'_>)| {
        let fields = node.fields(&["type", "default"])?;
        let column_type = fields.get("type").map(column_type).transpose()?;
        let default = fields.get("default").map(constant).transpose()?;
        Ok((name.to_owned(), ColumnDefinition { column_type, default }))
    };
    node.entries()?.map(column).collect()
}

fn column_type(node: &TreeNode<'_>) -> Result<ColumnType, UnplacedError> {
    let name = node.text()?;
    ColumnType::named(&name).ok_or_else(|| {
        let known = ColumnType::ALL.map(ColumnType::name).join(", ");
        node.wrong(format!("unknown type `{name}`, expected one of {known}"))
    })
}

/// Reads a constant expression. Integers and booleans need no quotes. Decimals do, since JSON and
/// TOML would round them.
fn constant(node: &TreeNode<'_>) -> Result<String, UnplacedError> {
    let expected = "a constant: an expression in quotes, an integer, true or false";
    let text = node.as_str().map(str::to_owned);
    text.or_else(|| node.as_plain()).ok_or_else(|| node.unlike(expected))
}

/// Reads the clauses of each event type: one clause, or several in order.
fn clauses(node: &TreeNode<'_>) -> Result<Vec<(String, Clause)>, UnplacedError> {
    let mut clauses = Vec::new();
    for (event_types, node) in node.entries()? {
        let nodes = match node.as_list() {
            Some([]) => return Err(node.wrong("invalid length 0, expected at least one clause")),
            Some(nodes) => nodes,
            None if node.is_table() => core::slice::from_ref(node),
            None => return Err(node.unlike("a clause or a list of clauses")),
        };
        for node in nodes {
            check_dots(event_types, node)?;
            clauses.push((event_types.to_owned(), clause(node.fields(&CLAUSE)?)?));
        }
    }
    Ok(clauses)
}

/// Returns an error if an event type with dots lacks quotes. TOML reads it as nested tables.
fn check_dots(event_type: &str, node: &TreeNode<'_>) -> Result<(), UnplacedError> {
    let mut name = event_type.to_owned();
    let mut inner = node;
    while let Some((part, next)) = inner.entries().ok().and_then(|mut entries| entries.next())
        && !CLAUSE.contains(&part)
        && next.is_table()
    {
        name = format!("{name}.{part}");
        inner = next;
    }
    if name == event_type || !CLAUSE.iter().any(|field| inner.member(field).is_some()) {
        return Ok(());
    }
    Err(node.wrong(format!("an event type with dots is written in quotes: on.\"{name}\"")))
}

fn clause(fields: KnownFields<'_, '_>) -> Result<Clause, UnplacedError> {
    Ok(Clause {
        when: fields.text("when")?,
        set: fields.pairs("set")?,
        add: fields.pairs("add")?,
        max: fields.pairs("max")?,
        min: fields.pairs("min")?,
        append: fields.get("append").map_or_else(|| Ok(Vec::new()), appends)?,
        delete: fields.get("delete").map_or(Ok(false), TreeNode::truth)?,
    })
}

fn appends(node: &TreeNode<'_>) -> Result<Vec<(String, Append)>, UnplacedError> {
    let append = |(column, node): (&str, &TreeNode<'_>)| {
        let fields = node.fields(&["value", "limit"])?;
        let value = fields.need("value")?.text()?;
        let limit = fields.need("limit")?.count("u32")?;
        Ok((column.to_owned(), Append { value, limit }))
    };
    node.entries()?.map(append).collect()
}
