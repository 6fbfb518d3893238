//! Compares the rows of two engines, in steps.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, Row, SelectFacts, Value, View, ViewDefinition};

use super::{ChangedCell, ChangedRow, DryRun, Mistake, ViewChange, ViewFate, publishing, refusals};
use crate::inquiry::key::text_from_key;
use everview_sync::definitions::{ViewRole, sources};

/// The maximum number of rows of a view that are listed, the maximum number of cells of a row, and
/// the maximum number of warnings.
const MAX_LISTED: usize = 20;

/// The maximum number of characters of a cell's text.
const MAX_CELL_CHARS: usize = 200;

/// A comparison of the views in use with those of a draft. Both engines have the same events, and
/// stay as they are until it is finished.
#[derive(Debug)]
pub struct Comparison {
    views: Vec<ViewChange>,
    /// The view that is being compared, and how many of its rows are done: first those of the
    /// draft, then those in use.
    view: usize,
    done: usize,
    has_event_schemas: bool,
}

impl Comparison {
    /// Begins to compare.
    pub fn new(before: &Engine, after: &Engine) -> Self {
        let removed = before.views().filter(|view| after.view(view.name()).is_none());
        let names = after.views().chain(removed).map(View::name);
        let mut views: Vec<_> = names.map(|name| outline(name, before, after)).collect();
        while mark_readers(&mut views, after) {}
        Self { views, view: 0, done: 0, has_event_schemas: false }
    }

    /// Sets whether the draft declares its events. Those that have not occurred then get no warning.
    #[doc(hidden)]
    #[must_use]
    pub fn with_event_schemas(self, has_event_schemas: bool) -> Self {
        Self { has_event_schemas, ..self }
    }

    /// Compares up to so many rows. Returns true if all are compared.
    pub fn step(&mut self, before: &Engine, after: &Engine, rows: usize) -> bool {
        while let Some(change) = self.views.get_mut(self.view) {
            let old = before.view(&change.name);
            let new = after.view(&change.name);
            if let Some((old, new)) = old.zip(new)
                && (old.columns() != new.columns() || old.digest() != new.digest())
                && self.done < old.len() + new.len()
            {
                self.done += compare(change, old, new, self.done, rows.max(1));
                return false;
            }
            self.view += 1;
            self.done = 0;
        }
        true
    }

    /// Compares all remaining rows, and returns the effect on each view.
    #[doc(hidden)]
    pub fn views(mut self, before: &Engine, after: &Engine) -> Vec<ViewChange> {
        while !self.step(before, after, usize::MAX) {}
        self.views
    }

    /// Returns the result. `text` is the draft, and `event` one that is listed if it is refused.
    pub fn finish(
        mut self,
        (before, after): (&Engine, &mut Engine),
        text: &str,
        event: Option<u64>,
    ) -> DryRun {
        for view in &mut self.views {
            if view.change == ViewFate::Same && !view.rows.is_empty() {
                view.change = ViewFate::Rebuilt;
            }
        }
        let mut run = self.report(before, after, text, event);
        refusals::add_effects(&mut run, after);
        run
    }

    /// Returns the dry run of a text that says what the definitions of an engine say.
    pub fn of_same(engine: &Engine, text: &str, event: Option<u64>) -> DryRun {
        Self::new(engine, engine).report(engine, engine, text, event)
    }

    /// Returns the result without the effects of refused events, which equal definitions do not have.
    #[doc(hidden)]
    pub fn report(self, before: &Engine, after: &Engine, text: &str, event: Option<u64>) -> DryRun {
        // A window lacks most events, so it would miss names that the log has.
        let unmatched = if after.log().is_window() {
            Vec::new()
        } else {
            sources::unmatched_in_app(after, self.has_event_schemas)
        };
        let warnings = unmatched.iter().take(MAX_LISTED).map(|it| Mistake::of_unmatched(text, it));
        let position = after.position().get();
        let mut views = self.views;
        views.retain(|view| ViewRole::of(&view.name).public_view().is_none());
        let warnings =
            publishing::warnings(before, after, text, &views).into_iter().chain(warnings).collect();
        let mut run = DryRun { position, views, warnings, ..DryRun::default() };
        refusals::compare(&mut run, before, after, text, event);
        run
    }
}

/// Returns what is known of a view without comparing its rows.
fn outline(name: &str, before: &Engine, after: &Engine) -> ViewChange {
    let old = before.view(name);
    let new = after.view(name);
    let was = before.definitions();
    let is = after.definitions();
    let change = match (old, new) {
        (None, _) => ViewFate::Added,
        (_, None) => ViewFate::Removed,
        _ if was.view(name) != is.view(name) => ViewFate::Edited,
        (_, Some(new)) if !new.is_derived() && was.upcasters != is.upcasters => ViewFate::Rebuilt,
        _ => ViewFate::Same,
    };
    let only = |one: Option<View<'_>>, other: Option<View<'_>>| {
        let Some((one, other)) = one.zip(other) else { return Vec::new() };
        one.columns().iter().filter(|name| !other.columns().contains(name)).cloned().collect()
    };
    let [rows_before, rows_after] = [old, new].map(|view| view.map_or(0, View::len) as u64);
    let mut view = ViewChange {
        name: name.into(),
        change,
        columns: new.map_or_else(Vec::new, |view| view.columns().to_vec()),
        added_columns: only(new, old),
        removed_columns: only(old, new),
        rows_before,
        rows_after,
        left_out: new.map_or(0, |view| view.errors().count()) as u64,
        ..ViewChange::default()
    };
    if let (None, Some(new)) = (old, new) {
        view.added = rows_after;
        for (key, row) in new.keyed(0, MAX_LISTED) {
            list(&mut view, &key, None, Some((new, &row)));
        }
    } else if new.is_none() {
        view.removed = rows_before;
    }
    view
}

