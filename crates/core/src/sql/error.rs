//! The errors in SQL texts.

use alloc::format;
use alloc::string::String;

/// An error in an SQL text. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", placed(problem, *offset))]
pub struct SqlError {
    /// The position of the error, in bytes from the start of the text.
    pub offset: usize,
    /// The problem.
    pub problem: SqlProblem,
}

/// The kinds of errors in an SQL text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SqlProblem {
    /// The text does not follow the grammar.
    #[error("expected {expected}, found {found}")]
    Unexpected {
        /// The construct that the grammar allows here.
        expected: &'static str,
        /// The token found instead.
        found: String,
    },
    /// A construct of SQL that views do not support.
    #[error("{}", refused(construct, ""))]
    Unsupported {
        /// The name of the construct. What to write instead may follow after a semicolon.
        construct: String,
    },
    /// The column does not exist.
    #[error("no column `{name}`; there are {known}")]
    UnknownColumn {
        /// The name as written in the text.
        name: String,
        /// The columns that exist.
        known: String,
    },
    /// The view does not exist.
    #[error("no view `{name}`; there are {known}")]
    UnknownView {
        /// The name.
        name: String,
        /// The views that the query can read.
        known: String,
    },
    /// The time zone does not exist.
    #[error("no time zone '{name}'; {hint}")]
    UnknownZone {
        /// The name as written in the text.
        name: String,
        /// The closest name, or what else to write.
        hint: String,
    },
    /// Queries read each other in a cycle.
    #[error("it reads itself: {path}")]
    Cycle {
        /// The cycle, such as `a → b → a`.
        path: String,
    },
    /// Several of the views read have a column of this name.
    #[error("column `{name}` is in several views; write it with the name of one")]
    Ambiguous {
        /// The name as written in the text.
        name: String,
    },
    /// Two of the views read have the same name or alias.
    #[error("a second view called `{name}`; give it another name with AS")]
    SameQualifier {
        /// The name.
        name: String,
    },
    /// The parts of a UNION, EXCEPT or INTERSECT have different numbers of columns.
    #[error("expected {expected} columns as in the first SELECT, found {found}")]
    Columns {
        /// The number of columns in the first part.
        expected: usize,
        /// The number of columns in this part.
        found: usize,
    },
    /// A list after the name of a view or a SELECT has more names than there are columns.
    #[error("expected at most {expected} names of columns, found {found}")]
    Names {
        /// The number of columns.
        expected: usize,
        /// The number of names.
        found: usize,
    },
    /// Two columns of the result have the same name.
    #[error("a second column `{name}`; name one of them with AS")]
    DuplicateColumn {
        /// The name.
        name: String,
    },
    /// A column is neither in GROUP BY nor inside an aggregate.
    #[error("column `{name}` must be in GROUP BY or inside an aggregate")]
    NotGrouped {
        /// The name of the column.
        name: String,
    },
    /// A function has too few or too many arguments.
    #[error("{function} takes {expected}, found {found}")]
    Arguments {
        /// The function.
        function: &'static str,
        /// The number of arguments that the function takes, in words.
        expected: &'static str,
        /// The number of arguments found.
        found: usize,
    },
    /// A number is too large or too precise to be kept exactly.
    #[error("the number {text} is beyond 38 digits, 18 of them after the point")]
    Number {
        /// The number as written in the text.
        text: String,
    },
    /// Parentheses, CASEs, operators or SELECTs are nested too deeply.
    #[error("nested deeper than {limit}")]
    TooDeep {
        /// The deepest nesting allowed.
        limit: usize,
    },
    /// The text has too many parts of one kind.
    #[error("more than {limit} {parts}")]
    TooMany {
        /// The largest number allowed.
        limit: usize,
        /// The kind of the parts, in words.
        parts: &'static str,
    },
}

/// Returns the message for an unsupported construct, with its place and what to write instead.
fn refused(construct: &str, place: &str) -> String {
    match construct.split_once("; ") {
        Some((name, instead)) => format!("{name} is not supported{place}; {instead}"),
        None => format!("{construct} is not supported{place}"),
    }
}

fn placed(problem: &SqlProblem, offset: usize) -> String {
    let place = format!(" at byte {offset}");
    match problem {
        SqlProblem::Unsupported { construct } => refused(construct, &place),
        problem => format!("{problem}{place}"),
    }
}

impl SqlError {
    pub(crate) fn unsupported(construct: impl Into<String>, offset: usize) -> Self {
        Self { offset, problem: SqlProblem::Unsupported { construct: construct.into() } }
    }
}

/// The reason why views have no current time, for error messages.
pub(super) const NO_CLOCK: &str = "views follow from events alone, so write the `time` of an event";
