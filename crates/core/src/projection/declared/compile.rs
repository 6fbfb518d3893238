//! Compiles the definition of a table view.
//!
//! `columns` finds the view's columns and their types, and `bind` resolves the names in each
//! expression to parts of the event or the row. An error names its place in the definition, such as
//! `on.OrderPlaced.set.total`.

mod bind;
mod columns;
mod numbers;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::column::InferredType;
use super::plan::{
    ClauseCondition, ClauseOperand, ColumnAction, ColumnStep, CompiledClause, CompiledExpr,
};
use super::{DeclaredProjection, EachClause, KeyPart};
use crate::projection::PathTree;
use crate::sql::{
    EnumLabels, Expr, JsonNesting, Leaf, NumberType, QualifiedName, SqlError, parse_expr,
};
use crate::value::cell::Dictionary;
use crate::{Append, Clause, ColumnType, DefineError, DefineProblem, TableDefinition};
use columns::TableColumns;

impl DeclaredProjection {
    /// Compiles the definition of `view`. Its paths into the event's data get slots in `paths`.
    #[inline(never)]
    pub(crate) fn compile(
        view: &str,
        definition: &TableDefinition,
        paths: &mut PathTree,
        dictionary: &mut Dictionary,
    ) -> Result<Self, DefineError> {
        let mut compiler = ViewCompiler {
            view,
            paths,
            dictionary,
            item_paths: definition.each.is_some().then(Vec::new),
            enums: Vec::new(),
            numbers: Vec::new(),
            divides_unknown_types: false,
        };
        let slot = definition.each.as_ref().map(|each| compiler.each(each)).transpose()?;
        if definition.key.is_empty() {
            return Err(compiler.error("key", DefineProblem::NoKey));
        }
        let parsed = definition
            .key
            .iter()
            .map(|text| compiler.parse("key", text))
            .collect::<Result<Vec<_>, _>>()?;
        let mut columns = TableColumns::find(&compiler, definition, &parsed)?;
        columns.find_enums(&mut compiler, definition, &parsed);
        columns.describe(&mut compiler, definition)?;
        compiler.find_numbers(definition, &parsed, &columns);
        let is_source_table = definition.is_source_table(view);
        let mut key = Vec::new();
        let mut names = columns::key_names(&parsed).into_iter();
        for (part, (expr, column)) in parsed.iter().zip(&columns.key).enumerate() {
            let column_type = columns.key_type(part);
            let expr = compiler.bind("key", expr, None, column_type)?;
            if let Some(column) = *column {
                columns.kinds[column] = InferredType::of(&expr, compiler.dictionary);
            }
            // The names of two streams may be one moment, and their rows may have different owners.
            let is_exact = is_source_table || matches!(expr, Expr::Leaf(ClauseOperand::Event(_)));
            key.push(KeyPart {
                name: names.next().unwrap_or_default(),
                value: CompiledExpr::of(expr),
                column_type,
                column: *column,
                is_exact,
            });
        }
        let mut changes = Vec::new();
        let mut plans = Vec::new();
        let mut any = Vec::new();
        for (index, (types, clause)) in definition.on.iter().enumerate() {
            let place = place(&definition.on, index);
            for event_type in compiler.event_types(&place, types)? {
                plan_of(event_type, &mut plans, &mut any).push(changes.len());
            }
            changes.push(compiler.change(place, clause, &mut columns)?);
        }
        for (_, plan) in
            plans.iter_mut().filter(|(name, _)| !crate::definition::is_server_type(name))
        {
            plan.splice(..0, any.iter().copied());
        }
        let types = columns.types();
        let TableColumns { names, key_width: key_columns, nesting, defaults, .. } = columns;
        let each = slot.zip(compiler.item_paths).map(|(slot, paths)| EachClause { slot, paths });
        let types = types.into();
        let nesting = nesting.into();
        let defaults = defaults.into();
        let columns = names;
        let flat = [].into();
        Ok(Self {
            key: key.into(),
            each,
            columns,
            key_columns,
            types,
            nesting,
            enums: compiler.enums.into(),
            numbers: compiler.numbers.into(),
            divides_unknown_types: compiler.divides_unknown_types,
            is_source_table,
            defaults,
            changes: changes.into(),
            plans: plans.into(),
            any,
            flat,
        }
        .flatten())
    }
}

