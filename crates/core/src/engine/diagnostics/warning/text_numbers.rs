//! Finds columns whose texts a view treats as if they were numbers.
//!
//! Two texts are compared as texts, because `1.10` may be a version as well as an amount. So the
//! definition is searched for comparisons, and the first rows show whether that matters.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::WarningKind;
use crate::collections::sort;
use crate::engine::{Engine, ViewSet, ViewState};
use crate::sql::{Aggregation, Expr, Function, Leaf, PathStep, parse_select};
use crate::value::{amount_of, number_of};
use crate::{Value, ViewDefinition};

/// The way in which a view uses a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ColumnUse {
    /// Its values are ordered among other texts.
    Sorted,
    /// It keeps the largest or smallest value of events, of which the others are gone.
    Extreme,
    EqualToNumber,
}

impl Engine {
    /// Returns a warning for each such column of a view.
    pub(super) fn text_numbers(&self, view: &ViewState) -> Vec<WarningKind> {
        let uses = match self.definitions.view(&view.name) {
            Some(ViewDefinition::Query(sql)) => uses_in_select(sql),
            Some(ViewDefinition::Table(table)) => {
                let columns =
                    table.on.iter().flat_map(|(_, clause)| clause.max.iter().chain(&clause.min));
                columns.map(|(column, _)| (column.clone(), ColumnUse::Extreme)).collect()
            }
            None => Vec::new(),
        };
        let views = self.read_by(view);
        let mut concerns = Vec::new();
        for (column, usage) in uses {
            let concern = self.samples(&views, &column).find_map(|values| {
                let texts = values.iter().filter(|value| matches!(value, Value::Text(_)));
                concern(&column, usage, &texts.map(Value::to_string).collect::<Vec<_>>())
            });
            concerns.extend(concern.filter(|concern| !concerns.contains(concern)));
        }
        concerns
    }

    /// Returns a warning for each column of numbers as texts by which a query has sorted a view. serde writes
    /// the decimals of other crates as texts, so the authors of views in Rust do not see that they have any.
    pub(super) fn sorted_text_numbers(&self, view: &ViewState) -> Vec<WarningKind> {
        let table = &view.table;
        let sorted = (0..table.columns.len()).filter(|column| table.sorted_columns.has(*column));
        let of_column = |column: usize| {
            let values = self.first_values(view, column).filter(|value| !value.is_null());
            let amount = |value: Value| match value {
                Value::Text(text) if amount_of(&text).is_some() => Some(text.to_string()),
                _ => None,
            };
            let mut texts: Vec<String> = values.map(amount).collect::<Option<_>>()?;
            sort::sort(&mut texts, Ord::cmp);
            concern(&table.columns[column], ColumnUse::Sorted, &texts)?;
            let problem = format!(
                "a query sorts the numbers in `{}` as texts, so that 10 comes before 9; write \
                 `#[view(type = \"decimal\")]` before that field of the `ViewRow`, or in a key use `everview::Decimal`",
                table.columns[column]
            );
            Some(WarningKind::RustType { problem })
        };
        sorted.filter_map(of_column).collect()
    }
}

impl ViewSet {
    /// Notes the columns of some views by which a `SELECT` over them sorts.
    pub(in crate::engine) fn note_sorts(&self, sql: &str, views: impl Iterator<Item = usize>) {
        if !self.all.iter().any(ViewState::has_typed_rows) {
            return;
        }
        let uses = uses_in_select(sql);
        for table in views.map(|view| &self.all[view].table) {
            for (name, _) in uses.iter().filter(|(_, usage)| *usage == ColumnUse::Sorted) {
                let column = table.columns.iter().position(|it| it.eq_ignore_ascii_case(name));
                if let Some(column) = column {
                    table.sorted_columns.add(column);
                }
            }
        }
    }
}

fn concern(column: &str, usage: ColumnUse, texts: &[String]) -> Option<WarningKind> {
    let is_amount = |text: &&String| amount_of(text).is_some();
    let example = match usage {
        ColumnUse::Sorted | ColumnUse::Extreme if !texts.iter().all(|text| is_amount(&text)) => {
            None
        }
        ColumnUse::Sorted => {
            let differs = |(a, b): &(&String, &String)| a.cmp(b) != amount_of(a).cmp(&amount_of(b));
            texts.iter().zip(texts.iter().skip(1)).find(differs).map(|(text, _)| text)
        }
        ColumnUse::Extreme => texts.first(),
        ColumnUse::EqualToNumber => {
            texts.iter().filter(is_amount).find(|text| number_of(text).is_none())
        }
    };
    let column = column.to_string();
    let example = example?.chars().take(60).collect();
    Some(WarningKind::NumberAsText { column, example })
}

fn uses_in_select(sql: &str) -> Vec<(String, ColumnUse)> {
    let mut uses = Vec::new();
    let mut note = |expr: &Expr<Leaf>, usage| {
        if let Expr::Leaf(Leaf::Name(name)) = expr
            && let Some(PathStep::Field(column)) = name.steps.last()
        {
            uses.push((column.clone(), usage));
        }
    };
    for inner in parse_select(sql).unwrap_or_default() {
        for term in &inner.statement.order {
            note(&term.expr, ColumnUse::Sorted);
        }
        for select in &inner.statement.selects {
            let qualified = select.qualify.iter().flat_map(|qualify| &qualify.order);
            for term in select.window_fns.iter().flat_map(|over| &over.order).chain(qualified) {
                note(&term.expr, ColumnUse::Sorted);
            }
            for expr in select.exprs() {
                expr.for_each_node(&mut |part| uses_in(part, &mut note));
            }
        }
    }
    uses
}

/// Calls `note` with the operands that a node compares.
fn uses_in(expr: &Expr<Leaf>, note: &mut dyn FnMut(&Expr<Leaf>, ColumnUse)) {
    let is_number =
        |expr: &Expr<Leaf>| matches!(expr, Expr::Literal(Value::Int(_) | Value::Decimal(_)));
    match expr {
        Expr::Leaf(Leaf::Aggregate(Aggregation::Min | Aggregation::Max, Some(argument), _)) => {
            note(argument, ColumnUse::Sorted);
        }
        Expr::Call(Function::Least { .. } | Function::Greatest { .. }, arguments)
            if !arguments.iter().any(is_number) =>
        {
            for argument in arguments {
                note(argument, ColumnUse::Sorted);
            }
        }
        Expr::In(first, rest) if rest.iter().any(is_number) => {
            note(first, ColumnUse::EqualToNumber);
        }
        Expr::Binary(operator, a, b) if operator.comparison().is_some() => {
            for (operand, other) in [(a, b), (b, a)] {
                match (operator.is_ordering(), is_number(other)) {
                    (true, false) => note(operand, ColumnUse::Sorted),
                    (false, true) => note(operand, ColumnUse::EqualToNumber),
                    (true, true) | (false, false) => {}
                }
            }
        }
        _ => {}
    }
}
