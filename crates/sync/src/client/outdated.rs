//! Finds the views of a page whose rows differ from those of its node, because one of them has another version.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{
    Clause, Definitions, Engine, TableDefinition, Upcaster, Value, View, ViewDefinition,
    sql_literal, sql_paths,
};

use crate::definitions::slices::expressions;

/// Returns the views of an engine whose rows would differ with a node's definitions. Further views and indexes make no
/// difference, nor do further columns that cannot quarantine an event.
pub(super) fn views(engine: &Engine, theirs: &Definitions, are_of_module: bool) -> Vec<String> {
    let own = engine.definitions();
    let differs = |view: &View<'_>| match (own.view(view.name()), theirs.view(view.name())) {
        _ if is_upcast_otherwise(engine, theirs, *view) => true,
        (Some(ViewDefinition::Table(one)), Some(ViewDefinition::Table(other))) => {
            !is_same_table(one, other, view.columns())
        }
        (Some(one), Some(other)) => one != other,
        (Some(_), None) => are_of_module && is_replaced(engine, theirs, *view),
        (None, _) => false,
    };
    let differing: Vec<String> =
        engine.views().filter(differs).map(|it| it.name().into()).collect();
    with_readers(engine, &differing)
}

/// Returns some views together with all that read them.
pub(super) fn with_readers(engine: &Engine, views: &[String]) -> Vec<String> {
    let is_affected =
        |name: &&str| views.iter().any(|view| engine.basis(&[name]).names().any(|it| it == view));
    engine.views().map(View::name).filter(is_affected).map(Into::into).collect()
}

fn is_same_table(one: &TableDefinition, other: &TableDefinition, columns: &[String]) -> bool {
    let declared = |table: &TableDefinition, column| {
        table.columns.iter().find(|(name, _)| name == column).map(|(_, it)| it.clone())
    };
    let mut types = one.on.iter().chain(&other.on).flat_map(|(types, _)| listed(types));
    one.key == other.key
        && one.each == other.each
        && one.retain == other.retain
        && columns.iter().all(|column| declared(one, column) == declared(other, column))
        && types.all(|it| clauses(one, it, columns).eq(clauses(other, it, columns)))
}

fn listed(types: &str) -> impl Iterator<Item = &str> {
    types.split(',').map(str::trim)
}

/// Returns the clauses for a type of event, without those changes to other columns that cannot fail.
fn clauses(
    table: &TableDefinition,
    event_type: &str,
    columns: &[String],
) -> impl Iterator<Item = Clause> {
    let applies = move |types: &str| listed(types).any(|it| it == event_type || it == "*");
    table.on.iter().filter(move |(types, _)| applies(types)).map(|(_, clause)| {
        let mut clause = clause.clone();
        let matters = |column: &String| {
            columns.contains(column)
                || table.columns.iter().any(|(name, it)| name == column && it.column_type.is_some())
        };
        clause.set.retain(|(column, value)| matters(column) || !is_field_or_constant(value));
        clause.add.retain(|(column, value)| matters(column) || value.parse::<i32>().is_err());
        clause
    })
}

fn is_field_or_constant(expression: &str) -> bool {
    let expression = expression.trim();
    let is_text = || {
        let inner = expression.strip_prefix('\'')?.strip_suffix('\'')?.replace("''", "'");
        Some(sql_literal(&Value::text(&inner)) == expression)
    };
    matches!(&sql_paths(expression)[..], [only] if only.place.len() == expression.len())
        || expression.parse::<everview_core::Decimal>().is_ok()
        || is_text() == Some(true)
}

/// Returns true if the node folds the events of a table view into one that the engine lacks. Otherwise a view that
/// the node lacks may be the page's own.
fn is_replaced(engine: &Engine, theirs: &Definitions, view: View<'_>) -> bool {
    let basis = engine.basis(&[view.name()]);
    theirs.views.iter().any(|(name, other)| {
        let ViewDefinition::Table(other) = other else { return false };
        let mut types = other.on.iter().flat_map(|(types, _)| listed(types));
        !view.is_derived() && engine.view(name).is_none() && types.any(|it| basis.reads(it))
    })
}

