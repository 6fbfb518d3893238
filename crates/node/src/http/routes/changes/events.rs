//! The server-sent events that carry rows and their changes.

use std::fmt::Write as _;
use std::ops::Range;

use bytes::Bytes;
use everview_core::{Columns, ListEdit, ListUpdate};
use serde_json::json;

use crate::http::routes::views::{write_stale, write_summary};
use crate::reads::{KeyedChanges, ListChange};

/// Returns the event `rows` for a change of a list.
pub(super) fn rows(change: &ListChange) -> Bytes {
    let update = &change.update;
    let write_edit = |edit: &ListEdit, out: &mut String| match edit {
        ListEdit::Insert(row) => update.columns.write_exact(row, out),
        ListEdit::Keep(rows) => write_kept(rows, out),
    };
    change.written.get_or_init(|| list_event(update, &update.edits, write_edit).into()).clone()
}

/// Appends the edit by which a client keeps some of its rows.
pub(super) fn write_kept(rows: &Range<usize>, out: &mut String) {
    // Writing to a String cannot fail.
    let _ = write!(out, "{{\"from\":{},\"to\":{}}}", rows.start, rows.end);
}

/// Returns the event `rows` with some edits, and all else of an update.
pub(super) fn list_event<Edit>(
    update: &ListUpdate,
    edits: &[Edit],
    write_edit: impl Fn(&Edit, &mut String),
) -> String {
    let position = update.position.get();
    let mut out = format!("event: rows\nid: {position}\ndata: {{\"position\":{position},");
    if update.is_reset {
        write_reset(&update.columns, &mut out);
    }
    out.push_str("\"rows\":[");
    for (index, edit) in edits.iter().enumerate() {
        out.push_str(if index == 0 { "" } else { "," });
        write_edit(edit, &mut out);
    }
    out.push(']');
    write_summary(update.matching, update.left_out.as_ref(), &mut out);
    write_stale(update.stale, &mut out);
    if update.doubt.is_none() && (update.stale > 0 || update.left_out.is_some()) {
        out.push_str(",\"unaffected\":true");
    }
    out + "}\n\n"
}

/// Returns the event `changes` for rows by their keys.
pub(super) fn changes(KeyedChanges { batch, columns, is_reset, stale }: &KeyedChanges) -> Bytes {
    let position = batch.as_of.position.get();
    let digest = batch.as_of.digest;
    let mut out = format!(
        "event: changes\nid: {position}\ndata: {{\"position\":{position},\"digest\":\"{digest}\","
    );
    if *is_reset {
        write_reset(columns, &mut out);
    }
    out.push_str("\"changes\":[");
    let plain = Columns::default();
    for (index, delta) in batch.deltas.iter().enumerate() {
        out.push_str(if index == 0 { "{\"key\":" } else { ",{\"key\":" });
        plain.write_array(&delta.key, &mut out);
        for (name, row) in [(",\"before\":", &delta.before), (",\"after\":", &delta.after)] {
            out.push_str(name);
            match row {
                Some(row) => columns.write_array(row, &mut out),
                None => out.push_str("null"),
            }
        }
        out.push('}');
    }
    out.push(']');
    write_stale(*stale, &mut out);
    (out + "}\n\n").into()
}

fn write_reset(columns: &Columns, out: &mut String) {
    // Writing to a String cannot fail.
    let _ = write!(out, "\"reset\":true,\"columns\":{},", json!(**columns.names()));
}
