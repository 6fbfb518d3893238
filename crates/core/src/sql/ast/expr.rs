//! Expression trees. The type of their leaves is a parameter.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt;

use super::aggregate::{ListAggregate, Percentile, VarianceKind};
use super::function::Function;
use crate::Value;
use crate::sql::error::{NO_CLOCK, SqlError, SqlProblem};
use crate::sql::state_index::known_columns;

/// An expression over leaves of type `L`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Expr<L> {
    Literal(Value),
    Leaf(L),
    Not(Box<Expr<L>>),
    Negate(Box<Expr<L>>),
    Binary(Operator, Box<Expr<L>>, Box<Expr<L>>),
    IsNull(Box<Expr<L>>),
    /// True if the first expression equals one of the others.
    In(Box<Expr<L>>, Vec<Expr<L>>),
    /// Conditions with their results, and the result if none holds.
    Case(Vec<(Expr<L>, Expr<L>)>, Box<Expr<L>>),
    Call(Function, Vec<Expr<L>>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Concat,
    Add,
    Subtract,
    Multiply,
    /// `/` with the fraction.
    Divide,
    /// `/` without the remainder. Only binders write it, where both operands are known integers.
    DivideIntegers,
    Remainder,
}

impl Operator {
    pub(crate) const fn symbol(self) -> &'static str {
        match self {
            Self::Or => "OR",
            Self::And => "AND",
            Self::Equal => "=",
            Self::NotEqual => "<>",
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Greater => ">",
            Self::GreaterOrEqual => ">=",
            Self::Concat => "||",
            Self::Add => "+",
            Self::Subtract => "-",
            Self::Multiply => "*",
            Self::Divide | Self::DivideIntegers => "/",
            Self::Remainder => "%",
        }
    }

    /// Returns true for `<`, `<=`, `>` and `>=`.
    pub(crate) const fn is_ordering(self) -> bool {
        matches!(self, Self::Less | Self::LessOrEqual | Self::Greater | Self::GreaterOrEqual)
    }

    /// Returns the comparison that says the same with its operands exchanged.
    pub(crate) const fn mirrored(self) -> Option<Self> {
        Some(match self {
            Self::Equal | Self::NotEqual => self,
            Self::Less => Self::Greater,
            Self::LessOrEqual => Self::GreaterOrEqual,
            Self::Greater => Self::Less,
            Self::GreaterOrEqual => Self::LessOrEqual,
            _ => return None,
        })
    }

    /// Returns the test of a comparison operator, or `None` for other operators.
    pub(crate) fn comparison(self) -> Option<fn(Ordering) -> bool> {
        Some(match self {
            Self::Equal => Ordering::is_eq,
            Self::NotEqual => Ordering::is_ne,
            Self::Less => Ordering::is_lt,
            Self::LessOrEqual => Ordering::is_le,
            Self::Greater => Ordering::is_gt,
            Self::GreaterOrEqual => Ordering::is_ge,
            _ => return None,
        })
    }
}

/// A leaf of a parsed expression: a name or an aggregate.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Leaf {
    Name(QualifiedName),
    /// An aggregate with its argument and its offset in the text. `COUNT(*)` has no argument.
    Aggregate(Aggregation, Option<Box<Expr<Leaf>>>, usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aggregation {
    Average,
    AverageDistinct,
    Count,
    CountDistinct,
    List(ListAggregate),
    Max,
    Min,
    Percentile(Percentile),
    Spread(VarianceKind),
    Sum,
    SumDistinct,
}

impl Aggregation {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Average | Self::AverageDistinct => "AVG",
            Self::Count | Self::CountDistinct => "COUNT",
            Self::List(list) => list.name(),
            Self::Max => "MAX",
            Self::Min => "MIN",
            Self::Percentile(_) => "percentile",
            Self::Spread(VarianceKind { is_root: true, .. }) => "stddev",
            Self::Spread(_) => "variance",
            Self::Sum | Self::SumDistinct => "SUM",
        }
    }

    /// Returns the variant of the aggregate that counts equal values once.
    pub(in crate::sql) const fn of_distinct(self) -> Self {
        match self {
            Self::Average => Self::AverageDistinct,
            Self::Count => Self::CountDistinct,
            Self::Sum => Self::SumDistinct,
            other => other,
        }
    }
}