/// Returns true if only one side has an upcaster that changes what a table view reads.
fn is_upcast_otherwise(engine: &Engine, theirs: &Definitions, view: View<'_>) -> bool {
    let own = engine.definitions();
    let reads_field = |field: &String| match own.view(view.name()) {
        Some(ViewDefinition::Table(table)) => {
            let written = sql_paths(field);
            let first = written.first().map_or(field, |path| &path.steps[0]);
            let mut paths = expressions(table).chain(&table.each).flat_map(|it| sql_paths(it));
            paths.any(|path| path.reads_data(first) || path.reads_data(field))
        }
        _ => true,
    };
    let basis = engine.basis(&[view.name()]);
    own.upcasters.iter().chain(&theirs.upcasters).any(|(from, upcaster)| {
        let [old, new] = [from, &upcaster.to].map(|it| type_of(it));
        !view.is_derived()
            && !is_shared(own, theirs, from)
            && [from, old, new].into_iter().any(|it| basis.reads(it))
            && (old != new
                || upcaster.version.is_none()
                // A later upcaster may move the fields of this one into those that the view reads.
                || own.upcasters.iter().any(|(next, _)| *next == upcaster.to)
                || fields(upcaster).into_iter().any(reads_field))
    })
}

/// Returns true if both have the same upcaster from a version.
fn is_shared(own: &Definitions, theirs: &Definitions, from: &str) -> bool {
    let upcaster = own.upcasters.iter().find(|it| it.0 == from);
    upcaster.is_some_and(|it| theirs.upcasters.contains(it))
}

/// Returns `Paid` for `Paid.v2`.
pub(super) fn type_of(version: &str) -> &str {
    let numbered = version.rsplit_once(".v").filter(|(_, number)| number.parse::<u32>().is_ok());
    numbered.map_or(version, |(name, _)| name)
}

/// Returns the fields that an upcaster changes.
fn fields(Upcaster { rename, split, default, compute, remove, .. }: &Upcaster) -> Vec<&String> {
    let mut all = Vec::from_iter(remove);
    all.extend(default.iter().chain(compute).map(|(field, _)| field));
    all.extend(rename.iter().flat_map(|(old, new)| [old, new]));
    all.extend(split.iter().flat_map(|(field, split)| split.into.iter().chain([field])));
    all
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;
    use crate::definitions::parse;

    const PAGE: &str = "views.total.sql = 'SELECT SUM(cents) FROM debts'
        views.notes = { key = 'subject', on.Noted = {} }
        [views.debts]
        key = 'subject'
        on.Spent.add.cents = 'data.cents'
        ";

    #[test]
    fn only_a_change_of_the_pages_own_rows_outdates_a_view() {
        let mut engine = Engine::default();
        engine.define(&parse(PAGE).unwrap()).unwrap();
        let with = |more: &str| [PAGE, more].concat();
        let upcast =
            |step: &str| with("[upcasters.'Spent.v1']\nto = 'Spent'\nversion = '1'\n") + step;
        for (theirs, expected) in [
            (with("indexes = ['cents']\non.Spent.set.memo = 'data.memo'"), ""),
            (with("[views.more]\nkey = 'id'\non.Spent = {}"), ""),
            (with("on.Spent.add.count = '1'\non.Spent.set.state = \"'to do'\""), ""),
            (with("on.Spent.set.share = '100 / data.cents'"), "total debts"),
            (with("on.Spent.set.memo = 'data.memo'\ncolumns.memo.type = 'text'"), "total debts"),
            (upcast("rename.note = 'memo'"), ""),
            (upcast("rename.cents = 'amount'"), "total debts"),
            (with("on.Settled.add.cents = 'data.cents'"), "total debts"),
            (with("columns.cents.default = 5"), "total debts"),
            (PAGE.replace("SUM", "MAX"), "total"),
            (PAGE.replace("notes", "memos"), "notes"),
            (PAGE.replace("views.notes", "#"), ""),
        ] {
            assert_eq!(
                views(&engine, &parse(&theirs).unwrap(), true).join(" "),
                expected,
                "{theirs}"
            );
        }
    }

    #[test]
    fn another_upcaster_early_in_a_chain_outdates_the_views_at_its_end() {
        let with_factor = |factor: u32| {
            let chain = format!(
                "[upcasters]
                'Spent.v1' = {{ to = 'Spent.v2', version = 'data.v', compute.sum = 'data.n * {factor}' }}
                'Spent.v2' = {{ to = 'Spent', version = 'data.v', rename.sum = 'cents' }}"
            );
            parse(&[PAGE, &chain].concat()).unwrap()
        };
        let mut engine = Engine::default();
        engine.define(&with_factor(10)).unwrap();

        assert_eq!(views(&engine, &with_factor(10), true).join(" "), "");
        assert_eq!(views(&engine, &with_factor(100), true).join(" "), "total debts");
    }
}
