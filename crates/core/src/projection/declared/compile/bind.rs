//! Binds the names in the expressions of a table view.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::ViewCompiler;
use crate::log::event::EventField;
use crate::projection::declared::plan::ClauseOperand;
use crate::sql::{
    EnumLabels, EvalScope, EvaluateError, Expr, Function, Leaf, Operator, PathStep, QualifiedName,
    SqlError,
};
use crate::value::cell::{Cell, Dictionary};
use crate::{ColumnType, DefineError, USER_ATTRIBUTE};

/// Returns true if a name is a path into an event's data.
pub(super) fn is_data(name: &QualifiedName) -> bool {
    is_first(name, "data")
}

fn is_first(name: &QualifiedName, root: &str) -> bool {
    matches!(name.steps.first(), Some(PathStep::Field(first)) if first.eq_ignore_ascii_case(root))
}

/// Returns the column that a name means, with or without `previous`.
pub(super) fn column_of(name: &QualifiedName, columns: &[String]) -> Option<usize> {
    let column = match name.steps.as_slice() {
        [PathStep::Field(column)] if EventField::find(column).is_none() => column,
        [_, PathStep::Field(column)] if is_first(name, "previous") => column,
        _ => return None,
    };
    columns.iter().position(|known| known == column)
}

impl ViewCompiler<'_> {
    /// Binds the names of an expression. `columns` are those of the row, if there is one, and
    /// `written` is the declared type of the column that gets the value. A constant expression is
    /// evaluated now, unless that fails.
    pub(super) fn bind(
        &mut self,
        place: &str,
        expr: &Expr<Leaf>,
        columns: Option<&[String]>,
        written: Option<ColumnType>,
    ) -> Result<Expr<ClauseOperand>, DefineError> {
        let ordered = expr.in_enum_order(&|name| self.labels_of(name, columns?));
        let mut typed = ordered.map_err(|error| self.error(place, error))?;
        self.mark_integer_divisions(&mut typed, columns.unwrap_or_default(), written);
        let bound = typed.try_map(&mut |node| match node {
            Expr::Literal(value) => {
                Ok(Some(Expr::Leaf(ClauseOperand::Constant(self.dictionary.cell(value)))))
            }
            Expr::Leaf(Leaf::Name(name)) => {
                self.source(name, columns).map(|source| Some(Expr::Leaf(source)))
            }
            Expr::Leaf(Leaf::Aggregate(_, _, offset)) => {
                Err(SqlError::unsupported("an aggregate in a table view", *offset))
            }
            Expr::Call(Function::Hop { .. }, _) => {
                Err(SqlError::unsupported("hop in a table view", node.offset().unwrap_or(0)))
            }
            Expr::Binary(Operator::Subtract, a, b) => match with_hyphen(a, b, columns) {
                Some(error) => Err(error),
                None => Ok(None),
            },
            _ => Ok(None),
        });
        let bound = bound.map_err(|error| self.error(place, error))?;
        Ok(match constant(&bound, self.dictionary) {
            Some(Ok(cell)) => Expr::Leaf(ClauseOperand::Constant(cell)),
            Some(Err(_)) | None => bound,
        })
    }

    /// Returns the labels of the column that a name means, if that is an enum.
    pub(super) fn labels_of(&self, name: &QualifiedName, columns: &[String]) -> Option<EnumLabels> {
        EnumLabels::of_column(&self.enums, column_of(name, columns)?)
    }

    pub(super) fn is_item_index(&self, name: &str) -> bool {
        self.item_paths.is_some() && name.eq_ignore_ascii_case("item_index")
    }

    fn source(
        &mut self,
        name: &QualifiedName,
        columns: Option<&[String]>,
    ) -> Result<ClauseOperand, SqlError> {
        if is_data(name) {
            return Ok(ClauseOperand::Data(self.paths.slot(name)));
        }
        if let Some(paths) = &mut self.item_paths
            && is_first(name, "item")
        {
            let known = paths.iter().position(|known| known.steps[1..] == name.steps[1..]);
            return Ok(ClauseOperand::Item(known.unwrap_or_else(|| {
                paths.push(name.clone());
                paths.len() - 1
            })));
        }
        match (name.steps.as_slice(), columns) {
            ([PathStep::Field(first)], _) => {
                let known = self.plain(first, columns.unwrap_or_default());
                known.or_else(|| self.attribute(first))
            }
            ([_, PathStep::Field(attribute)], _) if is_first(name, "extension") => {
                return Ok(ClauseOperand::Attribute(self.paths.attribute(attribute)));
            }
            ([_, PathStep::Field(column)], Some(columns)) if is_first(name, "previous") => {
                let index = columns.iter().position(|known| known == column);
                return index
                    .map(ClauseOperand::Previous)
                    .ok_or_else(|| SqlError::unknown_column(name, columns));
            }
            _ => None,
        }
        .ok_or_else(|| self.unknown(name, columns))
    }

    /// Binds a name of one part to a field of the event or a column.
    fn plain(&self, name: &str, columns: &[String]) -> Option<ClauseOperand> {
        if self.is_item_index(name) {
            return Some(ClauseOperand::ItemIndex);
        }
        EventField::find(name)
            .map(ClauseOperand::Event)
            .or_else(|| columns.iter().position(|known| known == name).map(ClauseOperand::Column))
    }

    /// Binds a name to an attribute that not all events have.
    fn attribute(&mut self, name: &str) -> Option<ClauseOperand> {
        if name.eq_ignore_ascii_case("caused_by") {
            return Some(ClauseOperand::Attribute(self.paths.attribute(USER_ATTRIBUTE)));
        }
        let is_one = |known: &Vec<String>| known.iter().any(|known| known == name);
        let is_known = self.paths.known_attributes.as_ref().is_none_or(is_one);
        is_known.then(|| ClauseOperand::Attribute(self.paths.attribute(name)))
    }

    fn unknown(&self, name: &QualifiedName, columns: Option<&[String]>) -> SqlError {
        let mut known = EventField::names();
        known.extend(["extension.…".into(), "caused_by".into()]);
        if self.item_paths.is_some() {
            known.extend(["item.…".into(), "item_index".into()]);
        }
        if let Some(columns) = columns {
            known.push("previous.…".into());
            known.extend_from_slice(columns);
        }
        SqlError::unknown_column(name, &known)
    }
}

