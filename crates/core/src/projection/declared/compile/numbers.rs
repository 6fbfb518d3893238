//! Finds the columns and fields of a table view that are known to be integers or decimals.

use alloc::string::String;
use alloc::vec::Vec;

use super::columns::TableColumns;
use super::{ViewCompiler, assignments, bind};
use crate::log::event::EventField;
use crate::projection::declared::plan::ColumnAction;
use crate::sql::{Expr, Leaf, NumberType, Operator, PathStep, QualifiedName, parse_expr};
use crate::{ColumnType, TableDefinition};

impl TableDefinition {
    /// Returns the event types that write the rows of a `PostgreSQL` table into the view of its name.
    #[doc(hidden)]
    pub fn source_row_types(view: &str) -> String {
        [view, ".inserted, ", view, ".updated"].concat()
    }

    /// Returns true if this is the view that a table of `PostgreSQL` becomes.
    #[doc(hidden)]
    pub fn is_source_table(&self, view: &str) -> bool {
        self.on.first().is_some_and(|(types, _)| *types == Self::source_row_types(view))
    }
}

impl ViewCompiler<'_> {
    /// Finds the type of each column's numbers: the declared one, or the one that all its values have.
    pub(super) fn find_numbers(
        &mut self,
        definition: &TableDefinition,
        key: &[Expr<Leaf>],
        columns: &TableColumns,
    ) {
        if definition.is_source_table(self.view) {
            // A source writes a point into each number of another type, and a decimal keeps its fraction.
            self.numbers = alloc::vec![NumberType::Integer; columns.names.len()];
            return;
        }
        let declared = |it: &Option<ColumnType>| it.map_or_default(ColumnType::number_type);
        self.numbers = columns.declared.iter().map(declared).collect();
        let of_default = |cell| NumberType::of_value(&self.dictionary.value(cell));
        let defaults = columns.defaults.iter().map(|it| (!it.is_null()).then(|| of_default(*it)));
        let mut found: Vec<Option<NumberType>> = defaults.collect();
        for (part, column) in key.iter().zip(&columns.key) {
            if let Some(column) = *column {
                found[column] = Some(part.number_type(&|name| self.number_type_of(name, &[])));
            }
        }
        for (_, action, name, text) in definition.on.iter().flat_map(|(_, it)| assignments(it)) {
            // An invalid expression is reported when its clause is compiled.
            let Ok(value) = parse_expr(text) else { continue };
            let column = columns.index(name);
            // A column that reads itself, as in `n + 1`, is an integer unless something else is not.
            let of_name = |name: &QualifiedName| match bind::column_of(name, &columns.names) {
                Some(read) if read == column => NumberType::Integer,
                _ => self.number_type_of(name, &columns.names),
            };
            let own = match action {
                ColumnAction::Append(_) => NumberType::Unknown,
                _ => value.number_type(&of_name),
            };
            found[column] = Some(found[column].map_or(own, |known| known.or(own)));
        }
        for (column, found) in found.into_iter().enumerate() {
            if columns.declared[column].is_none() {
                self.numbers[column] = found.unwrap_or_default();
            }
        }
    }

    /// Marks the divisions that truncate. In a value for a column that is declared as an integer, all
    /// fields count as integers.
    pub(super) fn mark_integer_divisions(
        &mut self,
        expr: &mut Expr<Leaf>,
        columns: &[String],
        written: Option<ColumnType>,
    ) {
        if written == Some(ColumnType::Integer) {
            expr.for_each_division(&mut |operator, _| *operator = Operator::DivideIntegers);
        } else if expr.mark_integer_divisions(&|name| self.number_type_of(name, columns)) {
            self.divides_unknown_types = true;
        }
    }

    fn number_type_of(&self, name: &QualifiedName, columns: &[String]) -> NumberType {
        match name.steps.as_slice() {
            [PathStep::Field(word)] if let Some(field) = EventField::find(word) => {
                field.column_type().number_type()
            }
            [PathStep::Field(word)] if self.is_item_index(word) => NumberType::Integer,
            _ => bind::column_of(name, columns)
                .map_or_default(|column| NumberType::of_column(&self.numbers, column)),
        }
    }
}
