//! Finds the names in a SELECT that are known to be integers or decimals.

use super::SelectNames;
use crate::sql::{Expr, Leaf, NumberType, QualifiedName, SqlError, WindowFunction};

impl SelectNames<'_> {
    pub(super) fn number_type(&self, expr: &Expr<Leaf>) -> NumberType {
        expr.number_type(&|name| self.number_type_of(name, true))
    }

    /// Returns an expression with what the types of its names decide: the order of enums, and the
    /// divisions that truncate.
    pub(super) fn typed(&mut self, expr: &Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        let mut expr = self.in_enum_order(expr)?;
        let has_unknown = expr.mark_integer_divisions(&|name| self.number_type_of(name, true));
        self.divides_unknown_types |= has_unknown;
        Ok(expr)
    }

    /// An alias cannot refer to another one, so `may_be_alias` is false within it.
    fn number_type_of(&self, name: &QualifiedName, may_be_alias: bool) -> NumberType {
        if let Some(call) = name.over().and_then(|number| self.select.over(number)) {
            // Only ranks and `COUNT(*)` have no argument.
            let values = call.argument.as_ref().map_or(NumberType::Integer, |argument| {
                argument.number_type(&|name| self.number_type_of(name, may_be_alias))
            });
            return match call.function {
                WindowFunction::Aggregate(aggregate) => aggregate.number_type(values),
                _ => values,
            };
        }
        if let Ok(column) = self.column(name) {
            let input = self.inputs.iter().rfind(|input| input.start <= column);
            let of_input = input.map(|it| NumberType::of_column(it.numbers, column - it.start));
            return of_input.unwrap_or_default();
        }
        let alias = self.alias(name).filter(|_| may_be_alias);
        alias.map_or_default(|it| it.number_type(&|name| self.number_type_of(name, false)))
    }
}
