//! Folds a slice as a page does, and finds the views whose rows differ from the node's.

use std::collections::BTreeMap;

use everview_core::{Definitions, Engine, Key, Limits, Row, Selection, Value};
use everview_sync::definitions::slices::{self, groups_of, is_about_rights};
use everview_sync::wire::Merger;

use crate::log::Record;
use crate::slices::closing::fold;
use crate::slices::{Slice, name_of, values_of};
use crate::views::is_local;

/// The maximum number of rows of a view that are compared, since the thread of the views does that.
const MAX_ROWS: usize = 5_000;

/// The memory of the largest view that is compared. A join can be far larger than its events.
const VIEW_BYTES: u64 = 16 << 20;

/// The rows that a page has, by view.
#[derive(Default)]
pub(super) struct PageRows(Vec<(String, Vec<(Key, Row)>)>);

/// Returns the engine that a page has after some events, unless its views need code in Rust.
pub(super) fn page_engine(mut definitions: Definitions, records: &[Record]) -> Option<Engine> {
    definitions.views.retain(|(name, _)| !is_about_rights(name));
    definitions.indexes.clear();
    let mut engine = Engine::new(Limits { duplicate_window: 1, ..Limits::default() });
    engine.set_view_budget(VIEW_BYTES);
    engine.expect_server_views(&definitions);
    engine.define(&definitions).ok()?;
    let mut merger = Merger::new(engine.limits());
    fold(&mut engine, &mut merger, records);
    Some(engine)
}

impl PageRows {
    pub(crate) fn fold(definitions: Definitions, records: &[Record]) -> Self {
        let Some(engine) = page_engine(definitions, records) else { return Self::default() };
        let views = engine.views().filter(|view| is_comparable(&engine, view.name()));
        Self(views.map(|view| (view.name().into(), view.keyed(0, MAX_ROWS).collect())).collect())
    }

    /// Returns a notice for each view that differs. It has no event data, so no erasure concerns it.
    pub(crate) fn compare(&self, engine: &mut Engine, slice: &Slice) -> BTreeMap<String, String> {
        let notices = self.0.iter().filter_map(|(view, rows)| {
            let difference = difference(engine, slice, view, rows)?;
            let notice = format!(
                "the view `{view}` has other rows in a user's slice than on the server: {difference}, \
                 because of events outside that slice. Write an event to a stream of each group, share \
                 the streams by `slices.readers`, or let pages read the server's rows"
            );
            Some((view.clone(), notice))
        });
        notices.collect()
    }
}

/// Returns false if a view differs for a reason that has a notice of its own.
fn is_comparable(engine: &Engine, view: &str) -> bool {
    let basis = engine.basis(&[view]);
    let mut tables = engine.definitions().clone();
    tables.views.retain(|(name, _)| basis.quarantine().any(|(table, _)| table == name));
    basis.failed().is_none() && slices::notices(&tables).is_empty()
}

fn difference(
    engine: &mut Engine,
    slice: &Slice,
    name: &str,
    rows: &[(Key, Row)],
) -> Option<String> {
    let view = engine.view(name).filter(|_| engine.basis(&[name]).failed().is_none())?;
    let column = engine.view(&groups_of(name)).and_then(|groups| groups.columns().first());
    let group_at = view.columns().iter().position(|it| Some(it) == column);
    let groups = slice.groups();
    let is_of_group = |row: &Row| {
        group_at.and_then(|at| name_of(row.get(at)?)).is_some_and(|it| groups.contains(&it))
    };
    let is_own = |part: &Value| {
        let owner = |name: &str| slice.slices.state().index.as_ref()?.group_of(name);
        name_of(part).is_some_and(|name| {
            groups.contains(&name) || owner(&name).is_some_and(|group| groups.contains(&*group))
        })
    };
    for (key, row) in rows {
        // Other rows of derived views are sums or choices over the slice, and meant as such.
        let must_equal = !view.is_derived() || is_of_group(row);
        match view.get(key) {
            None if must_equal => return Some("a row is only in the slice".into()),
            Some(own) if own != *row && (must_equal || key.iter().any(is_own)) => {
                let at = own.iter().zip(row.iter()).position(|(one, other)| one != other)?;
                return Some(format!("the column `{}` differs", view.columns()[at]));
            }
            _ => {}
        }
    }
    // A page lacks a row of a local view only if its user may not read the row's stream.
    if is_local(engine, name) {
        return None;
    }
    let own =
        Selection::new(name).within(column.filter(|_| rows.len() < MAX_ROWS)?, values_of(&groups));
    let count = rows.iter().filter(|(_, row)| is_of_group(row)).count();
    let found = engine.find(&own.limit(count + 1), None).ok()?;
    (count < found.rows.len()).then(|| "a row of the user's group is missing".into())
}
