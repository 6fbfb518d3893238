//! Finds the columns of views whose rows are in several currencies or units, and so have no total, average or chart.

use alloc::collections::BTreeSet;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::cell::OnceCell;

use everview_core::{Engine, Lineage, Row, View, sql_paths};

use crate::proposal::{Dimension, UnitField, has_own_unit, is_proposed, mixed_fields};

/// Judges the views of an engine by their rows, and by the fields of events behind them.
pub(crate) struct MixedUnits<'a> {
    engine: &'a Engine,
    /// The paths of the numbers that come in several units.
    fields: OnceCell<Vec<(String, UnitField)>>,
    lineage: OnceCell<Lineage>,
}

impl<'a> MixedUnits<'a> {
    pub(crate) const fn new(engine: &'a Engine) -> Self {
        Self { engine, fields: OnceCell::new(), lineage: OnceCell::new() }
    }

    /// Returns the dimensions of the columns in which some rows of a view name several units.
    pub(crate) fn in_rows<'r>(
        view: View<'_>,
        rows: &(impl Iterator<Item = &'r Row> + Clone),
    ) -> Vec<Dimension> {
        let dimension = |(index, name): (usize, &String)| {
            let cells = rows.clone().filter_map(|row| row.get(index)).filter(|it| !it.is_null());
            let values = cells.collect::<BTreeSet<_>>().into_iter().take(50);
            let values: Vec<String> = values.map(ToString::to_string).collect();
            Dimension::of(name, &values).filter(|_| 1 < values.len())
        };
        view.columns().iter().enumerate().filter_map(dimension).collect()
    }

    /// Returns true if a column of numbers has several units. `in_rows` is the result of [`Self::in_rows`].
    pub(crate) fn has(&self, view: View<'_>, column: usize, in_rows: &[Dimension]) -> bool {
        let name = &view.columns()[column];
        if has_own_unit(name) {
            return false;
        }
        if in_rows.iter().any(|dimension| dimension.measures(name)) {
            return true;
        }
        self.fields.get_or_init(|| mixed_fields(self.engine.log())).iter().any(|(path, unit)| {
            let lineage = self.lineage.get_or_init(|| self.engine.lineage());
            let field = outermost(path);
            let unit_field = outermost(&unit.path);
            // The lineage does not follow the fields within an object.
            let is_behind = lineage.conversions(view.name(), column, "*", &field).next().is_some()
                || unit.dimension.measures(name) && lineage.reads(view.name(), "*", &field);
            // A view that looks at the unit has chosen or converted it, unless its rows still differ in it.
            let is_handled = field != unit_field
                && lineage.decides_by(view.name(), "*", &unit_field)
                && !in_rows.contains(&unit.dimension)
                && !is_proposed(self.engine.definitions(), view.name());
            is_behind && !is_handled
        })
    }
}

/// Returns `price` for `data.price.amount`.
fn outermost(path: &str) -> String {
    let first = sql_paths(path).into_iter().next();
    first.and_then(|path| path.steps.into_iter().nth(1)).unwrap_or_default()
}
