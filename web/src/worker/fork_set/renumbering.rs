//! Compares a view that holds positions between a fork and its parent.
//!
//! An event that is removed or added moves all later ones to other positions. Compared by those, each later
//! row of a view with a row for each event would differ. So the fork's positions count as those that the
//! same events have in the parent.

use std::collections::BTreeMap;

use everview_core::{Delta, Diff, Edit, Engine, Row, Value, ViewDefinition};

/// The expression for the position of an event, and the name of the key column that it makes.
const POSITION: &str = "position";

/// The places where a view holds the positions of events.
pub(super) struct HeldPositions {
    /// The indices of such columns.
    columns: Vec<usize>,
    /// True if they may be in a key that no column shows, as in `SELECT amount FROM records`.
    is_key_hidden: bool,
}

impl HeldPositions {
    /// Returns none if the view holds no positions.
    pub(super) fn of(engine: &Engine, name: &str) -> Option<Self> {
        let basis = engine.basis(&[name]);
        let mut names = Vec::new();
        for source in basis.names() {
            let Some(ViewDefinition::Table(table)) = engine.definitions().view(source) else {
                continue;
            };
            names.extend(table.key.iter().map(|key| key.trim()).filter(|key| *key == POSITION));
            let writes = table.on.iter().flat_map(|(_, it)| [&it.set, &it.max, &it.min]).flatten();
            names.extend(writes.filter(|(_, sql)| sql.trim() == POSITION).map(|(name, _)| &**name));
        }
        let view = engine.view(name)?;
        let columns = view.columns().iter().enumerate();
        let columns: Vec<usize> =
            columns.filter(|(_, name)| names.contains(&name.as_str())).map(|it| it.0).collect();
        let is_key_hidden =
            view.is_derived() && view.key_columns() == 0 && names.contains(&POSITION);
        (is_key_hidden || !columns.is_empty()).then_some(Self { columns, is_key_hidden })
    }
}

/// The changes of a view on both sides since they parted.
pub(super) struct Branches {
    pub(super) parent: Diff,
    pub(super) fork: Diff,
}

/// Returns the rows that differ in more than the renumbering by `edits`. Each side keeps its own positions.
pub(super) fn compare(branches: Branches, edits: &[Edit], held: &HeldPositions) -> Diff {
    let columns = &held.columns;
    let Branches { parent, fork } = branches;
    let keys = position_keys(&fork.deltas, columns);
    let undone = |it: Delta| Delta { key: it.key, before: it.after, after: it.before };
    let mut rows: BTreeMap<_, _> =
        parent.deltas.into_iter().map(|delta| (delta.key.clone(), undone(delta))).collect();
    for delta in fork.deltas {
        let key = in_parent(&delta.key, &keys, edits);
        let before = rows.remove(&key).map_or(delta.before, |known| known.before);
        rows.insert(key, Delta { before, ..delta });
    }
    let differs = |delta: &Delta| {
        let after = delta.after.as_ref().map(|row| in_parent(row, columns, edits));
        Delta { after, ..delta.clone() }.columns().next().is_some()
    };
    let mut deltas = rows.into_values().filter(differs).collect();
    if held.is_key_hidden && keys.is_empty() {
        cancel_moved(&mut deltas);
    }
    Diff { from: parent.to, to: fork.to, columns: fork.columns, deltas }
}

/// Leaves out the rows that are gone at one key, and have come at another.
fn cancel_moved(deltas: &mut Vec<Delta>) {
    let mut gone = BTreeMap::<Row, Vec<usize>>::new();
    for (index, delta) in deltas.iter().enumerate().rev() {
        if let Some(row) = &delta.before {
            gone.entry(Row::clone(row)).or_default().push(index);
        }
    }
    for index in 0..deltas.len() {
        if let Some(from) = deltas[index].after.as_ref().and_then(|row| gone.get_mut(row)?.pop()) {
            deltas[from].before = None;
            deltas[index].after = None;
        }
    }
    deltas.retain(|delta| delta.before.is_some() || delta.after.is_some());
}

/// Returns the parts of the key that are one of these columns. A derived view does not declare its key.
fn position_keys(deltas: &[Delta], columns: &[usize]) -> Vec<usize> {
    let is_column = |part: usize, column: usize| {
        deltas.iter().all(|delta| {
            let row = delta.after.as_ref().or(delta.before.as_ref());
            row.is_some_and(|row| row.get(column) == delta.key.get(part))
        })
    };
    let width = deltas.first().map_or(0, |delta| delta.key.len());
    (0..width).filter(|part| columns.iter().any(|column| is_column(*part, *column))).collect()
}

/// Returns a row or key of the fork with the parent's positions at these indices.
fn in_parent(values: &[Value], indices: &[usize], edits: &[Edit]) -> Row {
    let value = |(index, value): (usize, &Value)| match value {
        // No event of the parent has a negative position, so an added one matches none.
        &Value::Int(position) if indices.contains(&index) => {
            let known = u64::try_from(position).ok().and_then(|at| parent_position(edits, at));
            Value::Int(
                known.and_then(|at| at.try_into().ok()).unwrap_or(-position.saturating_abs()),
            )
        }
        other => other.clone(),
    };
    values.iter().enumerate().map(value).collect()
}

/// Returns the position that an event of the fork has in the parent, unless it was added.
fn parent_position(edits: &[Edit], mut position: u64) -> Option<u64> {
    for edit in edits {
        let Some(inside) = position.checked_sub(edit.after.next().get()) else { break };
        let added = edit.events.len() as u64;
        if inside < added {
            return (inside < edit.dropped).then_some(position);
        }
        position = position - added + edit.dropped;
    }
    Some(position)
}