/// Notes which views read one that is built again. Returns true if it found more.
fn mark_readers(views: &mut [ViewChange], engine: &Engine) -> bool {
    let rebuilt = views.iter().filter(|view| view.change != ViewFate::Same);
    let rebuilt: Vec<String> = rebuilt.map(|view| view.name.clone()).collect();
    let mut has_more = false;
    for view in views {
        let Some(ViewDefinition::Query(sql)) = engine.definitions().view(&view.name) else {
            continue;
        };
        let facts = SelectFacts::of(sql);
        let basis = engine.basis(&[&view.name]);
        let is_read = |name: &&String| {
            facts.views().any(|source| source == *name)
                || basis.quarantine().any(|(table, _)| table == *name)
        };
        view.reads = rebuilt.iter().filter(is_read).cloned().collect();
        if view.change == ViewFate::Same && !view.reads.is_empty() {
            view.change = ViewFate::Rebuilt;
            has_more = true;
        }
    }
    has_more
}

/// Compares some rows after the first ones. Returns their number.
fn compare(
    change: &mut ViewChange,
    old: View<'_>,
    new: View<'_>,
    first: usize,
    most: usize,
) -> usize {
    let width = |view: View<'_>| view.keyed(0, 1).next().map(|(key, _)| key.len());
    let has_same_keys = width(old) == width(new);
    let find = |view: View<'_>, key: &[Value]| has_same_keys.then(|| view.get_exact(key)).flatten();
    if let Some(first) = first.checked_sub(new.len()) {
        if change.rows_after - change.added == change.rows_before {
            return old.len();
        }
        for (key, row) in old.keyed(first, most).filter(|(key, _)| find(new, key).is_none()) {
            change.removed += 1;
            list(change, &key, Some((old, &row)), None);
        }
        return most.min(old.len() - first);
    }
    let columns = paired(old.columns(), new.columns());
    for (key, row) in new.keyed(first, most) {
        let earlier = find(old, &key);
        if let Some(earlier) = &earlier {
            let cells = differing(&columns, Some(earlier), Some(&row)).count() as u64;
            if cells == 0 {
                continue;
            }
            change.changed += 1;
            change.cells += cells;
        } else {
            change.added += 1;
        }
        list(change, &key, earlier.as_ref().map(|earlier| (old, earlier)), Some((new, &row)));
    }
    most.min(new.len() - first)
}

/// A view and one of its rows.
type ComparedRow<'a> = Option<(View<'a>, &'a Row)>;

fn list(change: &mut ViewChange, key: &[Value], before: ComparedRow<'_>, after: ComparedRow<'_>) {
    if change.rows.len() < MAX_LISTED {
        let is_added = before.is_none();
        let is_removed = after.is_none();
        let cells = cells(before, after);
        change.rows.push(ChangedRow { key: text_from_key(key), is_added, is_removed, cells });
    }
}

/// Returns the first cells in which two rows differ, without those that show the key.
pub(super) fn cells(before: ComparedRow<'_>, after: ComparedRow<'_>) -> Vec<ChangedCell> {
    let [old, new] = [before, after].map(|side| side.map_or(&[][..], |(view, _)| view.columns()));
    let keys = after.or(before).map_or(0, |(view, _)| view.key_columns());
    let text = |value: &Value| {
        let whole =
            if let Value::Text(text) = value { text.to_string() } else { value.to_string() };
        (!value.is_null()).then(|| whole.chars().take(MAX_CELL_CHARS).collect())
    };
    let columns = paired(old, new);
    let columns = if before.is_some() && after.is_some() { &columns } else { &columns[keys..] };
    let cells = differing(columns, before.map(|(_, row)| row), after.map(|(_, row)| row));
    let cell = |(column, before, after): (&str, &Value, &Value)| ChangedCell {
        column: column.into(),
        before: text(before),
        after: text(after),
    };
    cells.take(MAX_LISTED).map(cell).collect()
}

/// A column's name, and its index before and after.
type PairedColumn<'a> = (&'a str, Option<usize>, Option<usize>);

fn paired<'a>(old: &'a [String], new: &'a [String]) -> Vec<PairedColumn<'a>> {
    let index = |names: &[String], name: &String| names.iter().position(|known| known == name);
    let names = new.iter().chain(old.iter().filter(|name| !new.contains(name)));
    names.map(|name| (&**name, index(old, name), index(new, name))).collect()
}

fn differing<'a>(
    columns: &'a [PairedColumn<'a>],
    before: Option<&'a Row>,
    after: Option<&'a Row>,
) -> impl Iterator<Item = (&'a str, &'a Value, &'a Value)> {
    static NULL: Value = Value::Null;
    let cell = |row: Option<&'a Row>, at: Option<usize>| {
        row.zip(at).and_then(|(row, at)| row.get(at)).unwrap_or(&NULL)
    };
    let cells =
        columns.iter().map(move |(name, old, new)| (*name, cell(before, *old), cell(after, *new)));
    cells.filter(|(_, before, after)| match (before, after) {
        (Value::Text(before), Value::Text(after)) => before != after,
        // `1` and `1.0` are equal, but divide differently.
        (Value::Decimal(_), _) | (_, Value::Decimal(_)) => {
            before != after || before.to_string() != after.to_string()
        }
        _ => before != after,
    })
}
