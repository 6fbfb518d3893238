//! Finds out which kind of values an operand has, by computing it for some rows or events.
//!
//! Columns and fields have no declared types, so only their values can tell whether `||` joins two
//! texts or two JSON objects.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::dataflow::{Operand, RowScope};
use crate::encoding::json::Json;
use crate::engine::{Engine, ViewState};
use crate::sql::{Aggregation, Expr, Function, JsonNesting, Leaf, PathStep, QualifiedName};
use crate::value::cell::Dictionary;
use crate::value::time::moment;
use crate::{Position, Value};

/// The number of the latest events in which a field is looked up.
const SAMPLED_EVENTS: u64 = 100;

/// The kind of a value, as `PostgreSQL` would tell it from its type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OperandKind {
    Boolean,
    Number,
    Time,
    Object,
    List,
    /// A number, a string or another single value as JSON, such as `->` gives.
    JsonScalar,
    Text,
}

impl OperandKind {
    pub(super) fn of_text(text: &str) -> Self {
        match text.trim_start().as_bytes().first() {
            Some(b'{') if Json::parse(text).is_ok() => Self::Object,
            Some(b'[') if Json::parse(text).is_ok() => Self::List,
            _ if moment::edges(text).is_some() => Self::Time,
            _ => Self::Text,
        }
    }

    pub(super) const fn is_json(self) -> bool {
        matches!(self, Self::Object | Self::List | Self::JsonScalar)
    }
}

/// Computes operands from the first rows of the views that an expression reads, and from the latest events.
#[derive(Clone, Copy)]
pub(super) struct OperandSampler<'a> {
    pub(super) engine: &'a Engine,
    pub(super) views: &'a [&'a ViewState],
}

type OperandSamples<'a> = Box<dyn Iterator<Item = Value> + 'a>;

impl<'a> OperandSampler<'a> {
    /// Returns the kind that all values of an operand have, NULL aside. Returns none if there is no such kind.
    pub(super) fn kind(self, operand: &Expr<Leaf>) -> Option<OperandKind> {
        let is_json = JsonNesting::Text <= operand.nesting(&|_| JsonNesting::Plain);
        let mut kinds = self.values(operand).filter_map(|value| match value {
            Value::Null => None,
            Value::Bool(_) => Some(OperandKind::Boolean),
            Value::Int(_) | Value::Decimal(_) => Some(OperandKind::Number),
            Value::Text(text) => Some(match OperandKind::of_text(&text) {
                kind if is_json && !kind.is_json() => OperandKind::JsonScalar,
                kind => kind,
            }),
        });
        let first = kinds.next()?;
        // Most operands are plain texts, for which one row is enough.
        (first == OperandKind::Text || kinds.all(|kind| kind == first)).then_some(first)
    }

    /// Returns values of an operand. With several views, it pairs their rows in any way.
    pub(super) fn values(self, operand: &Expr<Leaf>) -> OperandSamples<'a> {
        let mut columns = Vec::new();
        let Some(bound) = self.bind(operand, &mut columns) else {
            return Box::new(core::iter::empty());
        };
        let count = if columns.is_empty() { 1 } else { usize::MAX };
        let mut dictionary = Dictionary::default();
        let rows = core::iter::from_fn(move || {
            let cells = columns.iter_mut().map(|column| Some(dictionary.cell(&column.next()?)));
            let row: Vec<_> = cells.collect::<Option<_>>()?;
            let cell = bound.evaluate(&mut RowScope { row: &row, dictionary: &mut dictionary });
            Some(cell.ok().map(|cell| dictionary.value(cell)))
        });
        Box::new(rows.take(count).flatten())
    }

    /// Replaces each name by the index of its samples, and each aggregate by a value of its kind.
    fn bind(
        self,
        operand: &Expr<Leaf>,
        columns: &mut Vec<OperandSamples<'a>>,
    ) -> Option<Expr<Operand>> {
        let bound = operand.try_map(&mut |node| {
            Ok(Some(match node {
                Expr::Leaf(Leaf::Name(name)) => {
                    columns.push(self.named(name).ok_or(())?);
                    Expr::Leaf(Operand::Column(columns.len() - 1))
                }
                Expr::Leaf(Leaf::Aggregate(aggregation, argument, _)) => {
                    match (aggregation, argument) {
                        (Aggregation::Min | Aggregation::Max | Aggregation::Sum, Some(value)) => {
                            self.bind(value, columns).ok_or(())?
                        }
                        (Aggregation::List(list), _) => {
                            Expr::Literal(Value::text(if list.is_json() { "[]" } else { "" }))
                        }
                        _ => Expr::Literal(Value::Int(1)),
                    }
                }
                Expr::Call(Function::Hop { .. }, _) => return Err(()),
                _ => return Ok(None),
            }))
        });
        bound.ok()
    }

    /// Returns the values of a field of the events, or else of the first column with the name's last part.
    fn named(self, name: &QualifiedName) -> Option<OperandSamples<'a>> {
        if let [root, path @ ..] = &*name.steps
            && root.is_field("data")
            && !path.is_empty()
        {
            let mut values = self.fields(path.to_vec()).peekable();
            if values.peek().is_some() {
                return Some(Box::new(values));
            }
        }
        let PathStep::Field(column) = name.steps.last()? else { return None };
        self.views.iter().find_map(|view| {
            let index = view.table.columns.iter().position(|it| it.eq_ignore_ascii_case(column))?;
            Some(Box::new(self.engine.first_values(view, index)) as OperandSamples<'a>)
        })
    }

    fn fields(self, path: Vec<PathStep>) -> impl Iterator<Item = Value> + 'a {
        let log = &self.engine.log;
        let first = log.head().get().saturating_sub(SAMPLED_EVENTS) + 1;
        (first..=log.head().get()).rev().filter_map(move |position| {
            let event = log.get(Position::new(position))?;
            let field =
                path.iter().try_fold(Json::parse(&event.data).ok()?, |json, step| match step {
                    PathStep::Field(name) => json.get(name),
                    PathStep::Element(index) => json.elements().nth(*index),
                });
            Value::from_json(field?)
        })
    }
}
