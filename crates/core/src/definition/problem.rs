//! The problems of definitions.

use alloc::format;
use alloc::string::String;

use super::Append;
use crate::spill::ColdError;
use crate::sql::{EvaluateError, SqlError};
use crate::{OverBudget, Position};

/// Views that cannot be defined. The engine keeps those it had.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{place}: {problem}", of_view(view))]
pub struct DefineError {
    /// The view; empty if the error belongs to no view.
    pub view: String,
    /// The part of its definition, such as `on.OrderPlaced.set.total`, `sql` or
    /// `upcasters.OrderPlaced.v1`.
    pub place: String,
    /// The error in this part.
    pub problem: DefineProblem,
}

/// An error in a definition.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DefineProblem {
    /// A part of the log cannot be read back from where it was spilled to.
    #[error(transparent)]
    Cold(#[from] ColdError),
    /// An expression or a query that is not understood.
    #[error("{0}")]
    Sql(#[from] SqlError),
    /// A view that cannot be built within its budget.
    #[error(transparent)]
    OverBudget(#[from] OverBudget),
    /// The struct of a view's rows, or one of its events, has values that could not be read back.
    #[error("{problem}")]
    RustType {
        /// The field, the reason, and what to write instead.
        problem: String,
    },
    /// The definitions of a [`Domain`](crate::Domain) cannot be parsed.
    #[error("{problem}")]
    File {
        /// The line, the column, and what is wrong there.
        problem: String,
    },
    /// A table view without a key.
    #[error("a table view needs a key")]
    NoKey,
    /// Two parts of a key with one name.
    #[error("the part `{name}` of the key has the name of another part")]
    SameColumn {
        /// The part.
        name: String,
    },
    /// A clause that deletes a row and changes it too.
    #[error("`delete` stands alone: the row it would set or add to is gone")]
    DeleteAndChange,
    /// A clause that changes a column in two ways.
    #[error("column `{name}` is in `{first}` and in `{second}` of one clause")]
    TwoChanges {
        /// The column.
        name: String,
        /// The first kind of change.
        first: &'static str,
        /// The second kind of change.
        second: &'static str,
    },
    /// A list whose limit is 0 or too large.
    #[error("expected a limit from 1 to {}, found {found}", Append::LONGEST)]
    ListLimit {
        /// The limit.
        found: u32,
    },
    /// A list in a column of another type.
    #[error("a list is kept as text, and the column's type is {found}")]
    ListType {
        /// The type.
        found: &'static str,
    },
    /// An array to unnest that is not in the data.
    #[error("expected a path into the data, such as `data.items`")]
    EachPath,
    /// An event type without a name.
    #[error("expected event types separated by commas, found an empty one")]
    NoEventType,
    /// `*` in a list of event types.
    #[error("`*` is every type and stands alone")]
    EveryTypeAndOthers,
    /// An event type twice in one list.
    #[error("`{name}` is there twice")]
    SameEventType {
        /// The type.
        name: String,
    },
    /// A setting for a column that does not exist.
    #[error("no clause changes this column, and it is no part of the key")]
    UnchangedColumn,
    /// A default for a column that every row has from its key.
    #[error("a column of the key has no default")]
    KeyDefault,
    /// A default that reads something.
    #[error("expected a constant, found an expression that reads the event")]
    NotConstant,
    /// A default that has no value, or one that its column does not take.
    #[error("{0}")]
    Default(EvaluateError),
    /// Two views of one name.
    #[error("a second view of this name")]
    SameView,
    /// A view with more columns than a row can have.
    #[error("expected at most {limit} columns, found {found}")]
    TooManyColumns {
        /// The maximum number of columns.
        limit: usize,
        /// The number of columns.
        found: usize,
    },
    /// An index over no column.
    #[error("an index needs a column")]
    NoColumn,
    /// An index over a column that the view does not have.
    #[error("no column `{name}`; there are {known}")]
    UnknownColumn {
        /// The name.
        name: String,
        /// The view's columns.
        known: String,
    },
    /// More than 65,535 views.
    #[error("a view after the first 65,535")]
    TooManyViews,
    /// A derived view at the end of too many others, each of which reads the one before it.
    #[error("a chain of more than {limit} derived views, each of which reads the one before it")]
    LongChain {
        /// The maximum length of such a chain.
        limit: usize,
    },
    /// An upcaster that cannot be used.
    #[error("{0}")]
    Upcaster(#[from] UpcasterProblem),
    /// An index of a view that is not there.
    #[error("no view `{name}`; there are {known}")]
    UnknownView {
        /// The name.
        name: String,
        /// The existing views.
        known: String,
    },
    /// The events before this position are not kept, so no new view can be folded from them.
    #[error("events up to {base} are not kept, and a new view would need them")]
    HistoryMissing {
        /// The position the engine was restored at.
        base: Position,
    },
}

fn of_view(view: &str) -> String {
    if view.is_empty() { String::new() } else { format!("view `{view}`, ") }
}

/// The problem with an upcaster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpcasterProblem {
    /// No upcaster starts from a version between two others.
    #[error("expected an upcaster from `{from}` towards `{to}`, found none")]
    Gap {
        /// The version without an upcaster.
        from: String,
        /// The next known version.
        to: String,
    },
    /// Versions lead to each other in a cycle.
    #[error("`{from}` leads to `{to}`, which leads to `{from}` again")]
    Cycle {
        /// A version of the cycle.
        from: String,
        /// The next one.
        to: String,
    },
    /// Two upcasters start from the same version.
    #[error("a second upcaster from this version")]
    Again,
    /// A field gets its value in two ways.
    #[error("the field `{field}` is set twice")]
    SameField {
        /// The field.
        field: String,
    },
    /// The version is to be read from the event, but the upcaster's name has no number to compare
    /// it with.
    #[error("expected a name such as `OrderPlaced.v1`, whose number `version` is compared with")]
    NoNumber,
}