/// A term of ORDER BY. An integer literal is the number of a column, from 1.
#[derive(Debug, Clone)]
pub(crate) struct SortTerm {
    pub(crate) expr: Expr<Leaf>,
    pub(crate) is_downwards: bool,
    pub(crate) offset: usize,
    /// The position of NULLS, if it asks for another order than NULL as the least value.
    pub(crate) nulls: Option<usize>,
}

/// A name with its parts, such as `data.items[0]."unit price"`.
#[derive(Debug, Clone)]
pub(crate) struct QualifiedName {
    pub(crate) steps: Vec<PathStep>,
    pub(crate) offset: usize,
}

impl QualifiedName {
    pub(crate) fn of(fields: Vec<String>, offset: usize) -> Self {
        Self { steps: fields.into_iter().map(PathStep::Field).collect(), offset }
    }

    /// Returns the first part of a name with several parts. It may be the name of a view.
    pub(crate) fn qualifier(&self) -> Option<&str> {
        match self.steps.as_slice() {
            [PathStep::Field(view), _, ..] => Some(view),
            _ => None,
        }
    }

    /// Returns true if the parser made this name for the result of a subquery.
    pub(crate) fn is_of_subquery(&self) -> bool {
        self.qualifier().is_some_and(|view| view.starts_with(SUBQUERY))
    }
}

impl SqlError {
    pub(crate) fn unknown_column(name: &QualifiedName, known: &[String]) -> Self {
        let is_clock = |word: &str| name.to_string().eq_ignore_ascii_case(word);
        if ["CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME"].into_iter().any(is_clock) {
            return Self::unsupported(format!("{name}; {NO_CLOCK}"), name.offset);
        }
        if name.to_string().eq_ignore_ascii_case("ALL") {
            return Self::unsupported("ALL here; write the columns, or their numbers", name.offset);
        }
        let is_known = |step: &PathStep| known.iter().any(|column| step.is_field(column));
        if let Some(column) = name.steps.iter().take(2).position(is_known)
            && column + 1 < name.steps.len()
        {
            let whole = name.to_string();
            let column =
                QualifiedName { steps: name.steps[..=column].to_vec(), offset: 0 }.to_string();
            let path = &whole[column.len()..];
            let construct = format!("a path into a column; write {column} ->> '${path}'");
            return Self::unsupported(construct, name.offset);
        }
        let known = known_columns(known);
        let problem = SqlProblem::UnknownColumn { name: name.to_string(), known };
        Self { offset: name.offset, problem }
    }
}

/// The prefix of the names that the parser gives to subqueries. No written name contains it unless
/// it is quoted.
pub(crate) const SUBQUERY: &str = "(SELECT";

impl PartialEq for QualifiedName {
    fn eq(&self, other: &Self) -> bool {
        self.steps == other.steps
    }
}

/// One part of a name. It selects a field or an element in JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PathStep {
    Field(String),
    Element(usize),
}

impl PathStep {
    /// Stands for the only column of a view, whatever its name. Only the parser makes this step.
    pub(crate) const ONLY: Self = Self::Element(usize::MAX);

    /// Returns true if it is the field with this name.
    #[inline]
    pub(crate) fn is_field(&self, name: &str) -> bool {
        matches!(self, Self::Field(field) if field == name)
    }
}

impl fmt::Display for QualifiedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, step) in self.steps.iter().enumerate() {
            match step {
                PathStep::Field(field) if index == 0 => f.write_str(field)?,
                PathStep::Field(field) => write!(f, ".{field}")?,
                PathStep::Element(element) => write!(f, "[{element}]")?,
            }
        }
        Ok(())
    }
}