/// Returns the list of changes for an event type.
fn plan_of<'p>(
    event_type: &str,
    plans: &'p mut Vec<(String, Vec<usize>)>,
    any: &'p mut Vec<usize>,
) -> &'p mut Vec<usize> {
    if event_type == "*" {
        return any;
    }
    let known = plans.iter().position(|(name, _)| name == event_type);
    let index = known.unwrap_or_else(|| {
        plans.push((event_type.into(), Vec::new()));
        plans.len() - 1
    });
    &mut plans[index].1
}

/// Returns the place of a clause in the definition. It has a number if there are several clauses
/// for the same types.
fn place(on: &[(String, Clause)], index: usize) -> String {
    let types = &on[index].0;
    let of_types =
        |clauses: &[(String, Clause)]| clauses.iter().filter(|(other, _)| other == types).count();
    match of_types(on) {
        1 => format!("on.{types}"),
        _ => format!("on.{types}[{}]", of_types(&on[..index])),
    }
}

/// Returns the columns that a clause changes, with the verb and the expression of each.
fn assignments(clause: &Clause) -> impl Iterator<Item = (&'static str, ColumnAction, &str, &str)> {
    let pairs = [
        ("set", ColumnAction::Set, &clause.set),
        ("add", ColumnAction::Add, &clause.add),
        ("max", ColumnAction::Max, &clause.max),
        ("min", ColumnAction::Min, &clause.min),
    ];
    let appended = clause.append.iter().map(|(column, Append { value, limit })| {
        let limit = usize::try_from(*limit).unwrap_or(usize::MAX);
        ("append", ColumnAction::Append(limit), column.as_str(), value.as_str())
    });
    pairs
        .into_iter()
        .flat_map(|(verb, action, pairs)| {
            pairs.iter().map(move |(column, text)| (verb, action, column.as_str(), text.as_str()))
        })
        .chain(appended)
}

struct ViewCompiler<'a> {
    view: &'a str,
    paths: &'a mut PathTree,
    dictionary: &'a mut Dictionary,
    /// The paths into an array element, if the definition has `each`.
    item_paths: Option<Vec<QualifiedName>>,
    /// The labels of each column that is an enum.
    enums: Vec<Option<EnumLabels>>,
    numbers: Vec<NumberType>,
    divides_unknown_types: bool,
}

