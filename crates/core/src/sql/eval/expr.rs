//! Evaluates expressions.

use alloc::vec::Vec;

use super::days::part_between;
use super::error::EvaluateError;
use super::operator::binary;
use super::time_step::StepTime;
use crate::sql::ast::expr::{Expr, Operator};
use crate::sql::ast::function::Function;
use crate::sql::ast::time::DatePart;
use crate::value::cell::{Cell, Dictionary};
use crate::{Decimal, Value};

/// Supplies the values of an expression's leaves.
pub(crate) trait EvalScope<L> {
    /// Returns the value of a leaf.
    fn leaf(&mut self, leaf: &L) -> Result<Cell, EvaluateError>;

    /// Returns the dictionary in which the cells can be looked up.
    fn dictionary(&mut self) -> &mut Dictionary;
}

impl<L> Expr<L> {
    /// Returns the value of the expression.
    #[inline]
    pub(crate) fn evaluate(&self, scope: &mut impl EvalScope<L>) -> Result<Cell, EvaluateError> {
        if let Self::Leaf(place) = self { scope.leaf(place) } else { self.evaluate_tree(scope) }
    }

    fn evaluate_tree(&self, scope: &mut impl EvalScope<L>) -> Result<Cell, EvaluateError> {
        Ok(match self {
            Self::Literal(value) => scope.dictionary().cell(value),
            Self::Leaf(place) => scope.leaf(place)?,
            Self::Not(inner) => {
                let value = inner.evaluate(scope)?;
                truth("NOT", value, scope.dictionary())?.map_or(Cell::NULL, |truth| (!truth).into())
            }
            Self::Negate(inner) => {
                let value = inner.evaluate(scope)?;
                let zero = scope.dictionary().integer(0);
                binary(Operator::Subtract, zero, value, scope.dictionary())?
            }
            Self::Binary(operator @ (Operator::And | Operator::Or), a, b) => {
                logic(*operator, a, b, scope)?
            }
            Self::Binary(operator, a, b) => {
                let a = a.evaluate(scope)?;
                let b = b.evaluate(scope)?;
                binary(*operator, a, b, scope.dictionary())?
            }
            Self::IsNull(inner) => inner.evaluate(scope)?.is_null().into(),
            Self::In(first, rest) => one_of(first, rest, scope)?,
            Self::Case(arms, otherwise) => {
                for (when, then) in arms {
                    if when.is_true("WHEN", scope)? {
                        return then.evaluate(scope);
                    }
                }
                otherwise.evaluate(scope)?
            }
            Self::Call(Function::Coalesce, arguments) => {
                for argument in arguments {
                    let value = argument.evaluate(scope)?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                Cell::NULL
            }
            Self::Call(function, _) if function.is_step() => self
                .time(*function, scope)?
                .map_or(Cell::NULL, |time| time.cell(scope.dictionary())),
            Self::Call(function, arguments) => {
                if let (Function::DatePart(part), [Self::Binary(Operator::Subtract, a, b)]) =
                    (function, arguments.as_slice())
                {
                    return extracted(
                        *part,
                        [a.evaluate(scope)?, b.evaluate(scope)?],
                        scope.dictionary(),
                    );
                }
                let mut few = [Cell::NULL; 4];
                let mut many = Vec::new();
                let values = few.get_mut(..arguments.len()).unwrap_or_else(|| {
                    many.resize(arguments.len(), Cell::NULL);
                    &mut many
                });
                for (value, argument) in values.iter_mut().zip(arguments) {
                    *value = if argument.is_step() && function.reads_digits() {
                        argument.time(*function, scope)?.map_or(Cell::NULL, StepTime::digits)
                    } else {
                        argument.evaluate(scope)?
                    };
                }
                function.call(values, scope.dictionary())?
            }
        })
    }

    const fn is_step(&self) -> bool {
        matches!(self, Self::Call(function, _) if function.is_step())
    }

    /// Returns the time that the expression stands for, or `None` for NULL. Errors name `caller`.
    #[inline(never)]
    pub(crate) fn time(
        &self,
        caller: Function,
        scope: &mut impl EvalScope<L>,
    ) -> Result<Option<StepTime>, EvaluateError> {
        let (Self::Call(function, arguments), true) = (self, self.is_step()) else {
            let cell = self.evaluate(scope)?;
            return StepTime::of(cell, caller, scope.dictionary());
        };
        let Some(time) = arguments[0].time(*function, scope)? else { return Ok(None) };
        let name = arguments.get(1).map(|name| name.evaluate(scope)).transpose()?;
        function.step(time, name, scope.dictionary())
    }

    /// Returns true if the condition is true, and false if it is false or NULL.
    #[inline]
    pub(crate) fn is_true(
        &self,
        operation: &'static str,
        scope: &mut impl EvalScope<L>,
    ) -> Result<bool, EvaluateError> {
        let value = self.evaluate(scope)?;
        Ok(value == Cell::TRUE
            || value != Cell::FALSE && truth(operation, value, scope.dictionary())? == Some(true))
    }
}

/// Evaluates `extract(part FROM a - b)`.
#[inline(never)]
fn extracted(
    part: DatePart,
    [a, b]: [Cell; 2],
    dictionary: &mut Dictionary,
) -> Result<Cell, EvaluateError> {
    if let Some(number) = part_between(part, [a, b], dictionary)? {
        return Ok(dictionary.integer(number));
    }
    let difference = binary(Operator::Subtract, a, b, dictionary)?;
    Function::DatePart(part).call(&[difference], dictionary)
}

fn truth(
    operation: &'static str,
    cell: Cell,
    dictionary: &Dictionary,
) -> Result<Option<bool>, EvaluateError> {
    match cell {
        Cell::NULL => return Ok(None),
        Cell::TRUE => return Ok(Some(true)),
        Cell::FALSE => return Ok(Some(false)),
        _ => {}
    }
    match dictionary.value(cell) {
        Value::Null => Ok(None),
        Value::Bool(truth) => Ok(Some(truth)),
        Value::Int(number) => Ok(Some(number != 0)),
        Value::Decimal(number) => Ok(Some(number != Decimal::ZERO)),
        value @ Value::Text(_) => {
            Err(EvaluateError::Type { operation, expected: "a condition", found: value.kind() })
        }
    }
}

/// Evaluates `AND` or `OR`, with NULL as "unknown". The right side is not evaluated if the left
/// side decides the result.
#[inline(never)]
fn logic<L>(
    operator: Operator,
    a: &Expr<L>,
    b: &Expr<L>,
    scope: &mut impl EvalScope<L>,
) -> Result<Cell, EvaluateError> {
    let decides = operator == Operator::Or;
    let a = a.evaluate(scope)?;
    let a = truth(operator.symbol(), a, scope.dictionary())?;
    if a == Some(decides) {
        return Ok(decides.into());
    }
    let b = b.evaluate(scope)?;
    let b = truth(operator.symbol(), b, scope.dictionary())?;
    Ok(match (a, b) {
        (_, Some(b)) if b == decides => decides.into(),
        (Some(_), Some(_)) => (!decides).into(),
        _ => Cell::NULL,
    })
}

fn one_of<L>(
    first: &Expr<L>,
    rest: &[Expr<L>],
    scope: &mut impl EvalScope<L>,
) -> Result<Cell, EvaluateError> {
    let first = first.evaluate(scope)?;
    let mut unknown = first.is_null();
    for candidate in rest {
        let candidate = candidate.evaluate(scope)?;
        unknown |= candidate.is_null();
        let is_equal = if first.is_text() && candidate.is_text() {
            scope.dictionary().is_same_text(first, candidate)
        } else {
            binary(Operator::Equal, first, candidate, scope.dictionary())? == Cell::TRUE
        };
        if is_equal {
            return Ok(Cell::TRUE);
        }
    }
    Ok(if unknown { Cell::NULL } else { Cell::FALSE })
}
