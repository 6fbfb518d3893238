//! A table that is followed, and the events that its rows become.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use everview_core::json::{Json, quote};
use everview_core::{EventParser, NewEvent, RefuseReason, Value, quote_name};
use everview_sync::definitions::sources::SourceTable;

use super::bindings::ColumnBindings;
use super::error::SourceError;
use super::shape::TableShape;
use super::values::{CatalogColumn, ConversionLoss, json_in};
use crate::feed::CopiedForm;
use crate::views::source_of;

/// The maximum number of bytes of the id, the type or the stream of an event.
const MAX_NAME_BYTES: usize = 8 << 10;

#[derive(Debug)]
pub(super) struct FollowedTable {
    pub(super) definition: SourceTable,
    pub(super) oid: u32,
    /// The OIDs of itself, its schema, and the enums and composites in its columns.
    pub(super) objects: Vec<u32>,
    /// Its name with the schema, as SQL writes it.
    pub(super) sql_name: String,
    /// The columns that are read, those of the key first.
    pub(super) columns: Vec<CatalogColumn>,
    pub(super) bindings: ColumnBindings,
    pub(super) shape: TableShape,
    pub(super) is_own: bool,
    pub(super) is_published: bool,
    /// The statements after which the role may read it.
    pub(super) missing_grants: Vec<String>,
    /// The flags of its layout that the role may not read.
    pub(super) closed_flags: Vec<String>,
    /// The reader of its rows, if they are events.
    pub(super) parser: Option<EventParser>,
    /// How it differs from its copy in the log, until it is compared.
    pub(super) change: FormChange,
    /// The columns that a migration has replaced and that something relies on, until it is compared.
    pub(super) replaced_columns: Vec<String>,
    /// The rows that the stream has changed meanwhile, by their streams: true for an insert that is news.
    pub(super) touched: BTreeMap<String, bool>,
}

/// The differences that a release or a migration makes to all rows of a table. They are no news for reactions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct FormChange {
    pub(super) has_new_columns: bool,
    /// True after another `where`, and after a time in which the table was not read.
    pub(super) has_other_rows: bool,
    pub(super) has_other_key: bool,
}

impl FormChange {
    pub(super) const fn is_any(self) -> bool {
        self.has_new_columns || self.has_other_rows || self.has_other_key
    }
}