/// Returns an error if a difference looks like a field name with a hyphen, such as `data.order-id`.
fn with_hyphen(a: &Expr<Leaf>, b: &Expr<Leaf>, columns: Option<&[String]>) -> Option<SqlError> {
    let (Expr::Leaf(Leaf::Name(a)), Expr::Leaf(Leaf::Name(b))) = (a, b) else { return None };
    let [PathStep::Field(last)] = b.steps.as_slice() else { return None };
    let (whole, [.., PathStep::Field(first)]) = (a.to_string(), a.steps.as_slice()) else {
        return None;
    };
    let is_number = match EventField::find(last) {
        Some(field) => field.column_type() != ColumnType::Text,
        None => columns.is_some_and(|columns| columns.contains(last)),
    };
    if !is_data(a) || is_number || b.offset != a.offset + whole.len() + 1 {
        return None;
    }
    let before = whole.strip_suffix(first.as_str())?;
    let construct = format!(
        "`{whole}-{last}` without quotes (write {before}\"{first}-{last}\", or `{whole} - {last}` for a \
         difference)"
    );
    Some(SqlError::unsupported(construct, a.offset))
}

/// Returns the value of a constant expression, or `None` if the expression reads anything.
pub(super) fn constant(
    expr: &Expr<ClauseOperand>,
    dictionary: &mut Dictionary,
) -> Option<Result<Cell, EvaluateError>> {
    let mut is_constant = true;
    expr.for_each_leaf(&mut |source| is_constant &= matches!(source, ClauseOperand::Constant(_)));
    is_constant.then(|| expr.evaluate(&mut ConstantScope(dictionary)))
}

/// The scope of constant expressions.
struct ConstantScope<'a>(&'a mut Dictionary);

impl EvalScope<ClauseOperand> for ConstantScope<'_> {
    fn leaf(&mut self, source: &ClauseOperand) -> Result<Cell, EvaluateError> {
        Ok(match source {
            ClauseOperand::Constant(cell) => *cell,
            _ => Cell::NULL,
        })
    }

    fn dictionary(&mut self) -> &mut Dictionary {
        self.0
    }
}
