//! Gives texts the order of a list of labels, as in `enum(data.priority, 'low', 'high')`.
//!
//! The cells stay plain texts. The order belongs to the expression, and passes to the columns that
//! are made from it. Binders rewrite each comparison of such values into one of their sort keys.

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::{format, vec};

use super::aggregate::ListAggregate;
use super::expr::{Aggregation, Expr, Leaf, QualifiedName};
use super::function::Function;
use super::json::JsonFunction;
use crate::Value;
use crate::sql::error::{SqlError, SqlProblem};

/// Ends each label in [`EnumLabels`].
const TERMINATOR: char = '\0';

/// The maximum number of labels. It is also the rank of a text that is no label.
const MAX_LABELS: usize = 9_999;

/// The number of bytes in a sort key before the label.
const RANK_BYTES: usize = "#9999".len();

/// The labels of an enum in their order, as one text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EnumLabels(Arc<str>);

/// Returns the labels of the column that a name means, if that is an enum.
type LabelLookup<'a> = &'a dyn Fn(&QualifiedName) -> Option<EnumLabels>;

impl EnumLabels {
    /// Returns the labels that the arguments of `enum` list, if all are texts and they are not too many.
    pub(in crate::sql) fn listed(arguments: &[Expr<Leaf>]) -> Option<Self> {
        let mut joined = String::new();
        for argument in arguments {
            match argument {
                Expr::Literal(Value::Text(label)) if !label.contains(TERMINATOR) => joined += label,
                _ => return None,
            }
            joined.push(TERMINATOR);
        }
        (1..=MAX_LABELS).contains(&arguments.len()).then(|| Self(joined.into()))
    }

    /// Returns the labels of a column, if it is an enum.
    pub(crate) fn of_column(enums: &[Option<Self>], column: usize) -> Option<Self> {
        enums.get(column)?.clone()
    }

    /// Returns the labels that apply where two values meet. Different enums have no common order.
    pub(crate) fn common(
        a: Option<Self>,
        b: Option<Self>,
        offset: usize,
    ) -> Result<Option<Self>, SqlError> {
        if a.is_some() && b.is_some() && a != b {
            return Err(SqlError::unsupported("mixing two enums; cast one to text", offset));
        }
        Ok(a.or(b))
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    /// Returns the call of a function that takes a value and these labels.
    pub(crate) fn call<L>(&self, function: Function, value: Expr<L>) -> Expr<L> {
        Expr::Call(function, vec![value, Expr::Literal(Value::Text(Arc::clone(&self.0)))])
    }

    /// Returns the place of a label. Other texts come last.
    pub(crate) fn rank(&self, text: &str) -> usize {
        self.0.split_terminator(TERMINATOR).position(|label| label == text).unwrap_or(MAX_LABELS)
    }

    /// Evaluates [`Function::EnumKey`] or [`Function::EnumLabel`].
    pub(in crate::sql) fn evaluate(function: Function, arguments: &[Value]) -> Value {
        match (function, arguments) {
            (Function::EnumKey, [Value::Text(text), Value::Text(labels)]) => {
                Value::text(&format!("#{:04}{text}", Self(Arc::clone(labels)).rank(text)))
            }
            (Function::EnumLabel, [Value::Text(key)]) => {
                Value::text(key.get(RANK_BYTES..).unwrap_or_default())
            }
            _ => arguments[0].clone(),
        }
    }
}

impl Expr<Leaf> {
    /// Returns the labels of its values, if they are those of an enum.
    pub(crate) fn enum_labels(&self, of: LabelLookup<'_>) -> Option<EnumLabels> {
        use Aggregation::{Max, Min, Percentile};
        use Function::{Coalesce, Common, Greatest, Least, NullIf};

        match self {
            Self::Leaf(Leaf::Name(name)) => of(name),
            Self::Leaf(Leaf::Aggregate(Min | Max | Percentile(_), Some(value), _)) => {
                value.enum_labels(of)
            }
            Self::Case(arms, otherwise) => {
                let of_arm = arms.iter().find_map(|(_, then)| then.enum_labels(of));
                of_arm.or_else(|| otherwise.enum_labels(of))
            }
            Self::Call(Coalesce | Common | Greatest { .. } | Least { .. } | NullIf, values) => {
                values.iter().find_map(|value| value.enum_labels(of))
            }
            Self::Call(Function::Enum, arguments) => match &arguments[1] {
                Self::Literal(Value::Text(labels)) => Some(EnumLabels(Arc::clone(labels))),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the expression with sort keys wherever it depends on the order of an enum.
    pub(crate) fn in_enum_order(&self, of: LabelLookup<'_>) -> Result<Self, SqlError> {
        self.try_map(&mut |node| match node.with_sort_keys(of)? {
            Some(rewritten) => rewritten.in_enum_order(of).map(Some),
            None => Ok(matches!(node, Self::Leaf(_)).then(|| node.clone())),
        })
    }

    /// Rewrites the root, if it has to do with an enum.
    #[inline(never)]
    fn with_sort_keys(&self, of: LabelLookup<'_>) -> Result<Option<Self>, SqlError> {
        let labels = match self {
            Self::Call(Function::Enum, arguments) => return Ok(Some(arguments[0].clone())),
            Self::Call(entry @ Function::Json(JsonFunction::Entry, _), arguments) => {
                let mut terms = arguments.iter().enumerate().skip(ListAggregate::VALUES);
                return Ok(terms.find_map(|(index, term)| {
                    let key = term.enum_labels(of)?.call(Function::EnumKey, term.clone());
                    let mut arguments = arguments.clone();
                    arguments[index] = key;
                    Some(Self::Call(*entry, arguments))
                }));
            }
            Self::Binary(operator, a, b) if operator.is_ordering() => {
                a.enum_labels(of).or_else(|| b.enum_labels(of))
            }
            Self::Leaf(Leaf::Aggregate(..))
            | Self::Call(Function::Greatest { .. } | Function::Least { .. }, _) => {
                self.enum_labels(of)
            }
            _ => None,
        };
        let Some(labels) = labels else { return Ok(None) };
        let offset = self.offset().unwrap_or(0);
        let key = |value: &Self| match value {
            Self::Literal(Value::Text(text)) if labels.rank(text) == MAX_LABELS => {
                let expected = "a label of the enum";
                let problem = SqlProblem::Unexpected { expected, found: text.to_string() };
                Err(SqlError { offset, problem })
            }
            _ => {
                EnumLabels::common(Some(labels.clone()), value.enum_labels(of), offset)?;
                Ok(labels.call(Function::EnumKey, value.clone()))
            }
        };
        let mut rewritten = self.clone();
        match &mut rewritten {
            Self::Binary(operator, a, b) => {
                return Ok(Some(Self::Binary(*operator, Box::new(key(a)?), Box::new(key(b)?))));
            }
            Self::Leaf(Leaf::Aggregate(_, Some(value), _)) => **value = key(value)?,
            Self::Call(_, values) => {
                for value in values {
                    *value = key(value)?;
                }
            }
            _ => {}
        }
        Ok(Some(Self::Call(Function::EnumLabel, vec![rewritten])))
    }
}