/// The value of a column in a row.
#[derive(Debug, Clone, Copy)]
pub(super) enum SourceCell<'a> {
    Null,
    /// The text that `PostgreSQL` has sent.
    Text(&'a str),
    /// The value in the row's last event.
    Kept(Json<'a>),
    /// Bytes that are not UTF-8.
    Unreadable,
}

impl<'a> SourceCell<'a> {
    pub(super) fn of_bytes(bytes: &'a [u8]) -> Self {
        str::from_utf8(bytes).map_or(Self::Unreadable, Self::Text)
    }
}

/// The reasons why the events of a table differ from its rows.
pub(super) type TableNotices = BTreeSet<String>;

impl FollowedTable {
    pub(super) fn name(&self) -> &str {
        &self.definition.name
    }

    pub(super) const fn has_events(&self) -> bool {
        self.definition.layout.is_some()
    }

    pub(super) fn is_outbox(&self) -> bool {
        self.definition.layout.as_ref().is_some_and(|layout| layout.is_outbox)
    }

    /// Returns the form that a copy of a plain table has.
    pub(super) fn form(&self) -> Option<CopiedForm> {
        let key = self.columns[..self.definition.key.len()].iter();
        (!self.has_events()).then(|| CopiedForm {
            columns: self.definition.columns.clone(),
            condition: self.definition.condition.clone(),
            has_other_rows: false,
            key_types: key.filter_map(|column| Some(column.view_type()?.name().into())).collect(),
        })
    }

    pub(super) fn check_grants(&self) -> Result<(), SourceError> {
        if self.missing_grants.is_empty() {
            return Ok(());
        }
        let problem = format!("the role may not read all that it needs of {}", self.sql_name);
        Err(SourceError::MissingSql { problem, sql: self.missing_grants.join(" ") })
    }

    /// Returns the query for all its rows. With `as_hex`, the server checks the encoding of no value.
    pub(super) fn select(&self, as_hex: bool) -> String {
        let value = |column: &CatalogColumn| match quote_name(self.bindings.name_of(&column.name)) {
            _ if column.is_dropped() => "NULL".into(),
            name if as_hex => format!(
                "CASE num_nulls({name}) WHEN 0 THEN encode(convert_to(concat({name}), 'SQL_ASCII'), 'hex') END"
            ),
            name => name,
        };
        let columns: Vec<_> = self.columns.iter().map(value).collect();
        let order = self.definition.layout.iter().flat_map(|layout| &layout.order);
        let order: Vec<_> = order.map(|column| quote_name(self.bindings.name_of(column))).collect();
        let sorted = if order.is_empty() { "" } else { "ORDER BY" };
        format!(
            "SELECT {} FROM {} {sorted} {}",
            columns.join(", "),
            self.sql_name,
            order.join(", ")
        )
    }

    /// Returns a row as JSON. The largest values give way until it has at most `max_bytes`.
    pub(super) fn row(
        &self,
        cells: &[SourceCell<'_>],
        max_bytes: usize,
        notices: &mut TableNotices,
    ) -> String {
        self.row_with_losses(cells, max_bytes, notices, &mut Vec::new())
    }

    /// Does the same, and adds the names of the columns whose values became NULL to `lost`.
    pub(super) fn row_with_losses(
        &self,
        cells: &[SourceCell<'_>],
        max_bytes: usize,
        notices: &mut TableNotices,
        lost: &mut Vec<String>,
    ) -> String {
        let mut note = |column: &CatalogColumn, loss: ConversionLoss| {
            notices.insert(format!("`{}` has had {loss}", column.name));
            lost.extend((loss != ConversionLoss::Rounded).then(|| column.name.clone()));
        };
        let mut json = String::with_capacity(32 * cells.len());
        let mut largest = None;
        for (index, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            json.push(if index == 0 { '{' } else { ',' });
            quote(&column.name, &mut json);
            json.push(':');
            let start = json.len();
            match cell {
                SourceCell::Null => json.push_str("null"),
                SourceCell::Unreadable => {
                    json.push_str("null");
                    note(column, ConversionLoss::Encoding);
                }
                SourceCell::Kept(value) => json.push_str(value.text()),
                SourceCell::Text(text) => {
                    if let Some(loss) = self.write(column, text, &mut json) {
                        note(column, loss);
                    }
                }
            }
            if self.definition.key.len() <= index && !matches!(cell, SourceCell::Null) {
                largest = largest.max(Some((json.len() - start, index)));
            }
        }
        json.push('}');
        let Some((_, index)) = largest.filter(|_| max_bytes < json.len()) else { return json };
        note(&self.columns[index], ConversionLoss::TooLarge);
        let mut fewer = cells.to_vec();
        fewer[index] = SourceCell::Null;
        self.row_with_losses(&fewer, max_bytes, notices, lost)
    }

    /// Appends a value as JSON. The view of a plain table divides numbers without a point as integers, so a
    /// whole decimal gets one. An event table has no such view, and its numbers may name events and streams.
    fn write(
        &self,
        column: &CatalogColumn,
        text: &str,
        out: &mut String,
    ) -> Option<ConversionLoss> {
        let loss = column.write(text, out);
        if !self.has_events() && column.looks_like_integer(text) {
            out.push_str(".0");
        }
        loss
    }

    /// Returns the key of a row as its view has it, unless that would be another value.
    pub(super) fn key(
        &self,
        cells: &[SourceCell<'_>],
        notices: &mut TableNotices,
    ) -> Option<Vec<Value>> {
        let part = |column: &CatalogColumn, cell: &SourceCell<'_>| {
            let SourceCell::Text(text) = cell else { return None };
            let mut json = String::new();
            let is_exact =
                text.len() <= MAX_NAME_BYTES && self.write(column, text, &mut json).is_none();
            Value::from_json(Json::parse(&json).ok().filter(|_| is_exact)?)
        };
        let parts = self.columns.iter().zip(cells).take(self.definition.key.len());
        let key: Option<Vec<_>> = parts.map(|(column, cell)| part(column, cell)).collect();
        if key.is_none() {
            notices.insert("rows were left out, since a view cannot hold their keys".into());
        }
        key
    }

    /// Returns the stream of the row with a key.
    pub(super) fn stream(&self, key: &[Value]) -> String {
        let mut stream = self.name().to_owned();
        for part in key {
            let text = part.to_string();
            stream.push('/');
            match part {
                // `1.50` and `1.5` are one key.
                Value::Decimal(_) if text.contains('.') && !text.contains('e') => {
                    stream.push_str(text.trim_end_matches('0').trim_end_matches('.'));
                }
                _ if key.len() == 1 => stream.push_str(&text),
                _ => stream.push_str(&text.replace('%', "%25").replace('/', "%2F")),
            }
        }
        stream
    }

    /// Returns the event `inserted` or `updated` of a row, without an id and a time.
    pub(super) fn change(&self, action: &str, stream: String, data: String) -> NewEvent {
        NewEvent {
            id: String::new(),
            source: source_of(self.name()),
            event_type: [self.name(), action].join("."),
            subject: stream,
            time: None,
            data,
            attributes: Vec::new(),
        }
    }

    /// Returns the event `deleted` of a row, which has only the key.
    pub(super) fn deletion(&self, key: &[Value]) -> NewEvent {
        let mut data = String::new();
        for (name, part) in self.definition.key.iter().zip(key) {
            data.push(if data.is_empty() { '{' } else { ',' });
            quote(name, &mut data);
            data.push(':');
            match part {
                Value::Text(text) => quote(text, &mut data),
                // Writing to a `String` cannot fail.
                other => _ = write!(data, "{other}"),
            }
        }
        self.change("deleted", self.stream(key), data + "}")
    }

    /// Returns the event that a row of an event table is, if it is one.
    pub(super) fn event(
        &mut self,
        cells: &[SourceCell<'_>],
        max_bytes: usize,
        notices: &mut TableNotices,
    ) -> Option<NewEvent> {
        let layout = self.definition.layout.as_ref()?;
        let text = |name: &str| match cells.get(self.columns.iter().position(|it| it.name == name)?)
        {
            Some(SourceCell::Text(text)) => Some(*text),
            _ => None,
        };
        if layout.only.is_some_and(|(column, value)| text(column) != Some(value))
            || layout.flags.iter().any(|flag| text(flag) == Some("t"))
        {
            return None;
        }
        let tenant = layout.tenant.as_deref().and_then(text);
        let tenant = tenant.filter(|tenant| !layout.default_tenants.contains(tenant));
        let row = self.row(cells, max_bytes, notices);
        let has_names = |event: &NewEvent| {
            let names = [&event.id, &event.event_type, &event.subject];
            names.iter().all(|name| (1..=MAX_NAME_BYTES).contains(&name.len()))
                && tenant.is_none_or(|tenant| tenant.len() <= MAX_NAME_BYTES)
        };
        let mut event = match self.parser.as_mut()?.parse(&row) {
            Ok(event) if has_names(&event) => event,
            unread => {
                // The whole reason would quote the row.
                let field = match unread {
                    Err(
                        RefuseReason::Missing { field, .. } | RefuseReason::Field { field, .. },
                    ) => format!("`{field}`"),
                    _ => "id, type, stream or time".into(),
                };
                notices.insert(format!("rows were left out, since their {field} cannot be read"));
                return None;
            }
        };
        if let Some(tenant) = tenant {
            event.subject = format!("{tenant}/{}", event.subject);
        }
        event.source = source_of(self.name());
        event.data = object_in(&event.data).unwrap_or(event.data);
        Some(event)
    }
}

/// Returns the object whose JSON is in a string, as in a column of the type `text`.
fn object_in(data: &str) -> Option<String> {
    let text = Json::parse(Some(data).filter(|data| data.starts_with('"'))?).ok()?.as_str()?;
    let mut object = String::new();
    json_in(&text)?.write_compact(&mut object);
    object.starts_with('{').then_some(object)
}