impl Expr<Leaf> {
    pub(crate) fn has_aggregate(&self) -> bool {
        let mut found = false;
        self.for_each_leaf(&mut |leaf| found |= matches!(leaf, Leaf::Aggregate(..)));
        found
    }

    /// Returns the position of its first name or aggregate in the text.
    pub(crate) fn offset(&self) -> Option<usize> {
        let mut first = None;
        self.for_each_leaf(&mut |leaf| {
            let (Leaf::Name(QualifiedName { offset, .. }) | Leaf::Aggregate(_, _, offset)) = leaf;
            first = first.or(Some(*offset));
        });
        first
    }

    /// Calls `see` with each node, also with those in the arguments of aggregates.
    pub(crate) fn for_each_node(&self, see: &mut dyn FnMut(&Self)) {
        let _ = self.try_map::<Leaf, SqlError>(&mut |node| {
            see(node);
            if let Self::Leaf(Leaf::Aggregate(_, Some(argument), _)) = node {
                argument.for_each_node(see);
            }
            Ok(matches!(node, Self::Leaf(_)).then_some(Self::Literal(Value::Null)))
        });
    }

    /// Returns the number of nodes on the longest way from the root to a leaf.
    pub(in crate::sql) fn height(&self) -> usize {
        let most = |exprs: &[Self]| exprs.iter().map(Self::height).max().unwrap_or(0);
        1 + match self {
            Self::Leaf(Leaf::Aggregate(_, Some(inner), _))
            | Self::Not(inner)
            | Self::Negate(inner)
            | Self::IsNull(inner) => inner.height(),
            Self::Literal(_) | Self::Leaf(_) => 0,
            Self::Binary(_, a, b) => a.height().max(b.height()),
            Self::In(first, rest) => first.height().max(most(rest)),
            Self::Case(arms, otherwise) => {
                let arms = arms.iter().map(|(when, then)| when.height().max(then.height()));
                arms.fold(otherwise.height(), usize::max)
            }
            Self::Call(_, arguments) => most(arguments),
        }
    }

    /// Returns the number of nodes, with those in the arguments of aggregates.
    pub(in crate::sql) fn size(&self) -> usize {
        let sum = |exprs: &[Self]| exprs.iter().map(Self::size).sum::<usize>();
        1 + match self {
            Self::Literal(_) | Self::Leaf(Leaf::Name(_) | Leaf::Aggregate(_, None, _)) => 0,
            Self::Leaf(Leaf::Aggregate(_, Some(inner), _))
            | Self::Not(inner)
            | Self::Negate(inner)
            | Self::IsNull(inner) => inner.size(),
            Self::Binary(_, a, b) => a.size() + b.size(),
            Self::In(first, rest) => first.size() + sum(rest),
            Self::Case(arms, otherwise) => {
                let arms = arms.iter().map(|(when, then)| when.size() + then.size());
                arms.sum::<usize>() + otherwise.size()
            }
            Self::Call(_, arguments) => sum(arguments),
        }
    }
}

/// The function of [`Expr::try_map`]. As a type parameter, each use would add 5 KB to the package.
type ExprMapper<'a, L, M, E> = dyn FnMut(&Expr<L>) -> Result<Option<Expr<M>>, E> + 'a;

impl<L> Expr<L> {
    /// Returns the operands of a row of ANDs or of ORs.
    pub(crate) fn operands(&self, of: Operator) -> Vec<&Self> {
        let mut waiting = Vec::from([self]);
        let mut all = Vec::new();
        while let Some(expr) = waiting.pop() {
            match expr {
                Self::Binary(operator, a, b) if *operator == of => waiting.extend([&**b, &**a]),
                expr => all.push(expr),
            }
        }
        all
    }

    /// Joins conditions by AND, in a tree that stays shallow however many they are.
    pub(crate) fn all_of(mut conditions: Vec<Self>) -> Option<Self> {
        if conditions.len() < 2 {
            return conditions.pop();
        }
        let second = Self::all_of(conditions.split_off(conditions.len() / 2))?;
        Some(Self::Binary(Operator::And, Box::new(Self::all_of(conditions)?), Box::new(second)))
    }

