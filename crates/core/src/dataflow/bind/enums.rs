//! Finds the names in a SELECT that are enums.

use super::SelectNames;
use crate::sql::{EnumLabels, Expr, Leaf, QualifiedName, SqlError, WindowFunction};

impl SelectNames<'_> {
    /// Returns the labels of an expression, if it is an enum.
    pub(super) fn enum_labels(&self, expr: &Expr<Leaf>) -> Option<EnumLabels> {
        expr.enum_labels(&|name| self.labels_of(name, true))
    }

    /// Returns the labels of the values in the argument of a list, which may have a FILTER.
    pub(super) fn listed_labels(&self, argument: &Expr<Leaf>) -> Option<EnumLabels> {
        match argument {
            Expr::Case(filter, _) => self.listed_labels(&filter.first()?.1),
            Expr::Call(_, entry) => self.enum_labels(entry.first()?),
            _ => None,
        }
    }

    /// See [`Expr::in_enum_order`].
    pub(super) fn in_enum_order(&self, expr: &Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        expr.in_enum_order(&|name| self.labels_of(name, true))
    }

    /// An alias cannot refer to another one, so `may_be_alias` is false within it.
    fn labels_of(&self, name: &QualifiedName, may_be_alias: bool) -> Option<EnumLabels> {
        if let Some(call) = name.over().and_then(|number| self.select.over(number)) {
            let is_chosen = !matches!(call.function, WindowFunction::Aggregate(_));
            let argument = call.argument.as_ref().filter(|_| is_chosen)?;
            return argument.enum_labels(&|name| self.labels_of(name, may_be_alias));
        }
        if let Ok(column) = self.column(name) {
            let input = self.inputs.iter().rfind(|input| input.start <= column)?;
            return EnumLabels::of_column(input.enums, column - input.start);
        }
        self.alias(name).filter(|_| may_be_alias)?.enum_labels(&|name| self.labels_of(name, false))
    }
}
