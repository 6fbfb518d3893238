//! Finds the columns and arguments that are JSON, and the order of lists that name none.

use alloc::vec;
use alloc::vec::Vec;

use super::{SelectNames, SourceShape};
use crate::dataflow::unnest::Unnest;
use crate::dataflow::{Operand, SortCollation};
use crate::sql::{
    EnumLabels, Expr, Function, JsonFunction, JsonNesting, Leaf, ListAggregate, QualifiedName,
    Select, SqlError, VALUE_AS_JSON, WindowFunction,
};

impl<'a> SelectNames<'a> {
    /// Records which columns of the sources are JSON, and the order of the first source.
    pub(super) fn learn(&mut self, shapes: &[SourceShape<'a>]) {
        self.order = shapes[0].order;
        for shape in shapes {
            let end = self.nesting.len() + shape.columns.len();
            self.nesting.extend_from_slice(shape.nesting);
            self.nesting.resize(end, JsonNesting::Plain);
        }
    }

    fn nesting_of(&self, name: &QualifiedName) -> JsonNesting {
        let column = self.column(name).ok();
        column.and_then(|column| self.nesting.get(column).copied()).unwrap_or_default()
    }

    /// Returns the extent to which a name in the columns of a SELECT is JSON. The name may stand
    /// for a window function.
    fn nesting_in(&self, select: &Select, name: &QualifiedName) -> JsonNesting {
        let Some(over) = name.over().and_then(|number| select.over(number)) else {
            return self.nesting_of(name);
        };
        let is_chosen = matches!(
            over.function,
            WindowFunction::Lag(..) | WindowFunction::First | WindowFunction::Last
        );
        let chosen = over.argument.as_ref().filter(|_| is_chosen);
        chosen.map_or(JsonNesting::Plain, |chosen| chosen.nesting(&|name| self.nesting_of(name)))
    }

    /// Returns the extent to which each of the columns of a SELECT is JSON.
    pub(super) fn nestings(&self, select: &Select, items: &[Expr<Leaf>]) -> Vec<JsonNesting> {
        let part = Unnest::of(items);
        let of_item = |(column, item): (usize, &Expr<Leaf>)| {
            match (part, item.nesting(&|name| self.nesting_in(select, name))) {
                (Some(Unnest::Elements), _) if column == 1 => JsonNesting::Element,
                (Some(Unnest::Elements), _) if column == 1 + VALUE_AS_JSON => JsonNesting::Text,
                // No other view has the column with the element as JSON.
                (None, JsonNesting::Element) => JsonNesting::Plain,
                (_, nesting) => nesting,
            }
        };
        items.iter().enumerate().map(of_item).collect()
    }

    /// Returns a column of a SELECT in which the JSON functions know their arguments that are JSON.
    pub(super) fn marked(
        &self,
        select: &Select,
        item: &Expr<Leaf>,
    ) -> Result<Expr<Leaf>, SqlError> {
        item.try_map(&mut |node| match node {
            Expr::Call(Function::Json(function, _), arguments) => {
                let marked = function.over(arguments, &|name| self.nesting_in(select, name));
                let arguments = arguments.iter().map(|argument| self.marked(select, argument));
                Ok(Some(Expr::Call(marked, arguments.collect::<Result<_, _>>()?)))
            }
            Expr::Leaf(_) => Ok(Some(node.clone())),
            _ => Ok(None),
        })
    }

    /// Binds the call of a JSON function, over a group or over a row of the sources.
    pub(super) fn json(
        &mut self,
        call: &Expr<Leaf>,
        is_grouped: bool,
    ) -> Result<Option<Expr<Operand>>, SqlError> {
        let bind = if is_grouped { Self::over_row } else { Self::scalar };
        if let Some(call) = self.with_document(call) {
            return bind(self, &call).map(Some);
        }
        let Expr::Call(Function::Json(function, _), arguments) = call else { return Ok(None) };
        let mut arguments = arguments.clone();
        for (index, argument) in arguments.iter_mut().enumerate() {
            if let Expr::Leaf(Leaf::Name(name)) = argument
                && !is_grouped
                && function.bit(index) != 0
                && self.nesting_of(name) == JsonNesting::Element
            {
                let column = self.column(name)?;
                let input = self.inputs.iter().rfind(|input| input.start <= column);
                let Some(input) = input else { continue };
                let json = input.columns[column - input.start + VALUE_AS_JSON].clone();
                *name = QualifiedName::of(vec![input.qualifier.clone(), json], name.offset);
            }
        }
        let marked = function.over(&arguments, &|name| self.nesting_of(name));
        let bound = arguments.iter().map(|argument| bind(self, argument));
        Ok(Some(Expr::Call(marked, bound.collect::<Result<_, _>>()?)))
    }

    /// If a call parses a value of a nested column, returns it with [`JsonFunction::Document`] around that value.
    fn with_document(&self, call: &Expr<Leaf>) -> Option<Expr<Leaf>> {
        use JsonFunction::{Document, Each, Length, Parse};

        let Expr::Call(function, arguments) = call else { return None };
        let is_parsing = matches!(
            function,
            Function::Member | Function::Part | Function::Json(Each | Length | Parse, _)
        );
        let value = arguments.first().filter(|_| is_parsing)?;
        let is_json = matches!(value, Expr::Call(Function::Part | Function::Json(..), _));
        if is_json || value.nesting(&|name| self.nesting_of(name)) != JsonNesting::Nested {
            return None;
        }
        let mut arguments = arguments.clone();
        arguments[0] = Expr::Call(Function::Json(Document, 0), vec![value.clone()]);
        Some(Expr::Call(*function, arguments))
    }

    /// Gives a list without ORDER BY the order of the first source, if that has one. With DISTINCT, it
    /// has the order of its values, which may have `labels`.
    pub(super) fn sort_by_default(
        &self,
        list: &mut ListAggregate,
        argument: &mut Expr<Operand>,
        labels: Option<EnumLabels>,
    ) -> Result<(), SqlError> {
        let entry = match argument {
            Expr::Case(filter, _) => return self.sort_by_default(list, &mut filter[0].1, labels),
            Expr::Call(_, entry) if entry.len() == ListAggregate::VALUES => entry,
            _ => return Ok(()),
        };
        if list.is_distinct {
            if let Some(labels) = labels {
                entry.push(labels.call(Function::EnumKey, entry[0].clone()));
            }
            return Ok(());
        }
        let Some(terms) = self.order.filter(|terms| terms.len() <= ListAggregate::MAX_TERMS) else {
            let construct = "a list without ORDER BY over rows that are not sorted by their columns \
                             alone; write ORDER BY inside the aggregate";
            return Err(SqlError::unsupported(construct, self.select.offset));
        };
        for (number, term) in terms.iter().enumerate() {
            list.downwards |= u64::from(term.is_downwards) << number;
            let column = Expr::Leaf(Operand::Column(term.column));
            entry.push(match &term.collation {
                Some(SortCollation::Enum(labels)) => labels.call(Function::EnumKey, column),
                _ => column,
            });
        }
        Ok(())
    }
}