    /// Calls `see` with each leaf, from left to right.
    pub(crate) fn for_each_leaf(&self, see: &mut dyn FnMut(&L)) {
        match self {
            Self::Literal(_) => {}
            Self::Leaf(leaf) => see(leaf),
            Self::Not(inner) | Self::Negate(inner) | Self::IsNull(inner) => {
                inner.for_each_leaf(see);
            }
            Self::Binary(_, a, b) => {
                a.for_each_leaf(see);
                b.for_each_leaf(see);
            }
            Self::In(first, rest) => {
                first.for_each_leaf(see);
                for expr in rest {
                    expr.for_each_leaf(see);
                }
            }
            Self::Case(arms, otherwise) => {
                for (when, then) in arms {
                    when.for_each_leaf(see);
                    then.for_each_leaf(see);
                }
                otherwise.for_each_leaf(see);
            }
            Self::Call(_, arguments) => arguments.iter().for_each(|expr| expr.for_each_leaf(see)),
        }
    }

    /// Calls `change` with each leaf, from left to right.
    pub(crate) fn for_each_leaf_mut(&mut self, change: &mut dyn FnMut(&mut L)) {
        self.for_each_node_mut(&mut |node| {
            if let Self::Leaf(leaf) = node {
                change(leaf);
            }
        });
    }

    /// Calls `change` with each node after its operands, from left to right. It does not enter leaves.
    pub(crate) fn for_each_node_mut(&mut self, change: &mut dyn FnMut(&mut Self)) {
        match self {
            Self::Literal(_) | Self::Leaf(_) => {}
            Self::Not(inner) | Self::Negate(inner) | Self::IsNull(inner) => {
                inner.for_each_node_mut(change);
            }
            Self::Binary(_, a, b) => {
                a.for_each_node_mut(change);
                b.for_each_node_mut(change);
            }
            Self::In(first, rest) => {
                first.for_each_node_mut(change);
                for expr in rest {
                    expr.for_each_node_mut(change);
                }
            }
            Self::Case(arms, otherwise) => {
                for (when, then) in arms {
                    when.for_each_node_mut(change);
                    then.for_each_node_mut(change);
                }
                otherwise.for_each_node_mut(change);
            }
            Self::Call(_, arguments) => {
                for expr in arguments {
                    expr.for_each_node_mut(change);
                }
            }
        }
        change(self);
    }

    /// Returns the expression with other leaves. `replace` is called for each node from the top. If
    /// it returns an expression, that replaces the whole subtree. It must return one for every
    /// leaf.
    pub(crate) fn try_map<M, E>(
        &self,
        replace: &mut ExprMapper<'_, L, M, E>,
    ) -> Result<Expr<M>, E> {
        if let Some(replaced) = replace(self)? {
            return Ok(replaced);
        }
        let mut map = |expr: &Self| expr.try_map(replace);
        Ok(match self {
            Self::Literal(value) => Expr::Literal(value.clone()),
            Self::Leaf(_) => unreachable!("`replace` answers for leaves"),
            Self::Not(inner) => Expr::Not(Box::new(map(inner)?)),
            Self::Negate(inner) => Expr::Negate(Box::new(map(inner)?)),
            Self::Binary(operator, a, b) => {
                Expr::Binary(*operator, Box::new(map(a)?), Box::new(map(b)?))
            }
            Self::IsNull(inner) => Expr::IsNull(Box::new(map(inner)?)),
            Self::In(first, rest) => {
                Expr::In(Box::new(map(first)?), rest.iter().map(map).collect::<Result<_, _>>()?)
            }
            Self::Case(arms, otherwise) => Expr::Case(
                arms.iter()
                    .map(|(when, then)| Ok((map(when)?, map(then)?)))
                    .collect::<Result<_, E>>()?,
                Box::new(otherwise.try_map(replace)?),
            ),
            Self::Call(function, arguments) => {
                Expr::Call(*function, arguments.iter().map(map).collect::<Result<_, _>>()?)
            }
        })
    }
}
