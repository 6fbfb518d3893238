//! The difference of a view between two positions.

use alloc::vec::Vec;

use everview_core::{Delta, Diff, Engine, Row};

use super::key::text_from_key;
use super::rows::{columns, text, whole};
use crate::session::{DiffCell, DiffPage, DiffQuery, DiffRow, RowChange};

/// Returns some rows of a difference, or nothing if there is no such view.
pub fn diff_page(engine: &Engine, diff: &Diff, query: &DiffQuery) -> Option<DiffPage> {
    let deltas = diff.deltas.iter().skip(whole(query.first)).take(query.count as usize);
    let deltas: Vec<&Delta> = deltas.collect();
    let either = |delta: &&Delta| delta.after.clone().or_else(|| delta.before.clone());
    let rows: Vec<Row> = deltas.iter().filter_map(either).collect();
    Some(DiffPage {
        columns: columns(engine.view(&query.view)?, &rows),
        first: query.first,
        rows: deltas.into_iter().map(row).collect(),
        from: diff.from.get(),
        to: diff.to.get(),
        added: diff.added() as u64,
        changed: diff.changed() as u64,
        removed: diff.removed() as u64,
    })
}

fn row(delta: &Delta) -> DiffRow {
    let plain = |row: &Row| {
        row.iter().map(|value| DiffCell { text: text(value), before: None }).collect::<Vec<_>>()
    };
    let (change, cells) = match (&delta.before, &delta.after) {
        (Some(before), Some(after)) => {
            let mut cells = plain(after);
            for column in delta.columns() {
                if let (Some(cell), Some(before)) = (cells.get_mut(column), before.get(column)) {
                    cell.before = Some(text(before));
                }
            }
            (RowChange::Changed, cells)
        }
        (None, Some(row)) => (RowChange::Added, plain(row)),
        (before, _) => (RowChange::Removed, before.as_ref().map_or_default(plain)),
    };
    DiffRow { key: text_from_key(&delta.key), change, cells }
}