impl ViewCompiler<'_> {
    fn error(&self, place: &str, problem: impl Into<DefineProblem>) -> DefineError {
        DefineError { view: self.view.into(), place: place.into(), problem: problem.into() }
    }

    fn parse(&self, place: &str, text: &str) -> Result<Expr<Leaf>, DefineError> {
        parse_expr(text).map_err(|error| self.error(place, error))
    }

    /// Returns the slot of the array in `each`.
    fn each(&mut self, text: &str) -> Result<usize, DefineError> {
        match self.parse("each", text)? {
            Expr::Leaf(Leaf::Name(name)) if bind::is_data(&name) => Ok(self.paths.json_slot(&name)),
            _ => Err(self.error("each", DefineProblem::EachPath)),
        }
    }

    /// Returns the event types that share a clause.
    fn event_types<'t>(&self, place: &str, types: &'t str) -> Result<Vec<&'t str>, DefineError> {
        let names: Vec<&str> = types.split(',').map(str::trim).collect();
        for (index, name) in names.iter().enumerate() {
            let problem = if name.is_empty() {
                DefineProblem::NoEventType
            } else if *name == "*" && names.len() > 1 {
                DefineProblem::EveryTypeAndOthers
            } else if names[..index].contains(name) {
                DefineProblem::SameEventType { name: (*name).to_string() }
            } else {
                continue;
            };
            return Err(self.error(place, problem));
        }
        Ok(names)
    }

    fn change(
        &mut self,
        place: String,
        clause: &Clause,
        columns: &mut TableColumns,
    ) -> Result<CompiledClause, DefineError> {
        self.check_columns(&place, clause)?;
        let when = match &clause.when {
            None => None,
            Some(text) => {
                let expr = self.expr(&format!("{place}.when"), text, columns)?;
                Some(ClauseCondition::of(expr))
            }
        };
        let mut steps = Vec::new();
        let mut written = Vec::new();
        let mut is_entangled = false;
        for (verb, action, column, text) in assignments(clause) {
            let place = format!("{place}.{verb}.{column}");
            let parsed = self.parse(&place, text)?;
            let column = columns.index(column);
            let column_type = columns.declared[column];
            let expr = self.bind(&place, &parsed, Some(&columns.names), column_type)?;
            expr.for_each_leaf(&mut |source| {
                is_entangled |=
                    matches!(source, ClauseOperand::Column(read) if written.contains(read));
            });
            if matches!(action, ColumnAction::Max | ColumnAction::Min)
                && (self.enums[column].is_some()
                    || parsed.enum_labels(&|name| self.labels_of(name, &columns.names)).is_some())
            {
                let construct = "max or min of an enum; write set with greatest or least";
                return Err(self.error(&place, SqlError::unsupported(construct, 0)));
            }
            let kind = InferredType::of(&expr, self.dictionary).after(action);
            columns.kinds[column] = columns.kinds[column].or(kind);
            let nesting = parsed.nesting(&|_| JsonNesting::Plain);
            let least = if matches!(action, ColumnAction::Append(_)) {
                JsonNesting::Text
            } else {
                JsonNesting::Plain
            };
            columns.nesting[column] = columns.nesting[column].max(nesting).max(least);
            written.push(column);
            if matches!(action, ColumnAction::Append(_))
                && let Some(other) = column_type.filter(|other| *other != ColumnType::Text)
            {
                return Err(self.error(&place, DefineProblem::ListType { found: other.name() }));
            }
            let action = match (action, nesting) {
                (ColumnAction::Append(limit), JsonNesting::Nested) => {
                    ColumnAction::AppendJson(limit)
                }
                _ => action,
            };
            steps.push(ColumnStep {
                place,
                column,
                action,
                value: CompiledExpr::of(expr),
                column_type,
            });
        }
        Ok(CompiledClause { place, when, steps, is_entangled, delete: clause.delete })
    }

    /// Checks that no column is changed twice, and that the parts of the clause fit together.
    fn check_columns(&self, place: &str, clause: &Clause) -> Result<(), DefineError> {
        let mut seen: Vec<(&str, &'static str)> = Vec::new();
        for (second, _, column, _) in assignments(clause) {
            if let Some((_, first)) = seen.iter().find(|(known, _)| *known == column) {
                let name = column.to_string();
                return Err(self.error(place, DefineProblem::TwoChanges { name, first, second }));
            }
            seen.push((column, second));
        }
        if clause.delete && !seen.is_empty() {
            return Err(self.error(place, DefineProblem::DeleteAndChange));
        }
        for (column, append) in &clause.append {
            if !(1..=Append::LONGEST).contains(&append.limit) {
                let place = format!("{place}.append.{column}.limit");
                return Err(self.error(&place, DefineProblem::ListLimit { found: append.limit }));
            }
        }
        Ok(())
    }

    fn expr(
        &mut self,
        place: &str,
        text: &str,
        columns: &TableColumns,
    ) -> Result<Expr<ClauseOperand>, DefineError> {
        let parsed = self.parse(place, text)?;
        self.bind(place, &parsed, Some(&columns.names), None)
    }
}
