//! Finds the permissions and rows that an import into a running node would lose.
//!
//! A node records the key of the import as the sender of all events. Permissions may read the sender, as
//! those of owned streams do, so they are computed twice: from the events as written, and as the node would store
//! them. So are the other views, if the events have other senders.

use std::collections::BTreeSet;

use everview_core::{Definitions, Engine, Epoch, NewEvent, Row, USER_ATTRIBUTE, View};
use everview_node::writer::check_unreserved;
use everview_sync::definitions::slices::{
    EVERYONE, MEMBERS, OWNED, READERS, STREAMS, is_about_rights,
};
use serde_json::Value;

use super::ImportError;

const RELATIONS: [&str; 5] = [OWNED, STREAMS, MEMBERS, READERS, EVERYONE];

/// The permissions of a node, which may depend on the senders of events.
pub(super) struct SenderCheck {
    views: Definitions,
    /// Those of the views that the permissions need.
    permissions: Definitions,
    /// The name of the import's key. A node without an access file knows none.
    importer: Option<String>,
}

/// A row that the node would lack.
pub(super) struct LostRow {
    pub(super) view: String,
    /// The row as JSON.
    pub(super) row: String,
}

impl SenderCheck {
    /// Returns none if the definitions have no permissions.
    pub(super) fn new(mut definitions: Definitions, importer: Option<String>) -> Option<Self> {
        definitions.view(STREAMS)?;
        definitions.indexes.clear();
        let mut engine = Engine::default();
        // Only the node's program has the views that read one in Rust.
        while let Err(error) = engine.define(&definitions) {
            let at = definitions.views.iter().position(|(name, _)| *name == error.view)?;
            definitions.views.remove(at);
        }
        let basis = engine.basis(&RELATIONS);
        let mut permissions = definitions.clone();
        permissions.views.retain(|(name, _)| basis.names().any(|it| it == name));
        Some(Self { views: definitions, permissions, importer })
    }

    /// Returns a row that some events give only with their own senders. `rows_of` returns the
    /// present rows of one of the node's views as NDJSON.
    pub(super) fn lost_row(
        &self,
        events: impl Iterator<Item = NewEvent>,
        rows_of: impl Fn(&str) -> Result<String, ImportError>,
    ) -> Result<Option<LostRow>, ImportError> {
        let mut written = Engine::default();
        let mut stored = Engine::default();
        let mut has_other_senders = false;
        for mut event in events.filter(|event| check_unreserved(&event.subject).is_ok()) {
            // The import skips or reports a repeated event.
            if written.append(Epoch::new(1), &event).is_ok() {
                has_other_senders |=
                    event.caused_by().is_some_and(|it| Some(&*it) != self.importer.as_deref());
                event.attributes.retain(|(name, _)| name != USER_ATTRIBUTE);
                let event = self.importer.iter().fold(event, |event, name| event.by(name));
                drop(stored.append(Epoch::new(1), &event));
            }
        }
        let definitions = if has_other_senders { &self.views } else { &self.permissions };
        written.define(definitions)?;
        stored.define(definitions)?;
        let others = definitions.views.iter().map(|(name, _)| &**name);
        for name in RELATIONS
            .into_iter()
            .chain(others.filter(|it| has_other_senders && !is_about_rights(it)))
        {
            let Some((view, other)) = written.view(name).zip(stored.view(name)) else { continue };
            let kept: BTreeSet<_> = other.rows().collect();
            let mut lost = view.rows().filter(|row| !kept.contains(row)).peekable();
            if lost.peek().is_none() {
                continue;
            }
            // Later events change nothing about the owner of a stream that the node has.
            let width = if matches!(name, OWNED | STREAMS) { 1 } else { usize::MAX };
            let known = known_rows(&rows_of(name)?, view, width);
            if let Some(row) = lost.find(|row| !known.contains(&json_of(row, width))) {
                return Ok(Some(LostRow { view: name.into(), row: json_of(&row, usize::MAX) }));
            }
        }
        Ok(None)
    }
}

/// Returns the first cells of each line, like [`json_of`].
fn known_rows(lines: &str, view: View<'_>, width: usize) -> BTreeSet<String> {
    let rows = lines.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let cells = |row: Value| -> Value {
        view.columns().iter().take(width).map(|column| row[column].clone()).collect()
    };
    rows.map(|row| cells(row).to_string()).collect()
}

/// Returns the first cells of a row as a list in JSON.
fn json_of(row: &Row, width: usize) -> String {
    let cell = |cell: &everview_core::Value| {
        let mut text = String::new();
        cell.write_json(false, &mut text);
        serde_json::from_str::<Value>(&text).unwrap_or_default()
    };
    row.iter().take(width).map(cell).collect::<Value>().to_string()
}
